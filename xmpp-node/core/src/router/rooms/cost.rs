//! What rooms cost: their limits, and the *fan-out* of a command, which is the number of stanzas that rooms queue for it.
//!
//! The size of a command says nothing about the time that it takes in a large room. So a node estimates the fan-out before it
//! proposes the command. No decision of `apply` depends on these estimates.

use super::history::{HISTORY, HISTORY_BYTES};
use super::lists::CHANGES;
use super::{AFFILIATIONS, OCCUPANTS, ROOMS, ROOMS_OF_ONE};
use crate::jid::Jid;
use crate::router::contacts::presence::PRESENCE_BYTES;
use crate::router::{Occupant, Router, SessionId, space};
use crate::stanza::{Kind, Stanza};

/// The fixed limits of rooms, by their names in metrics.
pub const ROOM_LIMITS: [(&str, u64); 7] = [
    ("rooms", ROOMS as u64),
    ("rooms_per_address", ROOMS_OF_ONE as u64),
    ("room_occupants", OCCUPANTS as u64),
    ("room_affiliations", AFFILIATIONS as u64),
    ("room_presence_bytes", PRESENCE_BYTES as u64),
    ("room_history_messages", HISTORY as u64),
    ("room_history_bytes", HISTORY_BYTES),
];

impl Router {
    /// The limits at which rooms refuse newcomers: the name of each, how much of it is used, and the limit. Empty if no rooms
    /// are offered.
    #[must_use]
    pub fn room_usage(&self) -> Vec<(&'static str, u64, u64)> {
        if self.rooms.service.is_none() {
            return Vec::new();
        }
        let sizes = self.rooms().map(|(_, room)| room.occupants.len() as u64);
        vec![
            ("rooms", self.rooms.map.len() as u64, ROOMS as u64),
            ("room_occupants", sizes.max().unwrap_or(0), OCCUPANTS.into()),
            ("kept_bytes", self.kept_bytes, self.limits.kept_bytes()),
        ]
    }

    /// The estimated fan-out of a stanza; 0 if it concerns no room, or only one occupant.
    #[must_use]
    pub fn fan_out(&self, stanza: &Stanza) -> usize {
        let (Some(_), Some(from)) = (&self.rooms.service, &stanza.from) else {
            return 0;
        };
        let is = |wanted: &str| stanza.stanza_type().as_deref() == Some(wanted);
        let to = stanza.to.as_ref();
        let to = to.filter(|to| self.rooms.serves(to.domain()));
        let Some((room, nick)) = to.and_then(|to| Some((to.local()?, to.resource()))) else {
            return match stanza.kind == Kind::Presence && is("unavailable") {
                true => self.fan_out_of_leaving(from),
                false => 0,
            };
        };
        match (stanza.kind, nick) {
            // A room that is empty now may be full when the newcomer enters.
            (Kind::Presence, _) if self.rooms.nick(from, room).is_none() => OCCUPANTS as usize,
            (Kind::Presence, _) | (Kind::Message, None) => self.size_of_room(room),
            (Kind::Iq, None) if is("set") => self.size_of_room(room) * CHANGES,
            (Kind::Message | Kind::Iq, _) => 0,
        }
    }

    /// The estimated fan-out if an address leaves all its rooms.
    #[must_use]
    pub fn fan_out_of_leaving(&self, address: &Jid) -> usize {
        let places = self.rooms.places.get(address).into_iter().flatten();
        places.map(|(room, _)| self.size_of_room(room)).sum()
    }

    pub(super) fn size_of_room(&self, name: &str) -> usize {
        let occupants = self
            .room(name)
            .into_iter()
            .flat_map(|room| room.occupants.values());
        occupants.map(|it| 1 + it.others.len()).sum()
    }

    /// The room to all of whose occupants a stanza may go, unless its sender owns all rooms.
    #[must_use]
    pub fn audience<'a>(&self, stanza: &'a Stanza) -> Option<&'a str> {
        let to = stanza
            .to
            .as_ref()
            .filter(|to| self.rooms.serves(to.domain()))?;
        let to_all = stanza.kind == Kind::Presence || to.is_bare();
        let from = stanza.from.as_ref()?;
        to.local()
            .filter(|_| to_all && !self.rooms.owns_all(from.bare_str()))
    }

    /// How far the slowest reader of a room is behind, as a part of the limits of its queue. At 1.5 it must leave. Neither
    /// the session `except` counts, nor one that waits to be resumed.
    #[must_use]
    pub fn backlog(&self, room: &str, except: SessionId) -> f64 {
        let occupants = self
            .room(room)
            .into_iter()
            .flat_map(|room| room.occupants.values());
        let of_bridge = |address: &Jid| self.bridges.get(address.domain())?.session;
        occupants
            .flat_map(Occupant::recipients)
            .filter_map(|it| it.session.or_else(|| of_bridge(it.address)))
            .filter(|id| *id != except)
            .filter_map(|id| self.session(id).filter(|it| it.attached.is_some()))
            .map(|session| {
                let (stanzas, bytes) = session.queue_limits(&self.limits);
                let load = space::load(&session.queue, self.level, false);
                (load.stanzas as f64 / stanzas as f64).max(load.bytes as f64 / bytes as f64)
            })
            .fold(0.0, f64::max)
    }
}
