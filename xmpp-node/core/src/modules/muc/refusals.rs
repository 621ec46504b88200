//! The errors by which a room refuses a stanza.

use super::{RoomRequest, find_room};
use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::ns;
use crate::router::{Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The error for a stanza to the rooms.
pub(super) fn refuse(
    stanza: &RoutedStanza,
    condition: StanzaCondition,
    text: Option<&str>,
) -> Outcome {
    match stanza.error_reply(condition, text) {
        // By this element, clients know an error of a room (XEP-0045, 7.2.5).
        Some(error) if stanza.kind == Kind::Presence => {
            Outcome::Bounce(error.with(None, &element("x").ns(ns::MUC).empty()))
        }
        _ => Outcome::Error(condition),
    }
}

/// The error for a stanza that the node of its sender has found invalid.
pub(super) fn reject(stanza: &RoutedStanza, condition: StanzaCondition) -> Outcome {
    let text = "This nick is too long, or has characters that RFC 7622 does not allow";
    refuse(
        stanza,
        condition,
        (condition == StanzaCondition::JidMalformed).then_some(text),
    )
}

/// What a room says beside the condition when it does not let somebody in.
pub(super) fn refusal_text(
    router: &Router,
    request: &RoomRequest<'_>,
    condition: StanzaCondition,
) -> Option<&'static str> {
    if router.level().is_legacy() || request.stanza.kind != Kind::Presence {
        return None;
    }
    match (condition, find_room(router, request.room)) {
        // Only after this very text does lib-jitsi-meet ask its focus again to create the room.
        (StanzaCondition::NotAllowed, None) => Some("Room creation is restricted"),
        (StanzaCondition::ItemNotFound, Some(room)) if room.locked => Some(
            "This room is new, and locked until its owner has configured it. Try again in a minute",
        ),
        (StanzaCondition::NotAcceptable, _)
            if request.nick.is_some_and(|it| is_blank(router, it)) =>
        {
            Some("A nick must have a visible character")
        }
        _ => None,
    }
}

/// Whether a nick is refused because nobody could read it (XEP-0045, 17.1). Normalisation has made U+0020 of all other
/// spaces, and has refused what is invisible, except for the blank of Braille.
pub(super) fn is_blank(router: &Router, nick: &str) -> bool {
    router.level() >= Level::V0_3 && nick.chars().all(|it| matches!(it, ' ' | '\u{2800}'))
}
