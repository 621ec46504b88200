//! Breakout rooms. A moderator reserves one, and it exists while the focus or anybody else is in
//! it. It has the affiliations of its conference, which stays meanwhile, also if it is empty.

use std::collections::BTreeMap;

use super::listing::{announce, update};
use super::notice::notice;
use super::rules::rules;
use super::site::Service;
use super::state::{change_participant_state, check_budget, participant_state, uuid};
use super::{REFUSED, Request, Site, THIS, change, conference, join, main_room, rooms};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::muc::{self, Admission, Affiliation, Occupant, Traits};
use crate::router::{Effects, Router, SessionId};

pub(super) const RENAME: &str = "http://jitsi.org/protocol/breakout_rooms#rename";
const MOVE: &str = "features/breakout-rooms/move-to-room";
/// The most breakout rooms of a conference, and the most bytes of a name.
const MAX_ROOMS: usize = 200;
const MAX_NAME_BYTES: usize = 256;
/// How long a conference with breakout rooms outlasts its last participant.
const BREAKOUT_GRACE_MS: u64 = 5_000;
/// How long a conference whose lobby the server has opened outlasts its last participant.
const LOBBY_GRACE_MS: u64 = 60_000;
/// The stanzas after which one tick leaves the other conferences to the next.
const BATCH_SIZE: usize = 4096;

pub(super) fn command(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    let site = request.site;
    let command = request.child("breakout_rooms")?;
    let main = main_room(cx, request.moderator(cx, None)?.room()?);
    let main = main.entity().ok_or(REFUSED)?;
    let name = command
        .value("subject")
        .filter(|it| it.len() <= MAX_NAME_BYTES)
        .ok_or(REFUSED);
    let is_ours =
        |jid: &Jid| conference(cx, main).is_some_and(|it| it.breakouts.contains_key(jid.as_str()));
    let jid = |attribute| muc::bare_address(&command.value(attribute)?);
    let named = jid("breakoutRoomJid").filter(is_ours);
    let named = named.as_ref().and_then(Jid::entity).ok_or(REFUSED);
    match command.value("type").as_deref() {
        Some("features/breakout-rooms/add") => add(cx, site, main, &name?)?,
        Some("features/breakout-rooms/rename") => {
            let room = named?;
            let name = name?;
            change(cx, main, |it| {
                it.breakouts.insert(room.as_str(), name.to_string())
            });
            muc::set_subject(cx, room, &name);
        }
        Some("features/breakout-rooms/remove") => {
            let room = named?;
            rooms::destroy(cx, room, Some(main), "Breakout room removed.");
            change(cx, main, |it| it.breakouts.remove(room.as_str()));
            cx.change_state(THIS, |all| all.parents.remove(room.as_str()));
        }
        Some(MOVE) => {
            let venue = jid("roomJid")
                .filter(|it| it.as_str() == main.as_str() || is_ours(it))
                .ok_or(REFUSED)?;
            let person = command
                .value("participantJid")
                .and_then(|it| Jid::from_normalized(&it).ok())
                .ok_or(REFUSED)?;
            let is_here = |room: BareJid<'_>| {
                conference(cx, room).is_some() && main_room(cx, room).as_str() == main.as_str()
            };
            muc::places(cx, &person)
                .find(|(room, _)| is_here(*room))
                .ok_or(REFUSED)?;
            let order = notice(
                site,
                Service::Breakout,
                None,
                BTreeMap::from([("event", MOVE), ("roomJid", venue.as_str())]),
            );
            cx.send_to(&person, &order.with(Some(person.as_str()), ""));
            return Ok(());
        }
        _ => return Err(REFUSED),
    }
    announce(cx, main);
    settle(cx, site, main);
    Ok(())
}

fn add(
    cx: &mut Effects<'_>,
    site: &Site,
    main: BareJid<'_>,
    name: &str,
) -> Result<(), StanzaCondition> {
    check_budget(cx, main, 0)?;
    if conference(cx, main).is_none_or(|it| it.breakouts.len() >= MAX_ROOMS) {
        return Err(cx.exceeds("The conference has the maximum number of breakout rooms"));
    }
    let room = format!("{}@{}", uuid(cx, site), site.breakout_rooms());
    cx.change_state(THIS, |all| all.parents.insert(&room, main.to_jid()));
    change(cx, main, |it| {
        it.head.room_counter = it.head.room_counter.saturating_add(1);
        it.breakouts.insert(&room, name.to_owned());
    });
    Ok(())
}

/// Forgets the breakout rooms of all conferences, when their service has ended.
pub(super) fn remove_all(cx: &mut Effects<'_>) {
    let all = cx
        .state(THIS)
        .iter()
        .filter(|(_, it)| !it.breakouts.is_empty())
        .map(|(main, _)| main.to_jid());
    for main in all.collect::<Vec<_>>().iter().filter_map(Jid::entity) {
        let rooms = change(cx, main, |it| std::mem::take(&mut it.breakouts)).unwrap_or_default();
        cx.change_state(THIS, |all| {
            rooms.keys().for_each(|it| drop(all.parents.remove(it)))
        });
        announce(cx, main);
    }
}

/// Creates a reserved room for the focus, and lets it in.
pub(super) fn create(cx: &mut Effects<'_>, request: &Request<'_>, room: BareJid<'_>) -> Outcome {
    let main = main_room(cx, room);
    let Some(name) = main
        .entity()
        .and_then(|it| conference(cx, it)?.breakouts.get(room.as_str()).cloned())
    else {
        return join::missing().answer(request.stanza);
    };
    if let Err(condition) = muc::create(
        cx,
        room,
        Traits {
            parent: Some(main),
            isolated: false,
            pinned: true,
        },
    ) {
        return Outcome::Error(condition);
    }
    muc::set_subject(cx, room, &name);
    let outcome = muc::route(cx, request.sender, request.stanza, Admission::default());
    muc::set_pinned(cx, room, false);
    outcome
}

