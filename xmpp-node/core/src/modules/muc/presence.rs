//! Presences to a room: occupants leave, and change their presence or nick (XEP-0045, 7.6, 7.7 and 7.14).

use super::departed::tell_departed;
use super::departures::{Departure, farewell, remove_full, remove_occupants, take_occupant};
use super::entering::{codes_of_entry, enter, introduce, own_occupant, vacate};
use super::errors::error_to_room;
use super::guards::has_guards;
use super::history::Wanted;
use super::messages::is_forged;
use super::refusals::is_blank;
use super::room::Introduction;
use super::shared_nicks::{put_client, shares_nick, take_client};
use super::telling::{
    Notice, occupant_id, put_occupant, tell_finally, tell_notice, tell_occupant, tell_presence,
};
use super::{Affiliation, Occupant, THIS, Visit, change_room, may_replace};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Outcome;
use crate::modules::presence::PRESENCE_BYTES;
use crate::ns;
use crate::router::{Checksummed, Effects, Level, Router};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;
use crate::xml::Xml;

/// Whether only the server may write this child of a stanza. A `stanza-id` comes from the room, or from the account of the
/// recipient (XEP-0359, 3).
pub(super) fn is_ours(router: &Router, child: &Child<'_>) -> bool {
    match child.namespace() {
        Some(ns::STANZA_ID) => child.name == "stanza-id" || router.level() < Level::CONFORMANCE,
        namespace => matches!(namespace, Some(ns::MUC | ns::MUC_USER | ns::OCCUPANT_ID)),
    }
}

/// Handles a presence that is sent to a room.
pub(super) fn presence_to_room(
    cx: &mut Effects<'_>,
    visit: &Visit<'_>,
) -> Result<Outcome, StanzaCondition> {
    if let Some(nick) = visit.nick {
        tell_departed(cx, visit.room, nick);
    }
    let present = cx
        .state(THIS)
        .nick(&visit.from, visit.room)
        .map(str::to_owned);
    match (visit.stanza.stanza_type().as_deref(), present) {
        (Some("unavailable"), Some(nick)) => {
            let departure = Departure {
                nick,
                client: Some(visit.from.clone()),
                said: farewell(Some(visit.stanza)),
                ..Departure::default()
            };
            remove_occupants(cx, visit.room, vec![departure]);
            Ok(Outcome::Handled)
        }
        (Some("unavailable"), None) => Ok(Outcome::Discarded),
        (Some("error"), _) => error_to_room(cx, visit),
        (Some(_), _) => Err(StanzaCondition::ServiceUnavailable),
        (None, present) => {
            let nick = visit.nick.ok_or(StanzaCondition::JidMalformed)?;
            let is_new = present.as_deref() != Some(nick);
            if visit.stanza.bytes.len() > PRESENCE_BYTES || is_new && is_blank(cx, nick) {
                return Err(StanzaCondition::NotAcceptable);
            }
            match present {
                None => enter(cx, visit, nick)?,
                Some(same) if same == nick => update(cx, visit, nick)?,
                // The client does not know that it is in the room, under another nick.
                Some(old) if has_guards(cx) && visit.stanza.has_child("x", ns::MUC) => {
                    let numbered =
                        own_occupant(cx, visit, nick).is_some() && !shares_nick(cx, visit, nick);
                    if !numbered {
                        rename(cx, visit, &old, nick)?;
                    }
                    update(cx, visit, if numbered { &old } else { nick })?;
                }
                Some(old) => rename(cx, visit, &old, nick)?,
            }
            Ok(Outcome::Handled)
        }
    }
}

/// The presence of an occupant as the room keeps it.
pub(super) fn presence_in_room(
    router: &Router,
    visit: &Visit<'_>,
    nick: &str,
) -> Checksummed<Routed> {
    let from = format!("{}/{nick}", visit.room);
    let id = occupant_id(router, visit.room, visit.bare());
    let visitor = BareJid::of(visit.bare()).and_then(|it| router.account(it));
    let visitor = visitor.and_then(|user| user.temporary.as_ref());
    let identity = Xml::checked(visitor.map_or("", |it| &it.identity));
    // Nobody may say that it is somebody else, or somebody at all if its token does not. Jitsi's clients read the last
    // element of this name, whatever its namespace.
    let ours = |child: &Child<'_>| {
        is_forged(router, child) || visitor.is_some() && child.name == "identity"
    };
    visit
        .stanza
        .passed_on(&from, None, &(id + identity), ours)
        .into()
}

