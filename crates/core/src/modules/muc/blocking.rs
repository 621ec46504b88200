//! Blocklists (XEP-0191) in what rooms send, from [`Level::ROOM_BLOCKLISTS`] on.
//!
//! A user who blocks an occupant sees it leave, and gets nothing more from it. A user who blocks a
//! room, or the domain of the rooms, leaves. A real JID never matches here: a user could otherwise
//! find out who is behind a nick.

use super::THIS;
use super::broadcast::{absent, present_state};
use super::departures::{Departure, remove_occupants};
use super::shared_nicks::Recipient;
use crate::jid::{BareJid, Jid};
use crate::modules::blocking as blocklists;
use crate::modules::blocking::Blocklist;
use crate::router::{Effects, Level, Router, SessionId};
use crate::stanza::RoutedStanza;

/// Whether a recipient has blocked the JID from which a room sends this stanza.
pub(super) fn is_blocked_by(router: &Router, to: Recipient<'_>, stanza: &RoutedStanza) -> bool {
    router.level() >= Level::ROOM_BLOCKLISTS
        && blocklists::is_used(router)
        && stanza
            .from()
            .is_some_and(|from| blocklists::has_blocked(router, to.address.as_str(), &from))
}

/// Acts on entries that are about to be added to the blocklist of a user.
pub(super) fn hide_blocked(cx: &mut Effects<'_>, user: BareJid<'_>, blocked: &Blocklist) {
    for (session, client) in clients(cx, user) {
        let places = cx
            .state(THIS)
            .places(&client)
            .filter(|(room, _)| blocked.matches(room.as_str(), cx.level()));
        let places: Vec<(Jid, String)> = places
            .map(|(room, nick)| (room.to_jid(), nick.clone()))
            .collect();
        for (room, nick) in places {
            let departure = Departure {
                nick,
                client: Some(client.clone()),
                ..Departure::default()
            };
            if let Some(room) = room.entity() {
                remove_occupants(cx, room, vec![departure]);
            }
        }
        for entry in blocked.entries() {
            if presence_for(cx, &client, entry).is_some() {
                cx.send(session, absent(entry, &[]));
            }
        }
    }
}

/// Shows the occupants again that a user has unblocked.
pub(super) fn show_unblocked(cx: &mut Effects<'_>, user: BareJid<'_>, unblocked: &Blocklist) {
    for (session, client) in clients(cx, user) {
        for entry in unblocked.entries() {
            if let Some(presence) = presence_for(cx, &client, entry) {
                cx.send(session, presence);
            }
        }
    }
}

fn clients(router: &Router, user: BareJid<'_>) -> Vec<(SessionId, Jid)> {
    let sessions = router
        .sessions_of(user)
        .into_iter()
        .filter(|_| router.level() >= Level::ROOM_BLOCKLISTS);
    sessions
        .filter_map(|id| Some((id, router.jid_of(id)?)))
        .collect()
}

/// The presence of another occupant, for a client that is in its room.
fn presence_for(router: &Router, client: &Jid, occupant: &str) -> Option<RoutedStanza> {
    let (rooms, jid, (_, nick)) = (
        router.state(THIS),
        BareJid::of(occupant)?,
        occupant.split_once('/')?,
    );
    let own = rooms.nick(client, jid).filter(|own| *own != nick)?;
    let room = rooms.get(jid)?;
    let with_address = room.shows_addresses_to(room.occupants.get(own)?.role);
    let other = room
        .occupants
        .get(nick)
        .filter(|it| it.shown && !room.traits.isolated)?;
    Some(present_state(other, with_address))
}
