//! All nodes of the service, their indexes and their budget.
//!
//! A node takes the share of its creator, with all that others add to it. The cost of a change does
//! not depend on the size of the node.

use serde::{Deserialize, Serialize};

pub(super) use super::edit::Edit;
use super::events::Counters;
use super::{Node, NodeId, Settings, THIS, existing};
use crate::module::Stored;
use crate::modules::clock;
use crate::modules::pep::PepError;
use crate::modules::pep::publishing::erase_rows;
use crate::modules::store::{self, Change};
use crate::router::{ChecksummedMap, Effects, LargeMap, Party, Priority, Router, Shared, checksum};
use crate::shared_map::SharedMap;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    pub(super) settings: Settings,
    /// Where the service runs.
    pub(super) addresses: ChecksummedMap<String, ()>,
    pub(super) counters: Counters,
    /// The nodes, by [`NodeId::key`].
    nodes: LargeMap<String, Shared<Node>>,
    /// By `jid/key`, how often a node names a bare JID.
    named: LargeMap<String, u32>,
    /// The next expiry and the key of each node that has one.
    expiries: SharedMap<(u64, String), ()>,
    /// The size of all nodes.
    bytes: u64,
}

impl State {
    pub(super) fn next_expiry(&self) -> Option<&(u64, String)> {
        self.expiries.iter().next().map(|(first, ())| first)
    }
}

impl Stored for State {
    fn size(&self) -> u64 {
        self.bytes
    }

    fn checksum(&self) -> u64 {
        let Settings {
            is_on,
            creators,
            is_paused,
        } = &self.settings;
        let sums = [
            u64::from(*is_on) + 2 * u64::from(*is_paused),
            self.addresses.checksum(),
            self.counters.checksum(),
            self.nodes.checksum(),
            self.named.checksum(),
        ];
        creators
            .iter()
            .map(checksum)
            .chain(sums)
            .fold(0, u64::wrapping_add)
    }
}

/// A node, also while the service is switched off.
pub fn node<'a>(router: &'a Router, id: NodeId<'_>) -> Option<&'a Node> {
    router.state(THIS).nodes.get(&id.key()).map(|it| &**it)
}

/// The nodes of all domains, sorted by service and name.
pub fn all_nodes(router: &Router) -> impl Iterator<Item = (NodeId<'_>, &Node)> {
    let all = router.state(THIS).nodes.iter();
    all.map(|(key, node)| (NodeId::of(key), &**node))
}

/// The nodes at one address, sorted by name.
pub fn nodes<'a>(
    router: &'a Router,
    service: &str,
) -> impl Iterator<Item = (NodeId<'a>, &'a Node)> + use<'a> {
    nodes_after(router, NodeId { service, name: "" })
}

/// The nodes at the same address that have later names.
pub fn nodes_after<'a>(
    router: &'a Router,
    id: NodeId<'_>,
) -> impl Iterator<Item = (NodeId<'a>, &'a Node)> + use<'a> {
    let service = id.service.to_owned();
    let later = router.state(THIS).nodes.after(&id.key());
    later
        .map(|(key, node)| (NodeId::of(key), &**node))
        .take_while(move |(id, _)| id.service == service)
}

/// The keys of the nodes that have a bare JID as an affiliate, subscriber, publisher or creator.
pub fn naming(router: &Router, jid: &str) -> Vec<String> {
    let prefix = [jid, "/"].concat();
    let entries = router.state(THIS).named.after(&prefix);
    entries
        .map_while(|(key, _)| key.strip_prefix(&prefix))
        .map(String::from)
        .collect()
}

/// Each bare JID that is an affiliate, subscriber, publisher or creator of a node, with that node.
pub(super) fn named(router: &Router) -> impl Iterator<Item = (&str, NodeId<'_>)> {
    let entries = router.state(THIS).named.iter();
    entries
        .filter_map(|(key, _)| key.split_once('/'))
        .map(|(jid, key)| (jid, NodeId::of(key)))
}

/// Checks that a node may grow by so many bytes.
pub(super) fn claim(
    cx: &Effects<'_>,
    id: NodeId<'_>,
    bytes: u64,
    priority: Priority,
) -> Result<(), PepError> {
    let payer = &existing(cx, id)?.payer;
    match bytes == 0 || cx.claim(THIS, payer, bytes, priority).is_ok() {
        true => Ok(()),
        false => Err(PepError::no_space(cx)),
    }
}

/// Charges the domain of the current application for a node for which nobody is charged, if that
/// domain has a share.
pub(super) fn charge_application(cx: &mut Effects<'_>, id: NodeId<'_>) {
    let domain = cx.application_domain(id.service);
    if let Some(domain) = domain.filter(|it| cx.has_neighbours(it))
        && node(cx, id).is_some_and(|it| it.payer == Party::Server)
    {
        change(cx, id, |it| it.set_creator("", Party::Domain(domain)));
    }
}

/// Changes a node if it exists, and erases the rows of the items that it loses.
pub(super) fn change(cx: &mut Effects<'_>, id: NodeId<'_>, change: impl FnOnce(&mut Edit<'_>)) {
    let Some(mut node) = take(cx, id) else {
        return;
    };

    let key = id.key();
    let collection = node.collection;
    let removed = cx.change_state(THIS, |state| {
        let mut edit = Edit::new(node.to_mut(), &key, &mut state.named);
        change(&mut edit);
        edit.removed
    });

    match (collection, node.collection) {
        (Some(purged), None) => store::append(cx, Change::EraseAll(purged)),
        (_, collection) => erase_rows(cx, collection, removed),
    }
    put(cx, id, node);
}

/// Deletes a node and its rows, without an event.
pub(super) fn remove(cx: &mut Effects<'_>, id: NodeId<'_>) {
    change(cx, id, |it| it.clear());
    take(cx, id);
}

/// Removes expired items. The rest of a backlog waits for the next tick.
pub(super) fn expire(cx: &mut Effects<'_>) {
    let mut count = 0;
    while count < MAX_EXPIRED_AT_ONCE
        && let Some((time, key)) = cx.state(THIS).next_expiry().cloned()
        && let Some(now) = clock::expiry_time(cx).filter(|now| time <= *now)
    {
        change(cx, NodeId::of(&key), |node| {
            node.expire(now);
            count += node.removed.len();
        });
        count += 1;
    }
}

/// Adds a node that is new or was [taken](take).
pub(super) fn put(cx: &mut Effects<'_>, id: NodeId<'_>, node: Shared<Node>) {
    let size = node.size(id);
    cx.attribute(THIS, &node.payer, (0, size));

    cx.change_state(THIS, |state| {
        state.bytes += size;
        if let Some(time) = node.next_expiry() {
            state.expiries.insert((time, id.key()), ());
        }
        state.nodes.insert(id.key(), node);
    });
}

/// Takes a node out of all but the index of JIDs.
fn take(cx: &mut Effects<'_>, id: NodeId<'_>) -> Option<Shared<Node>> {
    let node = cx.change_state(THIS, |state| {
        let node = state.nodes.remove(&id.key())?;
        state.bytes -= node.size(id);
        if let Some(time) = node.next_expiry() {
            state.expiries.remove(&(time, id.key()));
        }
        Some(node)
    })?;

    cx.attribute(THIS, &node.payer, (node.size(id), 0));
    Some(node)
}

/// About so many items and nodes.
const MAX_EXPIRED_AT_ONCE: usize = 4000;
