//! Chat rooms (XEP-0045), which outlive every node.
//!
//! The rooms have a domain of their own, which an administrator chooses; there are none until then. An occupant belongs
//! to a *session*, and never to a connection. A node that dies changes no session, so nobody sees anybody leave. A
//! session that ends leaves its rooms once, at the same place in the log of all nodes.
//!
//! A bridge may be in rooms too, with any of its addresses. These leave when its last session ends.
//!
//! | Module | Contents |
//! |---|---|
//! | `room` | a room and its occupants; no side effects |
//! | `ranks` | roles and affiliations, and who may change them |
//! | `settings`, `forms` | the settings of a room, and the form for them |
//! | `history` | the last messages |
//! | `presence` | leaving, and other changes of presence |
//! | `entering` | who enters under which nick, and what a newcomer is told |
//! | `shared_nicks` | several clients of a user under one nick |
//! | `telling` | what occupants are told |
//! | `blocking` | what they are not told, because they have blocked its sender |
//! | `departures` | how occupants leave, also when their queue is full |
//! | `departed` | departures of which a room is told later, because there are many |
//! | `messages` | what is said in a room, or passes through it to one occupant |
//! | `invitations` | invitations, and requests for the right to speak |
//! | `lists` | roles and affiliations are read and changed |
//! | `registration` | users become members, and reserve their nicks |
//! | `owners` | rooms are configured and destroyed |
//! | `administration` | an administrator creates and changes rooms |
//! | `discovery` | what a room, and the domain of the rooms, say of themselves |
//! | `guards` | what is refused to protect occupants and owners |
//! | `refusals`, `errors` | errors that a room sends, and those that it gets |
//! | `cost` | the limits, and how many stanzas a command causes |
//!
//! # One stanza for all
//! A stanza to a room is one command in the log, whatever the number of occupants. Each queue gets a reference to the
//! same text, which has no `to`: the node that delivers it writes the address of the recipient. Likewise, what passes
//! through a room to one client keeps the address of the occupant as `to` while it waits. If the client does not return,
//! the error therefore comes from that address, and reveals no other.
//!
//! The ledger counts the accepted stanza as delivered when it is told to the room. The copies are stanzas of the server's
//! own. An occupant whose queue has no space leaves the room, so nobody misses a message without knowing it.
//!
//! # Bounds
//! [`ROOMS`] rooms, and [`OCCUPANTS`] occupants of each. An address may be in [`ROOMS_OF_ONE`] rooms, or in
//! [`ROOMS_OF_TEMPORARY`] if its user is temporary, unless it owns all rooms. A room has [`AFFILIATIONS`] affiliations of at
//! most [`AFFILIATION_BYTES`], and a history as `history` says. Rooms count for the quarter of
//! [`Limits::state_bytes`](super::Limits::state_bytes) that contacts and presences have.

pub(super) mod administration;
mod blocking;
pub(super) mod cost;
pub(super) mod departed;
mod departures;
mod discovery;
mod entering;
mod errors;
mod forms;
mod guards;
pub(super) mod history;
mod invitations;
mod lists;
mod messages;
mod owners;
mod presence;
pub(super) mod ranks;
mod refusals;
mod registration;
pub(super) mod room;
pub(super) mod settings;
pub(super) mod shared_nicks;
mod telling;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{
    Affiliation, ConfigureError, Context, Level, Role, Room, RoomSettings, Router, SessionId,
};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::stanza::{Kind, Routed};
use departed::Departed;
use room::Counted;

/// Rooms in all.
pub(crate) const ROOMS: usize = 10_000;
/// Occupants of a room.
pub(crate) const OCCUPANTS: u32 = 1000;
/// Rooms in which one address may be at the same time.
pub(crate) const ROOMS_OF_ONE: usize = 100;
/// The same for a temporary user. All of them together must leave rooms for others.
pub(crate) const ROOMS_OF_TEMPORARY: usize = 8;
/// Affiliations that a room keeps.
pub(crate) const AFFILIATIONS: usize = 1000;
/// The bytes of all affiliations of a room, so that each list fits into one answer.
pub(crate) const AFFILIATION_BYTES: u64 = 128 << 10;

/// Where the rooms are, and who may do what in all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomService {
    /// The domain of the rooms, such as `conference.example.test`.
    pub domain: String,
    /// Keeps others from computing real addresses out of occupant ids (XEP-0421).
    pub(super) salt: u128,
    /// The bare addresses that may create rooms. If there is none, everybody may.
    pub creators: Vec<String>,
    /// The bare addresses that own all rooms.
    pub owners: Vec<String>,
}

