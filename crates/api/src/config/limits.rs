//! `[limits]`: bounds on connections, stanzas, queues and the log.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::check::{Range, ValidationError, ranges};
use crate::time::duration_text;

/// The largest value of `limits.max_stanza_bytes`; the frames between nodes are only a little
/// larger.
pub const HIGHEST_STANZA_LIMIT: usize = 1 << 20;

/// Resource limits. Sizes are in bytes. The range of each field is checked at startup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// Maximum size of a stanza, in bytes as sent. Default 262 144; 10 000 (RFC 6120, 13.12) to 1
    /// 048 576. A larger one closes the stream with `policy-violation`. Other servers may send
    /// 512 KiB, unless you lower this value.
    pub max_stanza_bytes: usize,
    /// Maximum nesting depth of XML elements. Default 64; 8 to 256.
    pub max_depth: usize,
    /// Maximum number of concurrent streams of all kinds. The default follows the
    /// [expected number of users](../how-to/capacity.md#expected-users). Default 10 000; 1 to 1
    /// 000 000.
    pub connections: usize,
    /// Maximum number of concurrent streams per IP address. In all limits, an IPv6 /64 network
    /// counts as one address. 0 means three quarters of `connections`, but at least 1 000.
    /// Default 0; 0 to `connections`.
    #[serde(skip_serializing_if = "is_unset")]
    pub connections_per_address: usize,
    /// Maximum number of concurrent authentications, counted separately for bridges and clients.
    /// At the limit, a new client waits, and a new bridge replaces the oldest attempt from the
    /// address with the most attempts. Default 512; 1 to `connections`.
    pub unauthenticated: usize,
    /// Maximum number of unauthenticated connections per IP address, including waiting clients.
    /// Additional connections are closed. 0 means 256 for bridges and no limit for waiting
    /// clients. Default 0; 0 to 1 000 000.
    #[serde(skip_serializing_if = "is_unset")]
    pub unauthenticated_per_address: usize,
    /// Number of failed handshakes per bridge and IP address that triggers a backoff. The backoff
    /// starts at `timing.handshake_backoff` and doubles with each additional failure. Attempts
    /// during the backoff are rejected with `policy-violation`. Default 5; 1 to 1 000.
    pub failed_handshakes: usize,
    /// Maximum number of failed handshakes per IP address, over all bridges. Above it, bridges
    /// that have never authenticated from this address share one attempt per
    /// `timing.handshake_backoff`. At most `failed_handshakes` failures are counted per
    /// bridge. Default 100; 1 to 1 000 000.
    pub failed_handshakes_per_address: usize,
    /// Maximum number of failed handshakes per bridge, over all addresses. Above it, the backoff
    /// for an address starts at its first failure. Addresses without failures are never
    /// delayed. Default 20; 1 to 1 000 000.
    pub failed_handshakes_per_bridge: usize,
    /// Timeout for authenticating a new connection, including the TLS handshake. Time spent in the
    /// node's queues does not count. Default 10s; 100ms to 1m.
    #[serde(with = "duration_text")]
    pub handshake_timeout: Duration,
    /// Maximum number of stanzas queued for one session. The value is read when the cluster is
    /// initialised; `xmpp cluster limits` changes it later. Default 10 000; 1 to 1 000 000.
    /// The sender of a stanza to a full queue gets `resource-constraint`.
    pub session_queue_stanzas: usize,
    /// Maximum number of bytes queued for one session. The value is read when the cluster is
    /// initialised; `xmpp cluster limits` changes it later. Default 16 777 216; 65 536 to 1
    /// 073 741 824, and at least twice `max_stanza_bytes`.
    pub session_queue_bytes: usize,
    /// Maximum number of bytes queued for all sessions together. The value is read when the
    /// cluster is initialised; `xmpp cluster limits` changes it later. The default grows with
    /// the expected number of users. Default 268 435 456; 1 048 576 to 68 719 476 736, and at
    /// least `session_queue_bytes`.
    pub state_bytes: usize,
    /// Maximum number of stanzas per session that are received but not yet accepted. At the limit,
    /// the node stops reading from the socket. Default 256; 1 to 65 536.
    pub session_window_stanzas: usize,
    /// Maximum number of bytes per session that are received but not yet accepted. Default 1 048
    /// 576; 10 000 to 67 108 864, and at least `max_stanza_bytes`.
    pub session_window_bytes: usize,
    /// Log size in bytes that triggers a snapshot. The threshold increases if the snapshot is
    /// large or there are very many users and sessions. Default 8 388 608; 1 048 576 to 17 179
    /// 869 184.
    pub snapshot_log_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_stanza_bytes: 262_144,
            max_depth: 64,
            connections: 10_000,
            connections_per_address: 0,
            unauthenticated: 512,
            unauthenticated_per_address: 0,
            failed_handshakes: 5,
            failed_handshakes_per_address: 100,
            failed_handshakes_per_bridge: 20,
            handshake_timeout: Duration::from_secs(10),
            session_queue_stanzas: 10_000,
            session_queue_bytes: 16 << 20,
            state_bytes: 256 << 20,
            session_window_stanzas: 256,
            session_window_bytes: 1 << 20,
            snapshot_log_bytes: 8 << 20,
        }
    }
}

