//! The notice that tells everybody in a conference who is in which of its breakout rooms.
//!
//! The bytes of all its copies grow with the square of the number of participants. So changes share
//! one notice, for longer in a large conference, and it goes out in steps, between which the nodes
//! serve other conferences.

use std::collections::BTreeMap;

use serde::Serialize;

use super::breakout::{all_rooms, occupants};
use super::notice::notice;
use super::site::Service;
use super::state::display_name;
use super::{Site, change, conference};
use crate::jid::{BareJid, Jid};
use crate::modules::muc::{self, Occupant};
use crate::router::Effects;

/// How long a notice waits for further changes.
const NOTICE_DELAY_MS: u64 = 300;
/// How much longer a notice waits for each participant.
const DELAY_PER_PARTICIPANT_MS: u64 = 2;
/// The bytes that one step sends to all its recipients together.
const STEP_BYTES: usize = 1 << 20;
const STEP_INTERVAL_MS: u64 = 40;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Update<'a> {
    event: &'static str,
    room_counter: u32,
    rooms: BTreeMap<&'a str, Listed<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Listed<'a> {
    id: &'a str,
    jid: &'a str,
    name: &'a str,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_main_room: bool,
    participants: BTreeMap<String, Person<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Person<'a> {
    jid: &'a str,
    role: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    display_name: Option<String>,
}

/// Tells everybody of the rooms soon, if the conference has ever had a breakout room.
pub(super) fn announce(cx: &mut Effects<'_>, main: BareJid<'_>) {
    let Some(found) = conference(cx, main).filter(|it| it.head.room_counter > 0) else {
        return;
    };
    let time = cx.now() + NOTICE_DELAY_MS + DELAY_PER_PARTICIPANT_MS * found.attendees.len() as u64;
    change(cx, main, |it| {
        it.head.update_at.get_or_insert(time);
        it.head.is_outdated |= it.head.updated.is_some();
    });
}

/// Sends the notice to the next participants.
pub(super) fn update(cx: &mut Effects<'_>, site: &Site, main: BareJid<'_>) {
    let Some(found) = conference(cx, main) else {
        return;
    };
    let subject = muc::find_room(cx, main)
        .and_then(|it| it.subject.as_ref()?.stanza.child_text("subject"))
        .unwrap_or_default();
    let listed = |room: BareJid<'_>| {
        muc::find_room(cx, room)
            .into_iter()
            .flat_map(|it| it.occupants.iter())
            .filter(|(_, it)| !site.is_admin(cx, &it.address))
    };
    let rooms = all_rooms(cx, main).map(|room| {
        let people = listed(room).map(|(nick, it)| {
            (
                format!("{room}/{nick}"),
                Person {
                    jid: it.address.as_str(),
                    role: it.role.as_str(),
                    display_name: display_name(it),
                },
            )
        });
        let name = found
            .breakouts
            .get(room.as_str())
            .map_or(&*subject, String::as_str);
        (
            room.local(),
            Listed {
                id: room.local(),
                jid: room.as_str(),
                name,
                is_main_room: room == main,
                participants: people.collect(),
            },
        )
    });
    let update = Update {
        event: "features/breakout-rooms/update",
        room_counter: found.head.room_counter,
        rooms: rooms.collect(),
    };
    let stanza = notice(site, Service::Breakout, None, update);
    let is_next = |(_, nick, it): &(BareJid<'_>, &String, &Occupant)| {
        Some(*nick) > found.head.updated.as_ref() && !site.is_admin(cx, &it.address)
    };
    let mut nicks: Vec<String> = occupants(cx, main)
        .filter(is_next)
        .map(|(_, nick, _)| nick.clone())
        .collect();
    nicks.sort_unstable();
    let people = found.attendees.len();
    let max = STEP_BYTES.div_ceil(stanza.bytes.len());
    let last = nicks.get(max - 1).filter(|_| nicks.len() > max).cloned();
    nicks.truncate(max);
    let rooms: Vec<Jid> = all_rooms(cx, main).map(BareJid::to_jid).collect();
    let next = last.as_ref().map(|_| cx.now() + STEP_INTERVAL_MS);
    let is_outdated = change(cx, main, |it| {
        (it.head.update_at, it.head.updated) = (next, last);
        next.is_none() && std::mem::take(&mut it.head.is_outdated)
    });
    for room in rooms.iter().filter_map(Jid::entity) {
        muc::send_to_each(cx, room, &stanza, |nick, _| {
            nicks.binary_search_by(|it| it.as_str().cmp(nick)).is_ok()
        });
    }
    if is_outdated == Some(true) {
        announce(cx, main);
    }
    cx.add_work(people * 8);
}
