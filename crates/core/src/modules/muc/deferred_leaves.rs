//! Departures of which a room is told later.
//!
//! One command may remove thousands of occupants: a node dies, the last session of a bridge ends, a
//! room becomes members-only. They all leave at once. But once the command has queued
//! [`BATCH_SIZE`] stanzas about departures, the remaining announcements are postponed. The leader
//! proposes [`TellDepartures`](crate::router::Command::TellDepartures) until nothing is left.
//!
//! A postponed departure is announced before anybody else takes that occupant's nick. Occupants who
//! have entered meanwhile get the announcement too. Postponed announcements count towards the byte
//! limit of the rooms, at which rooms admit nobody.

use super::broadcast::broadcast_each;
use super::counted::Counts;
use super::departures::remove_full;
use super::state::Rooms;
use super::{Affiliation, THIS};
use crate::jid::BareJid;
use crate::router::{ChecksumHasher, ChecksumInput, Effects, Level, Router};
use crate::stanza::RoutedStanza;

/// The stanzas about departures after which a command puts further ones off.
const BATCH_SIZE: usize = 4096;

/// The presence that says that an occupant has left: without its real address, and with it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DeferredLeave(pub(crate) [RoutedStanza; 2]);

impl Counts for DeferredLeave {
    fn bytes(&self) -> usize {
        self.0.iter().map(|form| form.bytes.len()).sum()
    }
}

impl ChecksumInput for DeferredLeave {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.iter().for_each(|form| hasher.bytes(&form.bytes));
    }
}

/// The name of a room has no slash.
pub(super) fn key(rooms: &Rooms, room: BareJid<'_>, nick: &str) -> String {
    format!("{}/{nick}", rooms.name_of(room))
}

/// Whether a room still believes that somebody has this nick who has left.
pub(super) fn is_leave_deferred(router: &Router, room: BareJid<'_>, nick: &str) -> bool {
    router
        .state(THIS)
        .departed
        .contains_key(&key(router.state(THIS), room, nick))
}

/// Whether the current command has told enough.
pub(super) fn must_defer(cx: &mut Effects<'_>) -> bool {
    cx.level() >= Level::DEPARTURES && cx.add_work(0) >= BATCH_SIZE
}

pub(super) fn defer(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str, departed: DeferredLeave) {
    cx.change_state(THIS, |all| {
        all.departed.insert(&key(all, room, nick), departed)
    });
}

/// Tells as many departures as one command may.
pub(crate) fn broadcast_deferred_leaves(cx: &mut Effects<'_>) {
    while !must_defer(cx)
        && let Some(first) = cx.state(THIS).departed.keys().next().cloned()
        && let Some((name, nick)) = first.split_once('/')
        && let Some(jid) = cx.state(THIS).jid_named(name)
        && let Some(room) = jid.entity()
    {
        broadcast_deferred_leave(cx, room, nick);
    }
}

/// Tells a room that this nick has left, if that was put off.
pub(super) fn broadcast_deferred_leave(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str) {
    let Some(DeferredLeave(forms)) =
        cx.change_state(THIS, |all| all.departed.remove(&key(all, room, nick)))
    else {
        return;
    };
    cx.add_work(cx.state(THIS).size_of_room(room).max(1));
    let full = broadcast_each(cx, room, |room, _, occupant| {
        let form = room.shows_addresses_to(occupant.role);
        room.shows_to(occupant.role, Affiliation::None, true)
            .then(|| (form.into(), forms[usize::from(form)].clone()))
    });
    remove_full(cx, room, full);
}
