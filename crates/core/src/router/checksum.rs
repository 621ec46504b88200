//! Checksums of 64 bits for the parts of the state that are large or many. They change together
//! with the data, so [`Router::digest`](super::Router::digest) does not have to read the data
//! again.
//!
//! The checksum of a map is the sum of the checksums of its entries, so a change costs only the
//! checksum of one entry. The types in this module can only be changed by methods that keep the
//! checksum right. Checksums reveal accidental differences between nodes. They do not resist
//! forgery, from which nobody would gain anything. A checksum is the same on every node and in
//! every build.

use std::collections::BTreeMap;
use std::hash::Hasher as _;
use std::ops::Deref;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use siphasher::sip::SipHasher24;

use crate::shared_map::SharedMap;
use crate::stanza::RoutedStanza;

/// A type that has a checksum.
pub trait ChecksumInput {
    /// Feeds the whole value to the hasher. Different values must feed different bytes.
    fn feed(&self, hasher: &mut ChecksumHasher);
}

/// Computes a checksum.
#[derive(Debug)]
pub struct ChecksumHasher(SipHasher24);

impl ChecksumHasher {
    /// Feeds a number.
    pub(crate) fn number(&mut self, number: u64) {
        self.0.write(&number.to_le_bytes());
    }

    /// Feeds bytes of any length.
    pub(crate) fn bytes(&mut self, bytes: &[u8]) {
        self.number(bytes.len() as u64);
        self.0.write(bytes);
    }
}

/// The checksum of a value.
pub(crate) fn checksum<T: ChecksumInput + ?Sized>(value: &T) -> u64 {
    let mut hasher = ChecksumHasher(SipHasher24::new());
    value.feed(&mut hasher);
    hasher.0.finish()
}

/// The checksum of a few numbers. Every stanza pays for it, so it consists of a few multiplications
/// only.
#[inline]
pub(crate) fn checksum_numbers<const COUNT: usize>(numbers: [u64; COUNT]) -> u64 {
    const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
    let mut factor = STEP;
    let mut sum = STEP;
    for number in numbers {
        // The factor stays odd and differs for each number.
        factor = factor.wrapping_mul(0xd134_2543_de82_ef95);
        sum = sum.wrapping_add(number.wrapping_mul(factor));
    }
    // Mixes the bits. Otherwise a sum of checksums would only depend on the sum of the numbers.
    sum = (sum ^ (sum >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    sum ^ (sum >> 29)
}

impl ChecksumInput for () {
    fn feed(&self, _: &mut ChecksumHasher) {}
}

impl ChecksumInput for str {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(self.as_bytes());
    }
}

impl ChecksumInput for String {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.as_str().feed(hasher);
    }
}

impl ChecksumInput for u64 {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(*self);
    }
}

impl ChecksumInput for u32 {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(u64::from(*self));
    }
}

impl<A: ChecksumInput + ?Sized, B: ChecksumInput + ?Sized> ChecksumInput for (&A, &B) {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.0.feed(hasher);
        self.1.feed(hasher);
    }
}

impl ChecksumInput for (u64, u32) {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.0, &self.1).feed(hasher);
    }
}

impl ChecksumInput for (u64, u64) {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.0, &self.1).feed(hasher);
    }
}

impl ChecksumInput for RoutedStanza {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            kind,
            answerable,
            tag_len,
            bytes,
        } = self;
        hasher.number(*kind as u64);
        hasher.number(u64::from(*answerable));
        tag_len.feed(hasher);
        hasher.bytes(bytes);
    }
}

/// A value that clones share until one of them changes, so that a clone of the state for a snapshot
/// copies nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Shared<T>(Arc<T>);

impl<T: Clone> Shared<T> {
    pub(crate) fn to_mut(&mut self) -> &mut T {
        Arc::make_mut(&mut self.0)
    }
}

impl<T> From<T> for Shared<T> {
    fn from(value: T) -> Self {
        Self(Arc::new(value))
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Serialize> Serialize for Shared<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.as_ref().serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Shared<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(|it| Self(Arc::new(it)))
    }
}

/// A value that never changes, with its checksum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checksummed<T> {
    value: T,
    checksum: u64,
}

impl<T: ChecksumInput> From<T> for Checksummed<T> {
    fn from(value: T) -> Self {
        Self {
            checksum: checksum(&value),
            value,
        }
    }
}

impl<T> Checksummed<T> {
    pub(crate) fn checksum(&self) -> u64 {
        self.checksum
    }
}

impl<T> Deref for Checksummed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

/// A map with the sum of the checksums of its entries. A snapshot contains only the map.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChecksummedMap<K, V> {
    map: BTreeMap<K, V>,
    checksum: u64,
}

impl<K: ChecksumInput + Ord, V: ChecksumInput> ChecksummedMap<K, V> {
    pub(crate) fn checksum(&self) -> u64 {
        self.checksum
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        self.checksum = self.checksum.wrapping_add(checksum(&(&key, &value)));
        // An equal key has the same checksum.
        let old_checksum = self.map.get(&key).map(|old| checksum(&(&key, old)));
        self.checksum = self.checksum.wrapping_sub(old_checksum.unwrap_or_default());
        self.map.insert(key, value)
    }

    pub(crate) fn remove<Q>(&mut self, key: &Q) -> Option<V>
    where
        K: std::borrow::Borrow<Q>,
        Q: Ord + ?Sized,
    {
        let (key, value) = self.map.remove_entry(key)?;
        if self.map.is_empty() {
            // Frees the root node, which each user and room would otherwise keep.
            self.map.clear();
        }
        self.checksum = self.checksum.wrapping_sub(checksum(&(&key, &value)));
        Some(value)
    }

