//! A node of the service, and its bounds. Has no side effects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use xmpp_rules::pubsub::PREFIX;

use crate::modules::pep::config::{Config, ItemReply};
use crate::modules::pep::directory::entry_size;
use crate::modules::pep::items::{Items, Sum};
use crate::modules::pep::{expiry, transfer};
use crate::modules::store::Collection;
use crate::router::{ChecksumHasher, ChecksumInput, ChecksummedMap, Party, Shared};

/// A node of the service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub(super) config: Config,
    pub(super) items: Items,
    /// The payload of the newest item if it is small, so that a new subscriber needs no lookup.
    pub(super) last_payload: Option<String>,
    /// Where the payloads are, once there was one.
    pub(super) collection: Option<Collection>,
    pub(super) affiliations: ChecksummedMap<String, Affiliation>,
    /// The subscribers, each with the number of its [dropped](Self::dropped) events.
    pub(super) subscribers: ChecksummedMap<String, u64>,
    pub(super) creator: String,
    created: u64,
    /// Whether an import has created it.
    pub(super) is_imported: bool,
    /// Whose share of the budget it takes.
    pub(super) payer: Party,
    /// The size of its affiliations, its subscriptions, and its entries in the index of JIDs.
    pub(super) entry_bytes: u64,
}

/// The address of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NodeId<'a> {
    /// The address of its service.
    pub service: &'a str,
    /// The node's name.
    pub name: &'a str,
}

/// What a bare JID may do at a node (XEP-0060, 4.1), in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Affiliation {
    /// Nothing.
    Outcast,
    /// Read and subscribe.
    Member,
    /// Read, subscribe and publish, and replace or retract any item.
    Publisher,
    /// Do what a publisher may, and manage the node.
    Owner,
}

impl Node {
    /// The values of the fields of its configuration.
    pub fn fields(&self) -> BTreeMap<String, Vec<String>> {
        transfer::fields(&self.config)
    }

    /// The number of its items.
    pub fn item_count(&self) -> usize {
        self.items.len()
    }

    /// The ids of the items that a bare JID has published last.
    pub fn items_of<'a>(&'a self, bare: &'a str) -> impl Iterator<Item = &'a str> {
        let own = self
            .items
            .iter()
            .filter(move |it| it.publisher() == Some(bare));
        own.map(|it| it.id.as_str())
    }

    /// The bare JID that has created it; empty for an administrator or a removed user.
    pub fn creator(&self) -> &str {
        &self.creator
    }

    /// When the node was created, in milliseconds since 1970.
    pub const fn created(&self) -> u64 {
        self.created
    }

    /// The affiliation of a bare JID.
    pub fn affiliation(&self, bare: &str) -> Option<Affiliation> {
        self.affiliations.get(bare).copied()
    }

    /// All affiliations, sorted by bare JID.
    pub fn affiliations(&self) -> impl Iterator<Item = (&str, Affiliation)> + Clone {
        self.affiliations
            .iter()
            .map(|(jid, it)| (jid.as_str(), *it))
    }

    /// The number of its affiliations.
    pub fn affiliation_count(&self) -> usize {
        self.affiliations.len()
    }

    /// The subscribed JIDs, sorted.
    pub fn subscribers(&self) -> impl Iterator<Item = &str> + Clone {
        self.subscribers.keys().map(String::as_str)
    }

    /// The subscribers whose queues have refused events of the type `normal`, and how many.
    pub fn dropped(&self) -> impl Iterator<Item = (&str, u64)> {
        let all = self.subscribers.iter().filter(|(_, count)| **count > 0);
        all.map(|(jid, count)| (jid.as_str(), *count))
    }

    /// The number of its subscriptions.
    pub fn subscriber_count(&self) -> usize {
        self.subscribers.len()
    }

    /// Whether exactly this JID is subscribed.
    pub fn is_subscribed(&self, jid: &str) -> bool {
        self.subscribers.contains_key(jid)
    }

