//! Groups of users, and their rooms.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::domains::DOMAIN;

/// A name or an address as the cluster stores it.
const NAME: &str = r"^[^A-Z\s/@]+(@[a-z0-9.-]+)?$";

/// A group, whose members have each other as contacts and share its rooms.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GroupSpec {
    /// The name that apps show in the contact list. To give rooms to a group of a directory, use
    /// that group's name.
    #[schemars(length(min = 1, max = 255))]
    pub name: String,
    /// The domain of its members. Default: `spec.domain`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = DOMAIN))]
    pub domain: Option<String>,
    /// Includes all present and future users of the domain. Up to 1000 share contacts. A domain
    /// can have one such group.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub everyone: bool,
    /// Up to 100 users, by name or address, in lower case. Members who were added in another way
    /// stay.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100), inner(length(min = 1, max = 255), regex(pattern = NAME)))]
    pub members: Vec<String>,
    /// Up to 16 rooms that members can enter, and that their apps join automatically.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub rooms: Vec<GroupRoomSpec>,
}

/// A room of a group. If it does not exist, the operator creates a private room. The operator never
/// destroys it.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GroupRoomSpec {
    /// The name in the default room service, or the address, in lower case.
    #[schemars(length(min = 1, max = 255), regex(pattern = NAME))]
    pub name: String,
    /// The title that apps show. If it is omitted, the room keeps its title.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255))]
    pub title: Option<String>,
}
