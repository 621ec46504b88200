//! The times of a node, which follow the round trips between the members.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{NodeStatus, PeerStatus};

/// The effective timeouts: the configured values, increased if round-trip times require it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TimingStatus {
    /// The heartbeat interval, in milliseconds.
    pub heartbeat_ms: u64,
    /// The minimum election timeout, in milliseconds.
    pub election_min_ms: u64,
    /// The maximum election timeout, in milliseconds.
    pub election_max_ms: u64,
    /// Time without messages after which a node is considered down, in milliseconds.
    pub silence_ms: u64,
    /// How long a node without a quorum keeps its streams, in milliseconds.
    pub quorum_grace_ms: u64,
    /// The configured `timing.quorum_grace`, in milliseconds.
    pub configured_quorum_grace_ms: u64,
    /// The maximum round-trip time that this configuration supports, in microseconds. It is
    /// proportional to `timing.quorum_grace`.
    pub round_trip_limit_us: u64,
    /// The configured `clients.detach_timeout`, in milliseconds, if it differs from
    /// `timing.detach_timeout`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_detach_timeout_ms: Option<u64>,
}

impl NodeStatus {
    /// The members whose round-trip time exceeds this node's limit, each with that time in
    /// microseconds.
    pub fn too_far(&self) -> impl Iterator<Item = (&PeerStatus, u64)> {
        self.peers.iter().filter_map(|peer| {
            let round_trip = peer.round_trip_us?;
            (round_trip > self.timing?.round_trip_limit_us).then_some((peer, round_trip))
        })
    }
}
