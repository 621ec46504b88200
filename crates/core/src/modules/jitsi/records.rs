//! Maps that know their size and their checksum, so that a change of a conference reads nothing
//! else of it.

use std::collections::BTreeMap;
use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::router::{ChecksumHasher, ChecksumInput, checksum};

/// The bytes that a record counts for in addition to its encoding.
pub(super) const OVERHEAD: u64 = 64;

/// A map that knows its size and its checksum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Records<V> {
    map: BTreeMap<String, V>,
    pub(super) tally: Tally,
}

/// The size and the checksum of something.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) bytes: u64,
    pub(super) checksum: u64,
}

impl Tally {
    pub(super) fn of(value: &impl Serialize) -> Self {
        struct Encoded(Vec<u8>);
        impl ChecksumInput for Encoded {
            fn feed(&self, hasher: &mut ChecksumHasher) {
                hasher.bytes(&self.0);
            }
        }
        let encoded = Encoded(postcard::to_stdvec(value).unwrap_or_default());
        Self {
            bytes: encoded.0.len() as u64 + OVERHEAD,
            checksum: checksum(&encoded),
        }
    }

    pub(super) fn add(&mut self, other: Self) {
        (self.bytes, self.checksum) = (
            self.bytes + other.bytes,
            self.checksum.wrapping_add(other.checksum),
        );
    }

    pub(super) fn subtract(&mut self, other: Self) {
        (self.bytes, self.checksum) = (
            self.bytes - other.bytes,
            self.checksum.wrapping_sub(other.checksum),
        );
    }
}

impl<V: Serialize> Records<V> {
    pub(super) fn bytes(&self) -> u64 {
        self.tally.bytes
    }

    pub(super) fn insert(&mut self, key: &str, value: V) {
        self.remove(key);
        self.tally.add(Tally::of(&(key, &value)));
        self.map.insert(key.to_owned(), value);
    }

    pub(super) fn remove(&mut self, key: &str) -> Option<V> {
        let old = self.map.remove(key)?;
        self.tally.subtract(Tally::of(&(key, &old)));
        Some(old)
    }

    /// The entries whose keys begin with `prefix`, by the rest of their keys.
    pub(super) fn below(&self, prefix: String) -> impl Iterator<Item = (&str, &V)> {
        let following = self.map.range(prefix.clone()..);
        following.map_while(move |(key, value)| Some((key.strip_prefix(&prefix)?, value)))
    }
}

impl<V> Default for Records<V> {
    fn default() -> Self {
        Self {
            map: BTreeMap::new(),
            tally: Tally::default(),
        }
    }
}

impl<V> Deref for Records<V> {
    type Target = BTreeMap<String, V>;

    fn deref(&self) -> &Self::Target {
        &self.map
    }
}

impl<V: Serialize> Serialize for Records<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.map.serialize(serializer)
    }
}

impl<'de, V: Serialize + Deserialize<'de>> Deserialize<'de> for Records<V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut records = Self::default();
        for (key, value) in BTreeMap::<String, V>::deserialize(deserializer)? {
            records.insert(&key, value);
        }
        Ok(records)
    }
}
