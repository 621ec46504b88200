//! The parts of the spec that concern further domains of users, and room services. They change
//! without replacing a pod.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{DirectorySpec, SecretRef, UsersFrom, XmppClusterSpec};

/// A DNS name in lower case.
pub(super) const DOMAIN: &str =
    r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$";
/// The name of a Secret.
pub(super) const OBJECT: &str = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$";
/// A URL without a password.
pub(super) const URL: &str = r"^https?://[^/@ ]+(/[!-~]*)?$";

/// A user domain.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("!has(self.passwords) || self.passwords || (has(self.anonymous) && self.anonymous) || has(self.tokens) || has(self.directory)").message("this domain has no login method: enable passwords, anonymous, tokens or a directory"))]
#[x_kube(validation = Rule::new("!has(self.reachAlso) || has(self.reach)").message("reachAlso applies only to a closed domain: set reach to Domain or Contacts"))]
pub struct DomainSpec {
    /// The domain name, in lower case. If it equals `spec.domain`, this entry overrides
    /// `clients.anonymous` and `clients.token`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub name: String,
    /// Allows login with passwords stored in the cluster. The default is normally true. If
    /// `directory` is set and `usersFrom` is not, the default is false, so that users rejected
    /// by the directory cannot log in with an old password.
    pub passwords: Option<bool>,
    /// Allows anyone to log in without a password or token. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub anonymous: bool,
    /// Allows clients to log in with a JSON Web Token. Disabled by default.
    pub tokens: Option<TokensSpec>,
    /// An external directory that authenticates users. If this field is set, passwords stored in
    /// the cluster (see `passwords`) work only for users who are not in the directory.
    pub directory: Option<DirectorySpec>,
    /// The certificate presented to clients of this domain. Default: the certificate from
    /// `spec.tls`.
    pub tls: Option<DomainTls>,
    /// Maximum number of concurrent sessions per user. Default 16.
    #[schemars(range(min = 1, max = 1000))]
    pub resources: Option<i32>,
    /// With whom the domain's users and rooms exchange messages and presence. `All`: anybody.
    /// `Domain`: only its own users and services. `Contacts`: the same, but among users only
    /// mutual contacts, group members and applications. Deleting this field opens the domain
    /// again.
    pub reach: Option<DomainReach>,
    /// Up to 64 further addresses or domains that a closed domain reaches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 256), regex(pattern = r"^[^/*, ]+$"))
    )]
    pub reach_also: Vec<String>,
    /// Lets the domain's users search for each other by name. Requires cluster level 8. Default
    /// false.
    pub search: Option<bool>,
    /// Lets users delete their own accounts, which are erased after 7 days. Users from `usersFrom`
    /// or a directory cannot. Requires cluster level 8. Default false.
    pub self_removal: Option<bool>,
    /// Allows invitations with which several people create accounts. Requires cluster level 8.
    /// Default false.
    pub multi_use_invitations: Option<bool>,
    /// The source of this domain's users and their passwords. If this field is not set, the
    /// operator does not change the domain's users.
    pub users_from: Option<UsersFrom>,
}

/// With whom a domain exchanges stanzas.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum DomainReach {
    /// Anybody.
    All,
    /// Its own users and services.
    Domain,
    /// Its services, and contacts among its users.
    Contacts,
}

/// The certificate of a domain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DomainTls {
    /// A Secret with `tls.crt` and `tls.key`. A renewed certificate takes effect immediately.
    pub secret_ref: SecretRef,
}

