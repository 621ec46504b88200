//! What clearing and retention share with the removal of one message: queued copies, and in logs
//! from below [`Level::REFERENCES`], files.

use std::collections::BTreeSet;

use memchr::memmem::Finder;
use serde::{Deserialize, Serialize};

use super::matching::{Author, Retraction, is_retractable};
use super::versions::Candidate;
use super::windows::clients;
use super::{Pending, THIS, copies, files};
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::muc;
use crate::modules::store;
use crate::modules::upload::FileId;
use crate::router::{Added, Effects, Item, Level, Router, SessionId};

/// Stands for the sweep as the sender of a pending retraction.
const SWEEP: u64 = 0;

/// The files to which some rows link. It has none of their text, so it can enter the log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedFiles {
    /// The files that may belong to a message, with its author.
    candidates: Vec<(Author, FileId)>,
    /// The number of linked files that are too old to belong to a message.
    others: u64,
}

impl LinkedFiles {
    /// The number of all links.
    pub(in crate::modules) const fn count(&self) -> u64 {
        self.candidates.len() as u64 + self.others
    }

    /// Begins to delete them, after their rows are erased. [`Event::FileJudged`] follows for each
    /// candidate. Returns the number of the others, which stay.
    pub(in crate::modules) fn delete(self, cx: &mut Effects<'_>, room: BareJid<'_>) -> u64 {
        for (author, file) in self.candidates {
            let retraction = Retraction {
                target: String::new(),
                id: None,
                author,
                removed: Added::default(),
            };
            files::add(cx, room, &retraction, SWEEP, vec![file]);
        }
        self.others
    }
}

impl Pending {
    pub(super) fn report_file(&self, cx: &mut Effects<'_>, is_deleted: bool) {
        if let Some(room) = self.owner.entity().filter(|_| self.is_of_sweep()) {
            cx.emit(Event::FileJudged(room, is_deleted));
        }
    }

    pub(super) fn is_of_sweep(&self) -> bool {
        self.sender == SWEEP && self.file.is_some()
    }
}

/// Whether files of a room's erased messages still wait for their deletion.
pub(in crate::modules) fn has_pending_files(router: &Router, room: BareJid<'_>) -> bool {
    let mut all = router.state(THIS).pending.values();
    all.any(|it| it.is_of_sweep() && it.owner.as_str() == room.as_str())
}

/// Whether [`remove_queued_before`] would remove a message.
pub(in crate::modules) fn has_queued_before(
    router: &Router,
    owner: BareJid<'_>,
    time: u64,
) -> bool {
    !queued_before(router, owner, time).is_empty()
}

/// Removes the messages that were queued before the time of an id: those of a room for its
/// occupants, or all for the clients of a user. `u64::MAX` also reaches former occupants.
pub(in crate::modules) fn remove_queued_before(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    time: u64,
) {
    for (session, chosen) in queued_before(cx, owner, time) {
        cx.withdraw_queued(session, &chosen, true);
    }
    if cx.level() >= Level::COMPLETE_ERASURE {
        cx.emit(Event::Withdrawn(owner));
    }
}

fn queued_before(
    router: &Router,
    owner: BareJid<'_>,
    time: u64,
) -> Vec<(SessionId, BTreeSet<usize>)> {
    if router.level() < Level::COMPLETE_ERASURE {
        return Vec::new();
    }

    let is_room = muc::find_room(router, owner).is_some();
    let name = Finder::new(owner.as_str());
    let mut judge = copies::once_per_text(|item: &Item| {
        Candidate::queued(item).is_some_and(|it| {
            let is_own = !is_room || it.is_said_in(owner);
            it.id.is_some() && is_own && is_retractable(&it.message)
        })
    });
    let mut is_chosen = |item: &Item| (!is_room || copies::may_have(item, &name)) && judge(item);

    // Only a visit to all queues finds former occupants, which is too much for an hourly sweep.
    let sessions = match time {
        u64::MAX => {
            let all = router.sessions().filter(|(_, it)| it.is_client());
            all.map(|(id, _)| id).collect()
        }
        _ => clients(router, owner),
    };
    let before = store::time_of_day(time);
    let mut found = Vec::new();
    for id in sessions {
        let items = router.session(id).into_iter();
        let items = items.flat_map(|it| it.queue.items());
        let chosen = copies::indices(items.take_while(|it| it.stamp < before), &mut is_chosen);
        found.extend((!chosen.is_empty()).then_some((id, chosen)));
    }
    found
}
