//! The parts of the spec that concern XMPP clients, their users, and the CAs of bridges and clients.
//!
//! The spec only names the Secret with the users' passwords. A CA is not secret, so it may also be in a ConfigMap.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{AnonymousSpec, RelaySpec, SecretRef, TokenSpec, WebSocketSpec};

/// XMPP clients. Their users come from `usersFrom`; others can be added by `xmpp user add` in the pod of a member.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClientsSpec {
    /// Lets clients connect: with STARTTLS on port 5222, and with TLS from the first byte on port 5221. `expose` covers both ports.
    pub enabled: bool,
    /// Offers the SASL mechanism PLAIN beside SCRAM. Each login by PLAIN costs a member some milliseconds. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub plain: bool,
    /// Seconds for which a client may be silent before a member pings it. Phones need some minutes to save their
    /// batteries. Default 30.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 5, max = 86_400))]
    pub idle_timeout_seconds: Option<i64>,
    /// Seconds for which the session of a disconnected client waits to be resumed; a client can ask for less. Default:
    /// `limits.detachTimeoutSeconds`. If neither is set, the session waits 600 seconds after its member has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 5, max = 86_400))]
    pub detach_timeout_seconds: Option<i64>,
    /// Lets users log in with a certificate instead of a password. It must contain the user's address (`id-on-xmppAddr`), and be issued
    /// by one of these CAs. Changed CAs are used without a restart. Default: users need a password.
    #[serde(default, rename = "clientCA", skip_serializing_if = "Option::is_none")]
    pub client_ca: Option<CaRef>,
    /// The source of users and their passwords. Without it the operator changes no users, not even those that it created before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_from: Option<UsersFrom>,
    /// Lets browsers connect by WebSocket. Default: they cannot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_socket: Option<WebSocketSpec>,
    /// Lets clients connect without a password. Default: they cannot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anonymous: Option<AnonymousSpec>,
    /// Requires a token of clients without a password. Default: they need none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<TokenSpec>,
    /// STUN and TURN servers for calls, at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub relays: Vec<RelaySpec>,
}

/// Users and their passwords.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UsersFrom {
    /// A Secret with at most 1000 users. Each key is the name of a user, and its value is the password. Deleting a key
    /// removes that user, if the operator created it. A user that already existed takes its password from the Secret but is never
    /// removed.
    pub secret_ref: SecretRef,
}

/// CAs in PEM, from exactly one of a Secret and a ConfigMap in the same namespace. The operator never changes that object.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("has(self.secretRef) != has(self.configMapRef)").message("a CA must have exactly one of secretRef and configMapRef"))]
pub struct CaRef {
    /// The Secret with the CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<CaKeyRef>,
    /// The ConfigMap with the CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config_map_ref: Option<CaKeyRef>,
}

/// A key of an object in the same namespace that holds CAs in PEM.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CaKeyRef {
    /// Name of the object.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub name: String,
    /// Key in the object. Its value may have at most 65 536 bytes. Default `ca.crt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
}

impl CaRef {
    /// Kind and name of the object, and the key in it.
    #[must_use]
    pub fn place(&self) -> (&'static str, &str, &str) {
        let (kind, given) = match (&self.secret_ref, &self.config_map_ref) {
            (Some(given), _) => ("Secret", given),
            (None, Some(given)) => ("ConfigMap", given),
            // The API server refuses a spec that names neither. An object without a name does not exist.
            (None, None) => return ("ConfigMap", "", "ca.crt"),
        };
        (kind, &given.name, given.key.as_deref().unwrap_or("ca.crt"))
    }
}