/// Settings for verifying JSON Web Tokens. Set exactly one of `keyRef`, `jwksRef`, `jwksUrl` and
/// `keyServer` as the source of keys.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl), has(self.keyServer), has(self.secretName)].exists_one(given, given)").message("tokens must have exactly one of keyRef, jwksRef, jwksUrl and keyServer, or the legacy field secretName"),
    validation = Rule::new("has(self.secretName) ? has(self.key) != has(self.jwks) : !has(self.key) && !has(self.jwks)").message("secretName must be set together with exactly one of key and jwks")
)]
pub struct TokensSpec {
    /// A Secret that contains an HMAC secret or a PEM-encoded public key.
    pub key_ref: Option<TokenKeyRef>,
    /// A Secret that contains a JSON Web Key Set.
    pub jwks_ref: Option<TokenKeyRef>,
    /// URL of a JSON Web Key Set. The members' NetworkPolicy allows connections to the port in
    /// this URL.
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub jwks_url: Option<String>,
    /// URL of a server that provides public keys. Each key is fetched from `<URL>/<hash>.pem`,
    /// where `<hash>` is the SHA-256 hash of the key ID (`kid`). The members' NetworkPolicy
    /// allows connections to the port in this URL.
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub key_server: Option<String>,
    /// The required signature algorithm: `EdDSA`, or `HS`, `RS`, `PS` or `ES` followed by `256`,
    /// `384` or `512`. Default: any algorithm that matches the key type.
    #[schemars(
        length(max = 5),
        regex(pattern = r"^((HS|RS|PS)(256|384|512)|ES256|ES384|ES512|EdDSA)$")
    )]
    pub algorithm: Option<String>,
    /// Accepted issuers (`iss`), at most 100. Default: any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 256)))]
    pub issuers: Vec<String>,
    /// Accepted audiences (`aud`), at most 100. Default: any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 256)))]
    pub audiences: Vec<String>,
    /// Accepts tokens without a `room` claim. Such tokens are valid for all rooms. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub room_optional: bool,
    /// Shows `context.user` and `context.group` of each token in rooms outside Jitsi. Default
    /// false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub show_claims: bool,
    /// Deprecated: use `keyRef.name` or `jwksRef.name`. Requires `key` or `jwks`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub secret_name: String,
    /// Deprecated: use `keyRef.key`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
    /// Deprecated: use `jwksRef.key`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub jwks: Option<String>,
    /// Deprecated: use `audiences`. This audience is accepted in addition to those.
    #[schemars(length(min = 1, max = 256))]
    pub audience: Option<String>,
    /// Deprecated: use `issuers`. This issuer is accepted in addition to those.
    #[schemars(length(min = 1, max = 256))]
    pub issuer: Option<String>,
}

/// The key of a Secret that holds what tokens are checked with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenKeySource<'a> {
    /// The field that names the Secret.
    pub field: &'static str,
    /// Name of the Secret.
    pub secret: &'a str,
    /// Key in the Secret.
    pub key: &'a str,
    /// The value of the key is a JSON Web Key Set.
    pub is_set: bool,
}

impl TokensSpec {
    /// Where the keys are, unless they come from a URL.
    pub fn key_source(&self) -> Option<TokenKeySource<'_>> {
        let (field, secret, key) = match (&self.key_ref, &self.jwks_ref) {
            (Some(source), _) => ("keyRef", &source.name, &source.key),
            (None, Some(source)) => ("jwksRef", &source.name, &source.key),
            (None, None) => (
                "secretName",
                &self.secret_name,
                self.jwks.as_ref().or(self.key.as_ref())?,
            ),
        };
        let is_set = self.jwks_ref.is_some() || self.jwks.is_some();
        Some(TokenKeySource {
            field,
            secret,
            key,
            is_set,
        })
    }
}

/// A key of a Secret in the same namespace. The operator reads it and never changes it.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TokenKeyRef {
    /// Name of the Secret.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub name: String,
    /// Key in the Secret. The value stored under this key must not exceed 65 536 bytes.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: String,
}

/// A chat room service and the settings that apply to all its rooms.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoomServiceSpec {
    /// Domain of the rooms.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub domain: String,
    /// Addresses and user domains that may create rooms, at most 100. By default, anyone can
    /// create rooms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub creators: Vec<String>,
    /// Addresses that have owner permissions in every room, at most 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub owners: Vec<String>,
    /// Up to 100 addresses and domains that may use the service. The addresses in `owners` may
    /// also use it. By default, anyone can use the service.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub senders: Vec<String>,
    /// Default settings for new rooms. Existing rooms are not affected.
    pub defaults: Option<RoomDefaults>,
    /// Room configuration fields that room owners cannot change. Omit the `muc#roomconfig_`
    /// prefix, as in `persistentroom`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(min = 1, max = 32)))]
    pub fixed: Vec<String>,
    /// Allows users to join a new room before its owner has configured it. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unlocked: bool,
    /// Pattern for tenant domains, such as `conference.*.example.test`, where `*` matches exactly
    /// one DNS label. Each tenant has separate rooms.
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+\.\*\.[-a-z0-9.]+$"))]
    pub wildcard: Option<String>,
}

