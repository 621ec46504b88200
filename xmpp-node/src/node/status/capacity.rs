//! The capacities in the status: how full each resource is, and how long it lasts ([`history`]).
//!
//! A status never waits for a disk. One task reads the store's disk every [`SAMPLE_INTERVAL`],
//! takes the daily sample, and saves the history. It also adopts the newest reports on backups and
//! their volume that another member has, since the backup command reaches only one.

mod backups;
mod history;

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use xmpp_base::runtime::{cgroup, ticks};
use xmpp_base::security::identity::{CAPACITY, STORE, write_atomically};
use xmpp_base::system::{self, spawn_blocking};
use xmpp_core::modules::federation;
use xmpp_core::modules::upload::{total_bytes, uploads};
use xmpp_core::router::{Budget, Router};
use xmpp_node_api::status::{
    BackupResults, BackupVolume, Capacity, NODE_RESERVE_BYTES, Resource, StoreBackend, StoreStatus,
};
use xmpp_node_api::time::Timestamp;
use xmpp_rules::file_retention::FOREVER;

use self::history::History;
use crate::node::Node;

/// What a node knows of its capacities beyond the replicated state.
#[derive(Debug, Default)]
pub(crate) struct Capacities {
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    history: History,
    /// The free bytes of the store's disk, if that is not the disk of the node's directory.
    store_free: Option<u64>,
    last_backup: Option<Timestamp>,
    memory_bytes: Option<u64>,
}

impl Capacities {
    /// The time of this node's last backup, as read within the last [`SAMPLE_INTERVAL`].
    pub(crate) fn last_backup(&self) -> Option<Timestamp> {
        self.known.lock().last_backup
    }

    /// The memory that is available to this node, as read within the last [`SAMPLE_INTERVAL`].
    pub(crate) fn memory_bytes(&self) -> Option<u64> {
        self.known.lock().memory_bytes
    }

    /// The newest report on the backup volume, unless it has expired.
    pub(crate) fn backup_volume(&self) -> Option<BackupVolume> {
        self.known.lock().history.backup_volume(system::now())
    }

    /// The newest results of backups.
    pub(crate) fn backups(&self) -> Option<BackupResults> {
        self.known.lock().history.backups
    }

    /// Takes a report of the backup command.
    pub(crate) fn report_backup_volume(&self, needed_bytes: u64, available_bytes: u64) {
        let history = &mut self.known.lock().history;
        history.report(system::now(), needed_bytes, available_bytes);
    }
}

impl Node {
    /// All capacities, with their estimates. It locks the router.
    pub(super) fn capacities(&self, store: Option<&StoreStatus>) -> Vec<Capacity> {
        let mut all = self.disks(store);
        let router = self.streams.applied.router();
        if !router.cluster().is_empty() {
            let max_users = self.streams.domains.max_users(&router);
            all.extend(replicated(&router, max_users.into()));
        }
        let file_days = uploads(&router).settings().map(|it| it.days);
        let file_days = file_days.filter(|it| *it != FOREVER);
        drop(router);
        let history = &self.capacities.known.lock().history;
        let now = system::now();
        let backups = history.backup_volume(now);
        all.extend(
            backups.map(|it| Capacity::new(Resource::Backups, it.needed_bytes, it.available_bytes)),
        );
        for capacity in &mut all {
            let retention = file_days.filter(|_| capacity.resource == Resource::Files);
            capacity.days_left = history.days_left(capacity, retention, now);
        }
        all
    }

    fn disks(&self, store: Option<&StoreStatus>) -> Vec<Capacity> {
        let snapshot = self.consensus.snapshot_bytes();
        let mut own = self.consensus.log_bytes().saturating_add(snapshot);
        let mut reserve = NODE_RESERVE_BYTES.max(snapshot.saturating_mul(2));
        let mut disks = Vec::new();
        if let Some(store) = store.filter(|it| it.backend == StoreBackend::Sqlite) {
            let kept_free = self.settings.store.reserve(snapshot);
            match self.capacities.known.lock().store_free {
                Some(free) => {
                    let resource = Resource::StoreDisk;
                    disks.push(Capacity::of_disk(resource, store.bytes, free, kept_free));
                }
                None => {
                    own = own.saturating_add(store.bytes);
                    reserve = reserve.max(kept_free);
                }
            }
        }
        let free = self.consensus.free_bytes();
        disks.extend(free.map(|free| Capacity::of_disk(Resource::Disk, own, free, reserve)));
        disks
    }

