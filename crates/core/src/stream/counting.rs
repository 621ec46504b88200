//! Tells a peer which of its stanzas were accepted (XEP-0198, 4). `h` covers accepted stanzas only.
//!
//! `<a/>` is written after 16 accepted stanzas even if the peer did not ask. An `<r/>` is answered
//! as soon as the stanzas before it are accepted. If that takes more than a second, the caller
//! triggers an answer with the count so far ([`Input::AnswerNow`](super::Input::AnswerNow)).

use super::{Action, handled};
use crate::error::{StreamCondition, StreamError};
use crate::framer::Element;
use crate::ns;
use crate::xml::element;

/// After this many accepted stanzas an `<a/>` is written without a question.
const STANZAS_PER_ACKNOWLEDGEMENT: u64 = 16;

/// Counts the stanzas of a session, including those of earlier streams.
#[derive(Debug)]
pub(super) struct Counting {
    /// The number of accepted stanzas when the counter of the peer began at 0; `None` if the peer
    /// does not count.
    base: Option<u64>,
    submitted: u64,
    accepted: u64,
    /// The number of accepted stanzas that the last `<a/>` covered.
    acknowledged: u64,
    asked: Option<Asked>,
}

/// Questions (`<r/>`) that are not answered, each as the number of stanzas that had been submitted
/// when it came. A peer that asks after every stanza gets an answer whenever a stanza that it asked
/// about is accepted, and not only when it pauses.
#[derive(Debug, Clone, Copy)]
struct Asked {
    oldest: u64,
    newest: u64,
}

impl Counting {
    /// Counts for a session from which `accepted` stanzas were accepted before this stream. `base`
    /// is the count at which the counter of the peer began, if it uses XEP-0198.
    pub(super) fn new(base: Option<u64>, accepted: u64) -> Self {
        Self {
            base,
            submitted: accepted,
            accepted,
            acknowledged: accepted,
            asked: None,
        }
    }

    /// The peer enabled XEP-0198 when `base` stanzas had been accepted.
    pub(super) fn begin(&mut self, base: u64, accepted: u64, out: &mut Vec<Action>) {
        self.base = Some(base);
        self.acknowledged = base;
        self.progress(accepted, out);
    }

    /// Whether a question of the peer waits for its answer.
    pub(super) fn owes_answer(&self) -> bool {
        self.asked.is_some() && self.base.is_some()
    }

    /// Whether an `<a/>` is due once the submitted stanzas are accepted.
    pub(super) fn will_acknowledge(&self) -> bool {
        let has_many = self.submitted >= self.acknowledged + STANZAS_PER_ACKNOWLEDGEMENT;
        self.base.is_some() && (self.asked.is_some() || has_many)
    }

    /// Counts a submitted stanza.
    pub(super) fn submit(&mut self) {
        self.submitted += 1;
    }

    /// Handles an element of XEP-0198.
    ///
    /// # Errors
    /// A [`StreamError`] that ends the stream.
    pub(super) fn element(
        &mut self,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        match element.name() {
            "r" => {
                let oldest = self.asked.map_or(self.submitted, |asked| asked.oldest);
                self.asked = Some(Asked {
                    oldest,
                    newest: self.submitted,
                });
                self.progress(self.accepted, out);
            }
            "a" => {
                let h = element.attribute("h").and_then(|h| handled(&h));
                let Some(h) = h else {
                    return Err(StreamError::new(StreamCondition::BadFormat));
                };
                out.push(Action::Acknowledged(h));
            }
            // After `<enabled/>` a second request is an error (XEP-0198, 3).
            "enable" | "resume" => {
                return Err(
                    StreamError::new(StreamCondition::PolicyViolation).with_text("already enabled")
                );
            }
            _ => return Err(StreamError::new(StreamCondition::UnsupportedStanzaType)),
        }
        Ok(())
    }

    /// Sets the number of accepted stanzas, and answers a question that waited for them.
    pub(super) fn progress(&mut self, accepted: u64, out: &mut Vec<Action>) {
        self.accepted = accepted;
        let Some(base) = self.base else {
            return;
        };
        match self.asked {
            Some(asked) if asked.oldest <= accepted => {
                self.acknowledge(base, out);
                self.asked = (asked.newest > accepted).then_some(Asked {
                    oldest: asked.newest,
                    ..asked
                });
            }
            _ if accepted >= self.acknowledged + STANZAS_PER_ACKNOWLEDGEMENT => {
                self.acknowledge(base, out)
            }
            _ => {}
        }
    }

    /// Answers with the number of stanzas that are accepted now.
    pub(super) fn answer(&mut self, out: &mut Vec<Action>) {
        self.asked = None;
        if let Some(base) = self.base {
            self.acknowledge(base, out);
        }
    }

    fn acknowledge(&mut self, base: u64, out: &mut Vec<Action>) {
        self.acknowledged = self.accepted;
        out.push(Action::Write(
            element("a")
                .ns(ns::SM)
                .attr("h", (self.accepted - base) as u32)
                .empty()
                .into(),
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_acknowledgement_is_predicted() {
        for base in [None, Some(0)] {
            let mut counting = Counting::new(base, 0);
            for number in 1..=60 {
                counting.submit();
                counting.asked = (number == 20).then_some(Asked {
                    oldest: number,
                    newest: number,
                });

                let predicted = counting.will_acknowledge();
                let mut out = Vec::new();
                counting.progress(number, &mut out);
                assert_eq!(predicted, !out.is_empty(), "{base:?} {number}");
            }
        }
    }
}
