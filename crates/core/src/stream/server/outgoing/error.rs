//! Why an outgoing stream has failed, and what follows from that for its stanzas.

use crate::error::{StreamCondition, StreamError};

/// Why a stream has failed. Text from the peer is truncated, and has no control characters.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OutgoingError {
    /// The peer does not offer STARTTLS, or has refused it.
    #[error("the server does not support STARTTLS")]
    NoTls,
    /// The peer has rejected the local domain.
    #[error("{0}")]
    Rejected(String),
    /// The peer has sent a stream error.
    #[error("the server sent the stream error {description}")]
    Peer {
        /// The condition.
        condition: StreamCondition,
        /// The condition as the peer has named it, and its text.
        description: String,
    },
    /// The peer has closed the stream during the negotiation.
    #[error("the server closed the stream")]
    Closed,
    /// The peer has violated the protocol, and was sent this error.
    #[error("invalid response from the server ({0})")]
    Invalid(StreamError),
}

impl OutgoingError {
    /// Whether the peer does not accept this pair of domains, as opposed to being unavailable.
    pub const fn is_refusal(&self) -> bool {
        use StreamCondition as It;
        matches!(
            self,
            Self::Rejected(_)
                | Self::Peer {
                    condition: It::HostGone
                        | It::HostUnknown
                        | It::NotAuthorized
                        | It::PolicyViolation,
                    ..
                }
        )
    }

    /// Whether a stanza may have caused this, so that sending it again would end the next stream
    /// too.
    pub const fn blames_stanza(&self) -> bool {
        use StreamCondition as It;
        matches!(
            self,
            Self::Peer {
                condition: It::BadFormat
                    | It::BadNamespacePrefix
                    | It::HostUnknown
                    | It::ImproperAddressing
                    | It::InvalidFrom
                    | It::InvalidNamespace
                    | It::InvalidXml
                    | It::NotWellFormed
                    | It::PolicyViolation
                    | It::RestrictedXml
                    | It::UnsupportedEncoding
                    | It::UnsupportedStanzaType,
                ..
            }
        )
    }
}
