//! The metrics that say whether members can be relied on: hanging disks, round trips and slowness.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};
use xmpp_node_api::status::{NodeStatus, SlowCause};

use super::labels::{Peer, SlowMember};

type Seconds = Gauge<f64, AtomicU64>;

const CAUSES: [SlowCause; 4] = [
    SlowCause::Disk,
    SlowCause::Link,
    SlowCause::Cpu,
    SlowCause::Store,
];

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct HealthMetrics {
    disk_pending: Seconds,
    disk_hangs: Gauge,
    peer_healthy: Family<Peer, Gauge>,
    peer_round_trip: Family<Peer, Seconds>,
    member_slow: Family<SlowMember, Gauge>,
    round_trip_limit: Seconds,
    heartbeat: Seconds,
}

impl HealthMetrics {
    /// Gives each metric its name and its help text.
    pub(super) fn register(&self, r: &mut Registry) {
        r.register(
            "disk_hangs",
            "1 if a disk write or sync is stalled",
            self.disk_hangs.clone(),
        );
        r.register(
            "peer_healthy",
            "1 if the member is reachable and ready, and its disk is not stalled",
            self.peer_healthy.clone(),
        );
        r.register(
            "member_slow",
            "1 if the member is much slower than a majority for this cause",
            self.member_slow.clone(),
        );
        r.register_with_unit(
            "peer_round_trip",
            "Round-trip time to the member",
            Unit::Seconds,
            self.peer_round_trip.clone(),
        );
        for (name, help, metric) in [
            (
                "disk_pending",
                "Elapsed time of the disk write or sync in progress",
                &self.disk_pending,
            ),
            (
                "round_trip_limit",
                "Maximum round-trip time that the timing configuration supports",
                &self.round_trip_limit,
            ),
            ("heartbeat", "Current heartbeat interval", &self.heartbeat),
        ] {
            r.register_with_unit(name, help, Unit::Seconds, metric.clone());
        }
    }

    /// Sets all metrics of this group.
    pub(super) fn observe(&self, status: &NodeStatus) {
        let of_ms = |ms| Duration::from_millis(ms).as_secs_f64();
        let of_us = |us| Duration::from_micros(us).as_secs_f64();
        let pending = status.disk.and_then(|disk| disk.pending);
        self.disk_pending
            .set(pending.map_or(0.0, |it| of_ms(it.age_ms)));
        self.disk_hangs
            .set(pending.is_some_and(|it| it.hangs).into());
        let timing = status.timing.unwrap_or_default();
        self.round_trip_limit.set(of_us(timing.round_trip_limit_us));
        self.heartbeat.set(of_ms(timing.heartbeat_ms));
        // A removed member must not stay as a series.
        self.peer_healthy.clear();
        self.peer_round_trip.clear();
        for peer in &status.peers {
            let label = Peer {
                peer: peer.name.clone(),
            };
            let healthy = peer.problem().is_none();
            self.peer_healthy.get_or_create(&label).set(healthy.into());
            if let Some(us) = peer.round_trip_us {
                self.peer_round_trip.get_or_create(&label).set(of_us(us));
            }
        }

        self.member_slow.clear();
        for member in &status.latencies {
            for cause in CAUSES {
                let label = SlowMember {
                    member: member.name.clone(),
                    cause: cause.name(),
                };
                let is_slow = member.slow == Some(cause);
                self.member_slow.get_or_create(&label).set(is_slow.into());
            }
        }
    }
}
