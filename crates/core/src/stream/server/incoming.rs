//! A stream that a remote server has opened (RFC 6120, XEP-0178, XEP-0220, XEP-0198).
//!
//! | State | Input | Next state | Actions |
//! |---|---|---|---|
//! | `AwaitHeader` | header | `Open` | write header and features |
//! | `Open`, without TLS | `<starttls/>` | `Ended` | write `<proceed/>`, start TLS |
//! | `Open` | `<auth/>` | `AwaitHeader` | authenticated, write `<success/>`, restart |
//! | `Open` | `<db:result/>` | | authenticated, write the result |
//! | `Open` | `<db:verify/>`, `<enable/>` | | write the answer |
//! | `Open` | stanza of an authenticated pair | | submit |
//! | any | `<r/>`, accepted stanzas | | write `<a/>` |
//! | any | the peer closes, an error, abort | `Ended` | none until [`IncomingStream::finish`] |
//!
//! The stream inside TLS is a new machine, so nothing that was sent in plain text has an effect
//! there. Only the peer's certificate authenticates a domain, also with dialback: this server never
//! calls back. XEP-0198 has no resumption, and counts only stanzas that the cluster has accepted.
//!
//! Limits: [`MAX_PAIRS`] pairs of domains on one stream.

mod authentication;
mod stanzas;
#[cfg(test)]
mod tests;

use super::{DialbackSecret, Dropped};
use crate::error::{StanzaCondition, StreamCondition, StreamError};
use crate::framer::{Element, Frame, StreamHeader};
use crate::ns;
use crate::stanza::Stanza;
use crate::xml::{Xml, element};
use stanzas::Management;

/// The maximum number of pairs on one stream.
pub const MAX_PAIRS: usize = 64;

/// The stream machine. See the module documentation.
#[derive(Debug)]
pub struct IncomingStream {
    settings: Settings,
    id: String,
    state: State,
    /// The domains of the header, normalised.
    local: Option<String>,
    remote: Option<String>,
    lang: Option<String>,
    pairs: Vec<Pair>,
    submitted: u64,
    accepted: u64,
    management: Option<Management>,
    /// Whether our header for the present stream is written.
    has_header: bool,
    /// Whether nothing more may be written.
    is_finished: bool,
}

#[derive(Debug)]
enum State {
    AwaitHeader,
    Open,
    /// Nothing more is read. The error is not written yet.
    Ended(Option<StreamError>),
}

/// The settings of one stream.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Whether the stream is inside TLS. Otherwise it offers only STARTTLS.
    pub is_secure: bool,
    /// A longer stanza is bounced, and a longer answer becomes an error. The framer may allow
    /// more.
    pub max_stanza_bytes: usize,
    /// The time without a stanza after which the caller closes the stream, in seconds (XEP-0478).
    pub idle_seconds: u64,
    /// Verifies the keys that this cluster has sent.
    pub secret: DialbackSecret,
}

/// The domains between which stanzas may flow, normalised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    /// The domain of the recipients.
    pub local: String,
    /// The domain of the senders.
    pub remote: String,
}

/// What the machine asks about the cluster and the peer's certificate. All domains are normalised.
pub trait Authority {
    /// Whether remote servers may address this domain.
    fn serves(&self, local: &str) -> bool;

    /// Whether the peer's certificate proves the remote domain, and the policy allows the pair.
    ///
    /// # Errors
    /// Why not. A peer that has not proved the domain must not learn the policy.
    fn admits(&self, pair: &Pair) -> Result<(), Refusal>;
}

/// Why a peer may not send stanzas for a pair. The text is for that peer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The local domain does not federate.
    #[error("this server does not serve the requested domain to other servers")]
    UnknownDomain,
    /// The certificate does not prove the remote domain. The text completes "the certificate ...".
    #[error("the certificate of the connecting server {0}")]
    Certificate(String),
    /// The policy does not allow the pair.
    #[error("the federation policy of this server does not allow the domain")]
    Policy,
    /// The stream or the cluster has too many pairs.
    #[error("this server has reached its limit of remote domains")]
    Limit,
}