fn update(cx: &mut Effects<'_>, visit: &Visit<'_>, nick: &str) -> Result<(), StanzaCondition> {
    let presence = presence_in_room(cx, visit, nick);
    let room = cx.state(THIS).get(visit.room);
    let old = room.and_then(|room| room.occupants.get(nick));
    let old = old.map_or(0, |occupant| occupant.presence.bytes.len());
    may_replace(cx, old as u64, presence.bytes.len() as u64)?;
    let change = |occupant: &mut Occupant| occupant.update(visit, presence);
    change_occupant(cx, visit.room, nick, change);
    let mut children = visit.stanza.children();
    match children.find(|child| child.is("x", ns::MUC)) {
        // The client does not know that it is in the room, so it must learn everything.
        Some(x) => {
            let wanted = Wanted::read(&x, cx.now());
            let codes = has_guards(cx).then(|| codes_of_entry(cx, visit, nick, false));
            introduce(cx, visit.room, nick, &codes.unwrap_or_default(), &wanted);
        }
        None => tell_occupant(cx, visit.room, nick, ("", "")),
    }
    Ok(())
}

fn rename(
    cx: &mut Effects<'_>,
    visit: &Visit<'_>,
    old: &str,
    new: &str,
) -> Result<(), StanzaCondition> {
    vacate(cx, visit, new);
    let found = cx.state(THIS).get(visit.room);
    let shares = shares_nick(cx, visit, new);
    let taken = !shares
        && found.is_some_and(|room| {
            room.occupants.contains_key(new) || room.keeps_nick_from(new, visit.bare())
        });
    let occupant = found.and_then(|room| room.occupants.get(old));
    let Some((room, occupant)) = found.zip(occupant).filter(|_| !taken) else {
        return Err(StanzaCondition::Conflict);
    };
    // The old nick stays with the other clients that share it.
    let stays = !occupant.others.is_empty();
    let affiliation = cx.state(THIS).affiliation(visit.room, visit.bare());
    if stays && !shares && !room.has_place_for(affiliation) {
        return Err(StanzaCondition::ServiceUnavailable);
    }
    let with_address = room.shows_addresses_to(occupant.role);
    let mut occupant = occupant.only(&visit.from);
    let presence = presence_in_room(cx, visit, new);
    let sizes = [&occupant.presence, &presence].map(|it| it.bytes.len() as u64);
    may_replace(cx, sizes[0], sizes[1])?;
    let from = format!("{}/{old}", visit.room);
    let attributes = [("from", from.as_str()), ("type", "unavailable")];
    let id = occupant_id(cx, visit.room, visit.bare());
    let gone = Routed::made(Kind::Presence, &attributes, &id);
    let notice = Notice {
        presence: &gone,
        new_nick: Some(new),
        codes: &[303],
        ..Notice::of(old, &occupant, affiliation)
    };
    let mut full = Vec::new();
    if stays {
        tell_finally(cx, &occupant, &notice.seen(with_address, true));
        take_client(cx, visit.room, old, &visit.from);
    } else {
        full = tell_notice(cx, visit.room, &notice);
        take_occupant(cx, visit.room, old);
    }
    if shares {
        put_client(cx, visit, new);
    } else {
        occupant.presence = presence;
        occupant.introduction = introduction(cx, affiliation);
        put_occupant(cx, visit.room, new, occupant);
    }
    full.extend(tell_presence(cx, visit.room, new));
    if stays {
        full.extend(tell_presence(cx, visit.room, old));
    }
    remove_full(cx, visit.room, full);
    Ok(())
}

/// Changes an occupant, of which newcomers are told something else from now on.
pub(super) fn change_occupant(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    change: impl FnOnce(&mut Occupant),
) {
    let found = cx.state(THIS).get(room);
    let Some(occupant) = found.and_then(|room| room.occupants.get(nick)) else {
        return;
    };
    let affiliation = cx
        .state(THIS)
        .affiliation(room, occupant.address.bare_str());
    let introduction = introduction(cx, affiliation);
    change_room(cx, room, |room| {
        if let Some(mut occupant) = room.occupants.remove(nick) {
            change(&mut occupant);
            occupant.introduction = introduction;
            room.occupants.insert(nick, occupant);
        }
    });
}

/// What newcomers will be told of an occupant, with places in the log of its own.
pub(super) fn introduction(cx: &mut Effects<'_>, affiliation: Affiliation) -> Introduction {
    Introduction::new(cx.reserve(2), affiliation)
}
