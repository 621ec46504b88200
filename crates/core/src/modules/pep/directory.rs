//! The nodes and items of a user, and their bounds. Has no side effects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::config::Config;
use super::items::{Items, Sum};
use crate::jid::BareJid;
use crate::module::Stored;
use crate::modules::store::{Collection, RowId};
use crate::router::{Added, ChecksumHasher, ChecksumInput, ChecksummedMap, Level, Shared};

/// Nodes of a user. The older OMEMO has one for each device that the user has ever had.
pub(super) const MAX_NODES: usize = 1000;
/// Items of a node.
pub(super) const MAX_ITEMS: u16 = 2000;
/// The longest name of a node, and id of an item.
pub(in crate::modules) const MAX_NAME_BYTES: usize = 1023;
/// What a user may have in the router, without the subscriptions of others.
pub(super) const MAX_MEMORY_BYTES: u64 = 1 << 20;
/// What a user may have in the store.
pub(super) const MAX_STORED_BYTES: u64 = 64 << 20;
/// The bytes that a node counts for, besides its texts.
const NODE_OVERHEAD: usize = 320;
/// The bytes that an item, a subscription or an affiliation counts for, besides its texts.
const OVERHEAD: usize = 80;

/// The nodes of a user. Most users of most clusters have none, and pay one word.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Directory(Option<Shared<Content>>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Content {
    /// Where the large items are, once there was one.
    collection: Option<Collection>,
    nodes: ChecksummedMap<String, Box<Node>>,
}

/// A node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) config: Config,
    pub(super) items: Items,
    /// The JIDs with an explicit subscription. The oldest comes first.
    pub(super) subscribers: Vec<String>,
    /// Whether a bare JID is a member, or else an outcast.
    pub(super) affiliations: BTreeMap<String, bool>,
    /// Whether the node's checksum uses the sum of those of its items. Lower levels hash all items
    /// anew.
    is_summed: Added<{ Level::SUMMED_ITEMS.0 }, bool>,
}

/// An item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) struct Item {
    pub(in crate::modules) id: String,
    /// When the item was published, in milliseconds since 1970.
    pub(in crate::modules) time: u64,
    pub(in crate::modules) payload: Payload,
    /// A bare JID. Only the items of the service have one.
    publisher: Added<{ Level::PUBSUB.0 }, Option<Shared<String>>>,
}

/// The only element that an item contains.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) enum Payload {
    Inline(String),
    /// A row of the store, and its length.
    Stored(RowId, usize),
}

impl Directory {
    pub(super) const EMPTY: Self = Self(None);

    pub(super) fn collection(&self) -> Option<Collection> {
        self.0.as_ref()?.collection
    }

    pub(super) fn set_collection(&mut self, collection: Collection) {
        self.content().collection = Some(collection);
    }

    pub(super) fn node(&self, name: &str) -> Option<&Node> {
        self.0.as_ref()?.nodes.get(name).map(Box::as_ref)
    }

    /// All nodes. That of the vCard has the empty name, which no request can give.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (&str, &Node)> {
        let nodes = self.0.iter().flat_map(|it| it.nodes.iter());
        nodes.map(|(name, node)| (name.as_str(), &**node))
    }

    /// Changes a node, which is created if it does not exist.
    pub(super) fn change<T>(
        &mut self,
        level: Level,
        name: &str,
        change: impl FnOnce(&mut Node) -> T,
    ) -> T {
        let nodes = &mut self.content().nodes;
        let mut node = nodes.remove(name).unwrap_or_else(|| Node::new(name).into());
        let done = change(&mut node);
        if let Some(is_summed) = node.is_summed.get_mut(level) {
            *is_summed = node.items.is_long();
        }

        nodes.insert(name.to_owned(), node);
        done
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<Box<Node>> {
        self.content().nodes.remove(name)
    }

    /// What counts towards [`MAX_MEMORY_BYTES`].
    pub(super) fn memory_bytes(&self) -> u64 {
        self.nodes().map(|(name, node)| node.size(name)).sum()
    }

    /// What counts towards [`MAX_STORED_BYTES`].
    pub(super) fn stored_bytes(&self) -> u64 {
        self.nodes()
            .map(|(_, it)| it.items.sum(Sum::StoredBytes))
            .sum()
    }

    pub(super) fn subscriber_bytes(&self) -> u64 {
        let all = self.nodes().flat_map(|(_, node)| &node.subscribers);
        all.map(|it| entry_size(it.len())).sum()
    }

    fn content(&mut self) -> &mut Content {
        self.0.get_or_insert_default().to_mut()
    }
}

impl Stored for Directory {
    fn size(&self) -> u64 {
        self.memory_bytes() + self.subscriber_bytes()
    }

    fn checksum(&self) -> u64 {
        let content = self.0.as_ref();
        content.map_or(0, |it| {
            it.nodes.checksum() ^ it.collection.map_or(0, |it| it.number)
        })
    }
}

impl Node {
    pub(super) fn new(name: &str) -> Self {
        Self {
            config: Config::for_node(name),
            items: Items::default(),
            subscribers: Vec::new(),
            affiliations: BTreeMap::new(),
            is_summed: Added::default(),
        }
    }

