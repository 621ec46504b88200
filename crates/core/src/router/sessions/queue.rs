//! The replicated queue of a session, or of a user who is away: stanzas that wait to be written or
//! confirmed.
//!
//! Positions count from 1 during the life of a session. `confirmed` is the position of the last
//! stanza that the peer confirmed. No other queue exists: a stream only keeps a cursor into this
//! one. [`Limits`](crate::router::Limits) bound it: accepted stanzas may take `queue_stanzas` and
//! `queue_bytes`, and `quota` says what the server's own may take. `state_bytes` bounds all queues
//! together. If an accepted stanza finds no space, its sender gets `resource-constraint`.

mod tail;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;

use super::copies::SharedText;
use super::item::Item;
use crate::router::checksum::checksum_numbers;
use crate::stanza::{Coalescing, RoutedStanza};

/// The number of items for which an empty queue keeps memory, at most.
const KEPT_CAPACITY: usize = 4;

/// The bytes of start tags that one look for outdated presences reads. Those of some thousand
/// ordinary stanzas fit.
const RECENT_BYTES: u32 = 256 << 10;

/// What left a queue.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Gone {
    /// The number of accepted stanzas.
    pub(crate) originals: u64,
    /// The bytes that all items counted for.
    pub(crate) cost: u64,
    /// The texts that other queues may still have.
    pub(crate) shared: Vec<SharedText>,
}

/// Some of the items of a queue: their number, and the bytes that they count for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) stanzas: u64,
    pub(crate) bytes: u64,
}

impl Load {
    /// An item, if it is among those that are counted.
    pub(crate) fn of(item: &Item, counted: bool) -> Self {
        let stanzas = u64::from(counted);
        let bytes = stanzas * item.cost();
        Self { stanzas, bytes }
    }

    pub(crate) fn with(self, other: Self) -> Self {
        Self {
            stanzas: self.stanzas + other.stanzas,
            bytes: self.bytes + other.bytes,
        }
    }

    pub(crate) fn without(self, other: Self) -> Self {
        Self {
            stanzas: self.stanzas - other.stanzas,
            bytes: self.bytes - other.bytes,
        }
    }
}

/// The queue of a session.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Queue {
    /// Clones share the items until one of them changes, so a clone for a snapshot copies no
    /// items.
    items: Arc<VecDeque<Item>>,
    confirmed: u64,
    cost: u64,
    originals: Load,
    broadcasts: Load,
    relayed: Load,
    /// The sum of the checksums of all items but the first, each combined with its predecessor. So
    /// the digest covers which items wait, and in which order.
    links: u64,
    /// The index up to which items no longer share memory with their batches. Items from other
    /// queues never do. Not compared, as it says nothing about the state.
    unpinned: Unpinned,
}

/// Bookkeeping that does not count when two queues are compared.
#[derive(Debug, Clone, Copy, Default)]
struct Unpinned(u64);

impl PartialEq for Unpinned {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Unpinned {}

impl Queue {
    /// The position of the last item that the peer confirmed.
    pub fn confirmed(&self) -> u64 {
        self.confirmed
    }

    /// The position of the last item.
    pub fn end(&self) -> u64 {
        self.confirmed + self.items.len() as u64
    }

    /// The number of items that are not confirmed.
    pub fn len(&self) -> usize {
        self.items.len()
    }

    /// Whether everything is confirmed.
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// The number of accepted stanzas among the items, which the ledger counts as queued.
    pub fn originals(&self) -> u64 {
        self.originals.stanzas
    }

    /// All items.
    pub(crate) fn load(&self) -> Load {
        Load {
            stanzas: self.items.len() as u64,
            bytes: self.cost,
        }
    }

    /// The accepted stanzas, and the relayed ones among them.
    pub(crate) fn accepted_load(&self) -> (Load, Load) {
        (self.originals, self.relayed)
    }

    /// The stanzas that the queue shares with others, such as those of a room.
    pub(crate) fn broadcast_load(&self) -> Load {
        self.broadcasts
    }

    /// The bytes that all items count for.
    pub fn cost(&self) -> u64 {
        self.cost
    }

