//! All metrics of a node, as OpenMetrics text with the prefix `xmpp_`.
//!
//! Labels have few values: conditions, roles, names of limits, of members, and of shared bridges.
//! No address is a label. Values that are also in the status are taken from it by
//! [`Metrics::observe`], so the two cannot differ. The others are counted where they occur.

mod acme;
pub mod api;
pub mod approvals;
mod backups;
mod capacity;
mod clocks;
mod domains;
mod federation;
mod health;
mod jitsi;
mod labels;
mod push;
mod register;
pub mod store;
mod syncs;
pub mod upload;
pub mod web;
pub mod webhooks;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use prometheus_client::registry::Registry;
use xmpp_core::stream::server::Dropped;
use xmpp_node_api::config::{Clients, Limits};
use xmpp_node_api::status::{ClientRefusalCause, Ledger, MemberRole, NodeRole, NodeStatus};
use xmpp_protocol::error::StanzaCondition;

use self::clocks::ClockMetrics;
use self::domains::DomainMetrics;
use self::federation::FederationMetrics;
use self::health::HealthMetrics;
use self::jitsi::JitsiMetrics;
use self::web::WebMetrics;
use labels::{
    BRIDGE_STATES, BridgeLabel, CauseLabel, Certificate, Condition, KindLabel, OutcomeLabel, Peer,
    RoleLabel, StateLabel,
};
pub use labels::{Outcome, Paced, StreamEnd};
pub use syncs::Syncs;

/// Content type of [`Metrics::encode`].
pub const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// All metrics of a node. Each field may be set from any thread.
#[derive(Debug)]
pub struct Metrics {
    registry: Registry,

    /// Connections that have not authenticated yet.
    pub unauthenticated: Gauge,
    /// Streams that are bound to a session.
    pub streams: Gauge,
    /// Connections that a limit refused, or closed to make room, and further resources that users
    /// did not get; by the limit's name.
    pub refused: Family<Named, Counter>,
    /// Connections that were kept out, by cause.
    client_refusals: Family<CauseLabel, Counter>,
    /// Handshakes of components.
    handshakes: Family<OutcomeLabel, Counter>,
    /// How often streams had to wait since they sent faster than they may.
    paced: Family<KindLabel, Counter>,
    streams_closed: Family<Condition, Counter>,
    rejects: Family<Condition, Counter>,
    remote_dropped: Family<CauseLabel, Counter>,

    accept_seconds: Histogram,
    batches: Counter,
    batch_stanzas: Histogram,
    batch_bytes: Histogram,
    fsync_seconds: Histogram,
    syncs: Syncs,

    /// Bytes that the process has allocated and not freed.
    pub allocated_bytes: Gauge,
    /// Bytes of log entries that are not purged, in memory and on disk.
    pub log_bytes: Gauge,
    /// Log index of the last snapshot.
    pub snapshot_index: Gauge,
    /// Seconds of CPU time for which the last snapshot held the serving thread.
    pub snapshot_pause: Gauge<f64, AtomicU64>,
    /// Bytes that wait in all queues, as `limits.state_bytes` counts them.
    pub state_bytes: Gauge,
    /// Bytes that all modules store.
    pub kept_bytes: Gauge,
    limit: Family<Named, Gauge>,
    module_bytes: Family<Named, Gauge>,
    module_budget_bytes: Family<Named, Gauge>,
    /// Users that administrators have added.
    pub users: Gauge,
    /// Temporary users.
    pub temporary_users: Gauge,
    /// Sessions of clients, with or without a stream.
    pub clients: Gauge,
    /// Chat rooms.
    pub rooms: Gauge,
    /// Occupants of all chat rooms.
    pub occupants: Gauge,
    /// Stanzas that wait for users who are away.
    pub offline_stanzas: Gauge,
    /// Messages that were only archived, because an offline queue was full.
    pub offline_skipped: Counter,
    pubsub_events: Counter,
    pubsub_dropped: Family<CauseLabel, Counter>,
    /// Changes of leader that this node has seen.
    pub leader_changes: Counter,
    /// How often this node has found its snapshot or its log damaged or missing.
    pub damaged_files: Counter,

