//! The stream that this server opens to another one (RFC 6120, XEP-0178, XEP-0220, XEP-0198,
//! XEP-0478).
//!
//! | State | Input | Next state |
//! |---|---|---|
//! | `Header` | header | `Features` |
//! | `Features`, before TLS | features with STARTTLS | `Proceed` |
//! | `Proceed` | `<proceed/>` | `Header`, inside TLS |
//! | `Features`, inside TLS | features with EXTERNAL; other features | `Sasl`; `Dialback` |
//! | `Sasl` | `<success/>`; `<failure/>` | `Header`; `Dialback` on the same stream |
//! | `Dialback`, or `Features` after SASL | a valid result; features | `Enabling` if XEP-0198 is offered, else `Established` |
//! | `Enabling` | `<enabled/>` or `<failed/>` | `Established` |
//!
//! TLS is required, and the caller verifies the certificate. Streams are never resumed.
//! [`InFlight`] tracks what the peer has confirmed.
//!
//! The stream has one direction, but ejabberd returns an error on it for a stanza that it cannot
//! decode. Nothing else is taken from it.

mod error;
mod in_flight;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

pub use self::error::OutgoingError;
pub use self::in_flight::InFlight;
use super::Dropped;
use crate::error::{StreamCondition, StreamError};
use crate::framer::{Element, Frame, StreamHeader};
use crate::jid::Jid;
use crate::ns;
use crate::stanza::{RoutedStanza, Stanza};
use crate::stream::confirmation::Mode;
use crate::stream::handled;
use crate::tag::{Child, Children, checked};
use crate::xml::element;

/// The stream machine. See the module documentation.
#[derive(Debug)]
pub struct OutgoingStream {
    local: String,
    remote: String,
    /// The remote domain as the stream spells it.
    spelled: String,
    state: State,
    is_secure: bool,
    /// The `id` of the peer's last header.
    id: String,
    /// The peer has accepted SASL EXTERNAL.
    is_authenticated: bool,
    offers_management: bool,
    /// Why the peer rejected SASL EXTERNAL.
    sasl_failure: Option<String>,
    max_bytes: Option<usize>,
    /// The stanzas that the peer has sent, for its `<r/>`.
    received: u32,
    /// The last element, if it does not belong to the stream itself.
    returned: Option<Element>,
    is_closed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Header,
    Features,
    Proceed,
    Sasl,
    Dialback,
    Enabling,
    Established(Mode),
}

/// The next step of the caller, after it has written the output.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Wait for another frame.
    Continue,
    /// The peer has sent its header. Wait for another frame.
    Opened,
    /// Perform the TLS handshake, then call [`OutgoingStream::open`]. The caller must fail if it
    /// has already received more bytes.
    StartTls,
    /// Expect a new stream header (RFC 6120, 4.3.3).
    Restart,
    /// Call [`OutgoingStream::dialback`] with the key for the stream that has this id.
    Dialback(String),
    /// Stanzas may be sent.
    Established(Negotiated),
    /// The peer has handled this many stanzas (XEP-0198).
    Acknowledged(u32),
    /// The peer has closed an established stream without an error.
    Closed,
}

/// The result of the negotiation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Negotiated {
    /// How the peer confirms stanzas.
    pub mode: Mode,
    /// Whether the peer has authenticated this server by dialback instead of SASL EXTERNAL.
    pub by_dialback: bool,
    /// The largest stanza that the peer accepts, in bytes, if it has a limit (XEP-0478).
    pub max_bytes: Option<usize>,
}

