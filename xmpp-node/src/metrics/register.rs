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
use crate::proposals::FAN_OUT;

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
        r.register(
            "cluster_level",
            "Level of the cluster, which rises when all members run newer releases",
            self.level.clone(),
        );
        let limit = self.limit.clone();
        for (name, value) in limits.entries().chain(others(limits, clients)) {
            limit.get_or_create(&Named { name }).set(signed(value));
        }
        for (name, value) in web::LIMITS.into_iter().chain(ROOM_LIMITS) {
            limit.get_or_create(&Named { name }).set(signed(value));
        }
        r.register(
            "module_bytes",
            "Bytes that a module stores",
            self.module_bytes.clone(),
        );
        r.register(
            "module_budget_bytes",
            "Bytes that a module may store",
            self.module_budget_bytes.clone(),
        );
        self.web.register(r);
        self.health.register(r);
        r.register(
            "limit",
            "Bounds of the configuration (handshake_timeout in ms); 0: none",
            limit,
        );

        r.register(
            "accepted",
            "Stanzas committed and applied",
            self.ledger.accepted.clone(),
        );
        r.register(
            "delivered",
            "Stanzas delivered",
            self.ledger.delivered.clone(),
        );
        r.register(
            "bounced",
            "Stanzas answered by an error at once",
            self.ledger.bounced.clone(),
        );
        r.register(
            "expired",
            "Stanzas answered by an error after a detach",
            self.ledger.expired.clone(),
        );
        r.register(
            "discarded",
            "Errors and results dropped by rule",
            self.ledger.discarded.clone(),
        );
        r.register(
            "queued",
            "Accepted stanzas that wait",
            self.ledger.queued.clone(),
        );
        r.register(
            "unaccounted",
            "Accepted stanzas without a recorded outcome; anything but 0 is a defect",
            self.ledger.unaccounted.clone(),
        );

        r.register(
            "unauthenticated",
            "Connections not authenticated yet",
            self.unauthenticated.clone(),
        );
        r.register(
            "streams",
            "Streams bound to a session",
            self.streams.clone(),
        );
        r.register(
            "refused",
            "Connections and resources refused by a limit",
            self.refused.clone(),
        );
        r.register(
            "client_refusals",
            "Connections that were kept out, by cause",
            self.client_refusals.clone(),
        );
        r.register(
            "handshakes",
            "Handshakes of components, by outcome",
            self.handshakes.clone(),
        );
        r.register(
            "paced",
            "Waits of streams that sent faster than they may, by kind",
            self.paced.clone(),
        );
        r.register(
            "streams_closed",
            "Streams ended, by condition; none: in order, lost: broken",
            self.streams_closed.clone(),
        );
        r.register(
            "rejects",
            "Stanzas refused as they were read, by condition",
            self.rejects.clone(),
        );
        r.register("bridges", "Bridges by state", self.sessions.bridges.clone());
        r.register(
            "bridge_connections",
            "Streams of a shared bridge",
            self.sessions.connections.clone(),
        );
        r.register(
            "bridges_unconfirmed",
            "Bridges that answer no ping",
            self.sessions.unconfirmed.clone(),
        );
        r.register(
            "queue_stanzas",
            "Stanzas in all bridges' queues",
            self.sessions.queue_stanzas.clone(),
        );
        r.register(
            "queue_bytes",
            "Bytes in all bridges' queues",
            self.sessions.queue_bytes.clone(),
        );
        r.register(
            "longest_queue",
            "Stanzas in the longest queue",
            self.sessions.longest_queue.clone(),
        );
        r.register(
            "state_bytes",
            "Bytes that wait in all queues, as limits.state_bytes counts them",
            self.state_bytes.clone(),
        );
        r.register(
            "kept_bytes",
            "Bytes that all modules store, and of requests of shared bridges; xmpp cluster limits shows the budgets",
            self.kept_bytes.clone(),
        );
        r.register(
            "users",
            "Users that administrators have added",
            self.users.clone(),
        );
        r.register(
            "temporary_users",
            "Users without a password, who end with their sessions",
            self.temporary_users.clone(),
        );
        r.register(
            "client_sessions",
            "Sessions of clients, those without a stream included",
            self.clients.clone(),
        );
        r.register("rooms", "Chat rooms that there are", self.rooms.clone());
        r.register(
            "room_occupants",
            "Occupants of all chat rooms",
            self.occupants.clone(),
        );
        r.register(
            "offline_stanzas",
            "Stanzas that wait for users who are away",
            self.offline_stanzas.clone(),
        );

        let seconds = || Unit::Seconds;
        r.register_with_unit(
            "accept",
            "From reading stanzas to their being applied",
            seconds(),
            self.accept_seconds.clone(),
        );
        r.register(
            "batches",
            "Log entries with stanzas applied",
            self.batches.clone(),
        );
        r.register(
            "batch_stanzas",
            "Stanzas in a log entry",
            self.batch_stanzas.clone(),
        );
        r.register(
            "batch_bytes",
            "Bytes of a log entry",
            self.batch_bytes.clone(),
        );
        r.register_with_unit(
            "fsync",
            "One fsync of the log",
            seconds(),
            self.fsync_seconds.clone(),
        );

        r.register(
            "ready",
            "1 if stanzas are accepted now",
            self.raft.ready.clone(),
        );
        r.register(
            "state_differs",
            "1 if this node has stopped because its state differs from that of other members",
            self.raft.state_differs.clone(),
        );
        r.register(
            "raft_role",
            "1 for the role this node has",
            self.raft.role.clone(),
        );
        r.register("raft_term", "Raft term", self.raft.term.clone());
        r.register(
            "raft_applied_index",
            "Last log index applied",
            self.raft.applied.clone(),
        );
        r.register(
            "raft_committed_index",
            "Last log index committed",
            self.raft.committed.clone(),
        );
        r.register(
            "raft_votes_needed",
            "Votes that a quorum needs",
            self.raft.votes_needed.clone(),
        );
        r.register(
            "raft_votes_seen",
            "Voters seen now",
            self.raft.votes_seen.clone(),
        );
        r.register(
            "raft_voters",
            "Voters of the group",
            self.raft.voters.clone(),
        );
        r.register(
            "raft_leader_changes",
            "Changes of leader seen",
            self.leader_changes.clone(),
        );
        r.register(
            "raft_log_bytes",
            "Bytes of log entries not purged, in memory and on disk",
            self.log_bytes.clone(),
        );
        r.register(
            "raft_snapshot_index",
            "Log index of the last snapshot",
            self.snapshot_index.clone(),
        );
        r.register(
            "peer_reachable",
            "1 if the member is heard of",
            self.raft.peer_reachable.clone(),
        );

        r.register(
            "reload_failures",
            "Failed reloads of certificates",
            self.reload_failures.clone(),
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