    /// The subscriptions of a bare JID and of its resources.
    pub fn subscriptions_of<'a>(&'a self, bare: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        // `0` is the character after `/`.
        let resources = self
            .subscribers
            .range(format!("{bare}/")..format!("{bare}0"));
        let own = self.subscribers.get_key_value(bare);
        own.into_iter()
            .chain(resources)
            .map(|(jid, _)| jid.as_str())
    }

    pub(super) fn new(config: Config, created: u64) -> Self {
        Self {
            config,
            items: Items::default(),
            last_payload: None,
            collection: None,
            affiliations: ChecksummedMap::default(),
            subscribers: ChecksummedMap::default(),
            creator: String::new(),
            created,
            payer: Party::Server,
            is_imported: false,
            entry_bytes: 0,
        }
    }

    /// The bare JIDs of its owners, sorted.
    pub fn owners(&self) -> impl Iterator<Item = &str> {
        let owners = self.affiliations().filter(|it| it.1 == Affiliation::Owner);
        owners.map(|(jid, _)| jid)
    }

    /// What readers are told of the publisher of an item, by `pubsub#itemreply`.
    pub(super) fn shown_publisher<'a>(
        &'a self,
    ) -> impl Fn(Option<&'a str>) -> Option<&'a str> + use<'a> {
        let reply = self.config.item_reply();
        let owner = (reply == ItemReply::Owner).then(|| self.owners().next());

        move |publisher| match reply {
            ItemReply::Nobody => None,
            ItemReply::Owner => owner.flatten(),
            ItemReply::Publisher => publisher,
        }
    }

    pub(super) const fn config(&self) -> &Config {
        &self.config
    }

    pub(super) const fn items(&self) -> &Items {
        &self.items
    }

    pub(super) const fn collection(&self) -> Option<Collection> {
        self.collection
    }

    /// The node's bytes in the router.
    pub(super) fn size(&self, id: NodeId<'_>) -> u64 {
        let last = self.last_payload.as_ref().map_or(0, String::len);
        let own = OVERHEAD + 2 * (id.name.len() + self.creator.len()) + self.config.size() + last;
        own as u64 + self.entry_bytes + self.items.sum(Sum::MemoryBytes)
    }

    /// Rounded up, so that a busy node causes one tick a second.
    pub(super) fn next_expiry(&self) -> Option<u64> {
        Some(expiry::next(&self.config, &self.items)?.next_multiple_of(1000))
    }
}

impl ChecksumInput for Shared<Node> {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let last = self.last_payload.as_ref().map(String::len);
        let small = (
            &self.config,
            last,
            self.collection,
            &self.creator,
            self.created,
            &self.payer,
        );
        hasher.bytes(&postcard::to_stdvec(&small).unwrap_or_default());

        hasher.number(self.items.sum(Sum::Checksum));
        hasher.number(self.affiliations.checksum());
        hasher.number(self.subscribers.checksum());
        hasher.number(self.is_imported.into());
    }
}

impl<'a> NodeId<'a> {
    /// The reverse of [`Self::key`].
    pub fn of(key: &'a str) -> Self {
        let (service, name) = key.split_once('/').unwrap_or((key, ""));
        Self { service, name }
    }

    /// `service/name`.
    pub fn key(self) -> String {
        [self.service, "/", self.name].concat()
    }

    /// The domain of users to which its service belongs.
    pub fn domain(self) -> &'a str {
        self.service.strip_prefix(PREFIX).unwrap_or_default()
    }
}

impl Affiliation {
    /// The affiliation's name in the protocol.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Outcast => "outcast",
            Self::Member => "member",
            Self::Publisher => "publisher",
            Self::Owner => "owner",
        }
    }

    /// The reverse of [`Self::as_str`].
    pub fn parse(name: &str) -> Option<Self> {
        let all = [Self::Outcast, Self::Member, Self::Publisher, Self::Owner];
        all.into_iter().find(|it| it.as_str() == name)
    }
}

impl ChecksumInput for Affiliation {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(*self as u64);
    }
}

/// The most by which a node grows if this JID becomes a subscriber, an affiliate or a publisher.
pub(super) const fn entry_cost(id: NodeId<'_>, jid: &str) -> u64 {
    entry_size(jid.len()) + entry_size(jid.len() + id.service.len() + id.name.len() + 2)
}

pub(super) fn max_subscribers(config: &Config) -> usize {
    match config.waits_offline() {
        true => MAX_WAITING_SUBSCRIBERS,
        false => MAX_SUBSCRIBERS,
    }
}

/// The subscriptions of a node.
pub(super) const MAX_SUBSCRIBERS: usize = 10_000;
/// The subscriptions of a node whose events wait for offline subscribers, who each get a copy.
pub(super) const MAX_WAITING_SUBSCRIBERS: usize = 1000;
/// The bytes that a node counts for, besides its texts and entries.
const OVERHEAD: usize = 1024;
