//! How quick the members are, and which of them are much slower than a majority.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::NodeStatus;

/// The latency of one member.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberLatency {
    /// Name of the member.
    pub name: String,
    /// What the member has measured.
    pub latency: Latency,
    /// Present if the member is much slower than a majority.
    pub slow: Option<SlowCause>,
}

/// The delays that a member has measured in the last seconds, in milliseconds.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Latency {
    /// The longest wait for one of its commands; absent if it had none.
    pub commands_ms: Option<u32>,
    /// The usual duration of a sync of its log.
    pub sync_ms: u32,
    /// The usual round trip to its nearest majority; absent if it reaches none.
    pub round_trip_ms: Option<u32>,
    /// By how much that round trip has grown in the last hours.
    pub congestion_ms: u32,
    /// For how long its links to that majority have stood still in the last 30 s, apart from the
    /// longest stall. Lost packets and a flapping link show here.
    pub stalls_ms: u32,
    /// For how long its main thread has paused in the last 30 s.
    pub pauses_ms: u32,
    /// The longest wait for its main thread in a usual second.
    pub cpu_wait_ms: u32,
    /// The usual time to read a page from its embedded store.
    pub store_read_ms: u32,
    /// Present if its commands have been so late that it takes no users while a majority is well.
    pub late: Option<SlowCause>,
}

/// What makes a member slow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SlowCause {
    /// The disk of its log.
    Disk,
    /// Its network link to the other members.
    Link,
    /// It gets too little CPU time for its work.
    Cpu,
    /// Its store.
    Store,
    /// A cause that only a later release knows.
    #[serde(other)]
    Other,
}

impl SlowCause {
    /// The name in JSON and in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Link => "link",
            Self::Cpu => "cpu",
            Self::Store => "store",
            Self::Other => "other",
        }
    }
}

impl NodeStatus {
    /// What makes the member of this name slow, if it is.
    pub fn slow_cause(&self, name: &str) -> Option<SlowCause> {
        self.latencies.iter().find(|it| it.name == name)?.slow
    }
}