impl From<&Refusal> for StreamError {
    fn from(refusal: &Refusal) -> Self {
        let condition = match refusal {
            Refusal::UnknownDomain => StreamCondition::HostUnknown,
            Refusal::Certificate(_) => StreamCondition::NotAuthorized,
            Refusal::Policy => StreamCondition::PolicyViolation,
            Refusal::Limit => StreamCondition::ResourceConstraint,
        };
        Self::new(condition).with_text(refusal.to_string())
    }
}

/// An event that the machine handles.
#[derive(Debug)]
pub enum Input {
    /// The peer sent a frame.
    Frame(Frame),
    /// The peer began an element that is too long to be read, so the stream ends with this error.
    /// The bytes are its beginning.
    Overflow(Vec<u8>, StreamError),
    /// The cluster has accepted this many of the submitted stanzas.
    Accepted(u64),
    /// The server closes the stream. A peer without XEP-0198 does not send anything again, so its
    /// stanzas are still read until it closes too (RFC 6120, 4.4), or until [`Self::Abort`].
    Close(Option<StreamError>),
    /// Nothing more is read.
    Abort(Option<StreamError>),
}

/// An action that the caller must perform. Actions must be performed in order.
#[derive(Debug)]
pub enum Action {
    /// Write this to the peer.
    Write(String),
    /// Begin the TLS handshake for this local domain after everything is written. Close the
    /// connection instead if more input has arrived (RFC 6120, 5.4.3.3).
    StartTls(String),
    /// Expect a new stream header (RFC 6120, 4.3.3).
    Restart,
    /// The stream has a further pair. Pairs are numbered from 0 in this order.
    Authenticated(Pair),
    /// A pair was refused; a domain that the peer has not named is empty. This is for the status
    /// and the log.
    Refused(Pair, Refusal),
    /// The peer has violated the protocol. This is for the status and the log.
    Faulted(StreamError),
    /// The next stanza is not passed on as it was sent, and its sender gets no error. This is for
    /// the metrics.
    Dropped(Dropped),
    /// Propose a stanza for the log.
    Submit {
        /// The number of its pair.
        pair: usize,
        /// The stanza, with both addresses.
        stanza: Stanza,
        /// The error that answers the stanza instead of a delivery.
        reject: Option<StanzaCondition>,
    },
}

impl IncomingStream {
    /// A stream whose header has not arrived. `id` must be unpredictable (RFC 6120, 4.7.3).
    pub fn new(settings: Settings, id: String) -> Self {
        Self {
            settings,
            id,
            state: State::AwaitHeader,
            local: None,
            remote: None,
            lang: None,
            pairs: Vec::new(),
            submitted: 0,
            accepted: 0,
            management: None,
            has_header: false,
            is_finished: false,
        }
    }

    /// The authenticated pairs.
    pub fn pairs(&self) -> &[Pair] {
        &self.pairs
    }

    /// The domain that the peer's header names. It is not verified.
    pub fn remote(&self) -> Option<&str> {
        self.remote.as_deref()
    }

    /// Whether the peer has enabled XEP-0198.
    pub fn is_managed(&self) -> bool {
        self.management.is_some()
    }

    /// Whether the machine takes no more frames. The caller then waits for the submitted stanzas,
    /// and calls [`Self::finish`].
    pub fn has_ended(&self) -> bool {
        matches!(self.state, State::Ended(_))
    }

