//! What the export and the erasure of one person's data need besides `export` and `remove_user`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;
use crate::time::Timestamp;

/// One step of erasing a user's room messages.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErasedMessages {
    /// Number of messages that this request has erased.
    pub messages: u64,
    /// Number of messages that it has passed over because nobody knows their author. They were
    /// imported without one.
    #[serde(default)]
    pub unknown_authors: u64,
    /// Number of other, removed users who have had the name. `former` selects them.
    #[serde(default)]
    pub other_holders: u32,
    /// The `after` of the next request; absent when all are erased.
    pub next: Option<String>,
}

/// A page of a user's files. It can be empty although more follow.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FilePage {
    /// The files, oldest first.
    pub files: Vec<ListedFile>,
    /// The `after` of the next page; absent on the last one.
    pub next: Option<String>,
}

/// A file that a user has uploaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ListedFile {
    /// Its URL.
    pub url: Secret,
    /// Its name.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// When its upload began.
    pub time: Timestamp,
    /// The address of its uploader, in a list that has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
}

/// A part of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FilePart {
    /// The bytes, in Base64.
    pub content: Secret,
    /// Whether the file ends here.
    pub last: bool,
}
