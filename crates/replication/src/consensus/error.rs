//! Why a request about the cluster or its members failed.

use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::status::LinkCause;

use super::members;
use super::types::Member;
use crate::peer::DialError;

/// Why a request about the cluster failed.
#[derive(Debug, thiserror::Error)]
pub enum ConsensusError {
    /// Only the leader does this.
    #[error("this node is not the leader")]
    NotLeader(Option<Member>),
    /// The node belongs to a cluster.
    #[error("this node is already a member of a cluster")]
    AlreadyInitialized,
    /// There is no such member.
    #[error("there is no such member")]
    UnknownMember,
    /// The cluster would have no member.
    #[error("the only member of a cluster cannot be removed")]
    LastMember,
    /// Another member has this name or address, which must be unique.
    #[error("{0}")]
    Taken(String),
    /// The build of a node does not support the level that the cluster has, or is to have.
    #[error("{0}")]
    Level(String),
    /// The group has as many members as it may have.
    #[error("the cluster has the maximum of {} members", members::MAX_MEMBERS)]
    TooManyMembers,
    /// The learner with this name lacks too much of the log to vote.
    #[error("{0} does not keep up with the log yet")]
    Behind(String),
    /// A change of the membership would cost the quorum or data.
    #[error("{}", .0.message)]
    Unsafe(Box<AdminError>),
    /// Too few other voters are connected to elect one of them.
    #[error("no other voter is available to become the leader")]
    NoSuccessor,
    /// There was no answer in time. The request may still be carried out.
    #[error("the cluster has not confirmed the request in time, and may have no quorum")]
    Timeout,
    /// The replicated state refused the change.
    #[error("{0}")]
    Refused(ConfigureError),
    /// The cluster does not take this node in.
    #[error("the cluster rejected this node: {0}")]
    JoinRefused(String),
    /// A node cannot be reached.
    #[error("cannot reach {0}")]
    Unreachable(String),
    /// One of two nodes refuses the certificate of the other.
    #[error("cannot reach {0}")]
    Untrusted(String),
    /// An error of openraft.
    #[error("{0}")]
    Raft(String),
}

impl ConsensusError {
    /// Whether a cluster has refused this node because a running member has its name. The cause
    /// reaches it only as text.
    pub fn is_name_taken(&self) -> bool {
        matches!(self, Self::JoinRefused(reason) if reason.contains(NAME_TAKEN))
    }

    /// The node at an address was not reached.
    pub(super) fn dialling(address: &str, error: &DialError) -> Self {
        let failure = error.failure();
        let text = format!("{address}: {}", failure.reason);
        match failure.cause {
            LinkCause::Certificate => Self::Untrusted(text),
            _ => Self::Unreachable(text),
        }
    }

    pub(super) fn raft(error: impl std::error::Error) -> Self {
        Self::Raft(error.to_string())
    }
}

/// The end of the reason for a refused join whose name is in use. Released nodes write and match
/// it, so never reword it.
pub(super) const NAME_TAKEN: &str = "is alive; names are unique";

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[test]
    fn a_refused_certificate_is_no_closed_port() {
        let refused = rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer);
        let refused = DialError::Handshake(io::Error::other(refused));
        let closed = DialError::Connect {
            address: ([192, 0, 2, 1], 7222).into(),
            source: io::ErrorKind::ConnectionRefused.into(),
        };
        let found = [refused, closed].map(|error| ConsensusError::dialling("a:7222", &error));
        assert!(
            matches!(
                found,
                [ConsensusError::Untrusted(_), ConsensusError::Unreachable(_)]
            ),
            "{found:?}"
        );
    }
}
