//! `[timing]`: timeouts, and those of `[clients]`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Clients;
use super::check::{Range, ranges};
use crate::time::duration_text;

/// Timeouts. Their ranges and the constraints between them are checked at startup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Timing {
    /// How long a disconnected session keeps its queue. After this timeout, the senders of queued
    /// stanzas receive errors. Default 30s; 1s to 1h, and at least `quorum_grace`. XEP-0198
    /// announces it as `max`. `[clients]` can override it for clients. If neither section sets
    /// this key, the timeout is 10m for chat clients, and for all clients after a node
    /// failure, except that it is always 60s in Jitsi's domains.
    #[serde(with = "duration_text")]
    pub detach_timeout: Duration,
    /// How long a node without a quorum keeps its streams before it closes them, and how long a
    /// silent node keeps its sessions. Default 5s; 500ms to 10m, and at least four times
    /// `election_max`, so that no ordinary election closes a stream.
    #[serde(with = "duration_text")]
    pub quorum_grace: Duration,
    /// Interval of the leader's heartbeats. Default 50ms; 10ms to 5s. Disk write latency must be
    /// well below this interval. While a quorum responds, the interval is doubled if `silence`
    /// and `election_max` are at least six times as long.
    #[serde(with = "duration_text")]
    pub heartbeat: Duration,
    /// Minimum election timeout: the time without a heartbeat before a follower starts an
    /// election. Default 150ms; 50ms to 30s, and at least twice `heartbeat`.
    #[serde(with = "duration_text")]
    pub election_min: Duration,
    /// Maximum election timeout. Default 300ms; 100ms to 1m, and
    /// above `election_min`. Failover from an unresponsive leader takes up to twice as long.
    #[serde(with = "duration_text")]
    pub election_max: Duration,
    /// Time without messages after which a node is considered silent, and after which an isolated
    /// node stops writing. Default 300ms; 100ms to 1m, and at least three times `heartbeat`. A
    /// silent node loses its outgoing routes and shared bridges. It keeps its other sessions for
    /// the longer of this time and `quorum_grace`.
    #[serde(with = "duration_text")]
    pub silence: Duration,
    /// Time within which a component must respond to its first ping. Otherwise it is marked
    /// `unconfirmed`. Default 10s; 1s to 10m.
    #[serde(with = "duration_text")]
    pub barrier_timeout: Duration,
    /// Idle time after which the node pings a component or client. The response must arrive within
    /// 10 s. Default 30s; 5s to 1h. XEP-0478 announces it as `idle-seconds`. `[clients]` can
    /// override it for clients.
    #[serde(with = "duration_text")]
    pub idle_timeout: Duration,
    /// Initial backoff for a bridge after too many failed handshakes; see
    /// `limits.failed_handshakes`. Default 1s; 100ms to 1m.
    #[serde(with = "duration_text")]
    pub handshake_backoff: Duration,
    /// Maximum backoff after failed handshakes. Default 30s; 100ms to 1h, and at least
    /// `handshake_backoff`.
    #[serde(with = "duration_text")]
    pub handshake_backoff_max: Duration,
    /// Maximum duration of a graceful shutdown, from the signal to the exit of the process.
    /// Default 10s; 1s to 10m.
    #[serde(with = "duration_text")]
    pub stop_timeout: Duration,
    /// Delay before the leader raises the cluster to the highest level that all members support.
    /// After that, members cannot be downgraded. `"0ms"` disables this; use `xmpp cluster
    /// level raise` instead. Default 12h; 0ms to 720h.
    #[serde(with = "duration_text", skip_serializing_if = "is_usual_raise")]
    pub raise_level_after: Duration,
}

/// The client timeouts. Values omitted from `[clients]` default to those in `[timing]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientTiming {
    /// Idle time after which the node pings a client.
    pub idle: Duration,
    /// How long a client may be idle before the node sends TCP keepalive probes.
    pub keepalive: Duration,
    /// How long a client may be silent, although it is probed, before TCP gives it up.
    pub keepalive_timeout: Duration,
    /// Resumption timeout for a client that does not request a specific timeout.
    pub detach: Duration,
    /// Maximum resumption timeout that a client can request.
    pub detach_max: Duration,
}

impl Clients {
    /// The timeouts of clients.
    #[must_use]
    pub fn timing(&self, usual: &Timing) -> ClientTiming {
        let detach = self.detach_timeout.unwrap_or(usual.detach_timeout);
        // A phone that may be silent for long must not be woken by TCP either.
        let derived = self.idle_timeout.map_or(DEFAULT_KEEPALIVE, |idle| idle / 2);
        ClientTiming {
            idle: self.idle_timeout.unwrap_or(usual.idle_timeout),
            keepalive: self
                .keepalive
                .unwrap_or_else(|| derived.min(MAX_DEFAULT_KEEPALIVE)),
            keepalive_timeout: 2 * self.keepalive.unwrap_or(derived).min(MAX_KEEPALIVE),
            detach,
            detach_max: self.detach_timeout_max.unwrap_or(detach),
        }
    }

