//! Ties an incoming hook to one room. Anybody can create a room with a free name, and would get
//! the posts.
//!
//! A hook is *bound* if its room existed when it got that recipient, or if an administrator or an
//! application has created the room since. It is no longer bound when the room ends.

use super::{Application, THIS, all};
use crate::jid::{BareJid, Jid};
use crate::modules::muc::{self, RoomEvent};
use crate::router::{Effects, Level, Router};

/// Whether a hook names a room that is missing, or is not the one for which it was made. Jitsi
/// creates a conference anew for each meeting, so there the name counts.
pub fn lacks_room(router: &Router, application: &Application) -> bool {
    let is_for_room = application.post_to.as_ref().is_some_and(|to| {
        router.room_service_at(to.domain()).is_some() && !router.is_conference_service(to.domain())
    });
    router.level() >= Level::BOUND_HOOKS
        && is_for_room
        && !router.state(THIS).bound_hooks.contains(&application.name)
}

/// Binds a hook to the room that its recipient names now, if there is one.
pub(super) fn bind(cx: &mut Effects<'_>, name: &str, recipient: Option<&Jid>) {
    let room = recipient.and_then(Jid::entity);
    let exists = room.is_some_and(|it| muc::find_room(cx, it).is_some());
    let level = cx.level();
    cx.change_state(THIS, |table| match table.bound_hooks.get_mut(level) {
        Some(names) if exists => names.insert(name.to_owned()),
        Some(names) => names.remove(name),
        None => false,
    });
}

pub(super) fn follow_room(cx: &mut Effects<'_>, room: BareJid<'_>, event: RoomEvent<'_>) {
    let is_relevant = match event {
        RoomEvent::Created => muc::is_made_by_administrator(cx, room),
        RoomEvent::Ended => true,
        _ => false,
    };
    if !is_relevant {
        return;
    }

    let room = room.to_jid();
    let hooks = all(cx).filter(|it| it.post_to.as_ref() == Some(&room));
    for name in hooks.map(|it| it.name.clone()).collect::<Vec<_>>() {
        bind(cx, &name, Some(&room));
    }
}
