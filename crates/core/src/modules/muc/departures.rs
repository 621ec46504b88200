//! How occupants leave a room, and who is told.
//!
//! Occupants who leave together are not told of each other's departure. An occupant whose queue is
//! full is told only of its own. Otherwise a thousand departures would cause a million stanzas at
//! once.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::broadcast::{
    Notice, broadcast_notice, broadcast_presence, sees_own_address, send_final_to_all,
};
use super::deferred_leaves::{DeferredLeave, defer, must_defer};
use super::extension::{RoomEvent, emit, emit_left};
use super::messages::is_forged;
use super::occupant_ids::occupant_id;
use super::owner::destroy_room;
use super::shared_nicks::take_client;
use super::suspension::is_held;
use super::{Occupant, Role, THIS, find_room, shares, stored_history};
use crate::jid::{BareJid, Jid};
use crate::modules::federation;
use crate::modules::presence::MAX_PRESENCE_BYTES;
use crate::router::{Effects, Level, Router, User};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::element;

/// How an occupant leaves a room.
#[derive(Default)]
pub(super) struct Departure {
    pub(super) nick: String,
    /// The client that leaves. `None` if all leave that share the nick.
    pub(super) client: Option<Jid>,
    /// The status code, if it does not leave of its own accord.
    pub(super) code: Option<u16>,
    pub(super) actor: String,
    pub(super) reason: String,
    /// What the occupant itself gets in place of `reason`.
    pub(super) own_reason: Option<String>,
    /// The presence by which it leaves.
    pub(super) said: Option<RoutedStanza>,
    /// Whether the occupant's session is over, so that it need not be told.
    pub(super) over: bool,
}

/// A departure that is still to be told.
struct Gone {
    departure: Departure,
    occupant: Occupant,
    /// Whether other clients keep the nick.
    keeps_nick: bool,
}

/// An address leaves all rooms, because it is not available any more. `said` is the presence that
/// says so; without one, its session is over.
pub(super) fn leave_rooms(cx: &mut Effects<'_>, address: &Jid, said: Option<&RoutedStanza>) {
    let places: Vec<_> = cx
        .state(THIS)
        .places(address)
        .map(|(room, nick)| (room.to_jid(), nick.clone()))
        .collect();
    for (room, nick) in places {
        let departure = Departure {
            nick,
            client: Some(address.clone()),
            said: farewell(said),
            over: said.is_none(),
            ..Departure::default()
        };
        if let Some(room) = room.entity() {
            remove_occupants(cx, room, vec![departure]);
        }
    }
}

