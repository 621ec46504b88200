//! What happens between the admission of a connection and its stream: the check of its protocol,
//! and TLS.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use rustls::pki_types::CertificateDer;
use rustls::server::Acceptor;
use rustls::{ProtocolVersion, ServerConnection};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, Interest};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;
use tokio_rustls::{LazyConfigAcceptor, TlsAcceptor};
use tracing::debug;
use xmpp_base::runtime::admission::{ConnectionPermit, Source, Unauthenticated};
use xmpp_base::runtime::stream_threads;
use xmpp_base::security::tls::Shown;
use xmpp_core::jid::Jid;
use xmpp_core::scram::Channel;
use xmpp_node_api::status::ClientRefusalCause;

use super::{Listening, Port, Shared, protocols};
use crate::auth::domains::Domains;
use crate::connection::{self, Identification, StreamContext, StreamGate};
use crate::ports::http::{self, Browser};

/// A connection that was admitted.
pub(super) struct Accepted {
    /// The other end of the socket.
    pub(super) peer: IpAddr,
    /// The address of `peer`, or the one that it has named by the PROXY protocol.
    pub(super) address: IpAddr,
    pub(super) permit: ConnectionPermit,
    pub(super) unauthenticated: Unauthenticated,
}

/// A socket that is ready for its stream.
enum Secured {
    Plain(TcpStream),
    /// With the certificate of a domain, if that was shown in place of the node's.
    Tls(Box<TlsStream<TcpStream>>, Option<Arc<Shown>>),
}

/// Does the TLS handshake. The stream after it is a task of its own, so that it does not keep the
/// memory that a handshake needs.
pub(super) async fn secure(listening: Arc<Listening>, accepted: Accepted, mut socket: TcpStream) {
    let Accepted {
        peer,
        address,
        permit,
        unauthenticated,
    } = accepted;
    let Listening {
        port,
        proxies,
        shared,
    } = &*listening;
    let Shared { shown, tasks, .. } = shared;
    let context = Arc::clone(&shared.context);
    let handshake = shared.handshake;
    let stopwatch = &unauthenticated.requester().stopwatch;
    let source = unauthenticated.source();
    // Channel binding needs to know which certificate the client sees.
    let before = shown.in_force();

    let securing = async {
        let acceptor = match port {
            Port::Component(None) => return Some(Secured::Plain(socket)),
            Port::Http => None,
            // Remote servers have a handshake of their own.
            Port::Server { .. } => return None,
            Port::Component(Some(acceptor))
            | Port::Client(acceptor)
            | Port::StartTls(acceptor)
            | Port::WebSocket(acceptor) => Some(acceptor),
        };

        wait_for_permit(&socket, &unauthenticated, &context).await?;
        let is_right_protocol = listening.check_protocol(&mut socket, source).await?;
        let Some(acceptor) = acceptor else {
            return Some(Secured::Plain(socket));
        };

        // In a box, since thousands of clients may wait for a permit.
        match Box::pin(negotiate(
            socket,
            acceptor,
            port,
            &context,
            &unauthenticated,
        ))
        .await?
        {
            Ok(secured) => Some(secured),
            // Other errors are those of the socket, as after a health check.
            Err(error) if is_right_protocol && error.kind() == io::ErrorKind::InvalidData => {
                let detail = format!("the TLS handshake at {} failed: {error}", port.key());
                context.refuse(ClientRefusalCause::Tls, source, &detail);
                None
            }
            Err(_) => None,
        }
    };

    let secured = tokio::select! {
        secured = securing => secured,
        () = stopwatch.reaches(handshake) => return debug!(%address, "the TLS handshake timed out"),
        () = unauthenticated.displaced() => return context.displace(source),
    };
    let Some(secured) = secured else {
        return debug!(%address, "connection closed before its stream started");
    };

    let authenticate_by = stopwatch.deadline(handshake);
    if matches!(port, Port::WebSocket(_) | Port::Http) {
        let browser = Browser {
            address,
            is_protected: matches!(secured, Secured::Tls(..)) || proxies.trusts(peer),
            proxies: Arc::clone(proxies),
            admitted: (permit, unauthenticated),
        };
        match secured {
            Secured::Plain(socket) => tasks.spawn(http::serve(socket, browser, shared.clone())),
            Secured::Tls(stream, _) => tasks.spawn(http::serve(stream, browser, shared.clone())),
        };
        return;
    }

    let (stream, of_domain) = match secured {
        Secured::Tls(stream, of_domain) => (*stream, of_domain),
        Secured::Plain(socket) => {
            stream_threads::spawn(tasks, async move {
                connection::serve_component(
                    socket,
                    None,
                    context,
                    unauthenticated,
                    authenticate_by,
                )
                .await;
                drop(permit);
            });
            return;
        }
    };

    let tls = stream.get_ref().1;
    let certificate = certificate(stream.get_ref().1);
    if matches!(port, Port::Component(_)) {
        stream_threads::spawn(tasks, async move {
            connection::serve_component(
                stream,
                certificate,
                context,
                unauthenticated,
                authenticate_by,
            )
            .await;
            drop(permit);
        });
        return;
    }

    // If the certificate was replaced meanwhile, it is not known which one the client has seen.
    let seen = of_domain.is_some() || Arc::ptr_eq(&before, &shown.in_force());
    let exporter = exported(tls);
    // With TLS 1.2 neither is offered: some clients then know only `tls-unique`, and could not log
    // in at all.
    let offered = seen && exporter.is_some();
    let identification = Identification {
        certificate,
        token: None,
    };
    let channel = Channel {
        end_point: of_domain
            .unwrap_or(before)
            .end_point
            .clone()
            .filter(|_| offered),
        exporter,
    };

    stream_threads::spawn(tasks, async move {
        connection::serve_client(
            stream,
            channel,
            identification,
            context,
            unauthenticated,
            authenticate_by,
        )
        .await;
        drop(permit);
    });
}

