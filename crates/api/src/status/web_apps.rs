//! What a node offers to web apps, and who is there.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// The node's settings for web apps, and the numbers of anonymous users and rooms in the cluster.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebAppStatus {
    /// The address of the WebSocket listener.
    pub websocket: Option<SocketAddr>,
    /// The node's `clients.anonymous`. The settings in `domains` override it.
    #[serde(default)]
    pub anonymous: bool,
    /// Whether clients without a password need a token.
    #[serde(default)]
    pub tokens: bool,
    /// The relays announced to clients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub relays: Vec<RelayStatus>,
    /// Number of temporary (anonymous) users.
    #[serde(default)]
    pub temporary_users: u64,
    /// Number of chat rooms.
    #[serde(default)]
    pub rooms: u64,
    /// Total number of occupants in all rooms.
    #[serde(default)]
    pub occupants: u64,
    /// Usage of the limits on anonymous logins and on joining rooms.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<LimitUsage>,
    /// The web client; absent before release 0.5.0.
    pub client: Option<WebClientStatus>,
}

/// The cluster's settings for the web client, and its files on this node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct WebClientStatus {
    /// Whether both chat and the web client are enabled.
    pub enabled: bool,
    /// The name that the web client and invitations show.
    pub organization: Option<String>,
    /// The address of the client, if the public URL of the HTTPS port is known.
    pub url: Option<String>,
    /// The version of the files that this node serves: their release and a hash. Absent if it has
    /// none that fit its program.
    pub version: Option<String>,
    /// The version of the files on this node, if they belong to another release than its program.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mismatched_version: Option<String>,
    /// Whether the library for OMEMO is installed on this node.
    pub omemo: bool,
    /// The domains whose users cannot log in to it with OpenID Connect, for lack of a client ID.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without_client_id: Vec<String>,
}

impl WebClientStatus {
    /// Whether the node should serve the client, but has no files that fit its program.
    #[must_use]
    pub const fn is_missing(&self) -> bool {
        self.enabled && self.version.is_none()
    }
}

/// How much of a limit is used.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LimitUsage {
    /// `anonymous_users`, `rooms`, `room_occupants` (of the largest room) or `kept_bytes`.
    pub name: String,
    /// Current usage.
    pub used: u64,
    /// The limit.
    pub most: u64,
}

/// A relay announced to clients.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct RelayStatus {
    /// `stun`, `turn` or `turns`.
    #[serde(rename = "type")]
    pub kind: String,
    /// A DNS name or an IP address.
    pub host: String,
    /// The port.
    pub port: u16,
    /// `udp` or `tcp`.
    pub transport: String,
    /// Whether clients receive a password for the relay.
    pub password: bool,
}

impl std::fmt::Display for RelayStatus {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            kind,
            host,
            port,
            transport,
            ..
        } = self;
        write!(f, "{kind} {host}:{port} ({transport})")
    }
}
