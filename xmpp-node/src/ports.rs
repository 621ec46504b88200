//! The ports for components and clients: TCP listeners, and HTTP with WebSocket, BOSH, file uploads
//! and the pages for users.

pub(crate) mod api;
pub(crate) mod bosh;
pub(crate) mod floating;
mod http;
pub mod listener;
mod page;
pub mod proxies;
pub(crate) mod refusing;
pub(crate) mod sockets;
pub(crate) mod upload;
pub(crate) mod web_client;
mod websocket;

use std::sync::Arc;
use std::time::Duration;

use xmpp_base::runtime::admission::Admission;
use xmpp_base::security::tls::Swapped;

use crate::connection::StreamContext;

/// The parts of the node that all ports share.
#[derive(Debug, Clone)]
pub struct Shared {
    /// The parts of the node that all streams share.
    pub context: Arc<StreamContext>,
    /// Bounds on connections.
    pub admission: Arc<Admission>,
    /// The certificate that peers are shown.
    pub shown: Arc<Swapped>,
    /// Time from the accept until a peer must have authenticated.
    pub handshake: Duration,
    /// The tasks of all connections.
    pub tasks: tokio_util::task::TaskTracker,
    /// The sessions of clients that poll by HTTP.
    pub(crate) bosh: Arc<bosh::Bosh>,
    /// Uploaded files.
    pub(crate) files: Arc<upload::Files>,
    /// The API for applications.
    pub(crate) api: Arc<dyn api::Handler>,
    /// The files of the web client.
    pub(crate) assets: Arc<web_client::Assets>,
}
