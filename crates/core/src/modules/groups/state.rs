//! The settings of groups, what each user was given, and the backlog. Has no side effects.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::claims::Apps;
use super::flags::Flags;
use super::identity::Identities;
use super::seats::Seat;
use crate::jid::{BareJid, Jid};
use crate::module::Stored;
use crate::router::{Added, ChecksumHasher, ChecksumInput, LargeMap, Level, checksum_numbers};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The groups that have settings, by domain and name.
    pub(super) defined: Pairs<Rooms>,
    /// An index of `defined`, by room and the [`key`] of the group.
    pub(super) links: Pairs<()>,
    /// The name of the group of all users, by domain.
    pub(super) everyone: LargeMap<String, String>,
    /// The seats, by user and room.
    pub(super) seats: Pairs<Seat>,
    /// An index of `seats`, by room and user.
    pub(super) holders: Pairs<()>,
    pub(super) backlog: Backlog,
    /// Counts changes to the members of `defined`, so that an operator notices them.
    pub(super) revision: u64,
    pub(super) identities: Added<{ Level::GROUP_SOURCES.0 }, Identities>,
    /// The groups of `defined` that a manifest lists.
    pub(super) listed: Added<{ Level::GROUP_SOURCES.0 }, Pairs<()>>,
    /// The domains whose directory may have memberships without a source.
    pub(super) unadopted: Added<{ Level::GROUP_SOURCES.0 }, LargeMap<String, ()>>,
    /// The apps of issuers, by domain.
    pub(super) issuer_apps: Added<{ Level::GROUP_CLAIMS.0 }, LargeMap<String, Apps>>,
    /// The flags of issuers, by domain.
    pub(super) issuer_flags: Added<{ Level::ISSUER_FLAGS.0 }, LargeMap<String, Flags>>,
}

/// The rooms of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Rooms(pub(super) BTreeSet<Jid>);

/// What must be compared with the settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Backlog {
    /// The seats, by user and room.
    pub(super) seats: Pairs<()>,
    /// Users who may have to join or leave the group of all users.
    pub(super) users: LargeMap<String, ()>,
    /// Rooms, each of which stands for all of its seats.
    pub(super) rooms: LargeMap<String, ()>,
    /// Rooms take turns after this one, so that one which changes all the time delays no other.
    last_room: String,
    /// Connected members who have not got the new name of a group, by user and that name.
    pub(super) rosters: Added<{ Level::GROUP_SOURCES.0 }, Pairs<()>>,
}

/// A map by two texts, of which the first has no slash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pairs<V: ChecksumInput + Clone>(LargeMap<String, V>);

impl State {
    /// The checksum of the groups' settings, which is 0 while no group has any.
    pub(super) fn settings_checksum(&self) -> u64 {
        match self.defined.len() {
            0 => 0,
            _ => checksum_numbers([
                self.defined.0.checksum() ^ self.listed.checksum(),
                self.everyone.checksum(),
                self.revision,
            ]),
        }
    }

    /// Replaces the rooms of a group, or with `None` removes its settings. The rooms that it gains
    /// or loses enter the backlog.
    pub(super) fn define(&mut self, domain: &str, name: &str, rooms: Option<BTreeSet<Jid>>) {
        let group = key(domain, name);
        let old = self.defined.remove(domain, name);
        let old = old.map(|it| it.0).unwrap_or_default();
        let is_kept = |room: &Jid| rooms.as_ref().is_some_and(|it| it.contains(room));
        for room in old.iter().filter(|it| !is_kept(it)) {
            self.links.remove(room.as_str(), &group);
            self.backlog.rooms.insert(room.to_string(), ());
        }

        let Some(rooms) = rooms else { return };
        for room in rooms.difference(&old) {
            self.links.insert(room.as_str(), &group, ());
            self.backlog.rooms.insert(room.to_string(), ());
        }
        self.defined.insert(domain, name, Rooms(rooms));
    }

    /// Takes a room from all groups.
    pub(super) fn unlink(&mut self, room: BareJid<'_>) {
        for (group, ()) in self.links.take(room.as_str()) {
            if let Some(mut rooms) = self.defined.0.remove(&group) {
                rooms.0.remove(&room.to_jid());
                self.defined.0.insert(group, rooms);
            }
        }
        self.backlog.rooms.insert(room.to_string(), ());
    }

    pub(super) fn set_listed(&mut self, domain: &str, name: &str, is_listed: bool, level: Level) {
        let Some(listed) = self.listed.get_mut(level) else {
            return;
        };

        if is_listed && self.defined.get(domain, name).is_some() {
            listed.insert(domain, name, ());
        } else {
            listed.remove(domain, name);
        }
    }

