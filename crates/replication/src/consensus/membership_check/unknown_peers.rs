//! Nodes of this cluster that take this node for a member, although it does not know them as
//! members.
//!
//! An old copy of a directory may be from before they joined. Then none of the members that it
//! knows can tell it that it is outdated, so it asks these nodes too. They count for no quorum.
//!
//! Bounds: [`MAX_MEMBERS`] nodes, each for [`PEER_LIFETIME`] after its last question.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::consensus::members::MAX_MEMBERS;

/// Members ask twice a second.
const PEER_LIFETIME: Duration = Duration::from_secs(2);

/// The address of each of these nodes, and the time of its last request.
#[derive(Debug, Default)]
pub(in crate::consensus) struct UnknownPeers(Mutex<BTreeMap<u64, (String, Instant)>>);

impl UnknownPeers {
    /// Records a request of such a node.
    pub(super) fn note(&self, id: u64, address: &str) {
        let mut known = self.0.lock();
        if known.len() < MAX_MEMBERS || known.contains_key(&id) {
            known.insert(id, (address.to_owned(), Instant::now()));
        }
    }

    /// The ids and addresses of the nodes that have asked recently.
    pub(super) fn recent(&self) -> Vec<(u64, String)> {
        let mut known = self.0.lock();
        known.retain(|_, (_, asked)| asked.elapsed() < PEER_LIFETIME);
        known
            .iter()
            .map(|(id, (address, _))| (*id, address.clone()))
            .collect()
    }
}
