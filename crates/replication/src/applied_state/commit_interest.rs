//! Tracks which other nodes wait for the commit of an entry that this node has applied.
//!
//! An entry *concerns* a node if it has commands of that node, or something for one of its streams.
//! The leader tells such a node at once that the entry is committed, and the others a little later
//! (`consensus::pacing`). Whatever is not known to be for particular streams concerns all nodes.
//!
//! The exception is a small entry with nothing but stanzas and acknowledgements of clients. A
//! client that only sends waits for nothing but its `<a/>`, so the entry does not concern its node,
//! unless [`MAX_UNANNOUNCED`] commands of that node have gathered.
//!
//! Bounds: one entry for each member that this node sends entries to.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::watch;
use xmpp_core::router::{ApplyEvent, NodeRecord, Router, SessionId, sessions_of};

use crate::proposals::CHUNKS_AT_ONCE;

/// A node that does not know of more commits would soon hold its further commands back.
const MAX_UNANNOUNCED: u64 = CHUNKS_AT_ONCE as u64 - 2;
/// A larger entry may fill the window of a stream.
const SMALL_BYTES: usize = 4096;

/// The clients from which all commands of an entry come, each with the end of its queue before that
/// entry.
pub(super) type Senders = Vec<(SessionId, u64)>;

/// See the module documentation.
#[derive(Debug, Default)]
pub(crate) struct CommitInterest {
    watched: Mutex<BTreeMap<u64, Watched>>,
    /// A few stanzas may fill the window of a client, which then waits for their commit.
    pub(super) has_small_windows: bool,
}

#[derive(Debug, Default)]
struct Watched {
    index: watch::Sender<u64>,
    /// The node's last request that was applied.
    record: Option<NodeRecord>,
    /// The node's requests that were applied since the last entry that concerned it.
    unannounced: u64,
}

impl CommitInterest {
    /// The index of the last entry that concerns a node, and changes of it.
    pub(crate) fn of(&self, node: u64) -> watch::Receiver<u64> {
        self.watched
            .lock()
            .entry(node)
            .or_default()
            .index
            .subscribe()
    }

    /// Records that a node, or every node, waits for the entries up to `index`.
    pub(crate) fn raise(&self, node: Option<u64>, index: u64) {
        for (id, watched) in self.watched.lock().iter() {
            if node.is_none_or(|node| node == *id) {
                watched.raise(index);
            }
        }
    }

    /// Looks at an entry before it is applied. It has no senders unless it is small, and only of
    /// clients.
    pub(super) fn senders(&self, batch: &[u8], router: &Router) -> Option<Senders> {
        if self.has_small_windows || batch.len() > SMALL_BYTES || self.watched.lock().is_empty() {
            return None;
        }
        let sender = |id| {
            let client = router.session(id).filter(|it| it.is_client())?;
            Some((id, client.queue.end()))
        };
        sessions_of(batch)?.into_iter().map(sender).collect()
    }

    /// Records that the entry `index` is applied, with these events.
    pub(super) fn applied(
        &self,
        index: u64,
        senders: Option<&Senders>,
        events: &[ApplyEvent],
        router: &Router,
    ) {
        let concerns = |node: u64, event: &ApplyEvent| {
            let (ApplyEvent::Session(id) | ApplyEvent::Accepted(id)) = event else {
                return true;
            };
            let Some((at, end)) = router
                .session(*id)
                .and_then(|it| Some((it.attached?.node, it.queue.end())))
            else {
                return true;
            };
            at == node && !senders.is_some_and(|it| it.contains(&(*id, end)))
        };

        self.watched.lock().retain(|node, watched| {
            let before = std::mem::replace(&mut watched.record, router.node(*node));
            let waits = match (senders, before, watched.record) {
                (Some(_), Some(before), Some(now)) if before.run == now.run => {
                    watched.unannounced += now.last_request.saturating_sub(before.last_request);
                    watched.unannounced >= MAX_UNANNOUNCED
                }
                _ => before != watched.record,
            };
            if waits || events.iter().any(|event| concerns(*node, event)) {
                watched.unannounced = 0;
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
