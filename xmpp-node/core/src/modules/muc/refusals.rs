//! The errors by which a room refuses a stanza.

use std::borrow::Cow;

use super::join::creation_obstacle;
use super::{RoomRequest, destroyed_rooms, find_room};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid, percent_encoded, resourceprep};
use crate::module::{Fact, Outcome};
use crate::modules::federation;
use crate::ns;
use crate::router::{Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

pub(super) const UNREADABLE: &str = "Other servers cannot read this nick. Use letters of one direction of writing, and no newer script or emoji";

/// The error for a stanza to the rooms.
pub(super) fn refuse(
    stanza: &RoutedStanza,
    condition: StanzaCondition,
    text: Option<&str>,
) -> Outcome {
    match stanza.error_reply(condition, text) {
        Some(error) if stanza.kind == Kind::Presence => bounce(error),
        _ => Outcome::Error(condition),
    }
}

/// The error for a stanza to a room that has a tombstone. An owner of all rooms may create the room
/// again.
pub(super) fn refuse_if_destroyed(router: &Router, request: &RoomRequest<'_>) -> Option<Outcome> {
    let tombstone = destroyed_rooms::tombstone(router, request.room)?;
    if request.owns_all(router)
        || router.holds(Fact::Conferences(request.room.domain()))
        || request.stanza.stanza_type().as_deref() == Some("unavailable")
    {
        return None;
    }
    let venue = tombstone.venue.as_ref().and_then(Jid::entity);
    let uri = venue.map(|it| format!("xmpp:{}@{}?join", percent_encoded(it.local()), it.domain()));
    let text = "This room was destroyed. To create a new room, choose another name";
    let error = request.stanza.gone_reply(&uri.unwrap_or_default(), text);
    error.map(bounce)
}

fn bounce(error: RoutedStanza) -> Outcome {
    Outcome::Bounce(match error.kind {
        // By this element, clients know an error of a room (XEP-0045, 7.2.5).
        Kind::Presence => error.with(None, &element("x").ns(ns::MUC).empty()),
        Kind::Message | Kind::Iq => error,
    })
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
    if router.level() < Level::ROOM_ERROR_DETAILS || request.stanza.kind != Kind::Presence {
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
        (StanzaCondition::NotAcceptable, _)
            if request
                .nick
                .is_some_and(|it| readable(router, request.room, it).is_none()) =>
        {
            Some(UNREADABLE)
        }
        (StanzaCondition::NotAcceptable, None) => creation_obstacle(router, request),
        _ => None,
    }
}

/// Whether a nick is refused because nobody could read it (XEP-0045, 17.1). Normalisation has made
/// U+0020 of all other spaces, and has refused what is invisible, except for the blank of Braille.
pub(super) fn is_blank(router: &Router, nick: &str) -> bool {
    router.level() >= Level::BLANK_NICK_CHECK
        && nick.chars().all(|it| matches!(it, ' ' | '\u{2800}'))
}

/// The nick that somebody gets who asks for this one; `None` if the room refuses it.
///
/// Most servers follow RFC 6122. They refuse what an occupant says whose nick that standard does
/// not allow, and take two nicks that it maps to one for the same occupant. So the rooms of an open
/// service have only nicks that it leaves as they are.
pub(super) fn readable<'a>(
    router: &Router,
    room: BareJid<'_>,
    nick: &'a str,
) -> Option<Cow<'a, str>> {
    let is_open = || federation::policy(router, room.domain()).is_some();
    match router.level() >= Level::OPEN_ROOM_NICKS && !nick.is_ascii() && is_open() {
        true => resourceprep(nick).filter(|it| !is_blank(router, it)),
        false => Some(Cow::Borrowed(nick)),
    }
}