/// Settings of a new room.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoomDefaults {
    /// Maximum number of occupants.
    #[schemars(range(min = 1, max = 1000))]
    pub max_occupants: Option<i32>,
    /// Keeps the room after the last occupant leaves.
    pub persistent: Option<bool>,
    /// Includes the room in the public room list.
    pub public: Option<bool>,
    /// Only room members may join.
    pub members_only: Option<bool>,
    /// Only room members, and occupants granted voice by a moderator, may send messages.
    pub moderated: Option<bool>,
    /// Shows real addresses to all occupants instead of only to moderators.
    pub non_anonymous: Option<bool>,
    /// Allows all occupants who can send messages to change the subject.
    pub change_subject: Option<bool>,
    /// All occupants of a members-only room may invite others.
    pub allow_invites: Option<bool>,
    /// Notifies occupants that the room is publicly logged.
    pub logged: Option<bool>,
    /// Stores messages in the room's history and archive. Default true.
    pub archived: Option<bool>,
}

/// A Secret of users that the spec names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserSource<'a> {
    /// The field that names it.
    pub field: String,
    /// Name of the Secret.
    pub secret: &'a str,
    /// The domain of its users; `None` for `spec.domain`.
    pub domain: Option<&'a str>,
}

impl XmppClusterSpec {
    /// All Secrets of users.
    pub fn user_sources(&self) -> Vec<UserSource<'_>> {
        let clients = self.clients.iter();
        let first = clients.map(|it| ("spec.clients".to_owned(), &it.users_from, &*self.domain));
        let further = self.domains.iter().map(|it| {
            let field = format!("spec.domains[{}]", it.name);
            (field, &it.users_from, &*it.name)
        });
        let jitsi = self.jitsi.iter();
        let jitsi = jitsi.map(|it| ("spec.jitsi".to_owned(), &it.users_from, it.domain()));
        let all = first.chain(further).chain(jitsi);
        all.filter_map(|(field, from, domain)| {
            Some(UserSource {
                field: format!("{field}.usersFrom"),
                secret: &from.as_ref()?.secret_ref.name,
                domain: Some(domain).filter(|domain| *domain != self.domain),
            })
        })
        .collect()
    }

    /// Whether the spec names a Secret of users.
    pub fn manages_users(&self) -> bool {
        !self.user_sources().is_empty()
    }

    /// The URLs from which members get the keys of tokens.
    pub fn key_urls(&self) -> impl Iterator<Item = &str> {
        let urls = self.all_tokens().chain(self.token());
        urls.filter_map(|it| it.jwks_url.as_deref().or(it.key_server.as_deref()))
    }

    /// The URLs of directories.
    pub fn directory_urls(&self) -> impl Iterator<Item = &str> {
        self.all_directories().flat_map(DirectorySpec::urls)
    }

    fn all_directories(&self) -> impl Iterator<Item = &DirectorySpec> {
        let further = self.domains.iter().filter_map(|it| it.directory.as_ref());
        further.chain(self.jitsi.iter().filter_map(|it| it.directory.as_ref()))
    }

    fn all_tokens(&self) -> impl Iterator<Item = &TokensSpec> {
        let further = self.domains.iter().filter_map(|it| it.tokens.as_ref());
        further.chain(self.jitsi.iter().filter_map(|it| it.tokens.as_ref()))
    }

    /// The Secrets with users, with keys of tokens, for directories, and with certificates of
    /// domains.
    pub(super) fn given_for_domains(&self) -> impl Iterator<Item = &str> {
        let of_tokens = self
            .all_tokens()
            .filter_map(|it| Some(it.key_source()?.secret));
        let keys = self.all_directories().flat_map(DirectorySpec::references);
        let certificates = self.domains.iter().filter_map(|it| it.tls.as_ref());
        let users = self.user_sources().into_iter().map(|it| it.secret);
        users
            .chain(of_tokens)
            .chain(keys.map(|it| it.name.as_str()))
            .chain(certificates.map(|it| it.secret_ref.name.as_str()))
    }
}
