//! The ports of components and clients: accepts connections within the bounds of [`crate::admission`], does the TLS
//! handshake, and starts a task of [`connection`] for each stream.
//!
//! A peer must authenticate within `limits.handshake_timeout` after its connection was accepted, TLS included.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use rustls::{ProtocolVersion, ServerConfig, ServerConnection};
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{Instant, sleep, timeout_at};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};
use xmpp_core::scram::Channel;
use xmpp_web::log::Repeats;

use crate::admission::{Admission, Place, Refused, Source, Unauthenticated};
use crate::connection::{self, Identification, StreamContext};
use crate::metrics::{Metrics, Named};
use crate::tls::Swapped;
use crate::websocket;

/// How long a component may be silent before TCP asks whether its host is there.
const KEEPALIVE: Duration = Duration::from_secs(15);
/// Pause after a failed accept, for example if there are no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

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
    pub tasks: TaskTracker,
}

/// The kind of stream at a port.
#[derive(Clone)]
pub enum Port {
    /// Components, with TLS or without it. The settings allow the latter only on loopback.
    Component(Option<TlsAcceptor>),
    /// Clients with TLS from the first byte (XEP-0368).
    Client(TlsAcceptor),
    /// Clients that request TLS with `<starttls/>` (RFC 6120, 5).
    StartTls(TlsAcceptor),
    /// Browsers, by WebSocket inside TLS (RFC 7395).
    WebSocket(TlsAcceptor),
}

impl Port {
    /// A port of components.
    #[must_use]
    pub fn component(tls: Option<Arc<ServerConfig>>) -> Self {
        Self::Component(tls.map(TlsAcceptor::from))
    }
}

/// Accepts until `stop`.
pub async fn accept(listener: TcpListener, port: Port, shared: Shared, stop: CancellationToken) {
    let metrics = &shared.context.metrics;
    let mut failures = Repeats::default();
    loop {
        let (socket, address) = match stop.run_until_cancelled(listener.accept()).await {
            Some(Ok(accepted)) => accepted,
            Some(Err(error)) => {
                if let Some(unsaid) = failures.tell() {
                    warn!(%error, unsaid, "cannot accept");
                }
                sleep(ACCEPT_PAUSE).await;
                continue;
            }
            None => return,
        };
        let authenticate_by = Instant::now() + shared.handshake;
        let admitting = admit(&shared.admission, Source::from(address.ip()), metrics);
        let Some(admitted) = stop.run_until_cancelled(admitting).await else {
            return;
        };
        let Ok((place, unauthenticated)) =
            admitted.inspect_err(|limit| debug!(%address, limit, "refused"))
        else {
            continue;
        };
        let keepalive = match port {
            Port::Component(_) => KEEPALIVE,
            Port::Client(_) | Port::StartTls(_) | Port::WebSocket(_) => {
                shared.context.client_timing.keepalive
            }
        };
        if let Err(error) = prepare(&socket, keepalive) {
            debug!(%address, %error, "socket options");
        }
        let newcomer = Newcomer {
            address,
            context: Arc::clone(&shared.context),
            shown: Arc::clone(&shared.shown),
            place,
            unauthenticated,
            authenticate_by,
        };
        let (port, tasks) = (port.clone(), shared.tasks.clone());
        shared
            .tasks
            .spawn(async move { secure(newcomer, socket, &port, &tasks).await });
    }
}

/// Waits for a place.
///
/// # Errors
/// The limit that is reached.
async fn admit(
    admission: &Arc<Admission>,
    source: Source,
    metrics: &Metrics,
) -> Result<(Place, Unauthenticated), &'static str> {
    loop {
        match admission.admit(source) {
            Ok(admitted) => return Ok(admitted),
            // Waiting here leaves the next ones in the kernel's bounded backlog.
            Err(Refused::Wait) => admission.freed().await,
            Err(Refused::Limit(name)) => {
                metrics.refused.get_or_create(&Named { name }).inc();
                return Err(name);
            }
        }
    }
}

/// A connection that was accepted.
struct Newcomer {
    address: SocketAddr,
    context: Arc<StreamContext>,
    shown: Arc<Swapped>,
    place: Place,
    unauthenticated: Unauthenticated,
    authenticate_by: Instant,
}

