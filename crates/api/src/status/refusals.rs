//! Why a node has refused bridges and clients.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// Attempts to register a bridge that were rejected for the same reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusalStatus {
    /// Why the attempts were rejected.
    pub reason: RefusalReason,
    /// The source address as used for limits: an IPv4 address or an IPv6 /64 network.
    pub from: String,
    /// Time of the first attempt, by this node's clock.
    pub since: Timestamp,
    /// Time of the last attempt.
    pub at: Timestamp,
    /// Number of attempts, including those rejected without a check during the backoff.
    pub count: u64,
    /// Name of the other bridge that the secret belongs to, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_of: Option<String>,
}

/// Why an attempt to register a bridge was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RefusalReason {
    /// The secret is wrong.
    WrongSecret,
    /// The secret is correct, but the bridge presented no valid certificate for its name
    /// (`component.client_ca`).
    WrongCertificate,
    /// The bridge does not exist.
    UnknownBridge,
    /// The bridge already has an active stream.
    Conflict,
    /// The secret was not checked, because too many previous attempts from this address failed.
    TooManyFailures,
}

/// An unknown bridge name that was rejected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StrangerStatus {
    /// The name.
    pub name: String,
    /// The rejected attempts.
    pub refusal: RefusalStatus,
}

/// Connections that a node rejected for one cause, excluding wrong passwords.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClientRefusal {
    /// The cause.
    pub cause: ClientRefusalCause,
    /// The error message of the last rejection. It contains no secrets or control characters.
    pub detail: String,
    /// Source address of the last rejected connection.
    pub from: String,
    /// Time of the first rejection, by this node's clock.
    pub since: Timestamp,
    /// Time of the last rejection.
    pub at: Timestamp,
    /// Number of rejected connections.
    pub count: u64,
    /// Number of successful logins on this node since the first rejection.
    pub logins: u64,
}

impl ClientRefusal {
    /// Retention of an entry after the last rejection with its cause, in milliseconds.
    pub const RECENT_MS: u64 = 900_000;
}

/// Why a connection was rejected.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum ClientRefusalCause {
    /// The client requested an unknown domain.
    UnknownDomain,
    /// The client's token was missing or invalid.
    Token,
    /// The client sent unencrypted HTTP or XMPP to a TLS port.
    MissingTls,
    /// The client started TLS on a port without direct TLS.
    UnexpectedTls,
    /// The TLS handshake failed.
    Tls,
    /// The connection started with a malformed or unexpected PROXY protocol header.
    ProxyProtocol,
    /// The connection to the plain HTTP port did not come from a trusted proxy.
    UntrustedProxy,
    /// The origin of the client's web page is not allowed.
    Origin,
    /// The client's request for a WebSocket was incomplete.
    Upgrade,
    /// A limit was reached.
    Limit,
    /// Too many logins from the client's address had failed.
    TooManyFailures,
    /// A Jitsi service used an incorrect password.
    JitsiPassword,
    /// A token for an OpenID Connect login was malformed, expired or not signed by the issuer.
    OidcToken,
    /// The issuer signed the token, but its claims do not match the domain's settings.
    OidcClaims,
    /// The certificate of a remote server was missing, untrusted, or not valid for its domain.
    ServerCertificate,
    /// The federation policy does not allow the remote server.
    ServerPolicy,
    /// A remote server sent malformed XML or violated the protocol.
    ServerStream,
    /// The OpenID Connect issuer did not complete a single sign-on of the web client.
    OidcSignOn,
    /// A cause added in a later release.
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
            Self::OidcToken => "oidc_token",
            Self::OidcClaims => "oidc_claims",
            Self::ServerCertificate => "server_certificate",
            Self::ServerPolicy => "server_policy",
            Self::ServerStream => "server_stream",
            Self::OidcSignOn => "oidc_sign_on",
            Self::Other => "other",
        }
    }
}
