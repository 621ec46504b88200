//! What memory keeps of the offline messages that are in the store, and the format of their rows.
//! Has no side effects.
//!
//! The rows of a user are in the order of the log. All have one time, so that one record erases a
//! whole page; only rows that are put in front of others get a lower time. The tag of a row is the
//! number of its record. So memory knows which rows still wait ([`Runs`]), also if a gap of the
//! store has lost the erasure of the others.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Range;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::module::Stored;
use crate::modules::store::{Collection, Content, Data, Query, Row, RowId};
use crate::router::{
    Item, ItemHead, Load, Position, SessionId, Shared, checksum, checksum_numbers,
};
use crate::stanza::RoutedStanza;

/// The time of rows that are appended.
pub(super) const BACK: u64 = 1 << 32;
/// The maximum number of addresses that are counted separately for one user.
const MAX_ADDRESSES: usize = 1024;
/// The key of all further senders.
const OTHERS: u64 = 0;
/// The maximum number of full JIDs in `to` that are counted, since a sender can invent them.
/// Messages for others wait for presence.
const MAX_RECIPIENTS: usize = 16;
/// The maximum length of [`Backlog::held`].
const MAX_HELD_RECIPIENTS: usize = 32;
/// The keys of the counted full JIDs. They have a range of their own, so that they can be counted.
const RECIPIENT_KEYS: Range<u64> = 1..1 << 44;

/// The offline messages of a user that are in the store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backlog {
    /// The number of the collection; 0 until the first row.
    pub(super) collection: u64,
    /// `None` while the collection is empty.
    pub(super) summary: Option<Shared<Summary>>,
    /// The clients for which messages wait behind stored ones, each with the position from which
    /// it was chosen.
    pub(super) held: Vec<(Position, SessionId)>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Summary {
    /// The number of messages, and their cost in a queue.
    pub(super) total: (u64, u64),
    /// No message is before this position in the log.
    pub(super) first: Position,
    /// No message is after this one.
    pub(super) last: Position,
    /// How often rows were put in front.
    pub(super) prepended: u64,
    /// The last record that has changed the rows. A lookup with a lower cursor is outdated.
    pub(super) changed: u64,
    /// Whether the last attempt to fetch rows has failed.
    pub(super) is_stalled: bool,
    pub(super) runs: Runs,
    /// The totals by the hash of an address: of the sender's bare JID, of the party that was
    /// charged, and of a full JID in `to`.
    addresses: BTreeMap<u64, (u64, u64)>,
}

/// The rows that have not been fetched: for each of their times, the lowest tag. Each time had at
/// least one message.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Runs(BTreeMap<u64, u64>);

impl Runs {
    /// Adds a row that is being written.
    pub(super) fn add(&mut self, row: RowId) {
        self.0.entry(row.time).or_insert(row.tag);
    }

    /// Removes this row and all before it.
    pub(super) fn remove_through(&mut self, row: RowId) {
        self.0 = self.0.split_off(&row.time);
        if let Some(lowest) = self.0.get_mut(&row.time) {
            *lowest = row.tag.saturating_add(1).max(*lowest);
        }
    }

    pub(super) fn contains(&self, row: RowId) -> bool {
        self.0.get(&row.time).is_some_and(|it| *it <= row.tag)
    }
}

/// The content of a row.
pub(super) struct StoredItem {
    pub(super) item: Item,
    /// The cost of the whole message, also if the row is only a [head](Backlog::head).
    pub(super) cost: u64,
    /// The entries of [`Summary::addresses`] that count it.
    keys: Vec<u64>,
}

impl Backlog {
    /// The query for the first page of rows, if there are any.
    pub fn query(&self) -> Option<Query> {
        self.summary.as_ref()?;
        self.collection().map(Query::of)
    }

    pub(crate) const fn has_rows(&self) -> bool {
        self.summary.is_some()
    }

    /// The number of messages.
    pub fn messages(&self) -> u64 {
        self.load().stanzas
    }

    /// The message in one of its rows.
    pub fn item(row: &Row) -> Option<Item> {
        StoredItem::decode(row).map(|it| it.item)
    }

    /// A row without the content of its message. That suffices for an error, and keeps erased text
    /// out of the log.
    pub fn head(row: &Row) -> Row {
        let content = Self::item(row).map_or(row.data.0.len(), |it| {
            it.stanza.bytes.len() - it.stanza.tag_len as usize
        });
        Row {
            id: row.id,
            peer: String::new(),
            data: Data::copied(&row.data.0[..row.data.0.len() - content]),
        }
    }

    /// Notes that the message at this position waits for a client.
    pub(super) fn hold(&mut self, position: Position, client: SessionId) {
        if self.held.last().is_none_or(|(_, last)| *last != client) {
            let excess = self.held.len().saturating_sub(MAX_HELD_RECIPIENTS - 1);
            self.held.drain(..excess);
            self.held.push((position, client));
        }
    }

    /// The client for which a message was held.
    pub(super) fn held_for(&self, item: &Item) -> Option<SessionId> {
        let found = self.held.iter().rfind(|(from, _)| *from <= item.position());
        found.map(|(_, client)| *client)
    }

