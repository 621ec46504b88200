//! The name and the help text of every metric. The library appends `_total` to counters, and the unit to metrics that
//! have one.

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::Unit;
use xmpp_core::modules::muc::ROOM_LIMITS;
use xmpp_node_api::config::{Clients, Limits};
use xmpp_node_api::version::{COMMIT, NUMBER};

use super::{Metrics, Named, signed, web};
use crate::runtime::FAN_OUT;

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
            "cluster_level": self.level, "Level of the cluster, which rises when all members run newer releases";
            "module_bytes": self.module_bytes, "Bytes that a module stores";
            "module_budget_bytes": self.module_budget_bytes, "Bytes that a module may store";
            "accepted": self.ledger.accepted, "Stanzas committed and applied";
            "delivered": self.ledger.delivered, "Stanzas delivered";
            "bounced": self.ledger.bounced, "Stanzas answered by an error at once";
            "expired": self.ledger.expired, "Stanzas answered by an error after a detach";
            "discarded": self.ledger.discarded, "Errors and results dropped by rule";
            "queued": self.ledger.queued, "Accepted stanzas that wait";
            "unaccounted": self.ledger.unaccounted, "Accepted stanzas without a recorded outcome; anything but 0 is a defect";
            "unauthenticated": self.unauthenticated, "Connections not authenticated yet";
            "streams": self.streams, "Streams bound to a session";
            "refused": self.refused, "Connections and resources refused by a limit";
            "client_refusals": self.client_refusals, "Connections that were kept out, by cause";
            "handshakes": self.handshakes, "Handshakes of components, by outcome";
            "paced": self.paced, "Waits of streams that sent faster than they may, by kind";
            "streams_closed": self.streams_closed, "Streams ended, by condition; none: in order, lost: broken";
            "rejects": self.rejects, "Stanzas refused as they were read, by condition";
            "bridges": self.sessions.bridges, "Bridges by state";
            "bridge_connections": self.sessions.connections, "Streams of a shared bridge";
            "bridges_unconfirmed": self.sessions.unconfirmed, "Bridges that answer no ping";
            "queue_stanzas": self.sessions.queue_stanzas, "Stanzas in all bridges' queues";
            "queue_bytes": self.sessions.queue_bytes, "Bytes in all bridges' queues";
            "longest_queue": self.sessions.longest_queue, "Stanzas in the longest queue";
            "state_bytes": self.state_bytes, "Bytes that wait in all queues, as limits.state_bytes counts them";
            "kept_bytes": self.kept_bytes, "Bytes that all modules store, and of requests of shared bridges; xmpp cluster limits shows the budgets";
            "users": self.users, "Users that administrators have added";
            "temporary_users": self.temporary_users, "Users without a password, who end with their sessions";
            "client_sessions": self.clients, "Sessions of clients, those without a stream included";
            "rooms": self.rooms, "Chat rooms that there are";
            "room_occupants": self.occupants, "Occupants of all chat rooms";
            "offline_stanzas": self.offline_stanzas, "Stanzas that wait for users who are away";
            "batches": self.batches, "Log entries with stanzas applied";
            "batch_stanzas": self.batch_stanzas, "Stanzas in a log entry";
            "batch_bytes": self.batch_bytes, "Bytes of a log entry";
            "ready": self.raft.ready, "1 if stanzas are accepted now";
            "state_differs": self.raft.state_differs, "1 if this node has stopped because its state differs from that of other members";
            "raft_role": self.raft.role, "1 for the role this node has";
            "raft_term": self.raft.term, "Raft term";
            "raft_applied_index": self.raft.applied, "Last log index applied";
            "raft_committed_index": self.raft.committed, "Last log index committed";
            "raft_votes_needed": self.raft.votes_needed, "Votes that a quorum needs";
            "raft_votes_seen": self.raft.votes_seen, "Voters seen now";
            "raft_voters": self.raft.voters, "Voters of the group";
            "raft_leader_changes": self.leader_changes, "Changes of leader seen";
            "raft_log_bytes": self.log_bytes, "Bytes of log entries not purged, in memory and on disk";
            "raft_snapshot_index": self.snapshot_index, "Log index of the last snapshot";
            "peer_reachable": self.raft.peer_reachable, "1 if the member is heard of";
            "reload_failures": self.reload_failures, "Failed reloads of certificates";
        }
        self.web.register(r);
        self.health.register(r);
        r.register_collector(Box::new(self.jitsi.clone()));
        r.register_collector(Box::new(self.directories.clone()));
        r.register_collector(Box::new(self.upload.clone()));
        r.register_collector(Box::new(self.store.clone()));
        r.register_collector(Box::new(self.capacities.clone()));
        r.register(
            "limit",
            "Bounds of the configuration (handshake_timeout in ms); 0: none",
            limit,
        );

        let seconds = || Unit::Seconds;
        r.register_with_unit(
            "accept",
            "From reading stanzas to their being applied",
            seconds(),
            self.accept_seconds.clone(),
        );
        r.register_with_unit(
            "fsync",
            "One fsync of the log",
            seconds(),
            self.fsync_seconds.clone(),
        );

        r.register_with_unit(
            "certificate_expiry",
            "End of the certificate's validity, Unix time",
            seconds(),
            self.certificate_expiry.clone(),
        );
    }
}

/// Limits that are not in `[limits]`: those of clients, and those of a bridge without limits of its own.
fn others(limits: &Limits, clients: &Clients) -> [(&'static str, u64); 11] {
    [
        ("room_fan_out", FAN_OUT as u64),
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
