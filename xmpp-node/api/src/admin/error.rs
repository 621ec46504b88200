//! Errors of admin requests: a code for programs, a message for people, and a way to fix the cause.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::status::Leader;

/// Why a request failed, and how to fix the cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AdminError {
    /// The kind of failure, for programs.
    pub code: ErrorCode,
    /// The failure, for people.
    pub message: String,
    /// How to fix the cause, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
    /// The leader, if it is known; only with [`ErrorCode::NotLeader`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<Leader>,
}

impl AdminError {
    /// A failure of this kind.
    #[must_use]
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            fix: None,
            leader: None,
        }
    }

    /// Adds how to fix the cause.
    #[must_use]
    pub fn with_fix(self, fix: impl Into<String>) -> Self {
        Self {
            fix: Some(fix.into()),
            ..self
        }
    }

    /// This node is not the leader and could not reach it.
    #[must_use]
    pub fn not_leader(leader: Option<Leader>) -> Self {
        let message = match &leader {
            Some(leader) => format!("this node is not the leader; the leader is {}", leader.name),
            None => "the cluster has no leader at the moment".to_owned(),
        };
        Self {
            leader,
            ..Self::new(ErrorCode::NotLeader, message)
        }
    }
}

impl fmt::Display for AdminError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for AdminError {}

/// Kinds of failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErrorCode {
    /// Only the leader can do this. The caller should ask the leader, or try again if there is none.
    NotLeader,
    /// The node belongs to no cluster yet.
    NotInitialized,
    /// The node belongs to a cluster already.
    AlreadyInitialized,
    /// No bridge has this name.
    UnknownBridge,
    /// A bridge of this name exists, with another secret.
    BridgeExists,
    /// No user has this name.
    UnknownUser,
    /// A user of this name exists.
    UserExists,
    /// No chat room has this name.
    UnknownRoom,
    /// No domain of users or of rooms has this name.
    UnknownDomain,
    /// No member has this name or id.
    UnknownMember,
    /// No request has this name.
    UnknownRequest,
    /// The request is malformed or contradicts itself.
    Invalid,
    /// The request contradicts the present state, such as another change in progress or another cluster id.
    Conflict,
    /// The caller may not do this.
    Forbidden,
    /// The request cannot be done now: there is no quorum or connection, or a limit is reached.
    Unavailable,
    /// The request was not done in time. It may still be done later.
    Timeout,
    /// The node failed.
    Internal,
    /// There is no such message, file or other object.
    NotFound,
}

impl ErrorCode {
    /// The HTTP status for this code.
    #[must_use]
    pub const fn http_status(self) -> u16 {
        match self {
            Self::Invalid => 400,
            Self::Forbidden => 403,
            Self::UnknownBridge
            | Self::UnknownUser
            | Self::UnknownRoom
            | Self::UnknownDomain
            | Self::UnknownMember
            | Self::UnknownRequest
            | Self::NotFound => 404,
            Self::NotInitialized
            | Self::AlreadyInitialized
            | Self::BridgeExists
            | Self::UserExists
            | Self::Conflict => 409,
            Self::NotLeader => 421,
            Self::Internal => 500,
            Self::Unavailable => 503,
            Self::Timeout => 504,
        }
    }
}
