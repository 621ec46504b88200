//! The items of a node, oldest first.
//!
//! A long list keeps its sums up to date, so that publishing reads no other item. Most lists have
//! one item, and no index. A snapshot contains only the items.

use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::directory::{Item, Payload};
use crate::router::checksum;

/// The items of a node.
#[derive(Debug, Clone, Default)]
pub(in crate::modules) struct Items {
    list: Vec<Item>,
    index: Option<Box<Index>>,
}

/// The index of the items. It depends on when the list was read from a snapshot, so it must never
/// affect a result.
#[derive(Debug, Clone, Default)]
struct Index {
    /// This many entries at the start of the list are vacant: removing the oldest item moves no
    /// other.
    vacant: usize,
    /// The [`fingerprint`] of each entry.
    fingerprints: Vec<u8>,
    sums: [u64; Sum::ALL.len()],
    /// Whether an item may have an earlier time than the one before it.
    is_unsorted: bool,
}

/// Something that is summed over all items.
#[derive(Clone, Copy)]
pub(in crate::modules) enum Sum {
    MemoryBytes,
    StoredBytes,
    /// XML tags and attributes in memory.
    Tags,
    /// Chunks of read markers.
    Chunks,
    /// Rows of the store, including chunks.
    Rows,
    Checksum,
}

impl Items {
    pub(super) fn is_long(&self) -> bool {
        self.len() > MAX_UNINDEXED_ITEMS
    }

    pub(in crate::modules) fn sum(&self, sum: Sum) -> u64 {
        match &self.index {
            Some(index) => index.sums[sum as usize],
            None => self.iter().map(|it| sum.of(it)).fold(0, u64::wrapping_add),
        }
    }

    pub(in crate::modules) fn find(&self, id: &str) -> Option<&Item> {
        self.get(self.position(id)?)
    }

    /// The item that makes way for a new one with this id, in a node that keeps so many.
    pub(in crate::modules) fn displaced_by(&self, id: &str, kept: usize) -> Option<&Item> {
        let oldest = self.first().filter(|_| self.len() >= kept);
        self.find(id).or(oldest)
    }

    /// The earliest time of publication. A chunk of read markers has no age of its own.
    pub(super) fn earliest(&self) -> Option<u64> {
        let aging = self.iter().filter(|it| it.chunk().is_none());
        let mut times = aging.map(|it| it.time);
        match self.is_sorted_by_time() {
            true => times.next(),
            false => times.min(),
        }
    }

    /// Adds the newest item. Returns those that it replaces or displaces.
    pub(in crate::modules) fn put(&mut self, item: Item, kept: usize) -> Vec<Item> {
        let mut removed = self.remove(&item.id);
        let latest = self.last().map_or(0, |it| it.time);

        if let Some(index) = &mut self.index {
            index.is_unsorted |= item.time < latest;
            index.add(&item);
            self.list.push(item);
        } else {
            self.edit(|it| it.push(item));
        }

        removed.extend(self.keep_newest(kept));
        removed
    }

    /// Takes out the items with this id.
    pub(in crate::modules) fn remove(&mut self, id: &str) -> Vec<Item> {
        std::iter::from_fn(|| self.position(id).map(|at| self.take(at))).collect()
    }

    /// Takes out all but so many items.
    pub(in crate::modules) fn keep_newest(&mut self, kept: usize) -> Vec<Item> {
        (kept..self.len()).map(|_| self.take(0)).collect()
    }

    /// Takes out the items that were published at this time or earlier.
    pub(super) fn remove_until(&mut self, time: u64) -> Vec<Item> {
        if self.is_sorted_by_time() && self.sum(Sum::Chunks) == 0 {
            let due = self.partition_point(|it| it.time <= time);
            return self.keep_newest(self.len() - due);
        }

        self.remove_if(|it| it.chunk().is_none() && it.time <= time)
    }

    pub(in crate::modules) fn remove_if(&mut self, is_chosen: impl Fn(&Item) -> bool) -> Vec<Item> {
        self.edit(|all| all.extract_if(.., |it| is_chosen(it)).collect())
    }

    /// Makes any change. This reads all items.
    pub(in crate::modules) fn edit<T>(&mut self, change: impl FnOnce(&mut Vec<Item>) -> T) -> T {
        let mut list = std::mem::take(&mut self.list);
        list.drain(..self.vacant());

        let done = change(&mut list);
        *self = list.into();
        done
    }

    fn take(&mut self, at: usize) -> Item {
        let Some(index) = &mut self.index else {
            return self.edit(|it| it.remove(at));
        };

        let entry = index.vacant + at;
        let item = if at == 0 {
            index.vacant += 1;
            let placeholder = Item::new(String::new(), 0, Payload::Inline(String::new()));
            std::mem::replace(&mut self.list[entry], placeholder)
        } else {
            index.fingerprints.remove(entry);
            self.list.remove(entry)
        };
        index.count(&item, u64::wrapping_sub);

        // The budget counts only items, so the spare entries must stay in proportion to them.
        if self.list.capacity() > 3 * self.len() || self.vacant() > self.len() / 2 {
            self.edit(|_| {});
        }
        item
    }

