//! The settings from which a command starts if it changes only a part of them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Chat, Directory, Jitsi, RoomService, Tokens};

/// Settings that requests replace as a whole, and that no other request shows completely. They contain secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Settings {
    /// The tokens of the domain. If the node's file sets them, the key is empty.
    pub tokens: Option<Tokens>,
    /// The directory of the domain.
    pub directory: Option<Directory>,
    /// Jitsi, if this is its domain. The passwords of its accounts are empty.
    pub jitsi: Option<Jitsi>,
    /// The room service at the domain, also if its erasure is pending.
    pub room_service: Option<RoomService>,
    /// Whether its erasure is pending, and it was the default service before.
    pub was_default_service: bool,
    /// The services that were on when chat was last disabled, at level 6 or later.
    pub disabled_chat: Option<Chat>,
    /// The CAs in PEM by which PostgreSQL is verified.
    pub store_ca: Option<String>,
}
