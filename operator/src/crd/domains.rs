//! The parts of the spec that concern further domains of users, and room services. They change without replacing a pod.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DirectorySpec, SecretRef, UsersFrom, XmppClusterSpec};
use crate::release::Release;

/// A DNS name in lower case.
pub(super) const DOMAIN: &str =
    r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$";
/// The name of a Secret.
pub(super) const OBJECT: &str = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$";
/// A URL without a password.
pub(super) const URL: &str = r"^https?://[^/@ ]+(/[!-~]*)?$";

/// A domain of users.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("!has(self.passwords) || self.passwords || (has(self.anonymous) && self.anonymous) || has(self.tokens) || has(self.directory)").message("nobody could log in at this domain: allow passwords, anonymous, tokens or a directory"))]
pub struct DomainSpec {
    /// Its name, a DNS name in lower case. An entry for `spec.domain` replaces `clients.anonymous` and `clients.token`.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub name: String,
    /// Lets its users log in with their passwords. Default true, but false with a `directory` and no `usersFrom`: whom the directory refuses
    /// must not keep a password from before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passwords: Option<bool>,
    /// Lets anybody log in without password and token. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub anonymous: bool,
    /// Lets clients log in with a JSON Web Token. Default: they cannot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tokens: Option<TokensSpec>,
    /// The directory that checks log-ins. Then `passwords` concerns only users who are not in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<DirectorySpec>,
    /// The certificate that its clients are shown. Default: that of `spec.tls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<DomainTls>,
    /// Most clients that one of its users may have at once. Default 16.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub resources: Option<i32>,
    /// The source of its users and their passwords. Without it the operator changes no users there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_from: Option<UsersFrom>,
}

/// The certificate of a domain.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DomainTls {
    /// A Secret with `tls.crt` and `tls.key`. Members use a renewed certificate at once.
    pub secret_ref: SecretRef,
}

/// The JSON Web Tokens that are accepted. Their keys come from exactly one of `keyRef`, `jwksRef`, `jwksUrl` and `keyServer`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("[has(self.keyRef), has(self.jwksRef), has(self.jwksUrl), has(self.keyServer), has(self.secretName)].exists_one(given, given)").message("tokens must have exactly one of keyRef, jwksRef, jwksUrl and keyServer, or else secretName"),
    validation = Rule::new("has(self.secretName) ? has(self.key) != has(self.jwks) : !has(self.key) && !has(self.jwks)").message("secretName needs exactly one of key and jwks, and they need secretName")
)]
pub struct TokensSpec {
    /// A secret for HMAC, or a public key in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_ref: Option<TokenKeyRef>,
    /// A JSON Web Key Set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jwks_ref: Option<TokenKeyRef>,
    /// URL of a JSON Web Key Set. The members' NetworkPolicy lets them connect to its port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub jwks_url: Option<String>,
    /// URL of a key server, which has each public key at `<URL>/<SHA-256 of its kid>.pem`. The members' NetworkPolicy lets them connect
    /// to its port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub key_server: Option<String>,
    /// The only algorithm that is accepted, such as `RS256`. Default: all that fit the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 5),
        regex(pattern = r"^((HS|RS|PS)(256|384|512)|ES256|ES384|EdDSA)$")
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
    /// A token without the claim `room` is valid, for all rooms. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub room_optional: bool,
    /// With `key` or `jwks`, the older form of `keyRef.name` or `jwksRef.name`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT))]
    pub secret_name: String,
    /// The older form of `keyRef.key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
    /// The older form of `jwksRef.key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub jwks: Option<String>,
    /// One more value for `audiences`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 256))]
    pub audience: Option<String>,
    /// One more value for `issuers`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 256))]
    pub issuer: Option<String>,
}

/// The key of a Secret that holds what tokens are checked with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenKeyPlace<'a> {
    /// The field that names the Secret.
    pub field: &'static str,
    /// Name of the Secret.
    pub secret: &'a str,
    /// Key in the Secret.
    pub key: &'a str,
    /// Its value is a JSON Web Key Set.
    pub is_set: bool,
}

