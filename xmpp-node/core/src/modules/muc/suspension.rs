//! A room service whose [erasure](crate::modules::erasure) is pending: it keeps its rooms, and nobody is in them.

use super::commands::remove_service;
use super::owner::{empty_room, end_room, rooms_of};
use super::{THIS, find_room};
use crate::jid::Jid;
use crate::modules::erasure::Step;
use crate::router::Effects;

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
