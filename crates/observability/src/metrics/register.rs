//! The name and the help text of every metric. The library appends `_total` to counters, and the
//! unit to metrics that have one.

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Unit;
use xmpp_core::modules::muc::ROOM_LIMITS;
use xmpp_node_api::config::{Clients, Limits};
use xmpp_node_api::version::{COMMIT, NUMBER};

use super::{Metrics, Named, signed, web};
use xmpp_base::runtime::MAX_FAN_OUT;

/// Registers the metrics of a table with rows `"name": metric, "help text";`.
macro_rules! register {
    ($registry:ident, $($name:literal: $metric:expr, $help:literal;)*) => {
        $($registry.register($name, $help, $metric.clone());)*
    };
}

impl Metrics {
    /// Shows the limits and budgets of the replicated state, which overrule the configuration.
    pub fn show_quotas(&self, router: &xmpp_core::router::Router) {
        let set = |family: &Family<Named, Gauge>, name, value| {
            family.get_or_create(&Named { name }).set(signed(value))
        };
        let limits = router.limits();
        for (name, value) in [
            ("session_queue_stanzas", limits.queue_stanzas.into()),
            ("bridge_queue_stanzas", limits.queue_stanzas.into()),
            ("session_queue_bytes", limits.queue_bytes),
            ("bridge_queue_bytes", limits.queue_bytes),
        ] {
            set(&self.limit, name, value);
        }
        set(&self.limit, "state_bytes", limits.state_bytes);
        for (module, budget) in router.budgets() {
            set(&self.module_bytes, module, budget.used);
            set(&self.module_budget_bytes, module, budget.limit);
        }
    }

    /// Sets a value of `xmpp_limit` that changes while the node runs.
    pub fn show_limit(&self, name: &'static str, value: u64) {
        self.limit.get_or_create(&Named { name }).set(signed(value));
    }

