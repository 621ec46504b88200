//! The Raft core of openraft: its settings, and what it reports about leader and members.
//!
//! A node that starts stands for no election, and answers no request for a vote, until a quorum
//! confirms that its id is still a member's. It may have been removed while it was away, or have an
//! old copy of its directory, and must not disturb the cluster then. See
//! [`super::membership_check`].

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use openraft::{Config, ServerState, SnapshotPolicy};
use tokio::time::Instant;
use xmpp_node_api::status::NodeRole;

use super::types::{Member, TypeConfig};
use super::{Consensus, LeaderlessPeriod, Leadership, Timing};

/// The last entries of a snapshot, which the log keeps for members that are a little behind. So
/// many are purged at once.
pub(super) const KEPT_ENTRIES: u64 = 256;

/// Publishes the leader, and keeps a link to each member, as long as the Raft core runs.
pub(super) async fn follow(consensus: Arc<Consensus>) {
    let mut metrics = consensus.raft.server_metrics();
    let mut moved = consensus.member_reports.moved();
    let mut resigned = consensus.resigned.subscribe();
    let mut leaderless_since = None;
    loop {
        let before = *consensus.leadership.borrow();
        let seen = without_contact(&metrics.borrow_watched());
        let (mut now, members) = {
            let now = Leadership {
                leader: seen.current_leader,
                term: seen.vote.leader_id().term,
                role: role(seen.state),
                leaderless_period: before.leaderless_period,
            };
            let members = seen.membership_config.nodes();
            let others = members.filter(|(id, _)| **id != consensus.local.id);
            let reached = |(id, member): (&u64, &Member)| {
                (*id, (member.name.clone(), consensus.address(*id, member)))
            };
            (now, others.map(reached).collect())
        };
        if now.role == NodeRole::Leader && *resigned.borrow_and_update() == Some(now.term) {
            now.leader = None;
            now.role = NodeRole::Follower;
        }
        consensus.peers.set_members(members);
        consensus.matched.set_voters(consensus.voters());
        // This node may now be a follower, or a majority by itself.
        consensus.log.hurry();

        let is_changed = (before.leader, before.term) != (now.leader, now.term);
        if is_changed && before.leader.is_some() {
            leaderless_since = consensus.contact.heard_at();
        }
        if is_changed && now.leader.is_some() {
            consensus.metrics.leader_changes.inc();
            let to = Instant::now();
            now.leaderless_period = leaderless_since
                .take()
                .map(|from| LeaderlessPeriod { from, to });
        }
        consensus
            .leadership
            .send_if_modified(|known| std::mem::replace(known, now) != now);

        let changed = async {
            while without_contact(&metrics.borrow_watched()) == seen {
                metrics.changed().await.ok()?;
            }
            Some(())
        };
        tokio::select! {
            changed = changed => if changed.is_none() {
                return;
            },
            // The senders live as long as this does.
            _ = moved.changed() => {}
            _ = resigned.changed() => {}
        }
    }
}

/// The last contact changes with each append. Reacting to it would sync each deferred entry.
fn without_contact(metrics: &RaftServerMetrics<TypeConfig>) -> RaftServerMetrics<TypeConfig> {
    let mut metrics = metrics.clone();
    metrics.last_leader_contact = None;
    metrics
}

/// openraft's name for a node that shuts down is of no use to others.
const fn role(state: ServerState) -> NodeRole {
    match state {
        ServerState::Leader => NodeRole::Leader,
        ServerState::Follower => NodeRole::Follower,
        ServerState::Candidate => NodeRole::Candidate,
        ServerState::Learner | ServerState::Shutdown => NodeRole::Learner,
    }
}

/// The settings of openraft.
pub(super) fn config(timing: &Timing) -> anyhow::Result<Config> {
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let config = Config {
        // `heartbeat` and `election` keep the time. These only bound how long openraft waits for
        // answers, and for how long a leader without answers takes entries.
        enable_tick: false,
        enable_heartbeat: false,
        enable_elect: false,
        heartbeat_interval: millis(timing.ceiling() / 2),
        election_timeout_min: millis(timing.ceiling() * 3 / 4),
        election_timeout_max: millis(timing.ceiling()),
        // A member that has just answered an append needs no heartbeat.
        heartbeat_min_interval: Some(millis(timing.heartbeat / 2)),
        // A former leader would stand for election at its start, before the membership check.
        enable_leader_restore: Some(false),
        // `compaction` takes snapshots by bytes of log.
        snapshot_policy: SnapshotPolicy::Never,
        max_in_snapshot_log_to_keep: KEPT_ENTRIES,
        purge_batch_size: KEPT_ENTRIES,
        replication_lag_threshold: 5000,
        max_payload_entries: 300,
        install_snapshot_timeout: 60_000,
        ..Config::default()
    };
    Ok(config.validate()?)
}
