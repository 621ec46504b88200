//! Domains of users and room services, which are added and removed while the cluster runs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Directory, DirectoryStatus, RoomSettings, Secret};
use crate::config::{RelayKind, Transport};
use crate::time::Timestamp;

/// A user domain. Settings for the first domain override `clients.anonymous` and `[clients.token]`
/// in the configuration files, unless the request keeps [`DomainPart::Anonymous`].
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Domain {
    /// The domain's name, such as `other.example.test`.
    pub name: String,
    /// Whether users may log in with passwords or certificates.
    pub passwords: bool,
    /// Whether clients may log in without a password or token.
    pub anonymous: bool,
    /// The settings for token authentication.
    pub tokens: Option<Tokens>,
    /// The directory that authenticates users. If set, `passwords` applies only to users outside
    /// the directory.
    pub directory: Option<Directory>,
    /// The certificate presented to clients. Defaults to the node's certificate.
    pub certificate: Option<Certificate>,
    /// The relays announced to clients (XEP-0215), at most 16. Defaults to the node's relays.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub relays: Vec<Relay>,
    /// Maximum number of concurrent resources per user, 1 to 1000; by default `clients.resources`.
    pub resources: Option<u32>,
}

/// With whom the users and services of a domain exchange stanzas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReachMode {
    /// Anybody.
    #[default]
    All,
    /// The users and services of the domain, and the listed addresses.
    Domain,
    /// The same, but among the domain's users only mutual contacts, members of a common group, and
    /// the users of applications.
    Contacts,
}

/// A part of a [`Domain`] that a request can leave unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DomainPart {
    /// [`Domain::tokens`].
    Tokens,
    /// [`Domain::certificate`].
    Certificate,
    /// [`Domain::relays`].
    Relays,
    /// [`Domain::directory`].
    Directory,
    /// [`Domain::anonymous`]. If the request also omits tokens, a first domain that reads both
    /// settings from the configuration files continues to read them. Below level 6, the value
    /// is copied from the responding node's file.
    Anonymous,
}

/// The JSON Web Tokens that a domain accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tokens {
    /// The source of the keys.
    pub keys: TokenKeys,
    /// The only accepted algorithm, such as `RS256`. By default, all algorithms that match the key
    /// are accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub algorithm: Option<String>,
    /// The accepted values of `iss`. An empty list or `*` accepts any issuer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub issuers: Vec<String>,
    /// The accepted values of `aud`. An empty list or `*` accepts any audience.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub audiences: Vec<String>,
    /// Whether a token without the claim `room` is valid, for all rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub room_optional: bool,
    /// Whether the occupants of rooms outside Jitsi see `context.user` and `context.group` of each
    /// token. If omitted, the domain keeps its value, which is false at first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub show_claims: Option<bool>,
}

/// The keys that tokens are signed with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TokenKeys {
    /// A secret for HS256, HS384 and HS512, or a public key or certificate in PEM.
    Key(Secret),
    /// A set of keys (JWKS, RFC 7517), as JSON text.
    Jwks(Secret),
    /// The URL of a key set (JWKS).
    JwksUrl(String),
    /// The URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid,
    /// hexadecimal>.pem`.
    KeyServer(String),
}

/// A certificate with its key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The certificate in PEM, followed by intermediates if there are any.
    pub chain: String,
    /// The certificate's private key in PEM.
    pub key: Secret,
}

/// A STUN or TURN server. The fields correspond to the keys of `[[relay]]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Relay {
    /// `stun`, `turn` or `turns`.
    #[serde(rename = "type")]
    pub kind: RelayKind,
    /// The relay's DNS name or IP address.
    pub host: String,
    /// The relay's port.
    pub port: u16,
    /// `udp` or `tcp`.
    pub transport: Transport,
    /// How clients authenticate to the relay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<RelayLogin>,
}

/// How clients authenticate to a TURN server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum RelayLogin {
    /// Each client gets a password derived from a secret shared with the TURN server.
    Secret {
        /// The secret.
        secret: Secret,
        /// How long a password is valid: 60 to 2592000 seconds.
        ttl_seconds: u32,
    },
    /// All clients receive the same user name and password.
    Password {
        /// The user name.
        username: String,
        /// The password.
        password: Secret,
    },
}

/// The status of a user domain, without secrets.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DomainStatus {
    /// The domain's name.
    pub name: String,
    /// Whether this is the first domain, `xmpp.domain`.
    pub first: bool,
    /// Whether the settings are replicated. If false, this is the first domain, configured by the
    /// responding node's file.
    pub replicated: bool,
    /// Whether `anonymous` and `tokens` come from the responding node's file, even if the other
    /// settings are replicated.
    pub anonymous_from_file: bool,
    /// See [`Domain::passwords`].
    pub passwords: bool,
    /// See [`Domain::anonymous`].
    pub anonymous: bool,
    /// A description of the source of token keys; absent if tokens are disabled.
    pub tokens: Option<String>,
    /// The error from the responding node's last attempt to fetch the token keys.
    pub keys_fault: Option<String>,
    /// The domain's directory.
    pub directory: Option<DirectoryStatus>,
    /// The number of imported users without SCRAM-SHA-256 keys. If nonzero, the domain does not
    /// offer SCRAM-SHA-256.
    pub lack_sha256: u64,
    /// The number of imported users without keys for SCRAM-SHA-1.
    pub lack_sha1: u64,
    /// Up to ten users without SCRAM-SHA-1 keys, if other users force the domain to offer only
    /// SCRAM-SHA-1.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_offer: Vec<String>,
    /// When the domain's certificate expires; absent if the domain uses the node's certificate.
    pub certificate_expires: Option<Timestamp>,
    /// The length of that certificate's whole period of validity.
    #[serde(default)]
    pub certificate_lifetime_seconds: Option<u64>,
    /// Whether the domain uses the node's certificate although that certificate is not valid for
    /// the domain.
    pub lacks_certificate: bool,
    /// The number of relays configured for the domain.
    pub relays: u32,
    /// With whom the domain exchanges stanzas; absent if it is open to all.
    pub reach: Option<ReachMode>,
    /// The further addresses and domains that a closed domain reaches.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reach_also: Vec<String>,
    /// What its users may do without an administrator; absent if nothing is allowed.
    #[serde(skip_serializing_if = "super::SelfService::is_off")]
    pub self_service: super::SelfService,
    /// See [`Domain::resources`].
    pub resources: Option<u32>,
}

/// A room service: a domain for chat rooms, and the rules for all its rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomService {
    /// The domain of the rooms.
    pub domain: String,
    /// The addresses and user domains that may create rooms, at most 100; unrestricted by default.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub creators: Vec<String>,
    /// The addresses that own all rooms, at most 100.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub owners: Vec<String>,
    /// The addresses and domains that may use the service in addition to `owners`, at most 100;
    /// unrestricted by default.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub senders: Vec<String>,
    /// The default settings for new rooms. A password is not allowed.
    pub defaults: RoomSettings,
    /// The room configuration fields that owners cannot change, without the prefix
    /// `muc#roomconfig_`, such as `persistentroom`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fixed: Vec<String>,
    /// Whether a new room is open before its owner has configured it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unlocked: bool,
    /// A pattern for tenant domains, such as `conference.*.example.test`. `*` replaces one label
    /// other than the first. Tenants have separate rooms.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wildcard: Option<String>,
}
