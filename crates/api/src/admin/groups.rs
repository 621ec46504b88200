//! Groups of users, and their rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::check::{count, field, first};
use super::{Consequences, Warning};
use crate::config::ValidationError;

/// A group, whose members have each other as contacts and share its rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Group {
    /// The name, which apps show in the contact list.
    pub name: String,
    /// The domain of its members.
    pub domain: String,
    /// Whether all users of the domain who can log in are members.
    pub everyone: bool,
    /// The number of members.
    pub size: u64,
    /// The number of users who lack the contacts of the group of all users, because it is full.
    /// Below level 8, they also lack its rooms.
    pub left_out: u64,
    /// The rooms, sorted by address.
    pub rooms: Vec<GroupRoom>,
    /// Which group of a directory it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<GroupDirectory>,
    /// Whether a Kubernetes manifest lists it. Such a group cannot be renamed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub listed: bool,
    /// The number of members whose only source is a former directory.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former_members: Option<u64>,
    /// Only in a list of groups: the warning that people would take it for another group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub similar: Option<Warning>,
}

/// What a directory knows a group by.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupDirectory {
    /// The kind of the directory.
    pub source: MembershipSource,
    /// The ID of the group in the directory.
    pub id: String,
    /// Whether the directory no longer gives the group any member.
    pub abandoned: bool,
}

/// What has put a user into a group. A membership ends with its last source.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum MembershipSource {
    /// An administrator, an invitation or an import, before cluster level 8.
    Earlier,
    /// An administrator or an application.
    Hand,
    /// The manifest of a Kubernetes cluster.
    Manifest,
    /// The invitation with which the user has registered.
    Invitation,
    /// An LDAP directory.
    Ldap,
    /// An issuer of OpenID Connect.
    Oidc,
    /// A login hook.
    Hook,
    /// An import.
    Import,
    /// A directory that no longer sets the groups of this user, so that only an administrator can
    /// end the membership.
    FormerDirectory,
    /// A source of a later release.
    #[serde(other)]
    Other,
}

impl std::fmt::Display for MembershipSource {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(match self {
            Self::Earlier => "before the upgrade",
            Self::Hand => "by hand",
            Self::Manifest => "manifest",
            Self::Invitation => "invitation",
            Self::Ldap => "LDAP",
            Self::Oidc => "OpenID Connect",
            Self::Hook => "hook",
            Self::Import => "import",
            Self::FormerDirectory => "a former directory",
            Self::Other => "another source",
        })
    }
}

/// A room of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupRoom {
    /// The part before `@` in the default service, otherwise the whole address.
    pub name: String,
    /// The address.
    pub jid: String,
    /// The human-readable name of the room; empty if it has none.
    pub title: String,
    /// Whether a closed domain keeps the group's domain out of it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unreachable: bool,
    /// Whether everybody can read it, and not only its members.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub open: bool,
}

/// A group with its members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupDetails {
    /// The group.
    pub group: Group,
    /// The members, sorted by address.
    pub members: Vec<GroupMember>,
}

/// A member of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct GroupMember {
    /// The address.
    pub jid: String,
    /// The name that the other members see; empty if there is none.
    pub display_name: String,
    /// Whether the user is a member only because the group has all users.
    pub automatic: bool,
    /// Whether the domain's directory sets this membership. One from LDAP cannot be ended here.
    /// One from OpenID Connect can, until a token has the group again.
    pub directory: bool,
    /// The rooms whose membership or bookmark the user lacks, because a limit was reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_rooms: Vec<String>,
    /// The rooms of the group that have banned the user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub banned_in: Vec<String>,
    /// Why the user is a member. Empty for an automatic member, and below cluster level 8.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<MembershipSource>,
}

impl GroupMember {
    /// Whether the directory keeps the user in the group, whatever an administrator does.
    #[must_use]
    pub fn is_kept_by_directory(&self) -> bool {
        self.directory && !self.sources.contains(&MembershipSource::Oidc)
    }
}

/// The answer to a request that can end memberships.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipsChanged {
    /// The memberships that the request was to end, but could not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<KeptMembership>,
    /// The warnings, and who gains or loses a room.
    #[serde(flatten)]
    pub consequences: Consequences,
}

impl JsonSchema for MembershipsChanged {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        "MembershipsChanged".into()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut kept = generator.subschema_for::<Vec<KeptMembership>>();
        let description =
            "The memberships that the request was to end, but could not. Absent if there are none.";
        kept.insert("description".to_owned(), description.into());

        Consequences::schema_with(generator, serde_json::json!({ "kept": kept }))
    }
}

/// A membership that stays, although a request has named it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KeptMembership {
    /// The address of the user.
    pub user: String,
    /// The name of the group.
    pub group: String,
    /// Whether the group has all users.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub everyone: bool,
    /// The sources that the membership still has. Below cluster level 8 there are none, and the
    /// directory restores the membership.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<MembershipSource>,
}

impl KeptMembership {
    pub(super) fn warning(&self) -> Warning {
        let mut reasons: Vec<String> = self.sources.iter().map(ToString::to_string).collect();
        reasons.extend(self.everyone.then(|| "all users".to_owned()));
        if reasons.is_empty() {
            reasons.push("the directory".to_owned());
        }

        let Self { user, group, .. } = self;
        let reasons = reasons.join(", ");
        let fix = match self.everyone {
            true => "disable the user, or ban the user from the group's rooms",
            false => "also remove the member in the directory",
        };
        Warning::new(
            format!("{user} stays in the group {group} ({reasons})"),
            fix,
        )
    }
}

/// A change of a group. What it does not name stays as it is.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct GroupChange {
    /// Name of the group. Capitals matter.
    pub name: String,
    /// The domain of its members; by default the first domain.
    pub domain: Option<String>,
    /// Whether all users of the domain who can log in are members. A domain can have one such
    /// group.
    pub everyone: Option<bool>,
    /// The users to add, at most 100. The domain can be omitted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add_members: Vec<String>,
    /// The users to remove, at most 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remove_members: Vec<String>,
    /// The persistent rooms to add. A group can have 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub add_rooms: Vec<String>,
    /// The rooms to take from the group. They keep their history.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remove_rooms: Vec<String>,
    /// For the Kubernetes operator: members get or lose only the source `manifest`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub manifest: bool,
    /// For the Kubernetes operator: whether the manifest lists the group. Requires level 8.
    pub listed: Option<bool>,
}

impl GroupChange {
    pub(super) fn validation_error(&self) -> Option<ValidationError> {
        let is_blank = self.name.trim().is_empty();
        first([
            field("name", is_blank.then_some("must not be empty")),
            count("add_members", self.add_members.len(), 0..=100),
            count("remove_members", self.remove_members.len(), 0..=100),
            count("add_rooms", self.add_rooms.len(), 0..=16),
            count("remove_rooms", self.remove_rooms.len(), 0..=16),
        ])
    }
}
