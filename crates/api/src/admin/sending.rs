//! Messages that applications and administrators send.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;
use super::check::{field, first, validate_address};
use crate::config::ValidationError;

/// A message to a user or a room.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewMessage {
    /// The address of a user or a room. A name without `@` is a user of the caller's first domain.
    pub to: String,
    /// The text. It may be empty if there is `xml`.
    pub text: Secret,
    /// The user who sends the message. Defaults to the application's user. An administrator's
    /// message comes from the domain by default.
    pub from: Option<String>,
    /// The sender's nick in a room. Defaults to the sender's present or reserved nick, or its
    /// name.
    pub nick: Option<String>,
    /// Further child elements of the message.
    pub xml: Option<Secret>,
    /// An idempotency key of 1 to 255 bytes. For 24 hours, the same request with this key sends
    /// nothing and returns the same IDs, on any node. A different request gets `conflict`. By
    /// default, it is the value of the header `Idempotency-Key`.
    pub key: Option<String>,
}

impl NewMessage {
    /// A plain text from the default sender, without a key.
    #[must_use]
    pub fn new(to: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            to: to.into(),
            text: Secret::new(text.into()),
            from: None,
            nick: None,
            xml: None,
            key: None,
        }
    }

    /// The first invalid field.
    #[must_use]
    pub fn validation_error(&self) -> Option<ValidationError> {
        let is_empty = |it: &Secret| it.expose().is_empty();
        let has_nothing = is_empty(&self.text) && self.xml.as_ref().is_none_or(is_empty);
        let bad_key = self
            .key
            .as_ref()
            .filter(|it| !(1..=255).contains(&it.len()));

        first([
            field("to", validate_address(&self.to).and(Some(ADDRESS))),
            field(
                "from",
                self.from
                    .as_deref()
                    .and_then(validate_address)
                    .and(Some(ADDRESS)),
            ),
            field("text", has_nothing.then_some("must not be empty")),
            field("key", bad_key.and(Some("must have 1 to 255 bytes"))),
        ])
    }
}

/// A message that the cluster has accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SentMessage {
    /// The message's ID in the archive of the room or the recipient, or else of the sender.
    pub id: String,
    /// The `id` attribute of the stanza, to which corrections and receipts refer.
    pub origin_id: String,
}

const ADDRESS: &str = "must be an address without a resource, such as ann@example.test";