    level: Gauge,
    ledger: LedgerMetrics,
    raft: RaftMetrics,
    health: HealthMetrics,
    clocks: ClockMetrics,
    capacities: capacity::CapacityMetrics,
    backups: backups::BackupMetrics,
    jitsi: JitsiMetrics,
    federation: FederationMetrics,
    acme: acme::AcmeMetrics,
    push: push::PushMetrics,
    /// Questions to approval hooks.
    pub approvals: approvals::ApprovalMetrics,
    /// Deliveries to webhooks.
    pub webhooks: webhooks::WebhookMetrics,
    domains: DomainMetrics,
    /// Requests of applications.
    pub api: api::ApiMetrics,
    /// Uploads and downloads.
    pub upload: upload::UploadMetrics,
    /// The store.
    pub store: store::StoreMetrics,
    sessions: SessionMetrics,
    reload_failures: Counter,
    certificate_expiry: Family<Certificate, Gauge>,
    certificate_lifetime: Family<Certificate, Gauge>,
    /// The pages for people.
    pub web: WebMetrics,
}

/// Label `name`: a limit of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct Named {
    /// The limit's key.
    pub name: &'static str,
}

#[derive(Debug, Default)]
struct LedgerMetrics {
    accepted: Counter,
    delivered: Counter,
    bounced: Counter,
    expired: Counter,
    discarded: Counter,
    queued: Gauge,
    unaccounted: Gauge,
}

#[derive(Debug, Default)]
struct RaftMetrics {
    ready: Gauge,
    state_differs: Gauge,
    role: Family<RoleLabel, Gauge>,
    term: Gauge,
    applied: Gauge,
    committed: Gauge,
    votes_needed: Gauge,
    votes_seen: Gauge,
    voters: Gauge,
    peer_reachable: Family<Peer, Gauge>,
}

#[derive(Debug, Default)]
struct SessionMetrics {
    bridges: Family<StateLabel, Gauge>,
    connections: Family<BridgeLabel, Gauge>,
    unconfirmed: Gauge,
    queue_stanzas: Gauge,
    queue_bytes: Gauge,
    longest_queue: Gauge,
}

impl Metrics {
    /// Declares every metric, and sets `xmpp_limit` from the configuration.
    pub fn new(limits: &Limits, clients: &Clients) -> Self {
        let mut metrics = Self {
            registry: Registry::with_prefix("xmpp"),
            unauthenticated: Gauge::default(),
            streams: Gauge::default(),
            refused: Family::default(),
            client_refusals: Family::default(),
            handshakes: Family::default(),
            paced: Family::default(),
            streams_closed: Family::default(),
            rejects: Family::default(),
            remote_dropped: Family::default(),
            // 0.25 ms to 4 s: a commit takes about 1 ms, an election some hundred.
            accept_seconds: Histogram::new(exponential_buckets(0.000_25, 2.0, 15)),
            batches: Counter::default(),
            batch_stanzas: Histogram::new(exponential_buckets(1.0, 2.0, 12)),
            batch_bytes: Histogram::new(exponential_buckets(256.0, 4.0, 9)),
            // 50 us (a good SSD) to 1.6 s (a disk that endangers elections).
            fsync_seconds: Histogram::new(exponential_buckets(0.000_05, 2.0, 16)),
            syncs: Syncs::default(),
            allocated_bytes: Gauge::default(),
            log_bytes: Gauge::default(),
            snapshot_index: Gauge::default(),
            snapshot_pause: Gauge::default(),
            state_bytes: Gauge::default(),
            kept_bytes: Gauge::default(),
            limit: Family::default(),
            module_bytes: Family::default(),
            module_budget_bytes: Family::default(),
            users: Gauge::default(),
            temporary_users: Gauge::default(),
            clients: Gauge::default(),
            rooms: Gauge::default(),
            occupants: Gauge::default(),
            offline_stanzas: Gauge::default(),
            offline_skipped: Counter::default(),
            pubsub_events: Counter::default(),
            pubsub_dropped: Family::default(),
            leader_changes: Counter::default(),
            damaged_files: Counter::default(),
            level: Gauge::default(),
            ledger: LedgerMetrics::default(),
            raft: RaftMetrics::default(),
            health: HealthMetrics::default(),
            clocks: ClockMetrics::default(),
            capacities: capacity::CapacityMetrics::default(),
            backups: backups::BackupMetrics::default(),
            jitsi: JitsiMetrics::default(),
            federation: FederationMetrics::default(),
            acme: acme::AcmeMetrics::default(),
            approvals: approvals::ApprovalMetrics::default(),
            push: push::PushMetrics::default(),
            webhooks: webhooks::WebhookMetrics::default(),
            domains: DomainMetrics::default(),
            api: api::ApiMetrics::default(),
            upload: upload::UploadMetrics::default(),
            store: store::StoreMetrics::default(),
            sessions: SessionMetrics::default(),
            reload_failures: Counter::default(),
            certificate_expiry: Family::default(),
            certificate_lifetime: Family::default(),
            web: WebMetrics::default(),
        };
        metrics.register(limits, clients);
        metrics.begin();
        metrics
    }

