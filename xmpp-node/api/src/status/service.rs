//! The domain and the listeners of a node.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The XMPP domain and listener addresses of a node. Disabled listeners are omitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceStatus {
    /// The XMPP domain.
    pub domain: String,
    /// The TLS listener for components.
    pub component: SocketAddr,
    /// The STARTTLS listener for clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client: Option<SocketAddr>,
    /// The direct TLS listener for clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_direct: Option<SocketAddr>,
    /// The listener for other nodes.
    pub peer: SocketAddr,
    /// The mutual TLS listener for the admin API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub admin: Option<SocketAddr>,
    /// The plain HTTP listener for reverse proxies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<SocketAddr>,
    /// The plain HTTP listener for metrics and health checks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<SocketAddr>,
}
