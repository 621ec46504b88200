//! Who can read which room, and why.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::MembershipSource;

/// A page of the rooms of a user, or of the users of a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccessPage {
    /// At most 1000 entries.
    pub access: Vec<RoomAccess>,
    /// The value of `after` for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A room that a user can enter and read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoomAccess {
    /// The address of the user.
    pub user: String,
    /// The address of the room.
    pub room: String,
    /// The user's groups that have the room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<AccessGroup>,
    /// The other reasons. Access ends with the last group or reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<AccessReason>,
    /// Whether the room also has a password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub password: bool,
    /// Whether the user is disabled, and has this access only after being enabled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
}

/// A group that gives a room to a user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccessGroup {
    /// The name of the group.
    pub name: String,
    /// Whether the group has all users.
    pub everyone: bool,
    /// Where the user's membership comes from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<MembershipSource>,
}

/// A reason for access to a room, other than a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AccessReason {
    /// The user owns all rooms of the service.
    ServiceOwner,
    /// The user is an owner of the room.
    Owner,
    /// The user is an admin of the room.
    Admin,
    /// The user is a member of the room, independently of groups.
    Member,
    /// The user's domain is a member of the room.
    Domain,
    /// The room is not members-only.
    Open,
    /// A reason of a later release.
    #[serde(other)]
    Other,
}

impl RoomAccess {
    /// Whether the only reason is that the room is not members-only.
    #[must_use]
    pub fn is_only_open(&self) -> bool {
        self.groups.is_empty() && self.reasons == [AccessReason::Open]
    }

    /// The groups and reasons in human-readable form.
    #[must_use]
    pub fn described(&self) -> String {
        let mut parts: Vec<String> = self.groups.iter().map(ToString::to_string).collect();
        parts.extend(self.reasons.iter().map(ToString::to_string));
        parts.extend(self.password.then(|| "with the password".to_owned()));
        parts.extend(self.disabled.then(|| "once enabled".to_owned()));
        parts.join(", ")
    }
}

impl fmt::Display for AccessGroup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut sources: Vec<String> = self.sources.iter().map(ToString::to_string).collect();
        sources.extend(self.everyone.then(|| "all users".to_owned()));

        match sources.is_empty() {
            true => write!(f, "group {}", self.name),
            false => write!(f, "group {} ({})", self.name, sources.join(", ")),
        }
    }
}

impl fmt::Display for AccessReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ServiceOwner => "owner of all rooms",
            Self::Owner => "owner",
            Self::Admin => "admin",
            Self::Member => "individual member",
            Self::Domain => "the whole domain is a member",
            Self::Open => "open room: everybody can read it",
            Self::Other => "a reason that this release does not know",
        })
    }
}