/// Whether the sender has been in the conference, and could enter it again. The focus checks no
/// log-in for breakout rooms.
pub(super) fn may_enter(router: &Router, request: &Request<'_>, main: BareJid<'_>) -> bool {
    let seat = participant_state(router, request.sender).and_then(|it| it.seat.as_ref());
    let has_attended = seat
        .zip(conference(router, main))
        .is_some_and(|((_, nick), it)| it.attendees.get(nick) == Some(&request.sender));
    let is_open = muc::find_room(router, main).is_some_and(|it| !it.settings.members_only);
    has_attended
        && (is_open
            || muc::affiliation_of(router, main, request.from.bare_str()) >= Affiliation::Member)
}

/// Whether another session has this nick in one of the rooms, or is on its way between them.
pub(super) fn is_taken(router: &Router, main: BareJid<'_>, nick: &str, session: SessionId) -> bool {
    conference(router, main).is_some_and(|it| {
        it.head.room_counter > 0
            && it
                .attendees
                .get(nick)
                .is_some_and(|other| *other != session)
    })
}

/// Notes that a session has entered a conference or one of its breakout rooms.
pub(super) fn attend(cx: &mut Effects<'_>, session: SessionId, main: BareJid<'_>, nick: &str) {
    forget(cx, session);
    change(cx, main, |it| it.attendees.insert(nick, session));
    change_participant_state(cx, session, |it| {
        it.seat = Some((main.to_jid(), nick.to_owned()))
    });
}

/// Takes a session off the attendees of its conference.
pub(super) fn forget(cx: &mut Effects<'_>, session: SessionId) {
    let Some((main, nick)) = participant_state(cx, session).and_then(|it| it.seat.clone()) else {
        return;
    };
    change_participant_state(cx, session, |it| it.seat = None);
    if let Some(main) = main.entity().filter(|main| {
        conference(cx, *main).is_some_and(|it| it.attendees.get(&nick) == Some(&session))
    }) {
        change(cx, main, |it| it.attendees.remove(&nick));
    }
}

/// Everybody in a conference and its breakout rooms: the room, the nick and the occupant.
pub(super) fn occupants<'a>(
    router: &'a Router,
    main: BareJid<'a>,
) -> impl Iterator<Item = (BareJid<'a>, &'a String, &'a Occupant)> {
    all_rooms(router, main).flat_map(move |room| {
        muc::find_room(router, room)
            .into_iter()
            .flat_map(|it| it.occupants.iter())
            .map(move |(nick, it)| (room, nick, it))
    })
}

pub(super) fn all_rooms<'a>(
    router: &'a Router,
    main: BareJid<'a>,
) -> impl Iterator<Item = BareJid<'a>> {
    let breakouts = conference(router, main)
        .into_iter()
        .flat_map(|it| it.breakouts.keys());
    std::iter::once(main).chain(breakouts.filter_map(|it| BareJid::of(it)))
}

/// Keeps the room of a conference while people are in its other rooms, and sets the time at which
/// it ends without any.
pub(super) fn settle(cx: &mut Effects<'_>, site: &Site, main: BareJid<'_>) {
    let (Some(found), Some(room)) = (conference(cx, main), muc::find_room(cx, main)) else {
        return;
    };
    let head = &found.head;
    let was_pinned = room.traits.pinned;
    let is_awaited = head.awaits_host || head.lobby.is_some() && rules(cx).opens_lobbies();
    let grace = (head.room_counter > 0)
        .then_some(BREAKOUT_GRACE_MS)
        .or_else(|| is_awaited.then_some(LOBBY_GRACE_MS));
    let lobby = head
        .lobby
        .as_ref()
        .filter(|_| is_awaited)
        .and_then(|it| muc::find_room(cx, it.entity()?));
    let is_empty = || {
        lobby.is_none_or(|it| it.occupants.is_empty())
            && occupants(cx, main).all(|(.., it)| site.is_admin(cx, &it.address))
    };
    let end_at = grace
        .filter(|_| is_empty())
        .map(|it| head.end_at.unwrap_or_else(|| cx.now() + it));
    if end_at != head.end_at {
        change(cx, main, |it| it.head.end_at = end_at);
    }
    if was_pinned != grace.is_some() {
        muc::set_pinned(cx, main, grace.is_some());
    }
}

/// Sends the notices that are due, and ends the conferences that nobody has come back to.
pub(super) fn tick(cx: &mut Effects<'_>, site: &Site) {
    let now = cx.now();
    while cx.add_work(1) < BATCH_SIZE
        && let Some((_, main)) = cx.state(THIS).next_due().filter(|(time, _)| *time <= now)
        && let main = main.clone()
        && let Some(main) = main.entity()
        && let Some((updates, ends, had_breakouts)) = change(cx, main, |it| {
            let take = |time: &mut Option<u64>| time.take_if(|it| *it <= now).is_some();
            (
                take(&mut it.head.update_at),
                take(&mut it.head.end_at),
                it.head.room_counter > 0,
            )
        })
    {
        // The focus is there again if a host is about to come.
        if ends && (had_breakouts || occupants(cx, main).next().is_none()) {
            rooms::destroy(cx, main, None, "All occupants left.");
        } else if updates {
            update(cx, site, main);
        }
        settle(cx, site, main);
    }
}
