//! Imports and exports the nodes of the service. An import sends no events.
//!
//! A node that was created here may be a stranger's, so an import gives it nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::members::{MAX_AFFILIATIONS, can_receive};
use super::node::{MAX_SUBSCRIBERS, MAX_WAITING_SUBSCRIBERS, entry_cost};
use super::{Affiliation, Node, NodeId, nodes, publishing, serves, state};
use crate::modules::pep::config::{Access, Config};
use crate::modules::pep::directory::{bare, entry_size};
use crate::modules::pep::transfer::{Text, fields, text};
use crate::router::{ConfigureError, Effects, Level, Priority, Router};

/// A node without its items.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceNode {
    /// The node's name.
    pub name: String,
    /// The values of the fields of its configuration.
    pub config: BTreeMap<String, Vec<String>>,
    /// The affiliations, by bare JID.
    pub affiliations: BTreeMap<String, Affiliation>,
    /// The subscribed JIDs.
    pub subscribers: BTreeSet<String>,
}

/// An item of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceItem<T = String> {
    /// The item's ID.
    pub id: String,
    /// A bare JID; that of the service if the publisher is not known.
    pub publisher: String,
    /// When the item was published, in milliseconds since 1970.
    pub time: u64,
    /// One element, or nothing.
    pub payload: T,
}

impl ServiceNode {
    /// Describes an existing node.
    pub fn of(name: &str, node: &Node) -> Self {
        let affiliations = node.affiliations().map(|(jid, it)| (jid.to_owned(), it));
        Self {
            name: name.to_owned(),
            config: node.fields(),
            affiliations: affiliations.collect(),
            subscribers: node.subscribers().map(String::from).collect(),
        }
    }

    /// Fits a node to the settings and limits of the service, and returns what it loses. The texts
    /// are keys of the import report.
    pub fn repair(&mut self, level: Level) -> Vec<String> {
        let mut losses = Vec::new();
        if !matches!(self.value(ACCESS), "open" | "whitelist") {
            self.set(ACCESS, "whitelist");
            for jid in &self.subscribers {
                let entry = self.affiliations.entry(bare(jid).to_owned());
                entry.or_insert(Affiliation::Member);
            }
            losses.push(OTHER_ACCESS.to_owned());
        }
        if self.value(EVENT_TYPE) == "normal" && self.subscribers.len() > MAX_WAITING_SUBSCRIBERS {
            self.set(EVENT_TYPE, "headline");
            losses.push(TOO_MANY_WAITING.to_owned());
        }
        for (var, usual) in [("pubsub#subscribe", true), ("pubsub#purge_offline", false)] {
            let value = self.value(var);
            if !value.is_empty() && matches!(value, "1" | "true") != usual {
                losses.push(format!("the unsupported setting {var} was skipped"));
            }
        }

        let mut config = Config::for_service();
        for (var, values) in &self.config {
            let field = BTreeMap::from([(var.clone(), values.clone())]);
            match config.clone().with_fields(level, &field) {
                Ok(changed) => config = changed,
                Err(_) => losses.push(format!("the unsupported setting {var} was skipped")),
            }
        }
        self.config = fields(&config);

        let mut kept = 0;
        self.subscribers.retain(|jid| {
            let may_read = match self.affiliations.get(bare(jid)) {
                Some(affiliation) => *affiliation > Affiliation::Outcast,
                None => config.access == Access::Open,
            };
            let is_kept = may_read && kept < MAX_SUBSCRIBERS;
            kept += usize::from(is_kept);
            losses.extend((!is_kept).then(|| NO_SUBSCRIPTION.to_owned()));
            is_kept
        });
        losses
    }

    /// Drops the subscriptions of missing users, which the next holders of their names would get.
    pub(in crate::modules) fn for_existing_users(&self, router: &Router) -> Self {
        let mut node = self.clone();
        node.subscribers.retain(|it| can_receive(router, it));
        node
    }

    /// About the bytes that it adds to the budget.
    pub fn cost(&self, router: &Router, service: &str) -> u64 {
        let name = &self.name;
        let id = NodeId { service, name };
        let empty = Node::new(Config::for_service(), 0);
        let (old, own) =
            state::node(router, id).map_or_else(|| (&empty, empty.size(id)), |it| (it, 0));

        let affiliated = self.affiliations.keys();
        let added = affiliated
            .filter(|it| old.affiliation(it).is_none())
            .chain(self.subscribers.iter().filter(|it| !old.is_subscribed(it)));
        own + added.map(|it| entry_cost(id, it)).sum::<u64>()
    }

