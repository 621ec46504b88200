//! Remembers destroyed persistent rooms, so that the bookmark of an absent member does not create
//! them again with default settings.
//!
//! It keeps only a hash of each room's JID.
//!
//! Bounds: [`MAX_TOMBSTONES`], each for [`LIFETIME`]. Beyond that, the party that has destroyed the
//! most rooms loses its oldest tombstone.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::jid::{BareJid, Jid};
use crate::module::Stored;
use crate::modules::clock;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, Level, Router, Shared, checksum,
};

const HOUR: u64 = 3_600_000;
/// How long a tombstone is kept, in milliseconds.
const LIFETIME: u64 = 31 * 24 * HOUR;
const MAX_TOMBSTONES: usize = 10_000;
/// A longer JID of an alternate venue is not kept.
const MAX_VENUE_BYTES: usize = 256;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tombstones {
    /// The tombstones, by the hash of the room's JID.
    rooms: Shared<ChecksummedMap<u64, Tombstone>>,
    /// When expired tombstones are removed next.
    next_expiry: Option<u64>,
}

/// What remains of a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tombstone {
    /// When the tombstone expires, in milliseconds since 1970.
    expires: u64,
    /// The hash of the party that has destroyed the room.
    party: u64,
    /// The room that replaces it (XEP-0045, 10.9).
    pub(super) venue: Option<Jid>,
}

impl ChecksumInput for Tombstone {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.expires, &self.party).feed(hasher);
        self.venue.as_ref().map_or("", Jid::as_str).feed(hasher);
    }
}

impl Stored for Tombstones {
    /// [`MAX_TOMBSTONES`] bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.rooms.checksum() ^ self.next_expiry.unwrap_or(0)
    }
}

impl Tombstones {
    pub(super) fn deadline(&self) -> Option<u64> {
        self.next_expiry
    }

    fn insert(&mut self, key: u64, new: Tombstone) {
        self.next_expiry
            .get_or_insert_with(|| new.expires.next_multiple_of(HOUR));
        self.rooms.to_mut().insert(key, new);
        if self.rooms.len() <= MAX_TOMBSTONES {
            return;
        }
        let mut counts: BTreeMap<u64, usize> = BTreeMap::new();
        for it in self.rooms.values() {
            *counts.entry(it.party).or_default() += 1;
        }
        let largest = counts.values().max();
        let candidates = self.rooms.iter();
        let candidates = candidates.filter(|(_, it)| counts.get(&it.party) == largest);
        let oldest = candidates.min_by_key(|(_, it)| it.expires);
        if let Some(key) = oldest.map(|(key, _)| *key) {
            self.rooms.to_mut().remove(&key);
        }
    }

    fn expire(&mut self, now: u64) {
        let expired = self.rooms.iter().filter(|(_, it)| it.expires <= now);
        for key in expired.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.rooms.to_mut().remove(&key);
        }
        let next = self.rooms.values().map(|it| it.expires).min();
        self.next_expiry = next.map(|it| it.next_multiple_of(HOUR));
    }
}

/// Removes the expired tombstones, if that is due.
pub(super) fn expire(cx: &mut Effects<'_>) {
    let due = cx.state(THIS).tombstones.next_expiry;
    if let Some(now) = due.and_then(|it| clock::due(cx, it, LIFETIME)) {
        cx.change_state(THIS, |it| it.tombstones.expire(now));
    }
}

pub(super) fn tombstone<'a>(router: &'a Router, room: BareJid<'_>) -> Option<&'a Tombstone> {
    let rooms = &router.state(THIS).tombstones.rooms;
    (!rooms.is_empty()).then(|| rooms.get(&checksum(room.as_str())))?
}

pub(super) fn add(cx: &mut Effects<'_>, room: BareJid<'_>, venue: Option<Jid>) {
    if cx.level() < Level::DESTROYED_ROOMS {
        return;
    }
    let new = Tombstone {
        expires: clock::creation_time(cx) + LIFETIME,
        party: checksum(cx.payer().name()),
        venue: venue.filter(|it| it.as_str().len() <= MAX_VENUE_BYTES),
    };
    cx.change_state(THIS, |it| {
        it.tombstones.insert(checksum(room.as_str()), new)
    });
}

pub(super) fn remove(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if tombstone(cx, room).is_some() {
        let key = checksum(room.as_str());
        cx.change_state(THIS, |it| it.tombstones.rooms.to_mut().remove(&key));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_displaces_only_the_oldest_tombstones_of_its_own_party() {
        let mut all = Tombstones::default();
        for key in 0..MAX_TOMBSTONES as u64 + 2 {
            let tombstone = Tombstone {
                expires: key,
                party: u64::from(key > 0),
                venue: None,
            };
            all.insert(key, tombstone);
        }
        assert_eq!(all.rooms.len(), MAX_TOMBSTONES);
        assert!(all.rooms.keys().take(2).eq(&[0, 3]));
    }
}
