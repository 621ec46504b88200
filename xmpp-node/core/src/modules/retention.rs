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
//! Bound: one number for each room.

mod sweep;

use serde::{Deserialize, Serialize};

pub use self::sweep::{Round, Sweep};
use super::erasure::{self, Step, Target};
use super::muc::{self, RoomEvent};
use super::store::{self, Change, Row, RowId};
use super::{archive, clock, incarnation, offline};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Module, Stored};
use crate::router::{ConfigureError, Digest, Effects, LargeMap, Level, Router};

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
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The days of each room that has a retention, by its JID.
    rooms: LargeMap<String, u32>,
    ends_queued: bool,
}

impl Stored for State {
    /// The number of rooms bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.rooms.checksum() ^ u64::from(self.ends_queued)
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

/// Whether the retention of archives ends queued messages, or will after a grace period.
pub fn ends_queued(router: &Router) -> bool {
    let pending = erasure::schedule(router).get(&Target::QueuedMessages);
    router.state(THIS).ends_queued || pending.is_some()
}

impl Module for Retention {
    const SINCE: Level = Level::ROOM_RETENTION;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Room(room, RoomEvent::Ended) => set_room(cx, room, None),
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
            _ => {}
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
                archive::erase_room(cx, room);
                muc::expire_history(cx, room, u64::MAX);
                incarnation::request_scrubbing(cx);
            }
            Command::ExpireRoom(room, rows) => {
                let room = existing(cx, &room)?;
                expire_room(cx, room, &rows)?;
            }
            Command::ExpireQueued(user, cursor, heads) => {
                let user = user.entity().ok_or(ConfigureError::Unknown)?;
                let first = first_queued(cx).ok_or(ConfigureError::Changed)?;
                offline::expire(cx, user, first, (cursor, &heads))?;
            }
        }
        Ok(())
    }

    fn hidden_before(router: &Router, room: BareJid<'_>, now: u64) -> Option<u64> {
        let pending = erasure::schedule(router).room_retention(room);
        let pending = pending.map(|(days, _)| now.saturating_sub(u64::from(days) * DAY));
        pending.max(expired_before(router, room))
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if state.checksum() != 0 {
            digest.add(&state.checksum());
        }
    }
}

fn existing<'a>(router: &Router, room: &'a Jid) -> Result<BareJid<'a>, ConfigureError> {
    let found = room
        .entity()
        .filter(|it| muc::find_room(router, *it).is_some());
    found.ok_or(ConfigureError::Unknown)
}

fn kept_days(router: &Router, room: BareJid<'_>) -> Option<u32> {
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
    cx.change_state(THIS, |it| it.ends_queued = is_on);
}

fn expire_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    rows: &[RowId],
) -> Result<(), ConfigureError> {
    let first = first_of_room(cx, room).ok_or(ConfigureError::Changed)?;
    muc::expire_history(cx, room, first);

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

/// The same for queued messages.
fn first_queued(router: &Router) -> Option<u64> {
    let days = archive::settings(router).days;
    first_kept(router, days.filter(|_| router.state(THIS).ends_queued)?)
}

fn first_kept(router: &Router, days: u32) -> Option<u64> {
    let now = clock::state(router).trusted()?;
    Some(store::first_kept(router, now, u64::from(days) * DAY))
}

const DAY: u64 = 86_400_000;