/// All rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Rooms {
    pub(super) service: Option<RoomService>,
    /// Clones share the rooms until they change, so a clone for a snapshot copies none.
    pub(super) map: BTreeMap<String, Arc<Room>>,
    /// Departures that were put off, by `room/nick`.
    pub(super) departed: Counted<Departed>,
    /// The nick of each real address in each room where it is. Follows from the rooms.
    places: BTreeMap<Jid, BTreeMap<String, String>>,
    /// Each bare address with each room in which it has an affiliation. Follows from the rooms.
    affiliated: BTreeSet<(String, String)>,
}

impl Rooms {
    pub(super) fn new(
        service: Option<RoomService>,
        map: BTreeMap<String, Arc<Room>>,
        departed: Counted<Departed>,
    ) -> Self {
        let mut places: BTreeMap<Jid, BTreeMap<String, String>> = BTreeMap::new();
        let mut affiliated = BTreeSet::new();
        for (name, room) in &map {
            let addresses = room.affiliations.keys();
            affiliated.extend(addresses.map(|address| (address.clone(), name.clone())));
            for (nick, occupant) in room.occupants.iter() {
                for address in occupant.addresses() {
                    let of_address = places.entry(address.clone()).or_default();
                    of_address.insert(name.clone(), nick.clone());
                }
            }
        }
        Self {
            service,
            map,
            departed,
            places,
            affiliated,
        }
    }

    /// Whether this is the domain of the rooms.
    pub(super) fn serves(&self, domain: &str) -> bool {
        self.domain() == Some(domain)
    }

    /// Whether this is the address of a room or an occupant.
    pub(super) fn contain(&self, address: &str) -> bool {
        let bare = address.split('/').next().unwrap_or_default();
        bare.split_once('@')
            .is_some_and(|(_, domain)| self.serves(domain))
    }

    /// The domain of the rooms, if there are any.
    pub(super) fn domain(&self) -> Option<&str> {
        self.service.as_ref().map(|service| service.domain.as_str())
    }

    /// The bytes that all rooms count for.
    pub(super) fn bytes(&self) -> u64 {
        self.map.values().map(|room| room.bytes()).sum::<u64>() + self.departed.bytes()
    }

    /// The nick of an address in a room.
    fn nick(&self, address: &Jid, room: &str) -> Option<&str> {
        self.places.get(address)?.get(room).map(String::as_str)
    }

    fn put_place(&mut self, address: &Jid, room: &str, nick: &str) {
        let places = self.places.entry(address.clone()).or_default();
        places.insert(room.to_owned(), nick.to_owned());
    }

    fn remove_place(&mut self, address: &Jid, room: &str) {
        if let Some(places) = self.places.get_mut(address) {
            places.remove(room);
            if places.is_empty() {
                self.places.remove(address);
            }
        }
    }

    /// The bare address of a room.
    fn address(&self, room: &str) -> String {
        format!("{room}@{}", self.domain().unwrap_or_default())
    }

    /// The affiliation of a bare address.
    fn affiliation(&self, room: &str, address: &str) -> Affiliation {
        if self.owns_all(address) {
            return Affiliation::Owner;
        }
        let room = self.map.get(room);
        let known = room.and_then(|room| room.affiliations.get(address));
        known.copied().unwrap_or_default()
    }

    fn owns_all(&self, address: &str) -> bool {
        let service = self.service.as_ref();
        service.is_some_and(|service| service.owners.iter().any(|owner| owner == address))
    }

    fn may_create(&self, address: &str) -> bool {
        self.owns_all(address)
            || self.service.as_ref().is_some_and(|service| {
                service.creators.is_empty() || service.creators.iter().any(|one| one == address)
            })
    }
}

/// A stanza to the domain of the rooms.
struct Visit<'a> {
    sender: SessionId,
    /// The real address of the sender.
    from: Jid,
    /// The name of the room.
    room: &'a str,
    /// The addressed occupant.
    nick: Option<&'a str>,
    stanza: &'a Routed,
}

impl Visit<'_> {
    /// The bare address of the sender.
    fn bare(&self) -> &str {
        self.from.bare_str()
    }
}

/// What became of a stanza to a room.
enum Outcome {
    /// The room handled it.
    Done,
    /// The room answers the request by a result with this content.
    Answer(String),
    /// It was passed on as an accepted stanza, which has an outcome of its own.
    PassedOn,
    /// It has no effect, and an error would help nobody.
    Discarded,
}

/// Reads the bare address in a request of a client.
///
/// All nodes must read it alike, whatever version of Unicode they know. So only capitals of ASCII are changed, and other
/// characters must be as they are in normalised addresses.
fn bare_address(text: &str) -> Option<Jid> {
    let bare = text.split('/').next()?;
    Jid::from_normalized(&bare.to_ascii_lowercase()).ok()
}

