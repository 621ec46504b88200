//! A map whose entries leave in the order in which they came.

use serde::{Deserialize, Serialize};

use crate::router::{ChecksumHasher, ChecksumInput, LargeMap};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Table<V: ChecksumInput + Clone> {
    values: LargeMap<u64, V>,
    order: LargeMap<Arrival, ()>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Arrival {
    time: u64,
    key: u64,
}

impl<V: ChecksumInput + Clone> Table<V> {
    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    pub(super) fn get(&self, key: u64) -> Option<&V> {
        self.values.get(&key)
    }

    /// Adds an entry under a new key.
    pub(super) fn push(&mut self, key: u64, time: u64, value: V) {
        self.values.insert(key, value);
        self.order.insert(Arrival { time, key }, ());
    }

    /// The time of the oldest entry.
    pub(super) fn oldest(&self) -> Option<u64> {
        self.order.iter().next().map(|(it, ())| it.time)
    }

    /// Removes the oldest entry, unless it came after this time. Returns whether it did so.
    pub(super) fn pop(&mut self, until: u64) -> bool {
        let oldest = self.order.iter().next().map(|(it, ())| *it);
        let Some(oldest) = oldest.filter(|it| it.time <= until) else {
            return false;
        };

        self.order.remove(&oldest);
        self.values.remove(&oldest.key);
        true
    }

    pub(super) fn checksum(&self) -> u64 {
        self.values.checksum().wrapping_add(self.order.checksum())
    }
}

impl<V: ChecksumInput + Clone> Default for Table<V> {
    fn default() -> Self {
        Self {
            values: LargeMap::default(),
            order: LargeMap::default(),
        }
    }
}

impl ChecksumInput for Arrival {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.time);
        hasher.number(self.key);
    }
}