    /// Gives every metric its name and its help text.
    pub(super) fn register(&mut self, limits: &Limits, clients: &Clients) {
        let r = &mut self.registry;
        r.register(
            "build",
            "Version of the program, and the commit it was built from",
            Info::new([("version", NUMBER), ("commit", COMMIT)]),
        );
        let limit = self.limit.clone();
        for (name, value) in limits.entries().chain(others(limits, clients)) {
            limit.get_or_create(&Named { name }).set(signed(value));
        }
        for (name, value) in web::LIMITS.into_iter().chain(ROOM_LIMITS) {
            limit.get_or_create(&Named { name }).set(signed(value));
        }
        register! { r,
            "cluster_level": self.level, "Feature level of the cluster, which can increase after all members are upgraded";
            "module_bytes": self.module_bytes, "Bytes stored by a module";
            "module_budget_bytes": self.module_budget_bytes, "Storage budget of a module in bytes";
            "accepted": self.ledger.accepted, "Stanzas committed and applied";
            "delivered": self.ledger.delivered, "Stanzas delivered";
            "bounced": self.ledger.bounced, "Stanzas bounced immediately with an error";
            "expired": self.ledger.expired, "Stanzas bounced with an error after the recipient disconnected";
            "discarded": self.ledger.discarded, "Undeliverable error and result stanzas that were dropped";
            "queued": self.ledger.queued, "Accepted stanzas awaiting delivery";
            "unaccounted": self.ledger.unaccounted, "Accepted stanzas without a recorded outcome; a nonzero value indicates a bug";
            "unauthenticated": self.unauthenticated, "Connections not authenticated yet";
            "streams": self.streams, "Streams bound to a session";
            "refused": self.refused, "Connections and resource bindings rejected by a limit";
            "client_refusals": self.client_refusals, "Rejected connections, by cause";
            "handshakes": self.handshakes, "Component handshakes, by outcome";
            "paced": self.paced, "Times that a rate limit delayed a stream, by kind";
            "streams_closed": self.streams_closed, "Closed streams, by error condition (none: clean close, lost: connection lost)";
            "rejects": self.rejects, "Stanzas rejected on receipt, by error condition";
            "remote_dropped": self.remote_dropped, "What streams between servers have dropped without an error for its sender, by cause";
            "bridges": self.sessions.bridges, "Bridges by state";
            "bridge_connections": self.sessions.connections, "Streams of a shared bridge";
            "bridges_unconfirmed": self.sessions.unconfirmed, "Bridges that do not respond to pings";
            "queue_stanzas": self.sessions.queue_stanzas, "Stanzas in all bridges' queues";
            "queue_bytes": self.sessions.queue_bytes, "Bytes in all bridges' queues";
            "longest_queue": self.sessions.longest_queue, "Stanzas in the longest queue";
            "allocated_bytes": self.allocated_bytes, "Bytes that the process has allocated and not freed";
            "state_bytes": self.state_bytes, "Bytes in all queues, counted towards limits.state_bytes";
            "kept_bytes": self.kept_bytes, "Bytes stored by all modules, plus pending requests \
                 to or from shared bridges; run `xmpp cluster limits` to see the budgets";
            "users": self.users, "Users that administrators have added";
            "temporary_users": self.temporary_users, "Anonymous users, who have no password and exist only during their sessions";
            "client_sessions": self.clients, "Client sessions, including disconnected sessions that can be resumed";
            "rooms": self.rooms, "Number of chat rooms";
            "room_occupants": self.occupants, "Occupants of all chat rooms";
            "offline_stanzas": self.offline_stanzas, "Stanzas queued for offline users";
            "offline_skipped": self.offline_skipped, "Messages that were archived but not queued, because an offline queue was full";
            "pubsub_events": self.pubsub_events, "Events that publish-subscribe services have queued for subscribers";
            "pubsub_dropped": self.pubsub_dropped, "Publish-subscribe events that have not reached a subscriber, by cause";
            "batches": self.batches, "Applied log entries that contain stanzas";
            "batch_stanzas": self.batch_stanzas, "Stanzas per log entry";
            "batch_bytes": self.batch_bytes, "Size of a log entry in bytes";
            "ready": self.raft.ready, "1 if the node is ready to accept stanzas";
            "state_differs": self.raft.state_differs, "1 if this node has stopped because its state differs from that of other members";
            "raft_role": self.raft.role, "1 for this node's current Raft role";
            "raft_term": self.raft.term, "Raft term";
            "raft_applied_index": self.raft.applied, "Last log index applied";
            "raft_committed_index": self.raft.committed, "Last log index committed";
            "raft_votes_needed": self.raft.votes_needed, "Votes required for a quorum";
            "raft_votes_seen": self.raft.votes_seen, "Voters that are currently reachable";
            "raft_voters": self.raft.voters, "Voters in the cluster";
            "raft_leader_changes": self.leader_changes, "Leader changes observed by this node";
            "damaged_files": self.damaged_files, "Times that the snapshot or the log was found \
                damaged or missing";
            "raft_log_bytes": self.log_bytes, "Bytes of log entries that have not been purged yet, in memory and on disk";
            "raft_snapshot_index": self.snapshot_index, "Log index of the last snapshot";
            "peer_reachable": self.raft.peer_reachable, "1 if the member is reachable";
            "reload_failures": self.reload_failures, "Failed certificate reloads";
        }
        self.web.register(r);
        self.health.register(r);
        self.clocks.register(r);
        r.register_collector(Box::new(self.jitsi.clone()));
        r.register_collector(Box::new(self.federation.clone()));
        r.register_collector(Box::new(self.acme.clone()));
        r.register_collector(Box::new(self.approvals.clone()));
        r.register_collector(Box::new(self.push.clone()));
        r.register_collector(Box::new(self.webhooks.clone()));
        r.register_collector(Box::new(self.domains.clone()));
        r.register_collector(Box::new(self.api.clone()));
        r.register_collector(Box::new(self.upload.clone()));
        r.register_collector(Box::new(self.store.clone()));
        r.register_collector(Box::new(self.capacities.clone()));
        r.register_collector(Box::new(self.backups.clone()));
        r.register(
            "limit",
            "Configured limits (handshake_timeout in ms); 0 means unlimited",
            limit,
        );

        let seconds = || Unit::Seconds;
        r.register_with_unit(
            "accept",
            "Latency from reading a stanza to applying it",
            seconds(),
            self.accept_seconds.clone(),
        );
        r.register_with_unit(
            "fsync",
            "Duration of an fsync of the log",
            seconds(),
            self.fsync_seconds.clone(),
        );
        r.register_with_unit(
            "raft_snapshot_pause",
            "CPU time for which the last snapshot paused the node",
            seconds(),
            self.snapshot_pause.clone(),
        );

        r.register_with_unit(
            "certificate_expiry",
            "Expiry time of the certificate, as a Unix timestamp",
            seconds(),
            self.certificate_expiry.clone(),
        );
        r.register_with_unit(
            "certificate_lifetime",
            "Length of the certificate's period of validity",
            seconds(),
            self.certificate_lifetime.clone(),
        );
    }
}

/// Limits that are not in `[limits]`: those of clients, and those of a bridge without limits of its
/// own.
fn others(limits: &Limits, clients: &Clients) -> [(&'static str, u64); 11] {
    [
        ("room_fan_out", MAX_FAN_OUT as u64),
        ("resources", clients.resources.into()),
        ("users", clients.users.into()),
        ("anonymous_users", clients.anonymous_users.into()),
        (
            "anonymous_per_address",
            clients.anonymous_of_address().into(),
        ),
        (
            "client_stanzas_per_second",
            clients.stanzas_per_second.unwrap_or(0).into(),
        ),
        (
            "client_bytes_per_second",
            clients.bytes_per_second.unwrap_or(0),
        ),
        ("bridge_stanzas_per_second", 0),
        ("bridge_bytes_per_second", 0),
        ("bridge_queue_stanzas", limits.session_queue_stanzas as u64),
        ("bridge_queue_bytes", limits.session_queue_bytes as u64),
    ]
}