    /// Keeps [`Capacities`] up to date, for ever.
    pub(crate) async fn watch_capacities(self: Arc<Self>) {
        let file = self.settings.dir.join(CAPACITY);
        // A history that is absent or damaged starts again.
        let stored = system::read(file).await.unwrap_or_default();
        let mut saved: History = serde_json::from_slice(&stored).unwrap_or_default();
        self.capacities.known.lock().history.resume(saved.clone());
        let mut has_failed = false;
        loop {
            self.capacities.known.lock().memory_bytes = cgroup::available_memory();
            let dir = self.settings.dir.clone();
            let free = spawn_blocking(move || free_on_store_disk(&dir)).await;
            self.capacities.known.lock().store_free = free.ok().flatten();
            let backup = self.read_last_backup().await;
            self.capacities.known.lock().last_backup = backup;
            ticks::next(SAMPLE_INTERVAL).await;
            let history = self.updated_history();
            if history == saved {
                continue;
            }
            let dir = self.settings.dir.clone();
            let json = serde_json::to_vec(&history).unwrap_or_default();
            match spawn_blocking(move || write_atomically(&dir, CAPACITY, &json)).await {
                Ok(Ok(())) => {
                    saved = history;
                    has_failed = false;
                }
                Ok(Err(error)) if !has_failed => {
                    tracing::warn!(%error, "cannot save the resource usage history; retrying");
                    has_failed = true;
                }
                Ok(Err(_)) | Err(_) => {}
            }
        }
    }

    fn updated_history(&self) -> History {
        self.adopt_backup_results();

        let now = system::now();
        let members = self.consensus.members().into_iter();
        let told = members.filter_map(|(id, _)| self.consensus.health(id)?.backup_volume);
        let told: Vec<BackupVolume> = told.collect();
        // A node that is not ready may have an old state, or none.
        let is_due = self.capacities.known.lock().history.is_due(now) && self.readiness().is_ok();
        let sample = is_due.then(|| self.capacities(self.streams.store.status().as_ref()));
        let history = &mut self.capacities.known.lock().history;
        told.into_iter().for_each(|it| history.adopt(it, now));
        if let Some(sample) = sample {
            history.record(now, &sample);
        }
        history.clone()
    }
}

/// The capacities of the replicated state.
fn replicated(router: &Router, max_users: u64) -> Vec<Capacity> {
    let of = |resource, Budget { used, limit }| Capacity::new(resource, used, limit);
    let budgets = super::budgets(router);
    let mut all: Vec<Capacity> = budgets.iter().map(Capacity::of_budget).collect();
    all.push(of(Resource::State, router.state_budget()));
    let users = router.lasting_users() as u64;
    if users > 0 {
        all.push(of(Resource::Offline, router.offline_budget()));
        all.push(Capacity::new(Resource::Users, users, max_users));
    }
    if federation::is_enabled(router) {
        all.push(of(Resource::Routes, router.unreserved_route_budget()));
    }
    let files = uploads(router);
    let quota = files.settings().filter(|it| it.total_bytes < u64::MAX);
    all.extend(quota.map(|it| {
        Capacity::new(
            Resource::Files,
            files.bytes(it.has_bucket),
            total_bytes(router, it),
        )
    }));
    all
}

/// The free bytes of the store's disk, if that is not the disk of the node's directory. It blocks.
fn free_on_store_disk(dir: &Path) -> Option<u64> {
    let store = dir.join(STORE);
    if store.metadata().ok()?.dev() == dir.metadata().ok()?.dev() {
        return None;
    }
    system::free_bytes(&store).ok()
}

const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
