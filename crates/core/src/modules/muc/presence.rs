//! Presences to a room: occupants leave, and change their presence or nick (XEP-0045, 7.6, 7.7 and
//! 7.14).

use super::broadcast::{
    Notice, broadcast_notice, broadcast_occupant, broadcast_presence, put_occupant,
    sees_own_address, send_final_to_all,
};
use super::deferred_leaves::broadcast_deferred_leave;
use super::departures::{Departure, farewell, remove_full, remove_occupants, take_occupant};
use super::errors::handle_error;
use super::guards::has_guards;
use super::history::HistoryRequest;
use super::join::{introduce, join, join_codes, own_occupant, vacate};
use super::messages::is_forged;
use super::occupant_ids::occupant_id;
use super::refusals::{is_blank, readable};
use super::room::Introduction;
use super::shared_nicks::{put_client, shares_nick, take_client};
use super::shares;
use super::{Affiliation, Occupant, RoomRequest, find_room};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Fact, Outcome};
use crate::modules::presence::MAX_PRESENCE_BYTES;
use crate::ns;
use crate::router::{AnonymousUser, Checksummed, Effects, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::Xml;

/// Whether only the server may write this child of a stanza. A `stanza-id` comes from the room, or
/// from the account of the recipient (XEP-0359, 3).
pub(super) fn is_ours(router: &Router, child: &Child<'_>) -> bool {
    match child.namespace() {
        Some(ns::STANZA_ID) => child.name == "stanza-id" || router.level() < Level::CONFORMANCE,
        namespace => matches!(namespace, Some(ns::MUC | ns::MUC_USER | ns::OCCUPANT_ID)),
    }
}

/// Handles a presence that is sent to a room.
pub(super) fn handle_presence(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    if let Some(nick) = request.nick {
        broadcast_deferred_leave(cx, request.room, nick);
    }
    let present = request.own_nick(cx).map(str::to_owned);
    match (request.stanza.stanza_type().as_deref(), present) {
        (Some("unavailable"), Some(nick)) => {
            let departure = Departure {
                nick,
                client: Some(request.from.clone()),
                said: farewell(Some(request.stanza)),
                ..Departure::default()
            };
            remove_occupants(cx, request.room, vec![departure]);
            Ok(Outcome::Handled)
        }
        (Some("unavailable"), None) => Ok(Outcome::Discarded),
        (Some("error"), _) => handle_error(cx, request),
        (Some(_), _) => Err(StanzaCondition::ServiceUnavailable),
        (None, present) => {
            let nick = request.nick.ok_or(StanzaCondition::JidMalformed)?;
            // An occupant keeps a nick from before the service was opened.
            let nick = match present.as_deref() == Some(nick) {
                true => nick.into(),
                false => readable(cx, request.room, nick).ok_or(StanzaCondition::NotAcceptable)?,
            };
            let nick = &*nick;

            let is_new = present.as_deref() != Some(nick);
            if request.stanza.bytes.len() > MAX_PRESENCE_BYTES || is_new && is_blank(cx, nick) {
                return Err(StanzaCondition::NotAcceptable);
            }
            match present {
                None => join(cx, request, nick)?,
                Some(same) if same == nick => update(cx, request, nick)?,
                // The client does not know that it is in the room, under another nick.
                Some(old) if has_guards(cx) && request.stanza.has_child("x", ns::MUC) => {
                    let numbered = own_occupant(cx, request, nick).is_some()
                        && !shares_nick(cx, request, nick);
                    if !numbered {
                        rename(cx, request, &old, nick)?;
                    }
                    update(cx, request, if numbered { &old } else { nick })?;
                }
                Some(old) => rename(cx, request, &old, nick)?,
            }
            Ok(Outcome::Handled)
        }
    }
}

/// The presence of an occupant as the room keeps it.
pub(super) fn presence_in_room(
    router: &Router,
    request: &RoomRequest<'_>,
    nick: &str,
) -> Checksummed<RoutedStanza> {
    let from = format!("{}/{nick}", request.room);
    let id = occupant_id(router, request.room, request.bare());
    let visitor = BareJid::of(request.bare()).and_then(|it| router.account(it));
    let visitor = visitor.and_then(|user| user.temporary.as_ref());
    let shown = visitor.filter(|it| shows_claims(router, request.room, it));
    let identity = Xml::checked(shown.map_or("", |it| &it.identity));
    // Nobody may say that it is somebody else, or somebody at all if its token does not. Jitsi's
    // clients read the last element of this name, whatever its namespace.
    let ours = |child: &Child<'_>| {
        is_forged(router, child) || visitor.is_some() && child.name == "identity"
    };
    let presence = request
        .stanza
        .passed_on(&from, None, &(id + identity), ours);
    presence.into_kept().into()
}

