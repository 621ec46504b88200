//! Cuts the bytes of a stream into frames: header, elements, end (RFC 6120, 4 and 11).
//!
//! The framer is one incremental machine over one buffer. The scanner finds the end of each token
//! and looks at no byte twice. A complete token is checked at once against XML 1.0, Namespaces in
//! XML 1.0, RFC 6120, 11.1, and the limits. A complete element is cut out of the buffer without
//! copying it. Code that gets an [`Element`] may therefore trust it, and a peer cannot make the
//! server store more than the limits allow.
//!
//! | Where | Allowed | Frame |
//! |---|---|---|
//! | beginning | XML declaration, white space, header | [`Frame::Open`] |
//! | between elements | white space (dropped at once), element, end of stream | [`Frame::Element`], [`Frame::Close`] |
//! | inside an element | elements, text, CDATA | |
//! | after the end | white space | |
//!
//! # Why not an XML library
//! XML libraries report events, from which the server would have to write each stanza again. Here a
//! stanza stays the slice of the buffer that the peer sent, and only its start tag is rewritten.
//! rxml, a library for XMPP, is the reference in tests and fuzzing: what this framer accepts, rxml
//! must accept too. Outside the hot path, `quick-xml` parses what elements contain.
//!
//! The framer knows nothing of sockets, of content namespaces, or of the meaning of elements.

mod element;
mod header;
mod limits;
mod scan;
mod trusted;

use bytes::{Buf, BytesMut};

pub use self::element::Element;
pub use self::header::StreamHeader;
pub use self::limits::Limits;
use self::scan::{Scanner, Token, TokenContext, TokenKind};
use crate::check::{self, Checker, Header, Span, end_tag_name, start_tag_name};
use crate::error::StreamError;
use crate::tag::is_empty_tag;
use crate::text::{check_characters, check_text, is_space};

/// A part of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Frame {
    /// The stream header.
    Open(StreamHeader),
    /// A complete child of the stream: a stanza, or an element of a negotiation.
    Element(Element),
    /// The end of the stream; nothing but white space may follow.
    Close,
}

/// Cuts a byte stream into frames.
#[derive(Debug)]
pub struct Framer {
    limits: Limits,
    buffer: BytesMut,
    scanner: Scanner,
    checker: Checker,
    stage: Stage,
    failed: Option<FrameError>,
    /// The elements of the current frame, if their number is limited.
    elements: Option<usize>,
    /// Set if the content of elements needs no check.
    trusted: Option<trusted::Content>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Before the first byte.
    Beginning,
    /// Before the first byte after a stream restart. White space still belongs to the stream
    /// before.
    Again,
    /// Before the header.
    Prolog,
    /// After the header.
    Open,
    /// After a header that was an empty tag. The end of the stream is to be reported next.
    Ending,
    /// After the end.
    Ended,
}

impl Framer {
    /// A framer at the beginning of a stream.
    pub fn new(limits: Limits) -> Self {
        let limits = Limits {
            max_stanza_bytes: limits.max_stanza_bytes.clamp(MIN_STANZA_BYTES, MAX_BYTES),
            max_header_bytes: limits.max_header_bytes.min(MAX_BYTES),
            ..limits
        };
        Self {
            limits,
            buffer: BytesMut::new(),
            scanner: Scanner::default(),
            checker: Checker::new(limits),
            stage: Stage::Beginning,
            failed: None,
            elements: None,
            trusted: None,
        }
    }

    /// A framer for a stream from a remote server, whose stanzas come from many users and have
    /// passed other limits than ours.
    ///
    /// One user must not be able to end that stream. So an element that is nested too deeply, has
    /// too many elements or attributes, or has a name that is too long or not
    /// [portable](Self::portable) is returned with its [`Element::excess`]. A child of the stream
    /// may use the header's prefix for dialback.
    pub fn for_server(limits: Limits) -> Self {
        let mut framer = Self::new(limits).portable();
        framer.checker.is_server = true;
        framer.limit_elements();
        framer
    }

    /// Refuses the names that only the fifth edition of XML 1.0 allows. This is for what is passed
    /// on to parsers of others.
    #[must_use]
    pub fn portable(mut self) -> Self {
        self.checker.is_portable = true;
        self
    }

    /// Limits the elements of a stanza to 8192, or to one for each 32 bytes of
    /// [`Limits::max_stanza_bytes`] if that is more. Modules parse a stanza several times, and
    /// that cost follows its elements rather than its bytes.
    pub fn limit_elements(&mut self) {
        self.elements.get_or_insert(0);
    }

    /// Changes the limit for children of the stream, from the next frame on. See
    /// [`Limits::max_stanza_bytes`].
    pub fn allow_stanzas_of(&mut self, bytes: usize) {
        self.limits.max_stanza_bytes = bytes.clamp(MIN_STANZA_BYTES, MAX_BYTES);
    }

