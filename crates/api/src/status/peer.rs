//! Another member as a node sees it: whether it is reachable, and why not.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{BuildStatus, Health, NodeId};
use crate::address::HostPort;
use crate::time::Timestamp;

/// Another member, as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PeerStatus {
    /// Name of the member.
    pub name: String,
    /// Identity of the member.
    pub id: NodeId,
    /// The address that this node uses to connect to the member.
    pub address: HostPort,
    /// Whether the member is a voter or a learner.
    pub role: MemberRole,
    /// Whether the member is the leader.
    pub leader: bool,
    /// Whether the member is reachable from this node.
    pub reachable: bool,
    /// When `reachable` last changed.
    pub since: Timestamp,
    /// Whether the member's log is up to date. Only the leader reports this, unless `differs` is
    /// true.
    pub caught_up: Option<bool>,
    /// Whether the member's state differs from this node's, or the member has stopped because of a
    /// state mismatch.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub differs: bool,
    /// Why the last attempt to connect to the member failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<LinkFailure>,
    /// The member's build, if reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<BuildStatus>,
    /// The member's client port, or otherwise its bridge port, if reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served_port: Option<u16>,
    /// Round-trip time to the member in microseconds; absent while the member is unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_trip_us: Option<u64>,
    /// The health that the member reported in the last few seconds, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<Health>,
}

impl PeerStatus {
    /// Whether the member is known to receive entries that it lacks.
    #[must_use]
    pub fn is_catching_up(&self) -> bool {
        self.reachable && !self.differs && self.caught_up == Some(false)
    }
}

/// Whether a member votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberRole {
    /// The member votes and counts towards the quorum.
    Voter,
    /// The member receives the log but does not vote.
    Learner,
}

/// Why a peer is unreachable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LinkFailure {
    /// The kind of failure.
    pub cause: LinkCause,
    /// The error message.
    pub reason: String,
}

/// Kinds of failed connections between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkCause {
    /// The peer's host name does not resolve.
    NoAddress,
    /// There is no response from the peer's address.
    NoAnswer,
    /// One of the nodes does not accept the other's certificate.
    Certificate,
    /// The peer has a different node ID, because it lost its state or was reset.
    OtherNode,
    /// One of the nodes rejects the connection for another reason.
    Refused,
}