    pub(crate) fn pop_first(&mut self) -> Option<(K, V)> {
        let (key, value) = self.map.pop_first()?;
        self.checksum = self.checksum.wrapping_sub(checksum(&(&key, &value)));
        Some((key, value))
    }

    /// The map itself, without the checksum.
    #[cfg(any(test, feature = "testing"))]
    pub(crate) fn into_map(self) -> BTreeMap<K, V> {
        self.map
    }
}

impl<K, V> Default for ChecksummedMap<K, V> {
    fn default() -> Self {
        Self {
            map: BTreeMap::new(),
            checksum: 0,
        }
    }
}

impl<K: ChecksumInput, V: ChecksumInput> From<BTreeMap<K, V>> for ChecksummedMap<K, V> {
    fn from(map: BTreeMap<K, V>) -> Self {
        let checksums = map.iter().map(|entry| checksum(&entry));
        Self {
            checksum: checksums.fold(0, u64::wrapping_add),
            map,
        }
    }
}

impl<K, V> Deref for ChecksummedMap<K, V> {
    type Target = BTreeMap<K, V>;

    fn deref(&self) -> &Self::Target {
        &self.map
    }
}

impl<'a, K, V> IntoIterator for &'a ChecksummedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = std::collections::btree_map::Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.map.iter()
    }
}

impl<K: Serialize, V: Serialize> Serialize for ChecksummedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.map.serialize(serializer)
    }
}

impl<'de, K, V> Deserialize<'de> for ChecksummedMap<K, V>
where
    K: Deserialize<'de> + ChecksumInput + Ord,
    V: Deserialize<'de> + ChecksumInput,
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from)
    }
}

/// A [`ChecksummedMap`] for an index of all users or rooms, with the same checksum and encoding. A
/// change after a snapshot copies only one shard of the [`SharedMap`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LargeMap<K, V> {
    map: SharedMap<K, V>,
    checksum: u64,
}

impl<K: ChecksumInput + Ord + Clone, V: ChecksumInput + Clone> LargeMap<K, V> {
    pub(crate) const fn checksum(&self) -> u64 {
        self.checksum
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        let old_checksum = self.map.get(&key).map_or(0, |old| checksum(&(&key, old)));
        let change = checksum(&(&key, &value)).wrapping_sub(old_checksum);
        self.checksum = self.checksum.wrapping_add(change);
        self.map.insert(key, value)
    }

    pub(crate) fn remove<Q>(&mut self, key: &Q) -> Option<V>
    where
        K: std::borrow::Borrow<Q>,
        Q: ChecksumInput + Ord + ?Sized,
    {
        let value = self.map.remove(key)?;
        self.checksum = self.checksum.wrapping_sub(checksum(&(key, &value)));
        Some(value)
    }
}

impl<K, V> Default for LargeMap<K, V> {
    fn default() -> Self {
        Self {
            map: SharedMap::default(),
            checksum: 0,
        }
    }
}

impl<K, V> Deref for LargeMap<K, V> {
    type Target = SharedMap<K, V>;

    fn deref(&self) -> &Self::Target {
        &self.map
    }
}

impl<K: Serialize, V: Serialize> Serialize for LargeMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.map.serialize(serializer)
    }
}

impl<'de, K, V> Deserialize<'de> for LargeMap<K, V>
where
    K: Deserialize<'de> + ChecksumInput + Ord + Clone,
    V: Deserialize<'de> + ChecksumInput + Clone,
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let map = SharedMap::<K, V>::deserialize(deserializer)?;
        let checksums = map.iter().map(|entry| checksum(&entry));
        let checksum = checksums.fold(0, u64::wrapping_add);
        Ok(Self { map, checksum })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_mark_of_a_map_follows_from_what_is_in_it(
            steps in proptest::collection::vec((0_u8..3, 0_u64..8, 0_u32..3), 0..60),
        ) {
            let mut map: ChecksummedMap<u64, u32> = ChecksummedMap::default();
            for (what, key, value) in steps {
                match what {
                    0 => drop(map.insert(key, value)),
                    1 => drop(map.remove(&key)),
                    _ => drop(map.pop_first()),
                }
                prop_assert_eq!(&map, &ChecksummedMap::from(map.clone().into_map()));
            }
        }
    }

    #[test]
    fn what_differs_has_another_mark() {
        let texts = ["", "a", "b", "ab"];
        let mut seen = std::collections::BTreeSet::new();
        for one in texts {
            for other in texts {
                assert!(seen.insert(checksum(&(one, other))), "{one} {other}");
            }
        }
        for at in 0..6 {
            for number in 1..1000 {
                let mut numbers = [0; 6];
                numbers[at] = number;
                assert!(seen.insert(checksum_numbers(numbers)), "{at} {number}");
            }
        }
    }

    #[test]
    fn a_large_map_has_the_checksum_and_the_encoding_of_a_checksummed_map() {
        let mut large = LargeMap::<String, u64>::default();
        let mut plain = ChecksummedMap::<String, u64>::default();
        for value in 0..900 {
            let key = (value * 7 % 400).to_string();
            if value % 3 == 0 {
                assert_eq!(large.remove(key.as_str()), plain.remove(key.as_str()));
            } else {
                assert_eq!(large.insert(key.clone(), value), plain.insert(key, value));
            }
            assert_eq!(large.checksum(), plain.checksum());
        }
        let bytes = postcard::to_stdvec(&plain).expect("encodable");
        assert_eq!(postcard::to_stdvec(&large).expect("encodable"), bytes);
        assert_eq!(postcard::from_bytes(&bytes), Ok(large));
    }
}