impl OutgoingStream {
    /// A stream from the `local` domain to the `remote` one. [`Self::open`] must follow.
    ///
    /// The stream keeps the spelling of `remote`. Prosody and ejabberd know an internationalised
    /// domain only in the form that their configuration has, which may be A-labels (RFC 5890).
    pub fn new(local: &str, remote: &str) -> Self {
        Self {
            local: local.to_owned(),
            remote: super::domain(remote).unwrap_or_else(|| remote.to_owned()),
            spelled: remote.to_owned(),
            state: State::Header,
            is_secure: false,
            id: String::new(),
            is_authenticated: false,
            offers_management: false,
            sasl_failure: None,
            max_bytes: None,
            received: 0,
            returned: None,
            is_closed: false,
        }
    }

    /// The recipient of a stanza as the stream spells it; `None` if that is the normalised form.
    pub fn respelled(&self, stanza: &RoutedStanza, recipient: Option<&Jid>) -> Option<String> {
        if self.spelled == self.remote {
            return None;
        }

        let to = recipient.map_or_else(|| stanza.to(), |it| Some(it.as_str().into()))?;
        let (bare, resource) = to.split_at(to.find('/').unwrap_or(to.len()));
        Some([bare.strip_suffix(&self.remote)?, &self.spelled, resource].concat())
    }

    /// What the peer has returned in the frame that was just handled: an error without the stanza
    /// that it quotes, or anything else, which is dropped.
    pub fn take_returned(&mut self) -> Option<Result<Stanza, Dropped>> {
        let received = self.returned.take()?;
        Some(self.error_of_pair(&received).ok_or(Dropped::Unexpected))
    }

    fn error_of_pair(&self, received: &Element) -> Option<Stanza> {
        let mut stanza = Stanza::parse(received, None, ns::SERVER, "").ok()??;
        stanza.read_foreign_sender();

        let domains = (stanza.to.as_ref()?.domain(), stanza.from.as_ref()?.domain());
        let is_of_pair = domains == (self.local.as_str(), self.remote.as_str());
        (is_of_pair && stanza.is_answer() && stanza.keep_only_error()).then_some(stanza)
    }

    /// Appends the stream header. `is_secure` says whether the connection has verified TLS.
    pub fn open(&mut self, is_secure: bool, out: &mut String) {
        self.state = State::Header;
        self.is_secure = is_secure;
        out.push_str(&super::header(Some(&self.local), Some(&self.spelled), None));
    }

    /// Handles a frame, and appends to `out` what must be written.
    ///
    /// # Errors
    /// The stream is over, and `out` has its end.
    pub fn handle(&mut self, frame: &Frame, out: &mut String) -> Result<Step, OutgoingError> {
        let result = match (frame, self.state) {
            (Frame::Open(header), State::Header) => self.header(header),
            (Frame::Open(_), _) => Err(invalid(StreamCondition::BadFormat, "second stream header")),
            (Frame::Close, State::Established(_)) => Ok(Step::Closed),
            (Frame::Close, _) => Err(OutgoingError::Closed),
            (Frame::Element(error), _) if error.is("error", ns::STREAMS) => {
                Err(stream_error(error))
            }
            (Frame::Element(received), _) => self.element(received, out),
        };
        match &result {
            Err(OutgoingError::Invalid(error)) => self.close(Some(error), out),
            Err(_) | Ok(Step::Closed) => self.close(None, out),
            Ok(_) => {}
        }
        result.map_err(|error| self.with_sasl_failure(error))
    }

    /// Appends the dialback request with this key (XEP-0220, 2.1.1).
    pub fn dialback(&self, key: &str, out: &mut String) {
        let request = element("db:result")
            .attr("from", &self.local)
            .attr("to", &self.spelled);
        out.push_str(&request.text(key));
    }

    /// Appends a request for confirmation: `<r/>` with XEP-0198, else a ping.
    pub fn ask(&self, ping_id: impl FnOnce() -> String, out: &mut String) {
        match self.state {
            State::Established(Mode::Managed) => out.push_str(&element("r").ns(ns::SM).empty()),
            _ => self.ping(&ping_id(), out),
        }
    }

