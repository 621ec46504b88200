//! Disaster recovery: starts a cluster from one copy of the state, either a backup or the data of a
//! single survivor.
//!
//! In both cases the node writes one file, a snapshot with this node as the only member. At the
//! next start the snapshot replaces the log, so a crash leaves either the former state or the new
//! one.
//!
//! The first index of the new cluster is far above all that the former cluster can have reached. So
//! log entries, roster versions and digests of the two clusters cannot be confused.
//!
//! A cluster that is recovered from a survivor keeps its id, and shuts out the lost members until
//! they discard their data. A cluster that is restored from a backup has a new id.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::ensure;
use openraft::RaftLogReader as _;
use openraft::type_config::alias::StoredMembershipOf;
use xmpp_base::{info, system};
use xmpp_core::router::Router;

use super::Local;
use super::divergence::Record;
use super::log::{self, LogOptions, SegmentLog};
use super::member_reports::MemberReports;
use super::runs::Runs;
use super::snapshot::SnapshotStore;
use super::state_machine::run_blocking;
use super::types::{LogId, Member, Membership, Payload, SnapshotMeta, TypeConfig};
use crate::poison::{Guard, supervision};

/// The gap between the last known index of the former cluster and the first of the new one: more
/// than a cluster writes in years. Numbers in JSON are exact for two million such gaps.
const INDEX_GAP: u64 = 1 << 32;
/// Entries that are read from the log at a time.
const READ_ENTRIES: u64 = 1024;

/// Makes a new cluster of a node whose directory `dir` has no log entries. `applied` is the last
/// entry that the state contains.
///
/// # Errors
/// The snapshot cannot be written.
pub async fn restore(
    dir: &Path,
    local: &Local,
    cluster: &str,
    mut router: Router,
    applied: u64,
) -> anyhow::Result<()> {
    // The log is empty, so its first term is still to come.
    let last = LogId::new_term_index(0, applied.saturating_add(INDEX_GAP));
    router.restore(cluster, last.index, system::now().unix_ms());
    write(dir, local, last, router).await
}

/// Makes this node the only member of its cluster. The node keeps its whole log, also entries that
/// it did not know to be committed: the others may have accepted them. `led` says whether this node
/// was the last leader, and `unknown_peers` are further members that its log does not know.
/// `prepare` can change the state before it is written.
///
/// # Errors
/// The directory is in use, damaged or incomplete, or the snapshot cannot be written.
pub async fn recover<T>(
    dir: &Path,
    local: &Local,
    led: bool,
    unknown_peers: Vec<u64>,
    prepare: impl FnOnce(&mut Router) -> T,
) -> anyhow::Result<T> {
    #[cfg(feature = "simulation")]
    super::simulated::log_closed().await;

    let options = LogOptions {
        must_exist: true,
        ..LogOptions::default()
    };
    let log = SegmentLog::open(&dir.join("log"), options)?;
    let store = SnapshotStore::open(&dir.join("snapshots"))?;
    let (mut router, mut last, mut members) = match store.load()? {
        Some((meta, data)) => (
            Router::read_snapshot(&mut data.reader())?,
            meta.last_log_id,
            meta.last_membership.membership().clone(),
        ),
        None => (Router::new(), None, Membership::default()),
    };

    let mut reader = log.reader();
    store.require_covering(reader.purged())?;

    let guard = Guard::open(dir)?;
    loop {
        let next = last.map_or(0, |last| last.index + 1);
        let entries = reader
            .try_get_log_entries(next..next + READ_ENTRIES)
            .await?;
        if entries.is_empty() {
            break;
        }
        for (entry, expected) in entries.into_iter().zip(next..) {
            ensure!(
                entry.log_id.index == expected,
                "the Raft log is missing entry {expected}"
            );
            match &entry.payload {
                Payload::Normal(batch) => guard
                    .apply(&mut router, (expected, &batch.0), &mut Vec::new(), &mut ())
                    .unwrap_or_else(|fault| supervision::halt(&fault))?,
                Payload::Membership(now) => members = now.clone(),
                Payload::Blank => {}
            }
            last = Some(entry.log_id);
        }
    }

    let last = last.max(log.reader().last_log_id());
    let Some(last) = last.filter(|_| !router.cluster().is_empty()) else {
        anyhow::bail!("this node has no data to recover");
    };
    drop(log);
    #[cfg(feature = "simulation")]
    super::simulated::log_closed().await;

    let first = LogId::new(
        *last.committed_leader_id(),
        last.index.saturating_add(INDEX_GAP),
    );
    let members: Vec<u64> = members
        .nodes()
        .map(|(id, _)| *id)
        .chain(unknown_peers)
        .collect();
    router.recover(local.id, led, members, first.index, system::now().unix_ms());
    info!(
        last = last.index,
        first = first.index,
        "recovering the cluster with this node as its only member"
    );

    let prepared = prepare(&mut router);
    write(dir, local, first, router).await?;
    Record::delete(dir)?;
    Runs::open(dir, local.id).acquit()?;
    Ok(prepared)
}

/// The ids of the voters and all known addresses of members, from the directory of a node that
/// cannot apply its log.
pub fn stored_members(dir: &Path) -> anyhow::Result<(BTreeSet<u64>, BTreeSet<String>)> {
    let log = log::read(&dir.join("log"))?;
    let store = SnapshotStore::at(&dir.join("snapshots"));
    let snapshot = store.load()?;
    store.require_covering(log.purged)?;

    let mut members = snapshot
        .map(|(meta, _)| meta.last_membership.membership().clone())
        .unwrap_or_default();
    for entry in log.entries {
        if let Payload::Membership(now) = entry.payload {
            members = now;
        }
    }
    let reports = MemberReports::open(dir);
    let reported = members
        .nodes()
        .filter_map(|(id, _)| Some(reports.of(*id)?.address));
    let addresses = members
        .nodes()
        .map(|(_, it)| it.peer.clone())
        .chain(reported);
    Ok((members.voter_ids().collect(), addresses.collect()))
}

async fn write(dir: &Path, local: &Local, last: LogId, router: Router) -> anyhow::Result<()> {
    let member = Member {
        name: local.name.clone(),
        peer: local.advertise.clone(),
    };
    let nodes = BTreeMap::from([(local.id, member)]);
    let membership = Membership::new(vec![BTreeSet::from([local.id])], nodes)?;
    let meta = SnapshotMeta {
        last_log_id: Some(last),
        last_membership: StoredMembershipOf::<TypeConfig>::new(Some(last), membership),
    };
    let dir = dir.join("snapshots");
    run_blocking(move || {
        let store = SnapshotStore::open(&dir)?;
        store.save(&meta, |out| router.write_snapshot(out))?;
        Ok(())
    })
    .await?;
    Ok(())
}