    fn value(&self, var: &str) -> &str {
        let first = self.config.get(var).and_then(|it| it.first());
        first.map_or("", |it| it.trim())
    }

    fn set(&mut self, var: &str, value: &str) {
        self.config.insert(var.to_owned(), vec![value.to_owned()]);
    }
}

/// The node that an import has created, if there is one.
///
/// # Errors
/// [`ConfigureError::Unknown`] if the service is off, and [`ConfigureError::Exists`] if another
/// node has the name.
pub fn imported<'a>(
    router: &'a Router,
    id: NodeId<'_>,
) -> Result<Option<&'a Node>, ConfigureError> {
    match state::node(router, id) {
        _ if !serves(router, id.service) => Err(ConfigureError::Unknown),
        Some(node) if !node.is_imported => Err(ConfigureError::Exists),
        found => Ok(found),
    }
}

/// Creates a node, or replaces its settings and lists. A lack of space keeps no access from ending.
pub(in crate::modules) fn put_node(
    cx: &mut Effects<'_>,
    service: &str,
    given: &ServiceNode,
) -> Result<(), ConfigureError> {
    let name = &given.name;
    let id = NodeId { service, name };
    let mut new = given.for_existing_users(cx);
    new.repair(cx.level());
    let config = Config::for_service().with_fields(cx.level(), &new.config)?;

    if imported(cx, id)?.is_none() {
        nodes::insert(cx, id, config.clone(), "")?;
    }
    let fits = new.affiliations.len() <= MAX_AFFILIATIONS
        && state::claim(cx, id, new.cost(cx, service), Priority::Normal).is_ok();

    state::change(cx, id, |node| {
        let old = ServiceNode::of(name, node);
        node.set_imported();
        node.configure(config);

        for jid in old.affiliations.keys() {
            node.affiliate(jid, new.affiliations.get(jid).copied());
        }
        for (jid, affiliation) in &new.affiliations {
            if fits || matches!(affiliation, Affiliation::Outcast | Affiliation::Owner) {
                node.affiliate(jid, Some(*affiliation));
            }
        }
        for jid in old.subscribers.symmetric_difference(&new.subscribers) {
            node.subscribe(jid, fits && new.subscribers.contains(jid));
        }
    });
    fits.then_some(()).ok_or(ConfigureError::Full)
}

/// Appends the items that an imported node lacks, or has in an older version.
pub(in crate::modules) fn add_items(
    cx: &mut Effects<'_>,
    id: NodeId<'_>,
    items: &[ServiceItem],
) -> Result<(), ConfigureError> {
    for it in items {
        if takes(imported(cx, id)?.ok_or(ConfigureError::Unknown)?, it) {
            publishing::store(cx, id, &it.id, &it.payload, &it.publisher, it.time)?;
        }
    }
    Ok(())
}

/// About the bytes that items add to the budget and to the store.
pub fn cost_of_items(router: &Router, id: NodeId<'_>, items: &[ServiceItem]) -> (u64, u64) {
    let node = state::node(router, id);
    let new = items
        .iter()
        .filter(|it| node.is_none_or(|node| takes(node, it)));

    new.fold((0, 0), |(memory, stored), it| {
        let own = entry_size(it.id.len()) + entry_size(it.publisher.len());
        (memory + own, stored + it.payload.len() as u64)
    })
}

/// The items of a node, oldest first.
pub fn items_of(node: &Node) -> Vec<ServiceItem<Text>> {
    let all = node.items().iter().map(|it| ServiceItem {
        id: it.id.clone(),
        publisher: it.publisher().unwrap_or_default().to_owned(),
        time: it.time,
        payload: text(node.collection(), &it.payload),
    });
    all.collect()
}

/// No item displaces a newer one, which may have been published here.
fn takes(node: &Node, item: &ServiceItem) -> bool {
    let displaced = node.items().displaced_by(&item.id, node.config().kept());
    displaced.is_none_or(|old| old.time < item.time || old.time == item.time && old.id != item.id)
}

const ACCESS: &str = "pubsub#access_model";
const EVENT_TYPE: &str = "pubsub#notification_type";
const OTHER_ACCESS: &str = "the unsupported access model was skipped: the node now has a \
     whitelist, with its subscribers as members";
const TOO_MANY_WAITING: &str = "the notification type normal was skipped: it allows at most 1000 \
     subscriptions, so events are headlines";
const NO_SUBSCRIPTION: &str = "a subscription was skipped: the subscriber may not read the node, \
     or the node has the maximum of 10000";
