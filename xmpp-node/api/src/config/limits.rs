//! `[limits]`: bounds on connections, stanzas, queues and the log.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::check::{Fault, Range, ranges};
use crate::time::duration_text;

/// The largest value of `limits.max_stanza_bytes`; the frames between nodes are only a little larger.
pub const MOST_STANZA_BYTES: usize = 1 << 20;

/// Bounds on everything that grows. Sizes are in bytes; each field's range is enforced at start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// Largest stanza, in bytes as sent. Default 262 144; 10 000 (RFC 6120, 13.12) to 1 048 576.
    /// A larger one ends its stream with `policy-violation`.
    pub max_stanza_bytes: usize,
    /// Deepest nesting of elements. Default 64; 8 to 256.
    pub max_depth: usize,
    /// Streams of all kinds at once. Default 10 000; 1 to 1 000 000.
    pub connections: usize,
    /// Streams from one IP address at once; an IPv6 network of 64 bits counts as one address, here and below. With 0 it is
    /// three quarters of `connections`, but at least 1 000. Default 0; 0 to `connections`.
    // Releases up to 0.2.0 refuse 0, here and in `unauthenticated_per_address`.
    #[serde(skip_serializing_if = "is_unset")]
    pub connections_per_address: usize,
    /// Bridges that authenticate at once, and as many clients. At the limit, a new bridge takes the place of the oldest one of
    /// the address that has the most of them, and a new client waits. Default 512; 1 to `connections`.
    pub unauthenticated: usize,
    /// Connections at once from one IP address that have not authenticated yet; the next ones are closed. Clients that wait
    /// count too. With 0, an address may have 256 such bridges, and any number of its clients may wait. Default 0;
    /// 0 to 1 000 000.
    #[serde(skip_serializing_if = "is_unset")]
    pub unauthenticated_per_address: usize,
    /// Failed handshakes for one bridge from one IP address, after which the address must wait for
    /// `timing.handshake_backoff`, and twice as long after each further failure. An attempt that comes too early gets
    /// `policy-violation`. Default 5; 1 to 1 000.
    pub failed_handshakes: usize,
    /// Failed handshakes from one IP address for all bridges together. After that, the bridges that have never
    /// authenticated from there share one attempt in each `timing.handshake_backoff`. Each bridge counts at most
    /// `failed_handshakes` times, since many can be behind one address. Default 100; 1 to 1 000 000.
    pub failed_handshakes_per_address: usize,
    /// Failed handshakes for one bridge from all addresses together. After that, an address must wait after its first
    /// failure. An address that has not failed never has to wait because of others. Default 20; 1 to 1 000 000.
    pub failed_handshakes_per_bridge: usize,
    /// Time within which a new connection must authenticate, including TLS. The time in the queues of the node does not
    /// count. Default 10s; 100ms to 1m.
    #[serde(with = "duration_text")]
    pub handshake_timeout: Duration,
    /// Stanzas that wait for one session; counts when the cluster is initialised, and `xmpp cluster limits` changes it later. Default 10 000; 1 to 1 000 000. The
    /// sender of a stanza to a full queue gets `resource-constraint`.
    pub session_queue_stanzas: usize,
    /// Bytes that wait for one session; counts when the cluster is initialised, and `xmpp cluster limits` changes it later. Default 16 777 216; 65 536 to 1 073 741 824, and at least twice
    /// `max_stanza_bytes`.
    pub session_queue_bytes: usize,
    /// Bytes that wait for all sessions together; counts when the cluster is initialised, and `xmpp cluster limits` changes it later. Default 268 435 456; 1 048 576 to 68 719 476 736, and at least
    /// `session_queue_bytes`.
    pub state_bytes: usize,
    /// Stanzas of one session that were read but are not accepted yet; then its socket is not read. Default 256;
    /// 1 to 65 536.
    pub session_window_stanzas: usize,
    /// Bytes of one session that were read but are not accepted yet. Default 1 048 576; 10 000 to 67 108 864, and
    /// at least `max_stanza_bytes`.
    pub session_window_bytes: usize,
    /// Bytes of log after which a snapshot is taken; more with a large snapshot or very many users and sessions. Default 8 388 608; 1 048 576 to 17 179 869 184.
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
    /// Bridges from one address that authenticate at once, if `unauthenticated_per_address` is 0.
    pub const BRIDGES_OF_ADDRESS: usize = 256;

    /// The streams that one address may have. Without a setting, all clients of a failed node fit in through one proxy,
    /// and others still find room.
    #[must_use]
    pub fn connections_of_address(&self) -> usize {
        match self.connections_per_address {
            0 => (self.connections / 4 * 3).max(1_000).min(self.connections),
            set => set,
        }
    }

    /// Every numeric limit with its key, for the metric `xmpp_limit{name=".."}`. `handshake_timeout` is in
    /// milliseconds.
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
        let number =
            |name, value: usize, least, most| Range::number(name, value as u64, least, most);
        let time = Range::time;
        ranges! { self,
            max_stanza_bytes: number(10_000, MOST_STANZA_BYTES as u64),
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

    /// The values that are out of bounds, or do not fit together.
    #[must_use]
    pub fn faults(&self) -> Vec<Fault> {
        let ranges = self
            .ranges()
            .into_iter()
            .filter_map(|range| Some((range.name, range.fault()?)));
        let rules = self
            .rules()
            .into_iter()
            .filter(|(_, holds, _)| !holds)
            .map(|(name, _, rule)| (name, rule.to_owned()));
        ranges
            .chain(rules)
            .map(|(name, reason)| Fault::new(format!("limits.{name}"), reason))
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
                "must be at least twice limits.max_stanza_bytes, or a queue could not take one stanza",
            ),
            (
                "state_bytes",
                self.state_bytes >= self.session_queue_bytes,
                "must be at least limits.session_queue_bytes",
            ),
            (
                "session_window_bytes",
                self.session_window_bytes >= self.max_stanza_bytes,
                "must be at least limits.max_stanza_bytes, or a large stanza could not be read",
            ),
        ]
    }
}
