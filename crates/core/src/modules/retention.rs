//! The retention that the store cannot enforce by itself: that of single rooms, and that of queued
//! messages. It also clears the history of a room.
//!
//! A store expires only all archives at once, and the state must count each queued message that
//! ends. So the leader reads the old rows, page by page, and proposes their erasure: see [`Sweep`].
//! The progress is not replicated, because a new leader finds the same rows again. `apply` checks
//! the age of each, so a late command erases nothing that a longer retention keeps.
//!
//! The cluster's retention also applies to a room that has a longer one.
//!
//! Queued copies go with their messages through [`retraction`], and files through
//! [`references`](super::references).
//!
//! Bound: a few numbers for each room, and for up to 100 000 removed ones.

mod clearing;
mod sweep;

use serde::{Deserialize, Serialize};

pub use self::clearing::{Erased, Searched, erased, erased_until, is_erasing, removed_at};
pub use self::sweep::{Round, Sweep};
use super::erasure::{self, Step, Target};
use super::muc::{self, RoomEvent};
use super::retraction::{self, LinkedFiles};
use super::store::{self, Change, Row, RowId};
use super::{archive, clock, offline};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Module, Stored};
use crate::router::{Added, ConfigureError, Digest, Effects, LargeMap, Level, Router, levels};

#[derive(Clone, Copy)]
pub(crate) struct Retention(());

const THIS: Retention = Retention(());

/// The commands of this module. Those for a room fail with [`ConfigureError::Unknown`] if it does
/// not exist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Sets or removes the days for which a room keeps its messages. It replaces a pending
    /// retention.
    SetRoom(Jid, Option<u32>),
    /// Sets whether the retention of archives also ends queued messages.
    SetQueued(bool),
    /// Erases the archive and the history of a room.
    Clear(Jid),
    /// Erases the expired history of a room, and those of these rows that have expired.
    ExpireRoom(Jid, Vec<RowId>),
    /// Ends the expired messages in the queue of a user, and those among the stored ones whose
    /// [heads](offline::Backlog::head) were read with this cursor.
    ExpireQueued(Jid, u64, Vec<Row>),
    /// As [`Self::ExpireRoom`], for rows that link to these files.
    ExpireRoomWithFiles(Jid, Vec<RowId>, LinkedFiles),
    /// Advances the clearing of a room by a page.
    AdvanceClearing(Searched),
}

levels!(Command {
    SetRoom | SetQueued | Clear | ExpireRoom | ExpireQueued => Level::ROOM_RETENTION,
    ExpireRoomWithFiles | AdvanceClearing => Level::COMPLETE_ERASURE,
});

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The days of each room that has a retention, by its JID.
    rooms: LargeMap<String, u32>,
    ends_queued: bool,
    /// Somebody has decided against that, so a retention does not switch it on.
    keeps_queued: Added<{ Level::COMPLETE_ERASURE.0 }, bool>,
    /// Files outlast the expired messages of rooms. That is the case after an upgrade, until
    /// [`Target::RoomFiles`] is due.
    keeps_files: Added<{ Level::COMPLETE_ERASURE.0 }, bool>,
    /// What was erased, by the JID of the room.
    erased: Added<{ Level::COMPLETE_ERASURE.0 }, LargeMap<String, Erased>>,
    /// When erased rooms have ended, by the hash of the JID.
    removed_rooms: Added<{ Level::COMPLETE_ERASURE.0 }, LargeMap<u64, u64>>,
}

impl State {
    fn settings_checksum(&self) -> u64 {
        self.rooms.checksum()
            ^ u64::from(self.ends_queued)
            ^ u64::from(*self.keeps_queued) << 1
            ^ u64::from(*self.keeps_files) << 2
    }
}

impl Stored for State {
    /// The number of rooms bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.settings_checksum() ^ self.erased.checksum() ^ self.removed_rooms.checksum()
    }
}

