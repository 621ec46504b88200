//! The nodes and items of a user, and their bounds. Has no side effects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::config::Config;
use crate::jid::BareJid;
use crate::module::Stored;
use crate::modules::store::{Collection, RowId};
use crate::router::{ChecksumHasher, ChecksumInput, ChecksummedMap, Shared};

/// Nodes of a user. The older OMEMO has one for each device that the user has ever had.
pub(super) const NODES: usize = 1000;
/// Items of a node.
pub(super) const ITEMS: u16 = 2000;
/// The longest name of a node, and id of an item.
pub(super) const NAME_BYTES: usize = 1023;
/// What a user may have in the router, without the subscriptions of others.
pub(super) const MEMORY_BYTES: u64 = 1 << 20;
/// What a user may have in the store.
pub(super) const STORED_BYTES: u64 = 64 << 20;
/// The bytes that a node counts for, besides its texts.
const NODE_OVERHEAD: usize = 320;
/// The same for an item, a subscription or an affiliation.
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
    /// The oldest comes first.
    pub(super) items: Vec<Item>,
    /// The JIDs with an explicit subscription. The oldest comes first.
    pub(super) subscribers: Vec<String>,
    /// Whether a bare JID is a member, or else an outcast.
    pub(super) affiliations: BTreeMap<String, bool>,
}

/// An item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Item {
    pub(super) id: String,
    /// When it was published, in milliseconds since 1970.
    pub(super) time: u64,
    pub(super) payload: Payload,
}

/// The one element of an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Payload {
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
    pub(super) fn change<T>(&mut self, name: &str, change: impl FnOnce(&mut Node) -> T) -> T {
        let nodes = &mut self.content().nodes;
        let mut node = nodes.remove(name).unwrap_or_else(|| Node::new(name).into());
        let done = change(&mut node);
        node.items.shrink_to_fit();
        nodes.insert(name.to_owned(), node);
        done
    }

    pub(super) fn remove(&mut self, name: &str) -> Option<Box<Node>> {
        self.content().nodes.remove(name)
    }

    /// What counts towards [`MEMORY_BYTES`].
    pub(super) fn memory_bytes(&self) -> u64 {
        self.nodes().map(|(name, node)| node.size(name)).sum()
    }

    /// What counts towards [`STORED_BYTES`].
    pub(super) fn stored_bytes(&self) -> u64 {
        let items = self.nodes().flat_map(|(_, node)| &node.items);
        items.map(Item::stored_bytes).sum()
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
            items: Vec::new(),
            subscribers: Vec::new(),
            affiliations: BTreeMap::new(),
        }
    }

    pub(super) fn item(&self, id: &str) -> Option<&Item> {
        self.items.iter().find(|it| it.id == id)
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
        let excess = self.items.len().saturating_sub(self.config.kept());
        self.items.drain(..excess).collect()
    }

    /// Its bytes in the router, without its subscriptions.
    pub(super) fn size(&self, name: &str) -> u64 {
        let affiliations = self.affiliations.keys().map(|it| entry_size(it.len()));
        let entries: u64 = self.items.iter().map(Item::size).chain(affiliations).sum();
        (NODE_OVERHEAD + name.len() + self.config.size()) as u64 + entries
    }
}

/// Of a payload only the length is included, because its position in the log determines it.
impl ChecksumInput for Box<Node> {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let rest = (&self.config, &self.subscribers, &self.affiliations);
        hasher.bytes(&postcard::to_stdvec(&rest).unwrap_or_default());
        for item in &self.items {
            item.id.feed(hasher);
            hasher.number(item.time);
            hasher.number(match &item.payload {
                Payload::Inline(text) => text.len() as u64,
                Payload::Stored(row, _) => row.tag,
            });
        }
    }
}

impl Item {
    pub(super) fn inline(&self) -> Option<&str> {
        match &self.payload {
            Payload::Inline(text) => Some(text),
            Payload::Stored(..) => None,
        }
    }

    /// Its bytes in the router.
    pub(super) fn size(&self) -> u64 {
        entry_size(self.id.len() + self.inline().map_or(0, str::len))
    }

    pub(super) const fn stored_bytes(&self) -> u64 {
        match self.payload {
            Payload::Inline(_) => 0,
            Payload::Stored(_, bytes) => bytes as u64,
        }
    }
}

/// The bytes that an item, a subscription or an affiliation with so much text counts for.
pub(super) const fn entry_size(text: usize) -> u64 {
    (OVERHEAD + text) as u64
}

pub(super) fn bare(jid: &str) -> &str {
    jid.split_once('/').map_or(jid, |(bare, _)| bare)
}
