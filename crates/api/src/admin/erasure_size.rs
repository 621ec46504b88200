//! How much data an erasure would remove.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ErasureTarget;

/// The objects to measure. Targets that do not exist count as empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct ErasureScope {
    /// At most 1000 targets, pending or not. A domain includes its users.
    pub targets: Vec<ErasureTarget>,
    /// At most 1000 individual rooms, by name or address.
    pub rooms: Vec<String>,
    /// A user whose messages in all rooms are erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub author: Option<ErasedAuthor>,
    /// A single message that is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<ErasedMessage>,
}

/// An author, as `erase_room_messages` takes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ErasedAuthor {
    /// Name of the user.
    pub name: String,
    /// Names a removed user: 1 for the last one who had the name, 2 for the one before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub former: Option<u32>,
}

/// A message, as `delete_message` takes it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ErasedMessage {
    /// The user or room that has the message.
    pub owner: String,
    /// The id of the message.
    pub id: String,
    /// Whether the other party's copy is deleted too.
    #[serde(default)]
    pub for_everyone: bool,
}

impl From<ErasureTarget> for ErasureScope {
    fn from(target: ErasureTarget) -> Self {
        Self {
            targets: vec![target],
            ..Self::default()
        }
    }
}

impl ErasureScope {
    /// The scope of one room.
    #[must_use]
    pub fn room(name: &str) -> Self {
        Self {
            rooms: vec![name.to_owned()],
            ..Self::default()
        }
    }
}

/// The amount of data in an [`ErasureScope`]. Data shared by several targets is counted once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ErasureSize {
    /// Number of users, excluding anonymous users.
    pub users: u64,
    /// Number of rooms.
    pub rooms: u64,
    /// Number of archived messages. A message between two users is stored in both archives.
    pub messages: u64,
    /// Number of messages that the scope's author has written in rooms; absent without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room_messages: Option<u64>,
    /// Whether the store could not count all in time, so that the amounts of messages and files
    /// are lower bounds.
    pub incomplete: bool,
    /// Number of stanzas queued for the users.
    pub waiting: u64,
    /// Size in bytes of the uploaded files in the store and the S3 bucket, with those that
    /// lose their last message.
    pub file_bytes: u64,
    /// Whether files would stay in the S3 bucket until `take_over`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub deletions_wait: bool,
}

impl ErasureSize {
    /// The amounts as a human-readable list, such as `1 user, 20 archived messages`; `None` if
    /// nothing would be erased. `bytes` formats a size.
    #[must_use]
    pub fn described(&self, bytes: impl Fn(u64) -> String) -> Option<String> {
        let count = |number: u64, what: &str| match number {
            0 => None,
            1 => Some(format!("1 {what}")),
            _ => Some(format!("{number} {what}s")),
        };
        let messages = match (count(self.messages, "archived message"), self.incomplete) {
            (messages, false) => messages,
            (Some(messages), true) => Some(format!("at least {messages}")),
            (None, true) => Some("an unknown number of archived messages".to_owned()),
        };
        let files = match self.deletions_wait {
            true => "files, which stay in the bucket until this restored cluster takes over",
            false => "files",
        };
        let parts = [
            count(self.users, "user"),
            count(self.rooms, "room"),
            messages,
            count(self.room_messages.unwrap_or(0), "room message"),
            count(self.waiting, "offline message"),
            (self.file_bytes > 0).then(|| format!("{} of {files}", bytes(self.file_bytes))),
        ];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        (!parts.is_empty()).then(|| parts.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incomplete_count_is_never_described_as_exact_or_as_empty() {
        let described = |messages, incomplete| {
            let size = ErasureSize {
                messages,
                incomplete,
                ..ErasureSize::default()
            };
            size.described(|it| it.to_string())
        };
        assert_eq!(described(0, false), None);
        for (messages, incomplete, text) in [
            (1, false, "1 archived message"),
            (2, true, "at least 2 archived messages"),
            (0, true, "an unknown number of archived messages"),
        ] {
            assert_eq!(described(messages, incomplete).as_deref(), Some(text));
        }
    }
}
