//! What the operator remembers of each cluster from one reconciliation to the next.
//!
//! All of it only saves requests and repeated events. A new process begins without it, and nothing
//! depends on it.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;
use tokio::time::Instant;

use super::decide::zones::Zones;
use super::write::objects::conflicts::Writes;
use super::write::settings::{Cache, Trials};
use crate::model::Failures;
use crate::model::cluster::Cluster;

/// The memory of all clusters.
pub(super) struct Memory {
    /// What is remembered of each cluster, by its unique id.
    clusters: Mutex<BTreeMap<String, Remembered>>,
}

/// The memory of one cluster.
#[derive(Debug, Default)]
pub(super) struct Remembered {
    /// The caches of the settings, by topic.
    pub(super) settings: BTreeMap<&'static str, Cache>,
    /// A hash of the records and the configuration when the data was last found to have them.
    pub(super) records: Option<u64>,
    /// The recent trials of directories.
    pub(super) trials: Trials,
    /// The cluster has no object of the proxy for Jitsi.
    pub(super) has_no_proxy: bool,
    /// Kinds of other programs of which the cluster has no object.
    pub(super) absent_integrations: BTreeSet<&'static str>,
    /// The internal CA that all members trusted last, with the operator's certificate of it.
    pub(super) caller: Option<(String, xmpp_net::tls::Caller)>,
    /// The version of `<cluster>-certificate` whose CAs all Secrets have.
    pub(super) published_trust: Option<String>,
    /// The planned steps that have failed.
    pub(super) failures: Failures,
    /// The zones of the members' pods.
    pub(super) zones: Zones,
    /// The last writes of its objects.
    pub(super) writes: Writes,
    /// When the status was last written.
    pub(super) status_written: Option<Instant>,
    /// Bridges that the spec does not name, and for which an event was written.
    pub(super) unknown_bridges: BTreeSet<String>,
}

impl Remembered {
    /// Forgets what the cluster's state was found to have.
    pub(super) fn forget_state(&mut self) {
        self.settings.clear();
        self.records = None;
    }
}

impl Memory {
    pub(super) const fn new() -> Self {
        Self {
            clusters: Mutex::new(BTreeMap::new()),
        }
    }

    /// Reads or changes the memory of a cluster.
    pub(super) fn of<T>(&self, cluster: &Cluster, with: impl FnOnce(&mut Remembered) -> T) -> T {
        let mut all = self.clusters.lock();
        with(all.entry(cluster.uid.clone()).or_default())
    }

    /// Forgets all clusters except those with these unique ids.
    pub(super) fn keep_only(&self, uids: &BTreeSet<String>) {
        let mut all = self.clusters.lock();
        all.retain(|uid, _| uids.contains(uid));
    }
}