fn is_unset(limit: &usize) -> bool {
    *limit == 0
}

impl Limits {
    /// Maximum number of concurrent bridge authentications per address, if
    /// `unauthenticated_per_address` is 0.
    pub const BRIDGES_OF_ADDRESS: usize = 256;

    /// Maximum number of streams per address. The default lets all clients of a failed node
    /// reconnect through one proxy, and leaves capacity for other clients.
    #[must_use]
    pub fn connections_of_address(&self) -> usize {
        match self.connections_per_address {
            0 => (self.connections / 4 * 3).max(1_000).min(self.connections),
            set => set,
        }
    }

    /// Every numeric limit with its key, for the metric `xmpp_limit{name=".."}`.
    /// `handshake_timeout` is in milliseconds.
    pub fn entries(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let in_force = Self {
            connections_per_address: self.connections_of_address(),
            ..self.clone()
        };
        in_force
            .ranges()
            .into_iter()
            .map(|range| (range.name, range.value))
    }

    pub(super) fn ranges(&self) -> [Range; 16] {
        let number = |name, value: usize, min, max| Range::number(name, value as u64, min, max);
        let time = Range::time;
        ranges! { self,
            max_stanza_bytes: number(10_000, HIGHEST_STANZA_LIMIT as u64),
            max_depth: number(8, 256),
            connections: number(1, 1_000_000),
            connections_per_address: number(0, 1_000_000),
            unauthenticated: number(1, 1_000_000),
            unauthenticated_per_address: number(0, 1_000_000),
            failed_handshakes: number(1, 1_000),
            failed_handshakes_per_address: number(1, 1_000_000),
            failed_handshakes_per_bridge: number(1, 1_000_000),
            handshake_timeout: time(100, 60_000),
            session_queue_stanzas: number(1, 1_000_000),
            session_queue_bytes: number(65_536, 1 << 30),
            state_bytes: number(1 << 20, 64 << 30),
            session_window_stanzas: number(1, 65_536),
            session_window_bytes: number(10_000, 64 << 20),
            snapshot_log_bytes: number(1 << 20, 16 << 30),
        }
    }

    /// The values that are out of range or conflict with each other.
    #[must_use]
    pub fn validation_errors(&self) -> Vec<ValidationError> {
        let ranges = self
            .ranges()
            .into_iter()
            .filter_map(|range| Some((range.name, range.validation_error()?)));
        let rules = self
            .rules()
            .into_iter()
            .filter(|(_, holds, _)| !holds)
            .map(|(name, _, rule)| (name, rule.to_owned()));
        ranges
            .chain(rules)
            .map(|(name, reason)| ValidationError::new(format!("limits.{name}"), reason))
            .collect()
    }

    /// The rules between fields: the key, whether the rule holds, and its text.
    pub(super) fn rules(&self) -> [(&'static str, bool, &'static str); 5] {
        [
            (
                "connections_per_address",
                self.connections_per_address <= self.connections,
                "must be at most limits.connections",
            ),
            (
                "unauthenticated",
                self.unauthenticated <= self.connections,
                "must be at most limits.connections",
            ),
            (
                "session_queue_bytes",
                self.session_queue_bytes / 2 >= self.max_stanza_bytes,
                "must be at least twice limits.max_stanza_bytes, so that the largest stanza fits in a queue",
            ),
            (
                "state_bytes",
                self.state_bytes >= self.session_queue_bytes,
                "must be at least limits.session_queue_bytes",
            ),
            (
                "session_window_bytes",
                self.session_window_bytes >= self.max_stanza_bytes,
                "must be at least limits.max_stanza_bytes, so that the largest stanza can be \
                 read",
            ),
        ]
    }
}
