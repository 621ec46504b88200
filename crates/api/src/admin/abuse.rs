//! What administrators need to find and stop abuse: single messages and files, and the top
//! consumers of shared resources.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;
use crate::time::Timestamp;

/// A search in a user's archive, or in a room's archive and history. Messages must match all given
/// conditions.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct MessageSearch {
    /// The address of the user or the room. A name without `@` is a user of the first domain.
    pub owner: String,
    /// The message ID, which clients receive as `stanza-id`.
    pub id: Option<String>,
    /// For a user, the address of the other party. For a room, the nick of the sender.
    pub with: Option<String>,
    /// Case-insensitive text to find in the body. The text is not logged.
    pub text: Option<Secret>,
    /// Excludes messages after this time.
    pub until: Option<Timestamp>,
    /// The maximum number of messages, 1 to 100; by default 20.
    pub limit: Option<u32>,
    /// Selects only messages before the one with this ID.
    pub before: Option<String>,
    /// Selects only messages after the one with this ID, and returns the oldest instead of the
    /// newest.
    pub after: Option<String>,
    /// Whether to return `xml`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub full: bool,
}

/// The newest messages that match a search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessagePage {
    /// The messages, oldest first.
    pub messages: Vec<MessageSummary>,
    /// Whether older matching messages may exist; with `after`, newer ones.
    pub more: bool,
}

/// One message.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessageSummary {
    /// The message's id. The archives of sender and recipient have different ids for one message.
    pub id: String,
    /// When the message was accepted.
    pub time: Timestamp,
    /// The message's sender; in a room, the address of the room with the nick.
    pub from: String,
    /// The message's recipient, unless it was sent to a whole room.
    pub to: Option<String>,
    /// The body, or else the subject.
    pub text: String,
    /// The nickname of the author in a room. Anybody can choose any free nickname.
    pub nick: Option<String>,
    /// The uploaded files that it names; only in the answer of `find_messages` to an
    /// administrator.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<UploadedFile>,
    /// The details of a message.
    #[serde(flatten)]
    pub details: super::MessageDetails,
}

/// An uploaded file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UploadedFile {
    /// The address of the user or bridge that uploaded the file.
    pub owner: String,
    /// The file's name.
    pub name: String,
    /// The file's size.
    pub bytes: u64,
    /// Whether the file is in the S3 bucket instead of the store.
    pub in_bucket: bool,
}

/// The top consumers of one shared resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TopConsumers {
    /// The resource, such as `cpu` or the module of a budget.
    pub resource: String,
    /// The unit of the amounts.
    pub unit: Unit,
    /// The consumers, largest first.
    pub consumers: Vec<Consumer>,
}

/// The unit of an amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Unit {
    /// Bytes.
    Bytes,
    /// A number of objects.
    Count,
    /// Microseconds of CPU time.
    Microseconds,
}

/// One consumer of a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Consumer {
    /// The address of a user, the domain of a bridge or of users, or `guests` for all anonymous
    /// users.
    pub name: String,
    /// The amount.
    pub used: u64,
}

impl Unit {
    /// Formats an amount for display. `bytes` formats a size.
    pub fn shown(self, amount: u64, bytes: impl Fn(u64) -> String) -> String {
        match self {
            Self::Bytes => bytes(amount),
            Self::Count => amount.to_string(),
            Self::Microseconds => format!("{}.{} ms", amount / 1000, amount % 1000 / 100),
        }
    }
}
