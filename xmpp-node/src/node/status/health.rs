//! The parts of the status that say whether members can be relied on: this node's health, its
//! times, and round trips.

use xmpp_node_api::status::{Health, Readiness, TimingStatus};
use xmpp_replication::leader_contact::micros;

use crate::node::Node;

impl Node {
    /// Whether this node can serve.
    pub(crate) fn own_health(&self) -> Health {
        let ready = self.readiness();
        Health {
            ready: Readiness {
                ok: ready.is_ok(),
                reason: ready.err().unwrap_or("ready").to_owned(),
            },
            draining: self.is_draining(),
            departing: self.is_departing(),
            pending: self.consensus.pending_write(),
            store: self.streams.store.status(),
            backup_volume: self.capacities.backup_volume(),
            last_backup: self.capacities.last_backup(),
            backups: self.capacities.backups(),
            floating: self.floating_status(),
            memory_bytes: self.capacities.memory_bytes(),
        }
    }

    pub(super) fn timing(&self) -> TimingStatus {
        let times = self.consensus.times();
        let ms = |time| micros(time) / 1_000;
        let for_all = self.settings.timing.detach_timeout;
        let for_clients = self.settings.clients.detach_timeout;
        TimingStatus {
            heartbeat_ms: ms(times.heartbeat),
            election_min_ms: ms(times.election_min),
            election_max_ms: ms(times.election_max),
            silence_ms: ms(times.silence),
            quorum_grace_ms: ms(times.grace),
            configured_quorum_grace_ms: ms(self.settings.timing.quorum_grace),
            round_trip_limit_us: micros(self.consensus.longest_round_trip()),
            client_detach_timeout_ms: for_clients.filter(|it| *it != for_all).map(ms),
        }
    }

    pub(super) fn round_trip_us(&self, id: u64) -> Option<u64> {
        let round_trip = self.consensus.round_trip(id).map(micros);
        round_trip.filter(|_| self.is_reachable(id))
    }
}
