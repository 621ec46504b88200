//! Removes messages from memory: from the history of a room, the offline queue of a user, and the
//! queues of clients.
//!
//! The queues of bridges and of other servers stay as they are. Those peers keep their own copies,
//! and need the message to understand its retraction.

use std::collections::{BTreeMap, BTreeSet};

use memchr::memmem::Finder;

use super::files;
use super::matching::{Author, Retraction, id_in};
use super::versions::{Candidate, Versions};
use crate::jid::BareJid;
use crate::modules::muc;
use crate::modules::store::RowId;
use crate::modules::upload::FileId;
use crate::ns;
use crate::router::{Effects, Item, Level, Router, SessionId};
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
    fn queued(item: &'a Item) -> Option<Self> {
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

    /// Whether it is a personal message between a user and this bare JID.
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
    let queued = said_by(cx, room, &retraction.author);

    let (mut ids, mut files) = (Vec::new(), Vec::new());
    for candidates in [history, queued] {
        let mut versions = Versions::new(retraction, cx.level());
        candidates.iter().for_each(|it| versions.append(it, it));
        for found in versions.finish() {
            ids.extend(found.id.clone());
            files.extend(files::of(files::keys(cx), found));
        }
    }

    remove_by_ids(cx, room, ids);
    files
}

/// The messages of an author that wait for any occupant of a room, oldest first.
fn said_by<'a>(router: &'a Router, room: BareJid<'_>, author: &Author) -> Vec<Candidate<'a>> {
    let Author::Occupant(_, id) = author else {
        return Vec::new();
    };

    // Occupants share most items, so each is parsed once.
    let (finder, mut items) = (Finder::new(id), BTreeMap::new());
    for session in clients(router, room) {
        let own = queue(router, session).filter(|it| may_have(it, &finder));
        items.extend(own.map(|it| (it.position(), it)));
    }
    let candidates = items.into_values().filter_map(Candidate::queued);
    candidates.filter(|it| it.has_id_by(room)).collect()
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
    let (finder, mut files) = (Finder::new(peer), Vec::new());
    for session in clients(cx, user) {
        let candidates = queue(cx, session).map(|item| {
            let candidate = may_have(item, &finder).then(|| Candidate::queued(item))?;
            candidate.filter(|it| it.is_between(user, peer))
        });
        let found = find(cx, retraction, candidates);

        cx.withdraw_queued(session, &found.indices);
        files.extend(found.files);
    }
    files
}

/// Removes the messages to which a user or a room has given these ids.
pub(super) fn remove_by_ids(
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
    let (finder, mut verdicts) = (Finder::new(start), BTreeMap::new());
    let has_id = |item: &Item| {
        let candidate = Candidate::queued(item).filter(|it| it.has_id_by(owner));
        candidate
            .and_then(|it| it.id)
            .is_some_and(|id| ids.contains(&id))
    };
    let mut is_chosen = |item: &Item| match item.shared_text() {
        _ if !may_have(item, &finder) => false,
        Some(text) => *verdicts.entry(text.place).or_insert_with(|| has_id(item)),
        None => has_id(item),
    };

    for session in clients(cx, owner) {
        let chosen = indices(queue(cx, session), &mut is_chosen);
        cx.withdraw_queued(session, &chosen);
    }
    let offline = cx
        .account(owner)
        .into_iter()
        .flat_map(|it| it.offline.items());
    let chosen = indices(offline, &mut is_chosen);
    discard_offline(cx, owner, &chosen);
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

    let (has_original, keys) = (versions.has_original(), files::keys(router));
    let found = versions.finish();
    Found {
        indices: found.iter().map(|it| it.0).collect(),
        files: found.iter().flat_map(|it| files::of(keys, &it.1)).collect(),
        has_original,
    }
}

fn indices<'a>(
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

/// The clients of a user or in a room, from whose queues messages are removed.
fn clients(router: &Router, owner: BareJid<'_>) -> Vec<SessionId> {
    match muc::find_room(router, owner) {
        _ if router.level() < Level::COMPLETE_REMOVAL => Vec::new(),
        Some(room) => {
            let recipients = room.occupants.values().flat_map(|it| it.recipients());
            recipients.filter_map(|it| it.session).collect()
        }
        None => router.sessions_of(owner),
    }
}

fn queue(router: &Router, session: SessionId) -> impl Iterator<Item = &Item> {
    router
        .session(session)
        .into_iter()
        .flat_map(|it| it.queue.items())
}

/// Whether an item is a message with this text among its addresses and ids, or shortly after them.
fn may_have(item: &Item, text: &Finder<'_>) -> bool {
    let RoutedStanza {
        kind,
        tag_len,
        bytes,
        ..
    } = &item.stanza;
    let head = bytes.get(..*tag_len as usize + HEAD_BYTES).unwrap_or(bytes);
    *kind == Kind::Message && text.find(head).is_some()
}

/// Enough for what the server puts in front of the content of a message, with the longest JIDs.
const HEAD_BYTES: usize = 8 << 10;