    /// Handles one input, and appends to `out` what the caller must do.
    pub fn handle(&mut self, input: Input, authority: &impl Authority, out: &mut Vec<Action>) {
        match input {
            Input::Accepted(accepted) => self.count_accepted(accepted, out),
            Input::Frame(_) | Input::Overflow(..) | Input::Close(_) | Input::Abort(_)
                if self.has_ended() => {}
            Input::Frame(frame) => {
                if let Err(error) = self.frame(&frame, authority, out) {
                    out.push(Action::Faulted(error.clone()));
                    self.state = State::Ended(Some(error));
                }
            }
            Input::Overflow(beginning, error) => {
                self.overflow(&beginning, out);
                self.state = State::Ended(Some(error));
            }
            Input::Close(error) if self.management.is_none() && !self.pairs.is_empty() => {
                self.write_end(error.as_ref(), out);
            }
            Input::Close(error) | Input::Abort(error) => self.state = State::Ended(error),
        }
    }

    /// Writes the last `<a/>`, the error if there is one, and the closing tag.
    pub fn finish(&mut self, out: &mut Vec<Action>) {
        let error = match std::mem::replace(&mut self.state, State::Ended(None)) {
            State::Ended(error) => error,
            State::AwaitHeader | State::Open => None,
        };
        // Without XEP-0198, a peer may take a closing tag without an error as a confirmation of all
        // its stanzas.
        let is_unconfirmed = self.management.is_none() && self.accepted < self.submitted;
        let error =
            error.or_else(|| is_unconfirmed.then(|| StreamCondition::InternalServerError.into()));
        self.acknowledge(out);
        self.write_end(error.as_ref(), out);
    }

    fn frame(
        &mut self,
        frame: &Frame,
        authority: &impl Authority,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        match (frame, &self.state) {
            (Frame::Open(header), State::AwaitHeader) => return self.open(header, authority, out),
            (Frame::Element(element), State::Open) => return self.element(element, authority, out),
            (Frame::Open(_) | Frame::Element(_), _) => {
                return Err(StreamCondition::BadFormat.into());
            }
            (Frame::Close, _) => self.state = State::Ended(None),
        }
        Ok(())
    }

    fn open(
        &mut self,
        header: &StreamHeader,
        authority: &impl Authority,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        let (local, remote) = check(header)?;
        if !self.pairs.is_empty() {
            // Some servers leave the addresses out after a restart.
            let differs = |new: &Option<String>, old: &Option<String>| new.is_some() && new != old;
            if differs(&local, &self.local) || differs(&remote, &self.remote) {
                let text = "the stream header must have the same addresses after a restart";
                return Err(StreamError::new(StreamCondition::InvalidFrom).with_text(text));
            }
        } else if local.as_deref().is_some_and(|it| authority.serves(it)) {
            self.local = local;
            self.remote = remote;
        } else {
            let pair = Pair {
                local: local.unwrap_or_default(),
                remote: remote.unwrap_or_default(),
            };
            self.refuse(pair, Refusal::UnknownDomain, out);
            return Ok(());
        }
        self.lang.clone_from(&header.lang);
        self.state = State::Open;
        self.write_header(out);
        self.write(element("stream:features").child(self.features()), out);
        Ok(())
    }

    fn features(&self) -> Xml {
        if !self.settings.is_secure {
            let required = element("required").empty();
            return element("starttls").ns(ns::TLS).child(required);
        }
        // EXTERNAL is offered for any certificate, so that its failure can tell the peer what is
        // wrong.
        let external = element("mechanism").text("EXTERNAL");
        let step = match (self.pairs.is_empty(), &self.remote) {
            (true, Some(_)) => element("mechanisms").ns(ns::SASL).child(external),
            (true, None) => Xml::default(),
            (false, _) => element("sm").ns(ns::SM).empty(),
        };
        let errors = element("errors").empty();
        // After dialback there are no new features, so these are the limits of an authenticated
        // stream.
        let limits = element("max-bytes").text(self.settings.max_stanza_bytes)
            + element("idle-seconds").text(self.settings.idle_seconds);
        step + element("dialback").ns(ns::DIALBACK_FEATURE).child(errors)
            + element("limits").ns(ns::STREAM_LIMITS).child(limits)
    }

