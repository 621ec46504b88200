//! The stream of a component (XEP-0114), with XEP-0198 for peers that ask for it in their stream
//! header.
//!
//! | State | Input | Next state | Actions |
//! |---|---|---|---|
//! | `AwaitHeader` | header | `AwaitHandshake` | write header |
//! | `AwaitHandshake` | `<handshake/>` | `Verifying` | verify |
//! | `Verifying` | verified, without XEP-0198 | `Binding` | bind |
//! | `Verifying` | verified, with XEP-0198 | `AwaitManagement` | write `<handshake/>` |
//! | `AwaitManagement` | `<enable/>`, `<resume/>` | `Binding` | bind, resume |
//! | `Binding` | bound | `Established` | write `<handshake/>`, `<enabled/>` or `<resumed/>` |
//! | `Binding` | refused: `ItemNotFound` | `AwaitManagement` | write `<failed/>` |
//! | `Established` | stanza | | submit |
//! | `Established` | `<r/>`, accepted stanzas | | write `<a/>` |
//! | any | the peer closes, an error, the server closes | `Closed` | write error and closing tag, finish |
//!
//! Nothing is bound, submitted or delivered before `Established`. Stanzas that arrive earlier are
//! refused with `not-authorized` (RFC 6120, 4.9.3.12). The caller writes deliveries and tracks them
//! with [`super::confirmation`].

mod established;
mod negotiation;

use super::{Action, Input, Server};
use crate::error::{StreamCondition, StreamError};
use crate::framer::{Frame, StreamHeader};
use crate::jid::Jid;
use crate::ns;
use crate::router::SessionId;
use crate::xml::{element, stream_header};
use established::Established;
use negotiation::{handshake, manage, refused, verified};

#[derive(Debug)]
struct Peer {
    domain: String,
    managed: bool,
    lang: Option<String>,
}

/// How the component asked for its session.
#[derive(Debug, Clone, Copy)]
enum Asked {
    /// By the handshake alone.
    Handshake,
    /// By `<enable/>`.
    Enable {
        /// Whether the component wants to resume the session later.
        resumable: bool,
    },
    /// By `<resume/>`.
    Resume,
}

#[derive(Debug)]
enum State {
    AwaitHeader,
    AwaitHandshake {
        peer: Peer,
    },
    Verifying {
        peer: Peer,
    },
    AwaitManagement {
        peer: Peer,
        generation: u32,
    },
    Binding {
        peer: Peer,
        generation: u32,
        asked: Asked,
    },
    Established(Established),
    Closed,
}

/// The stream machine. See the module documentation.
#[derive(Debug)]
pub struct ComponentStream {
    server: Server,
    id: String,
    header_sent: bool,
    error: Option<StreamCondition>,
    state: State,
}

impl ComponentStream {
    /// A stream whose header has not arrived. `id` must be unpredictable (RFC 6120, 4.7.3).
    pub fn new(server: Server, id: String) -> Self {
        Self {
            server,
            id,
            header_sent: false,
            error: None,
            state: State::AwaitHeader,
        }
    }

    /// The id of the stream.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Whether a session is bound, so that stanzas may flow.
    pub fn is_established(&self) -> bool {
        matches!(self.state, State::Established(_))
    }

