//! Why a link could not be established.

use std::fmt::Display;
use std::io;

use rustls::AlertDescription as Alert;
use xmpp_core::router::LinkFailureKind;
use xmpp_node_api::admin::TrialStep;

/// The failure of an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Failure {
    /// The step that failed.
    pub(super) step: TrialStep,
    /// Decides how long the queue of the route waits.
    pub(super) cause: LinkFailureKind,
    /// The text for administrators.
    pub(super) detail: String,
}

impl Failure {
    pub(super) fn new(cause: LinkFailureKind, detail: impl Display) -> Self {
        let step = match cause {
            LinkFailureKind::NotFound | LinkFailureKind::Dns => TrialStep::Dns,
            LinkFailureKind::Forbidden => TrialStep::Address,
            LinkFailureKind::Connect => TrialStep::Connect,
            LinkFailureKind::Tls => TrialStep::Tls,
            LinkFailureKind::Certificate => TrialStep::Certificate,
            LinkFailureKind::Refused
            | LinkFailureKind::Lost
            | LinkFailureKind::Rejected
            | LinkFailureKind::Unconfirmed => TrialStep::Authentication,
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
            ..Self::new(LinkFailureKind::Connect, detail)
        }
    }

    /// The refusal, if an error of the socket is a TLS alert against our certificate. With TLS 1.3,
    /// it arrives after the handshake.
    pub(super) fn of_alert(error: &io::Error) -> Option<Self> {
        let rustls::Error::AlertReceived(alert) =
            error.get_ref()?.downcast_ref::<rustls::Error>()?
        else {
            return None;
        };
        let refusals = [
            Alert::BadCertificate,
            Alert::UnsupportedCertificate,
            Alert::CertificateRevoked,
            Alert::CertificateExpired,
            Alert::CertificateUnknown,
            Alert::CertificateRequired,
            Alert::UnknownCA,
        ];
        let detail = format!("the server rejected our certificate with the TLS alert {alert:?}");
        refusals
            .contains(alert)
            .then(|| Self::new(LinkFailureKind::Refused, detail))
    }

    /// Whether another attempt is unlikely to succeed, so that the queue is bounced early.
    pub(super) const fn is_permanent(&self) -> bool {
        matches!(
            self.cause,
            LinkFailureKind::NotFound
                | LinkFailureKind::Forbidden
                | LinkFailureKind::Certificate
                | LinkFailureKind::Refused
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_alert_against_our_certificate_is_a_refusal() {
        let cause = |alert| {
            let error = io::Error::new(
                io::ErrorKind::InvalidData,
                rustls::Error::AlertReceived(alert),
            );
            Failure::of_alert(&error).map(|it| it.cause)
        };
        assert_eq!(cause(Alert::UnknownCA), Some(LinkFailureKind::Refused));
        assert_eq!(cause(Alert::InternalError), None);
    }
}