    fn element(
        &mut self,
        received: &Element,
        authority: &impl Authority,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        if received.is("error", ns::STREAMS) {
            self.state = State::Ended(None);
            return Ok(());
        }
        if !self.settings.is_secure {
            if !received.is("starttls", ns::TLS) {
                let error = StreamError::new(StreamCondition::PolicyViolation);
                return Err(error.with_text("STARTTLS is required"));
            }
            self.write(element("proceed").ns(ns::TLS).empty(), out);
            out.push(Action::StartTls(self.local.clone().unwrap_or_default()));
            self.state = State::Ended(None);
            self.is_finished = true;
            return Ok(());
        }
        if let Some(stanza) = Stanza::parse(received, self.lang.as_deref(), ns::SERVER, "")? {
            let is_excessive = received.excess().is_some()
                || received.bytes().len() > self.settings.max_stanza_bytes;
            return self.stanza(stanza, received, is_excessive, out);
        }
        if let Some(excess) = received.excess() {
            return Err(excess.into());
        }
        match (received.ns(), received.name()) {
            (ns::SM, _) => self.manage(received, out),
            (ns::SASL, "auth" | "abort") if self.pairs.is_empty() => {
                self.sasl(received, authority, out);
                Ok(())
            }
            (ns::DIALBACK, "result" | "verify") => self.dialback(received, authority, out),
            _ => Err(StreamCondition::UnsupportedStanzaType.into()),
        }
    }

    /// Ends a stream that has no pair.
    fn refuse(&mut self, pair: Pair, refusal: Refusal, out: &mut Vec<Action>) {
        self.state = State::Ended(Some((&refusal).into()));
        out.push(Action::Refused(pair, refusal));
    }

    fn write(&self, text: impl Into<String>, out: &mut Vec<Action>) {
        if !self.is_finished {
            out.push(Action::Write(text.into()));
        }
    }

    fn write_header(&mut self, out: &mut Vec<Action>) {
        self.has_header = true;
        // A restarted stream needs another id (RFC 6120, 4.3.3).
        let id = format!("{}-{}", self.id, self.pairs.len());
        let from = self.local.as_deref();
        let to = self.remote.as_deref();
        self.write(super::header(from, to, Some(&id)), out);
    }

    fn write_end(&mut self, error: Option<&StreamError>, out: &mut Vec<Action>) {
        if let Some(error) = error {
            // Even an error in the peer's header needs our header first (RFC 6120, 4.9.1.2).
            if !self.has_header {
                self.write_header(out);
            }
            self.write(error.to_xml(), out);
        }
        if self.has_header {
            self.write("</stream:stream>", out);
        }
        self.is_finished = true;
    }
}

/// Checks a header, and returns its local and its remote domain.
fn check(header: &StreamHeader) -> Result<(Option<String>, Option<String>), StreamError> {
    if header.content_ns != ns::SERVER {
        let text = "this port is for other servers, which use the namespace jabber:server";
        return Err(StreamError::new(StreamCondition::InvalidNamespace).with_text(text));
    }
    let version = header.version.as_deref().and_then(|it| it.split_once('.'));
    let major = version.and_then(|(major, _)| major.parse::<u32>().ok());
    if major.is_none_or(|major| major < 1) {
        let text = "version 1.0 with TLS is required";
        return Err(StreamError::new(StreamCondition::UnsupportedVersion).with_text(text));
    }
    // Prosody writes an empty attribute for an address that it does not know.
    let domain = |text: Option<&str>, condition| match text {
        None | Some("") => Ok(None),
        Some(text) => super::domain(text).map(Some).ok_or_else(|| {
            StreamError::new(condition)
                .with_text("the addresses of a stream header must be domains")
        }),
    };
    Ok((
        domain(header.to.as_deref(), StreamCondition::HostUnknown)?,
        domain(header.from.as_deref(), StreamCondition::InvalidFrom)?,
    ))
}
