//! Why a reconciliation failed, and which failures are mere races.

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::ErrorCode;

use crate::api::ApiError;
use crate::keyring::KeyError;

/// Why a reconciliation failed.
#[derive(Debug, thiserror::Error)]
pub enum ReconcileError {
    /// A request to the API server failed.
    #[error(transparent)]
    Api(#[from] ApiError),
    /// Keys or certificates are not available.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// A member did not fulfil a request.
    #[error("request {request} to {pod} {}: {error}", ending(.error))]
    Member {
        /// Name of the request.
        request: &'static str,
        /// The member's pod.
        pod: String,
        /// The cause.
        error: ClientError,
    },
    /// The cluster was paused before it was made.
    #[error("spec.paused is true, so the cluster has not been created yet")]
    Paused,
    /// The data of an earlier resource of the same name cannot be served by this one.
    #[error("{0}")]
    DomainMismatch(String),
}

impl ReconcileError {
    /// The reason in one word, for conditions and events.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Api(error) => error.reason(),
            Self::Key(_) => "KeysUnusable",
            Self::Member { .. } => "MemberRefused",
            Self::Paused => "Paused",
            Self::DomainMismatch(_) => "OtherDomain",
        }
    }

    /// The API server or a member has refused a request, and would refuse it again.
    pub fn is_refusal(&self) -> bool {
        match self {
            Self::Api(error) => error.is_refusal(),
            Self::Member { .. } => !self.is_race(),
            _ => false,
        }
    }

    /// The state of the cluster changed during the reconciliation. The next reconciliation will see
    /// the new state, so nobody needs to be told.
    pub fn is_race(&self) -> bool {
        match self {
            Self::Api(error) => error.is_race(),
            Self::Member {
                error: ClientError::Refused(error),
                ..
            } => {
                matches!(
                    error.code,
                    ErrorCode::NotLeader | ErrorCode::Unavailable | ErrorCode::Timeout
                )
            }
            Self::Member { .. } => true,
            Self::Key(_) | Self::Paused | Self::DomainMismatch(_) => false,
        }
    }
}

fn ending(error: &ClientError) -> &'static str {
    match error {
        ClientError::Refused(it) if it.code == ErrorCode::Timeout => "was not confirmed",
        ClientError::Unreachable {
            may_take_effect: true,
            ..
        } => "may still take effect",
        _ => "failed",
    }
}
