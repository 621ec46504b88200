//! The directory of a company, by which the users of a domain log in.

mod conflict;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

pub use self::conflict::{DirectoryConflict, DirectoryConflictKind};
use super::Secret;
use crate::time::Timestamp;

/// The external service that authenticates the users of a domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Directory {
    /// An LDAP server, or Active Directory.
    Ldap(Box<Ldap>),
    /// An OpenID Connect provider.
    Oidc(Box<Oidc>),
    /// A custom web service.
    Hook(Box<Hook>),
}

impl Directory {
    /// Whether a setting is in use that the formats of lower levels lack.
    #[must_use]
    pub fn requires_level_6(&self) -> bool {
        match self {
            Self::Oidc(it) => {
                it.id_claim.is_some()
                    || !it.name_domains.is_empty()
                    || !it.required_claims.is_empty()
                    || it.clear_groups_without_claim
            }
            Self::Ldap(_) | Self::Hook(_) => false,
        }
    }

    /// The directory's type and location, in human-readable form.
    #[must_use]
    pub fn described(&self) -> String {
        match self {
            Self::Ldap(it) => format!("LDAP at {}", it.urls.join(", ")),
            Self::Oidc(it) => format!("OIDC issuer {}", it.issuer),
            // The path and the query may have a secret.
            Self::Hook(it) => {
                let (scheme, rest) = it.url.split_once("://").unwrap_or_default();
                let host = rest.split_inclusive(['/', '?', '#']).next();
                format!("hook {scheme}://{}", host.unwrap_or_default())
            }
        }
    }
}

/// An LDAP server. A node searches for the user's entry and binds with its DN.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Ldap {
    /// 1 to 8 servers with the same data, each `ldaps://HOST[:PORT]` or `ldap://HOST[:PORT]`.
    pub urls: Vec<String>,
    /// The TLS mode.
    pub tls: LdapTls,
    /// CA certificates in PEM format for verifying the server. Defaults to the system CAs.
    pub ca: Option<String>,
    /// The DN of the account used for searches; by default searches are anonymous.
    pub bind_dn: Option<String>,
    /// The bind account's password.
    pub bind_password: Option<Secret>,
    /// The base DN for user searches.
    pub base: String,
    /// The user search filter, with `%u` for the user name. The name is read from the first
    /// attribute compared with `%u`. Default `(uid=%u)`.
    pub filter: String,
    /// The attribute that identifies a person, used to detect renames and reused names. Defaults
    /// to the server's id of the entry, such as `entryUUID` or `objectGUID`.
    pub id_attribute: Option<String>,
    /// The base DN for group searches; by default `base`.
    pub group_base: Option<String>,
    /// A filter for the groups whose members may log in; unrestricted by default.
    pub login_groups: Option<String>,
    /// A filter for the groups whose members have each other in their rosters.
    pub shared_groups: Option<String>,
    /// Synchronization interval: 1 to 86400 seconds, or 0 to disable synchronization. Default 300.
    pub sync_seconds: u32,
}

impl Default for Ldap {
    fn default() -> Self {
        Self {
            urls: Vec::new(),
            tls: LdapTls::Verified,
            ca: None,
            bind_dn: None,
            bind_password: None,
            base: String::new(),
            filter: "(uid=%u)".to_owned(),
            id_attribute: None,
            group_base: None,
            login_groups: None,
            shared_groups: None,
            sync_seconds: 300,
        }
    }
}

impl Ldap {
    /// The defaults for Active Directory, which match enabled user accounts by login name.
    #[must_use]
    pub fn active_directory() -> Self {
        Self {
            filter: "(&(objectCategory=person)(objectClass=user)(sAMAccountName=%u)(!(userAccountControl:1.2.840.113556.1.4.803:=2)))".to_owned(),
            id_attribute: Some("objectGUID".to_owned()),
            ..Self::default()
        }
    }
}

/// The TLS mode for connections to an LDAP server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LdapTls {
    /// TLS for `ldaps`, STARTTLS for `ldap`. The certificate must be valid.
    #[default]
    Verified,
    /// TLS for `ldaps`, STARTTLS for `ldap`. The certificate is not verified.
    Unverified,
    /// No STARTTLS for `ldap`: passwords are sent unencrypted.
    Off,
}

