//! The replicated log. The Raft algorithm is openraft's, whose types stay inside this folder.
//!
//! In reading order:
//! - [`types`]: the types that openraft is instantiated with: entry, member, vote.
//! - [`raft`]: the settings of openraft, and what it reports about leader and members.
//! - [`encoding`]: an entry as bytes, in the log file and between nodes; [`wire_types`]: the other
//!   values of Raft.
//! - [`log`]: the log on disk; [`snapshot`]: the snapshot file; [`compaction`]: when a snapshot is
//!   taken.
//! - [`scrubbing`]: how erased text leaves both; [`trash`]: how their space is freed.
//! - [`damage`], [`files`]: how a running node verifies and repairs both.
//! - [`state_machine`]: the router as openraft's state machine.
//! - [`rpc`], [`network`], [`service`], [`snapshot_transfer`]: the messages between nodes, and both
//!   of their ends.
//! - [`forward`] and [`batching`]: the path of a command into the log, at its node and at the
//!   leader. [`window`]: how many bytes are on that path.
//! - [`pacing`], [`matched`]: which members get an entry at once, and which ones a little later.
//! - [`read_index`]: how a node makes sure that its state is up to date.
//! - [`times`]: the timeouts in force; [`heartbeat`] and [`election`]: the clocks of Raft.
//! - [`failover`]: an election as soon as the leader's connections close.
//! - [`progress`]: whether commands get applied; [`check_quorum`]: what a leader does if they
//!   cannot.
//! - [`latency`]: how a slow member is noticed; [`handover`]: when a leader makes way for a better
//!   one.
//! - [`timers`], [`failure_detector`]: decisions that the leader makes by its clock and its links.
//! - [`lagging`]: what the leader keeps of its log for a slow member.
//! - [`members`], [`joining`], [`change`], [`joint`]: changes of membership.
//! - [`levels`]: the builds of the members, and which rules are in force.
//! - [`member_reports`], [`membership_check`], [`address_change`]: the reports by which an old copy
//!   of a directory is noticed and a member is found at its new address.
//! - [`runs`]: what a node keeps of its own starts.
//! - [`comparison`], [`divergence`], [`rescue`]: members compare their states, one that differs
//!   stops, and its stanzas are saved.
//! - [`disk`], [`underway`]: how a disk that hangs is noticed; [`health`]: members tell each other
//!   whether they can serve.
//! - [`survivors`], [`recovery`]: a cluster that goes on with one member, or begins from a backup.
//!
//! # Why openraft
//! A node hands leadership over before it stops, and a node that was cut off must not depose the
//! leader when it comes back. So we need leadership transfer and pre-vote. openraft has both from
//! version 0.10 on. Version 0.9 has neither, and it draws the election timeout once for each
//! process, so two nodes could split the votes for ever. The crate `raft` has had no release since
//! 2023, and leaves storage, network and scheduling to its user.
//!
//! What is on disk and between nodes does not depend on its version, see [`wire_types`]. But even a
//! patch release may change its behaviour. To update it:
//! 1. Read the release notes of every version in between, and adapt [`raft`], [`network`],
//!    [`election`], [`wire_types`], [`state_machine`] and `log::storage`.
//! 2. Run the tests of [`log`], among which is openraft's own suite for storage, those of the
//!    cluster, and 100 seeds of the simulation.
//! 3. Make sure that the new build opens a data directory of the old one, and that nodes of both
//!    form one cluster.
//! 4. Run `make bench-failover` and compare the gaps.

pub mod change;
pub mod encoding;
pub mod handover;
pub mod health;
pub mod joining;
pub mod log;
pub mod members;
pub mod membership_check;
pub mod rescue;
pub mod snapshot;
pub mod state_machine;
pub mod types;

