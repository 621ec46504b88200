//! Why a link could not be established.

use std::fmt::Display;

use xmpp_core::router::LinkFault;
use xmpp_node_api::admin::TrialStep;

/// The failure of an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    /// The step that failed.
    pub(super) step: TrialStep,
    /// Decides how long the queue of the route waits.
    pub(super) cause: LinkFault,
    /// For administrators.
    pub(super) detail: String,
}

impl Failure {
    pub(super) fn new(cause: LinkFault, detail: impl Display) -> Self {
        let step = match cause {
            LinkFault::NotFound | LinkFault::Dns => TrialStep::Dns,
            LinkFault::Forbidden => TrialStep::Address,
            LinkFault::Connect => TrialStep::Connect,
            LinkFault::Tls => TrialStep::Tls,
            LinkFault::Certificate => TrialStep::Certificate,
            LinkFault::Refused | LinkFault::Lost | LinkFault::Rejected | LinkFault::Unconfirmed => {
                TrialStep::Authentication
            }
        };
        Self {
            step,
            cause,
            detail: detail.to_string(),
        }
    }

    /// A temporary failure of a later step than the TCP connection.
    pub(super) fn interrupted(step: TrialStep, detail: impl Display) -> Self {
        Self {
            step,
            ..Self::new(LinkFault::Connect, detail)
        }
    }

    /// Whether another attempt is unlikely to succeed, so that the queue is bounced early.
    pub(super) const fn is_permanent(&self) -> bool {
        matches!(
            self.cause,
            LinkFault::NotFound
                | LinkFault::Forbidden
                | LinkFault::Certificate
                | LinkFault::Refused
        )
    }
}
