//! The errors by which a room refuses a stanza.

use std::borrow::Cow;

use super::join::creation_obstacle;
use super::{RoomRequest, destroyed_rooms, find_room};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid, percent_encoded, resourceprep};
use crate::module::{Fact, Outcome};
use crate::modules::federation;
use crate::ns;
use crate::router::{Effects, Level, Router};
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

/// The error for a request that a room has not fulfilled.
pub(super) fn refuse_request(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
    condition: StanzaCondition,
) -> Outcome {
    if let Some(text) = why_unsaid(cx, request, condition) {
        return Outcome::Explained(condition, text);
    }

    let text = cx.error_text(condition, refusal_text(cx, request, condition));
    if !can_pass(cx, request, condition) {
        return refuse(request.stanza, condition, text.as_deref());
    }

    let error = cx.level().temporary_error(condition);
    let reply = request.stanza.error_reply(error, text.as_deref());
    reply.map_or(Outcome::Error(condition), bounce)
}

/// Whether a room refuses only because it is full (XEP-0045, 7.2.9), or is still locked (7.2.10).
/// Apps ask for its features before they join, and treat an error for that like one for the join.
fn can_pass(router: &Router, request: &RoomRequest<'_>, condition: StanzaCondition) -> bool {
    let stanza = request.stanza;
    let asks_for_seat = stanza.kind == Kind::Presence && stanza.stanza_type().is_none();
    let asks_for_features = || {
        stanza.kind == Kind::Iq
            && request.nick.is_none()
            && stanza.payload().and_then(|it| it.1).as_deref() == Some(ns::DISCO_INFO)
    };

    match condition {
        StanzaCondition::ServiceUnavailable => asks_for_seat,
        StanzaCondition::ItemNotFound => {
            find_room(router, request.room).is_some_and(|it| it.locked)
                && request.own_nick(router).is_none()
                && (asks_for_seat || asks_for_features())
        }
        _ => false,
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

/// Why a room does not pass a message on to its occupants.
fn why_unsaid(
    router: &Router,
    request: &RoomRequest<'_>,
    condition: StanzaCondition,
) -> Option<&'static str> {
    let is_to_all = request.stanza.stanza_type().as_deref() == Some("groupchat");
    let is_forbidden = is_to_all && condition == StanzaCondition::Forbidden;
    if !is_forbidden || router.level() < Level::VISITOR_RETRACTIONS {
        return None;
    }

    let has_subject = request.stanza.has_plain_child("subject");
    super::silence(router, &request.from, request.room, request.stanza)
        .or_else(|| has_subject.then_some("Only moderators can change the subject of this room"))
}

/// What a room says beside the condition when it does not let somebody in.
fn refusal_text(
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
