//! A room service whose [erasure] is pending: it keeps its rooms, and nobody is in them. Likewise no room ends
//! because the erasure of its last occupant is pending.

use super::commands::remove_service;
use super::departures::end_if_empty;
use super::owner::{empty_room, end_room, rooms_of};
use super::{THIS, change_room, find_room};
use crate::jid::{BareJid, Jid};
use crate::modules::erasure::{self, Step, Target};
use crate::modules::transfer;
use crate::router::{Effects, Level};

pub(super) fn take_step(cx: &mut Effects<'_>, domain: &str, step: Step) {
    match step {
        Step::Suspend => suspend(cx, domain),
        Step::Resume => {}
        // The schedule names only services that exist.
        Step::Erase => drop(remove_service(cx, domain)),
    }
}

/// Temporary rooms stay too, since they have archives. They end when they next become empty.
fn suspend(cx: &mut Effects<'_>, domain: &str) {
    let Some(service) = cx.state(THIS).service_at(domain).cloned() else {
        return;
    };
    for room in rooms_of(cx, &service, None).iter().filter_map(Jid::entity) {
        match find_room(cx, room).is_some_and(|it| it.locked) {
            true => end_room(cx, room, None, &[332]),
            false => empty_room(cx, room, None, &[332]),
        }
        cx.change_state(THIS, |rooms| rooms.forget_departures(room));
    }
    // Another domain can become the default one meanwhile.
    cx.change_state(THIS, |rooms| {
        if let Some(service) = rooms.service.take_if(|it| it.domain == domain) {
            rooms.further.insert(service.domain.clone(), service);
        }
    });
}

/// Pins the rooms with archives that a client is in, if the erasure of its user is pending. Returns them for [`unpin`].
pub(super) fn pin_rooms_of(cx: &mut Effects<'_>, client: &Jid) -> Vec<Jid> {
    let schedule = erasure::schedule(cx);
    if schedule.count() == 0 || schedule.get(&Target::User(client.bare())).is_none() {
        return Vec::new();
    }
    let places = cx.state(THIS).places(client).map(|(room, _)| room);
    let could_end = |room: &BareJid<'_>| {
        transfer::archive_of(cx, *room).is_some()
            && find_room(cx, *room).is_some_and(|it| !it.traits.pinned)
    };
    let rooms: Vec<Jid> = places.filter(could_end).map(BareJid::to_jid).collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        change_room(cx, room, |it| it.traits.pinned = true);
    }
    rooms
}

/// Leaves the rooms as they were. Those that are empty now end when they next become empty.
pub(super) fn unpin(cx: &mut Effects<'_>, rooms: &[Jid]) {
    for room in rooms.iter().filter_map(Jid::entity) {
        change_room(cx, room, |it| it.traits.pinned = false);
    }
}

/// Ends the empty temporary rooms in which a removed user has an affiliation.
pub(super) fn end_kept_rooms(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.level() < Level::V0_4 {
        return;
    }
    let rooms = cx.state(THIS).affiliated_with(user.as_str());
    for room in rooms.iter().filter_map(Jid::entity) {
        if !erasure::is_suspended(cx, room.domain()) {
            end_if_empty(cx, room);
        }
    }
}