    fn position(&self, id: &str) -> Option<usize> {
        let Some(index) = &self.index else {
            return self.iter().position(|it| it.id == id);
        };

        memchr::memchr_iter(fingerprint(id), &index.fingerprints[index.vacant..])
            .find(|at| self[*at].id == id)
    }

    fn vacant(&self) -> usize {
        self.index.as_ref().map_or(0, |it| it.vacant)
    }

    fn is_sorted_by_time(&self) -> bool {
        self.index.as_ref().is_some_and(|it| !it.is_unsorted)
    }
}

impl Index {
    fn of(items: &[Item]) -> Self {
        let mut index = Self {
            is_unsorted: !items.is_sorted_by_key(|it| it.time),
            ..Self::default()
        };
        for item in items {
            index.add(item);
        }
        index
    }

    fn add(&mut self, item: &Item) {
        self.fingerprints.push(fingerprint(&item.id));
        self.count(item, u64::wrapping_add);
    }

    fn count(&mut self, item: &Item, operation: fn(u64, u64) -> u64) {
        for sum in Sum::ALL {
            self.sums[sum as usize] = operation(self.sums[sum as usize], sum.of(item));
        }
    }
}

impl Sum {
    const ALL: [Self; 6] = [
        Self::MemoryBytes,
        Self::StoredBytes,
        Self::Tags,
        Self::Chunks,
        Self::Rows,
        Self::Checksum,
    ];

    pub(in crate::modules) fn of(self, item: &Item) -> u64 {
        match self {
            Self::MemoryBytes => item.size(),
            Self::StoredBytes => item.stored_bytes(),
            Self::Tags => item.inline().map_or(0, tags),
            Self::Chunks => item.chunk().is_some().into(),
            Self::Rows => item.inline().is_none().into(),
            Self::Checksum => checksum(item),
        }
    }
}

/// About the number of XML tags and attributes in a text.
pub(super) fn tags(text: &str) -> u64 {
    memchr::memchr2_iter(b'<', b'=', text.as_bytes()).count() as u64
}

/// One byte of a hash. A search of 2000 of them is as fast as a map, and needs no copy of the ids.
fn fingerprint(id: &str) -> u8 {
    checksum(id).to_le_bytes()[0]
}

impl From<Vec<Item>> for Items {
    fn from(mut list: Vec<Item>) -> Self {
        list.shrink_to_fit();
        let index = (list.len() > MAX_UNINDEXED_ITEMS).then(|| Box::new(Index::of(&list)));
        Self { list, index }
    }
}

impl Deref for Items {
    type Target = [Item];

    fn deref(&self) -> &[Item] {
        &self.list[self.vacant()..]
    }
}

impl<'a> IntoIterator for &'a Items {
    type Item = &'a Item;
    type IntoIter = std::slice::Iter<'a, Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl PartialEq for Items {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Items {}

impl Serialize for Items {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self)
    }
}

impl<'de> Deserialize<'de> for Items {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::<Item>::deserialize(deserializer).map(Self::from)
    }
}

/// The longest list without an index. Digests depend on this number.
const MAX_UNINDEXED_ITEMS: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::router::checksum_numbers;

    #[test]
    fn the_index_changes_no_result() {
        let mut items = Items::default();
        let mut plain: Vec<Item> = Vec::new();

        for step in 100..20_000 {
            let random = |salt: u64, below: u64| checksum_numbers([step, salt]) % below;
            let id = random(0, 90).to_string();
            let time = step - u64::from(random(1, 60) == 0) * 50;
            let kept = [40, 60, 9, 1, 0][(step / 500 % 5) as usize];

            let (removed, expected): (_, Vec<Item>) = match random(2, 20) {
                0 => {
                    let due = plain.extract_if(.., |it| it.time <= step - 30);
                    (items.remove_until(step - 30), due.collect())
                }
                1..4 => (
                    items.remove(&id),
                    plain.extract_if(.., |it| it.id == id).collect(),
                ),
                _ => {
                    let mut gone: Vec<Item> = plain.extract_if(.., |it| it.id == id).collect();
                    let item = Item::new(id, time, Payload::Inline(format!("<p n='{step}'/>")));
                    plain.push(item.clone());
                    gone.extend(plain.drain(..plain.len().saturating_sub(kept)));
                    (items.put(item, kept), gone)
                }
            };

            assert_eq!((removed, &*items), (expected, &*plain), "step {step}");
            assert_eq!(items.earliest(), plain.iter().map(|it| it.time).min());
            assert_eq!(Sum::ALL.map(|it| items.sum(it)), Index::of(&plain).sums);
        }
    }
}