    /// Appends a ping. The peer answers on a stream of its own.
    pub fn ping(&self, id: &str, out: &mut String) {
        let iq = element("iq")
            .attr("type", "get")
            .attr("id", id)
            .attr("from", &self.local)
            .attr("to", &self.spelled);
        out.push_str(&iq.child(element("ping").ns(ns::PING).empty()));
    }

    /// Appends the end of the stream, unless it has ended. The peer's frames are still handled.
    pub fn close(&mut self, error: Option<&StreamError>, out: &mut String) {
        if !std::mem::replace(&mut self.is_closed, true) {
            out.extend(error.map(StreamError::to_xml));
            out.push_str("</stream:stream>");
        }
    }

    fn header(&mut self, header: &StreamHeader) -> Result<Step, OutgoingError> {
        if header.content_ns != ns::SERVER {
            let text = "the port is not for servers";
            return Err(invalid(StreamCondition::InvalidNamespace, text));
        }
        self.id = header.id.clone().unwrap_or_default();
        self.state = State::Features;
        Ok(Step::Opened)
    }

    fn element(&mut self, received: &Element, out: &mut String) -> Result<Step, OutgoingError> {
        match (self.state, received.ns(), received.name()) {
            (State::Features, ns::STREAMS, "features") => self.features(received, out),
            (State::Proceed, ns::TLS, "proceed") => Ok(Step::StartTls),
            (State::Proceed, ns::TLS, "failure") => Err(OutgoingError::NoTls),
            (State::Sasl, ns::SASL, "success") => {
                self.is_authenticated = true;
                self.open(true, out);
                Ok(Step::Restart)
            }
            (State::Sasl, ns::SASL, "failure") => {
                self.sasl_failure = Some(describe(children(received)));
                self.begin_dialback()
            }
            (State::Dialback, ns::DIALBACK, "result") => self.dialback_result(received, out),
            (State::Enabling, ns::SM, "enabled") => Ok(self.establish(Mode::Managed)),
            (State::Enabling, ns::SM, "failed") => Ok(self.establish(Mode::Plain)),
            (State::Established(Mode::Managed), ns::SM, "a") => {
                let h = received.attribute("h").and_then(|h| handled(&h));
                h.map(Step::Acknowledged)
                    .ok_or_else(|| invalid(StreamCondition::BadFormat, "<a/> without a valid h"))
            }
            (State::Established(Mode::Managed), ns::SM, "r") if !self.is_closed => {
                out.push_str(&element("a").ns(ns::SM).attr("h", self.received).empty());
                Ok(Step::Continue)
            }
            (State::Established(_), ns::SM, _) => Ok(Step::Continue),
            (State::Established(_), namespace, _) => {
                self.received = self
                    .received
                    .wrapping_add(u32::from(namespace == ns::SERVER));
                self.returned = Some(received.clone());
                Ok(Step::Continue)
            }
            (_, _, name) => {
                let text = format!("unexpected element <{}/>", printable(name));
                let error = StreamError::new(StreamCondition::UnsupportedStanzaType);
                Err(OutgoingError::Invalid(error.with_text(text)))
            }
        }
    }

    fn features(&mut self, features: &Element, out: &mut String) -> Result<Step, OutgoingError> {
        let offered = |name, namespace| children(features).find(|it| it.is(name, namespace));
        if !self.is_secure {
            offered("starttls", ns::TLS).ok_or(OutgoingError::NoTls)?;
            out.push_str(&element("starttls").ns(ns::TLS).empty());
            self.state = State::Proceed;
            return Ok(Step::Continue);
        }
        self.offers_management = offered("sm", ns::SM).is_some();
        if self.is_authenticated {
            // An earlier limit may be that for unauthenticated peers, so none is known after
            // dialback.
            self.max_bytes = offered("limits", ns::STREAM_LIMITS)
                .and_then(|limits| limits.text_of("max-bytes")?.trim().parse().ok())
                .map(|bytes: usize| bytes.max(MIN_STANZA_BYTES));
            return Ok(self.enable(out));
        }
        let has_external = offered("mechanisms", ns::SASL)
            .is_some_and(|all| all.children().any(|it| it.text().trim() == "EXTERNAL"));
        if !has_external {
            return self.begin_dialback();
        }
        let auth = element("auth").ns(ns::SASL).attr("mechanism", "EXTERNAL");
        out.push_str(&auth.text(BASE64_STANDARD.encode(&self.local)));
        self.state = State::Sasl;
        Ok(Step::Continue)
    }

