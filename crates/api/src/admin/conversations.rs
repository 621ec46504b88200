//! The conversations of a user, with unread counts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::MessageSummary;
use super::check::{abuse, validate_address};
use crate::config::ValidationError;

/// Selects a page of a user's conversations.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ConversationSearch {
    /// The user's name or address.
    pub name: String,
    /// Selects only the conversation with this contact or room. A room needs its whole address.
    pub with: Option<String>,
    /// The maximum number of conversations, 1 to 100; by default 20.
    pub limit: Option<u32>,
    /// The `next` of the previous page.
    pub before: Option<String>,
    /// Whether to return the `xml` of messages.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub full: bool,
}

/// A page of a user's conversations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConversationPage {
    /// The conversations, newest first.
    pub conversations: Vec<Conversation>,
    /// Whether older conversations may exist. This can also be true for a short or empty page.
    pub more: bool,
    /// The `before` of the next page, if `more` is true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A direct chat or a room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Conversation {
    /// The address of the contact or the room.
    pub with: String,
    /// Whether it is a room, which is then the `owner` for `find_messages`.
    pub room: bool,
    /// The number of unread messages, at most 100.
    pub unread: u32,
    /// If false, there may be more unread messages.
    pub exact: bool,
    /// The last message, or its latest correction.
    pub last: MessageSummary,
}

impl ConversationSearch {
    pub(super) fn validation_error(&self) -> Option<ValidationError> {
        if self.with.is_some() && self.before.is_some() {
            return Some(ValidationError::new(
                "before",
                "cannot be combined with `with`",
            ));
        }

        validate_address(&self.name)
            .map(|rule| ValidationError::new("name", rule))
            .or_else(|| abuse::text("with", self.with.as_ref()?))
            .or_else(|| abuse::text("before", self.before.as_ref()?))
            .or_else(|| abuse::limit(self.limit))
    }
}