impl Router {
    /// Where the rooms are; `None` if there are none.
    #[must_use]
    pub fn room_service(&self) -> Option<&RoomService> {
        self.rooms.service.as_ref()
    }

    /// All rooms by their names, in order.
    pub fn rooms(&self) -> impl Iterator<Item = (&str, &Room)> {
        let rooms = self.rooms.map.iter();
        rooms.map(|(name, room)| (name.as_str(), &**room))
    }

    /// A room by its name, the localpart of its address.
    #[must_use]
    pub fn room(&self, name: &str) -> Option<&Room> {
        self.rooms.map.get(name).map(|room| &**room)
    }

    /// The affiliation of a bare address in a room, also if it comes from owning all rooms.
    #[must_use]
    pub fn affiliation(&self, room: &str, address: &str) -> Affiliation {
        self.rooms.affiliation(room, address)
    }

    /// Says where the rooms are from now on. All rooms end if that changes.
    pub(super) fn serve_rooms(
        &mut self,
        service: Option<RoomService>,
        context: &mut Context<'_>,
    ) -> Result<(), ConfigureError> {
        if self.level < Level::ROOMS {
            return Err(ConfigureError::LevelTooLow);
        }
        let domain = service.as_ref().map(|service| service.domain.as_str());
        if domain.is_some_and(|domain| domain == self.domain || self.bridges.contains_key(domain)) {
            return Err(ConfigureError::Exists);
        }
        if self.rooms.domain() != domain {
            self.end_rooms(context);
        }
        // Occupant ids stay the same as long as the domain does.
        let old = self
            .rooms
            .service
            .as_ref()
            .filter(|old| domain == Some(&old.domain));
        let salt = old.map(|old| old.salt);
        self.rooms.service = service.map(|new| RoomService {
            salt: salt.unwrap_or(new.salt),
            ..new
        });
        Ok(())
    }

    /// Routes a stanza to a room, to one of its occupants, or to the domain of the rooms.
    pub(super) fn route_to_rooms(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) {
        let address = |text: Option<Cow<'_, str>>| Jid::from_normalized(&text?).ok();
        let mut text = None;
        let outcome = match (address(stanza.from()), address(stanza.to())) {
            (Some(from), Some(to)) => match to.local() {
                Some(room) if !self.may_know(&from, room) => Err(StanzaCondition::NotAllowed),
                Some(room) => {
                    let visit = Visit {
                        sender,
                        from,
                        room,
                        nick: to.resource(),
                        stanza,
                    };
                    self.unlock_when_due(room, context);
                    let outcome = match stanza.kind {
                        Kind::Presence => self.presence_to_room(&visit, context),
                        Kind::Message => self.message_to_room(&visit, context),
                        Kind::Iq => self.request_to_room(&visit, context),
                    };
                    outcome.inspect_err(|condition| text = self.refusal_text(&visit, *condition))
                }
                None => self.request_to_room_service(&from, stanza, context.stamp),
            },
            _ => Err(StanzaCondition::JidMalformed),
        };
        match outcome {
            Ok(Outcome::Done) => self.ledger.delivered += 1,
            Ok(Outcome::Answer(payload)) => self.answer(sender, stanza, Ok(payload), context),
            Ok(Outcome::PassedOn) => {}
            Ok(Outcome::Discarded) => self.ledger.discarded += 1,
            Err(condition) => self.refuse_for_room(sender, stanza, (condition, text), context),
        }
    }

    /// Whether something that a room keeps may be replaced.
    fn may_replace(&self, old: u64, new: u64) -> Result<(), StanzaCondition> {
        match new > old && self.is_full() {
            true => Err(StanzaCondition::ResourceConstraint),
            false => Ok(()),
        }
    }

    /// Changes a room, if it exists.
    fn change_room<T>(&mut self, name: &str, change: impl FnOnce(&mut Room) -> T) -> Option<T> {
        let room = Arc::make_mut(self.rooms.map.get_mut(name)?);
        let before = room.bytes();
        let done = change(room);
        self.kept_bytes = self.kept_bytes - before + room.bytes();
        Some(done)
    }

    /// Forgets a room that nobody is in.
    fn forget_room(&mut self, name: &str) {
        if let Some(room) = self.rooms.map.remove(name) {
            self.kept_bytes -= room.bytes();
            self.forget_departed(name);
            for address in room.affiliations.keys() {
                let key = (address.clone(), name.to_owned());
                self.rooms.affiliated.remove(&key);
            }
        }
    }
}
