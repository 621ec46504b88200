//! Errors with which occupants answer messages and presences.
//!
//! An occupant at a bridge stays in its rooms when the bridge restarts. If the bridge no longer
//! knows that address, it answers with a delivery error, and the occupant is removed (XEP-0045,
//! "Ghost Users"). From [`Level::GHOST_CLIENTS`] on, so is a client that answers like that, or by
//! an error without a condition. Other errors to a nick reach that occupant like a private message.
//!
//! A remote server answers `service-unavailable` for a client that it does not know (RFC 6121,
//! 8.5.3.2.1), so that removes a remote occupant too.

use super::departures::{Departure, remove_occupants};
use super::messages::pass_on;
use super::remote::is_remote;
use super::{RoomRequest, find_occupant};
use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::router::{Effects, Level};
use crate::stanza::Kind;
use crate::tag::Child;

/// The conditions that say that nobody is at an address.
const UNDELIVERED: [&str; 6] = [
    "gone",
    "item-not-found",
    "recipient-unavailable",
    "redirect",
    "remote-server-not-found",
    "remote-server-timeout",
];

/// Handles a message or presence of the type `error`.
pub(super) fn handle_error(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let own = request.own_nick(cx);
    let Some(own) = own.filter(|_| cx.level() >= Level::CONFORMANCE) else {
        return Ok(Outcome::Discarded);
    };
    let occupant = find_occupant(cx, request.room, own);
    let errors = request.stanza.children().filter(|it| it.name == "error");
    let mut conditions = errors.flat_map(|error| error.children());
    let is_remote = is_remote(cx, &request.from);
    let is_undelivered = |it: Child<'_>| {
        UNDELIVERED.contains(&it.name) || is_remote && it.name == "service-unavailable"
    };
    let at_bridge = !is_remote && occupant.is_some_and(|it| it.session.is_none());
    let is_ghost = if cx.level() < Level::GHOST_CLIENTS {
        at_bridge && conditions.any(is_undelivered)
    } else {
        conditions
            .clone()
            .all(|it| it.name == "undefined-condition")
            || conditions.any(is_undelivered)
    };
    if is_ghost {
        let departure = Departure {
            nick: own.to_owned(),
            client: Some(request.from.clone()),
            code: Some(333),
            over: at_bridge,
            ..Departure::default()
        };
        remove_occupants(cx, request.room, vec![departure]);
        return Ok(Outcome::Handled);
    }
    match (request.stanza.kind, request.nick) {
        (Kind::Message, Some(nick)) => pass_on(cx, request, nick),
        _ => Ok(Outcome::Discarded),
    }
}
