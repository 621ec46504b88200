//! Chat rooms, as an administrator sees them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{RoomService, Secret};
use crate::time::Timestamp;

/// The room services and their rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rooms {
    /// The domain of the default service; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// The addresses that may create rooms; empty if everybody may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub creators: Vec<String>,
    /// The addresses that own all rooms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub owners: Vec<String>,
    /// All services, beginning with the default one, which the fields above describe. Older versions leave them out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<RoomService>,
    /// The rooms of all services, sorted by domain and name.
    pub rooms: Vec<Room>,
}

/// A chat room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Room {
    /// The room's name: the part of the address before `@`, or outside the default service the whole address.
    pub name: String,
    /// The address: `<name>@<domain>`.
    pub jid: String,
    /// The human-readable name of the room.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// How many are in it.
    pub occupants: u64,
    /// When it was created.
    pub created: Timestamp,
    /// Whether it stays when it is empty.
    pub persistent: bool,
    /// Whether only members may enter.
    pub members_only: bool,
    /// Whether one needs a password to enter.
    pub password: bool,
    /// Whether the room is publicly listed.
    pub public: bool,
    /// Whether only owners may enter, because it is new and its owner has not configured it yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub locked: bool,
    /// Whether nobody owns it, so that only an administrator can change it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ownerless: bool,
}

/// Settings of a room. Settings omitted from a request are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomSettings {
    /// The room's display name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// What it is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// The room password; empty for none. It is never included in a response.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Secret>,
    /// The most occupants: 1 to 1000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_occupants: Option<u32>,
    /// Whether it stays when it is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub persistent: Option<bool>,
    /// Whether the room is publicly listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub public: Option<bool>,
    /// Whether only members may enter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members_only: Option<bool>,
    /// Whether only members and occupants with voice may send messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moderated: Option<bool>,
    /// Whether all occupants see real addresses. If not, only moderators do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub non_anonymous: Option<bool>,
    /// Whether all who may speak may change the subject.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change_subject: Option<bool>,
    /// Whether all occupants of a members-only room may invite others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allow_invites: Option<bool>,
    /// Whether the room announces public logging.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub logged: Option<bool>,
    /// The lowest role that may send private messages, or `none` if nobody may.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub private_messages: Option<RoleName>,
    /// The roles whose presence all occupants see.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broadcast_presence: Option<Vec<RoleName>>,
}

/// A role in a room (XEP-0045, 5.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RoleName {
    /// No role.
    None,
    /// May listen.
    Visitor,
    /// May also speak.
    Participant,
    /// May also kick.
    Moderator,
}

/// An affiliation with a room (XEP-0045, 5.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AffiliationName {
    /// Banned.
    Outcast,
    /// Not known to the room.
    None,
    /// May enter a members-only room.
    Member,
    /// May ban, and may choose members.
    Admin,
    /// May do everything.
    Owner,
}

/// New affiliations by bare address; at most 100. Other affiliations are unchanged.
pub type Affiliations = BTreeMap<String, AffiliationName>;

/// A chat room, and who is in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoomDetails {
    /// The room.
    pub room: Room,
    /// The room's settings, without the password. Older versions leave them out.
    #[serde(default)]
    pub settings: RoomSettings,
    /// The occupants, sorted by nickname. Clients that share a nickname are listed separately.
    pub occupants: Vec<Occupant>,
    /// The affiliations, sorted by address.
    pub affiliations: Vec<Affiliation>,
}

/// Somebody who is in a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Occupant {
    /// The nick in this room.
    pub nick: String,
    /// The real address.
    pub jid: String,
    /// `moderator`, `participant` or `visitor`.
    pub role: String,
}

/// The lasting relation of an address to a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Affiliation {
    /// The address, without a resource.
    pub jid: String,
    /// `owner`, `admin`, `member` or `outcast`.
    pub affiliation: String,
}
