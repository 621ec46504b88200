//! One connection, from addresses to a bound stream: happy eyeballs, TLS, stream header, handshake,
//! `<enable/>` or `<resume/>`.
//!
//! The crate `happy-eyeballs` reorders the addresses by their family, which would undo the order of
//! SRV, and does not tell which of them have failed.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use rustls::pki_types::ServerName;
use secrecy::{ExposeSecret, SecretString};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_rustls::TlsConnector;
use xmpp_node_api::wire_text;
use xmpp_protocol::error::StreamCondition;
use xmpp_protocol::framer::{Element, Frame, Framer, Limits};
use xmpp_protocol::xml::{self, stream_header};
use xmpp_protocol::{handshake, ns};

use crate::config::Timing;
use crate::error::Failure;
use crate::session::{Opening, Session};
use crate::status::Server;

/// The transport of a stream.
pub(crate) trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// An authenticated stream.
pub(crate) struct Connection {
    pub(crate) io: Box<dyn Io>,
    pub(crate) framer: Framer,
    /// Whether the server granted XEP-0198.
    pub(crate) managed: bool,
}

/// Connects to the first of `servers` that answers. Each has a head start of `timing.next_address`
/// before the next is tried in parallel. Removes the connected server and the failed ones from
/// `servers`.
pub(crate) async fn race(
    servers: &mut Vec<Server>,
    timing: &Timing,
) -> Result<(Server, TcpStream), (Server, Failure)> {
    let mut attempts = JoinSet::new();
    let mut started: Vec<Server> = Vec::new();
    let mut last = None;
    let mut waiting = std::mem::take(servers).into_iter();
    let next_at = tokio::time::sleep(Duration::ZERO);
    tokio::pin!(next_at);
    loop {
        let more = waiting.len() > 0;
        let attempt = tokio::select! {
            biased;
            Some(joined) = attempts.join_next(), if !attempts.is_empty() => joined,
            () = &mut next_at, if more => {
                if let Some(server) = waiting.next() {
                    let limit = timing.connect;
                    let address = server.address;
                    started.push(server.clone());
                    attempts.spawn(async move { (server, connect(address, limit).await) });
                }
                next_at.as_mut().reset(Instant::now() + timing.next_address);
                continue;
            }
            else => {
                let nobody = io::Error::new(io::ErrorKind::NotFound, "no address to connect to");
                return Err(last.unwrap_or_else(|| (nowhere(), Failure::Connect(Arc::new(nobody)))));
            }
        };
        // The server of an aborted task stays in `started`, so it is tried again in this round.
        let Ok((server, result)) = attempt else {
            continue;
        };
        started.retain(|other| *other != server);
        match result {
            Ok(stream) => {
                servers.append(&mut started);
                servers.extend(waiting);
                return Ok((server, stream));
            }
            Err(error) => {
                last = Some((server, Failure::Connect(Arc::new(error))));
                next_at.as_mut().reset(Instant::now());
            }
        }
    }
}

/// Secures the connection, exchanges stream headers and proves the secret (XEP-0114, 3).
pub(crate) async fn authenticate(
    tcp: TcpStream,
    tls: Option<(TlsConnector, ServerName<'static>)>,
    hello: Hello<'_>,
    mut on_secured: impl FnMut(),
) -> Result<Connection, Failure> {
    let io: Box<dyn Io> = match tls {
        None => Box::new(tcp),
        Some((connector, name)) => {
            let stream = connector.connect(name, tcp).await;
            Box::new(stream.map_err(|error| Failure::Tls(Arc::new(error)))?)
        }
    };
    on_secured();
    greet(io, hello).await
}

/// The identity and options of the bridge for a new stream.
pub(crate) struct Hello<'a> {
    pub(crate) jid: &'a str,
    pub(crate) secret: &'a SecretString,
    pub(crate) management: bool,
    pub(crate) limits: Limits,
}

async fn greet(mut io: Box<dyn Io>, hello: Hello<'_>) -> Result<Connection, Failure> {
    let mut framer = Framer::new(hello.limits);
    let mut header = stream_header(ns::COMPONENT_ACCEPT);
    if hello.management {
        header = header
            .attr("xmlns:xc", ns::MANAGEMENT)
            .attr("xc:management", 1);
    }
    let header = header.attr("to", hello.jid).document_start();
    send(&mut io, &header).await?;
    let header = match next_frame(&mut io, &mut framer).await? {
        Frame::Open(header) => header,
        Frame::Element(_) | Frame::Close => return Err(Failure::Unexpected("no stream header")),
    };
    if header.content_ns != ns::COMPONENT_ACCEPT {
        return Err(Failure::Unexpected("not a component stream"));
    }
    // An error in our header is reported right after the server's header, which may then lack an id
    // (RFC 6120, 4.9.1.2).
    let Some(id) = header.id else {
        let failure = expect_element(&mut io, &mut framer).await.err();
        return Err(failure.unwrap_or(Failure::Unexpected("stream header without id")));
    };
    let digest = handshake::digest(&id, hello.secret.expose_secret().as_bytes());
    send(&mut io, &xml::element("handshake").text(digest)).await?;
    let answer = expect_element(&mut io, &mut framer)
        .await
        .map_err(|failure| match failure {
            Failure::Stream(StreamCondition::NotAuthorized) => Failure::Authentication,
            other => other,
        })?;
    if !answer.is("handshake", ns::COMPONENT_ACCEPT) {
        return Err(Failure::Unexpected("no handshake"));
    }
    let managed = hello.management && header.management;
    Ok(Connection {
        io,
        framer,
        managed,
    })
}