    pub(super) fn item(&self, id: &str) -> Option<&Item> {
        self.items.find(id)
    }

    /// The bare JIDs that have a subscription or an affiliation; some come more than once.
    pub(super) fn named(&self) -> impl Iterator<Item = &str> {
        let all = self.subscribers.iter().chain(self.affiliations.keys());
        all.map(|it| bare(it))
    }

    /// Gives the subscriptions and the affiliation of one user to another.
    pub(super) fn rename(&mut self, old: BareJid<'_>, new: BareJid<'_>) {
        for jid in std::mem::take(&mut self.subscribers) {
            let jid = match bare(&jid) == old.as_str() {
                true => new.with_resource_of(&jid),
                false => jid,
            };
            if !self.subscribers.contains(&jid) {
                self.subscribers.push(jid);
            }
        }
        if let Some(is_member) = self.affiliations.remove(old.as_str()) {
            self.affiliations.insert(new.to_string(), is_member);
        }
    }

    /// Takes out the oldest items, as far as there are more than it keeps.
    pub(super) fn displace(&mut self) -> Vec<Item> {
        self.items.keep_newest(self.config.kept())
    }

    /// The node's bytes in the router, without its subscriptions.
    pub(super) fn size(&self, name: &str) -> u64 {
        let affiliations = self.affiliations.keys().map(|it| entry_size(it.len()));
        let entries = self.items.sum(Sum::MemoryBytes) + affiliations.sum::<u64>();
        (NODE_OVERHEAD + name.len() + self.config.size()) as u64 + entries
    }
}

impl ChecksumInput for Box<Node> {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let rest = (&self.config, &self.subscribers, &self.affiliations);
        hasher.bytes(&postcard::to_stdvec(&rest).unwrap_or_default());

        match *self.is_summed {
            true => hasher.number(self.items.sum(Sum::Checksum)),
            false => self.items.iter().for_each(|it| it.feed(hasher)),
        }
    }
}

/// Of a payload only the length is included, because its position in the log determines it.
impl ChecksumInput for Item {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.id.feed(hasher);
        hasher.number(self.time);
        hasher.number(match &self.payload {
            Payload::Inline(text) => text.len() as u64,
            Payload::Stored(row, _) => row.tag,
        });
        if let Some(publisher) = self.publisher() {
            publisher.feed(hasher);
        }
    }
}

impl Item {
    pub(in crate::modules) fn new(id: String, time: u64, payload: Payload) -> Self {
        let publisher = Added::default();
        Self {
            id,
            time,
            payload,
            publisher,
        }
    }

    pub(in crate::modules) fn publisher(&self) -> Option<&str> {
        self.publisher.as_ref().map(|it| it.as_str())
    }

    /// Sets the publisher, which only the service has. An empty JID stands for an unknown
    /// publisher.
    pub(in crate::modules) fn set_publisher(&mut self, jid: &str) {
        if let Some(publisher) = self.publisher.get_mut(Level::PUBSUB) {
            *publisher = (!jid.is_empty()).then(|| jid.to_owned().into());
        }
    }

    pub(in crate::modules) fn inline(&self) -> Option<&str> {
        match &self.payload {
            Payload::Inline(text) => Some(text),
            Payload::Stored(..) => None,
        }
    }

    /// The item's bytes in the router.
    pub(in crate::modules) fn size(&self) -> u64 {
        let publisher = self.publisher().map_or(0, |it| entry_size(it.len()));
        entry_size(self.id.len() + self.inline().map_or(0, str::len)) + publisher
    }

    pub(super) const fn stored_bytes(&self) -> u64 {
        match self.payload {
            Payload::Inline(_) => 0,
            Payload::Stored(_, bytes) => bytes as u64,
        }
    }
}

/// The bytes that an item, a subscription or an affiliation with so much text counts for.
pub(in crate::modules) const fn entry_size(text: usize) -> u64 {
    (OVERHEAD + text) as u64
}

pub(in crate::modules) fn bare(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::router::checksum;

    /// A node with inline items, as level 7 hashes it.
    struct Released<'a>(&'a Node);

    impl ChecksumInput for Released<'_> {
        fn feed(&self, hasher: &mut ChecksumHasher) {
            let rest = (&self.0.config, &self.0.subscribers, &self.0.affiliations);
            hasher.bytes(&postcard::to_stdvec(&rest).expect("encodable"));
            for item in &self.0.items {
                hasher.bytes(item.id.as_bytes());
                hasher.number(item.time);
                hasher.number(item.inline().map_or(0, str::len) as u64);
            }
        }
    }

    #[test]
    fn a_long_node_has_its_released_checksum_up_to_level_7() {
        for (level, is_released) in [(Level(7), true), (Level::SUMMED_ITEMS, false)] {
            let mut all = Directory::default();
            for time in 0..50_u64 {
                let item = Item::new(time.to_string(), time, Payload::Inline("<p/>".to_owned()));
                all.change(level, "n", |it| it.items.put(item, 20));
            }

            let released = checksum(&("n", &Released(all.node("n").expect("the node"))));
            assert_eq!(all.checksum() == released, is_released);
        }
    }
}
