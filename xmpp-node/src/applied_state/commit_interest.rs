//! Tracks which other nodes wait for the commit of an entry that this node has applied.
//!
//! An entry *concerns* a node if it has commands of that node, or something for one of its streams. The leader tells
//! such a node at once that the entry is committed, and the others a little later (`consensus::pacing`). Whatever is not
//! known to be for particular streams concerns all nodes.
//!
//! Bounds: one entry for each member that this node sends entries to.

use std::collections::BTreeMap;
use std::sync::Mutex;

use tokio::sync::watch;
use xmpp_core::router::{ApplyEvent, NodeRecord, Router};

use super::lock;

/// See the module documentation.
#[derive(Debug, Default)]
pub(crate) struct CommitInterest(Mutex<BTreeMap<u64, Watched>>);

#[derive(Debug, Default)]
struct Watched {
    index: watch::Sender<u64>,
    /// The node's last request that was applied.
    record: Option<NodeRecord>,
}

impl CommitInterest {
    /// The index of the last entry that concerns a node, and changes of it.
    pub(crate) fn of(&self, node: u64) -> watch::Receiver<u64> {
        lock(&self.0).entry(node).or_default().index.subscribe()
    }

    /// Records that a node, or every node, waits for the entries up to `index`.
    pub(crate) fn raise(&self, node: Option<u64>, index: u64) {
        for (id, watched) in lock(&self.0).iter() {
            if node.is_none_or(|node| node == *id) {
                watched.raise(index);
            }
        }
    }

    /// Records that the entries up to `index` are applied, with these events.
    pub(super) fn applied(&self, index: u64, events: &[ApplyEvent], router: &Router) {
        let only_for = |events: &ApplyEvent| match events {
            ApplyEvent::Session(session) => Some(router.session(*session)?.attached?.node),
            ApplyEvent::Served(_)
            | ApplyEvent::Refused { .. }
            | ApplyEvent::Probe(_)
            | ApplyEvent::Configured { .. } => None,
        };
        lock(&self.0).retain(|node, watched| {
            let before = std::mem::replace(&mut watched.record, router.node(*node));
            let is_for_it = |events| only_for(events).is_none_or(|only| only == *node);
            if before != watched.record || events.iter().any(is_for_it) {
                watched.raise(index);
            }
            !watched.index.is_closed()
        });
    }
}

impl Watched {
    fn raise(&self, index: u64) {
        self.index.send_modify(|known| *known = index.max(*known));
    }
}