/// The result of binding a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Bound {
    /// Whether the previous session continues.
    pub(crate) resumed: bool,
    /// Set if the server no longer knows the previous session; true if it still knew its count of
    /// accepted stanzas.
    pub(crate) resumption_failed: Option<bool>,
}

/// Resumes the previous session, or begins a new one (XEP-0198, 3 and 5).
pub(crate) async fn bind(
    connection: &mut Connection,
    session: &mut Session,
) -> Result<Bound, Failure> {
    let mut resumption_failed = None;
    if !connection.managed {
        session.plain();
        return Ok(Bound {
            resumed: false,
            resumption_failed,
        });
    }
    let Connection { io, framer, .. } = connection;
    if let Opening::Resume { previd, h } = session.opening() {
        let resume = xml::element("resume")
            .ns(ns::SM)
            .attr("previd", previd)
            .attr("h", h)
            .empty();
        send(io, &resume).await?;
        let answer = expect_element(io, framer).await?;
        if answer.is("resumed", ns::SM) {
            let h = count(&answer).ok_or(Failure::Unexpected("<resumed/> has no h attribute"))?;
            session.resumed(h, now())?;
            return Ok(Bound {
                resumed: true,
                resumption_failed,
            });
        }
        if !answer.is("failed", ns::SM) {
            return Err(Failure::Unexpected("expected <resumed/> or <failed/>"));
        }
        let h = count(&answer);
        session.resume_failed(h);
        resumption_failed = Some(h.is_some());
    }
    send(
        io,
        &xml::element("enable")
            .ns(ns::SM)
            .attr("resume", true)
            .empty(),
    )
    .await?;
    let answer = expect_element(io, framer).await?;
    if !answer.is("enabled", ns::SM) {
        return Err(Failure::Unexpected("expected <enabled/>"));
    }
    let resumable = matches!(answer.attribute("resume").as_deref(), Some("true" | "1"));
    let id = answer.attribute("id").filter(|_| resumable);
    session.enabled(id.as_deref(), now());
    Ok(Bound {
        resumed: false,
        resumption_failed,
    })
}

/// The count `h` of an element.
pub(crate) fn count(element: &Element) -> Option<u32> {
    element.attribute("h")?.parse().ok()
}

/// The failure for a `<stream:error/>`; `None` for any other element.
pub(crate) fn stream_error(element: &Element) -> Option<Failure> {
    if !element.is("error", ns::STREAMS) {
        return None;
    }
    if let Some(seconds) = delay_seconds(element) {
        return Some(Failure::delay(seconds));
    }
    let named = element
        .children()
        .find(|(_, namespace)| namespace == ns::STREAM_ERRORS);
    let known = |name: &str| {
        let mut conditions = StreamCondition::ALL.iter().copied();
        conditions.find(|condition| condition.as_str() == name)
    };
    let condition = named.and_then(|(name, _)| known(name));
    Some(Failure::Stream(
        condition.unwrap_or(StreamCondition::UndefinedCondition),
    ))
}

fn delay_seconds(error: &Element) -> Option<u64> {
    let text = error.text_at(&["text"])?;
    let seconds = text.strip_prefix(wire_text::DELAYED)?.strip_suffix(" s")?;
    seconds.parse().ok()
}

/// The time of the runtime's clock, which tests can pause.
pub(crate) fn now() -> std::time::Instant {
    Instant::now().into_std()
}

async fn connect(address: std::net::SocketAddr, limit: Duration) -> io::Result<TcpStream> {
    let stream = match tokio::time::timeout(limit, TcpStream::connect(address)).await {
        Ok(result) => result?,
        Err(elapsed) => return Err(io::Error::new(io::ErrorKind::TimedOut, elapsed)),
    };
    // Without this option small writes may wait for the peer's delayed acknowledgement.
    stream.set_nodelay(true)?;
    Ok(stream)
}

async fn send(io: &mut Box<dyn Io>, text: &str) -> Result<(), Failure> {
    io.write_all(text.as_bytes()).await?;
    io.flush().await?;
    Ok(())
}

async fn expect_element(io: &mut Box<dyn Io>, framer: &mut Framer) -> Result<Element, Failure> {
    match next_frame(io, framer).await? {
        Frame::Element(element) => match stream_error(&element) {
            Some(failure) => Err(failure),
            None => Ok(element),
        },
        Frame::Close => Err(Failure::Closed),
        Frame::Open(_) => Err(Failure::Unexpected("second stream header")),
    }
}

async fn next_frame(io: &mut Box<dyn Io>, framer: &mut Framer) -> Result<Frame, Failure> {
    loop {
        if let Some(frame) = framer.next_frame()? {
            return Ok(frame);
        }
        let buffer: &mut BytesMut = framer.buffer();
        buffer.reserve(4096);
        if io.read_buf(buffer).await? == 0 {
            return Err(Failure::Closed);
        }
    }
}

/// A placeholder for failures without a server.
fn nowhere() -> Server {
    let address = std::net::SocketAddr::from(([0, 0, 0, 0], 0));
    Server {
        target: address.into(),
        address,
    }
}