/// The retention of a room that users see, in days: a pending one, or else the one in force.
pub fn room_days(router: &Router, room: BareJid<'_>) -> Option<u32> {
    let pending = erasure::schedule(router).room_retention(room);
    pending
        .map(|(days, _)| days)
        .or_else(|| kept_days(router, room))
}

/// The time of day before which the messages of a room have expired. The sweep of a large archive
/// takes minutes, and nobody must read those rows meanwhile.
pub fn expired_before(router: &Router, room: BareJid<'_>) -> Option<u64> {
    first_of_room(router, room).map(store::time_of_day)
}

/// Whether the retention of archives ends queued messages, or will after a grace period. `None` if
/// that is not decided: from [`Level::COMPLETE_ERASURE`] on, a retention then switches it on.
pub fn ends_queued(router: &Router) -> Option<bool> {
    let state = router.state(THIS);
    let pending = erasure::schedule(router).get(&Target::QueuedMessages);
    match state.ends_queued || pending.is_some() {
        true => Some(true),
        false => state.keeps_queued.then_some(false),
    }
}

impl Module for Retention {
    const SINCE: Level = Level::ROOM_RETENTION;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Room(room, RoomEvent::Ended) => {
                set_room(cx, room, None);
                clearing::forget(cx, room);
            }
            Event::RoomRemoving(room) if cx.level() >= Level::COMPLETE_ERASURE => {
                clearing::erase_messages(cx, room);
            }
            Event::FileJudged(room, true) => clearing::change(cx, room, |it| it.deleted_files += 1),
            Event::FileJudged(room, false) => clearing::change(cx, room, |it| it.kept_files += 1),
            Event::FilesJudged(archive, deleted, kept) => {
                clearing::count_files(cx, archive, deleted, kept);
            }
            Event::ArchiveRetentionChanged(Some(_))
                if cx.level() >= Level::COMPLETE_ERASURE && ends_queued(cx).is_none() =>
            {
                set_queued(cx, true);
            }
            Event::Erasure(Target::RoomFiles, Step::Erase) => set_keeps_files(cx, false),
            Event::Erasure(target @ Target::RoomRetention(room, days), step) => {
                match (existing(cx, room), step) {
                    (Err(_), _) => erasure::forget(cx, target),
                    (Ok(room), Step::Erase) => set_room(cx, room, Some(*days)),
                    // A longer retention erases nothing more, so it needs no grace period.
                    (Ok(room), Step::Suspend)
                        if kept_days(cx, room).is_some_and(|kept| *days >= kept) =>
                    {
                        set_room(cx, room, Some(*days));
                    }
                    (Ok(_), Step::Suspend | Step::Resume) => {}
                }
            }
            Event::Erasure(Target::QueuedMessages, step)
                if step == Step::Erase || cx.state(THIS).ends_queued =>
            {
                set_queued(cx, true);
            }
            Event::Erasure(Target::QueuedMessages, Step::Resume) => set_queued(cx, false),
            _ => {}
        }
    }

    /// What the new level would erase waits, so that an administrator can object.
    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() != Level::COMPLETE_ERASURE {
            return;
        }

        // Neither target can be refused at this level.
        if archive::settings(cx).days.is_some() && ends_queued(cx).is_none() {
            let _ = erasure::begin(cx, &Target::QueuedMessages, GRACE_PERIOD);
        }
        if !cx.state(THIS).rooms.is_empty() {
            set_keeps_files(cx, true);
            let _ = erasure::begin(cx, &Target::RoomFiles, GRACE_PERIOD);
        }
    }

    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        match fact {
            Fact::HasRetention(room) => room_days(router, room).is_some(),
            Fact::KeepsRoomFiles => *router.state(THIS).keeps_files,
            _ => false,
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::SetRoom(room, days) => {
                let room = existing(cx, &room)?;
                set_room(cx, room, days);
            }
            Command::SetQueued(is_on) => set_queued(cx, is_on),
            Command::Clear(room) => {
                let room = existing(cx, &room)?;
                clearing::begin(cx, room);
            }
            Command::ExpireRoom(room, rows) => {
                let room = existing(cx, &room)?;
                expire_room(cx, room, &rows)?;
            }
            Command::ExpireQueued(user, cursor, heads) => {
                let user = user.entity().ok_or(ConfigureError::Unknown)?;
                let first = first_queued(cx).ok_or(ConfigureError::Changed)?;
                offline::expire(cx, user, first, (cursor, &heads))?;
                retraction::remove_queued_before(cx, user, first);
            }
            Command::ExpireRoomWithFiles(room, rows, files) => {
                let room = existing(cx, &room)?;
                expire_room(cx, room, &rows)?;

                // A row that a longer retention has just saved still links to its file, which
                // therefore stays.
                let kept = match *cx.state(THIS).keeps_files {
                    true => files.count(),
                    false => files.delete(cx, room),
                };
                clearing::change(cx, room, |it| it.kept_files += kept);
            }
            Command::AdvanceClearing(page) => clearing::advance(cx, page)?,
        }
        Ok(())
    }

    fn hidden_before(router: &Router, room: BareJid<'_>, now: u64) -> Option<u64> {
        let pending = erasure::schedule(router).room_retention(room);
        let pending = pending.map(|(days, _)| now.saturating_sub(u64::from(days) * DAY));
        pending.max(expired_before(router, room))
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if state.settings_checksum() != 0 {
            digest.add(&state.settings_checksum());
        }
    }
}

