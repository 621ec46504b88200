//! Why a node has refused bridges and clients.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// Refused attempts to register a bridge that failed in the same way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusalStatus {
    /// Why they were refused.
    pub reason: RefusalReason,
    /// Address of the peer as the limits count it: an IPv4 address, or an IPv6 network of 64 bits.
    pub from: String,
    /// Time of the first attempt, by this node's clock.
    pub since: Timestamp,
    /// Time of the last attempt.
    pub at: Timestamp,
    /// Number of attempts, including those that came too early and were not examined.
    pub count: u64,
    /// Name of the other bridge that the secret belongs to, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_of: Option<String>,
}

/// Why an attempt to register a bridge was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RefusalReason {
    /// The secret is wrong.
    WrongSecret,
    /// The secret is right, but no certificate valid for the bridge's name was shown (`component.client_ca`).
    WrongCertificate,
    /// No bridge has that name.
    UnknownBridge,
    /// Another live stream serves the bridge.
    Conflict,
    /// Too many attempts from this address failed before, so the secret was not examined.
    TooManyFailures,
}

/// A refused name that no bridge has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StrangerStatus {
    /// The name.
    pub name: String,
    /// The refused attempts.
    pub refusal: RefusalStatus,
}

/// Connections that a node rejected for one cause, excluding wrong passwords.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClientRefusal {
    /// The cause.
    pub cause: ClientRefusalCause,
    /// What was wrong with the last one, in a sentence. It has no secret and no control character.
    pub detail: String,
    /// The address of the last one.
    pub from: String,
    /// Time of the first one, by this node's clock.
    pub since: Timestamp,
    /// Time of the last one.
    pub at: Timestamp,
    /// Their number.
    pub count: u64,
    /// How many peers have logged in at this node since the first one.
    pub logins: u64,
}

impl ClientRefusal {
    /// A refusal is forgotten after so many milliseconds without another one of its cause.
    pub const RECENT_MS: u64 = 900_000;
}

/// Why a connection was refused.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum ClientRefusalCause {
    /// The client's stream was for another domain.
    UnknownDomain,
    /// It had no token, or one that is not valid.
    Token,
    /// It spoke HTTP or XMPP without TLS at a port for TLS.
    MissingTls,
    /// The client started TLS on a port without direct TLS.
    UnexpectedTls,
    /// The TLS handshake failed.
    Tls,
    /// It began with a header of the PROXY protocol that is malformed, or not expected from it.
    ProxyProtocol,
    /// It came to the port without TLS, and not from a trusted proxy.
    UntrustedProxy,
    /// The origin of the client's web page is not allowed.
    Origin,
    /// The client's request for a WebSocket was incomplete.
    Upgrade,
    /// A limit was reached.
    Limit,
    /// Too many logins from its address had failed.
    TooManyFailures,
    /// One of Jitsi's programs gave a wrong password.
    JitsiPassword,
    /// A cause that only a newer release knows.
    #[serde(other)]
    Other,
}

impl ClientRefusalCause {
    /// The name in JSON, in the log and in metrics.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::UnknownDomain => "unknown_domain",
            Self::Token => "token",
            Self::MissingTls => "missing_tls",
            Self::UnexpectedTls => "unexpected_tls",
            Self::Tls => "tls",
            Self::ProxyProtocol => "proxy_protocol",
            Self::UntrustedProxy => "untrusted_proxy",
            Self::Origin => "origin",
            Self::Upgrade => "upgrade",
            Self::Limit => "limit",
            Self::TooManyFailures => "too_many_failures",
            Self::JitsiPassword => "jitsi_password",
            Self::Other => "other",
        }
    }
}
