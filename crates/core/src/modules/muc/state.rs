//! All rooms, with the indices that follow from them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::deferred_leaves::DeferredLeave;
use super::destroyed_rooms::Tombstones;
use super::joined::Joined;
use super::overview::{Overview, Summary};
use super::room_history::Histories;
use super::{Affiliation, Counted, Room, RoomService};
use crate::jid::{BareJid, Jid};
use crate::jid_map::JidMap;
use crate::module::Stored;
use crate::router::Merged;
use crate::shared_map::SharedMap;

/// All rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Rooms {
    /// The default service.
    pub(crate) service: Option<RoomService>,
    /// All other services, by their domains.
    pub(super) further: BTreeMap<String, RoomService>,
    /// Departures that were put off, by `room/nick`.
    pub(crate) departed: Counted<DeferredLeave>,
    pub(crate) tombstones: Merged<Tombstones>,
    pub(crate) histories: Merged<Histories>,
    pub(super) overview: Overview,
    /// Clones share the rooms until they change, so a clone for a snapshot copies none.
    map: JidMap<Arc<Room>>,
    /// The bytes that the rooms count for.
    bytes: u64,
    /// The nick of each real JID in each room where it is.
    places: SharedMap<Jid, Joined>,
    /// The rooms in which each bare JID has an affiliation.
    affiliated: SharedMap<String, BTreeSet<Jid>>,
    /// The rooms that have each room as their parent.
    children: BTreeMap<Jid, BTreeSet<Jid>>,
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

    /// A room as it is now, whatever happens to it later. A change copies the room as long as the
    /// handle exists.
    pub(super) fn handle(&self, room: BareJid<'_>) -> Option<Arc<Room>> {
        self.map.get(room).cloned()
    }

    pub(super) fn after(&self, jid: &str) -> impl Iterator<Item = (BareJid<'_>, &Room)> + use<'_> {
        self.map.after(jid).map(|(jid, it)| (jid, &**it))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &Room)> {
        self.map.iter().map(|(jid, it)| (jid, &**it))
    }

    pub(super) fn confusable_with(&self, room: BareJid<'_>) -> Option<Jid> {
        self.map.confusable_with(room)
    }

    pub(super) fn irregular(&self) -> impl Iterator<Item = (BareJid<'_>, Option<Jid>)> {
        self.map.irregular()
    }

    pub(super) fn counts_by_domain(&self) -> impl Iterator<Item = (&str, usize)> {
        self.map.domains()
    }

    pub(super) fn len(&self) -> usize {
        self.map.len()
    }

    /// The number of real addresses that get what is said in a room.
    pub(super) fn size_of_room(&self, room: BareJid<'_>) -> usize {
        let occupants = self
            .get(room)
            .into_iter()
            .flat_map(|it| it.occupants.values());
        occupants.map(|it| 1 + it.others.len()).sum()
    }

    /// The room that holds the affiliations of this one: its parent, or itself.
    pub(super) fn root<'a>(&'a self, room: BareJid<'a>) -> BareJid<'a> {
        let parent = self
            .get(room)
            .and_then(|it| it.traits.parent.as_ref()?.entity());
        parent.unwrap_or(room)
    }

    /// The rooms whose parent this one is.
    pub(super) fn children(&self, room: BareJid<'_>) -> Vec<Jid> {
        if self.children.is_empty() {
            return Vec::new();
        }
        self.children
            .get(&room.to_jid())
            .into_iter()
            .flatten()
            .cloned()
            .collect()
    }

    pub(crate) fn insert(&mut self, jid: BareJid<'_>, room: Room) {
        if let Some(parent) = &room.traits.parent {
            self.children
                .entry(parent.clone())
                .or_default()
                .insert(jid.to_jid());
        }
        for address in room.affiliations.keys() {
            self.index_affiliation(address, jid, true);
        }
        for (nick, occupant) in room.occupants.iter() {
            occupant
                .addresses()
                .for_each(|it| self.put_place(it, jid, nick));
        }
        self.bytes += room.bytes();
        self.overview.update(jid, None, Some(Summary::of(&room)));
        self.map.insert(jid, room.into());
    }

    pub(crate) fn change<T>(
        &mut self,
        jid: BareJid<'_>,
        change: impl FnOnce(&mut Room) -> T,
    ) -> Option<T> {
        let room = Arc::make_mut(self.map.get_mut(jid)?);
        self.bytes -= room.bytes();
        let old = Some(Summary::of(room));
        let done = change(room);
        self.overview.update(jid, old, Some(Summary::of(room)));
        self.bytes += room.bytes();
        Some(done)
    }

    /// Forgets a room that nobody is in.
    pub(crate) fn remove(&mut self, jid: BareJid<'_>) {
        let Some(room) = self.map.remove(jid) else {
            return;
        };
        self.bytes -= room.bytes();
        self.overview.update(jid, Some(Summary::of(&room)), None);
        for address in room.affiliations.keys() {
            self.index_affiliation(address, jid, false);
        }
        if let Some(parent) = &room.traits.parent
            && let Some(siblings) = self.children.get_mut(parent)
        {
            siblings.remove(&jid.to_jid());
            if siblings.is_empty() {
                self.children.remove(parent);
            }
        }
    }

    /// Forgets the departures of which a room was not told yet.
    pub(super) fn forget_departures(&mut self, jid: BareJid<'_>) {
        let prefix = super::deferred_leaves::key(self, jid, "");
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

    /// Makes a further service the default one. The keys of its departures follow the new names of
    /// its rooms.
    pub(super) fn make_default(&mut self, domain: &str) {
        self.service = self.further.remove(domain);
        let renamed = |key: &String| {
            let (room, nick) = key.split_once('/')?;
            let room = BareJid::of(room).filter(|it| it.domain() == domain)?;
            Some((key.clone(), super::deferred_leaves::key(self, room, nick)))
        };
        let keys: Vec<_> = self.departed.keys().filter_map(renamed).collect();
        for (old, new) in keys {
            if let Some(leave) = self.departed.remove(&old) {
                self.departed.insert(&new, leave);
            }
        }
    }

    /// Sets an affiliation without a word.
    pub(super) fn affiliate(&mut self, room: BareJid<'_>, address: &str, new: Affiliation) {
        let root = self.root(room).to_jid();
        let room = root.entity().unwrap_or(room);
        let changed = self.change(room, |room| room.affiliate(address, new));
        self.index_affiliation(address, room, changed.is_some() && new != Affiliation::None);
    }

    /// The rooms in which a bare JID has an affiliation.
    pub(super) fn affiliated_with(&self, address: &str) -> BTreeSet<Jid> {
        self.affiliated.get(address).cloned().unwrap_or_default()
    }

    /// Up to `count` rooms after `room` in which a bare JID has an affiliation.
    pub(super) fn affiliated_after(
        &self,
        address: &str,
        room: Option<&Jid>,
        count: usize,
    ) -> Vec<&Jid> {
        use std::ops::Bound::{Excluded, Unbounded};

        let range = (room.map_or(Unbounded, Excluded), Unbounded);
        let rooms = self.affiliated.get(address).into_iter();
        rooms
            .flat_map(|it| it.range::<Jid, _>(range))
            .take(count)
            .collect()
    }

    /// As [`Self::affiliated_with`], without a copy.
    pub(super) fn affiliations_of(&self, address: &str) -> Option<&BTreeSet<Jid>> {
        self.affiliated.get(address)
    }

    /// All bare JIDs and domains that have an affiliation.
    pub(super) fn affiliated_addresses(&self) -> impl Iterator<Item = &String> {
        self.affiliated.iter().map(|(address, _)| address)
    }

    /// Whether a service lists a bare JID, or a room has it as a member, admin or owner.
    pub(super) fn grants_rights_to(&self, address: &str) -> bool {
        let rooms = self.affiliated.get(address).into_iter().flatten();
        let mut rooms = rooms.filter_map(Jid::entity);
        rooms.any(|it| self.affiliation(it, address) >= Affiliation::Member)
            || self
                .services()
                .flat_map(RoomService::listed)
                .any(|it| it == address)
    }

    fn index_affiliation(&mut self, address: &str, room: BareJid<'_>, has_one: bool) {
        let rooms = self.affiliated.get_or_default(address.to_owned());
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
        self.places.get(address).into_iter().flat_map(Joined::iter)
    }

    /// [`Self::places`] of all JIDs.
    pub(super) fn all_places(&self) -> impl Iterator<Item = (&Jid, BareJid<'_>, &String)> {
        self.places.iter().flat_map(|(address, places)| {
            places.iter().map(move |(room, nick)| (address, room, nick))
        })
    }

    /// The nick of an address in a room.
    pub(super) fn nick(&self, address: &Jid, room: BareJid<'_>) -> Option<&str> {
        self.places.get(address)?.get(room).map(String::as_str)
    }

    pub(super) fn put_place(&mut self, address: &Jid, room: BareJid<'_>, nick: &str) {
        let places = self.places.get_or_default(address.clone());
        places.insert(room, nick.to_owned());
    }

    pub(super) fn remove_place(&mut self, address: &Jid, room: BareJid<'_>) {
        if let Some(places) = self.places.get_mut(address) {
            places.remove(room);
            if places.is_empty() {
                self.places.remove(address);
            }
        }
    }

    /// The affiliation of a bare address.
    pub(super) fn affiliation(&self, room: BareJid<'_>, address: &str) -> Affiliation {
        if self.owns_all(room, address) {
            return Affiliation::Owner;
        }
        let room = self.get(room).and_then(|room| match &room.traits.parent {
            Some(parent) => self.get(parent.entity()?),
            None => Some(room),
        });
        let known = room.and_then(|room| room.affiliations.get(address));
        known.copied().unwrap_or_default()
    }
}
