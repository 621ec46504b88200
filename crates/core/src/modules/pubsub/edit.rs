//! Changes a node, and keeps its size and the index of JIDs right. It checks no right and no limit.

use std::ops::Deref;

use super::{Affiliation, Node};
use crate::jid::BareJid;
use crate::modules::pep::config::Config;
use crate::modules::pep::directory::{Item, bare, entry_size};
use crate::modules::pep::expiry;
use crate::modules::pep::items::Items;
use crate::modules::store::Collection;
use crate::router::{LargeMap, Party};

/// A node that is being changed.
pub(super) struct Edit<'a> {
    node: &'a mut Node,
    key: &'a str,
    named: &'a mut LargeMap<String, u32>,
    /// The items whose rows must be erased.
    pub(super) removed: Vec<Item>,
}

impl<'a> Edit<'a> {
    pub(super) const fn new(
        node: &'a mut Node,
        key: &'a str,
        named: &'a mut LargeMap<String, u32>,
    ) -> Self {
        let removed = Vec::new();
        Self {
            node,
            key,
            named,
            removed,
        }
    }

    pub(super) fn affiliate(&mut self, jid: &str, new: Option<Affiliation>) {
        let old = match new {
            Some(new) => self.node.affiliations.insert(jid.to_owned(), new),
            None => self.node.affiliations.remove(jid),
        };
        self.count_entry(jid, old.is_some(), new.is_some());
    }

    pub(super) fn subscribe(&mut self, jid: &str, is_subscribed: bool) {
        let old = match is_subscribed {
            true => self.node.subscribers.insert(jid.to_owned(), 0),
            false => self.node.subscribers.remove(jid),
        };
        self.count_entry(jid, old.is_some(), is_subscribed);
    }

    pub(super) fn count_drop(&mut self, jid: &str) {
        if let Some(count) = self.node.subscribers.get(jid).copied() {
            self.node.subscribers.insert(jid.to_owned(), count + 1);
        }
    }

    /// Replaces the settings, and removes the items that the node no longer keeps.
    pub(super) fn configure(&mut self, config: Config) {
        self.set_config(config);
        self.take_items(|config, items| items.keep_newest(config.kept()));
    }

    /// Only replaces the settings, which can be undone.
    pub(super) fn set_config(&mut self, config: Config) {
        self.node.config = config;
    }

    pub(super) const fn set_imported(&mut self) {
        self.node.is_imported = true;
    }

    pub(super) fn set_creator(&mut self, jid: &str, payer: Party) {
        let old = std::mem::replace(&mut self.node.creator, jid.to_owned());
        self.node.payer = payer;
        self.mention(&old, -1);
        self.mention(jid, 1);
    }

    /// Adds an item whose row is in this collection. `small` is its payload, if that stays in
    /// memory.
    pub(super) fn put(&mut self, item: Item, collection: Collection, small: Option<&str>) {
        self.mention(item.publisher().unwrap_or_default(), 1);
        self.take_items(|config, items| items.put(item, config.kept()));
        self.node.collection = Some(collection);
        self.node.last_payload = small.map(str::to_owned);
    }

    pub(super) fn remove_item(&mut self, id: &str) {
        self.take_items(|_, items| items.remove(id));
    }

    pub(super) fn expire(&mut self, now: u64) {
        self.take_items(|config, items| expiry::take_due(config, items, now));
    }

    /// Removes all items. Their collection is erased as a whole, and takes no further rows.
    pub(super) fn purge(&mut self) {
        self.take_items(|_, items| items.edit(std::mem::take));
        self.node.collection = None;
    }

    /// Removes all items and JIDs.
    pub(super) fn clear(&mut self) {
        self.purge();
        self.set_creator("", Party::Server);

        let subscribers = std::mem::take(&mut self.node.subscribers);
        let affiliations = std::mem::take(&mut self.node.affiliations);
        for jid in subscribers.keys().chain(affiliations.keys()) {
            self.count_entry(jid, true, false);
        }
    }

    /// Removes the affiliation, the subscriptions and the items of a bare JID.
    pub(super) fn forget(&mut self, jid: &str) {
        self.affiliate(jid, None);
        self.unsubscribe_all(jid);
        if self.node.creator == jid {
            self.set_creator("", Party::Server);
        }

        if self.mentions(jid) > 0 {
            self.take_items(|_, items| items.remove_if(|it| it.publisher() == Some(jid)));
        }
    }

    /// Gives all that one user has here to another.
    pub(super) fn rename(&mut self, old: BareJid<'_>, new: BareJid<'_>) {
        if let Some(affiliation) = self.affiliation(old.as_str()) {
            self.affiliate(old.as_str(), None);
            self.affiliate(new.as_str(), Some(affiliation));
        }
        for jid in self.unsubscribe_all(old.as_str()) {
            self.subscribe(&new.with_resource_of(&jid), true);
        }
        if self.node.creator == old.as_str() {
            self.set_creator(new.as_str(), Party::User(new.to_jid()));
        }

        // Only items still mention the old JID.
        let count = self.mentions(old.as_str()).cast_signed();
        if count > 0 {
            self.node.items.edit(|all| {
                let own = all
                    .iter_mut()
                    .filter(|it| it.publisher() == Some(old.as_str()));
                own.for_each(|it| it.set_publisher(new.as_str()));
            });
            self.mention(old.as_str(), -count);
            self.mention(new.as_str(), count);
        }
    }

    /// Ends the subscriptions of a bare JID and its resources, and returns them.
    fn unsubscribe_all(&mut self, jid: &str) -> Vec<String> {
        let all: Vec<String> = self.subscriptions_of(jid).map(String::from).collect();
        for subscriber in &all {
            self.subscribe(subscriber, false);
        }
        all
    }

    fn take_items(&mut self, take: impl FnOnce(&Config, &mut Items) -> Vec<Item>) {
        let newest = self.node.items.last().map(|it| it.id.clone());

        for item in take(&self.node.config, &mut self.node.items) {
            if newest.as_ref() == Some(&item.id) {
                self.node.last_payload = None;
            }
            self.mention(item.publisher().unwrap_or_default(), -1);
            self.removed.push(item);
        }
    }

    fn count_entry(&mut self, jid: &str, existed: bool, exists: bool) {
        self.resize(jid, existed, exists);
        self.mention(bare(jid), i32::from(exists) - i32::from(existed));
    }

    /// How often the node names a bare JID.
    fn mentions(&self, jid: &str) -> u32 {
        self.named.get(&self.index_key(jid)).copied().unwrap_or(0)
    }

    fn mention(&mut self, jid: &str, change: i32) {
        if jid.is_empty() || change == 0 {
            return;
        }

        let key = self.index_key(jid);
        let old = self.named.remove(&key).unwrap_or(0);
        let new = old.saturating_add_signed(change);
        self.resize(&key, old > 0, new > 0);
        if new > 0 {
            self.named.insert(key, new);
        }
    }

    fn resize(&mut self, entry: &str, existed: bool, exists: bool) {
        let size = entry_size(entry.len());
        self.node.entry_bytes += size * u64::from(exists);
        self.node.entry_bytes -= size * u64::from(existed);
    }

    fn index_key(&self, jid: &str) -> String {
        [jid, "/", self.key].concat()
    }
}

impl Deref for Edit<'_> {
    type Target = Node;

    fn deref(&self) -> &Node {
        self.node
    }
}
