//! The handshake of two nodes on a new TCP connection: TLS, then one hello frame from each side.
//!
//! The side that dialled sends its hello first. The other side answers with its own hello if it
//! accepts the peer, and otherwise with a refusal that names the reason.

use std::io;
use std::sync::Arc;

use rustls::{AlertDescription, CertificateError, CommonState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::{TlsConnector, TlsStream, server};
use xmpp_node_api::status::{LinkCause, LinkFailure};

use super::connection::{CLOSE_TIMEOUT, Opened};
use super::frame::{
    Decoder, Frame, FrameError, HEADER_BYTES, Header, MAX_BODY_BYTES, MAX_HELLO_BYTES, Tag,
};
use super::hello::{Hello, Refusal};
use super::identity::{Certified, PeerTls};
use super::outbox::WRITE_BYTES;
use super::socket::TcpStream;

/// Why there is no connection to a node.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    /// The address is not `host:port`, or its host has no address.
    #[error("cannot resolve '{address}'")]
    Resolve {
        /// The address as configured.
        address: String,
        /// The resolver's error; `None`: no addresses.
        source: Option<io::Error>,
    },
    /// No TCP connection.
    #[error("cannot connect to {address}")]
    Connect {
        /// The resolved address.
        address: std::net::SocketAddr,
        /// The socket's error.
        source: io::Error,
    },
    /// TLS failed, or the connection broke during the handshake.
    #[error("the handshake failed: {}", reason(.0))]
    Handshake(#[from] io::Error),
    /// The attempt took too long.
    #[error("the handshake timed out")]
    Timeout,
    /// The peer sent no frames of this protocol.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The first frame was no hello.
    #[error("the peer did not begin with a hello frame")]
    NoHello,
    /// We refuse the peer.
    #[error("refused: {0}")]
    Refused(#[from] Refusal),
    /// The peer refuses us.
    #[error("the peer refused: {0}")]
    RefusedByPeer(String),
    /// This node is shutting down.
    #[error("this node is shutting down")]
    ShuttingDown,
}

impl DialError {
    /// The reason, if it is a refusal by either side: trying again at once is of no use.
    pub(super) fn refusal(&self) -> Option<String> {
        match self {
            Self::Refused(refusal) => Some(refusal.to_string()),
            Self::RefusedByPeer(reason) => Some(reason.clone()),
            _ => None,
        }
    }

    /// Whether the host answered that nothing listens at the port.
    pub(super) fn is_port_closed(&self) -> bool {
        matches!(self, Self::Connect { source, .. } if source.kind() == io::ErrorKind::ConnectionRefused)
    }

    /// The reason for the status.
    pub fn failure(&self) -> LinkFailure {
        let source = std::error::Error::source(self).map(|source| format!(": {source}"));
        let cause = match self {
            Self::Resolve { .. } => LinkCause::NoAddress,
            Self::Connect { .. } | Self::Timeout | Self::ShuttingDown => LinkCause::NoAnswer,
            Self::Handshake(error) if is_other_protocol(error) => LinkCause::Refused,
            Self::Handshake(error) => match error.get_ref() {
                Some(inner) if inner.is::<rustls::Error>() => LinkCause::Certificate,
                _ => LinkCause::NoAnswer,
            },
            Self::Refused(Refusal::NotWanted { .. }) => LinkCause::OtherNode,
            Self::RefusedByPeer(reason) if Refusal::is_not_wanted(reason) => LinkCause::OtherNode,
            Self::Frame(_) | Self::NoHello | Self::Refused(_) | Self::RefusedByPeer(_) => {
                LinkCause::Refused
            }
        };

        let reason = match self {
            Self::Resolve { .. } | Self::Connect { .. } => {
                format!("{self}{}", source.unwrap_or_default())
            }
            _ => self.to_string(),
        };
        LinkFailure { cause, reason }
    }
}

/// Whether the response was not TLS, as from the client port, which begins with STARTTLS.
fn is_other_protocol(error: &io::Error) -> bool {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    matches!(inner, Some(rustls::Error::InvalidMessage(_)))
}

/// The error in terms that an administrator understands. If our own verifier refused the peer's
/// certificate, its reason is deep in the error. If the peer refused ours, TLS tells us only that.
fn reason(error: &io::Error) -> String {
    use AlertDescription::{
        AccessDenied, BadCertificate, CertificateExpired, CertificateUnknown, UnknownCA,
    };
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    match inner {
        _ if is_other_protocol(error) => {
            "the port does not use TLS, so it is not a peer port".to_owned()
        }
        Some(rustls::Error::AlertReceived(
            AccessDenied | BadCertificate | CertificateExpired | CertificateUnknown | UnknownCA,
        )) => "the peer does not accept this node's certificate; see the peer's log for the reason"
            .to_owned(),
        Some(rustls::Error::InvalidCertificate(CertificateError::Other(ours))) => {
            ours.0.to_string()
        }
        _ => error.to_string(),
    }
}

/// The node that should be at an address.
#[derive(Clone, Debug)]
pub(super) struct Wanted {
    pub(super) id: u64,
    pub(super) name: Arc<str>,
}

impl Wanted {
    fn check(&self, found: &Hello) -> Result<(), Refusal> {
        if found.node_id == self.id && found.name == *self.name {
            return Ok(());
        }
        let wanted = format!("{} ('{}')", self.id, self.name);
        Err(Refusal::NotWanted {
            found: found.node_id,
            name: found.name.clone(),
            wanted,
        })
    }
}

/// The side that dialled. `host` is the configured address without its port.
pub(super) async fn dial(
    tcp: TcpStream,
    host: &str,
    tls: &dyn PeerTls,
    mut local: watch::Receiver<Arc<Hello>>,
    wanted: Option<&Wanted>,
) -> Result<Opened, DialError> {
    let ours = local.borrow_and_update().clone();
    tcp.set_nodelay(true)?;
    let server_name = tls
        .server_name(host)
        .ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
    let mut stream = TlsConnector::from(tls.client(wanted.map(|wanted| &*wanted.name)))
        .connect(server_name, tcp)
        .await?;
    stream.get_mut().1.set_buffer_limit(Some(WRITE_BYTES));
    let certified = certified(stream.get_ref().1, tls);
    let mut stream = TlsStream::from(stream);
    let mut decoder = Decoder::new(MAX_HELLO_BYTES);

    write(
        &mut stream,
        Tag::Hello,
        &ours.encode(wanted.map(|wanted| wanted.id)),
    )
    .await?;
    let checked = match read(&mut stream, &mut decoder).await? {
        Frame {
            header: Header {
                tag: Tag::Hello, ..
            },
            body,
        } => check(&body, &ours, certified, wanted),
        Frame {
            header: Header {
                tag: Tag::Refused, ..
            },
            body,
        } => {
            return Err(DialError::RefusedByPeer(
                String::from_utf8_lossy(&body).into_owned(),
            ));
        }
        _ => return Err(DialError::NoHello),
    };

    match checked {
        Ok(hello) => {
            decoder.allow(MAX_BODY_BYTES);
            Ok(Opened {
                stream,
                decoder,
                hello: Arc::new(hello),
                local,
            })
        }
        Err(refusal) => Err(refuse(stream, refusal).await),
    }
}

/// An accepted connection whose hello is good, before we have answered it.
pub(super) struct Guest {
    opened: Opened,
    /// Our own hello, with which the peer's was compared.
    ours: Arc<Hello>,
}

/// The side that accepted, from the end of TLS up to its decision.
pub(super) async fn receive(
    mut stream: server::TlsStream<TcpStream>,
    tls: &dyn PeerTls,
    mut local: watch::Receiver<Arc<Hello>>,
) -> Result<Guest, DialError> {
    let ours = local.borrow_and_update().clone();
    stream.get_mut().1.set_buffer_limit(Some(WRITE_BYTES));
    let certified = certified(stream.get_ref().1, tls);
    let mut stream = TlsStream::from(stream);
    let mut decoder = Decoder::new(MAX_HELLO_BYTES);

    let frame = read(&mut stream, &mut decoder).await?;
    if frame.header.tag != Tag::Hello {
        return Err(DialError::NoHello);
    }

    match check(&frame.body, &ours, certified, None) {
        Ok(hello) => {
            decoder.allow(MAX_BODY_BYTES);
            Ok(Guest {
                opened: Opened {
                    stream,
                    decoder,
                    hello: Arc::new(hello),
                    local,
                },
                ours,
            })
        }
        Err(refusal) => Err(refuse(stream, refusal).await),
    }
}

impl Guest {
    /// The peer's hello.
    pub(super) fn hello(&self) -> &Arc<Hello> {
        &self.opened.hello
    }

    /// Accepts the peer by sending our hello.
    pub(super) async fn welcome(mut self) -> Result<Opened, DialError> {
        write(&mut self.opened.stream, Tag::Hello, &self.ours.encode(None)).await?;
        Ok(self.opened)
    }

    /// Refuses the peer.
    pub(super) async fn refuse(self, refusal: Refusal) -> DialError {
        refuse(self.opened.stream, refusal).await
    }
}

fn certified(session: &CommonState, tls: &dyn PeerTls) -> Option<Certified> {
    tls.certified(session.peer_certificates()?)
}

fn check(
    body: &[u8],
    local: &Hello,
    certified: Option<Certified>,
    wanted: Option<&Wanted>,
) -> Result<Hello, Refusal> {
    let (hello, wants) = Hello::decode(body)?;
    local.check(&hello, &certified.ok_or(Refusal::NoRole)?)?;
    if let Some(wanted) = wanted {
        wanted.check(&hello)?;
    }
    match wants {
        Some(id) if id != local.node_id => Err(Refusal::NotWanted {
            found: local.node_id,
            name: local.name.clone(),
            wanted: id.to_string(),
        }),
        _ => Ok(hello),
    }
}

/// Sends the reason, and waits a little until the other side has closed, since a reset of the
/// connection could destroy the text.
async fn refuse(mut stream: TlsStream<TcpStream>, refusal: Refusal) -> DialError {
    let telling = async {
        write(&mut stream, Tag::Refused, refusal.to_wire().as_bytes()).await?;
        stream.shutdown().await?;
        let mut sink = [0; 256];
        while stream.read(&mut sink).await? > 0 {}
        Ok::<(), io::Error>(())
    };
    // The refusal stands whether or not the peer stays to hear it.
    let _ = timeout(CLOSE_TIMEOUT, telling).await;
    refusal.into()
}

async fn write(stream: &mut TlsStream<TcpStream>, tag: Tag, body: &[u8]) -> io::Result<()> {
    let mut bytes = Vec::with_capacity(HEADER_BYTES + body.len());
    bytes.extend_from_slice(&Header::bare(tag).encode(body.len()));
    bytes.extend_from_slice(body);
    stream.write_all(&bytes).await?;
    stream.flush().await
}

async fn read(
    stream: &mut TlsStream<TcpStream>,
    decoder: &mut Decoder,
) -> Result<Frame, DialError> {
    loop {
        if let Some(frame) = decoder.next_frame()? {
            return Ok(frame);
        }
        if stream.read_buf(decoder.buffer()).await? == 0 {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
    }
}
