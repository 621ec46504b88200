//! What users and rooms have, in the form in which it is imported from other servers and exported to them.
//!
//! XML is given as text: one element that declares all namespaces that it needs. Addresses need not be normalised.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Affiliations, RoomSettings, Secret};
use crate::time::Timestamp;

/// The most bytes of the body of an import.
pub const MAX_IMPORT_BYTES: usize = 4 << 20;

/// Records to import, in order. A user or a room must come before what it has.
///
/// An import removes nothing, and can be repeated. It replaces what it has brought before, until the user logs in for the first time;
/// from then on, and for rooms, it only adds what is missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Import {
    /// The records.
    pub records: Vec<Record>,
    /// Whether to check them and change nothing.
    pub dry_run: bool,
}

/// What has become of an [`Import`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Imported {
    /// The skipped records. All others were imported or already existed.
    pub left_out: Vec<LeftOut>,
    /// The indexes of the records of users and rooms that exist, and keep their passwords or settings.
    pub kept: Vec<usize>,
    /// The users that are new.
    pub new_users: u64,
    /// Number of users that could still be added under `clients.users` before this import.
    pub free_users: u64,
    /// The value of `clients.users`.
    pub max_users: u64,
    /// About how many bytes the records add to each budget, by the name of its module.
    pub budgets: BTreeMap<String, u64>,
    /// Approximate number of bytes added to the store.
    pub store_bytes: u64,
}

/// A skipped record or list element.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftOut {
    /// The index of the record.
    pub record: usize,
    /// The index in its list of contacts, addresses, items or messages; absent if the whole record is meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<usize>,
    /// The cause and the fix. Identical causes have identical texts.
    pub reason: String,
}

/// A page of what a user or a room has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Exported {
    /// The records. The user or the room comes first and the archive last; the items of a node may be in consecutive records.
    pub records: Vec<Record>,
    /// The value of `after` for the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// One thing that a user or a room has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// The bare address of the user or the room.
    pub owner: String,
    /// What it has.
    pub data: RecordData,
}

/// The content of a [`Record`]. A long list may be split over several records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum RecordData {
    /// The user itself.
    User(UserData),
    /// The room itself, which is persistent.
    Room(Box<RoomData>),
    /// Contacts, and requests for subscriptions.
    Contacts(Vec<Contact>),
    /// Blocked addresses (XEP-0191).
    Blocked(Vec<String>),
    /// An element of private storage (XEP-0049). Bookmarks must come before the node that has them too.
    Private(String),
    /// The vCard of a user or a room (XEP-0054).
    Vcard(String),
    /// A node of PEP.
    Node(PepNode),
    /// Messages that wait for the user, oldest first. They need no ids.
    Waiting(Vec<Message>),
    /// The element `prefs` of XEP-0441.
    ArchivePreferences(String),
    /// Archived messages of a user or room. The import is fastest with the oldest first.
    Archive(Vec<Message>),
}

/// A user. One without keys and password can log in only by a directory or a certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UserData {
    /// The user's keys for SCRAM-SHA-1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scram_sha_1: Option<ScramKeys>,
    /// The user's keys for SCRAM-SHA-256.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scram_sha_256: Option<ScramKeys>,
    /// The user's password, if there are no keys. The node takes about 10 ms to derive them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Secret>,
    /// Whether it may not log in.
    pub disabled: bool,
    /// The groups whose members are in its roster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The name under which they see it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub display_name: String,
}

/// The keys of a password (RFC 5802, 3).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScramKeys {
    /// The iterations of PBKDF2.
    pub iterations: u32,
    /// The salt, in Base64.
    pub salt: String,
    /// `StoredKey`, in Base64.
    pub stored_key: Secret,
    /// `ServerKey`, in Base64.
    pub server_key: Secret,
}

/// A room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RoomData {
    /// The settings that differ from the defaults of its service.
    pub settings: RoomSettings,
    /// The room's owners, admins, members and outcasts.
    pub affiliations: Affiliations,
    /// The reserved nicks, by the bare addresses that have them.
    pub nicks: BTreeMap<String, String>,
    /// The room's subject.
    pub subject: String,
    /// The nickname of the occupant who set the subject, if known.
    pub subject_by: String,
}

/// An item of a roster, or a request for a subscription, or both (RFC 6121, 2.1.2).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are the states of RFC 6121"
)]
pub struct Contact {
    /// The contact's bare address.
    pub jid: String,
    /// The name that the user has given it.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The groups into which the user has put it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// Whether the user sees its presence.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub to: bool,
    /// Whether it sees the presence of the user.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub from: bool,
    /// Whether the user has asked it for a subscription.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub pending_out: bool,
    /// Whether the contact has requested a subscription.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub pending_in: bool,
    /// Whether the user has approved such a request in advance.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub approved: bool,
    /// Whether this is only a subscription request, without a roster item.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unlisted: bool,
    /// The contact's request, a `<presence/>` in `jabber:client`, if that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
}

/// A node of PEP (XEP-0060).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PepNode {
    /// The PEP node's name.
    pub name: String,
    /// The values of the fields of its configuration, such as `pubsub#access_model`. A field that is absent has its default.
    pub config: BTreeMap<String, Vec<String>>,
    /// The bare addresses with the affiliation `member`.
    pub members: Vec<String>,
    /// Those with the affiliation `outcast`.
    pub outcasts: Vec<String>,
    /// The addresses with an explicit subscription.
    pub subscribers: Vec<String>,
    /// The PEP node's items, oldest first.
    pub items: Vec<PepItem>,
}

/// An item of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PepItem {
    /// The item's id.
    pub id: String,
    /// The element inside it.
    pub payload: String,
}

/// A message that is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Message {
    /// The message's id in the archive, which clients have seen.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub id: String,
    /// When the server has got it.
    pub time: Timestamp,
    /// The `<message/>` in `jabber:client`. In the archive of a room, it is from an occupant's address in the room.
    pub stanza: String,
}