/// Addresses leave the rooms that `is_chosen` accepts for them: those of a bridge whose last
/// session is over, or of another server. All clients of a nick must be chosen alike. They are told
/// only if there is a `reason`, also if the policy has just closed their pair. Others do not get
/// the reason, because it would reveal who is at another server.
pub(super) fn leave_rooms_together(
    cx: &mut Effects<'_>,
    (code, reason): (Option<u16>, Option<&str>),
    is_chosen: impl Fn(&Router, &Jid, BareJid<'_>) -> bool,
) {
    let mut leaving: BTreeMap<(&str, &str), (Jid, Vec<Departure>)> = BTreeMap::new();
    let mut told = BTreeSet::new();
    let places = cx.state(THIS).all_places();
    for (address, room, nick) in places.filter(|(address, room, _)| is_chosen(cx, address, *room)) {
        told.extend(reason.map(|_| (room.domain().to_owned(), address.domain().to_owned())));
        let (_, together) = leaving
            .entry((room.domain(), room.local()))
            .or_insert_with(|| (room.to_jid(), Vec::new()));
        together.push(Departure {
            nick: nick.clone(),
            code,
            own_reason: reason.map(str::to_owned),
            over: reason.is_none(),
            ..Departure::default()
        });
    }
    let leaving: Vec<_> = leaving.into_values().collect();

    for (service, remote) in told {
        federation::keep_closing(cx, &service, &remote);
    }
    for (room, together) in leaving {
        if let Some(room) = room.entity() {
            remove_occupants(cx, room, together);
        }
    }
}

/// Removes occupants that had no space for what was said.
pub(super) fn remove_full(cx: &mut Effects<'_>, room: BareJid<'_>, full: Vec<Jid>) {
    if !full.is_empty() {
        let full = overflowed(cx, room, full);
        remove_occupants(cx, room, full);
    }
}

fn overflowed(router: &Router, room: BareJid<'_>, full: Vec<Jid>) -> Vec<Departure> {
    let departure = |address: Jid| {
        Some(Departure {
            nick: router.state(THIS).nick(&address, room)?.to_owned(),
            client: Some(address),
            code: Some(333),
            reason: "too much waits for this occupant".to_owned(),
            ..Departure::default()
        })
    };
    full.into_iter().filter_map(departure).collect()
}

/// Removes occupants, and tells them and all who stay. Whoever has no space for that leaves too.
/// The room ends with its last occupant, unless it is persistent.
pub(super) fn remove_occupants(cx: &mut Effects<'_>, room: BareJid<'_>, leaving: Vec<Departure>) {
    let mut gone = take_occupants(cx, room, leaving);
    while let Some(next) = gone.pop_front() {
        let full = broadcast_leave(cx, room, &next);
        if !next.keeps_nick {
            let Departure {
                nick, code, actor, ..
            } = &next.departure;
            let kicked_by = matches!(code, Some(301 | 307)).then_some(actor.as_str());
            emit(
                cx,
                room,
                RoomEvent::Left {
                    nick,
                    occupant: &next.occupant,
                    kicked_by,
                },
            );
        }
        let full = overflowed(cx, room, full);
        gone.extend(take_occupants(cx, room, full));
    }
    end_if_empty(cx, room);
}

pub(super) fn end_if_empty(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let over = find_room(cx, room).is_some_and(|room| {
        room.occupants.is_empty()
            && !room.traits.pinned
            && (room.locked || !room.settings.persistent)
    });
    if over && !is_held(cx, room) {
        destroy_room(cx, room, element("destroy").empty());
    }
}

/// Tells an occupant that it has left a room, and all others who are in it, now or later. Returns
/// the real addresses of those who have no space for that.
fn broadcast_leave(cx: &mut Effects<'_>, room: BareJid<'_>, gone: &Gone) -> Vec<Jid> {
    let Gone {
        departure,
        occupant,
        keeps_nick,
    } = gone;
    let nick = departure.nick.as_str();
    let from = format!("{room}/{nick}");
    let id = occupant_id(cx, room, occupant.address.bare_str());
    // As in `presence_in_room`, only its token says who an anonymous user is.
    let user = BareJid::of(occupant.address.bare_str()).and_then(|it| cx.account(it));
    let guest = cx.level() >= Level::CONFORMANCE && user.is_some_and(User::is_temporary);
    let forged = |child: &Child<'_>| is_forged(cx, child) || guest && child.name == "identity";
    let presence = match &departure.said {
        Some(said) => said.passed_on(&from, None, &id, forged),
        None => {
            let attributes = [("from", from.as_str()), ("type", "unavailable")];
            RoutedStanza::made(Kind::Presence, &attributes, &id)
        }
    };
    let affiliation = occupant.affiliation(cx, room);
    let notice = Notice {
        role: Role::None,
        presence: &presence,
        actor: &departure.actor,
        reason: &departure.reason,
        codes: departure.code.as_slice(),
        ..Notice::of(nick, occupant, affiliation)
    };
    if !departure.over {
        let sees = find_room(cx, room);
        let sees = sees.is_some_and(|room| room.shows_addresses_to(occupant.role));
        let own = Notice {
            reason: departure.own_reason.as_deref().unwrap_or(notice.reason),
            ..notice
        };
        send_final_to_all(cx, occupant, &own.seen(sees || sees_own_address(cx), true));
    }
    if must_defer(cx) {
        if occupant.shown && !keeps_nick {
            let forms = [false, true].map(|with_address| notice.seen(with_address, false));
            defer(cx, room, nick, DeferredLeave(forms));
        }
        return Vec::new();
    }
    cx.add_work(cx.state(THIS).size_of_room(room));
    match keeps_nick {
        true => broadcast_presence(cx, room, nick),
        false => broadcast_notice(cx, room, &notice),
    }
}

/// Takes those occupants out of a room, without a word, that are still in it.
fn take_occupants(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    leaving: Vec<Departure>,
) -> VecDeque<Gone> {
    let taken = leaving.into_iter().filter_map(|departure| {
        let mut client = None;
        if let Some(address) = &departure.client {
            // A client may be named twice, and must not take the others of its nick along.
            cx.state(THIS).nick(address, room)?;
            client = take_client(cx, room, &departure.nick, address);
        }
        let keeps_nick = client.is_some();
        let occupant = client.or_else(|| take_occupant(cx, room, &departure.nick))?;
        emit_left(cx, room, &departure.nick, &occupant);
        for address in occupant.addresses() {
            stored_history::leave(cx, room, address);
        }
        Some(Gone {
            keeps_nick,
            occupant,
            departure,
        })
    });
    taken.collect()
}

/// Takes an occupant out of a room without a word.
pub(super) fn take_occupant(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
) -> Option<Occupant> {
    let occupant = shares::change_seat(cx, room, nick, |room| room.occupants.remove(nick))??;
    cx.change_state(THIS, |rooms| {
        occupant
            .addresses()
            .for_each(|it| rooms.remove_place(it, room))
    });
    Some(occupant)
}

/// The last presence of an occupant, if it is not longer than an available one may be.
pub(super) fn farewell(said: Option<&RoutedStanza>) -> Option<RoutedStanza> {
    said.filter(|said| said.bytes.len() <= MAX_PRESENCE_BYTES)
        .cloned()
}