mod address_change;
mod advice;
mod batch_linger;
mod batching;
mod check_quorum;
mod clock;
mod compaction;
mod comparison;
mod damage;
mod disk;
mod divergence;
mod election;
mod error;
mod failover;
mod failure_detector;
mod files;
mod forward;
mod heartbeat;
mod joint;
mod lagging;
mod latency;
mod levels;
mod matched;
mod member_reports;
mod network;
mod pacing;
mod progress;
mod raft;
mod read_index;
pub mod recovery;
mod rpc;
mod runs;
mod scrubbing;
mod service;
#[cfg(feature = "simulation")]
mod simulated;
mod snapshot_transfer;
mod survivors;
mod timers;
mod times;
mod trash;
mod underway;
mod window;
mod wire_types;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures::future::BoxFuture;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::{Mutex, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use xmpp_base::security::sealing::{self, SealingKey};
use xmpp_base::{info, warn};
use xmpp_node_api::status::NodeRole;
use xmpp_observability::metrics::Metrics;

use crate::applied_state::AppliedState;
use crate::leader_contact::LeaderContact;
use crate::peer::{Peers, Service};
use crate::proposals::Proposals;
use batching::Proposer;
pub use damage::is_damage;
pub use error::ConsensusError;
use lagging::Lagging;
use log::{LogOptions, LogReader, SegmentLog};
use matched::Matched;
use member_reports::MemberReports;
use membership_check::Participation;
use network::Network;
pub use progress::ServiceState;
use runs::Runs;
use snapshot::SnapshotStore;
pub use state_machine::StateMachine;
pub use times::Times;
use types::{Member, Raft};

/// Identity and address of this node.
#[derive(Debug, Clone)]
pub struct Local {
    /// Random, on its volume.
    pub id: u64,
    /// Configured.
    pub name: String,
    /// `host:port` of its peer port, as others reach it.
    pub advertise: String,
    /// The port at which it serves clients, or else bridges.
    pub served_port: u16,
}

/// Times and bounds of consensus, as they are configured. [`Times`] are those in force.
#[derive(Debug, Clone, Copy)]
pub struct Timing {
    /// The time between two heartbeats of the leader.
    pub heartbeat: Duration,
    /// The shortest election timeout.
    pub election_min: Duration,
    /// The longest; also the leader's lease.
    pub election_max: Duration,
    /// How long a session without a stream is kept.
    pub detach_timeout: Duration,
    /// A node that was silent for so long counts as gone.
    pub silence: Duration,
    /// How long a node that is not ready keeps its streams.
    pub quorum_grace: Duration,
    /// Bytes of log after which a snapshot is taken.
    pub snapshot_log_bytes: u64,
    /// How long all members must have supported a higher level before the level rises; 0: it does
    /// not rise by itself.
    pub raise_level_after: Duration,
}

#[cfg(test)]
impl Timing {
    /// The default configuration.
    fn usual() -> Self {
        let usual = xmpp_node_api::config::Timing::default();
        Self {
            heartbeat: usual.heartbeat,
            election_min: usual.election_min,
            election_max: usual.election_max,
            detach_timeout: Duration::ZERO,
            silence: usual.silence,
            quorum_grace: usual.quorum_grace,
            snapshot_log_bytes: 0,
            raise_level_after: usual.raise_level_after,
        }
    }
}

/// The leader, as this node knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leadership {
    /// The leader's id.
    pub leader: Option<u64>,
    /// The term.
    pub term: u64,
    /// The role of this node.
    pub role: NodeRole,
    /// The last change of leader. A receiver may miss the time without a leader, but not this.
    pub leaderless_period: Option<LeaderlessPeriod>,
}

/// The time between two leaders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderlessPeriod {
    /// The last contact with the former leader. At rest, it may have led until its next heartbeat
    /// was due.
    pub from: Instant,
    /// When this node learned of the next leader.
    pub to: Instant,
}

/// This node's part in the group. See the module documentation.
pub struct Consensus {
    /// Identity and address of this node.
    pub local: Local,
    timing: Timing,
    raft: Raft<StateMachine>,
    log: LogReader,
    peers: Peers,
    applied: Arc<AppliedState>,
    proposals: Arc<Proposals>,
    contact: Arc<LeaderContact>,
    sealing: Arc<ArcSwapOption<SealingKey>>,
    proposer: Proposer,
    clocks: parking_lot::Mutex<clock::Clocks>,
    matched: Arc<Matched>,
    lagging: Lagging,
    compaction: compaction::Compaction,
    receiver: snapshot_transfer::Receiver,
    leadership: watch::Sender<Leadership>,
    metrics: Arc<Metrics>,
    builds: levels::Builds,
    member_reports: MemberReports,
    reports: health::Reports,
    space: disk::Space,
    /// A random number of this process.
    process: u64,
    started: Instant,
    part: watch::Sender<Participation>,
    runs: Runs,
    unknown_peers: membership_check::UnknownPeers,
    /// See [`Parts::is_joint_start`].
    is_joint_start: bool,
    /// What the last membership check has waited for.
    awaited: parking_lot::Mutex<Option<membership_check::WaitReason>>,
    comparison: comparison::Comparison,
    /// See [`change`].
    changing: Mutex<()>,
    change_hooks: OnceLock<Weak<dyn change::ChangeHooks>>,
    /// See [`heartbeat`].
    rests: AtomicBool,
    election: Arc<election::Election>,
    /// The last term in which this node stepped down.
    resigned: watch::Sender<Option<u64>>,
    progress: progress::Progress,
    latencies: parking_lot::Mutex<latency::Latencies>,
    handover: parking_lot::Mutex<handover::Memory>,
}

