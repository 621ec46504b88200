//! Chat rooms, as an administrator sees them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{RoomService, Secret};
use crate::time::Timestamp;

/// The room services and their rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Rooms {
    /// The domain of the default service; absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// The addresses that may create rooms; empty if unrestricted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub creators: Vec<String>,
    /// The addresses that own all rooms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub owners: Vec<String>,
    /// All room services, starting with the default service. Older versions omit this field.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<RoomService>,
    /// The rooms of all services, sorted by domain and name.
    pub rooms: Vec<Room>,
}

/// A chat room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Room {
    /// The room's name: the part before `@` in the default service, otherwise the whole address.
    pub name: String,
    /// The address: `<name>@<domain>`.
    pub jid: String,
    /// The human-readable name of the room.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub title: String,
    /// The number of occupants.
    pub occupants: u64,
    /// When the room was created.
    pub created: Timestamp,
    /// Whether the room is kept after the last occupant leaves.
    pub persistent: bool,
    /// Whether only members may enter.
    pub members_only: bool,
    /// Whether a password is required to enter.
    pub password: bool,
    /// Whether the room is publicly listed.
    pub public: bool,
    /// Whether only owners may enter, because the room is new and not yet configured.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub locked: bool,
    /// Whether the room has no owner, so that only an administrator can change it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ownerless: bool,
    /// Whether any of its members is `self_registered`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_review: bool,
    /// Whether it has members but admits everybody, and nobody has set `members_only` to false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub open_with_members: bool,
}

/// Settings of a room. Settings omitted from a request are unchanged.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomSettings {
    /// The room's display name.
    pub title: Option<String>,
    /// The room's description.
    pub description: Option<String>,
    /// The room password; empty for none. It is never included in a response.
    pub password: Option<Secret>,
    /// Maximum number of occupants: 1 to 1000.
    pub max_occupants: Option<u32>,
    /// Whether the room is kept after the last occupant leaves.
    pub persistent: Option<bool>,
    /// Whether the room is publicly listed.
    pub public: Option<bool>,
    /// Whether only members may enter.
    pub members_only: Option<bool>,
    /// Whether only members and occupants with voice may send messages.
    pub moderated: Option<bool>,
    /// Whether only owners and admins may send messages, also if the room is members-only. It
    /// cannot be the default of a room service.
    pub read_only: Option<bool>,
    /// Whether all occupants may react to messages with emojis while the room is read-only. It
    /// cannot be the default of a room service.
    pub read_only_reactions: Option<bool>,
    /// Whether all occupants see real addresses. If not, only moderators do.
    pub non_anonymous: Option<bool>,
    /// Whether all occupants with voice may change the subject.
    pub change_subject: Option<bool>,
    /// Whether all occupants of a members-only room may invite others.
    pub allow_invites: Option<bool>,
    /// Whether the room announces public logging.
    pub logged: Option<bool>,
    /// The lowest role that may send private messages, or `none` to disable them.
    pub private_messages: Option<RoleName>,
    /// The roles whose presence all occupants see.
    pub broadcast_presence: Option<Vec<RoleName>>,
    /// Whether new messages are stored in the room's history and, if the cluster has archives, in
    /// its archive.
    pub archived: Option<bool>,
}

impl RoomSettings {
    /// The names and values of the switches that only single rooms have. A room service has no
    /// defaults for them.
    pub fn switches(&self) -> impl Iterator<Item = (&'static str, Option<bool>)> + use<> {
        [
            ("read_only", self.read_only),
            ("read_only_reactions", self.read_only_reactions),
        ]
        .into_iter()
    }

    /// The value of one of [`Self::switches`].
    pub fn switch(&self, name: &str) -> Option<bool> {
        self.switches().find(|(known, _)| *known == name)?.1
    }

    /// Changes one of [`Self::switches`]. Any other name has no effect.
    pub fn set_switch(&mut self, name: &str, value: Option<bool>) {
        match name {
            "read_only" => self.read_only = value,
            "read_only_reactions" => self.read_only_reactions = value,
            _ => {}
        }
    }

    /// These settings for a private room, which apps can encrypt: members-only, unlisted and
    /// non-anonymous.
    #[must_use]
    pub fn private(self) -> Self {
        Self {
            members_only: Some(true),
            public: Some(false),
            non_anonymous: Some(true),
            ..self
        }
    }
}

/// A role in a room (XEP-0045, 5.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RoleName {
    /// No role.
    None,
    /// May read messages.
    Visitor,
    /// May read and send messages.
    Participant,
    /// May read and send messages, and kick occupants.
    Moderator,
}

/// An affiliation with a room (XEP-0045, 5.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AffiliationName {
    /// Banned.
    Outcast,
    /// No affiliation of its own. A membership through a group stays or returns.
    None,
    /// May enter a members-only room.
    Member,
    /// May ban users and manage members.
    Admin,
    /// Has all permissions.
    Owner,
}

/// New affiliations by bare address; at most 100. Other affiliations are unchanged.
pub type Affiliations = BTreeMap<String, AffiliationName>;

/// A chat room with its occupants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoomDetails {
    /// The room.
    pub room: Room,
    /// The room's settings, without the password. Older versions omit this field.
    #[serde(default)]
    pub settings: RoomSettings,
    /// The days for which the room keeps messages, if it has a retention of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_days: Option<u32>,
    /// The days after which its messages are erased: the shorter of its own retention and that of
    /// the cluster. Absent if they are kept for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept_days: Option<u32>,
    /// What clearing and that retention have erased; absent if there is nothing to report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub erased: Option<RoomErasure>,
    /// The occupants, sorted by nickname. Clients that share a nickname are listed separately.
    pub occupants: Vec<Occupant>,
    /// The affiliations, sorted by address.
    pub affiliations: Vec<Affiliation>,
    /// Whether all local members get a bookmark; absent if that was never set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bookmark: Option<bool>,
    /// The user or bridge that has created the room by joining it; absent if an administrator or
    /// an application has created it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<String>,
    /// The groups that have this room.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<RoomGroup>,
}

/// What was erased in a room since it was last cleared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoomErasure {
    /// Whether files are still being deleted. The messages are unreadable already.
    pub running: bool,
    /// Number of cleared messages that were searched for files; 0 from level 11 on.
    pub searched: u64,
    /// Number of files that were deleted with their messages.
    pub deleted_files: u64,
    /// Number of files that stay, because they may be needed elsewhere.
    pub kept_files: u64,
}

impl RoomErasure {
    /// Describes the files for use in a sentence.
    #[must_use]
    pub fn described(&self) -> String {
        let (deleted, kept) = (self.deleted_files, self.kept_files);
        let state = if self.running { "; still running" } else { "" };
        format!("files deleted: {deleted}, files kept: {kept}{state}")
    }
}

/// A group that has a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoomGroup {
    /// Name of the group.
    pub name: String,
    /// The domain of its members.
    pub domain: String,
}

/// An occupant of a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Occupant {
    /// The nick in this room.
    pub nick: String,
    /// The real address.
    pub jid: String,
    /// `moderator`, `participant` or `visitor`.
    pub role: String,
}

/// The persistent affiliation of an address with a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Affiliation {
    /// The address, without a resource.
    pub jid: String,
    /// `owner`, `admin`, `member` or `outcast`.
    pub affiliation: String,
    /// The reason for a ban.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Whether this member may have become one by registering a nickname. Setting the affiliation
    /// clears this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub self_registered: bool,
    /// Whether this membership comes from a group, and ends with it. Setting the affiliation
    /// clears this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_group: bool,
}