    /// The ranges of the keys that are given.
    pub(super) fn ranges(&self) -> impl Iterator<Item = Range> {
        let range = |(name, value, min, max): (_, Option<Duration>, _, Duration)| {
            let max = u64::try_from(max.as_millis()).unwrap_or(u64::MAX);
            Some(Range::time(name, value?, min, max))
        };
        [
            ("idle_timeout", self.idle_timeout, 5_000, DAY),
            ("keepalive", self.keepalive, 1_000, MAX_KEEPALIVE),
            ("detach_timeout", self.detach_timeout, 1_000, DAY),
            ("detach_timeout_max", self.detach_timeout_max, 1_000, DAY),
        ]
        .into_iter()
        .filter_map(range)
    }

    /// The rules between fields: the key, whether the rule holds, and its text.
    pub(super) fn rules(&self, usual: &Timing) -> [(&'static str, bool, &'static str); 2] {
        let timing = self.timing(usual);
        [
            (
                "detach_timeout",
                self.detach_timeout.is_none() || timing.detach >= usual.quorum_grace,
                "must be at least timing.quorum_grace, so that clients can reconnect before their sessions expire",
            ),
            (
                "detach_timeout_max",
                timing.detach_max >= timing.detach,
                "must be at least clients.detach_timeout, the default resumption timeout",
            ),
        ]
    }
}

const DAY: Duration = Duration::from_secs(86_400);
/// `clients.keepalive`, if neither it nor `clients.idle_timeout` is given.
const DEFAULT_KEEPALIVE: Duration = Duration::from_secs(15);
/// Azure's load balancer forgets a connection after four minutes, and AWS's after 350 s.
const MAX_DEFAULT_KEEPALIVE: Duration = Duration::from_secs(180);
/// Maximum keepalive time, equal to the operating system's default.
const MAX_KEEPALIVE: Duration = Duration::from_secs(7_200);
/// The default of `raise_level_after`.
const DEFAULT_RAISE_DELAY: Duration = Duration::from_secs(12 * 3_600);

fn is_usual_raise(value: &Duration) -> bool {
    *value == DEFAULT_RAISE_DELAY
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            detach_timeout: Duration::from_secs(30),
            quorum_grace: Duration::from_secs(5),
            heartbeat: Duration::from_millis(50),
            election_min: Duration::from_millis(150),
            election_max: Duration::from_millis(300),
            silence: Duration::from_millis(300),
            barrier_timeout: Duration::from_secs(10),
            idle_timeout: Duration::from_secs(30),
            handshake_backoff: Duration::from_secs(1),
            handshake_backoff_max: Duration::from_secs(30),
            stop_timeout: Duration::from_secs(10),
            raise_level_after: DEFAULT_RAISE_DELAY,
        }
    }
}

impl Timing {
    pub(super) fn ranges(&self) -> [Range; 12] {
        let time = Range::time;
        ranges! { self,
            detach_timeout: time(1_000, 3_600_000),
            quorum_grace: time(500, 600_000),
            heartbeat: time(10, 5_000),
            election_min: time(50, 30_000),
            election_max: time(100, 60_000),
            silence: time(100, 60_000),
            barrier_timeout: time(1_000, 600_000),
            idle_timeout: time(5_000, 3_600_000),
            handshake_backoff: time(100, 60_000),
            handshake_backoff_max: time(100, 3_600_000),
            stop_timeout: time(1_000, 600_000),
            raise_level_after: time(0, 2_592_000_000),
        }
    }

    /// The rules between fields: the key, whether the rule holds, and its text.
    pub(super) fn rules(&self) -> [(&'static str, bool, &'static str); 6] {
        [
            (
                "election_min",
                self.election_min / 2 >= self.heartbeat,
                "must be at least twice timing.heartbeat; otherwise one late heartbeat starts an \
                 election",
            ),
            (
                "election_max",
                self.election_max > self.election_min,
                "must be greater than timing.election_min, so that election timeouts can be randomized",
            ),
            (
                "silence",
                self.silence / 3 >= self.heartbeat,
                "must be at least three times timing.heartbeat",
            ),
            (
                "quorum_grace",
                self.quorum_grace / 4 >= self.election_max,
                "must be at least four times timing.election_max; otherwise an election would \
                 close streams",
            ),
            (
                "handshake_backoff_max",
                self.handshake_backoff_max >= self.handshake_backoff,
                "must be at least timing.handshake_backoff",
            ),
            (
                "detach_timeout",
                self.detach_timeout >= self.quorum_grace,
                "must be at least timing.quorum_grace, so that recipients can reconnect before their stanzas expire",
            ),
        ]
    }
}
