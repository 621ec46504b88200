//! The rooms that a device has omitted from its filter on purpose.
//!
//! Siskin and Snikket list the rooms that may notify them. They send the list again when their
//! user mutes or leaves a room, but not on joining one. So an unlisted room notifies, unless the
//! device was in it when it registered, or had listed it before and has not entered it since. In
//! doubt a room notifies, because a user notices that and can mend it.
//!
//! This outlasts a registration, because a renewed one is made before the app enters its rooms.
//!
//! Bound: [`MAX_ROOMS`] for each user; a further one replaces the oldest.

use serde::{Deserialize, Serialize};

use super::extensions::Extensions;
use super::{THIS, of};
use crate::jid::{BareJid, Jid};
use crate::modules::{muc, presence};
use crate::router::{Effects, Level, Router, SessionId, checksum, checksum_numbers};

/// The hash of a resource and a room, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Silenced(Vec<(u64, Reason)>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Reason {
    Muted,
    Left,
}

impl Silenced {
    pub(super) const fn size(&self) -> u64 {
        16 * self.0.len() as u64
    }

    pub(super) fn checksum(&self) -> u64 {
        let add = |sum, it: &(u64, Reason)| checksum_numbers([sum, it.0, it.1 as u64]);
        self.0.iter().fold(0, add)
    }
}

/// Whether a room that a device has not listed is silent for it.
pub(super) fn contains(router: &Router, user: &Jid, resource: &str, room: &str) -> bool {
    let key = key(resource, room);
    let state = user.entity().and_then(|it| router.user_state(THIS, it));
    router.level() < Level::PUSH_NEW_ROOMS
        || state.is_some_and(|it| it.silenced.0.iter().any(|it| it.0 == key))
}

/// A client is about to register with these extensions.
pub(super) fn on_enable(cx: &mut Effects<'_>, session: SessionId, client: &Jid, new: &Extensions) {
    let (Some(user), Some(resource)) = (client.entity(), client.resource()) else {
        return;
    };
    let earlier = of(cx, user).iter().filter(|it| it.resource == resource);
    let listed = earlier
        .filter_map(|it| it.extensions())
        .flat_map(Extensions::listed_rooms);
    let local = muc::places(cx, client).map(|(room, _)| room.as_str());
    let others = presence::directed(cx, session).filter_map(|it| Some(it.split_once('/')?.0));

    let left = listed.map(|it| (it, Reason::Left));
    let muted = local.chain(others).map(|it| (it, Reason::Muted));
    let omitted = left.chain(muted).filter(|(room, _)| new.omits(room));
    let omitted = Vec::from_iter(omitted.map(|(room, reason)| (key(resource, room), reason)));
    change(cx, user, |all| {
        for room in omitted {
            all.retain(|it| it.0 != room.0);
            all.push(room);
        }
        all.drain(..all.len().saturating_sub(MAX_ROOMS));
    });
}

/// The clients with this nick have entered a room.
pub(super) fn on_joined(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str) {
    let occupant = muc::find_room(cx, room).and_then(|it| it.occupants.get(nick));
    let clients = occupant.into_iter().flat_map(muc::Occupant::addresses);
    let entry = |client: &Jid| Some((key(client.resource()?, room.as_str()), Reason::Left));
    let has_left = |client: &&Jid| {
        let state = client.entity().and_then(|it| cx.user_state(THIS, it));
        state.is_some_and(|state| entry(client).is_some_and(|it| state.silenced.0.contains(&it)))
    };

    for client in Vec::from_iter(clients.filter(has_left).cloned()) {
        if let Some(user) = client.entity() {
            change(cx, user, |all| all.retain(|it| Some(*it) != entry(&client)));
        }
    }
}

fn change(cx: &mut Effects<'_>, user: BareJid<'_>, edit: impl FnOnce(&mut Vec<(u64, Reason)>)) {
    let level = cx.level();
    if level >= Level::PUSH_NEW_ROOMS {
        cx.change_user(THIS, user, |it| {
            it.silenced.get_mut(level).map(|it| edit(&mut it.0))
        });
    }
}

fn key(resource: &str, room: &str) -> u64 {
    checksum(&(resource, room))
}

const MAX_ROOMS: usize = 1024;
