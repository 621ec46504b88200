//! The settings from which a command starts if it changes only a part of them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Chat, Directory, Jitsi, RoomService, Tokens};

/// Complete settings, including secrets, for use in requests that replace settings as a whole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Settings {
    /// The domain's token settings. If they come from the node's configuration file, the key is
    /// empty.
    pub tokens: Option<Tokens>,
    /// The directory of the domain, without the client secret of OpenID Connect.
    pub directory: Option<Directory>,
    /// The Jitsi settings, if this is the Jitsi domain. Account passwords are empty.
    pub jitsi: Option<Jitsi>,
    /// The domain's room service, even if its erasure is pending.
    pub room_service: Option<RoomService>,
    /// Whether the room service is pending erasure and was previously the default service.
    pub was_default_service: bool,
    /// The services that were enabled before chat was last disabled. Requires level 6.
    pub disabled_chat: Option<Chat>,
    /// The value of `set_push_timeout`, unless the default applies.
    pub push_timeout_seconds: Option<u32>,
    /// The CA certificates for verifying the PostgreSQL server, in PEM format.
    pub store_ca: Option<String>,
}
