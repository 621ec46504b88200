//! Names of users and rooms that most apps cannot use.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An address that most apps change, because they prepare it by nodeprep (RFC 6122).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnusableName {
    /// The address of the user or room.
    pub jid: String,
    /// Whether it is a room.
    pub room: bool,
    /// Another user or room that such apps cannot tell from this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confused_with: Option<String>,
}
