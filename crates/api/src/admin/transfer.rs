//! What users and rooms have, in the form in which it is imported from other servers and exported
//! to them.
//!
//! XML is given as text: one element that declares all namespaces that it needs. Addresses need not
//! be normalised.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Affiliations, RoomSettings, Secret};
use crate::time::Timestamp;

/// Maximum size of an import request body, in bytes.
pub const MAX_IMPORT_BYTES: usize = 4 << 20;

/// Records to import, in order. A user or room must precede its data.
///
/// An import removes nothing and can be repeated. It replaces a user's previously imported data
/// until the user's first login. After that login, and for rooms, it only adds missing data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Import {
    /// The records.
    pub records: Vec<Record>,
    /// Whether to validate the records without importing them.
    pub dry_run: bool,
    /// Whether to import also what was erased here: cleared messages, and removed users and
    /// rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub include_erased: bool,
}

/// The result of an [`Import`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Imported {
    /// The skipped records. All others were imported or already existed.
    pub left_out: Vec<LeftOut>,
    /// The record indexes of existing users and rooms whose passwords or settings were kept.
    pub kept: Vec<usize>,
    /// Number of new users.
    pub new_users: u64,
    /// Number of users that could still be added under `clients.users` before this import.
    pub free_users: u64,
    /// The value of `clients.users`.
    pub max_users: u64,
    /// Approximate number of bytes added to each budget, by module name.
    pub budgets: BTreeMap<String, u64>,
    /// Approximate number of bytes added to the store.
    pub store_bytes: u64,
}

/// A skipped record or list element.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftOut {
    /// The index of the record.
    pub record: usize,
    /// The index in the record's list of contacts, addresses, items or messages; absent if the
    /// whole record was skipped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<usize>,
    /// The cause and the fix. Identical causes have identical texts.
    pub reason: String,
}

/// A page of the data of a user or room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Exported {
    /// The records. The user or the room comes first and the archive last; the items of a node may
    /// be in consecutive records.
    pub records: Vec<Record>,
    /// The value of `after` for the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// One item of data of a user or room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// The bare address of the user or the room, or the domain of a publish-subscribe service.
    pub owner: String,
    /// The content of the record.
    pub data: RecordData,
}

/// The content of a [`Record`]. A long list may be split over several records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum RecordData {
    /// The user account.
    User(UserData),
    /// A persistent room.
    Room(Box<RoomData>),
    /// Contacts and subscription requests.
    Contacts(Vec<Contact>),
    /// Blocked addresses (XEP-0191).
    Blocked(Vec<String>),
    /// An element of private storage (XEP-0049). Bookmarks must precede the PEP node that also
    /// contains them.
    Private(String),
    /// The vCard of a user or a room (XEP-0054).
    Vcard(String),
    /// A node of PEP or of a publish-subscribe service.
    Node(PepNode),
    /// The user's offline messages, oldest first. IDs are optional.
    Waiting(Vec<Message>),
    /// The element `prefs` of XEP-0441.
    ArchivePreferences(String),
    /// Archived messages of a user or room. The import is fastest with the oldest first.
    Archive(Vec<Message>),
}

/// A user. A user without keys or a password can log in only through a directory or with a
/// certificate.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UserData {
    /// The user's keys for SCRAM-SHA-1.
    pub scram_sha_1: Option<ScramKeys>,
    /// The user's keys for SCRAM-SHA-256.
    pub scram_sha_256: Option<ScramKeys>,
    /// The user's password, if there are no keys. Deriving the keys takes about 10 ms.
    pub password: Option<Secret>,
    /// Whether the user is disabled.
    pub disabled: bool,
    /// The shared groups whose members appear in the user's roster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The name shown to members of the user's groups.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub display_name: String,
    /// More about the `groups`, and the domain's group of all users. If it is absent, a merge
    /// keeps what earlier imports have said about them. Requires level 8.
    pub group_details: Option<Vec<GroupData>>,
    /// What has happened to the account. Requires level 9.
    pub lifecycle: Option<Lifecycle>,
}

/// The renames and the pending erasure of a user.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Lifecycle {
    /// The user's earlier names. Only an import that adds the user takes them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub former_names: Vec<FormerName>,
    /// The whole grace period of a pending erasure, which an import begins anew.
    pub grace_seconds: Option<u64>,
}

/// An address that a user has given up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FormerName {
    /// The bare address.
    pub jid: String,
    /// The time of the rename, as in the first 12 hexadecimal digits of an archive ID.
    pub until: u64,
}

/// The retention of a room. Only an import that creates the room takes it.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoomRetention {
    /// The days for which it keeps messages.
    pub days: u32,
    /// The whole grace period, if the retention is pending. An import begins it anew.
    pub grace_seconds: Option<u64>,
}

