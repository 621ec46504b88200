//! The domain and the listeners of a node.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// The XMPP domain and listener addresses of a node. Disabled listeners are omitted.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ServiceStatus {
    /// The XMPP domain.
    pub domain: String,
    /// The TLS listener for components.
    pub component: SocketAddr,
    /// The STARTTLS listener for clients.
    pub client: Option<SocketAddr>,
    /// The direct TLS listener for clients.
    pub client_direct: Option<SocketAddr>,
    /// The listener for other nodes.
    pub peer: SocketAddr,
    /// The mutual TLS listener for the admin API.
    pub admin: Option<SocketAddr>,
    /// The plain HTTP listener for reverse proxies.
    pub http: Option<SocketAddr>,
    /// The plain HTTP listener for metrics and health checks.
    pub metrics: Option<SocketAddr>,
}
