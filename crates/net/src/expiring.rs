//! The bounded table of failed log-ins. The throttles of streams and of web pages build their
//! policies on it.

use std::collections::HashMap;

/// At most `CAPACITY` entries by 64-bit keyed hashes, so that long names need no more memory.
#[derive(Debug)]
pub struct Table<E, const CAPACITY: usize>(HashMap<u64, E>);

/// An entry of a [`Table`].
pub trait Expires {
    /// When the entry ceases to matter, by any clock.
    fn expires(&self) -> impl Ord;
}

impl<E, const CAPACITY: usize> Default for Table<E, CAPACITY> {
    fn default() -> Self {
        Self(HashMap::new())
    }
}

impl<E: Expires, const CAPACITY: usize> Table<E, CAPACITY> {
    /// The number of entries.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// The entry of a key, if there is one.
    pub fn get(&self, key: u64) -> Option<&E> {
        self.0.get(&key)
    }

    /// Like [`Self::get`], for a change.
    pub fn get_mut(&mut self, key: u64) -> Option<&mut E> {
        self.0.get_mut(&key)
    }

    /// Forgets a key.
    pub fn remove(&mut self, key: u64) {
        self.0.remove(&key);
    }

    /// The entry of a key, or else `new`. A full table evicts the entry that expires first.
    pub fn entry(&mut self, key: u64, new: E) -> &mut E {
        if self.0.len() >= CAPACITY && !self.0.contains_key(&key) {
            let first = self.0.iter().min_by_key(|&(_, entry)| entry.expires());
            if let Some(key) = first.map(|(key, _)| *key) {
                self.0.remove(&key);
            }
        }
        self.0.entry(key).or_insert(new)
    }
}
