//! The lists of a room, which keep their sizes and checksums up to date.

use std::collections::BTreeMap;
use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::router::{ChecksumInput, ChecksummedMap};

/// A list that knows how many bytes it counts for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counted<V> {
    map: ChecksummedMap<String, V>,
    bytes: u64,
}

impl<V> Default for Counted<V> {
    fn default() -> Self {
        Self {
            map: ChecksummedMap::default(),
            bytes: 0,
        }
    }
}

impl<V: Counts + ChecksumInput> Counted<V> {
    /// The bytes that all entries count for.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn checksum(&self) -> u64 {
        self.map.checksum()
    }

    pub(crate) fn insert(&mut self, key: &str, value: V) {
        self.remove(key);
        self.bytes += cost(key, &value);
        self.map.insert(key.to_owned(), value);
    }

    pub(crate) fn remove(&mut self, key: &str) -> Option<V> {
        let old = self.map.remove(key)?;
        self.bytes -= cost(key, &old);
        Some(old)
    }
}

pub(super) fn cost(key: &str, value: &impl Counts) -> u64 {
    (key.len() + value.bytes()) as u64 + ENTRY_OVERHEAD
}

impl<V> Deref for Counted<V> {
    type Target = BTreeMap<String, V>;

    fn deref(&self) -> &Self::Target {
        &self.map
    }
}

impl<V: Counts + ChecksumInput> FromIterator<(String, V)> for Counted<V> {
    fn from_iter<I: IntoIterator<Item = (String, V)>>(entries: I) -> Self {
        let mut new = Self::default();
        for (key, value) in entries {
            new.insert(&key, value);
        }
        new
    }
}

impl<V: Serialize> Serialize for Counted<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.map.serialize(serializer)
    }
}

impl<'de, V: Deserialize<'de> + Counts + ChecksumInput> Deserialize<'de> for Counted<V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::<String, V>::deserialize(deserializer).map(Self::from_iter)
    }
}

/// What is kept in a list of a room.
pub trait Counts {
    /// The bytes of an entry beside its key.
    fn bytes(&self) -> usize;
}

impl Counts for String {
    fn bytes(&self) -> usize {
        self.len()
    }
}

impl Counts for () {
    fn bytes(&self) -> usize {
        0
    }
}

/// The bytes that an entry of a list counts for in addition to its text.
const ENTRY_OVERHEAD: u64 = 96;