/// An OpenID Connect provider whose signed tokens (JWT) authenticate users.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Oidc {
    /// The provider's URL, exactly as in the claim `iss`.
    pub issuer: String,
    /// The accepted values of `aud`, at least one.
    pub audiences: Vec<String>,
    /// CA certificates in PEM format for verifying the server. Defaults to the system CAs.
    pub ca: Option<String>,
    /// The claim with the user's name or address in the domain. Default `preferred_username`.
    pub name_claim: String,
    /// The claim with the user's display name. Default `name`.
    pub display_claim: String,
    /// The claim with the user's groups. Use dots for nested claims. Default `groups`.
    pub groups_claim: String,
    /// The groups whose members may log in; unrestricted by default.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub login_groups: Vec<String>,
    /// The groups whose members have each other in their rosters, or `*` for all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub shared_groups: Vec<String>,
    /// The claim that permanently identifies a person, such as `oid`. Default `sub`. Requires
    /// level 6.
    pub id_claim: Option<String>,
    /// Further domains of addresses in the name claim. The part before the `@` is the user name.
    /// Requires level 6.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub name_domains: Vec<String>,
    /// Claims that each token must have, each with one of the listed values. Requires level 6.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub required_claims: BTreeMap<String, Vec<String>>,
    /// Whether any token without the groups claim removes its user from the issuer's groups. By
    /// default, only that of an app which has had the claim before does. Requires level 6.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub clear_groups_without_claim: bool,
    /// The ID of the client as which the web client logs users in. It must be one of
    /// `audiences`. If omitted, the domain keeps its ID while that is an audience of the same
    /// issuer. An empty string removes it. Requires level 8.
    pub client_id: Option<String>,
    /// The secret of that client, with which the nodes redeem its codes. No response contains it.
    /// If omitted, the domain keeps its secret while issuer and client ID stay the same. An empty
    /// string removes it. Requires level 9.
    pub client_secret: Option<Secret>,
    /// The scopes that the web client requests besides `openid`. If omitted, the domain keeps its
    /// scopes while issuer and client ID stay the same. An empty list restores the default:
    /// `profile`, `email` and, if needed and offered, `groups`. Requires level 9.
    pub scopes: Option<Vec<String>>,
}

impl Default for Oidc {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            audiences: Vec::new(),
            ca: None,
            name_claim: "preferred_username".to_owned(),
            display_claim: "name".to_owned(),
            groups_claim: "groups".to_owned(),
            login_groups: Vec::new(),
            shared_groups: Vec::new(),
            id_claim: None,
            name_domains: Vec::new(),
            required_claims: BTreeMap::new(),
            clear_groups_without_claim: false,
            client_id: None,
            client_secret: None,
            scopes: None,
        }
    }
}

/// A web service that receives one POST request for each login.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Hook {
    /// The hook's URL.
    pub url: String,
    /// The bearer token sent with each request.
    pub secret: Secret,
    /// CA certificates in PEM format for verifying the server. Defaults to the system CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
}

/// The status of a directory, as reported by one node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DirectoryStatus {
    /// The directory's type and location, in human-readable form.
    pub place: String,
    /// The error of the node's last request to the directory.
    pub fault: Option<DirectoryFault>,
    /// When this node, as the leader, last synchronized users with the directory.
    pub compared: Option<Timestamp>,
    /// Up to 10 problems of the last synchronization, such as a full group.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub skipped: Vec<String>,
    /// Up to 100 accounts that this node has found in conflict with the directory, at logins or
    /// synchronizations.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<DirectoryConflict>,
    /// The client IDs of the apps whose logins have never had the groups claim, although their
    /// users have groups of the issuer.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub apps_without_groups: Vec<String>,
}

/// A problem with a directory or its settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DirectoryFault {
    /// The affected setting, such as `ldap.bind_password`.
    pub field: String,
    /// A description of the problem.
    pub what: String,
    /// How to fix the problem.
    pub fix: String,
}

impl std::fmt::Display for DirectoryFault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.field, self.what)
    }
}

/// Tests the directory of a domain without changing anything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct TryDirectory {
    /// The domain.
    pub domain: String,
    /// The settings to test. Defaults to the domain's current settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<Directory>,
}

/// The result of a directory test.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DirectoryReport {
    /// The successful checks, in human-readable form.
    pub found: Vec<String>,
    /// Problems that prevent logins.
    pub faults: Vec<DirectoryFault>,
    /// Problems that do not prevent logins.
    pub warnings: Vec<DirectoryFault>,
    /// The accounts that are open to a first login; absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub open_accounts: Option<OpenAccounts>,
    /// Up to 100 groups that have rooms, but get no members from the directory.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub vacant_groups: Vec<VacantGroup>,
}

/// A group that has rooms, but gets no members from the directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct VacantGroup {
    /// The name of the group.
    pub name: String,
    /// The addresses of its rooms.
    pub rooms: Vec<String>,
    /// Whether the directory had this group. If not, the group is empty, and the directory's next
    /// new group with this name gets its rooms.
    pub has_left: bool,
}

/// Enabled accounts that are not linked to the directory yet. Each goes, with its history, to the
/// person who has its name there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct OpenAccounts {
    /// The number of these accounts.
    pub count: u64,
    /// The first 10 of their names, without the domain.
    pub names: Vec<String>,
}

impl std::fmt::Display for OpenAccounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { count, names } = self;
        let accounts = if *count == 1 {
            "account is"
        } else {
            "accounts are"
        };
        let more = if *count > names.len() as u64 {
            ", ..."
        } else {
            ""
        };
        write!(
            f,
            "{count} {accounts} open to a first login ({}{more}): whoever has such a name in the \
             directory gets the account with its history",
            names.join(", ")
        )
    }
}
