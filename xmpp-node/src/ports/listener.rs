//! The ports of components, clients and remote servers: accepts connections within the bounds of
//! [`xmpp_base::runtime::admission`], does the TLS handshake, and starts a task of
//! [`crate::connection`] for each stream.
//!
//! The handshake itself runs on the threads of `workers`. A peer must authenticate within
//! `limits.handshake_timeout` after its connection was accepted, TLS included. The time in which it
//! waits for a permit or a worker does not count.
//!
//! A connection of a trusted proxy counts for the address of the proxy only until that has named
//! its peer: see [`crate::ports::proxies`].

mod handshake;
mod protocols;
mod servers;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::yield_now;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};
use xmpp_base::runtime::admission::{ConnectionPermit, Refused, Source};
use xmpp_net::repeats::Repeats;
use xmpp_node_api::status::ClientRefusalCause;

use crate::federation::Federation;
pub use crate::ports::Shared;
use crate::ports::proxies::{self, Proxies};
use handshake::{Accepted, secure};

/// How long a component may be silent before TCP asks whether its host is there.
const KEEPALIVE_DELAY: Duration = Duration::from_secs(15);
/// How long a remote server may be silent before TCP asks whether its host is there.
const SERVER_KEEPALIVE_DELAY: Duration = Duration::from_secs(60);
/// Pause after a failed accept, for example if there are no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// Connections that a port accepts before all other tasks that are ready run.
const MAX_ACCEPTS_PER_TURN: u64 = 32;

/// The kind of stream at a port.
#[derive(Clone)]
pub enum Port {
    /// Components, with TLS or without it. The settings allow the latter only on loopback.
    Component(Option<TlsAcceptor>),
    /// Clients with TLS from the first byte (XEP-0368).
    Client(TlsAcceptor),
    /// Clients that request TLS with `<starttls/>` (RFC 6120, 5).
    StartTls(TlsAcceptor),
    /// Browsers, by WebSocket (RFC 7395) or BOSH (XEP-0206) inside TLS.
    WebSocket(TlsAcceptor),
    /// Browsers, by WebSocket or BOSH through a proxy that ends TLS.
    Http,
    /// Remote servers.
    Server {
        /// What the streams of other servers share.
        federation: Arc<Federation>,
        /// Whether the servers use direct TLS (XEP-0368) instead of STARTTLS.
        is_direct: bool,
    },
}

impl Port {
    /// A port of components.
    pub fn component(tls: Option<Arc<ServerConfig>>) -> Self {
        Self::Component(tls.map(TlsAcceptor::from))
    }

    /// The key of its address in the configuration.
    pub(crate) const fn key(&self) -> &'static str {
        match self {
            Self::Component(Some(_)) => "component.listen",
            Self::Component(None) => "component.plain_listen",
            Self::Client(_) => "clients.direct_listen",
            Self::StartTls(_) => "clients.listen",
            Self::WebSocket(_) => "clients.websocket_listen",
            Self::Http => "clients.http_listen",
            Self::Server {
                is_direct: false, ..
            } => "federation.listen",
            Self::Server {
                is_direct: true, ..
            } => "federation.direct_listen",
        }
    }
}

/// Accepts until `stop`.
pub async fn accept(
    listener: TcpListener,
    port: Port,
    proxies: Proxies,
    shared: Shared,
    stop: CancellationToken,
) {
    let listening = Arc::new(Listening {
        port,
        proxies: Arc::new(proxies),
        shared,
    });

    let mut failures = Repeats::default();
    for count in 1_u64.. {
        if count.is_multiple_of(MAX_ACCEPTS_PER_TURN) {
            yield_now().await;
        }

        let (socket, peer) = match stop.run_until_cancelled(listener.accept()).await {
            Some(Ok((socket, peer))) => (socket, peer.ip()),
            Some(Err(error)) => {
                if let Some(unsaid) = failures.tell() {
                    warn!(%error, unsaid, "cannot accept a connection");
                }
                sleep(ACCEPT_PAUSE).await;
                continue;
            }
            None => return,
        };

        let Shared {
            admission, tasks, ..
        } = &listening.shared;
        if listening.proxies.proxy_protocol && listening.proxies.trusts(peer) {
            let Some(permit) = admission.reserve(peer.into()) else {
                listening.refuse_at_limit("connections", peer.into());
                continue;
            };
            let proxied = Arc::clone(&listening).proxied(socket, peer, permit);
            tasks.spawn(stop.clone().run_until_cancelled_owned(proxied));
        } else if stop
            .run_until_cancelled(listening.admit(socket, peer, peer))
            .await
            .is_none()
        {
            return;
        }
    }
}

