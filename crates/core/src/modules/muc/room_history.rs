//! The state of `stored_history`: the archive rows that make up the history of idle rooms, and the
//! newcomers who wait for them.
//!
//! Bounds: a room has at most as many ids as its history has messages. Each newcomer has begun a
//! lookup, and waits for seconds. All of them together have at most [`MAX_HELD_BYTES`] of messages.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::jid::{BareJid, Jid};
use crate::module::Stored;
use crate::modules::store::{Collection, Data, RowId};
use crate::router::{ChecksumHasher, ChecksumInput, Effects, LargeMap, Position, Router, Shared};

const MAX_HELD_BYTES: usize = 1 << 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Histories {
    /// The index of each room that has one, by its JID.
    indices: LargeMap<String, Index>,
    /// The newcomers, by the JID of the room and the real JID.
    newcomers: Shared<BTreeMap<(String, String), JoiningOccupant>>,
    held_bytes: usize,
}

/// An occupant that has not got the history and the subject yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct JoiningOccupant {
    pub(super) address: Jid,
    /// The maximum number of messages and of characters, and the earliest time.
    pub(super) wanted: (usize, usize, u64),
    pub(super) joined: Position,
    /// When the newcomer stops waiting, in milliseconds since 1970.
    pub(super) deadline: u64,
    /// The messages since it has joined, each with its position and the length of its start tag.
    pub(super) held: Vec<(Position, u32, Data)>,
}

/// Rows of the archive of a room, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Index {
    pub(super) collection: Collection,
    pub(super) rows: Shared<Vec<RowId>>,
}

impl ChecksumInput for Index {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.collection.number);
        self.rows.iter().for_each(|it| hasher.number(it.tag));
    }
}

impl Stored for Histories {
    /// The histories of the rooms bound the indices, and [`MAX_HELD_BYTES`] bounds the messages of
    /// newcomers.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.indices.checksum() ^ (self.newcomers.len() + self.held_bytes) as u64
    }
}

pub(super) fn index<'a>(router: &'a Router, room: BareJid<'_>) -> Option<&'a Index> {
    router.state(THIS).histories.indices.get(room.as_str())
}

/// Replaces the index of a room. One without rows is removed.
pub(super) fn set(cx: &mut Effects<'_>, room: &str, index: Index) {
    if !index.rows.is_empty() {
        change(cx, |it| it.indices.insert(room.to_owned(), index));
    } else if cx.state(THIS).histories.indices.contains_key(room) {
        change(cx, |it| it.indices.remove(room));
    }
}

/// Removes rows from the index of a room.
pub(super) fn retain(cx: &mut Effects<'_>, room: &str, is_kept: impl Fn(&RowId) -> bool) {
    if let Some(mut index) = cx.state(THIS).histories.indices.get(room).cloned() {
        index.rows.to_mut().retain(is_kept);
        set(cx, room, index);
    }
}

/// Removes the rows before a time from all indices.
pub(super) fn expire(cx: &mut Effects<'_>, time: u64) {
    let all = cx.state(THIS).histories.indices.iter();
    let old = all.filter(|(_, it)| it.rows.iter().any(|row| row.time < time));
    for room in old.map(|(room, _)| room.clone()).collect::<Vec<_>>() {
        retain(cx, &room, |row| row.time >= time);
    }
}

pub(super) fn newcomers<'a>(
    router: &'a Router,
    room: BareJid<'a>,
) -> impl Iterator<Item = &'a JoiningOccupant> {
    let all = &router.state(THIS).histories.newcomers;
    let from = (!all.is_empty()).then(|| all.range((room.to_string(), String::new())..));
    let from = from.into_iter().flatten();
    from.map_while(move |((of, _), newcomer)| (of == room.as_str()).then_some(newcomer))
}

/// Adds a newcomer. One that waits already only changes what it wants.
pub(super) fn add_newcomer(cx: &mut Effects<'_>, room: BareJid<'_>, new: JoiningOccupant) {
    let key = key(room, &new.address);
    let wanted = new.wanted;
    change(cx, |it| {
        it.newcomers.to_mut().entry(key).or_insert(new).wanted = wanted;
    });
}

pub(super) fn is_newcomer(router: &Router, room: BareJid<'_>, address: &Jid) -> bool {
    let all = &router.state(THIS).histories.newcomers;
    !all.is_empty() && all.contains_key(&key(room, address))
}

pub(super) fn take_newcomer(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    address: &Jid,
) -> Option<JoiningOccupant> {
    change(cx, |it| {
        let newcomer = it.newcomers.to_mut().remove(&key(room, address))?;
        it.held_bytes -= newcomer.held.iter().map(|it| it.2.0.len()).sum::<usize>();
        Some(newcomer)
    })
}

/// Keeps a message for a newcomer. Returns whether there was space.
pub(super) fn hold(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    address: &Jid,
    message: (Position, u32, Data),
) -> bool {
    change(cx, |it| {
        let bytes = it.held_bytes + message.2.0.len();
        let newcomer = it.newcomers.to_mut().get_mut(&key(room, address));
        let Some(newcomer) = newcomer.filter(|_| bytes <= MAX_HELD_BYTES) else {
            return false;
        };
        newcomer.held.push(message);
        it.held_bytes = bytes;
        true
    })
}

/// Drops the chosen messages that are kept for the newcomers of a room.
pub(super) fn drop_held(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    is_chosen: impl Fn(&Data) -> bool,
) {
    let keys: Vec<_> = newcomers(cx, room)
        .map(|it| key(room, &it.address))
        .collect();
    for key in keys {
        change(cx, |all| {
            if let Some(newcomer) = all.newcomers.to_mut().get_mut(&key) {
                let dropped = newcomer.held.extract_if(.., |it| is_chosen(&it.2));
                all.held_bytes -= dropped.map(|it| it.2.0.len()).sum::<usize>();
            }
        });
    }
}

fn change<T>(cx: &mut Effects<'_>, change: impl FnOnce(&mut Histories) -> T) -> T {
    cx.change_state(THIS, |rooms| change(&mut rooms.histories))
}

fn key(room: BareJid<'_>, address: &Jid) -> (String, String) {
    (room.to_string(), address.to_string())
}
