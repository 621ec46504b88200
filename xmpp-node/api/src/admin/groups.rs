//! Groups of users, and their rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::check::{count, field, first};
use crate::config::Fault;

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
    /// The number of users who are not in the group of all users, because it is full.
    pub left_out: u64,
    /// The rooms, sorted by address.
    pub rooms: Vec<GroupRoom>,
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
    /// Whether the domain's directory sets the groups of this user.
    pub directory: bool,
    /// The rooms whose membership or bookmark the user lacks, because a limit was reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing_rooms: Vec<String>,
}

/// A change of a group. What it does not name stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupChange {
    /// Name of the group. Capitals matter.
    pub name: String,
    /// The domain of its members; by default the first domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// Whether all users of the domain who can log in are members. A domain can have one such
    /// group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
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
}

impl GroupChange {
    pub(super) fn fault(&self) -> Option<Fault> {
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