    /// Sets counters to 0 whose labels are known. If a counter appeared only with its first event,
    /// Prometheus would see no increase.
    fn begin(&self) {
        for name in LIMITS {
            drop(self.refused.get_or_create(&Named { name }));
        }
        for outcome in [Outcome::Proved, Outcome::Failed, Outcome::Throttled] {
            drop(self.handshakes.get_or_create(&outcome.label()));
        }
        for kind in [
            Paced::Bridge,
            Paced::Client,
            Paced::Room,
            Paced::Flood,
            Paced::Work,
        ] {
            drop(self.paced.get_or_create(&kind.label()));
        }
        for cause in Dropped::ALL.map(Dropped::as_str) {
            drop(self.remote_dropped.get_or_create(&CauseLabel { cause }));
        }
    }

    /// Sets all metrics whose values are in the status.
    pub fn observe(&self, status: &NodeStatus) {
        self.observe_ledger(&status.ledger);
        self.observe_group(status);
        self.health.observe(status);
        self.clocks.observe(status);
        self.store.observe(status);
        self.capacities.observe(&status.capacities);
        self.backups.observe(status.backups);
        self.jitsi.observe(status.jitsi.as_ref());
        self.federation.observe(status.federation.as_deref());
        self.acme.observe(status.acme.as_ref());
        self.push.observe(status.push.as_ref());
        self.approvals.observe(&status.approvals);
        self.webhooks.observe(&status.webhooks);
        self.domains.observe(&status.domains);
        self.observe_sessions(status);
        let level = status.level.as_ref().map_or(0, |level| level.current);
        self.level.set(level.into());
        for (certificate, known) in [
            ("component", &status.certificate),
            ("peer", &status.peer_certificate),
        ] {
            let seconds = signed(known.not_after.unix_ms() / 1_000);
            self.certificate_expiry
                .get_or_create(&Certificate { certificate })
                .set(seconds);
            if let Some(seconds) = known.lifetime_seconds {
                self.certificate_lifetime
                    .get_or_create(&Certificate { certificate })
                    .set(signed(seconds));
            }
        }
    }

    /// Sets the ledger.
    pub fn observe_ledger(&self, ledger: &Ledger) {
        let set = |counter: &Counter, value| counter.inner().store(value, Ordering::Relaxed);
        set(&self.ledger.accepted, ledger.accepted);
        set(&self.ledger.delivered, ledger.delivered);
        set(&self.ledger.bounced, ledger.bounced);
        set(&self.ledger.expired, ledger.expired);
        set(&self.ledger.discarded, ledger.discarded);
        self.ledger.queued.set(signed(ledger.queued));
        self.ledger.unaccounted.set(ledger.unaccounted);
    }

