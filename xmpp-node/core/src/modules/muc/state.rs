//! All rooms, with the indices that follow from them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::deferred_leaves::DeferredLeave;
use super::{Affiliation, Counted, Room};
use crate::jid::{BareJid, Jid, JidMap};
use crate::module::Stored;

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

impl RoomService {
    pub(crate) fn new(domain: &str, salt: u128, creators: &[&str], owners: &[&str]) -> Self {
        let owned = |jids: &[&str]| jids.iter().map(|jid| (*jid).to_owned()).collect();
        Self {
            domain: domain.to_owned(),
            salt,
            creators: owned(creators),
            owners: owned(owners),
        }
    }
}

/// All rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Rooms {
    pub(crate) service: Option<RoomService>,
    /// Departures that were put off, by `room/nick`.
    pub(crate) departed: Counted<DeferredLeave>,
    /// Clones share the rooms until they change, so a clone for a snapshot copies none.
    map: JidMap<Arc<Room>>,
    /// The bytes that the rooms count for.
    bytes: u64,
    /// The nick of each real JID in each room where it is.
    places: BTreeMap<Jid, JidMap<String>>,
    /// The rooms in which each bare JID has an affiliation.
    affiliated: BTreeMap<String, BTreeSet<Jid>>,
}

impl Stored for Rooms {
    fn size(&self) -> u64 {
        self.bytes + self.departed.bytes()
    }

    fn checksum(&self) -> u64 {
        self.map
            .values()
            .map(|it| it.checksum())
            .fold(self.departed.checksum(), u64::wrapping_add)
    }
}

impl Rooms {
    pub(super) fn get(&self, room: BareJid<'_>) -> Option<&Room> {
        self.map.get(room).map(|it| &**it)
    }

    /// A room as it is now, whatever happens to it later. A change copies the room as long as the handle exists.
    pub(super) fn handle(&self, room: BareJid<'_>) -> Option<Arc<Room>> {
        self.map.get(room).cloned()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &Room)> {
        self.map.iter().map(|(jid, it)| (jid, &**it))
    }

    pub(super) fn len(&self) -> usize {
        self.map.len()
    }

    /// The number of clients and JIDs at bridges that get what is said in a room.
    pub(super) fn size_of_room(&self, room: BareJid<'_>) -> usize {
        let occupants = self
            .get(room)
            .into_iter()
            .flat_map(|it| it.occupants.values());
        occupants.map(|it| 1 + it.others.len()).sum()
    }

    /// The JID of a room that a command names by its localpart.
    pub(super) fn jid_named(&self, name: &str) -> Option<Jid> {
        Jid::from_normalized(&format!("{name}@{}", self.domain()?)).ok()
    }

    pub(crate) fn insert(&mut self, jid: BareJid<'_>, room: Room) {
        for address in room.affiliations.keys() {
            self.index_affiliation(address, jid, true);
        }
        for (nick, occupant) in room.occupants.iter() {
            occupant
                .addresses()
                .for_each(|it| self.put_place(it, jid, nick));
        }
        self.bytes += room.bytes();
        self.map.insert(jid, room.into());
    }

    pub(crate) fn change<T>(
        &mut self,
        jid: BareJid<'_>,
        change: impl FnOnce(&mut Room) -> T,
    ) -> Option<T> {
        let room = Arc::make_mut(self.map.get_mut(jid)?);
        self.bytes -= room.bytes();
        let done = change(room);
        self.bytes += room.bytes();
        Some(done)
    }

    /// Forgets a room that nobody is in. The next room of its name must not learn of its departures.
    pub(crate) fn remove(&mut self, jid: BareJid<'_>) {
        let Some(room) = self.map.remove(jid) else {
            return;
        };
        self.bytes -= room.bytes();
        for address in room.affiliations.keys() {
            self.index_affiliation(address, jid, false);
        }
        let prefix = super::deferred_leaves::key(jid, "");
        let keys = self
            .departed
            .range(prefix.clone()..)
            .map(|(key, _)| key.clone());
        for key in keys
            .take_while(|key| key.starts_with(&prefix))
            .collect::<Vec<_>>()
        {
            self.departed.remove(&key);
        }
    }

    /// Sets an affiliation without a word.
    pub(super) fn affiliate(&mut self, room: BareJid<'_>, address: &str, new: Affiliation) {
        let changed = self.change(room, |room| room.affiliate(address, new));
        self.index_affiliation(address, room, changed.is_some() && new != Affiliation::None);
    }

    /// Ends all affiliations of a removed user, so that the next user of that name inherits none.
    pub(super) fn forget_affiliations(&mut self, address: &str) {
        let rooms = self.affiliated.remove(address).unwrap_or_default();
        for room in rooms.iter().filter_map(Jid::entity) {
            self.affiliate(room, address, Affiliation::None);
        }
    }

    fn index_affiliation(&mut self, address: &str, room: BareJid<'_>, has_one: bool) {
        let rooms = self.affiliated.entry(address.to_owned()).or_default();
        if has_one {
            rooms.insert(room.to_jid());
        } else {
            rooms.remove(&room.to_jid());
        }
        if rooms.is_empty() {
            self.affiliated.remove(address);
        }
    }

    /// The rooms in which a real JID is, each with its nick there.
    pub(super) fn places(
        &self,
        address: &Jid,
    ) -> impl Iterator<Item = (BareJid<'_>, &String)> + use<'_> {
        self.places.get(address).into_iter().flat_map(JidMap::iter)
    }

    /// [`Self::places`] of all JIDs at a domain.
    pub(super) fn places_at(&self, domain: &str) -> impl Iterator<Item = (BareJid<'_>, &String)> {
        let own = self
            .places
            .iter()
            .filter(move |(address, _)| address.domain() == domain);
        own.flat_map(|(_, places)| places.iter())
    }

    /// Whether this is the domain of the rooms.
    pub(super) fn serves(&self, domain: &str) -> bool {
        self.domain() == Some(domain)
    }

    /// The domain of the rooms, if there are any.
    pub(super) fn domain(&self) -> Option<&str> {
        self.service.as_ref().map(|service| service.domain.as_str())
    }

    /// The nick of an address in a room.
    pub(super) fn nick(&self, address: &Jid, room: BareJid<'_>) -> Option<&str> {
        self.places.get(address)?.get(room).map(String::as_str)
    }

    pub(super) fn put_place(&mut self, address: &Jid, room: BareJid<'_>, nick: &str) {
        let places = self.places.entry(address.clone()).or_default();
        places.insert(room, nick.to_owned());
    }

    pub(super) fn remove_place(&mut self, address: &Jid, room: BareJid<'_>) {
        if let Some(places) = self.places.get_mut(address) {
            places.remove(room);
            if places.len() == 0 {
                self.places.remove(address);
            }
        }
    }

    /// The affiliation of a bare address.
    pub(super) fn affiliation(&self, room: BareJid<'_>, address: &str) -> Affiliation {
        if self.owns_all(address) {
            return Affiliation::Owner;
        }
        let room = self.map.get(room);
        let known = room.and_then(|room| room.affiliations.get(address));
        known.copied().unwrap_or_default()
    }

    pub(super) fn owns_all(&self, address: &str) -> bool {
        let service = self.service.as_ref();
        service.is_some_and(|service| service.owners.iter().any(|owner| owner == address))
    }

    pub(super) fn may_create(&self, address: &str) -> bool {
        self.owns_all(address)
            || self.service.as_ref().is_some_and(|service| {
                service.creators.is_empty() || service.creators.iter().any(|one| one == address)
            })
    }
}
