//! What the history, conversations and events say about a message.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The author and the content of a message, and the messages that it refers to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessageDetails {
    /// The bare address of the author, also in a room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    /// The ID that the sender has given the message. It is the same in all archives.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin_id: Option<String>,
    /// The attribute `id` of the stanza, if it differs from `origin_id`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The whole stanza. A request must ask for it with `full`; an event has it as long as the
    /// archive does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub xml: Option<String>,
    /// The ID of the message that this one corrects. Ignore it unless both have the same author.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corrects: Option<String>,
    /// The ID of the message that this one retracts. Ignore it unless both have the same author.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retracts: Option<String>,
    /// The ID of the message that this one answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replies_to: Option<String>,
    /// The ID of the message that this one reacts to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reacts_to: Option<String>,
    /// The reactions, which replace all earlier ones of the author to that message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reactions: Vec<String>,
    /// The ID of the message up to which the author has read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub displayed: Option<String>,
    /// The ID of a message that a device of the author has received.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub received: Option<String>,
}
