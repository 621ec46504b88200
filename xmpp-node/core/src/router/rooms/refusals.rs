//! The errors by which a room refuses a stanza.

use super::Visit;
use crate::error::StanzaCondition;
use crate::ns;
use crate::router::{Context, Level, Router, SessionId};
use crate::stanza::{Kind, Routed};

impl Router {
    /// Answers a stanza to the rooms by an error.
    pub(super) fn refuse_for_room(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        (condition, text): (StanzaCondition, Option<&str>),
        context: &mut Context<'_>,
    ) {
        match (stanza.kind, stanza.error_reply(condition, text)) {
            // By this element, clients know an error of a room (XEP-0045, 7.2.5).
            (Kind::Presence, Some(error)) => {
                let x = format!("<x xmlns='{}'/>", ns::MUC);
                self.ledger.bounced += 1;
                self.reply(sender, error.with(None, &x), context);
            }
            _ => self.bounce(sender, stanza, condition, context),
        }
    }

    /// The same for a stanza that the node of its sender has found invalid.
    pub(in crate::router) fn reject_for_room(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        condition: StanzaCondition,
        context: &mut Context<'_>,
    ) {
        let text = (condition == StanzaCondition::JidMalformed)
            .then_some("This nick is too long, or has characters that RFC 7622 does not allow");
        self.refuse_for_room(sender, stanza, (condition, text), context);
    }

    /// What a room says beside the condition when it does not let somebody in.
    pub(super) fn refusal_text(
        &self,
        visit: &Visit<'_>,
        condition: StanzaCondition,
    ) -> Option<&'static str> {
        if self.level < Level::INTEROP || visit.stanza.kind != Kind::Presence {
            return None;
        }
        match (condition, self.room(visit.room)) {
            // Only after this very text does lib-jitsi-meet ask its focus again to create the room.
            (StanzaCondition::NotAllowed, None) => Some("Room creation is restricted"),
            (StanzaCondition::ItemNotFound, Some(room)) if room.locked => Some(
                "This room is new, and locked until its owner has configured it. Try again in a minute",
            ),
            (StanzaCondition::NotAcceptable, _)
                if visit.nick.is_some_and(|it| self.is_blank(it)) =>
            {
                Some("A nick must have a visible character")
            }
            _ => None,
        }
    }

    /// Whether a nick is refused because nobody could read it (XEP-0045, 17.1). Normalisation has made U+0020 of all other
    /// spaces, and has refused what is invisible, except for the blank of Braille.
    pub(super) fn is_blank(&self, nick: &str) -> bool {
        self.level >= Level::INTEROP && nick.chars().all(|it| matches!(it, ' ' | '\u{2800}'))
    }
}