/// Jitsi decides for its conferences. Elsewhere, the domain that has verified the token does.
fn shows_claims(router: &Router, room: BareJid<'_>, guest: &AnonymousUser) -> bool {
    match router.is_conference_service(room.domain()) {
        true => !router.holds(Fact::HidesClaims(room.domain())),
        false => router.level() < Level::CHOSEN_DISCLOSURES || guest.has_public_identity(),
    }
}

fn update(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    nick: &str,
) -> Result<(), StanzaCondition> {
    let presence = presence_in_room(cx, request, nick);
    let room = find_room(cx, request.room);
    let old = room.and_then(|room| room.occupants.get(nick));
    let old = old.map_or(0, |occupant| occupant.presence.bytes.len());
    if presence.bytes.len() > old {
        shares::claim_seat(cx, request)?;
    }
    let change = |occupant: &mut Occupant| occupant.update(request, presence);
    change_occupant(cx, request.room, nick, change);
    let mut children = request.stanza.children();
    match children.find(|child| child.is("x", ns::MUC)) {
        // The client does not know that it is in the room, so it must learn everything.
        Some(x) => {
            let wanted = HistoryRequest::read(&x, cx, request.room);
            let codes = has_guards(cx).then(|| join_codes(cx, request, nick, false));
            introduce(cx, request.room, nick, &codes.unwrap_or_default(), &wanted);
        }
        None => broadcast_occupant(cx, request.room, nick, ("", "")),
    }
    Ok(())
}

fn rename(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    old: &str,
    new: &str,
) -> Result<(), StanzaCondition> {
    vacate(cx, request, new);
    let found = find_room(cx, request.room);
    let shares = shares_nick(cx, request, new);
    let taken = !shares
        && found.is_some_and(|room| {
            room.occupants.contains_key(new) || room.keeps_nick_from(new, request.bare())
        });
    let occupant = found.and_then(|room| room.occupants.get(old));
    let Some((room, occupant)) = found.zip(occupant).filter(|_| !taken) else {
        return Err(StanzaCondition::Conflict);
    };
    // The old nick stays with the other clients that share it.
    let stays = !occupant.others.is_empty();
    let affiliation = request.affiliation(cx);
    if stays && !shares && !room.has_place_for(affiliation) {
        return Err(StanzaCondition::ServiceUnavailable);
    }
    let with_address = room.shows_addresses_to(occupant.role) || sees_own_address(cx);
    let mut occupant = occupant.only(&request.from);
    let presence = presence_in_room(cx, request, new);
    if presence.bytes.len() > occupant.presence.bytes.len() {
        shares::claim_seat(cx, request)?;
    }
    let from = format!("{}/{old}", request.room);
    let attributes = [("from", from.as_str()), ("type", "unavailable")];
    let id = occupant_id(cx, request.room, request.bare());
    let gone = RoutedStanza::made(Kind::Presence, &attributes, &id);
    let notice = Notice {
        presence: &gone,
        new_nick: Some(new),
        codes: &[303],
        ..Notice::of(old, &occupant, affiliation)
    };
    let mut full = Vec::new();
    if stays {
        send_final_to_all(cx, &occupant, &notice.seen(with_address, true));
        take_client(cx, request.room, old, &request.from);
    } else {
        full = broadcast_notice(cx, request.room, &notice);
        take_occupant(cx, request.room, old);
    }
    if shares {
        put_client(cx, request, new);
    } else {
        occupant.presence = presence;
        occupant.introduction = introduction(cx, affiliation);
        put_occupant(cx, request.room, new, occupant);
    }
    full.extend(broadcast_presence(cx, request.room, new));
    if stays {
        full.extend(broadcast_presence(cx, request.room, old));
    }
    remove_full(cx, request.room, full);
    Ok(())
}

/// Changes an occupant, of which newcomers are told something else from now on.
pub(super) fn change_occupant(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    change: impl FnOnce(&mut Occupant),
) {
    let found = find_room(cx, room);
    let Some(occupant) = found.and_then(|room| room.occupants.get(nick)) else {
        return;
    };
    let affiliation = occupant.affiliation(cx, room);
    let introduction = introduction(cx, affiliation);
    shares::change_seat(cx, room, nick, |room| {
        if let Some(mut occupant) = room.occupants.remove(nick) {
            change(&mut occupant);
            occupant.introduction = introduction;
            room.occupants.insert(nick, occupant);
        }
    });
}

/// What newcomers will be told of an occupant, with positions in the log of its own.
pub(super) fn introduction(cx: &mut Effects<'_>, affiliation: Affiliation) -> Introduction {
    Introduction::new(cx.reserve(2), affiliation)
}
