//! The part of the spec that names the directory of a domain. It changes without replacing a pod.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::TokenKeyRef;
use super::domains::URL;

/// An external directory that authenticates users. Set exactly one of `ldap`, `oidc` and `hook`.
/// The members' NetworkPolicy allows connections to the directory's ports.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("[has(self.ldap), has(self.oidc), has(self.hook)].exists_one(given, given)").message("directory must have exactly one of ldap, oidc and hook"))]
pub struct DirectorySpec {
    /// An LDAP server, or Active Directory.
    pub ldap: Option<LdapSpec>,
    /// An OpenID Connect provider.
    pub oidc: Option<OidcSpec>,
    /// A web service that verifies passwords. It receives one POST request per login.
    pub hook: Option<HookSpec>,
    /// The PEM-encoded CA used to verify the directory's certificate. Default: the CAs in the
    /// member image.
    pub ca_ref: Option<TokenKeyRef>,
}

/// An LDAP server. To verify a password, a member searches for the user's entry and then binds as
/// that user.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LdapSpec {
    /// URLs of the LDAP servers. All listed servers must hold the same data. Use
    /// `ldaps://HOST[:PORT]` for TLS, or `ldap://HOST[:PORT]` for STARTTLS.
    #[schemars(
        length(min = 1, max = 8),
        inner(length(max = 300), regex(pattern = r"^ldaps?://[^/@ ]+/?$"))
    )]
    pub urls: Vec<String>,
    /// Base DN for user searches.
    #[schemars(length(min = 1, max = 2048))]
    pub base: String,
    /// Uses the defaults for Active Directory: `sAMAccountName` as the login name and `objectGUID`
    /// as the unique ID. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub active_directory: bool,
    /// Search filter for users, in which `%u` is replaced with the user name. Default `(uid=%u)`.
    #[schemars(length(min = 1, max = 2048))]
    pub filter: Option<String>,
    /// DN of the account used for searches. Default: anonymous bind.
    #[schemars(length(min = 1, max = 2048))]
    pub bind_dn: Option<String>,
    /// A Secret that contains the password of the account used for searches.
    pub bind_password_ref: Option<TokenKeyRef>,
    /// TLS mode for LDAP connections. Default `Verified`.
    pub tls: Option<LdapTlsKind>,
    /// The LDAP attribute that identifies a person, used to detect renames and to keep a new
    /// person with a reused name out of the existing account. Default: the server's ID of the
    /// entry, such as `entryUUID` or `objectGUID`.
    #[schemars(length(min = 1, max = 2048))]
    pub id_attribute: Option<String>,
    /// Base DN for group searches. Default: the value of `base`.
    #[schemars(length(min = 1, max = 2048))]
    pub group_base: Option<String>,
    /// Search filter for the groups whose members may log in. By default, all users may log in.
    #[schemars(length(min = 1, max = 2048))]
    pub login_groups: Option<String>,
    /// Search filter for the groups whose members appear in each other's rosters (contact lists).
    #[schemars(length(min = 1, max = 2048))]
    pub shared_groups: Option<String>,
    /// Interval in seconds at which users are synchronized with the directory. 0 disables
    /// synchronization. Default 300.
    #[schemars(range(min = 0, max = 86400))]
    pub sync_seconds: Option<i32>,
}

/// TLS mode for LDAP connections.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum LdapTlsKind {
    /// Use TLS or STARTTLS, and verify the server's certificate.
    Verified,
    /// Use TLS or STARTTLS without verifying the server's certificate.
    Unverified,
    /// Do not use TLS. Passwords are sent unencrypted.
    Disabled,
}

/// An OpenID Connect provider.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OidcSpec {
    /// Issuer URL. It must exactly match the `iss` claim.
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub issuer: String,
    /// Accepted audiences (`aud`).
    #[schemars(length(min = 1, max = 100), inner(length(min = 1, max = 256)))]
    pub audiences: Vec<String>,
    /// The claim that contains the user's name or address. Default `preferred_username`.
    #[schemars(length(min = 1, max = 2048))]
    pub name_claim: Option<String>,
    /// The claim that contains the user's display name. Default `name`.
    #[schemars(length(min = 1, max = 2048))]
    pub display_claim: Option<String>,
    /// The claim that contains the user's groups. Default `groups`.
    #[schemars(length(min = 1, max = 2048))]
    pub groups_claim: Option<String>,
    /// The groups whose members may log in. By default, all users may log in.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 256)))]
    pub login_groups: Vec<String>,
    /// The groups whose members appear in each other's rosters (contact lists). Use `*` to select
    /// all groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 256)))]
    pub shared_groups: Vec<String>,
    /// The claim that permanently identifies a person, such as `oid` for Microsoft Entra ID.
    /// Default `sub`.
    #[schemars(length(min = 1, max = 255))]
    pub id_claim: Option<String>,
    /// Further domains of addresses in the name claim. The part before the `@` is the user name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 253)))]
    pub name_domains: Vec<String>,
    /// Up to 16 claims that each token must have, each with its allowed values, such as `hd:
    /// [example.test]`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub required_claims: BTreeMap<String, Vec<String>>,
    /// Lets a token without the groups claim end the issuer's memberships, even if its app has
    /// never had the claim. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clear_groups_without_claim: bool,
    /// The ID of the client as which the web client logs users in. It must be one of
    /// `audiences`. Requires cluster level 8.
    #[schemars(length(min = 1, max = 2048))]
    pub client_id: Option<String>,
    /// A Secret that contains the secret of that client. Default: a public client, whose codes the
    /// browser redeems. Requires cluster level 9.
    pub client_secret_ref: Option<TokenKeyRef>,
    /// The scopes that the web client requests besides `openid`. Default `profile`, `email` and,
    /// if needed and offered, `groups`. Requires cluster level 9.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 1, max = 256)))]
    pub scopes: Vec<String>,
}

/// A web service that checks passwords.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HookSpec {
    /// URL of the service. HTTPS is required unless the host is localhost.
    #[schemars(length(max = 2048), regex(pattern = URL))]
    pub url: String,
    /// A Secret that contains the bearer token sent with each request.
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
        let client = self.oidc.as_ref();
        password
            .chain(client.and_then(|it| it.client_secret_ref.as_ref()))
            .chain(self.hook.iter().map(|it| &it.secret_ref))
            .chain(&self.ca_ref)
    }
}
