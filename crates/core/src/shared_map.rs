//! An ordered map with cheap clones, for the parts of the state that grow with the cluster.
//!
//! Clones share the entries in copy-on-write shards of at most [`SHARD_ENTRIES`] entries. A clone
//! copies one key and one pointer per shard, and the first change of a shared shard copies only
//! that shard.
//!
//! The persistent maps of `imbl` have cheap clones too, but its licence (MPL-2.0) is not among
//! those that `deny.toml` allows. The ordered map of `rpds` allocates a node for each entry.

use std::borrow::Borrow;
use std::collections::{BTreeMap, btree_map};
use std::fmt;
use std::ops::Bound;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A map with the order, the equality and the encoding of a [`BTreeMap`].
#[derive(Clone)]
pub(crate) struct SharedMap<K, V> {
    /// The shards, in ascending order. None is empty.
    shards: Vec<Shard<K, V>>,
    len: usize,
}

#[derive(Clone)]
struct Shard<K, V> {
    /// Lower keys belong to earlier shards. The first shard has no lower bound.
    start: K,
    entries: Arc<BTreeMap<K, V>>,
}

impl<K, V> SharedMap<K, V> {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) fn iter(&self) -> Iter<'_, K, V> {
        Iter {
            current: btree_map::Iter::default(),
            later: &self.shards,
            len: self.len,
        }
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &V> + Clone {
        self.iter().map(|(_, value)| value)
    }
}

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    pub(crate) fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.shards.get(self.position(key))?.entries.get(key)
    }

    pub(crate) fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get(key).is_some()
    }

    pub(crate) fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let at = self.position(key);
        Arc::make_mut(&mut self.shards.get_mut(at)?.entries).get_mut(key)
    }

    /// The value of a key, which is added if it is absent.
    pub(crate) fn get_or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        if !self.contains_key(&key) {
            self.insert(key.clone(), V::default());
        }
        let at = self.position(&key);
        let entries = Arc::make_mut(&mut self.shards[at].entries);
        entries.entry(key).or_default()
    }

    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        if self.shards.is_empty() {
            self.shards = vec![Shard {
                start: key.clone(),
                entries: Arc::default(),
            }];
        }
        let at = self.position(&key);
        let entries = Arc::make_mut(&mut self.shards[at].entries);
        let old = entries.insert(key, value);
        self.len += usize::from(old.is_none());
        if entries.len() > SHARD_ENTRIES {
            // Unlike `split_off`, collecting fills the nodes of both trees.
            let mut all = std::mem::take(entries).into_iter();
            *entries = all.by_ref().take(SHARD_ENTRIES / 2).collect();
            let upper: BTreeMap<K, V> = all.collect();
            if let Some(start) = upper.keys().next().cloned() {
                let entries = Arc::new(upper);
                self.shards.insert(at + 1, Shard { start, entries });
            }
        }
        old
    }

    pub(crate) fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        let at = self.position(key);
        let entries = Arc::make_mut(&mut self.shards.get_mut(at)?.entries);
        let old = entries.remove(key)?;
        self.len -= 1;
        if entries.is_empty() {
            self.shards.remove(at);
        }
        Some(old)
    }

    /// The entries with higher keys.
    pub(crate) fn after<'a, Q: Ord + ?Sized>(
        &'a self,
        key: &Q,
    ) -> impl Iterator<Item = (&'a K, &'a V)> + use<'a, K, V, Q>
    where
        K: Borrow<Q>,
    {
        let mut shards = self.shards[self.position(key)..].iter();
        let bounds = (Bound::Excluded(key), Bound::Unbounded);
        let first = shards.next().map(|it| it.entries.range::<Q, _>(bounds));
        let later = shards.flat_map(|it| it.entries.iter());
        first.unwrap_or_default().chain(later)
    }

    /// The number of entries with higher keys. It takes one step per shard.
    pub(crate) fn count_after<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        let mut shards = self.shards[self.position(key)..].iter();
        let bounds = (Bound::Excluded(key), Bound::Unbounded);
        let first = shards
            .next()
            .map_or(0, |it| it.entries.range::<Q, _>(bounds).count());
        first + shards.map(|it| it.entries.len()).sum::<usize>()
    }

    /// The index of the shard for a key; 0 in an empty map.
    fn position<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        let bounded = self.shards.get(1..).unwrap_or_default();
        bounded.partition_point(|it| it.start.borrow() <= key)
    }
}

