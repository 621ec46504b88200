//! Corrects presence and the occupants of rooms after a rule has changed.
//!
//! The rule itself applies at once. The sweep visits all users and all rooms, with [`STEP_WORK`]
//! for each in one step. It is replicated, so another leader continues it. `muc` visits the rooms.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Rule, THIS};
use crate::module::Event;
use crate::router::{Effects, Router, checksum, checksum_numbers};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sweep {
    /// By domain, the replaced rules under which clients may have got their present view.
    former: BTreeMap<String, Vec<Option<Rule>>>,
    /// The last visited user, while others remain. An empty text comes before all.
    user: Option<String>,
    /// The last visited room, while others remain.
    room: Option<String>,
}

impl Sweep {
    pub(super) fn restart(&mut self, domain: String, replaced: Option<Rule>) {
        let former = self.former.entry(domain).or_default();
        if former.len() < MAX_FORMER_RULES && !former.contains(&replaced) {
            former.push(replaced);
        }

        self.user = Some(String::new());
        self.room = Some(String::new());
    }

    pub(super) const fn is_running(&self) -> bool {
        self.user.is_some() || self.room.is_some()
    }

    pub(super) fn former_rules(&self, domain: &str) -> &[Option<Rule>] {
        self.former.get(domain).map_or(&[][..], Vec::as_slice)
    }

    pub(super) fn checksum(&self) -> u64 {
        if !self.is_running() {
            return 0;
        }

        let [user, room] = [&self.user, &self.room].map(|it| it.as_ref().map_or(0, checksum));
        let former: usize = self.former.values().map(Vec::len).sum();
        checksum_numbers([user, room, former as u64])
    }
}

/// Whether presence or occupants may still contradict the rules.
#[inline]
pub(in crate::modules) fn is_changing(router: &Router) -> bool {
    router.state(THIS).sweep.is_running()
}

/// The room after which the sweep continues, unless it has visited all.
pub(in crate::modules) fn room_cursor(router: &Router) -> Option<String> {
    router.state(THIS).sweep.room.clone()
}

pub(in crate::modules) fn set_room_cursor(cx: &mut Effects<'_>, room: Option<String>) {
    cx.change_state(THIS, |it| it.sweep.room = room);
}

pub(super) fn step(cx: &mut Effects<'_>) {
    cx.emit(Event::ReachSweeping);
    visit_users(cx);
}

fn visit_users(cx: &mut Effects<'_>) {
    let Some(mut cursor) = cx.state(THIS).sweep.user.clone() else {
        return;
    };

    let limit = cx.add_work(0) + STEP_WORK;
    let mut visited = 0;
    while cx.add_work(0) + visited < limit {
        let next = cx.users_after(&cursor).next();
        let Some((jid, is_online)) = next.map(|(jid, it)| (jid.to_jid(), !it.sessions.is_empty()))
        else {
            cx.change_state(THIS, |it| {
                it.sweep.user = None;
                it.sweep.former.clear();
            });
            return;
        };

        if let Some(user) = jid.entity().filter(|_| is_online) {
            cx.emit(Event::ReachChanged(user));
        }
        jid.as_str().clone_into(&mut cursor);
        visited += 1;
    }
    cx.change_state(THIS, |it| it.sweep.user = Some(cursor));
}

/// The users, contacts, rooms, occupants or stanzas after which a step ends.
pub(in crate::modules) const STEP_WORK: usize = 10_000;
/// If a domain changes more often during one sweep, a contact may look offline until its next
/// presence.
const MAX_FORMER_RULES: usize = 8;