    pub(super) fn forget_domain(&mut self, domain: &str, level: Level) {
        let names = self.defined.of(domain).map(|(name, _)| name.to_owned());
        for name in names.collect::<Vec<_>>() {
            self.define(domain, &name, None);
            self.set_listed(domain, &name, false, level);
        }
        self.everyone.remove(domain);
        if let Some(apps) = self.issuer_apps.get_mut(level) {
            apps.remove(domain);
        }
        if let Some(flags) = self.issuer_flags.get_mut(level) {
            flags.remove(domain);
        }
    }

    pub(super) fn set_seat(&mut self, user: &str, room: &str, seat: Option<Seat>) {
        if let Some(seat) = seat {
            self.seats.insert(user, room, seat);
            self.holders.insert(room, user, ());
        } else {
            self.seats.remove(user, room);
            self.holders.remove(room, user);
        }
    }

    /// Gives all entries of a user a new JID, or removes them.
    pub(super) fn move_user(&mut self, old: &str, new: Option<&str>) {
        let seats = self.seats.take(old);
        let noted = self.backlog.seats.take(old);
        let was_noted = self.backlog.users.remove(old).is_some();
        for (room, _) in &seats {
            self.holders.remove(room, old);
        }

        let Some(new) = new else { return };
        for (room, seat) in seats {
            self.set_seat(new, &room, Some(seat));
        }
        for (room, ()) in noted {
            self.backlog.seats.insert(new, &room, ());
        }
        if was_noted {
            self.backlog.users.insert(new.to_owned(), ());
        }
    }
}

impl Stored for State {
    /// The state counts for no bytes: the numbers of groups and seats are bounded instead.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let parts = [
            self.settings_checksum() ^ self.identities.checksum() ^ self.unadopted.checksum(),
            self.seats.0.checksum() ^ self.issuer_apps.checksum(),
            self.backlog.seats.0.checksum(),
            self.backlog.users.checksum() ^ self.backlog.rosters.checksum(),
            self.backlog.rooms.checksum() ^ self.issuer_flags.checksum(),
        ];
        if parts == [0; 5] {
            0
        } else {
            checksum_numbers(parts)
        }
    }
}

impl ChecksumInput for Rooms {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.iter().for_each(|it| it.as_str().feed(hasher));
    }
}

impl Backlog {
    pub(super) fn is_empty(&self) -> bool {
        self.seats.0.is_empty()
            && self.users.is_empty()
            && self.rooms.is_empty()
            && self.rosters.0.is_empty()
    }

    pub(super) fn pop_user(&mut self) -> Option<String> {
        let user = self.users.iter().next()?.0.clone();
        self.users.remove(&user);
        Some(user)
    }

    pub(super) fn pop_room(&mut self) -> Option<String> {
        let last = std::mem::take(&mut self.last_room);
        let room = self
            .rooms
            .after(&last)
            .chain(self.rooms.iter())
            .next()?
            .0
            .clone();

        self.rooms.remove(&room);
        if !self.rooms.is_empty() {
            self.last_room.clone_from(&room);
        }
        Some(room)
    }
}

impl<V: ChecksumInput + Clone> Pairs<V> {
    pub(super) fn checksum(&self) -> u64 {
        self.0.checksum()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn get(&self, first: &str, second: &str) -> Option<&V> {
        self.0.get(&key(first, second))
    }

    pub(super) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().filter_map(|(key, _)| key.split_once('/'))
    }

    /// The entries with this first text, by their second one.
    pub(super) fn of<'a>(
        &'a self,
        first: &str,
    ) -> impl Iterator<Item = (&'a str, &'a V)> + use<'a, V> {
        let prefix = key(first, "");
        let later = self.0.after(&prefix);
        later.map_while(move |(key, value)| Some((key.strip_prefix(prefix.as_str())?, value)))
    }

    pub(super) fn has(&self, first: &str) -> bool {
        !self.0.is_empty() && self.of(first).next().is_some()
    }

    pub(super) fn insert(&mut self, first: &str, second: &str, value: V) {
        self.0.insert(key(first, second), value);
    }

    pub(super) fn remove(&mut self, first: &str, second: &str) -> Option<V> {
        self.0.remove(&key(first, second))
    }

    pub(super) fn pop(&mut self) -> Option<(String, String)> {
        let (first, second) = self.pairs().next()?;
        let first = first.to_owned();
        let second = second.to_owned();
        self.remove(&first, &second);
        Some((first, second))
    }

    /// Removes the entries with this first text.
    pub(super) fn take(&mut self, first: &str) -> Vec<(String, V)> {
        let all: Vec<_> = self
            .of(first)
            .map(|(second, value)| (second.to_owned(), value.clone()))
            .collect();
        for (second, _) in &all {
            self.remove(first, second);
        }
        all
    }
}

impl<V: ChecksumInput + Clone> Default for Pairs<V> {
    fn default() -> Self {
        Self(LargeMap::default())
    }
}

pub(super) fn key(first: &str, second: &str) -> String {
    format!("{first}/{second}")
}