    /// The buffer to which received bytes are appended. The caller may reserve memory, but must not
    /// remove or change any bytes.
    pub fn buffer(&mut self) -> &mut BytesMut {
        &mut self.buffer
    }

    /// The next frame, or `None` if more bytes are needed.
    ///
    /// # Errors
    /// [`FrameError`]. From then on every call returns the same error.
    pub fn next_frame(&mut self) -> Result<Option<Frame>, FrameError> {
        if let Some(error) = self.failed {
            return Err(error);
        }
        let result = self.advance();
        self.failed = result.as_ref().err().copied();
        result
    }

    /// Whether the buffer is empty. When a stream changes to TLS, this must hold after
    /// `<starttls/>`. Otherwise bytes that were sent in plain text would be taken for protected
    /// ones (RFC 6120, 5.4.3.3).
    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    /// Frees the memory that earlier frames have needed, unless a further one has begun.
    pub fn release(&mut self) {
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
            self.checker.shrink();
        }
    }

    /// Expects a new header, because the stream restarts (RFC 6120, 4.3.3). Bytes that have arrived
    /// already are kept. White space before the header is dropped, as some clients end every line.
    pub fn reset(&mut self) {
        self.scanner = Scanner::default();
        self.checker.enter(Header::default());
        self.stage = Stage::Again;
    }

    fn advance(&mut self) -> Result<Option<Frame>, FrameError> {
        if self.stage == Stage::Ending {
            self.stage = Stage::Ended;
            return Ok(Some(Frame::Close));
        }

        loop {
            if self.checker.depth() == 0 && self.scanner.at() == 0 {
                self.skip_between()?;
            }

            let context = match self.checker.depth() {
                0 if matches!(self.stage, Stage::Beginning | Stage::Again) => {
                    TokenContext::Beginning
                }
                0 => TokenContext::Between,
                _ => TokenContext::Inside,
            };
            let limit = self.limit();
            // Beyond the limit, the error is always the length, however many bytes have arrived.
            let token = match self.scanner.next(&self.buffer, context) {
                Ok(Some(token)) if token.end <= limit => token,
                Ok(None) if self.buffer.len() <= limit => return Ok(None),
                Err(error) if self.scanner.at() <= limit => return Err(error),
                _ => return Err(self.too_long()),
            };

            if let Some(frame) = self.take(token)? {
                return Ok(Some(frame));
            }
        }
    }

    /// Drops white space, and refuses anything else that does not begin a tag.
    fn skip_between(&mut self) -> Result<(), FrameError> {
        let spaces = self
            .buffer
            .iter()
            .take_while(|byte| is_space(**byte))
            .count();
        if spaces > 0 {
            self.buffer.advance(spaces);
            if self.stage == Stage::Beginning {
                self.stage = Stage::Prolog;
            }
        }

        match (self.buffer.first(), self.stage) {
            (None, _) => Ok(()),
            (Some(b'<'), Stage::Beginning | Stage::Again | Stage::Prolog | Stage::Open) => Ok(()),
            (Some(b'<'), _) => Err(FrameError::NotWellFormed(
                "something follows the end of the stream",
            )),
            // These are the first bytes of UTF-16 and UTF-32, with or without a byte order mark.
            (Some(0xfe | 0xff | 0), Stage::Beginning | Stage::Again) => {
                Err(FrameError::UnsupportedEncoding)
            }
            (Some(_), Stage::Open) => Err(FrameError::BadFormat),
            (Some(_), _) => Err(FrameError::NotWellFormed("text outside of the stream")),
        }
    }

    /// Checks a token, and returns the frame that it completes.
    fn take(&mut self, token: Token) -> Result<Option<Frame>, FrameError> {
        let span = Span::new(token.start, token.end);
        let bytes = span.of(&self.buffer);
        if let Some(content) = &mut self.trusted
            && self.checker.depth() > 0
            && content.skips(token.kind, bytes)
        {
            return Ok(None);
        }

        let completed = match token.kind {
            TokenKind::Text => {
                check_text(utf8(bytes)?)?;
                false
            }
            TokenKind::CData => {
                check_characters(utf8(bytes)?)?;
                false
            }
            TokenKind::Declaration => {
                header::check_declaration(bytes)?;
                self.cut(token.end);
                self.stage = Stage::Prolog;
                false
            }
            TokenKind::StartTag if self.stage == Stage::Open => {
                if self.checker.depth() == 0 && start_tag_name(bytes) == HEADER_NAME {
                    // A second header. Taken for an element, it would silently swallow everything
                    // up to its end tag.
                    return Err(FrameError::BadFormat);
                }
                self.count_element()?;
                self.checker.start_tag(&self.buffer, span)?
            }
            TokenKind::StartTag => return self.open(span).map(Some),
            TokenKind::EndTag if self.checker.depth() > 0 => {
                self.checker.end_tag(&self.buffer, span)?
            }
            TokenKind::EndTag
                if self.stage == Stage::Open && end_tag_name(bytes) == HEADER_NAME =>
            {
                self.cut(token.end);
                self.stage = Stage::Ended;
                return Ok(Some(Frame::Close));
            }
            TokenKind::EndTag => {
                return Err(FrameError::NotWellFormed("end tag without its start tag"));
            }
        };

        if !completed {
            return Ok(None);
        }

        let summary = self.checker.take_summary();
        let bytes = self.cut(token.end).freeze();
        Ok(Some(Frame::Element(Element::new(bytes, summary))))
    }

    fn count_element(&mut self) -> Result<(), FrameError> {
        if let Some(count) = &mut self.elements {
            *count = if self.checker.depth() == 0 {
                1
            } else {
                *count + 1
            };
            if *count > self.max_elements() {
                return self.checker.exceeds(TOO_MANY_ELEMENTS);
            }
        }
        Ok(())
    }

    /// Reads the stream header.
    fn open(&mut self, span: Span) -> Result<Frame, FrameError> {
        let mut checker = Checker::new(self.limits);
        checker.open_tag(&self.buffer, span)?;
        let ends = is_empty_tag(span.of(&self.buffer));
        let root_ns = checker.take_summary().ns;
        let (header, scope) = header::read(&checker, &root_ns, &self.buffer, span)?;
        self.checker.enter(scope);
        self.cut(span.end as usize);
        self.stage = if ends { Stage::Ending } else { Stage::Open };
        Ok(Frame::Open(header))
    }

    /// Removes the first `length` bytes from the buffer. The scanner begins again after them.
    fn cut(&mut self, length: usize) -> BytesMut {
        self.scanner = Scanner::default();
        self.buffer.split_to(length.min(self.buffer.len()))
    }

    /// The stream error for a fault that this framer has found. It names an exceeded limit.
    #[must_use]
    pub fn refusal(&self, error: FrameError) -> StreamError {
        let limit = match error {
            _ if error == self.too_long() => format!("{} bytes", self.limit()),
            TOO_MANY_ELEMENTS => self.max_elements().to_string(),
            check::TOO_DEEP => format!("{} levels", self.limits.max_depth),
            check::NAME_TOO_LONG => format!("{} bytes", self.limits.max_name_bytes),
            check::TOO_MANY_ATTRIBUTES => self.limits.max_attributes.to_string(),
            _ => return error.into(),
        };
        StreamError::from(error).with_text(format!("{error}: the limit is {limit}"))
    }

    fn max_elements(&self) -> usize {
        (self.limits.max_stanza_bytes / 32).max(8192)
    }

    fn limit(&self) -> usize {
        match self.stage {
            Stage::Beginning | Stage::Again | Stage::Prolog => self.limits.max_header_bytes,
            Stage::Open | Stage::Ending | Stage::Ended => self.limits.max_stanza_bytes,
        }
    }

    fn too_long(&self) -> FrameError {
        FrameError::LimitExceeded(match self.stage {
            Stage::Beginning | Stage::Again | Stage::Prolog => "stream header is too long",
            Stage::Open | Stage::Ending | Stage::Ended => "stanza is too long",
        })
    }
}