/// The entries of a [`SharedMap`] in ascending order. Skipping entries takes one step per shard.
pub(crate) struct Iter<'a, K, V> {
    current: btree_map::Iter<'a, K, V>,
    later: &'a [Shard<K, V>],
    len: usize,
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        self.nth(0)
    }

    fn nth(&mut self, mut skipped: usize) -> Option<Self::Item> {
        self.len = self.len.saturating_sub(skipped.saturating_add(1));
        while skipped >= self.current.len() {
            skipped -= std::mem::take(&mut self.current).len();
            let (next, later) = self.later.split_first()?;
            self.current = next.entries.iter();
            self.later = later;
        }
        self.current.nth(skipped)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.len, Some(self.len))
    }
}

impl<K, V> ExactSizeIterator for Iter<'_, K, V> {}

impl<K, V> Clone for Iter<'_, K, V> {
    fn clone(&self) -> Self {
        Self {
            current: self.current.clone(),
            ..*self
        }
    }
}

impl<K, V> Default for Iter<'_, K, V> {
    fn default() -> Self {
        Self {
            current: btree_map::Iter::default(),
            later: &[],
            len: 0,
        }
    }
}

impl<'a, K, V> IntoIterator for &'a SharedMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<K, V> Default for SharedMap<K, V> {
    fn default() -> Self {
        Self {
            shards: Vec::new(),
            len: 0,
        }
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for SharedMap<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.len == other.len && self.iter().eq(other)
    }
}

impl<K: Eq, V: Eq> Eq for SharedMap<K, V> {}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SharedMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Ord + Clone, V: Clone> Extend<(K, V)> for SharedMap<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        for (key, value) in entries {
            self.insert(key, value);
        }
    }
}

impl<K: Serialize, V: Serialize> Serialize for SharedMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self)
    }
}

impl<'de, K, V> Deserialize<'de> for SharedMap<K, V>
where
    K: Deserialize<'de> + Ord + Clone,
    V: Deserialize<'de> + Clone,
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut map = Self::default();
        map.extend(BTreeMap::<K, V>::deserialize(deserializer)?);
        Ok(map)
    }
}

const SHARD_ENTRIES: usize = 64;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn it_behaves_like_a_b_tree_and_clones_keep_their_entries(
            steps in proptest::collection::vec((0_u8..8, 0_u16..400), 0..1500),
        ) {
            let (mut map, mut model) = (SharedMap::<u16, usize>::default(), BTreeMap::new());
            let mut clones = Vec::new();
            for (value, (what, key)) in steps.into_iter().enumerate() {
                match what {
                    0 if key % 16 == 0 => for key in key..key + 100 {
                        prop_assert_eq!(map.remove(&key), model.remove(&key));
                    },
                    0 => prop_assert_eq!(map.remove(&key), model.remove(&key)),
                    1 if key % 8 == 0 => clones.push((map.clone(), model.clone())),
                    1 => prop_assert_eq!(map.get_mut(&key).map(std::mem::take), model.get_mut(&key).map(std::mem::take)),
                    2 => {
                        *map.get_or_default(key) += 1;
                        *model.entry(key).or_default() += 1;
                    }
                    _ => prop_assert_eq!(map.insert(key, value), model.insert(key, value)),
                }
            }
            clones.push((map, model));
            for (map, model) in clones {
                let bytes = postcard::to_stdvec(&model).expect("encodable");
                prop_assert_eq!(&postcard::to_stdvec(&map).expect("encodable"), &bytes);
                prop_assert_eq!(&postcard::from_bytes::<SharedMap<u16, usize>>(&bytes).expect("decodable"), &map);
                for key in (0..410).step_by(7) {
                    prop_assert_eq!(map.get(&key), model.get(&key));
                    prop_assert!(map.after(&key).eq(model.range(key + 1..)));
                    prop_assert_eq!(map.count_after(&key), model.range(key + 1..).count());
                    let mut ours = map.iter();
                    let mut theirs = model.iter();
                    prop_assert_eq!(ours.nth(key.into()), theirs.nth(key.into()));
                    prop_assert_eq!(ours.len(), theirs.len());
                    prop_assert!(ours.eq(theirs));
                }
            }
        }
    }

    #[test]
    fn a_change_after_a_clone_copies_one_shard() {
        let mut map = SharedMap::default();
        let value = Arc::new(());
        map.extend((0..10_000).map(|key| (key, Arc::clone(&value))));
        let before = Arc::strong_count(&value);
        let _clone = map.clone();
        assert_eq!(Arc::strong_count(&value), before);
        map.get_mut(&5000);
        assert!((before + 1..=before + SHARD_ENTRIES).contains(&Arc::strong_count(&value)));
    }
}
