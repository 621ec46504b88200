//! Clears a room, and counts what clearing and retention have done with its files.
//!
//! Below [`Level::REFERENCES`], the archive is first [detached](archive::detach_room), which makes
//! it unreadable, and a command of the leader then erases it.

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::retraction::{self, LinkedFiles};
use crate::modules::store::{self, RowId};
use crate::modules::{archive, incarnation, muc, references, upload};
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, ConfigureError, Effects, Level, Router, checksum,
    checksum_numbers,
};

/// What was erased in a room since it was last cleared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erased {
    /// When the room was last cleared, in milliseconds since 1970.
    pub cleared_at: Option<u64>,
    /// The number of rows that clearing has searched for files.
    pub searched: u64,
    /// The number of files that were deleted with their messages.
    pub deleted_files: u64,
    /// The number of links whose files were not.
    pub kept_files: u64,
    /// The number of the cleared archive, and that of the record which has erased it.
    archive: Added<{ Level::REFERENCES.0 }, (u64, u64)>,
}

impl ChecksumInput for Erased {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(checksum_numbers([
            self.cleared_at.unwrap_or(0),
            self.searched,
            self.deleted_files,
            self.kept_files ^ self.archive.1.rotate_left(32),
        ]));
    }
}

/// `None` if the room was never cleared, and no message with a file has expired in it.
pub fn erased(router: &Router, room: BareJid<'_>) -> Option<Erased> {
    router.state(THIS).erased.get(room.as_str()).copied()
}

/// Whether rows or files of a room's erased messages still exist.
pub fn is_erasing(router: &Router, room: BareJid<'_>) -> bool {
    archive::detached(router).any(|(_, it)| it.room.as_str() == room.as_str())
        || retraction::has_pending_files(router, room)
        || erased(router, room).is_some_and(|it| !references::is_settled(router, it.archive.1))
}

/// Until when the messages of a room were erased, by clearing or with an earlier room of its name.
/// In milliseconds since 1970.
pub fn erased_until(router: &Router, room: BareJid<'_>) -> Option<u64> {
    let cleared = erased(router, room).and_then(|it| it.cleared_at);
    cleared.max(removed_at(router, room))
}

/// When a room of this name has last ended after an erasure, in milliseconds since 1970.
pub fn removed_at(router: &Router, room: BareJid<'_>) -> Option<u64> {
    let removed = &router.state(THIS).removed_rooms;
    removed.get(&checksum(room.as_str())).copied()
}

/// Erases all messages of a room, without telling anybody.
pub(super) fn erase_messages(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let is_complete = cx.level() >= Level::COMPLETE_ERASURE;
    let collection = archive::transfer::collection(cx, room);
    match is_complete && cx.level() < Level::REFERENCES && upload::uploads(cx).keys().is_some() {
        true => archive::detach_room(cx, room),
        false => archive::erase_room(cx, room),
    }
    muc::expire_history(cx, room, u64::MAX);
    incarnation::request_scrubbing(cx);

    if is_complete {
        let mut counts = Erased {
            cleared_at: Some(cx.now()),
            ..Erased::default()
        };
        if let Some((archive, of)) = counts.archive.get_mut(cx.level()).zip(collection) {
            *archive = (of.number, store::journal(cx).last());
        }
        change(cx, room, |it| *it = counts);
        retraction::remove_queued_before(cx, room, u64::MAX);
    }
}

pub(super) fn begin(cx: &mut Effects<'_>, room: BareJid<'_>) {
    erase_messages(cx, room);
    if cx.level() >= Level::COMPLETE_ERASURE {
        archive::announce_erasure(
            cx,
            room,
            "An administrator has erased the history of this room.",
        );
        cx.emit(Event::RoomCleared(room));
    }
}

/// A page of a detached archive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Searched {
    /// The number of the archive.
    pub collection: u64,
    /// The row that precedes the page.
    pub after: Option<RowId>,
    /// The page's last row, unless the archive ends there.
    pub next: Option<RowId>,
    /// The number of its rows.
    pub rows: u64,
    /// The files to which they link.
    pub files: LinkedFiles,
}

pub(super) fn advance(cx: &mut Effects<'_>, page: Searched) -> Result<(), ConfigureError> {
    let owner = archive::advance_detached(cx, page.collection, page.after, page.next)?;
    let room = owner.entity().ok_or(ConfigureError::Unknown)?;

    let kept = page.files.delete(cx, room);
    change(cx, room, |it| {
        it.searched += page.rows;
        it.kept_files += kept;
    });
    if page.next.is_none() {
        incarnation::request_scrubbing(cx);
    }
    Ok(())
}

/// Counts files for the room that has or had this archive.
pub(super) fn count_files(cx: &mut Effects<'_>, archive: u64, deleted: u64, kept: u64) {
    let state = cx.state(THIS);
    let cleared = state
        .erased
        .iter()
        .filter(|(_, it)| it.archive.0 == archive);
    let has_it = |room: &BareJid<'_>| {
        archive::transfer::collection(cx, *room).is_some_and(|it| it.number == archive)
    };
    let limited = state.rooms.iter().filter_map(|(room, _)| BareJid::of(room));
    let cleared = cleared.filter_map(|(room, _)| BareJid::of(room));

    let room = cleared
        .chain(limited.filter(has_it))
        .next()
        .map(BareJid::to_jid);
    if let Some(room) = room.as_ref().and_then(|it| it.entity()) {
        change(cx, room, |it| {
            it.deleted_files += deleted;
            it.kept_files += kept;
        });
    }
}

/// Changes the counts of what was erased in a room. That has no effect after the room has ended.
pub(super) fn change(cx: &mut Effects<'_>, room: BareJid<'_>, change: impl FnOnce(&mut Erased)) {
    let mut counts = erased(cx, room).unwrap_or_default();
    change(&mut counts);

    let level = cx.level();
    if muc::find_room(cx, room).is_some() && counts != Erased::default() {
        cx.change_state(THIS, |it| {
            it.erased.get_mut(level)?.insert(room.to_string(), counts)
        });
    }
}

/// A room has ended. Of one that was cleared, only the hash of its name and the time stay.
pub(super) fn forget(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let Some(counts) = erased(cx, room) else {
        return;
    };

    let (level, now) = (cx.level(), cx.now());
    cx.change_state(THIS, |it| {
        it.erased.get_mut(level)?.remove(room.as_str());
        counts.cleared_at?;

        // At the limit, an arbitrary room is forgotten.
        let removed = it.removed_rooms.get_mut(level)?;
        let first = removed.iter().next().map(|(key, _)| *key);
        if let Some(key) = first.filter(|_| removed.len() >= MAX_REMOVED_ROOMS) {
            removed.remove(&key);
        }
        removed.insert(checksum(room.as_str()), now)
    });
}

const MAX_REMOVED_ROOMS: usize = 100_000;
