//! How occupants leave a room, and who is told.
//!
//! Occupants who leave together are not told of each other's departure. An occupant whose queue is
//! full is told only of its own. Otherwise a thousand departures would cause a million stanzas at
//! once.

use std::collections::{BTreeMap, VecDeque};

use super::departed::Departed;
use super::room::Occupant;
use super::telling::Notice;
use crate::jid::Jid;
use crate::router::contacts::presence::PRESENCE_BYTES;
use crate::router::{Context, Level, Role, Router, User};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;

/// How an occupant leaves a room.
#[derive(Default)]
pub(super) struct Departure {
    pub(super) nick: String,
    /// The client that leaves. `None` if all leave that share the nick.
    pub(super) client: Option<Jid>,
    /// The status code, if it does not leave of its own accord.
    pub(super) code: Option<u16>,
    pub(super) actor: String,
    pub(super) reason: String,
    /// The presence by which it leaves.
    pub(super) said: Option<Routed>,
    /// Whether its session is over, so that it need not be told.
    pub(super) over: bool,
}

/// A departure that is still to be told.
struct Gone {
    departure: Departure,
    occupant: Occupant,
    /// Whether other clients keep the nick.
    stays: bool,
}

impl Router {
    /// An address leaves all rooms, because it is not available any more. `said` is the presence that says so; without
    /// one, its session is over.
    pub(in crate::router) fn leave_rooms(
        &mut self,
        address: &Jid,
        said: Option<&Routed>,
        context: &mut Context<'_>,
    ) {
        let places = self.rooms.places.get(address).cloned();
        for (room, nick) in places.into_iter().flatten() {
            let departure = Departure {
                nick,
                client: Some(address.clone()),
                said: farewell(said),
                over: said.is_none(),
                ..Departure::default()
            };
            self.remove_occupants(&room, vec![departure], context);
        }
    }

    /// All addresses of a bridge leave all rooms, because its last session is over.
    pub(in crate::router) fn leave_rooms_as_bridge(
        &mut self,
        domain: &str,
        context: &mut Context<'_>,
    ) {
        let mut leaving: BTreeMap<String, Vec<Departure>> = BTreeMap::new();
        let places = self.rooms.places.iter();
        let own = places.filter(|(address, _)| address.domain() == domain);
        for (room, nick) in own.flat_map(|(_, places)| places) {
            leaving.entry(room.clone()).or_default().push(Departure {
                nick: nick.clone(),
                over: true,
                ..Departure::default()
            });
        }
        for (room, together) in leaving {
            self.remove_occupants(&room, together, context);
        }
    }

    /// Removes occupants that had no space for what was said.
    pub(super) fn remove_full(&mut self, room: &str, full: Vec<Jid>, context: &mut Context<'_>) {
        if !full.is_empty() {
            let full = self.overflowed(room, full);
            self.remove_occupants(room, full, context);
        }
    }

    fn overflowed(&self, room: &str, full: Vec<Jid>) -> Vec<Departure> {
        let departure = |address: Jid| {
            Some(Departure {
                nick: self.rooms.nick(&address, room)?.to_owned(),
                client: Some(address),
                code: Some(333),
                reason: "too much waits for this occupant".to_owned(),
                ..Departure::default()
            })
        };
        full.into_iter().filter_map(departure).collect()
    }

    /// Removes occupants, and tells them and all who stay. Whoever has no space for that leaves too. The room ends with
    /// its last occupant, unless it is persistent.
    pub(super) fn remove_occupants(
        &mut self,
        room: &str,
        leaving: Vec<Departure>,
        context: &mut Context<'_>,
    ) {
        let address = self.rooms.address(room);
        let mut gone = self.take_occupants(room, leaving, context);
        while let Some(next) = gone.pop_front() {
            let full = self.tell_departure(room, &address, &next, context);
            let full = self.overflowed(room, full);
            gone.extend(self.take_occupants(room, full, context));
        }
        self.end_if_empty(room);
    }

    pub(super) fn end_if_empty(&mut self, room: &str) {
        let over = self.rooms.map.get(room).is_some_and(|room| {
            room.occupants.is_empty() && (room.locked || !room.settings.persistent)
        });
        if over {
            self.forget_room(room);
        }
    }

    /// Tells an occupant that it has left a room, and all others who are in it, now or later. Returns the real addresses of those who
    /// have no space for that.
    fn tell_departure(
        &mut self,
        room: &str,
        address: &str,
        gone: &Gone,
        context: &mut Context<'_>,
    ) -> Vec<Jid> {
        let Gone {
            departure,
            occupant,
            stays,
        } = gone;
        let nick = departure.nick.as_str();
        let from = format!("{address}/{nick}");
        let id = self.occupant_id(room, occupant.address.bare_str());
        // As in `presence_in_room`, only its token says who a temporary user is.
        let user = self.user_of_address(occupant.address.bare_str());
        let guest = self.level >= Level::CONFORMANCE && user.is_some_and(User::is_temporary);
        let forged = |child: &Child<'_>| self.is_forged(child) || guest && child.name == "identity";
        let presence = match &departure.said {
            Some(said) => said.passed_on(&from, None, &id, forged),
            None => {
                let attributes = [("from", from.as_str()), ("type", "unavailable")];
                Routed::made(Kind::Presence, &attributes, &id)
            }
        };
        let affiliation = self.affiliation(room, occupant.address.bare_str());
        let notice = Notice {
            role: Role::None,
            presence: &presence,
            actor: &departure.actor,
            reason: &departure.reason,
            codes: departure.code.as_slice(),
            ..Notice::of(nick, occupant, affiliation)
        };
        if !departure.over {
            let sees = self.rooms.map.get(room);
            let sees = sees.is_some_and(|room| room.shows_addresses_to(occupant.role));
            self.tell_finally(occupant, &notice.seen(sees, true), context);
        }
        if self.must_put_off(context) {
            if occupant.shown && !stays {
                let forms = [false, true].map(|with_address| notice.seen(with_address, false));
                self.put_off(room, nick, Departed(forms));
            }
            return Vec::new();
        }
        context.departures_told += self.size_of_room(room);
        match stays {
            true => self.tell_presence(room, nick, context),
            false => self.tell_notice(room, &notice, context),
        }
    }

    /// Takes those occupants out of a room, without a word, that are still in it.
    fn take_occupants(
        &mut self,
        room: &str,
        leaving: Vec<Departure>,
        context: &mut Context<'_>,
    ) -> VecDeque<Gone> {
        let taken = leaving.into_iter().filter_map(|departure| {
            let mut client = None;
            if let Some(address) = &departure.client {
                // A client may be named twice, and must not take the others of its nick along.
                self.rooms.nick(address, room)?;
                client = self.take_client(room, &departure.nick, address, context);
            }
            Some(Gone {
                stays: client.is_some(),
                occupant: client.or_else(|| self.take_occupant(room, &departure.nick))?,
                departure,
            })
        });
        taken.collect()
    }

    /// Takes an occupant out of a room without a word.
    pub(super) fn take_occupant(&mut self, room: &str, nick: &str) -> Option<Occupant> {
        let occupant = self.change_room(room, |room| room.occupants.remove(nick))??;
        for address in occupant.addresses() {
            self.rooms.remove_place(address, room);
        }
        Some(occupant)
    }
}

/// The last presence of an occupant, if it is not longer than an available one may be.
pub(super) fn farewell(said: Option<&Routed>) -> Option<Routed> {
    said.filter(|said| said.bytes.len() <= PRESENCE_BYTES)
        .cloned()
}