impl std::fmt::Debug for Consensus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Consensus")
            .field("local", &self.local)
            .finish_non_exhaustive()
    }
}

/// The parts of the node that consensus works with.
#[derive(Debug)]
pub struct Parts {
    /// The applied state.
    pub applied: Arc<AppliedState>,
    /// The commands that this node proposes.
    pub proposals: Arc<Proposals>,
    /// The last contact with the leader.
    pub contact: Arc<LeaderContact>,
    /// The sealing key, once known.
    pub sealing: Arc<ArcSwapOption<SealingKey>>,
    /// Metrics.
    pub metrics: Arc<Metrics>,
    /// The volume belongs to a cluster, so it must have a log. If the log is missing, so is the
    /// last vote, and the node could vote twice in a term.
    pub member: bool,
    /// All members are being started, possibly with volumes of different ages.
    pub is_joint_start: bool,
}

impl Consensus {
    /// Opens log and snapshots in `dir` and builds the Raft core, which does nothing before
    /// [`Self::run`].
    ///
    /// # Errors
    /// If log or snapshot are damaged, or the settings make no sense.
    pub fn open(
        local: Local,
        timing: Timing,
        dir: &Path,
        peers: Peers,
        parts: Parts,
    ) -> BoxFuture<'_, anyhow::Result<Arc<Self>>> {
        Box::pin(Self::build(local, timing, dir, peers, parts))
    }

    async fn build(
        local: Local,
        timing: Timing,
        dir: &Path,
        peers: Peers,
        parts: Parts,
    ) -> anyhow::Result<Arc<Self>> {
        let Parts {
            applied,
            proposals,
            contact,
            sealing,
            metrics,
            member,
            is_joint_start,
        } = parts;

        let sync_metrics = Arc::clone(&metrics);
        let log = SegmentLog::open(
            &dir.join("log"),
            LogOptions {
                must_exist: member,
                synced: Arc::new(move |took| sync_metrics.observe_fsync(took)),
                ..LogOptions::default()
            },
        )?;
        info!(recovery = ?log.recovery(), "log");
        let reader = log.reader();
        applied.guard().set_log(reader.clone());

        let snapshots = Arc::new(SnapshotStore::open(&dir.join("snapshots"))?);
        snapshots.load()?;
        snapshots.require_covering(reader.purged())?;
        let samples = Arc::new(comparison::Samples::open(dir, Arc::clone(&applied)));
        let state_machine = StateMachine::open(
            Arc::clone(&samples),
            Arc::clone(&applied),
            Arc::clone(&proposals),
            Arc::clone(&snapshots),
        )?;

        let part = watch::Sender::new(Participation::Nothing);
        let lagging = Lagging::new(
            reader.clone(),
            Arc::clone(&snapshots),
            timing.snapshot_log_bytes,
        );
        let matched = Arc::default();
        let election = Arc::default();
        let network = Network {
            peers: peers.clone(),
            part: part.subscribe(),
            log: reader.clone(),
            lagging: lagging.clone(),
            matched: Arc::clone(&matched),
            election: Arc::clone(&election),
            applied: Arc::clone(&applied),
            heartbeat: timing.heartbeat,
        };
        let raft = Raft::build(
            local.id,
            Arc::new(raft::config(&timing)?),
            network,
            log,
            state_machine,
        )
        .await?;

        let receiver = snapshot_transfer::Receiver::new(snapshots);
        let leadership = watch::Sender::new(Leadership {
            leader: None,
            term: 0,
            role: NodeRole::Learner,
            leaderless_period: None,
        });
        let process = u64::from_le_bytes(sealing::random()?);
        let runs = Runs::open(dir, local.id);
        runs.begin(peers.local().run, process)?;
        let comparison = comparison::Comparison::open(dir, local.id, samples);

        Ok(Arc::new(Self {
            local,
            timing,
            raft,
            log: reader,
            peers,
            applied,
            proposals,
            contact,
            sealing,
            proposer: Proposer::default(),
            clocks: clock::Clocks::default().into(),
            matched,
            lagging,
            compaction: compaction::Compaction::default(),
            receiver,
            leadership,
            metrics,
            builds: levels::Builds::default(),
            member_reports: MemberReports::open(dir),
            reports: health::Reports::default(),
            space: disk::Space::open(dir),
            process,
            started: Instant::now(),
            part,
            runs,
            unknown_peers: membership_check::UnknownPeers::default(),
            is_joint_start,
            awaited: parking_lot::Mutex::default(),
            comparison,
            changing: Mutex::new(()),
            change_hooks: OnceLock::new(),
            rests: AtomicBool::new(false),
            election,
            resigned: watch::Sender::new(None),
            progress: progress::Progress::default(),
            latencies: parking_lot::Mutex::default(),
            handover: parking_lot::Mutex::default(),
        }))
    }

    /// Starts the Raft core and the tasks around it, which end when `stop` is cancelled.
    pub fn run(self: &Arc<Self>, tasks: &TaskTracker, stop: &CancellationToken) {
        self.raft.run();

        let spawn = |task: BoxFuture<'static, ()>| {
            let stop = stop.clone();
            tasks.spawn(async move {
                stop.run_until_cancelled(task).await;
            });
        };
        let this = || Arc::clone(self);
        spawn(Box::pin(raft::follow(this())));
        spawn(Box::pin(heartbeat::run(this())));
        spawn(Box::pin(election::run(this())));
        spawn(Box::pin(check_quorum::run(this())));
        spawn(Box::pin(read_index::run(this())));
        spawn(Box::pin(forward::run(this())));
        spawn(Box::pin(timers::run(this())));
        spawn(Box::pin(failover::run(this())));
        spawn(Box::pin(compaction::run(this())));
        spawn(Box::pin(scrubbing::run(this())));
        spawn(Box::pin(damage::run(this())));
        spawn(Box::pin(joint::run(this())));
        spawn(Box::pin(levels::run(this())));
        spawn(Box::pin(address_change::run(this())));
        spawn(Box::pin(disk::run(this())));
        spawn(Box::pin(health::run(this())));

        let proposing = this();
        spawn(Box::pin(async move {
            let pipeline = || proposing.times().pipeline();
            proposing
                .proposer
                .run(&proposing.raft, || proposing.stamp(), pipeline)
                .await
        }));
    }

    /// The service that answers this node's peers.
    pub fn service(self: &Arc<Self>) -> Arc<dyn Service> {
        Arc::new(service::Answers(Arc::clone(self)))
    }

    /// Stops the Raft core.
    pub async fn shutdown(&self) {
        let _ = self.raft.shutdown().await;
        if let Err(error) = self.member_reports.save() {
            warn!(%error, "cannot save the reports from other members");
        }
    }

    /// Completes when the node must end: the Raft core has failed.
    pub async fn failed(&self) -> String {
        // This channel closes with the core and rarely changes. Watching the metrics, which have
        // the cause, would wake this task several times for each entry.
        let mut votes = self.raft.watch_vote_progress();
        while votes.changed().await.is_ok() {}
        match &self.raft.metrics().borrow_watched().running_state {
            Err(fatal) => fatal.to_string(),
            Ok(()) => "the Raft core stopped".to_owned(),
        }
    }

    /// The leader, and its changes.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    /// The leader's id.
    pub fn leader(&self) -> Option<u64> {
        self.leadership.borrow().leader
    }

    /// The term.
    pub fn term(&self) -> u64 {
        self.leadership.borrow().term
    }

    /// All members with their ids, in order.
    pub fn members(&self) -> Vec<(u64, Member)> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        metrics
            .membership_config
            .nodes()
            .map(|(id, member)| (*id, member.clone()))
            .collect()
    }

    /// Ids of the voters.
    pub fn voters(&self) -> BTreeSet<u64> {
        self.raft
            .server_metrics()
            .borrow_watched()
            .membership_config
            .voter_ids()
            .collect()
    }

    /// The leader's name and address.
    pub fn leader_member(&self) -> Option<Member> {
        let leader = self.leader()?;
        let member = self.members().into_iter().find(|(id, _)| *id == leader)?.1;
        Some(Member {
            peer: self.address(leader, &member),
            ..member
        })
    }

    /// Index of the last entry known to be committed.
    pub fn committed(&self) -> u64 {
        self.raft
            .data_metrics()
            .borrow_watched()
            .cluster_committed
            .map_or(0, |log_id| log_id.index)
    }

    /// Log index of the last snapshot, 0 before the first.
    pub fn snapshot_index(&self) -> u64 {
        self.raft
            .data_metrics()
            .borrow_watched()
            .snapshot
            .map_or(0, |log_id| log_id.index)
    }

    /// Bytes of the last snapshot.
    pub fn snapshot_bytes(&self) -> u64 {
        self.receiver.store().len()
    }

    /// Bytes of log kept in memory.
    pub fn log_bytes(&self) -> u64 {
        self.log.bytes_in_memory()
    }
}