    /// Whether the stream has ended.
    pub fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed)
    }

    /// The error with which the server ended the stream, if it did.
    pub fn error(&self) -> Option<StreamCondition> {
        self.error
    }

    /// Whether an `<r/>` of the peer waits for its answer.
    pub fn owes_answer(&self) -> bool {
        matches!(&self.state, State::Established(established) if established.owes_answer())
    }

    /// The domain that the component asked for.
    pub fn peer_domain(&self) -> Option<&str> {
        match &self.state {
            State::AwaitHandshake { peer }
            | State::Verifying { peer }
            | State::AwaitManagement { peer, .. }
            | State::Binding { peer, .. } => Some(&peer.domain),
            State::Established(established) => Some(established.domain()),
            State::AwaitHeader | State::Closed => None,
        }
    }

    /// Handles one input, and appends to `out` what the caller must do.
    pub fn handle(&mut self, input: Input, out: &mut Vec<Action>) {
        let state = std::mem::replace(&mut self.state, State::Closed);
        match self.step(state, input, out) {
            Ok(next) => self.state = next,
            Err(error) => self.fail(&error, out),
        }
    }

    fn step(
        &mut self,
        state: State,
        input: Input,
        out: &mut Vec<Action>,
    ) -> Result<State, StreamError> {
        match (state, input) {
            (State::Closed, _) => Ok(State::Closed),
            (_, Input::Close(error)) => Err(error),
            (_, Input::Frame(Frame::Close)) => {
                self.finish(true, out);
                Ok(State::Closed)
            }
            // The peer reports an error and will close the stream. The session does not end with it
            // (RFC 6120, 4.9.1.1).
            (_, Input::Frame(Frame::Element(element))) if element.is("error", ns::STREAMS) => {
                self.finish(false, out);
                Ok(State::Closed)
            }

            (State::AwaitHeader, Input::Frame(Frame::Open(header))) => self.open(&header, out),
            (State::AwaitHandshake { peer }, Input::Frame(Frame::Element(element))) => {
                handshake(peer, &element, out)
            }
            (State::Verifying { peer }, Input::Verified(generation)) => {
                verified(peer, generation, out)
            }

            (
                State::AwaitManagement { peer, generation },
                Input::Frame(Frame::Element(element)),
            ) => manage(peer, generation, &element, out),
            (
                State::Binding { peer, asked, .. },
                Input::Bound {
                    session, accepted, ..
                },
            ) => {
                out.push(Action::Write(self.bound_text(asked, session, accepted)));
                Ok(State::Established(Established::new(peer, accepted)))
            }
            (
                State::Binding {
                    peer, generation, ..
                },
                Input::Refused(refusal),
            ) => refused(peer, generation, refusal, out),
            (State::Established(mut established), Input::Frame(Frame::Element(element))) => {
                established.element(&element, &self.server.domain, out)?;
                Ok(State::Established(established))
            }
            (State::Established(mut established), Input::Accepted(accepted)) => {
                established.counting().progress(accepted, out);
                Ok(State::Established(established))
            }
            (State::Established(mut established), Input::AnswerNow) => {
                established.counting().answer(out);
                Ok(State::Established(established))
            }

            // A second header, or another element before the header.
            (_, Input::Frame(Frame::Open(_))) => Err(StreamError::new(StreamCondition::BadFormat)),
            (_, Input::Frame(Frame::Element(_))) => {
                Err(StreamError::new(StreamCondition::NotAuthorized))
            }
            // Late results of actions from an earlier state change nothing.
            (
                state,
                Input::Verified(_)
                | Input::Credentials(_)
                | Input::Disabled(_)
                | Input::PasswordChecked(_)
                | Input::LoginChecked(_)
                | Input::TokenChecked(_)
                | Input::Device(_)
                | Input::Bound { .. }
                | Input::Enabled { .. }
                | Input::Refused(_)
                | Input::Accepted(_)
                | Input::AnswerNow,
            ) => Ok(state),
        }
    }

    fn open(&mut self, header: &StreamHeader, out: &mut Vec<Action>) -> Result<State, StreamError> {
        if header.content_ns != ns::COMPONENT_ACCEPT {
            return Err(StreamError::new(StreamCondition::InvalidNamespace));
        }
        if header.foreign_prefixes {
            return Err(StreamError::new(StreamCondition::BadNamespacePrefix)
                .with_text("namespace prefixes used in a stanza must be declared in that stanza"));
        }

        let domain = header
            .to
            .as_deref()
            .and_then(|to| self.component_domain(to));
        let Some(domain) = domain else {
            return Err(StreamError::new(StreamCondition::HostUnknown));
        };

        let peer = Peer {
            domain,
            managed: header.management,
            lang: header.lang.clone(),
        };
        self.write_header(&peer.domain, peer.managed, out);
        Ok(State::AwaitHandshake { peer })
    }

    /// The domain of the bridge for `cb1.example.test`, or for `cb1` alone. Does not consider
    /// whether the bridge exists, because the peer must not learn that before it has proved the
    /// secret.
    fn component_domain(&self, to: &str) -> Option<String> {
        let jid = Jid::parse(to)
            .ok()
            .filter(|jid| jid.local().is_none() && jid.resource().is_none())?;
        let below = jid
            .domain()
            .strip_suffix(self.server.domain.as_str())
            .and_then(|front| front.strip_suffix('.'));
        let name = below.unwrap_or_else(|| jid.domain());
        let served = jid.domain() != self.server.domain && !name.is_empty() && !name.contains('.');
        served.then(|| format!("{name}.{}", self.server.domain))
    }

    fn write_header(&mut self, from: &str, managed: bool, out: &mut Vec<Action>) {
        self.header_sent = true;
        let mut header = stream_header(ns::COMPONENT_ACCEPT)
            .attr("from", from)
            .attr("id", &self.id)
            .attr("xml:lang", "en");
        if managed {
            header = header
                .attr("xmlns:xc", ns::MANAGEMENT)
                .attr("xc:management", 1);
        }
        out.push(Action::Write(header.document_start()));
    }

    fn bound_text(&self, asked: Asked, session: SessionId, accepted: u64) -> String {
        let answer = match asked {
            Asked::Handshake => element("handshake").empty(),
            Asked::Enable { resumable: false } => element("enabled").ns(ns::SM).empty(),
            Asked::Enable { resumable: true } => element("enabled")
                .ns(ns::SM)
                .attr("id", session.previd())
                .attr("resume", true)
                .attr("max", self.server.resume_seconds)
                .empty(),
            Asked::Resume => element("resumed")
                .ns(ns::SM)
                .attr("previd", session.previd())
                .attr("h", accepted as u32)
                .empty(),
        };
        answer.into()
    }

    /// Ends the stream with an error. An error in the component's header is answered by a header
    /// first (RFC 6120, 4.9.1.2).
    fn fail(&mut self, error: &StreamError, out: &mut Vec<Action>) {
        if !self.header_sent {
            let domain = self.server.domain.clone();
            self.write_header(&domain, false, out);
        }
        out.push(Action::Write(error.to_xml()));
        self.error = Some(error.condition);
        self.finish(false, out);
    }

    fn finish(&mut self, closed_by_peer: bool, out: &mut Vec<Action>) {
        if self.header_sent {
            out.push(Action::Write("</stream:stream>".to_owned()));
        }
        out.push(Action::Finish { closed_by_peer });
    }
}

#[cfg(test)]
mod tests;
