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
}

impl From<ErasureTarget> for ErasureScope {
    fn from(target: ErasureTarget) -> Self {
        Self {
            targets: vec![target],
            rooms: Vec::new(),
        }
    }
}

impl ErasureScope {
    /// The scope of one room.
    #[must_use]
    pub fn room(name: &str) -> Self {
        Self {
            targets: Vec::new(),
            rooms: vec![name.to_owned()],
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
    /// Whether the store could not count all archives in time, so that `messages` is a lower
    /// bound.
    pub incomplete: bool,
    /// Number of stanzas queued for the users.
    pub waiting: u64,
    /// Size in bytes of the uploaded files in the store and the S3 bucket.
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