fn existing<'a>(router: &Router, room: &'a Jid) -> Result<BareJid<'a>, ConfigureError> {
    let found = room
        .entity()
        .filter(|it| muc::find_room(router, *it).is_some());
    found.ok_or(ConfigureError::Unknown)
}

/// The retention of a room that is in force, in days.
pub fn kept_days(router: &Router, room: BareJid<'_>) -> Option<u32> {
    router.state(THIS).rooms.get(room.as_str()).copied()
}

fn set_room(cx: &mut Effects<'_>, room: BareJid<'_>, days: Option<u32>) {
    erasure::forget_room_retention(cx, room);
    if days != kept_days(cx, room) {
        cx.change_state(THIS, |it| match days {
            Some(days) => it.rooms.insert(room.to_string(), days),
            None => it.rooms.remove(room.as_str()),
        });
    }
}

fn set_queued(cx: &mut Effects<'_>, is_on: bool) {
    erasure::forget(cx, &Target::QueuedMessages);
    let level = cx.level();
    cx.change_state(THIS, |it| {
        it.ends_queued = is_on;
        it.keeps_queued.get_mut(level).map(|it| *it = !is_on)
    });
}

fn set_keeps_files(cx: &mut Effects<'_>, keeps: bool) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        it.keeps_files.get_mut(level).map(|it| *it = keeps)
    });
}

fn expire_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    rows: &[RowId],
) -> Result<(), ConfigureError> {
    let first = first_of_room(cx, room).ok_or(ConfigureError::Changed)?;
    muc::expire_history(cx, room, first);
    retraction::remove_queued_before(cx, room, first);

    if let Some(collection) = archive::transfer::collection(cx, room) {
        for row in rows.iter().filter(|it| it.time < first) {
            store::append(cx, Change::erase(collection, *row));
        }
    }
    Ok(())
}

/// The time in the id of the first message that a room keeps, if older ones may be erased now.
fn first_of_room(router: &Router, room: BareJid<'_>) -> Option<u64> {
    first_kept(router, kept_days(router, room)?)
}

/// The time in the id of the first queued message that is kept, if older ones may be erased now.
fn first_queued(router: &Router) -> Option<u64> {
    let days = archive::settings(router).days;
    first_kept(router, days.filter(|_| router.state(THIS).ends_queued)?)
}

fn first_kept(router: &Router, days: u32) -> Option<u64> {
    let now = clock::state(router).trusted()?;
    Some(store::first_kept(router, now, u64::from(days) * DAY))
}

const DAY: u64 = 86_400_000;
const GRACE_PERIOD: u64 = 7 * DAY;