/// A group of a user or a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GroupData {
    /// The group's name.
    pub name: String,
    /// For a room: the domain of the group's members.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub domain: String,
    /// For a user: where the membership comes from; by default from the import.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<super::MembershipSource>,
    /// Whether it has all users of the domain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub everyone: bool,
    /// The group of a directory that it stands for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<GroupIdentity>,
}

/// How a directory knows a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupIdentity {
    /// The kind of directory.
    pub source: super::MembershipSource,
    /// The group's ID there.
    pub id: String,
    /// The group's name there.
    pub label: String,
    /// Whether an administrator has given it another name.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub renamed: bool,
}

/// What groups have to do with a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomGroupData {
    /// The groups that have the room.
    pub groups: Vec<GroupData>,
    /// The addresses among the affiliations that are members only because of a group.
    pub members: Vec<String>,
    /// Whether all local members get a bookmark, if that was set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bookmark: Option<bool>,
}

/// The SCRAM keys derived from a password (RFC 5802, 3).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScramKeys {
    /// The PBKDF2 iteration count.
    pub iterations: u32,
    /// The salt, in Base64.
    pub salt: String,
    /// `StoredKey`, in Base64.
    pub stored_key: Secret,
    /// `ServerKey`, in Base64.
    pub server_key: Secret,
}

/// A room.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomData {
    /// The settings that differ from the defaults of the room service.
    pub settings: RoomSettings,
    /// The room's owners, admins, members and outcasts.
    pub affiliations: Affiliations,
    /// The reserved nicknames by bare address.
    pub nicks: BTreeMap<String, String>,
    /// The room's subject.
    pub subject: String,
    /// The nickname of the occupant who set the subject, if known.
    pub subject_by: String,
    /// The reasons of bans by bare address. Other bans keep theirs. Requires level 7.
    pub ban_reasons: Option<BTreeMap<String, String>>,
    /// The room's groups. If it is absent, a merge keeps them. Requires level 8.
    pub group_details: Option<RoomGroupData>,
    /// The room's own retention. Requires level 9.
    pub retention: Option<RoomRetention>,
}

/// A roster item, a subscription request, or both (RFC 6121, 2.1.2).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are the states of RFC 6121"
)]
pub struct Contact {
    /// The contact's bare address.
    pub jid: String,
    /// The contact's name in the user's roster.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The contact's groups in the user's roster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Whether the user is subscribed to the contact's presence.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub to: bool,
    /// Whether the contact is subscribed to the user's presence.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub from: bool,
    /// Whether the user has sent the contact a subscription request.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub pending_out: bool,
    /// Whether the contact has requested a subscription.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub pending_in: bool,
    /// Whether the user has pre-approved a subscription request from the contact.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub approved: bool,
    /// Whether this is only a subscription request, without a roster item.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unlisted: bool,
    /// The contact's request, a `<presence/>` in `jabber:client`, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
}

/// A PEP node (XEP-0060).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PepNode {
    /// The PEP node's name.
    pub name: String,
    /// The configuration values by field name, such as `pubsub#access_model`. Omitted fields use
    /// their defaults.
    pub config: BTreeMap<String, Vec<String>>,
    /// The bare addresses with the affiliation `member`.
    pub members: Vec<String>,
    /// The bare addresses with the affiliation `outcast`.
    pub outcasts: Vec<String>,
    /// The addresses with an explicit subscription.
    pub subscribers: Vec<String>,
    /// The PEP node's items, oldest first.
    pub items: Vec<PepItem>,
    /// Only in the first record of a node of a publish-subscribe service. Further records of that
    /// node only add items. Requires level 8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub roles: Option<NodeRoles>,
}

/// The affiliations that only the nodes of a publish-subscribe service have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NodeRoles {
    /// The bare addresses with the affiliation `owner`.
    pub owners: Vec<String>,
    /// The bare addresses with the affiliation `publisher`.
    pub publishers: Vec<String>,
}

/// An item of a PEP node.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PepItem {
    /// The item's id.
    pub id: String,
    /// The item's XML payload.
    pub payload: String,
    /// In a publish-subscribe service: the address of the publisher; empty if it is not known.
    pub publisher: Option<String>,
    /// In a publish-subscribe service: when the item was published; by default now.
    pub time: Option<Timestamp>,
}

impl PepItem {
    /// An item of a user's own node.
    #[must_use]
    pub const fn new(id: String, payload: String) -> Self {
        Self {
            id,
            payload,
            publisher: None,
            time: None,
        }
    }
}

/// A stored message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Message {
    /// The message's archive ID, as sent to clients.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// When the server received the message.
    pub time: Timestamp,
    /// The `<message/>` in `jabber:client`. In a room archive, `from` is the occupant's address in
    /// the room.
    pub stanza: String,
}
