//! A room service whose [erasure] is pending: it keeps its rooms, and nobody is in them. A user
//! whose erasure is pending holds the rooms that it was in, so these do not end when they become
//! empty.

use super::commands::remove_service;
use super::departures::end_if_empty;
use super::owner::{empty_room, end_room, rooms_of};
use super::{THIS, find_room};
use crate::jid::{BareJid, Jid};
use crate::module::Fact;
use crate::modules::erasure::{self, DEFAULT_SERVICE, Step, Target};
use crate::router::{Effects, Level};

pub(super) fn take_step(cx: &mut Effects<'_>, target: &Target, step: Step) {
    match (target, step) {
        (Target::RoomService(domain), Step::Suspend) => suspend(cx, domain),
        // The service stays a further service, which is how the operator moves a domain to
        // `spec.roomServices`.
        (Target::RoomService(domain), Step::Resume) => drop(release(cx, domain)),
        // The schedule names only services that exist.
        (Target::RoomService(domain), Step::Erase) => drop(remove_service(cx, domain)),
        // Rooms that are empty now wait for the user, and end when they next become empty.
        (Target::User(user), Step::Resume) => drop(release(cx, user.as_str())),
        _ => {}
    }
}

/// Releases what a user or a service holds, and returns it.
pub(super) fn release(cx: &mut Effects<'_>, holder: &str) -> Vec<String> {
    erasure::change_holds(cx, |it| it.release(holder))
}

/// A later room of the same name is not held.
pub(super) fn forget_room(cx: &mut Effects<'_>, room: BareJid<'_>) {
    erasure::change_holds(cx, |it| it.forget(room.as_str()));
}

pub(super) fn is_held(cx: &Effects<'_>, room: BareJid<'_>) -> bool {
    erasure::schedule(cx).holds.is_held(room.as_str())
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
    if cx.state(THIS).domain() == Some(domain) {
        erasure::change_holds(cx, |it| it.insert(domain, DEFAULT_SERVICE));
    }
    // Another domain can become the default one meanwhile.
    cx.change_state(THIS, |rooms| {
        if let Some(service) = rooms.service.take_if(|it| it.domain == domain) {
            rooms.further.insert(service.domain.clone(), service);
        }
    });
}

/// Holds the rooms with archives that a client is in, if the erasure of its user is pending.
pub(super) fn hold_rooms_of(cx: &mut Effects<'_>, client: &Jid) {
    let schedule = erasure::schedule(cx);
    if schedule.count() == 0 || schedule.get(&Target::User(client.bare())).is_none() {
        return;
    }
    let places = cx.state(THIS).places(client).map(|(room, _)| room);
    let rooms = places.filter(|room| cx.holds(Fact::HasMessages(*room)));
    for room in rooms.map(BareJid::to_jid).collect::<Vec<_>>() {
        erasure::change_holds(cx, |it| it.insert(client.bare_str(), room.as_str()));
    }
}

/// Ends the empty temporary rooms that a removed user has held, or in which it has an affiliation.
pub(super) fn end_kept_rooms(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.level() < Level::INCARNATIONS {
        return;
    }
    let held = release(cx, user.as_str());
    let held = held.iter().filter_map(|it| Jid::from_normalized(it).ok());
    let rooms: Vec<Jid> = held
        .chain(cx.state(THIS).affiliated_with(user.as_str()))
        .collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        if !erasure::is_suspended(cx, room.domain()) {
            end_if_empty(cx, room);
        }
    }
}