    /// Dialback is tried even without its stream feature, which older servers omit (XEP-0220, 2.3).
    fn begin_dialback(&mut self) -> Result<Step, OutgoingError> {
        if self.id.is_empty() {
            let text = "the stream header has no id";
            return Err(invalid(StreamCondition::BadFormat, text));
        }
        self.state = State::Dialback;
        Ok(Step::Dialback(self.id.clone()))
    }

    fn dialback_result(
        &mut self,
        result: &Element,
        out: &mut String,
    ) -> Result<Step, OutgoingError> {
        let reason = match result.attribute("type").as_deref() {
            Some("valid") => return Ok(self.enable(out)),
            Some("invalid") => "invalid key".to_owned(),
            _ => describe(children(result).flat_map(|error| error.children())),
        };
        let text = format!("the server rejected dialback: {reason}");
        Err(OutgoingError::Rejected(text))
    }

    fn enable(&mut self, out: &mut String) -> Step {
        if !self.offers_management {
            return self.establish(Mode::Plain);
        }
        out.push_str(&element("enable").ns(ns::SM).empty());
        self.state = State::Enabling;
        Step::Continue
    }

    fn establish(&mut self, mode: Mode) -> Step {
        self.state = State::Established(mode);
        self.sasl_failure = None;
        Step::Established(Negotiated {
            mode,
            by_dialback: !self.is_authenticated,
            max_bytes: self.max_bytes,
        })
    }

    /// The reason why the certificate was rejected is usually more useful than the failure of the
    /// fallback.
    fn with_sasl_failure(&self, error: OutgoingError) -> OutgoingError {
        match &self.sasl_failure {
            Some(reason) => OutgoingError::Rejected(format!(
                "the server rejected our certificate: {reason}; then {error}"
            )),
            None => error,
        }
    }
}

fn invalid(condition: StreamCondition, text: &'static str) -> OutgoingError {
    OutgoingError::Invalid(StreamError::new(condition).with_text(text))
}

fn children(parent: &Element) -> Children<'_> {
    let tag = parent.start_tag();
    let content = parent.bytes().get(tag.len()..).unwrap_or_default();
    Children::new(tag, checked(content))
}

fn stream_error(error: &Element) -> OutgoingError {
    let mut known = StreamCondition::ALL.iter().copied();
    let condition = known.find(|it| children(error).any(|child| child.name == it.as_str()));
    OutgoingError::Peer {
        condition: condition.unwrap_or(StreamCondition::UndefinedCondition),
        description: describe(children(error)),
    }
}

/// The condition and the text among the children of an error.
fn describe<'a>(children: impl Iterator<Item = Child<'a>>) -> String {
    let (texts, conditions): (Vec<_>, Vec<_>) = children.partition(|it| it.name == "text");
    let condition = conditions.first().map_or("no condition", |it| it.name);
    printable(&match texts.first() {
        Some(text) => format!("{condition} ({})", text.text()),
        None => condition.to_owned(),
    })
}

fn printable(text: &str) -> String {
    let visible = |it: char| if it.is_control() { ' ' } else { it };
    text.chars().take(MAX_TEXT_CHARS).map(visible).collect()
}

/// Every server accepts stanzas of this size (RFC 6120, 13.12).
const MIN_STANZA_BYTES: usize = 10_000;
const MAX_TEXT_CHARS: usize = 200;

#[cfg(test)]
mod tests;