/// What the connections of one listener share.
struct Listening {
    port: Port,
    proxies: Arc<Proxies>,
    shared: Shared,
}

impl Listening {
    /// Records a refusal with those of clients, or of remote servers.
    fn refuse(&self, cause: ClientRefusalCause, from: Source, detail: &str) {
        match &self.port {
            Port::Server { federation, .. } => {
                federation.refusals.client_refused(cause, from, detail)
            }
            _ => self.shared.context.refuse(cause, from, detail),
        }
    }

    /// Records a refusal because of a limit, which [`Refused::Limit`] names.
    fn refuse_at_limit(&self, name: &'static str, from: Source) {
        match (&self.port, name) {
            (Port::Server { federation, .. }, "connections") => {
                federation.refuse_at_limit("streams", from)
            }
            (Port::Server { federation, .. }, _) => {
                federation.refuse_at_limit("streams_per_address", from)
            }
            _ => self.shared.context.refuse_at_limit(name, from),
        }
    }

    /// Reads the header of the PROXY protocol, and admits the peer that it names.
    async fn proxied(
        self: Arc<Self>,
        mut socket: TcpStream,
        proxy: IpAddr,
        permit: ConnectionPermit,
    ) {
        let Shared { handshake, .. } = &self.shared;
        match timeout(*handshake, proxies::read_header(&mut socket)).await {
            Ok(Ok(address)) => {
                drop(permit);
                let _ = timeout(
                    *handshake,
                    self.admit(socket, proxy, address.unwrap_or(proxy)),
                )
                .await;
            }
            Ok(Err(error)) if error.kind() == io::ErrorKind::InvalidData => {
                let detail = format!(
                    "the PROXY protocol header received at {} is malformed",
                    self.port.key()
                );
                self.refuse(ClientRefusalCause::ProxyProtocol, proxy.into(), &detail);
            }
            Ok(Err(_)) | Err(_) => debug!(%proxy, "connection closed before its PROXY header"),
        }
    }

    /// Waits for a permit for the peer at `address`, and starts the task of its connection. `peer`
    /// has made the connection.
    async fn admit(self: &Arc<Self>, socket: TcpStream, peer: IpAddr, address: IpAddr) {
        let Shared {
            context,
            admission,
            tasks,
            ..
        } = &self.shared;
        let source = Source::from(address);

        let (permit, unauthenticated) = loop {
            let admitted = match self.port {
                Port::Component(_) => admission.admit(source),
                Port::WebSocket(_) | Port::Http if self.proxies.trusts(address) => {
                    admission.admit_proxy(source)
                }
                Port::Client(_)
                | Port::StartTls(_)
                | Port::WebSocket(_)
                | Port::Http
                | Port::Server { .. } => admission.admit_client(source),
            };
            match admitted {
                Ok(admitted) => break admitted,
                // Waiting here leaves the next ones in the kernel's bounded backlog.
                Err(Refused::Wait) => admission.freed().await,
                Err(Refused::Limit(name)) => return self.refuse_at_limit(name, source),
            }
        };

        let (keepalive, timeout) = match self.port {
            Port::Component(_) => (KEEPALIVE_DELAY, 2 * KEEPALIVE_DELAY),
            Port::Server { .. } => (SERVER_KEEPALIVE_DELAY, 2 * SERVER_KEEPALIVE_DELAY),
            _ => {
                let timing = context.initial_timing();
                (timing.keepalive, timing.keepalive_timeout)
            }
        };
        if let Err(error) = prepare(&socket, keepalive, timeout) {
            debug!(%address, %error, "cannot set socket options");
        }

        let accepted = Accepted {
            peer,
            address,
            permit,
            unauthenticated,
        };
        let listening = Arc::clone(self);
        match &self.port {
            Port::Server {
                federation,
                is_direct,
            } => {
                let port = (Arc::clone(federation), *is_direct);
                tasks.spawn(servers::secure(listening, port, accepted, socket))
            }
            _ => tasks.spawn(secure(listening, accepted, socket)),
        };
    }
}

/// Sets options of the socket: small writes are sent at once, and a peer whose machine is gone is
/// noticed within `timeout`. The first probe goes out after `keepalive`.
fn prepare(socket: &TcpStream, keepalive: Duration, timeout: Duration) -> io::Result<()> {
    socket.set_nodelay(true)?;
    let keepalive = TcpKeepalive::new()
        .with_time(keepalive)
        .with_interval((timeout - keepalive) / 3)
        .with_retries(3);
    SockRef::from(socket).set_tcp_keepalive(&keepalive)
}
