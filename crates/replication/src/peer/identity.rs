//! The transport's interface to TLS: configurations, and the node name for which a certificate is
//! valid.

use std::sync::Arc;

use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ServerConfig};

/// The names that a peer may give itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Certified {
    /// Only this one: its certificate carries the role `node/<name>`.
    Name(String),
    /// Any name: its certificate is trusted as a node's and contains no name, for example because
    /// all nodes share it.
    Any,
}

/// Keys, trust and roles of this node. Each handshake asks for the configuration, so new
/// certificates need no restart.
pub trait PeerTls: Send + Sync + 'static {
    /// The configuration for connections that come in. Must ask for a client certificate and verify
    /// it.
    fn server(&self) -> Arc<ServerConfig>;

    /// For hosts that come with an invitation, and so without a certificate; `None`: there are
    /// none.
    fn enrolment_server(&self) -> Option<Arc<ServerConfig>> {
        None
    }

    /// For connections that we dial, to the node of that name where it is known. Must verify the
    /// server's certificate and present ours.
    fn client(&self, node: Option<&str>) -> Arc<ClientConfig>;

    /// The name for which the peer's verified chain is valid, its own certificate first; `None`:
    /// the peer is no node.
    fn certified(&self, chain: &[CertificateDer<'_>]) -> Option<Certified>;

    /// The server name for TLS when dialling `host` (a DNS name or an IP address). Verifiers may
    /// ignore it, since the role in the certificate identifies a peer.
    fn server_name(&self, host: &str) -> Option<ServerName<'static>> {
        ServerName::try_from(host.to_owned()).ok()
    }
}
