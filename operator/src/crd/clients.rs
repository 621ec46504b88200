//! The parts of the spec that concern XMPP clients, their users, and the CAs of bridges and
//! clients.
//!
//! The spec only names the Secret with the users' passwords. A CA is not secret, so it may also be
//! in a ConfigMap.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{AnonymousSpec, RelaySpec, SecretRef, TokensSpec, WebSocketSpec};

/// Settings for XMPP clients. Define users in `usersFrom`, or run `xmpp user add` in a member pod.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClientsSpec {
    /// Enables client connections, with STARTTLS on port 5222 and direct TLS on port 5221. If
    /// `spec.expose` is set, both ports are exposed by default.
    pub enabled: bool,
    /// Offers the SASL mechanism PLAIN in addition to SCRAM. Each PLAIN login uses a few
    /// milliseconds of CPU time. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plain: bool,
    /// Seconds that a client may be idle before the server pings it. Default 30, or 600 for chat
    /// clients if `spec.chat` is set.
    #[schemars(range(min = 5, max = 86_400))]
    pub idle_timeout_seconds: Option<i64>,
    /// Seconds during which a disconnected client can resume its session. A client can request a
    /// shorter timeout. Default: the value of `limits.detachTimeoutSeconds`. If you set
    /// neither this field nor `limits.detachTimeoutSeconds`, the timeout is 600 seconds for
    /// chat clients, and after a member failure. In Jitsi's domains it is then 60 seconds, or
    /// 15 if jicofo or a videobridge disconnects from a healthy member.
    #[schemars(range(min = 5, max = 86_400))]
    pub detach_timeout_seconds: Option<i64>,
    /// The CAs that are trusted when users log in with a client certificate instead of a password.
    /// The client certificate must contain the user's address (`id-on-xmppAddr`) and be issued
    /// by one of these CAs. CA changes take effect without a restart. By default, certificate
    /// login is disabled.
    #[serde(default, rename = "clientCA")]
    pub client_ca: Option<CaRef>,
    /// The source of users and their passwords. If this field is not set, the operator does not
    /// change any users, including users that it created earlier.
    pub users_from: Option<UsersFrom>,
    /// WebSocket and BOSH connections for browsers. Disabled by default.
    pub web_socket: Option<WebSocketSpec>,
    /// Anonymous login. Disabled by default.
    pub anonymous: Option<AnonymousSpec>,
    /// Requires anonymous clients to present a JSON Web Token. By default, no token is required.
    ///
    /// Deprecated: a later API version will have only `domains[].tokens`, which also accepts
    /// an entry for `spec.domain`. This field keeps working.
    pub token: Option<TokensSpec>,
    /// STUN and TURN servers for calls, at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub relays: Vec<RelaySpec>,
}

/// Users and their passwords.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UsersFrom {
    /// A Secret with at most 1000 users. Each key is a user name, and its value is the password.
    /// Deleting a key removes the user if the operator created that user, and otherwise disables
    /// it.
    pub secret_ref: SecretRef,
}

/// PEM-encoded CA certificates from either a Secret or a ConfigMap in the same namespace. The
/// operator never changes the referenced object.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("has(self.secretRef) != has(self.configMapRef)").message("a CA must have exactly one of secretRef and configMapRef"))]
pub struct CaRef {
    /// The Secret that contains the CA certificates.
    pub secret_ref: Option<CaKeyRef>,
    /// The ConfigMap that contains the CA certificates.
    pub config_map_ref: Option<CaKeyRef>,
}

/// Selects a key with PEM-encoded CA certificates from a Secret or ConfigMap in the same namespace.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CaKeyRef {
    /// Name of the Secret or ConfigMap.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub name: String,
    /// Key that contains the certificates. Its value must not exceed 262 144 bytes. Default
    /// `ca.crt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
}

impl CaRef {
    /// Kind and name of the object, and the key in it.
    pub fn source(&self) -> (&'static str, &str, &str) {
        let (kind, given) = match (&self.secret_ref, &self.config_map_ref) {
            (Some(given), _) => ("Secret", given),
            (None, Some(given)) => ("ConfigMap", given),
            // The API server refuses a spec that names neither. An object without a name does not
            // exist.
            (None, None) => return ("ConfigMap", "", "ca.crt"),
        };
        (kind, &given.name, given.key.as_deref().unwrap_or("ca.crt"))
    }
}
