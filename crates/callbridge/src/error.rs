//! Why a bridge is not registered, with the cause and the place.

use std::io;
use std::sync::Arc;

use xmpp_protocol::error::{StreamCondition, StreamError};
use xmpp_protocol::framer::FrameError;

use crate::discovery::DiscoveryError;
use crate::session::AckError;

/// Why a connection attempt failed or a stream ended.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Failure {
    /// No server was found.
    #[error(transparent)]
    Discovery(#[from] DiscoveryError),
    /// TCP did not connect, or the server delays logins from this address.
    #[error("cannot connect: {0}")]
    Connect(Arc<io::Error>),
    /// Without TLS only loopback addresses are connected to.
    #[error("TLS is disabled, but the address is not a loopback address")]
    NotLoopback,
    /// The file of trusted CAs cannot be used.
    #[error("trusted CA file: {0}")]
    TrustedCa(Arc<io::Error>),
    /// The bridge's own certificate or its key cannot be used.
    #[error("client certificate: {0}")]
    OwnCertificate(Arc<io::Error>),
    /// The file of the secret cannot be used.
    #[error("secret file: {0}")]
    SecretFile(Arc<io::Error>),
    /// TLS failed, most likely because of the certificate.
    #[error("TLS: {}", tls_cause(.0))]
    Tls(Arc<io::Error>),
    /// The server refused name and secret.
    #[error("the server rejected the bridge's name or secret")]
    Authentication,
    /// A step of the negotiation took too long.
    #[error("timed out while {0}")]
    TimedOut(&'static str),
    /// The server ended the stream with this error.
    #[error("the server ended the stream: {0}")]
    Stream(StreamCondition),
    /// The server ended stream or connection without an error.
    #[error("the server closed the stream")]
    Closed,
    /// The connection broke.
    #[error("connection lost: {0}")]
    Broken(Arc<io::Error>),
    /// The server was silent, though it was asked.
    #[error("the server stopped responding")]
    Silent,
    /// The server sent invalid XMPP.
    #[error("the server sent an invalid stream: {0}")]
    Frame(#[from] FrameError),
    /// The server sent an unexpected element.
    #[error("unexpected answer from the server: {0}")]
    Unexpected(&'static str),
    /// The server acknowledged an impossible count.
    #[error(transparent)]
    Acknowledgement(#[from] AckError),
}

impl Failure {
    /// A short form of the cause, as in `failed to connect to <host> due to <reason>`.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Discovery(_) => "DNS error",
            Self::Connect(_) if self.is_delay() => "too many failures",
            Self::Connect(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                "connection refused"
            }
            Self::Connect(error) if error.kind() == io::ErrorKind::TimedOut => "connection timeout",
            Self::Connect(_) => "network error",
            Self::NotLoopback => "TLS required",
            Self::TrustedCa(_) => "unusable CA file",
            Self::OwnCertificate(_) => "unusable certificate file",
            Self::SecretFile(_) => "unusable secret file",
            Self::Tls(_) => "TLS error",
            Self::Authentication | Self::Stream(StreamCondition::NotAuthorized) => {
                "authentication failure"
            }
            Self::TimedOut(_) => "no answer",
            Self::Stream(StreamCondition::Conflict) => "name in use",
            Self::Stream(StreamCondition::SystemShutdown) => "server shutdown",
            Self::Stream(condition) => condition.as_str(),
            Self::Closed => "connection closed",
            Self::Broken(_) => "connection lost",
            Self::Silent => "silence",
            Self::Frame(_) | Self::Unexpected(_) | Self::Acknowledgement(_) => "protocol error",
        }
    }

    /// What an administrator should do about it. Commands stand between backquotes.
    pub fn fix(&self) -> String {
        use StreamCondition as C;
        let fix = match self {
            Self::Discovery(
                DiscoveryError::NoRecords { owner } | DiscoveryError::NoService { owner },
            ) => return format!("correct the domain, or publish SRV records at {owner}"),
            Self::Discovery(_) => {
                "check the domain and the server addresses, and that DNS has an A or AAAA record \
                 for each server"
            }
            // A server gives one answer for both, so that strangers cannot find out its names.
            Self::Authentication | Self::Stream(C::NotAuthorized | C::HostGone) => {
                "compare the bridge's name and secret with `xmpp callbridge list --reveal` on a \
                 server; `xmpp status` on the rejecting one shows which is wrong"
            }
            Self::Connect(_) if self.is_delay() => {
                "wait: the server has not checked the present name and secret yet, and the bridge \
                 tries again by itself"
            }
            Self::Stream(C::HostUnknown) => {
                "correct the domain: the server has no bridges in it, and `xmpp callbridge list` \
                 shows their addresses as NAME.DOMAIN"
            }
            Self::Stream(C::Conflict) => "stop the other program that uses this bridge's name",
            Self::Stream(_) | Self::Acknowledgement(_) => "run `xmpp doctor` on the server",
            Self::Tls(error) if is_about_certificate(error) => {
                "check the domain and the port, and that the server's certificate is valid for the \
                 domain and is signed by the trusted CA"
            }
            Self::Tls(_) | Self::Frame(_) | Self::Unexpected(_) => {
                "correct the port: another service answers there, and the component port is 5223 \
                 by default"
            }
            Self::NotLoopback => "enable TLS with `--ca`, or use a loopback address",
            Self::TrustedCa(_) | Self::OwnCertificate(_) | Self::SecretFile(_) => {
                "check that the file exists and is readable"
            }
            Self::Connect(_)
            | Self::TimedOut(_)
            | Self::Closed
            | Self::Broken(_)
            | Self::Silent => {
                "check that the server is running and reachable, and that the port is its \
                 component port (5223 by default)"
            }
        };
        fix.to_owned()
    }

    /// The server checks no secret from this address for some seconds.
    pub(crate) fn delay(seconds: u64) -> Self {
        Self::Connect(Arc::new(io::Error::other(Delay(seconds))))
    }

    pub(crate) fn is_delay(&self) -> bool {
        matches!(self, Self::Connect(error) if error.get_ref().is_some_and(|it| it.is::<Delay>()))
    }

    /// The stream error for a fault of the server, sent before the stream is closed.
    pub(crate) fn to_stream_error(&self) -> Option<StreamError> {
        match self {
            Self::Frame(error) => Some(StreamError::from(*error)),
            Self::Acknowledgement(error) => Some(
                StreamError::new(StreamCondition::UndefinedCondition)
                    .with_application(error.to_xml()),
            ),
            Self::Unexpected(_) => Some(StreamError::new(StreamCondition::UnsupportedStanzaType)),
            _ => None,
        }
    }

    /// Whether the other servers would most likely fail in the same way, so that the round ends.
    pub(crate) fn is_final_for_round(&self) -> bool {
        matches!(
            self,
            Self::Authentication
                | Self::TrustedCa(_)
                | Self::OwnCertificate(_)
                | Self::SecretFile(_)
                | Self::Stream(
                    StreamCondition::Conflict
                        | StreamCondition::NotAuthorized
                        | StreamCondition::HostGone
                )
        )
    }

    /// Whether the server blames a stanza of ours, so that sending it again would end the next
    /// stream too.
    pub(crate) fn blames_stanza(&self) -> bool {
        use StreamCondition as C;
        matches!(
            self,
            Self::Stream(
                C::BadFormat
                    | C::BadNamespacePrefix
                    | C::ImproperAddressing
                    | C::InvalidFrom
                    | C::InvalidNamespace
                    | C::NotWellFormed
                    | C::PolicyViolation
                    | C::RestrictedXml
                    | C::UnsupportedEncoding
                    | C::UnsupportedStanzaType
            )
        )
    }
}

/// The cause in [`Failure::delay`], since the released enum gains no variant.
#[derive(Debug, thiserror::Error)]
#[error("after earlier failures, the server delays logins from this address for {0} s more")]
struct Delay(u64);

/// For a wrong name, rustls would show the names of the certificate as Rust values.
fn tls_cause(error: &io::Error) -> String {
    use rustls::CertificateError::NotValidForNameContext;

    match error.get_ref().and_then(|it| it.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(NotValidForNameContext { expected, .. })) => {
            format!(
                "invalid peer certificate: certificate not valid for name {:?}",
                expected.to_str()
            )
        }
        _ => error.to_string(),
    }
}

fn is_about_certificate(error: &io::Error) -> bool {
    let cause = error.get_ref().and_then(|it| it.downcast_ref());
    matches!(cause, Some(rustls::Error::InvalidCertificate(_)))
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Broken(Arc::new(error))
    }
}

/// The bridge was stopped, or its task is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the bridge is stopped")]
pub struct Stopped;

/// Why a stanza was not accepted for sending.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TrySendError {
    /// The window is full. The stanza is returned.
    #[error("too many stanzas are waiting for the server's acknowledgement")]
    Full(bytes::Bytes),
    /// The bridge is stopped.
    #[error("the bridge is stopped")]
    Stopped,
    /// The bytes are no message, presence or iq. They are returned.
    #[error("not a message, presence or iq")]
    NotAStanza(bytes::Bytes),
}