    /// Sets how often a reload of certificates failed since the start.
    pub fn observe_reload_failures(&self, failures: u64) {
        self.reload_failures
            .inner()
            .store(failures, Ordering::Relaxed);
    }

    /// Notes a handshake.
    pub fn handshake(&self, outcome: Outcome) {
        self.handshakes.get_or_create(&outcome.label()).inc();
    }

    /// Notes that a connection lost its place among the unauthenticated to another address.
    pub fn displaced(&self) {
        let name = "unauthenticated";
        self.refused.get_or_create(&Named { name }).inc();
    }

    /// Notes that a connection was kept out.
    pub fn client_refused(&self, cause: ClientRefusalCause) {
        let cause = cause.as_str();
        self.client_refusals
            .get_or_create(&CauseLabel { cause })
            .inc();
    }

    /// Notes that a client got no session because of the limit `name`.
    pub fn refused_resource(&self, name: &'static str) {
        self.refused.get_or_create(&Named { name }).inc();
    }

    /// Notes that a stream sent faster than it may, and must wait.
    pub fn paced(&self, kind: Paced) {
        self.paced.get_or_create(&kind.label()).inc();
    }

    /// Notes one fsync of the log.
    pub fn observe_fsync(&self, took: Duration) {
        self.fsync_seconds.observe(took.as_secs_f64());
        self.syncs.note(took);
    }

    /// The last fsyncs of the log.
    pub const fn syncs(&self) -> &Syncs {
        &self.syncs
    }

    /// Notes the end of a stream.
    pub fn stream_closed(&self, end: StreamEnd) {
        self.streams_closed.get_or_create(&end.label()).inc();
    }

    /// Notes a stanza that is answered with an error as soon as it is read.
    pub fn rejected(&self, condition: StanzaCondition) {
        let condition = condition.as_str();
        self.rejects.get_or_create(&Condition { condition }).inc();
    }

    /// Notes that a stream between servers has not passed something on.
    pub fn remote_dropped(&self, cause: Dropped) {
        let cause = cause.as_str();
        self.remote_dropped
            .get_or_create(&CauseLabel { cause })
            .inc();
    }

    /// Shows the cluster's counters of publish-subscribe events.
    pub fn show_pubsub(&self, router: &xmpp_core::router::Router) {
        let set = |counter: &Counter, value| {
            let shown = counter.inner();
            shown.store(value, Ordering::Relaxed);
        };

        let counters = xmpp_core::modules::pubsub::events::counters(router);
        set(&self.pubsub_events, counters.queued);
        for (cause, count) in counters.dropped() {
            let counter = self.pubsub_dropped.get_or_create(&CauseLabel { cause });
            set(&counter, count);
        }
    }

    /// Notes how long stanzas that were read together took to be applied.
    pub fn accepted(&self, took: Duration) {
        self.accept_seconds.observe(took.as_secs_f64());
    }

    /// Notes one log entry with stanzas that was applied.
    pub fn observe_batch(&self, stanzas: u64, bytes: usize) {
        self.batches.inc();
        self.batch_stanzas.observe(stanzas as f64);
        self.batch_bytes.observe(bytes as f64);
    }

    /// All metrics as text, of the type [`CONTENT_TYPE`].
    pub fn encode(&self) -> String {
        let mut text = String::new();
        // Writing to a string fails only if a metric refuses to encode itself, and these do not.
        match encode(&mut text, &self.registry) {
            Ok(()) => text,
            Err(_) => "# EOF\n".to_owned(),
        }
    }

