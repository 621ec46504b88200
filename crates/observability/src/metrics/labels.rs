//! The labels of metrics, with their values.

use prometheus_client::encoding::EncodeLabelSet;
use xmpp_node_api::status::BridgeState;
use xmpp_protocol::error::StreamCondition;

/// Label `condition`: the element name of an RFC 6120 error condition.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct Condition {
    pub(super) condition: &'static str,
}

/// How a stream ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamEnd {
    /// This node closed it with an error. The label is the error's element name.
    Error(StreamCondition),
    /// The peer closed it in order. The label is `none`.
    Closed,
    /// The peer closed it with an error. The label is `peer-error`.
    PeerError,
    /// The connection broke. The label is `lost`.
    Lost,
}

impl StreamEnd {
    pub(super) const fn label(self) -> Condition {
        Condition {
            condition: match self {
                Self::Error(condition) => condition.as_str(),
                Self::Closed => "none",
                Self::PeerError => "peer-error",
                Self::Lost => "lost",
            },
        }
    }
}

/// The outcome of an attempt to authenticate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The peer knows the secret.
    Proved,
    /// The peer does not know the secret.
    Failed,
    /// Too many attempts before failed, so the secret was not compared.
    Throttled,
}

impl Outcome {
    pub(super) const fn label(self) -> OutcomeLabel {
        OutcomeLabel {
            outcome: match self {
                Self::Proved => "proved",
                Self::Failed => "failed",
                Self::Throttled => "throttled",
            },
        }
    }
}

/// The kind of a stream that must wait, since it sent faster than it may.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Paced {
    /// A bridge, which has limits of its own.
    Bridge,
    /// A client, whose limits are in the configuration.
    Client,
    /// A bridge or a client that waits for its turn in a room.
    Room,
    /// A bridge or a client that sends to a room faster than another occupant reads.
    Flood,
    /// A sender that has caused more than its share of work.
    Work,
}

impl Paced {
    pub(super) const fn label(self) -> KindLabel {
        KindLabel {
            kind: match self {
                Self::Bridge => "bridge",
                Self::Client => "client",
                Self::Room => "room",
                Self::Flood => "flood",
                Self::Work => "work",
            },
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct CauseLabel {
    pub(super) cause: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct KindLabel {
    pub(super) kind: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct OutcomeLabel {
    pub(super) outcome: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct RoleLabel {
    pub(super) role: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct StateLabel {
    pub(super) state: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct BridgeLabel {
    pub(super) bridge: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct Certificate {
    pub(super) certificate: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct Peer {
    pub(super) peer: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct SlowMember {
    pub(super) member: String,
    pub(super) cause: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(super) struct Member {
    pub(super) member: String,
}

/// The values of the label `state`.
pub(super) const BRIDGE_STATES: [(BridgeState, &str); 3] = [
    (BridgeState::Absent, "absent"),
    (BridgeState::Attached, "attached"),
    (BridgeState::Detached, "detached"),
];
