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
    /// Address at which this node reaches it.
    pub address: HostPort,
    /// Whether it votes.
    pub role: MemberRole,
    /// Whether it is the leader.
    pub leader: bool,
    /// Whether the member is reachable from this node.
    pub reachable: bool,
    /// When `reachable` last changed.
    pub since: Timestamp,
    /// Whether the member's log is up to date. Only the leader reports this, unless `differs` is true.
    pub caught_up: Option<bool>,
    /// Whether its state differs from this node's, or it says that it has stopped because states differ.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub differs: bool,
    /// Why the last attempt to reach it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<LinkFailure>,
    /// The member's build, if reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<BuildStatus>,
    /// The member's client port, or otherwise its bridge port, if reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served_port: Option<u16>,
    /// The measured round trip to it, in microseconds; none while it is unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_trip_us: Option<u64>,
    /// The health that the member reported in the last few seconds, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<Health>,
}

/// Whether a member votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberRole {
    /// It votes and counts for the quorum.
    Voter,
    /// It receives the log but does not vote.
    Learner,
}

/// Why a node does not reach another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LinkFailure {
    /// What kind of failure it is.
    pub cause: LinkCause,
    /// The failure as text.
    pub reason: String,
}

/// Kinds of failed connections between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkCause {
    /// The peer's host name does not resolve.
    NoAddress,
    /// Nobody answers at its address.
    NoAnswer,
    /// One of the nodes does not accept the other's certificate.
    Certificate,
    /// A node of another identity answers: it lost its state, or was reset.
    OtherNode,
    /// One of the nodes refuses the other for another reason.
    Refused,
}