    fn observe_group(&self, status: &NodeStatus) {
        let raft = &self.raft;
        raft.ready.set(i64::from(status.ready.ok));
        raft.state_differs
            .set(i64::from(status.divergence.is_some()));
        for (role, name) in ROLES {
            let is = i64::from(role == status.role);
            raft.role.get_or_create(&RoleLabel { role: name }).set(is);
        }
        raft.term.set(signed(status.term));
        raft.applied.set(signed(status.applied));
        raft.committed.set(signed(status.committed));
        raft.votes_needed.set(i64::from(status.votes_needed));
        raft.votes_seen.set(i64::from(status.votes_seen));
        let own = usize::from(matches!(
            status.role,
            NodeRole::Leader | NodeRole::Follower | NodeRole::Candidate
        ));
        let voters = status
            .peers
            .iter()
            .filter(|peer| peer.role == MemberRole::Voter)
            .count();
        raft.voters.set(signed((voters + own) as u64));
        // A removed member must not stay as a series.
        raft.peer_reachable.clear();
        for peer in &status.peers {
            let label = Peer {
                peer: peer.name.clone(),
            };
            raft.peer_reachable
                .get_or_create(&label)
                .set(i64::from(peer.reachable));
        }
    }

    fn observe_sessions(&self, status: &NodeStatus) {
        let sessions = &self.sessions;
        let count = |state| {
            status
                .bridges
                .iter()
                .filter(|bridge| bridge.state == state)
                .count()
        };
        for (state, name) in BRIDGE_STATES {
            let label = StateLabel { state: name };
            sessions
                .bridges
                .get_or_create(&label)
                .set(signed(count(state) as u64));
        }
        // A bridge that is no longer shared must not stay as a series.
        sessions.connections.clear();
        for bridge in status.bridges.iter().filter(|bridge| bridge.shared) {
            let attached = bridge.connections.iter();
            let attached = attached.filter(|connection| connection.attached.is_some());
            let bridge = bridge.name.clone();
            sessions
                .connections
                .get_or_create(&BridgeLabel { bridge })
                .set(signed(attached.count() as u64));
        }
        let unconfirmed = status
            .bridges
            .iter()
            .filter(|bridge| bridge.unconfirmed)
            .count();
        sessions.unconfirmed.set(signed(unconfirmed as u64));
        let queues = || status.bridges.iter().map(|bridge| bridge.queue);
        sessions
            .queue_stanzas
            .set(signed(queues().map(|queue| queue.stanzas).sum()));
        sessions
            .queue_bytes
            .set(signed(queues().map(|queue| queue.bytes).sum()));
        sessions.longest_queue.set(signed(
            queues().map(|queue| queue.stanzas).max().unwrap_or(0),
        ));
    }
}

fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// The limits that may refuse a connection, see [`xmpp_base::runtime::admission`], or a session.
const LIMITS: [&str; 6] = [
    "connections",
    "connections_per_address",
    "unauthenticated",
    "unauthenticated_per_address",
    "resources",
    "anonymous_users",
];

const ROLES: [(NodeRole, &str); 5] = [
    (NodeRole::Leader, "leader"),
    (NodeRole::Follower, "follower"),
    (NodeRole::Candidate, "candidate"),
    (NodeRole::Learner, "learner"),
    (NodeRole::Uninitialized, "uninitialized"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_and_unaccounted_are_there_before_anything_happened() {
        let text = Metrics::new(&Limits::default(), &Clients::default()).encode();
        for line in [
            "xmpp_limit{name=\"max_stanza_bytes\"} 262144",
            "xmpp_limit{name=\"handshake_timeout\"} 10000",
            "xmpp_unaccounted 0",
            "xmpp_accepted_total 0",
            "xmpp_fsync_seconds_count 0",
            "xmpp_refused_total{name=\"connections\"} 0",
            "xmpp_handshakes_total{outcome=\"throttled\"} 0",
            "xmpp_limit{name=\"resources\"} 16",
            "xmpp_limit{name=\"users\"} 10000",
            "xmpp_limit{name=\"client_stanzas_per_second\"} 0",
            "xmpp_limit{name=\"bridge_queue_bytes\"} 16777216",
            "xmpp_refused_total{name=\"resources\"} 0",
            "xmpp_paced_total{kind=\"bridge\"} 0",
            "xmpp_paced_total{kind=\"client\"} 0",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in\n{text}");
        }
        assert!(text.ends_with("# EOF\n"));
    }
}
