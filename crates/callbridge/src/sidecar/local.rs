//! The server side of XEP-0114 for the local component.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use secrecy::ExposeSecret;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use xmpp_protocol::error::{StreamCondition, StreamError};
use xmpp_protocol::framer::{Element, Frame, Framer};
use xmpp_protocol::jid::Jid;
use xmpp_protocol::stanza::Stanza;
use xmpp_protocol::xml::stream_header;
use xmpp_protocol::{handshake, ns};

use super::Settings;

/// The stream of an authenticated component.
#[derive(Debug)]
pub(crate) struct Local {
    pub(crate) stream: TcpStream,
    pub(crate) framer: Framer,
    /// `xml:lang` of its header.
    lang: Option<String>,
    header_sent: bool,
}

/// Why a local stream ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LocalError {
    /// The component closed the stream or the connection.
    #[error("the local component closed its stream")]
    Closed,
    /// The component made an error and was told.
    #[error("the local component was refused: {0}")]
    Refused(StreamError),
    /// The component did not authenticate in time.
    #[error("the local component did not authenticate in time")]
    Late,
    /// The connection broke.
    #[error("the connection to the local component failed: {0}")]
    Io(#[from] std::io::Error),
}

impl From<StreamError> for LocalError {
    fn from(error: StreamError) -> Self {
        Self::Refused(error)
    }
}

impl From<StreamCondition> for LocalError {
    fn from(condition: StreamCondition) -> Self {
        Self::Refused(condition.into())
    }
}

impl Local {
    /// Exchanges headers and checks the handshake. `id` must be unpredictable. The answer
    /// `<handshake/>`, after which the component may send, is left to
    /// [`welcome`](Self::welcome).
    pub(crate) async fn authenticate(
        stream: TcpStream,
        settings: &Settings,
        id: &str,
    ) -> Result<Self, LocalError> {
        let mut local = Self {
            stream,
            framer: Framer::new(settings.limits),
            lang: None,
            header_sent: false,
        };
        let result =
            match tokio::time::timeout(AUTHENTICATION_TIMEOUT, local.negotiate(settings, id)).await
            {
                Ok(result) => result,
                Err(_) => Err(LocalError::Late),
            };
        let Err(error) = result else {
            return Ok(local);
        };

        // Even an error in the component's header follows a header (RFC 6120, 4.9.1.2).
        if !local.header_sent && matches!(error, LocalError::Refused(_) | LocalError::Late) {
            local.write_header(settings, id).await?;
        }
        Err(local.refuse(error).await)
    }

    /// Sends `<handshake/>`, which tells the component that it is served.
    pub(crate) async fn welcome(&mut self) -> std::io::Result<()> {
        self.stream.write_all(b"<handshake/>").await
    }

    /// Sends the error, if there is one, and closes the stream.
    pub(crate) async fn refuse(mut self, error: LocalError) -> LocalError {
        let farewell = match &error {
            LocalError::Refused(error) => format!("{}</stream:stream>", error.to_xml()),
            LocalError::Closed => "</stream:stream>".to_owned(),
            LocalError::Late => format!(
                "{}</stream:stream>",
                StreamError::new(StreamCondition::ConnectionTimeout).to_xml()
            ),
            LocalError::Io(_) => return error,
        };
        let closing = async {
            self.stream.write_all(farewell.as_bytes()).await?;
            self.stream.shutdown().await
        };
        let _ = tokio::time::timeout(FAREWELL_TIMEOUT, closing).await;
        error
    }

    /// Converts an element of the component to a stanza for the bridge's stream.
    pub(crate) fn to_cluster(&self, element: &Element, jid: &str) -> Result<Bytes, StreamError> {
        let stanza = Stanza::parse(element, self.lang.as_deref(), ns::COMPONENT_ACCEPT, "")?;
        let stanza = stanza.ok_or(StreamCondition::UnsupportedStanzaType)?;
        // The cluster would end the bridge's stream for these faults, so the local stream ends
        // instead.
        match &stanza.from {
            None if stanza.from_error.is_some() => return Err(StreamCondition::InvalidFrom.into()),
            None => return Err(StreamCondition::ImproperAddressing.into()),
            Some(from) if from.domain() != jid => return Err(StreamCondition::InvalidFrom.into()),
            Some(_) => (),
        }
        if stanza.to.is_none() && stanza.to_error.is_none() {
            return Err(StreamCondition::ImproperAddressing.into());
        }
        Ok(match stanza.from_error.or(stanza.to_error) {
            // The cluster answers a stanza with an invalid address, so it gets the original.
            Some(_) => element.bytes().clone(),
            None => stanza.to_routed().bytes,
        })
    }

    async fn negotiate(&mut self, settings: &Settings, id: &str) -> Result<(), LocalError> {
        let Frame::Open(header) = self.next_frame().await? else {
            return Err(StreamCondition::NotWellFormed.into());
        };
        self.write_header(settings, id).await?;
        if header.content_ns != ns::COMPONENT_ACCEPT {
            return Err(StreamCondition::InvalidNamespace.into());
        }
        let is_own = |to: Jid| {
            [&settings.jid, &settings.name]
                .iter()
                .any(|own| to.as_str() == own.as_str())
        };
        if header
            .to
            .as_deref()
            .is_some_and(|to| !Jid::parse(to).is_ok_and(is_own))
        {
            return Err(StreamCondition::HostUnknown.into());
        }
        self.lang = header.lang;
        let Frame::Element(element) = self.next_frame().await? else {
            return Err(LocalError::Closed);
        };
        let interpretations = settings.secret.interpretations().await?;
        let presented = element.text();
        let right = interpretations.iter().any(|secret| {
            handshake::verify(id, secret.expose_secret().as_bytes(), presented.trim())
        });
        if !element.is("handshake", ns::COMPONENT_ACCEPT) || !right {
            return Err(StreamCondition::NotAuthorized.into());
        }
        Ok(())
    }

    async fn write_header(&mut self, settings: &Settings, id: &str) -> std::io::Result<()> {
        self.header_sent = true;
        let header = stream_header(ns::COMPONENT_ACCEPT)
            .attr("from", &settings.jid)
            .attr("id", id)
            .attr("xml:lang", "en")
            .document_start();
        self.stream.write_all(header.as_bytes()).await
    }

    async fn next_frame(&mut self) -> Result<Frame, LocalError> {
        loop {
            if let Some(frame) = self.framer.next_frame().map_err(StreamError::from)? {
                return Ok(frame);
            }
            let buffer: &mut BytesMut = self.framer.buffer();
            buffer.reserve(1024);
            if self.stream.read_buf(buffer).await? == 0 {
                return Err(LocalError::Closed);
            }
        }
    }
}

/// The longest time for the authentication.
const AUTHENTICATION_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest time for writing a last error.
const FAREWELL_TIMEOUT: Duration = Duration::from_millis(200);