/// Waits until the peer has sent something and has a permit. `None`: it has gone meanwhile, or
/// should try another node.
pub(super) async fn wait_for_permit(
    socket: &TcpStream,
    unauthenticated: &Unauthenticated,
    context: &StreamContext,
) -> Option<()> {
    // The peer speaks first at all ports. While it is silent, its time runs, also if it has no
    // permit.
    socket.readable().await.ok()?;
    let mut stream_gate = context.stream_gate.subscribe();
    tokio::select! {
        biased;
        () = unauthenticated.placed() => Some(()),
        () = closed(socket) => None,
        _ = stream_gate.wait_for(|now| *now == StreamGate::Shut) => None,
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

/// Negotiates TLS. The domain of the stream before `<starttls/>`, or else the name that a client
/// indicates (SNI), chooses the certificate. `None`: the peer has ended before TLS.
async fn negotiate(
    mut socket: TcpStream,
    acceptor: &TlsAcceptor,
    port: &Port,
    context: &Arc<StreamContext>,
    unauthenticated: &Unauthenticated,
) -> Option<io::Result<Secured>> {
    let mut domain = None;
    if matches!(port, Port::StartTls(_)) {
        unauthenticated.step().await;
        domain = Some(connection::starttls(&mut socket, context, unauthenticated.source()).await?);
        socket.readable().await.ok()?;
    }

    let has_choice =
        !matches!(port, Port::Component(_)) && Domains::has_certificates(&context.applied.router());
    // The configuration of that port has further choices.
    let is_for_browsers = matches!(port, Port::WebSocket(_));
    let acceptor = acceptor.clone();
    let context = Arc::clone(context);

    let accept = async move |socket| {
        if !has_choice {
            return Ok(Secured::Tls(Box::new(acceptor.accept(socket).await?), None));
        }

        let begun = LazyConfigAcceptor::new(Acceptor::default(), socket).await?;
        let indicated = begun.client_hello().server_name().map(str::to_owned);
        let name = domain.or(indicated).and_then(|it| Jid::parse(&it).ok());
        let shown = {
            let domains = &context.domains;
            let router = context.applied.router();
            match name.and_then(|it| domains.certificate(&router, it.as_str())) {
                None if !is_for_browsers => domains.shared_certificate(&router),
                named => named,
            }
        };

        let config = shown.as_ref().map_or_else(
            || Arc::clone(acceptor.config()),
            |it| it.instead(acceptor.config()),
        );
        Ok(Secured::Tls(
            Box::new(begun.into_stream(config).await?),
            shown,
        ))
    };

    let handshake = async move {
        // A peer that has given up while its job was in the queue is not worth a signature.
        let ready = socket.ready(Interest::READABLE).await.ok()?;
        if ready.is_read_closed() {
            return None;
        }
        Some(accept(socket).await)
    };
    unauthenticated.requester().drive(handshake).await
}

/// The peer's certificate, verified.
fn certificate(tls: &ServerConnection) -> Option<CertificateDer<'static>> {
    let chain = tls.peer_certificates()?;
    chain.first().map(|first| first.clone().into_owned())
}

/// The keying material for the channel binding `tls-exporter` (RFC 9266). It exists only with TLS
/// 1.3, where it is unique without further conditions.
fn exported(tls: &ServerConnection) -> Option<Vec<u8>> {
    if tls.protocol_version() != Some(ProtocolVersion::TLSv1_3) {
        return None;
    }

    let exported = tls.export_keying_material([0; 32], b"EXPORTER-Channel-Binding", Some(b""));
    exported.ok().map(|bytes: [u8; 32]| bytes.to_vec())
}

impl Listening {
    /// Whether the peer speaks the protocol of the port; the log says if not. `None`: the
    /// connection is over.
    pub(super) async fn check_protocol(
        &self,
        socket: &mut TcpStream,
        source: Source,
    ) -> Option<bool> {
        let mut first = [0; 16];
        let peeked = socket.peek(&mut first).await.ok()?;
        let Some((cause, detail)) = protocols::mismatch(&self.port, &first[..peeked]) else {
            return Some(true);
        };
        self.refuse(cause, source, &detail);

        if !protocols::is_http(&first) {
            return Some(false);
        }
        // A socket that is closed with unread input resets the connection, and the answer would be
        // lost.
        let _ = socket.read(&mut vec![0; 16 << 10]).await;
        let _ = socket.write_all(protocols::USE_HTTPS).await;
        None
    }
}
