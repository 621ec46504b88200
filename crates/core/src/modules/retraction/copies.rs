//! Removes messages from memory: from the history of a room, the offline queue of a user, and the
//! queues of clients.
//!
//! The queues of bridges and of other servers stay as they are. Those peers keep their own copies,
//! and need the message to understand its retraction.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem::Finder;

use super::files;
use super::matching::{Retraction, id_in};
use super::versions::{Candidate, Versions};
use super::windows::{Window, windows};
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::archive::{self, References, Removal};
use crate::modules::muc;
use crate::modules::store::RowId;
use crate::modules::upload::FileId;
use crate::ns;
use crate::router::{Effects, Item, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{checked, parsed};

impl<'a> Candidate<'a> {
    /// The message in a stanza that was queued at the time `stamp`.
    pub(super) fn of(stanza: &'a RoutedStanza, stamp: u64) -> Option<Self> {
        let message = parsed(checked(&stanza.bytes))?;
        let id = id_in(&message, "stanza-id", ns::STANZA_ID);
        // The times of a busy room run ahead of the clock.
        let row = id.as_ref().and_then(|it| it.parse::<RowId>().ok());
        let time = row.map_or(stamp, |it| it.time);
        Some(Self { message, id, time })
    }

    /// The message of an item, or that of which it is a carbon.
    pub(super) fn queued(item: &'a Item) -> Option<Self> {
        let stanza = Some(&item.stanza).filter(|it| it.kind == Kind::Message)?;
        let outer = Self::of(stanza, item.stamp)?;

        // Senders can imitate a carbon, but only the server writes from the user's bare JID.
        let is_own = || {
            stanza
                .to()
                .is_some_and(|to| to.split('/').next() == stanza.from().as_deref())
        };
        let first = outer.message.children().next();
        let Some(carbon) = first.filter(|it| it.namespace() == Some(ns::CARBONS) && is_own())
        else {
            return Some(outer);
        };

        let message = carbon.child("forwarded")?.child("message")?;
        let id = id_in(&message, "stanza-id", ns::STANZA_ID);
        Some(Self {
            message,
            id,
            ..outer
        })
    }

    /// Whether the candidate is a personal message between a user and this bare JID.
    fn is_between(&self, user: BareJid<'_>, peer: &str) -> bool {
        let is = |name, bare| {
            self.message
                .value(name)
                .is_some_and(|it| it.split('/').next() == Some(bare))
        };
        let other = if is("from", user.as_str()) {
            "to"
        } else {
            "from"
        };
        is(other, peer)
            && !matches!(
                self.message.value("type").as_deref(),
                Some("groupchat" | "error")
            )
    }

    /// Whether this room has sent it to all its occupants.
    pub(super) fn is_said_in(&self, room: BareJid<'_>) -> bool {
        let from = self.message.value("from");
        self.has_id_by(room) && from.is_some_and(|it| BareJid::of(&it) == Some(room))
    }

    /// Whether this user or room has given it its id. A sender can copy an id, but not its issuer.
    fn has_id_by(&self, owner: BareJid<'_>) -> bool {
        let id = self
            .message
            .children()
            .find(|it| it.is("stanza-id", ns::STANZA_ID));
        let by = id.and_then(|it| it.value("by"));
        by.is_some_and(|it| it == owner.as_str() || it == owner.domain())
    }
}

/// Removes the versions of a message from the history of a room and from the queues of its
/// occupants. Returns their files.
pub(super) fn remove_in_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    retraction: &Retraction,
) -> Vec<FileId> {
    let history = muc::find_room(cx, room)
        .into_iter()
        .flat_map(|it| it.history.iter());
    let history: Vec<_> = history
        .filter_map(|it| Candidate::of(&it.stanza, it.stamp))
        .collect();
    let queued = queued_around(cx, room, &retraction.target);

    let mut ids = Vec::new();
    let mut files = Vec::new();
    let mut removals = Vec::new();
    for (candidates, is_history) in [(history, true), (queued, false)] {
        let mut versions = Versions::new(retraction, cx.level());
        candidates.iter().for_each(|it| versions.append(it, it));
        for found in versions.finish() {
            ids.extend(found.id.clone());
            files.extend(files::of(cx.level(), files::keys(cx), found));
            if is_history {
                removals.extend(unarchived(cx, found, retraction));
            }
        }
    }

    remove_by_ids(cx, room, ids);
    for removal in &removals {
        cx.emit(Event::MessageRemoved(room, removal));
    }
    files
}

/// The removal of a message that has no row. That of any other is reported with its tombstone.
fn unarchived(router: &Router, found: &Candidate<'_>, retraction: &Retraction) -> Option<Removal> {
    let id = found.id.clone();
    Some(Removal {
        id: id.filter(|it| archive::is_unarchived(router, it))?,
        origin_id: References::of(found.message.whole.as_bytes()).origin_id,
        peer: found.message.value("from")?.into_owned(),
        by: retraction.remover(),
    })
}

/// The messages of a room in the longest queue that has this id, oldest first. All occupants get
/// the same messages, so one queue stands for the others.
pub(super) fn queued_around<'a>(
    router: &'a Router,
    room: BareJid<'_>,
    id: &str,
) -> Vec<Candidate<'a>> {
    let finder = Finder::new(id);
    let windows = windows(router, room);
    let has_id = |window: &&Window| window.items(router).any(|it| may_have(it, &finder));
    let Some(window) = windows.iter().rev().take(MAX_PROBED_QUEUES).find(has_id) else {
        return Vec::new();
    };

    let of_room = Finder::new(room.as_str());
    let items = window.items(router).filter(|it| may_have(it, &of_room));
    items
        .filter_map(Candidate::queued)
        .filter(|it| it.is_said_in(room))
        .collect()
}