    /// The items after `position`, in order.
    pub fn after(&self, position: u64) -> impl Iterator<Item = &Item> {
        let skip = usize::try_from(position.saturating_sub(self.confirmed)).unwrap_or(usize::MAX);
        self.items.range(skip.min(self.items.len())..)
    }

    #[cfg(feature = "testing")]
    pub(crate) fn capacity(&self) -> usize {
        self.items.capacity()
    }

    /// This queue, rebuilt from its items.
    #[cfg(feature = "testing")]
    pub(crate) fn again(&self) -> Self {
        Self::restore(self.confirmed, (*self.items).clone())
    }

    /// All items, oldest first.
    pub fn items(&self) -> impl Iterator<Item = &Item> {
        self.items.iter()
    }

    /// Stands for the whole queue in the digest. Of the text of a stanza only the length is
    /// included, because its position in the log determines the text.
    pub(crate) fn checksum(&self) -> u64 {
        let Self {
            items,
            confirmed,
            cost,
            originals,
            // Follows from the items.
            broadcasts: _,
            relayed: _,
            links,
            unpinned: _,
        } = self;
        let first = items.front().map_or(0, |item| link(None, item));
        checksum_numbers([*confirmed, *cost, originals.stanzas, *links, first])
    }

    pub(crate) fn push(&mut self, item: Item) {
        self.cost += item.cost();
        self.originals = self.originals.with(Load::of(&item, item.original));
        self.broadcasts = self.broadcasts.with(Load::of(&item, item.shared));
        self.relayed = self.relayed.with(Load::of(&item, item.relayed));
        if let Some(last) = self.items.back() {
            self.links = self.links.wrapping_add(link(Some(last), &item));
        }
        Arc::make_mut(&mut self.items).push_back(item);
    }

    /// Adds items that are sorted by their positions in the log, and keeps the whole queue sorted.
    pub(crate) fn merge(&mut self, items: Vec<Item>) {
        let position = |item: &Item| (item.index, item.offset);
        let mut waited = self.take().into_iter().peekable();
        for item in items {
            while let Some(earlier) = waited.next_if(|other| position(other) < position(&item)) {
                self.push(earlier);
            }
            self.push(item);
        }
        waited.for_each(|item| self.push(item));
    }

    /// Removes and returns the oldest item.
    pub(crate) fn pop(&mut self) -> Option<Item> {
        let items = Arc::make_mut(&mut self.items);
        let item = items.pop_front()?;
        if let Some(next) = items.front() {
            self.links = self.links.wrapping_sub(link(Some(&item), next));
        }
        self.originals = self.originals.without(Load::of(&item, item.original));
        self.broadcasts = self.broadcasts.without(Load::of(&item, item.shared));
        self.relayed = self.relayed.without(Load::of(&item, item.relayed));
        self.cost -= item.cost();
        // A queue that was long once does not keep its memory for ever.
        if items.capacity() > KEPT_CAPACITY && items.len() < items.capacity() / 4 {
            items.shrink_to((items.len() * 2).max(KEPT_CAPACITY));
        }
        Some(item)
    }

    /// The position after which the items have [`RECENT_BYTES`] of start tags at most.
    pub(crate) fn recent(&self) -> u64 {
        let recent = self.items.iter().rev().scan(RECENT_BYTES, |left, item| {
            *left = left.checked_sub(item.stanza.tag_len)?;
            Some(())
        });
        self.end() - recent.count() as u64
    }

