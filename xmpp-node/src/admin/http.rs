//! The HTTP server of the admin API: its bounds, and the identity of each caller.
//!
//! | Bound | Value |
//! |---|---|
//! | connections of one listener | 256; past it, see [`xmpp_net::http_server`] |
//! | TLS handshake | 10 s |
//! | header of a request, including the wait for it | 5 s, 64 KiB |
//! | body of a request | [`xmpp_node_api::admin::Request::max_body_bytes`]; 10 s |
//! | the wait for an answer | 60 s |
//! | requests under way at a stop | 5 s |

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::serve::Listener;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::UnixStream;
use tokio::net::unix::UCred;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use xmpp_admin_pages::Role;
use xmpp_base::security::tls::{PeerIdentity, Tls};
pub(super) use xmpp_net::http_server::Plain;
use xmpp_net::http_server::{self, Handshake};
pub use xmpp_net::http_server::{HANDSHAKE_TIMEOUT, HEADER_TIMEOUT, STOP_TIMEOUT};

/// Connections of one listener at the same time. The operator, the command line and Prometheus need
/// only a few.
pub const MAX_CONNECTIONS: usize = 256;

pub use xmpp_node_api::admin::MAX_BODY_BYTES;

/// Time for the body of a request.
pub const BODY_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for the answer. It is long, since a node that joins must catch up first.
pub use xmpp_admin::connection::REQUEST_TIMEOUT;

/// The caller of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    /// A process that may open the unix socket, with its credentials if the system reports them.
    Socket(Option<UCred>),
    /// The holder of this certificate.
    Peer(PeerIdentity),
    /// Somebody who has logged in to the web pages with this name.
    Web(String, Role),
    /// The application with this name.
    Application(String),
    /// Anyone, on the metrics port.
    Anyone,
}

impl Caller {
    /// The user id of a caller on the socket.
    pub(super) fn uid(&self) -> Option<u32> {
        match self {
            Self::Socket(process) => process.map(|it| it.uid()),
            Self::Peer(_) | Self::Web(..) | Self::Application(_) | Self::Anyone => None,
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Socket(_) => f.write_str("socket"),
            Self::Peer(identity) => f.write_str(&identity.uri()),
            Self::Web(name, _) => write!(f, "web:{name}"),
            Self::Application(name) => write!(f, "application:{name}"),
            Self::Anyone => f.write_str("anyone"),
        }
    }
}

/// The unix socket, whose callers the kernel identifies.
pub(super) struct LocalProcess;

impl<Address: Send> Handshake<UnixStream, Address> for LocalProcess {
    type Stream = UnixStream;
    type Caller = Caller;

    async fn handshake(&self, io: UnixStream, _: Address) -> io::Result<(UnixStream, Caller)> {
        let caller = Caller::Socket(io.peer_cred().ok());
        Ok((io, caller))
    }
}

/// Mutual TLS with the admin port's configuration in force.
pub(super) struct MutualTls(pub(super) Arc<Tls>);

impl<Io: AsyncRead + AsyncWrite + Unpin + Send + 'static, Address: Send> Handshake<Io, Address>
    for MutualTls
{
    type Stream = tokio_rustls::server::TlsStream<Io>;
    type Caller = Caller;

    async fn handshake(&self, io: Io, _: Address) -> io::Result<(Self::Stream, Caller)> {
        let config = self.0.admin_server();
        let config =
            config.ok_or_else(|| io::Error::other("the admin port has no TLS configuration"))?;
        let stream = TlsAcceptor::from(config).accept(io).await?;
        let identity = PeerIdentity::of_peer(stream.get_ref().1.peer_certificates());
        let identity = identity.map_err(io::Error::other)?;
        Ok((stream, Caller::Peer(identity)))
    }
}

/// Accepts until `stop`, then waits for the requests that are under way, at most [`STOP_TIMEOUT`].
pub(super) async fn serve<L: Listener, W: Handshake<L::Io, L::Addr, Caller = Caller>>(
    listener: L,
    handshake: W,
    router: Router,
    stop: CancellationToken,
) {
    http_server::serve(listener, handshake, router, MAX_CONNECTIONS, stop).await;
}