    /// Whether the message in a row still waits. After a gap, the store can have rows that were
    /// fetched before.
    pub(in crate::modules) fn holds(&self, row: &Row) -> bool {
        let summary = self.summary.as_ref();
        summary.is_some_and(|it| it.runs.contains(row.id))
    }

    /// A number that changes with the rows.
    pub(in crate::modules) fn version(&self) -> u64 {
        self.summary.as_ref().map_or(0, |it| it.changed)
    }

    pub(super) fn collection(&self) -> Option<Collection> {
        (self.collection != 0).then_some(Collection {
            content: Content::Items,
            number: self.collection,
        })
    }

    pub(crate) fn load(&self) -> Load {
        self.sum(|it| it.total)
    }

    /// The messages from the sender of a stanza. With very many senders, it includes messages from
    /// others.
    pub(crate) fn of_sender(&self, stanza: &RoutedStanza) -> Load {
        self.sum(|it| {
            let own = it.of(sender_key(stanza));
            let others = it.of(OTHERS);
            (own.0 + others.0, own.1 + others.1)
        })
    }

    /// The messages for which a party was charged.
    pub(crate) fn of_address(&self, address: &str) -> Load {
        self.sum(|it| it.of(checksum(address)))
    }

    /// Whether a message is known to be for this full JID.
    pub(super) fn names(&self, client: &str) -> bool {
        self.sum(|it| it.of(recipient_key(client))).stanzas > 0
    }

    /// Whether a message may come from one of these log entries.
    pub(crate) fn overlaps(&self, entries: &Range<u64>) -> bool {
        let summary = self.summary.as_ref();
        summary.is_some_and(|it| it.first.0 < entries.end && entries.start <= it.last.0)
    }

    fn sum(&self, of: impl FnOnce(&Summary) -> (u64, u64)) -> Load {
        let (stanzas, bytes) = self.summary.as_deref().map(of).unwrap_or_default();
        Load { stanzas, bytes }
    }
}

impl Stored for Backlog {
    /// [`MAX_ADDRESSES`] and [`MAX_RECIPIENTS`] bound it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let summary = self.summary.as_ref().map_or(0, |it| {
            let addresses = it.addresses.len() as u64;
            let (messages, bytes) = it.total;
            let stalled = it.is_stalled.into();
            checksum_numbers([
                messages, bytes, it.first.0, it.last.0, it.changed, stalled, addresses,
            ])
        });
        let held = self.held.last().map_or(0, |((index, _), id)| {
            checksum_numbers([*index, id.0 as u64])
        });
        self.collection ^ summary ^ held
    }
}

impl Summary {
    /// Counts a message for which `payer` was charged, and returns the content of its row.
    pub(super) fn add(&mut self, item: &Item, payer: Option<&str>) -> Data {
        let sender = sender_key(&item.stanza);
        let has_space = |key: &u64| self.addresses.len() < MAX_ADDRESSES || self.of(*key).0 > 0;
        let recipient = item.stanza.to().filter(|it| it.contains('/'));
        let recipient = recipient.map(|it| recipient_key(&it)).filter(|key| {
            self.of(*key).0 > 0 || self.addresses.range(RECIPIENT_KEYS).count() < MAX_RECIPIENTS
        });
        let keys = [
            Some(sender).filter(has_space).or(Some(OTHERS)),
            payer.map(checksum).filter(|it| *it != sender),
            recipient,
        ];
        let keys: Vec<u64> = keys.into_iter().flatten().collect();
        let count = |sum: &mut (u64, u64)| *sum = (sum.0 + 1, sum.1 + item.cost());
        count(&mut self.total);
        for key in &keys {
            count(self.addresses.entry(*key).or_default());
        }
        let head = postcard::to_stdvec(&(keys, item.cost(), ItemHead::new(item, false)))
            .unwrap_or_default();
        Data([&head[..], &item.stanza.bytes].concat().into())
    }

    /// Stops counting a message. Returns false if none was counted: a recovery or a gap can leave
    /// rows that the state does not know.
    pub(super) fn remove(&mut self, StoredItem { cost, keys, .. }: &StoredItem) -> bool {
        let count = |sum: &mut (u64, u64)| {
            *sum = (sum.0.saturating_sub(1), sum.1.saturating_sub(*cost));
        };
        let was_counted = self.total.0 > 0;
        count(&mut self.total);
        for key in keys {
            if let Entry::Occupied(mut entry) = self.addresses.entry(*key) {
                count(entry.get_mut());
                if entry.get().0 == 0 {
                    entry.remove();
                }
            }
        }
        was_counted
    }

    fn of(&self, key: u64) -> (u64, u64) {
        self.addresses.get(&key).copied().unwrap_or_default()
    }
}

impl StoredItem {
    pub(super) fn decode(row: &Row) -> Option<Self> {
        let ((keys, cost, head), text): ((_, _, ItemHead), _) =
            postcard::take_from_bytes(&row.data.0).ok()?;
        let item = head.item(Bytes::copy_from_slice(text))?;
        Some(Self { item, cost, keys })
    }
}

fn recipient_key(client: &str) -> u64 {
    (checksum(client) % RECIPIENT_KEYS.end).max(RECIPIENT_KEYS.start)
}

fn sender_key(stanza: &RoutedStanza) -> u64 {
    let from = stanza.from().unwrap_or_default();
    checksum(from.split('/').next().unwrap_or_default())
}
