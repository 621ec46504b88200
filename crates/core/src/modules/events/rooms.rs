//! The events of rooms. Each client joins and leaves by itself, also if it shares its nick.
//! Lobbies, Jitsi's internal rooms and its programs cause no events.

use std::collections::BTreeMap;

use super::feed::{publish, subscribers};
use super::{Entry, Kind, OccupantInfo, RoomInfo, Subject, THIS};
use crate::jid::{BareJid, Jid};
use crate::modules::jitsi;
use crate::modules::muc::{self, RoomEvent};
use crate::router::{Effects, Router};
use crate::tag::Children;

pub(super) fn follow(cx: &mut Effects<'_>, room: BareJid<'_>, event: RoomEvent<'_>) {
    let entry = match event {
        RoomEvent::Created => entry(cx, Kind::RoomCreated, room, None),
        RoomEvent::Ending => entry(cx, Kind::RoomEnded, room, None),
        RoomEvent::Joined(nick) => join(cx, room, nick),
        RoomEvent::ClientLeft { nick, client } => leave(cx, room, nick, client),
        _ => None,
    };

    if let Some(entry) = entry {
        publish(cx, &entry);
    }
}

pub(super) fn cleared(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if let Some(entry) = entry(cx, Kind::RoomCleared, room, None) {
        publish(cx, &entry);
    }
}

/// The domain to which the events of a room belong: its service, or that of its conference.
/// `None` if the room causes no events.
pub(super) fn domain_of(router: &Router, room: BareJid<'_>) -> Option<String> {
    let found = muc::find_room(router, room).filter(|_| !jitsi::is_internal(router, room))?;
    let domain = match &found.traits.parent {
        Some(parent) => parent.domain(),
        None => room.domain(),
    };

    let service = router.room_service_at(domain);
    Some(service.map_or(domain, |it| it.domain.as_str()).to_owned())
}

fn join(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str) -> Option<Entry> {
    let domain = domain_of(cx, room)?;
    let kinds = [Kind::RoomJoined, Kind::RoomLeft];
    if kinds
        .iter()
        .all(|it| subscribers(cx, *it, &domain).is_empty())
    {
        return None;
    }

    // A client may ask to enter a room in which it already is.
    let client = &muc::find_occupant(cx, room, nick)?.address;
    let key = key(room, client);
    if cx.state(THIS).joins.contains_key(&key) {
        return None;
    }

    let occupant = occupant(cx, room, nick, client)?;
    let now = cx.now();
    cx.change_state(THIS, |it| it.joins.insert(key, now));
    entry(cx, Kind::RoomJoined, room, Some(occupant))
}

fn leave(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str, client: &Jid) -> Option<Entry> {
    let joined = cx.change_state(THIS, |it| it.joins.remove(&key(room, client)));
    let occupant = OccupantInfo {
        joined,
        ..occupant(cx, room, nick, client)?
    };

    entry(cx, Kind::RoomLeft, room, Some(occupant))
}

fn key(room: BareJid<'_>, client: &Jid) -> String {
    format!("{room} {client}")
}

fn entry(
    router: &Router,
    kind: Kind,
    room: BareJid<'_>,
    occupant: Option<OccupantInfo>,
) -> Option<Entry> {
    let domain = domain_of(router, room)?;
    let found = muc::find_room(router, room)?;
    let info = RoomInfo {
        jid: room.to_jid(),
        parent: found.traits.parent.clone(),
        created: found.created,
    };

    let subject = match occupant {
        Some(occupant) => Subject::Occupant(info, occupant),
        None => Subject::Room(info),
    };
    Some(Entry {
        kind,
        domain,
        subject,
    })
}

/// `None` for one of Jitsi's programs.
fn occupant(router: &Router, room: BareJid<'_>, nick: &str, client: &Jid) -> Option<OccupantInfo> {
    let programs = jitsi::programs(router);
    if programs.contains(client.bare_str()) {
        return None;
    }

    // Reading all occupants would take quadratic time when a crowd leaves.
    let present_programs = programs
        .into_iter()
        .filter_map(BareJid::of)
        .flat_map(|it| router.sessions_of(it))
        .filter_map(|it| muc::nick_of(router, &router.session(it)?.name, room));
    let all = muc::find_room(router, room)?.occupants.len();

    Some(OccupantInfo {
        jid: client.clone(),
        nick: nick.to_owned(),
        identity: identity(router, client).unwrap_or_default(),
        joined: None,
        occupants: all.saturating_sub(present_programs.count()) as u32,
    })
}

/// A guest leaves its rooms before its account ends, so this also works for a leave.
fn identity(router: &Router, client: &Jid) -> Option<BTreeMap<String, String>> {
    let guest = router.account(client.entity()?)?.temporary.as_ref()?;
    let identity = Children::new("<token>", &guest.identity).next()?;
    let user = identity.child("user")?;

    Some(
        user.children()
            .map(|it| (it.name.to_owned(), it.text()))
            .collect(),
    )
}