    /// Removes each presence after `position` that a later one replaces, and returns them.
    /// `coalescing` judges a stanza and its sender.
    pub(crate) fn condense(
        &mut self,
        position: u64,
        coalescing: impl Fn(&RoutedStanza, &str) -> Coalescing,
    ) -> Vec<Item> {
        let skip = usize::try_from(position.saturating_sub(self.confirmed)).unwrap_or(usize::MAX);
        let mut newer = BTreeSet::new();
        let mut replaced = Vec::new();

        // Parsing a stanza is slow, so senders with only one are skipped. In a large room, that is
        // most of them.
        let mut senders: BTreeMap<_, usize> = BTreeMap::new();
        for from in self.after(position).filter_map(|item| item.stanza.from()) {
            *senders.entry(from).or_default() += 1;
        }
        senders.retain(|_, stanzas| *stanzas > 1);

        for (at, item) in self.items.iter().enumerate().skip(skip).rev() {
            let Some(from) = item.stanza.from().filter(|from| senders.contains_key(from)) else {
                continue;
            };
            match coalescing(&item.stanza, &from) {
                Coalescing::State => {
                    if !newer.insert(from) {
                        replaced.push(at);
                    }
                }
                Coalescing::Event => {
                    newer.insert(from);
                }
                Coalescing::NeedsPrevious => {
                    newer.remove(&from);
                }
                Coalescing::Other => {}
            }
        }
        if replaced.is_empty() {
            return Vec::new();
        }

        let mut removed = Vec::with_capacity(replaced.len());
        for (at, item) in self.take().into_iter().enumerate() {
            // `replaced` is in descending order.
            match replaced.pop_if(|next| *next == at) {
                Some(_) => removed.push(item),
                None => self.push(item),
            }
        }
        removed
    }

    /// Removes all items up to `position`.
    pub(crate) fn confirm(&mut self, position: u64) -> Gone {
        let originals = self.originals();
        let cost = self.cost;
        let mut shared = Vec::new();
        while self.confirmed < position
            && let Some(item) = self.pop()
        {
            self.confirmed += 1;
            shared.extend(item.shared_text());
        }
        Gone {
            originals: originals - self.originals(),
            cost: cost - self.cost,
            shared,
        }
    }

    /// The whole queue as what will be gone when its session ends.
    pub(crate) fn all(&self) -> Gone {
        Gone {
            originals: self.originals(),
            cost: self.cost,
            shared: self.items.iter().filter_map(Item::shared_text).collect(),
        }
    }

    /// Empties the queue and returns its items, oldest first.
    pub(crate) fn take(&mut self) -> VecDeque<Item> {
        self.cost = 0;
        (self.originals, self.broadcasts, self.relayed) = Default::default();
        self.links = 0;
        Arc::unwrap_or_clone(std::mem::take(&mut self.items))
    }

    /// The queue for the next session of the name: the same items, with positions that count from 1
    /// again.
    pub(crate) fn hand_over(self) -> Self {
        Self {
            confirmed: 0,
            ..self
        }
    }

    pub(crate) fn restore(confirmed: u64, items: VecDeque<Item>) -> Self {
        let unpinned = Unpinned(items.back().map_or(0, |item| item.index));
        let mut queue = Self {
            confirmed,
            unpinned,
            ..Self::default()
        };
        items.into_iter().for_each(|item| queue.push(item));
        queue
    }

    /// Copies items of entries up to `index` out of their batches. See
    /// [`Router::unpin`](crate::router::Router::unpin).
    pub(crate) fn unpin(&mut self, index: u64) {
        if self.unpinned.0 >= index {
            return;
        }
        for item in Arc::make_mut(&mut self.items) {
            // What all occupants of a room get never shared the memory of a batch, and a copy for
            // each queue would take more.
            if (self.unpinned.0 + 1..=index).contains(&item.index) && !item.shared {
                item.stanza.bytes = Bytes::copy_from_slice(&item.stanza.bytes);
            }
        }
        self.unpinned = Unpinned(index);
    }
}

/// The checksum of an item, combined with its predecessor.
fn link(before: Option<&Item>, item: &Item) -> u64 {
    let Item {
        stanza,
        index,
        offset,
        stamp,
        original,
        // Follows from the stanza.
        shared: _,
        relayed,
        // The recipient's length is part of the cost of the queue.
        recipient: _,
    } = item;
    let RoutedStanza {
        kind,
        answerable,
        tag_len,
        bytes,
    } = stanza;

    // Each value is shifted so that none overlap: lengths have 28 bits at most.
    let flags = u64::from(*relayed) << 31
        | (*kind as u64) << 2
        | u64::from(*answerable) << 1
        | u64::from(*original);
    let lengths = u64::from(*tag_len) << 32 | (bytes.len() as u64) << 4;
    let (before_index, before_offset) = before.map_or((0, 0), |item| (item.index, item.offset));
    checksum_numbers([
        *index,
        before_index,
        u64::from(*offset) << 32 | u64::from(before_offset),
        *stamp,
        lengths | flags,
    ])
}