/// Removes the versions of a message from the offline queue of a user. Returns their files, and
/// whether the original was among them.
pub(super) fn remove_offline(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    retraction: &Retraction,
) -> (Vec<FileId>, bool) {
    let items = cx
        .account(user)
        .into_iter()
        .flat_map(|it| it.offline.items());
    let found = find(
        cx,
        retraction,
        items.map(|it| Candidate::of(&it.stanza, it.stamp)),
    );

    discard_offline(cx, user, &found.indices);
    if !found.indices.is_empty() {
        cx.emit(Event::Withdrawn(user));
    }
    (found.files, found.has_original)
}

/// Removes the versions of a message between a user and a peer from the queues of the user's
/// clients. Returns their files.
pub(super) fn remove_queued(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    peer: &str,
    retraction: &Retraction,
) -> Vec<FileId> {
    let finder = Finder::new(peer);
    let mut files = Vec::new();
    for window in windows(cx, user) {
        let candidates = window.items(cx).map(|item| {
            let candidate = may_have(item, &finder).then(|| Candidate::queued(item))?;
            candidate.filter(|it| it.is_between(user, peer))
        });
        let found = find(cx, retraction, candidates);

        window.withdraw(cx, &found.indices);
        if !found.indices.is_empty() {
            cx.emit(Event::Withdrawn(user));
        }
        files.extend(found.files);
    }
    files
}

/// Removes the messages to which a user or a room has given these ids.
pub(in crate::modules) fn remove_by_ids(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    ids: impl IntoIterator<Item = String>,
) {
    let ids = BTreeSet::from_iter(ids);
    if muc::find_room(cx, owner).is_some() {
        ids.iter()
            .for_each(|id| muc::remove_from_history(cx, owner, id));
    }
    let Some(first) = ids
        .first()
        .filter(|_| cx.level() >= Level::COMPLETE_REMOVAL)
    else {
        return;
    };

    // Ids begin with their time, so a search for their common start spares most items the parsing.
    let common = |id: &String| {
        id.bytes()
            .zip(first.bytes())
            .take_while(|(a, b)| a == b)
            .count()
    };
    let start = &first.as_bytes()[..ids.last().map_or(0, common)];
    let finder = Finder::new(start);
    let mut has_id = once_per_text(|item: &Item| {
        let candidate = Candidate::queued(item).filter(|it| it.has_id_by(owner));
        candidate
            .and_then(|it| it.id)
            .is_some_and(|id| ids.contains(&id))
    });
    let mut is_chosen = |item: &Item| may_have(item, &finder) && has_id(item);

    for window in windows(cx, owner) {
        let chosen = indices(window.items(cx), &mut is_chosen);
        window.withdraw(cx, &chosen);
    }
    let offline = cx
        .account(owner)
        .into_iter()
        .flat_map(|it| it.offline.items());
    let chosen = indices(offline, &mut is_chosen);
    discard_offline(cx, owner, &chosen);
    cx.emit(Event::Withdrawn(owner));
}

/// Remembers the verdict on a text that many queues share.
pub(super) fn once_per_text(judge: impl Fn(&Item) -> bool) -> impl FnMut(&Item) -> bool {
    let mut verdicts = BTreeMap::new();
    move |item| match item.shared_text() {
        Some(text) => *verdicts.entry(text.position).or_insert_with(|| judge(item)),
        None => judge(item),
    }
}

/// The versions of a message in one queue.
struct Found {
    indices: BTreeSet<usize>,
    files: Vec<FileId>,
    has_original: bool,
}

fn find<'a>(
    router: &Router,
    retraction: &Retraction,
    queue: impl Iterator<Item = Option<Candidate<'a>>>,
) -> Found {
    let candidates: Vec<_> = queue
        .enumerate()
        .filter_map(|(at, it)| Some((at, it?)))
        .collect();
    let mut versions = Versions::new(retraction, router.level());
    candidates
        .iter()
        .for_each(|it| versions.append_queued(&it.1, it));

    let has_original = versions.has_original();
    let keys = files::keys(router);
    let found = versions.finish();
    Found {
        indices: found.iter().map(|it| it.0).collect(),
        files: found
            .iter()
            .flat_map(|it| files::of(router.level(), keys, &it.1))
            .collect(),
        has_original,
    }
}

pub(super) fn indices<'a>(
    items: impl Iterator<Item = &'a Item>,
    is_chosen: &mut impl FnMut(&Item) -> bool,
) -> BTreeSet<usize> {
    items
        .enumerate()
        .filter_map(|(at, it)| is_chosen(it).then_some(at))
        .collect()
}

fn discard_offline(cx: &mut Effects<'_>, user: BareJid<'_>, chosen: &BTreeSet<usize>) {
    if !chosen.is_empty() {
        for item in cx.take_offline(user, |at| chosen.contains(&at)) {
            cx.expire(&item, None);
        }
    }
}

/// Whether an item is a message with this text among its addresses and ids, or shortly after them.
pub(super) fn may_have(item: &Item, text: &Finder<'_>) -> bool {
    let RoutedStanza {
        kind,
        tag_len,
        bytes,
        ..
    } = &item.stanza;
    let head = bytes.get(..*tag_len as usize + HEAD_BYTES).unwrap_or(bytes);
    *kind == Kind::Message && text.find(head).is_some()
}

/// An id is looked for in so many of the longest queues, so that an unknown one costs little.
const MAX_PROBED_QUEUES: usize = 4;
/// Enough for what the server puts in front of the content of a message, with the longest JIDs.
const HEAD_BYTES: usize = 8 << 10;
