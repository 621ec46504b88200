//! The stream of a client that has a session.

use super::inline::Success;
use crate::error::{StreamCondition, StreamError};
use crate::framer::Element;
use crate::jid::Jid;
use crate::ns;
use crate::router::SessionId;
use crate::stanza::{Kind, Stanza};
use crate::stream::confirmation::Confirmation;
use crate::stream::counting::Counting;
use crate::stream::{Action, handled};
use crate::xml::element;

/// A stream whose session is bound.
#[derive(Debug)]
pub(super) struct Established {
    session: SessionId,
    /// The full address of the client.
    name: Jid,
    lang: Option<String>,
    counting: Counting,
    enabling: Enabling,
    /// The answer to Bind2, while it waits for `<enabled/>`.
    success: Option<Box<Success>>,
}

/// Whether the client has enabled XEP-0198, and whether it wants to resume its session later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Enabling {
    No,
    Asked { resume: bool },
    Done { resume: bool },
}

impl Established {
    /// `accepted` stanzas were accepted from the session before this stream. `base` is the count at
    /// which the counter of the client began, if it uses XEP-0198.
    pub(super) fn new(
        session: SessionId,
        name: Jid,
        lang: Option<String>,
        accepted: u64,
        base: Option<u64>,
    ) -> Self {
        Self {
            session,
            name,
            lang,
            counting: Counting::new(base, accepted),
            enabling: if base.is_some() {
                Enabling::Done { resume: true }
            } else {
                Enabling::No
            },
            success: None,
        }
    }

    /// Counts the stanzas of the client.
    pub(super) fn counting(&mut self) -> &mut Counting {
        &mut self.counting
    }

    /// Whether a question of the client waits for its answer.
    pub(super) fn owes_answer(&self) -> bool {
        self.counting.owes_answer()
    }

    pub(super) fn will_acknowledge(&self) -> bool {
        self.counting.will_acknowledge()
    }

    /// Whether the client knows that it can resume its session.
    pub(super) fn is_resumable(&self) -> bool {
        self.enabling == Enabling::Done { resume: true }
    }

    /// Handles an element.
    pub(super) fn element(
        &mut self,
        element: &Element,
        out: &mut Vec<Action>,
    ) -> Result<(), StreamError> {
        let domain = self.name.domain();
        let parsed = Stanza::parse(element, self.lang.as_deref(), ns::CLIENT, domain)?;
        let Some(mut stanza) = parsed else {
            return self.nonza(element, out);
        };

        self.stamp(&mut stanza)?;
        let to = match &stanza.to {
            Some(to) => to.domain().to_owned(),
            None if stanza.to_error.is_some() => String::new(),
            None => {
                // A presence without `to` is for the server, any other stanza for the client's own
                // user (RFC 6120, 10.3).
                if stanza.kind != Kind::Presence {
                    stanza.to = Some(self.name.bare());
                }
                domain.to_owned()
            }
        };

        // With XEP-0198, every stanza is counted, so none may be intercepted here.
        if self.enabling == Enabling::No
            && let Some(number) = answered_ping(&stanza, domain)
        {
            out.push(Action::PingAnswered(number));
            return Ok(());
        }

        self.counting.submit();
        let reject = stanza.reject();
        out.push(Action::Submit { stanza, to, reject });
        Ok(())
    }

    /// Sets `from` to the full address. A client may leave `from` out or name any resource of its
    /// account, but it may not speak for anybody else (RFC 6120, 8.1.2.1).
    fn stamp(&self, stanza: &mut Stanza) -> Result<(), StreamError> {
        let own = |from: &Jid| from.bare_str() == self.name.bare_str();
        if stanza.from_error.is_some() || !stanza.from.as_ref().is_none_or(own) {
            return Err(StreamError::new(StreamCondition::InvalidFrom));
        }
        stanza.from = Some(self.name.clone());
        Ok(())
    }

    fn nonza(&mut self, element: &Element, out: &mut Vec<Action>) -> Result<(), StreamError> {
        if element.is("active", ns::CLIENT_STATE) || element.is("inactive", ns::CLIENT_STATE) {
            out.push(Action::SetActive(element.name() == "active"));
            return Ok(());
        }

        if element.ns() != ns::SM {
            return Err(StreamError::new(StreamCondition::UnsupportedStanzaType));
        }
        match (self.enabling, element.name()) {
            (Enabling::No, "enable") => {
                let resume = element.attribute("resume");
                let resume = matches!(resume.as_deref(), Some("true" | "1"));
                let max = element.attribute("max").and_then(|max| handled(&max));
                self.enable(resume, max, None, out);
                Ok(())
            }
            (Enabling::No, _) => Err(StreamError::new(StreamCondition::UnsupportedStanzaType)),
            (Enabling::Asked { .. } | Enabling::Done { .. }, _) => {
                self.counting.element(element, out)
            }
        }
    }

    /// Asks for XEP-0198. The answer becomes a part of `success`, if there is one.
    pub(super) fn enable(
        &mut self,
        resume: bool,
        max: Option<u32>,
        success: Option<Box<Success>>,
        out: &mut Vec<Action>,
    ) {
        self.enabling = Enabling::Asked { resume };
        self.success = success;
        out.push(Action::Enable {
            resumable: resume,
            max,
        });
    }

    /// XEP-0198 is enabled in the replicated state.
    pub(super) fn enabled(
        &mut self,
        accepted: u64,
        base: u64,
        resume_seconds: u32,
        out: &mut Vec<Action>,
    ) {
        let Enabling::Asked { resume } = self.enabling else {
            return;
        };
        self.enabling = Enabling::Done { resume };
        let mut enabled = element("enabled").ns(ns::SM);
        if resume {
            enabled = enabled
                .attr("id", self.session.previd())
                .attr("resume", true)
                .attr("max", resume_seconds);
        }
        out.push(match self.success.take() {
            Some(success) => success.bound(&self.name, enabled.empty()),
            None => Action::Write(enabled.empty().into()),
        });
        self.counting.begin(base, accepted, out);
    }
}

/// The number of the ping that a stanza answers. Only clients without XEP-0198 get pings, as
/// XEP-0198 counts every stanza.
fn answered_ping(stanza: &Stanza, domain: &str) -> Option<u64> {
    let to_us = stanza.to.as_ref().is_some_and(|to| to.as_str() == domain);
    if stanza.kind != Kind::Iq || stanza.answerable || !to_us {
        return None;
    }
    Confirmation::ping_number(&stanza.id()?)
}
