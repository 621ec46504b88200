//! The ports of components and clients: accepts connections within the bounds of [`crate::admission`], does the TLS
//! handshake, and starts a task of [`connection`] for each stream.
//!
//! The handshake itself runs on the threads of `workers`. A peer must authenticate within `limits.handshake_timeout` after
//! its connection was accepted, TLS included. The time in which it waits for a place or a worker does not count.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use rustls::{ProtocolVersion, ServerConfig, ServerConnection};
use socket2::{SockRef, TcpKeepalive};
use tokio::io::Interest;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::yield_now;
use tokio::time::sleep;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, warn};
use xmpp_core::scram::Channel;
use xmpp_web::log::Repeats;

use crate::admission::{Admission, Place, Refused, Source, Unauthenticated};
use crate::connection::{self, Identification, StreamContext, Welcome};
use crate::metrics::{Metrics, Named};
use crate::tls::Swapped;
use crate::websocket;

/// How long a component may be silent before TCP asks whether its host is there.
const KEEPALIVE: Duration = Duration::from_secs(15);
/// Pause after a failed accept, for example if there are no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// Connections that a port accepts before all other tasks that are ready run.
const ACCEPTS: u64 = 32;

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
    for count in 1_u64.. {
        if count.is_multiple_of(ACCEPTS) {
            yield_now().await;
        }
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
        let admitting = admit(
            &shared.admission,
            &port,
            Source::from(address.ip()),
            metrics,
        );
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
            handshake: shared.handshake,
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
    port: &Port,
    source: Source,
    metrics: &Metrics,
) -> Result<(Place, Unauthenticated), &'static str> {
    loop {
        let admitted = match port {
            Port::Component(_) => admission.admit(source),
            Port::Client(_) | Port::StartTls(_) | Port::WebSocket(_) => {
                admission.admit_client(source)
            }
        };
        match admitted {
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
    /// Its time to authenticate.
    handshake: Duration,
}

/// Does the TLS handshake. The stream after it is a task of its own, so that it does not keep the memory that a
/// handshake needs.
async fn secure(newcomer: Newcomer, socket: TcpStream, port: &Port, tasks: &TaskTracker) {
    let Newcomer {
        address,
        context,
        shown,
        place,
        unauthenticated,
        handshake,
    } = newcomer;
    let stopwatch = &unauthenticated.requester().stopwatch;
    let before = shown.in_force();
    let acceptor = match port {
        Port::Component(None) => {
            let authenticate_by = stopwatch.deadline(handshake);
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
        wait_for_place(&socket, &unauthenticated, &context).await?;
        // In a box, since thousands of clients may wait for a place.
        let starttls = matches!(port, Port::StartTls(_)).then_some(&*context);
        Box::pin(negotiate(socket, acceptor, starttls, &unauthenticated)).await
    };
    let secured = tokio::select! {
        secured = securing => secured,
        () = stopwatch.reaches(handshake) => return debug!(%address, "TLS took too long"),
        () = unauthenticated.displaced() => return context.metrics.displaced(),
    };
    let stream = match secured {
        Some(Ok(stream)) => *stream,
        Some(Err(error)) => return debug!(%address, %error, "TLS handshake failed"),
        None => return debug!(%address, "ended before TLS"),
    };
    let authenticate_by = stopwatch.deadline(handshake);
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

/// Waits until the peer has sent something and has a place. `None`: it has gone meanwhile, or should try another node.
async fn wait_for_place(
    socket: &TcpStream,
    unauthenticated: &Unauthenticated,
    context: &StreamContext,
) -> Option<()> {
    // The peer speaks first at all ports. While it is silent, its time runs, also if it has no place.
    socket.readable().await.ok()?;
    let mut welcome = context.welcome.subscribe();
    tokio::select! {
        biased;
        () = unauthenticated.placed() => Some(()),
        () = closed(socket) => None,
        _ = welcome.wait_for(|now| *now == Welcome::Shut) => None,
    }
}

/// Waits until the peer has closed its side, without reading what it sent before.
async fn closed(socket: &TcpStream) {
    // The socket is not registered for urgent data, so only its end satisfies this interest.
    #[cfg(target_os = "linux")]
    let interest = Interest::PRIORITY;
    #[cfg(not(target_os = "linux"))]
    let interest = Interest::ERROR;
    let _ = socket.ready(interest).await;
}

/// Negotiates TLS, after `<starttls/>` if there is a context for that. `None`: the peer has ended before TLS.
async fn negotiate(
    mut socket: TcpStream,
    acceptor: &TlsAcceptor,
    starttls: Option<&StreamContext>,
    unauthenticated: &Unauthenticated,
) -> Option<io::Result<Box<TlsStream<TcpStream>>>> {
    if let Some(context) = starttls {
        unauthenticated.step().await;
        connection::starttls(&mut socket, context)
            .await
            .then_some(())?;
        socket.readable().await.ok()?;
    }
    let acceptor = acceptor.clone();
    let handshake = async move {
        // A peer that has given up while its job was in the queue is not worth a signature.
        let ready = socket.ready(Interest::READABLE).await.ok()?;
        (!ready.is_read_closed()).then_some(())?;
        Some(acceptor.accept(socket).await.map(Box::new))
    };
    unauthenticated.requester().drive(handshake).await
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
fn prepare(socket: &TcpStream, keepalive: Duration) -> io::Result<()> {
    socket.set_nodelay(true)?;
    let keepalive = TcpKeepalive::new()
        .with_time(keepalive)
        .with_interval(keepalive / 3)
        .with_retries(3);
    SockRef::from(socket).set_tcp_keepalive(&keepalive)
}
