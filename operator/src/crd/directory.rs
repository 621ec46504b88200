//! The part of the spec that names the directory of a domain. It changes without replacing a pod.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::TokenKeyRef;
use super::domains::URL;

/// The directory that checks log-ins: exactly one of `ldap`, `oidc` and `hook`. The members' NetworkPolicy lets them connect to its ports.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("[has(self.ldap), has(self.oidc), has(self.hook)].exists_one(given, given)").message("directory must have exactly one of ldap, oidc and hook"))]
pub struct DirectorySpec {
    /// An LDAP server, or Active Directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ldap: Option<LdapSpec>,
    /// An issuer of OpenID Connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub oidc: Option<OidcSpec>,
    /// A web service that gets one POST for each log-in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hook: Option<HookSpec>,
    /// The CA of its certificate, in PEM. Default: the CAs in the members' image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_ref: Option<TokenKeyRef>,
}

/// An LDAP server. Members search for the user's entry, and bind as that.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LdapSpec {
    /// Servers with the same data, each `ldaps://HOST[:PORT]`, or `ldap://HOST[:PORT]` with STARTTLS.
    #[schemars(
        length(min = 1, max = 8),
        inner(length(max = 300), regex(pattern = r"^ldaps?://[^/@ ]+/?$"))
    )]
    pub urls: Vec<String>,
    /// The entry below which the users are.
    #[schemars(length(min = 1, max = 2048))]
    pub base: String,
    /// Takes the defaults for Active Directory: users log in by `sAMAccountName`, and `objectGUID` identifies them. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub active_directory: bool,
    /// Finds a user, with `%u` for the name. Default `(uid=%u)`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub filter: Option<String>,
    /// The account that searches. Default: anonymous.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub bind_dn: Option<String>,
    /// Its password.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bind_password_ref: Option<TokenKeyRef>,
    /// How connections are protected. Default `Verified`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<LdapTlsKind>,
    /// An attribute such as `entryUUID` that identifies a person, so that another one of the same name is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub id_attribute: Option<String>,
    /// The entry below which the groups are. Default: `base`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub group_base: Option<String>,
    /// A filter for the groups whose members may log in. Default: all users may.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub login_groups: Option<String>,
    /// A filter for the groups whose members have each other in their rosters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub shared_groups: Option<String>,
    /// How often the leader compares the directory with the users, or 0 for never. Default 300.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 86400))]
    pub sync_seconds: Option<i32>,
}

/// How connections to an LDAP server are protected.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum LdapTlsKind {
    /// TLS or STARTTLS, with a valid certificate.
    Verified,
    /// The same with any certificate.
    Unverified,
    /// Passwords cross the network as they are.
    Disabled,
}

/// An issuer of OpenID Connect.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OidcSpec {
    /// Its URL, exactly as in the claim `iss`.
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub issuer: String,
    /// Accepted audiences (`aud`).
    #[schemars(length(min = 1, max = 100), inner(length(min = 1, max = 256)))]
    pub audiences: Vec<String>,
    /// The claim with the user's name or address. Default `preferred_username`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub name_claim: Option<String>,
    /// The claim with the name that colleagues see. Default `name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub display_claim: Option<String>,
    /// The claim with the user's groups. Default `groups`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2048))]
    pub groups_claim: Option<String>,
    /// The groups whose members may log in. Default: all users may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 256)))]
    pub login_groups: Vec<String>,
    /// The groups whose members have each other in their rosters, or `*` for all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 256)))]
    pub shared_groups: Vec<String>,
}

/// A web service that checks passwords.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HookSpec {
    /// Its URL, with HTTPS unless it is at localhost.
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub url: String,
    /// What it gets as the bearer token of each request.
    pub secret_ref: TokenKeyRef,
}

impl DirectorySpec {
    /// The URLs to which members connect.
    pub(super) fn urls(&self) -> impl Iterator<Item = &str> {
        let ldap = self.ldap.iter().flat_map(|it| &it.urls);
        ldap.chain(self.oidc.iter().map(|it| &it.issuer))
            .chain(self.hook.iter().map(|it| &it.url))
            .map(String::as_str)
    }

    /// The keys of Secrets that it names.
    pub(super) fn references(&self) -> impl Iterator<Item = &TokenKeyRef> {
        let password = self
            .ldap
            .iter()
            .filter_map(|it| it.bind_password_ref.as_ref());
        password
            .chain(self.hook.iter().map(|it| &it.secret_ref))
            .chain(&self.ca_ref)
    }
}