/// Does the TLS handshake. The stream after it is a task of its own, so that it does not keep the memory that a
/// handshake needs.
async fn secure(newcomer: Newcomer, mut socket: TcpStream, port: &Port, tasks: &TaskTracker) {
    let Newcomer {
        address,
        context,
        shown,
        place,
        unauthenticated,
        authenticate_by,
    } = newcomer;
    let before = shown.in_force();
    let acceptor = match port {
        Port::Component(None) => {
            tasks.spawn(async move {
                connection::serve_component(
                    socket,
                    None,
                    context,
                    unauthenticated,
                    authenticate_by,
                )
                .await;
                drop(place);
            });
            return;
        }
        Port::Component(Some(acceptor))
        | Port::Client(acceptor)
        | Port::StartTls(acceptor)
        | Port::WebSocket(acceptor) => acceptor,
    };
    let securing = async {
        if matches!(port, Port::StartTls(_)) && !connection::starttls(&mut socket, &context).await {
            return None;
        }
        Some(acceptor.accept(socket).await)
    };
    let secured = tokio::select! {
        secured = timeout_at(authenticate_by, securing) => secured,
        () = unauthenticated.displaced() => return context.metrics.displaced(),
    };
    let stream = match secured {
        Ok(Some(Ok(stream))) => stream,
        Ok(Some(Err(error))) => return debug!(%address, %error, "TLS handshake failed"),
        Ok(None) => return debug!(%address, "ended before TLS"),
        Err(_) => return debug!(%address, "TLS took too long"),
    };
    let (tls, certificate) = (stream.get_ref().1, certificate(stream.get_ref().1));
    if matches!(port, Port::Component(_)) {
        tasks.spawn(async move {
            connection::serve_component(
                stream,
                certificate,
                context,
                unauthenticated,
                authenticate_by,
            )
            .await;
            drop(place);
        });
        return;
    }
    if matches!(port, Port::WebSocket(_)) {
        tasks.spawn(async move {
            websocket::serve(stream, context, unauthenticated, authenticate_by).await;
            drop(place);
        });
        return;
    }
    // If the certificate was replaced meanwhile, it is not known which one the client has seen.
    let seen = Arc::ptr_eq(&before, &shown.in_force());
    let exporter = exported(tls);
    // With TLS 1.2 neither is offered: some clients then know only `tls-unique`, and could not log in at all.
    let offered = seen && exporter.is_some();
    let identification = Identification {
        certificate,
        token: None,
    };
    let channel = Channel {
        end_point: before.end_point.clone().filter(|_| offered),
        exporter,
    };
    tasks.spawn(async move {
        connection::serve_client(
            stream,
            channel,
            identification,
            context,
            unauthenticated,
            authenticate_by,
        )
        .await;
        drop(place);
    });
}

/// The peer's certificate, verified.
fn certificate(tls: &ServerConnection) -> Option<CertificateDer<'static>> {
    let chain = tls.peer_certificates()?;
    chain.first().map(|first| first.clone().into_owned())
}

/// The keying material for the channel binding `tls-exporter` (RFC 9266). It exists only with TLS 1.3, where it is
/// unique without further conditions.
fn exported(tls: &ServerConnection) -> Option<Vec<u8>> {
    (tls.protocol_version() == Some(ProtocolVersion::TLSv1_3)).then_some(())?;
    let exported = tls.export_keying_material([0; 32], b"EXPORTER-Channel-Binding", Some(b""));
    exported.ok().map(|bytes: [u8; 32]| bytes.to_vec())
}

/// Sets options of the socket: small writes are sent at once, and a peer whose machine is gone is noticed within twice the
/// time `keepalive`.
fn prepare(socket: &TcpStream, keepalive: Duration) -> std::io::Result<()> {
    socket.set_nodelay(true)?;
    let keepalive = TcpKeepalive::new()
        .with_time(keepalive)
        .with_interval(keepalive / 3)
        .with_retries(3);
    SockRef::from(socket).set_tcp_keepalive(&keepalive)
}