impl TokensSpec {
    /// The first release whose members know all these settings as those of `clients.token`.
    #[must_use]
    pub fn first_release(&self) -> Release {
        let has_lists = !self.issuers.is_empty() || !self.audiences.is_empty();
        match self.key_place().is_none()
            || self.algorithm.is_some()
            || self.room_optional
            || has_lists
        {
            true => Release::TOKEN_RULES,
            false => Release::BROWSERS,
        }
    }

    /// Where the keys are, unless they come from a URL.
    #[must_use]
    pub fn key_place(&self) -> Option<TokenKeyPlace<'_>> {
        let (field, secret, key) = match (&self.key_ref, &self.jwks_ref) {
            (Some(place), _) => ("keyRef", &place.name, &place.key),
            (None, Some(place)) => ("jwksRef", &place.name, &place.key),
            (None, None) => (
                "secretName",
                &self.secret_name,
                self.jwks.as_ref().or(self.key.as_ref())?,
            ),
        };
        let is_set = self.jwks_ref.is_some() || self.jwks.is_some();
        Some(TokenKeyPlace {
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
    /// Key in the Secret. Its value may have at most 65 536 bytes.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: String,
}

/// A domain of chat rooms, and the rules for all rooms there.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoomServiceSpec {
    /// Domain of the rooms.
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub domain: String,
    /// Addresses, and domains of users, that may create rooms, at most 100. Default: everybody may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub creators: Vec<String>,
    /// Addresses that own all rooms, at most 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub owners: Vec<String>,
    /// Addresses and domains that may use the service beside these owners, at most 100. Default: everybody may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 1023)))]
    pub senders: Vec<String>,
    /// Settings of new rooms that differ from the usual ones. Existing rooms keep theirs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub defaults: Option<RoomDefaults>,
    /// Fields of the owners' form that owners cannot change, each without `muc#roomconfig_`, such as `persistentroom`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), inner(length(min = 1, max = 32)))]
    pub fixed: Vec<String>,
    /// A new room is open before its owner has configured it. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unlocked: bool,
    /// Domains of tenants, with `*` for one inner label: `conference.*.example.test`. Each tenant has rooms of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+\.\*\.[-a-z0-9.]+$"))]
    pub wildcard: Option<String>,
}

/// Settings of a new room.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RoomDefaults {
    /// Most occupants.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub max_occupants: Option<i32>,
    /// The room stays when it is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub persistent: Option<bool>,
    /// It is in the list that everybody can read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub public: Option<bool>,
    /// Only members may enter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members_only: Option<bool>,
    /// Only members may speak, and others whom a moderator lets speak.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moderated: Option<bool>,
    /// All occupants see real addresses, and not only moderators.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub non_anonymous: Option<bool>,
    /// All who may speak may change the subject.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change_subject: Option<bool>,
    /// All occupants of a members-only room may invite others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allow_invites: Option<bool>,
    /// Occupants are told that somebody logs the room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub logged: Option<bool>,
}

/// A Secret of users that the spec names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserSource<'a> {
    /// The field that names it.
    pub field: String,
    /// Its name.
    pub secret: &'a str,
    /// The domain of its users; `None` for `spec.domain`.
    pub domain: Option<&'a str>,
}

impl XmppClusterSpec {
    /// All Secrets of users.
    #[must_use]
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
    #[must_use]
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

    /// The Secrets with users, with keys of tokens, for directories, and with certificates of domains.
    pub(super) fn given_for_domains(&self) -> impl Iterator<Item = &str> {
        let of_tokens = self
            .all_tokens()
            .filter_map(|it| Some(it.key_place()?.secret));
        let keys = self.all_directories().flat_map(DirectorySpec::references);
        let certificates = self.domains.iter().filter_map(|it| it.tls.as_ref());
        let users = self.user_sources().into_iter().map(|it| it.secret);
        users
            .chain(of_tokens)
            .chain(keys.map(|it| it.name.as_str()))
            .chain(certificates.map(|it| it.secret_ref.name.as_str()))
    }
}
