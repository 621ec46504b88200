//! A minimal XMPP stream for tests of a server: headers, elements and stream errors, but no
//! stanzas.
//!
//! Bounds: elements of at most 256 KiB (`xmpp_protocol::framer::Limits`). Callers set the timeouts.

use std::fmt;
use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, Error};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use xmpp_net::tls::{Judge, Shown, Verifier, provider};
use xmpp_protocol::error::StreamCondition;
use xmpp_protocol::framer::{Element, Frame, Framer, Limits, StreamHeader};
use xmpp_protocol::ns;
use xmpp_protocol::xml::stream_header;

use crate::facts::Certificate;

/// An open stream.
pub(crate) struct Wire<S> {
    io: S,
    framer: Framer,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Wire<S> {
    /// Sends a header and waits for that of the server.
    pub(crate) async fn open(
        io: S,
        content_ns: &str,
        to: &str,
        managed: bool,
    ) -> Result<(Self, StreamHeader), WireError> {
        let mut wire = Self {
            io,
            framer: Framer::new(Limits::default()),
        };
        let mut header = stream_header(content_ns);
        if managed {
            header = header
                .attr("xmlns:xc", ns::MANAGEMENT)
                .attr("xc:management", 1);
        }
        wire.send(
            &header
                .attr("to", to)
                .attr("version", "1.0")
                .document_start(),
        )
        .await?;
        match wire.frame().await? {
            Frame::Open(header) => Ok((wire, header)),
            Frame::Element(_) | Frame::Close => Err(WireError::Odd("no stream header")),
        }
    }

    pub(crate) async fn send(&mut self, text: &str) -> Result<(), WireError> {
        self.io.write_all(text.as_bytes()).await?;
        self.io.flush().await?;
        Ok(())
    }

    /// Waits for the next element. A stream error is returned as [`WireError::Stream`].
    pub(crate) async fn element(&mut self) -> Result<Element, WireError> {
        match self.frame().await? {
            Frame::Element(element) if element.is("error", ns::STREAMS) => {
                Err(WireError::Stream(condition(&element)))
            }
            Frame::Element(element) => Ok(element),
            Frame::Close => Err(WireError::Closed),
            Frame::Open(_) => Err(WireError::Odd("unexpected second stream header")),
        }
    }

    /// Closes the stream, and ignores failures.
    pub(crate) async fn close(mut self) {
        if self.send("</stream:stream>").await.is_ok() {
            let _ = self.io.shutdown().await;
        }
    }

    /// Returns the transport, for the stream that follows STARTTLS.
    pub(crate) fn into_inner(self) -> S {
        self.io
    }

    async fn frame(&mut self) -> Result<Frame, WireError> {
        loop {
            let found = self.framer.next_frame();
            if let Some(frame) = found.map_err(|_| WireError::Odd("the response is not XMPP"))? {
                return Ok(frame);
            }
            let buffer = self.framer.buffer();
            buffer.reserve(4096);
            if self.io.read_buf(buffer).await? == 0 {
                return Err(WireError::Closed);
            }
        }
    }
}

/// Why a stream failed.
#[derive(Debug)]
pub(crate) enum WireError {
    /// The server closed it without an error.
    Closed,
    /// The connection failed.
    Io(std::io::Error),
    /// The server ended it with this error.
    Stream(StreamCondition),
    /// The server sent something unexpected.
    Odd(&'static str),
}

impl fmt::Display for WireError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Closed => f.write_str("the connection was closed without a response"),
            Self::Io(error) => error.fmt(f),
            Self::Stream(condition) => {
                write!(f, "the stream was closed with {}", condition.as_str())
            }
            Self::Odd(what) => f.write_str(what),
        }
    }
}

impl From<std::io::Error> for WireError {
    fn from(error: std::io::Error) -> Self {
        Self::Io(error)
    }
}

fn condition(error: &Element) -> StreamCondition {
    let mut named = error
        .children()
        .filter(|(_, namespace)| namespace == ns::STREAM_ERRORS)
        .filter_map(|(name, _)| {
            let mut all = StreamCondition::ALL.iter().copied();
            all.find(|condition| condition.as_str() == name)
        });
    named.next().unwrap_or(StreamCondition::UndefinedCondition)
}

/// Does the TLS handshake without checking the server's certificate, and returns its chain.
pub(crate) async fn secure(
    tcp: TcpStream,
    name: ServerName<'static>,
    alpn: &[&[u8]],
) -> std::io::Result<(TlsStream<TcpStream>, Vec<Certificate>)> {
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(std::io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier(Anybody)))
        .with_no_client_auth();
    config.alpn_protocols = alpn.iter().map(|name| name.to_vec()).collect();
    let connector = TlsConnector::from(Arc::new(config));
    let stream = connector.connect(name, tcp).await?;
    let shown = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let chain = shown.iter().take(MAX_CHAIN);
    let chain = chain
        .filter_map(|der| Certificate::parse(der).ok())
        .collect();
    Ok((stream, chain))
}

/// The longest chain that is read.
const MAX_CHAIN: usize = 16;

/// Accepts every certificate whose key the server has, since the doctor must be able to report
/// faulty ones. The only secret on such a connection is the digest of a bridge's secret. It is
/// valid for this one stream, and sent only after a check of the chain.
#[derive(Debug)]
struct Anybody;

impl Judge for Anybody {
    fn judge(&self, _: &Shown<'_>) -> Result<(), Error> {
        Ok(())
    }
}
