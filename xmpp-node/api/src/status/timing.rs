//! The times of a node, which follow the round trips between the members.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{NodeStatus, PeerStatus};

/// The effective timeouts: the configured values, increased if round-trip times require it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimingStatus {
    /// Between two heartbeats, in milliseconds.
    pub heartbeat_ms: u64,
    /// The shortest election timeout, in milliseconds.
    pub election_min_ms: u64,
    /// The longest election timeout, in milliseconds.
    pub election_max_ms: u64,
    /// The silence after which a node counts as gone, in milliseconds.
    pub silence_ms: u64,
    /// How long a node without a quorum keeps its streams, in milliseconds.
    pub quorum_grace_ms: u64,
    /// `timing.quorum_grace` as it is configured, in milliseconds.
    pub configured_quorum_grace_ms: u64,
    /// The longest round trip at which this configuration is sure to work, in microseconds. It grows in proportion to
    /// `timing.quorum_grace`.
    pub round_trip_limit_us: u64,
}

impl NodeStatus {
    /// The members whose round trip is longer than this node's configuration allows, with it in microseconds.
    pub fn too_far(&self) -> impl Iterator<Item = (&PeerStatus, u64)> {
        self.peers.iter().filter_map(|peer| {
            let round_trip = peer.round_trip_us?;
            (round_trip > self.timing?.round_trip_limit_us).then_some((peer, round_trip))
        })
    }
}