/// A fault in the received bytes. It is always the fault of the peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
pub enum FrameError {
    /// Not well-formed XML, or not by Namespaces in XML.
    #[error("XML is not well-formed: {0}")]
    NotWellFormed(&'static str),
    /// Well-formed XML that is no part of a stream.
    #[error("text or element where a stream has none")]
    BadFormat,
    /// Comment, processing instruction, DTD or a reference to an entity that is not predefined.
    #[error("comments, processing instructions, DTDs and entities are not allowed")]
    RestrictedXml,
    /// A bound of [`Limits`].
    #[error("{0}")]
    LimitExceeded(&'static str),
    /// The header's prefix is not `stream`, or an element uses a prefix that only the header
    /// declares.
    #[error("namespace prefix is not supported here")]
    BadNamespacePrefix,
    /// The header's namespace is not that of streams.
    #[error("namespace of the stream is not supported")]
    InvalidNamespace,
    /// Not UTF-8.
    #[error("encoding is not UTF-8")]
    UnsupportedEncoding,
}

fn utf8(bytes: &[u8]) -> Result<&str, FrameError> {
    str::from_utf8(bytes).map_err(|_| FrameError::UnsupportedEncoding)
}

const TOO_MANY_ELEMENTS: FrameError = FrameError::LimitExceeded("stanza has too many elements");

/// The only name that a header can have.
const HEADER_NAME: &[u8] = b"stream:stream";

/// A server must accept stanzas up to this length (RFC 6120, 13.12).
const MIN_STANZA_BYTES: usize = 10_000;

/// Positions are stored in 32 bits.
const MAX_BYTES: usize = 1 << 30;

#[cfg(test)]
mod header_tests;
#[cfg(test)]
mod limit_tests;
#[cfg(test)]
mod property_tests;
#[cfg(test)]
mod tests;
