//! Domains of users and room services, which are added and removed while the cluster runs.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Directory, DirectoryStatus, RoomSettings, Secret};
use crate::config::{RelayKind, Transport};
use crate::time::Timestamp;

/// A domain of users. Settings for the first domain replace `clients.anonymous` and `[clients.token]` of the nodes' files, unless
/// the request keeps [`DomainPart::Anonymous`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Domain {
    /// The domain's name, such as `other.example.test`.
    pub name: String,
    /// Whether its users may log in with their passwords or certificates.
    pub passwords: bool,
    /// Whether anybody may log in without password and token.
    pub anonymous: bool,
    /// The tokens by which clients may log in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tokens: Option<Tokens>,
    /// The directory that checks the logins of its users. Then `passwords` concerns only users who are not in it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<Directory>,
    /// The certificate that its clients are shown; by default that of the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Certificate>,
    /// The relays announced to clients (XEP-0215), at most 16; by default those of the node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub relays: Vec<Relay>,
    /// Resources that one of its users may have at once, 1 to 1000; by default `clients.resources`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resources: Option<u32>,
}

/// A part of a [`Domain`] that a request can leave unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    /// [`Domain::anonymous`]. If the request names no tokens either, a first domain that takes both from the nodes' files continues to
    /// do so. Below level 6, it gets the value of the answering node's file.
    Anonymous,
}

/// The JSON Web Tokens that a domain accepts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Tokens {
    /// Where the keys come from.
    pub keys: TokenKeys,
    /// The only algorithm that is accepted, such as `RS256`; by default all that fit the key.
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
}

/// The keys that tokens are signed with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TokenKeys {
    /// A secret for HS256, HS384 and HS512, or a public key or certificate in PEM.
    Key(Secret),
    /// A set of keys (JWKS, RFC 7517), as JSON text.
    Jwks(Secret),
    /// The URL of such a set.
    JwksUrl(String),
    /// The URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid, hexadecimal>.pem`.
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

/// A server for STUN or TURN. The fields mean what the keys of `[[relay]]` mean.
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
    /// How clients log in there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<RelayLogin>,
}

/// How clients log in at a TURN server.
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
    /// All get the same name and password.
    Password {
        /// The name.
        username: String,
        /// The password.
        password: Secret,
    },
}

/// A domain of users without its secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DomainStatus {
    /// The domain's name.
    pub name: String,
    /// Whether it is the first domain, `xmpp.domain`.
    pub first: bool,
    /// Whether the settings are replicated. If false, this is the first domain, configured by the responding node's
    /// file.
    pub replicated: bool,
    /// Whether `anonymous` and `tokens` are those of the answering node's file, even if the cluster has the other settings.
    pub anonymous_from_file: bool,
    /// See [`Domain::passwords`].
    pub passwords: bool,
    /// See [`Domain::anonymous`].
    pub anonymous: bool,
    /// A description of the source of token keys; absent if tokens are disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tokens: Option<String>,
    /// Why the answering node could not get these keys from their URL, the last time that it tried.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keys_fault: Option<String>,
    /// The domain's directory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<DirectoryStatus>,
    /// The number of imported users without keys for SCRAM-SHA-256. While there are any, the domain does not offer it.
    pub lack_sha256: u64,
    /// The number of imported users without keys for SCRAM-SHA-1.
    pub lack_sha1: u64,
    /// Up to ten users without SCRAM-SHA-1 keys, if other users force the domain to offer only SCRAM-SHA-1.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_offer: Vec<String>,
    /// When its own certificate expires; absent if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_expires: Option<Timestamp>,
    /// Whether the domain uses the node's certificate although that certificate is not valid for the domain.
    pub lacks_certificate: bool,
    /// The number of its own relays.
    pub relays: u32,
    /// See [`Domain::resources`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resources: Option<u32>,
}

/// A domain of chat rooms, and the rules for all rooms there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomService {
    /// The domain of the rooms.
    pub domain: String,
    /// The addresses, and the domains of users, that may create rooms, at most 100; by default everybody may.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub creators: Vec<String>,
    /// The addresses that own all rooms, at most 100.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub owners: Vec<String>,
    /// The addresses and domains that may use the service beside these owners, at most 100; by default everybody may.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub senders: Vec<String>,
    /// The default settings for new rooms. A password is not allowed.
    pub defaults: RoomSettings,
    /// The fields of the owners' form that owners cannot change, each without `muc#roomconfig_`, such as `persistentroom`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub fixed: Vec<String>,
    /// Whether a new room is open before its owner has configured it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unlocked: bool,
    /// The domains of tenants, with `*` for one label that is not the first: `conference.*.example.test`. Each tenant has rooms of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wildcard: Option<String>,
}
