//! What the history, conversations and events say about a message.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// The author and the content of a message, and the messages that it refers to.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessageDetails {
    /// The bare address of the author, also in a room.
    pub author: Option<String>,
    /// The ID that the sender has given the message. It is the same in all archives.
    pub origin_id: Option<String>,
    /// The attribute `id` of the stanza, if it differs from `origin_id`.
    pub client_id: Option<String>,
    /// The whole stanza. A request must ask for it with `full`; an event has it as long as the
    /// archive does.
    pub xml: Option<String>,
    /// The ID of the message that this one corrects. Ignore it unless both have the same author.
    pub corrects: Option<String>,
    /// The ID of the message that this one retracts. Ignore it unless both have the same author.
    pub retracts: Option<String>,
    /// The ID of the message that this one answers.
    pub replies_to: Option<String>,
    /// The ID of the message that this one reacts to.
    pub reacts_to: Option<String>,
    /// The reactions, which replace all earlier ones of the author to that message.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reactions: Vec<String>,
    /// The ID of the message up to which the author has read.
    pub displayed: Option<String>,
    /// The ID of a message that a device of the author has received.
    pub received: Option<String>,
}
