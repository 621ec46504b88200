//! Errors of admin requests: a code for programs, a message for people, and a way to fix the cause.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::status::Leader;

/// Why a request failed, and how to fix the cause.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AdminError {
    /// The machine-readable error code.
    pub code: ErrorCode,
    /// The human-readable error message.
    pub message: String,
    /// How to fix the cause, if that is known.
    pub fix: Option<String>,
    /// The leader, if it is known; only with [`ErrorCode::NotLeader`].
    pub leader: Option<Leader>,
    /// Whether the cause is a limit that waiting does not lift. Applications also get the code
    /// `limit_reached` then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub limit: bool,
    /// The seconds until a retry can succeed, if they are known. The header `Retry-After` has the
    /// same value.
    pub retry_after_seconds: Option<std::num::NonZeroU32>,
}

impl AdminError {
    /// Creates an error with this code.
    #[must_use]
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            fix: None,
            leader: None,
            limit: false,
            retry_after_seconds: None,
        }
    }

    /// Creates an error with the code [`ErrorCode::Invalid`].
    #[must_use]
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Invalid, message)
    }

    /// Creates an error with the code [`ErrorCode::Conflict`].
    #[must_use]
    pub fn conflict(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::Conflict, message)
    }

    /// Creates an error with the code [`ErrorCode::Internal`], for a failure of the node itself.
    #[must_use]
    pub fn internal(cause: impl fmt::Display) -> Self {
        Self::new(ErrorCode::Internal, cause.to_string())
    }

    /// A change that has been neither confirmed nor refused, for this cause.
    #[must_use]
    pub fn unknown_outcome(cause: impl fmt::Display) -> Self {
        let message =
            format!("the outcome is unknown, and the change may still take effect: {cause}");
        Self::new(ErrorCode::Timeout, message).with_fix(
            "when the cluster's status is ready, check whether the change was made before you repeat it",
        )
    }

    /// Adds a suggested fix.
    #[must_use]
    pub fn with_fix(self, fix: impl Into<String>) -> Self {
        Self {
            fix: Some(fix.into()),
            ..self
        }
    }

    /// Marks the cause as a limit that waiting does not lift. The code stays, because released
    /// operators and scripts decide by it.
    #[must_use]
    pub fn at_limit(self) -> Self {
        Self {
            limit: true,
            ..self
        }
    }

    /// Adds the time until a retry can succeed, rounded up to at least one second.
    #[must_use]
    pub fn with_retry_after(self, wait: std::time::Duration) -> Self {
        let seconds = u32::try_from(wait.as_millis().div_ceil(1000)).unwrap_or(u32::MAX);
        Self {
            retry_after_seconds: std::num::NonZeroU32::new(seconds.max(1)),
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
    /// Only the leader can handle the request. Send it to the leader, or retry if there is no
    /// leader.
    NotLeader,
    /// The node does not belong to a cluster yet.
    NotInitialized,
    /// The node already belongs to a cluster.
    AlreadyInitialized,
    /// No bridge has this name.
    UnknownBridge,
    /// The bridge already exists with a different secret.
    BridgeExists,
    /// No user has this name.
    UnknownUser,
    /// The user already exists.
    UserExists,
    /// No chat room has this name.
    UnknownRoom,
    /// The user domain or room service does not exist.
    UnknownDomain,
    /// No member has this name or id.
    UnknownMember,
    /// No request has this name.
    UnknownRequest,
    /// The request is malformed or inconsistent.
    Invalid,
    /// The request conflicts with the current state, such as a change in progress or a different
    /// cluster ID.
    Conflict,
    /// The caller does not have the required permissions.
    Forbidden,
    /// The request cannot be processed now: there is no quorum or connection, or a limit is
    /// reached.
    Unavailable,
    /// The outcome of a change is unknown. It may have taken effect, or may do so later.
    Timeout,
    /// An internal error occurred on the node.
    Internal,
    /// There is no such message, file or other object.
    NotFound,
    /// The token of an application is missing or not valid.
    Unauthorized,
    /// The body of an application's request is too large.
    TooLarge,
    /// An application has exceeded a limit. Retry later.
    TooManyRequests,
    /// An application has reached a limit that waiting does not lift. Follow the advice in `fix`.
    LimitReached,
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
            Self::Unauthorized => 401,
            Self::TooLarge => 413,
            Self::TooManyRequests => 429,
            Self::LimitReached => 409,
        }
    }
}
