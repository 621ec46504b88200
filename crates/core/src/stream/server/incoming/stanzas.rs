//! Checks the stanzas of a remote server against its pairs (RFC 6120, 8.1.1.2 and 8.1.2.2), and
//! counts them (XEP-0198).

use super::{Action, IncomingStream};
use crate::error::{StanzaCondition, StreamCondition, StreamError};
use crate::framer::{Element, Frame, Framer, Limits};
use crate::jid::Jid;
use crate::ns;
use crate::stanza::{Kind, Stanza};
use crate::stream::counting::Counting;
use crate::stream::server::{Dropped, header};
use crate::stream::{self, failed};
use crate::tag::end_of_tag;
use crate::xml::element;

const TOO_LARGE: &str = "The answer of the other server exceeds a limit of this server";
const INVALID: &str = "The answer of the other server is not valid";

/// The counter of a peer that has enabled XEP-0198.
#[derive(Debug)]
pub(super) struct Management {
    /// The stanzas before `<enable/>`, which the peer does not count. Prosody first sends all that
    /// has waited for the stream.
    uncounted: u64,
    counting: Counting,
}

impl IncomingStream {
    pub(super) fn stanza(
        &mut self,
        mut stanza: Stanza,
        received: &Element,
        is_excessive: bool,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        stanza.read_foreign_sender();
        if stanza.to_error.is_some() {
            // The error comes from the valid part of the address.
            stanza.to = received
                .attribute("to")
                .and_then(|to| Jid::parse_valid(&to));
        }
        let pair = self.pair_of(&stanza)?;
        let mut reject = if is_excessive {
            Some(StanzaCondition::PolicyViolation)
        } else {
            stanza.reject()
        };
        match reject {
            None => stanza.leave_server_namespace(),
            // Nobody may bounce an answer, so whoever waits for it gets the error.
            Some(condition) if stanza.is_answer() => {
                if !stanza.keep_only_error() {
                    let text = if is_excessive { TOO_LARGE } else { INVALID };
                    stanza.become_error(condition, text);
                }
                reject = None;
                out.push(Action::Dropped(Dropped::Replaced));
            }
            Some(_) => {
                stanza.answerable &= !is_from_occupant(&stanza, received);
                stanza.truncate();
                out.extend((!stanza.answerable).then_some(Action::Dropped(Dropped::Unanswerable)));
            }
        }

        self.submitted += 1;
        if let Some(management) = &mut self.management {
            management.counting.submit();
        }
        out.push(Action::Submit {
            pair,
            stanza,
            reject,
        });
        Ok(())
    }

    /// Handles a stanza of which only the beginning was read, so that its sender or whoever waits
    /// for it gets an error.
    pub(super) fn overflow(&mut self, beginning: &[u8], out: &mut Vec<Action>) {
        if let Some(start) = without_content(beginning)
            && let Ok(Some(stanza)) = Stanza::parse(&start, None, ns::SERVER, "")
        {
            // The stream ends anyway, and its error names the first problem.
            let _ = self.stanza(stanza, &start, true, out);
        }
    }

    fn pair_of(&self, stanza: &Stanza) -> Result<usize, StreamError> {
        let fail = |condition, text: String| Err(StreamError::new(condition).with_text(text));
        if self.pairs.is_empty() {
            let text = "authenticate before sending stanzas".to_owned();
            return fail(StreamCondition::NotAuthorized, text);
        }
        let (Some(from), Some(to)) = (&stanza.from, &stanza.to) else {
            let text = "a stanza needs a valid domain in both 'from' and 'to'".to_owned();
            return fail(StreamCondition::ImproperAddressing, text);
        };
        let remote = from.domain();
        let local = to.domain();
        let mut pairs = self.pairs.iter();
        match pairs.position(|it| it.remote == remote && it.local == local) {
            Some(pair) => Ok(pair),
            None if self.pairs.iter().any(|it| it.remote == remote) => fail(
                StreamCondition::HostUnknown,
                format!("this stream is not authenticated for stanzas to {local}"),
            ),
            None => fail(
                StreamCondition::InvalidFrom,
                format!("this stream is not authenticated for stanzas from {remote}"),
            ),
        }
    }

    /// Handles an element of XEP-0198.
    pub(super) fn manage(
        &mut self,
        request: &Element,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        match (&mut self.management, request.name()) {
            (Some(management), _) => {
                let mut answers = Vec::new();
                management.counting.element(request, &mut answers)?;
                self.write_answers(answers, out);
            }
            (None, "enable") if self.pairs.is_empty() => {
                self.write(failed("unexpected-request"), out);
            }
            (None, "enable") => {
                self.management = Some(Management {
                    uncounted: self.submitted,
                    counting: Counting::new(Some(0), 0),
                });
                self.write(element("enabled").ns(ns::SM).empty(), out);
            }
            (None, "resume") => self.write(failed("feature-not-implemented"), out),
            (None, _) => return Err(StreamCondition::UnsupportedStanzaType.into()),
        }
        Ok(())
    }

    pub(super) fn count_accepted(&mut self, accepted: u64, out: &mut Vec<Action>) {
        self.accepted = accepted.clamp(self.accepted, self.submitted);
        let mut answers = Vec::new();
        if let Some(management) = &mut self.management {
            let counted = self.accepted.saturating_sub(management.uncounted);
            management.counting.progress(counted, &mut answers);
        }
        self.write_answers(answers, out);
    }

    /// Tells the peer what is accepted now, if it counts.
    pub(super) fn acknowledge(&mut self, out: &mut Vec<Action>) {
        let mut answers = Vec::new();
        if let Some(management) = &mut self.management {
            management.counting.answer(&mut answers);
        }
        self.write_answers(answers, out);
    }

    /// This side sends no stanzas, so the peer's own `<a/>` means nothing.
    fn write_answers(&self, answers: Vec<stream::Action>, out: &mut Vec<Action>) {
        for answer in answers {
            if let stream::Action::Write(text) = answer {
                self.write(text, out);
            }
        }
    }
}

/// An empty element with the start tag at the beginning of these unchecked bytes.
fn without_content(beginning: &[u8]) -> Option<Element> {
    let tag = beginning.get(..end_of_tag(beginning)? - 1)?;
    let mut framer = Framer::for_server(Limits::default());
    let text = [header(None, None, None).as_bytes(), tag, b"/>"].concat();
    framer.buffer().extend_from_slice(&text);

    match framer.next_frame().and_then(|_| framer.next_frame()) {
        Ok(Some(Frame::Element(element))) => Some(element),
        _ => None,
    }
}

/// Whether a remote room passes on a stanza of an occupant. Rooms remove a recipient who answers
/// that with an error, so any occupant could remove our users with a nick or a stanza that we
/// reject.
fn is_from_occupant(stanza: &Stanza, received: &Element) -> bool {
    let is_marked = || {
        let mut children = received.children();
        children.any(|(name, namespace)| name == "x" && namespace == ns::MUC_USER)
    };
    match stanza.kind {
        Kind::Presence => is_marked(),
        // Of the conditions used here, only `jid-malformed` removes the recipient of a message.
        Kind::Message => {
            stanza.from_error.is_some()
                && (stanza.stanza_type().as_deref() == Some("groupchat") || is_marked())
        }
        Kind::Iq => false,
    }
}
