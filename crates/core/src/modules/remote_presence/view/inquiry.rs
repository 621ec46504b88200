//! Asks the rooms and the contacts of one client for their state after a gap, and corrects what the
//! client has seen.

use std::collections::BTreeSet;

use super::{
    Entry, bare_of, domain_of, exchange_presence, forget_room, hide_contact, key_of, leave,
    of_bare, put, removal, starting_with,
};
use crate::jid::Jid;
use crate::module::Outcome;
use crate::modules::{presence, roster};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// The `id` of the pings by which the server asks a room whether a client is in it.
const SELF_PING: &str = "server-self-ping";
const LOST: &str = "The room has lost this client while its server was unreachable";

/// Asks the rooms and the contacts of a client at a remote domain for their state. Returns the
/// number of JIDs there, and whether a room is among them.
pub(in crate::modules::remote_presence) fn check(
    cx: &mut Effects<'_>,
    session: SessionId,
    remote: &str,
) -> (usize, bool) {
    let Some(client) = cx.jid_of(session) else {
        return (0, false);
    };
    let all = starting_with(cx, session, &format!("{remote}/"));
    let probed = probed_contacts(cx, (session, &client), remote);
    for (jid, entry) in &all {
        if entry.is_joined() {
            put(cx, session, key_of(jid), Some(Entry::Pinged));
            presence::send_to(cx, jid, &self_ping(&client, jid));
        } else if entry.is_contact() && probed.contains(bare_of(jid)) {
            put(cx, session, key_of(jid), Some(Entry::Probed));
        }
    }

    let work = all.len() + exchange_presence(cx, (session, &client), remote);
    (work, all.iter().any(|(_, it)| it.is_joined()))
}

/// Hides the contacts at a remote domain that have not answered their probes: servers need not say
/// who is offline. Returns the number of JIDs there.
pub(in crate::modules::remote_presence) fn sweep(
    cx: &mut Effects<'_>,
    session: SessionId,
    remote: &str,
) -> usize {
    let Some(client) = cx.jid_of(session) else {
        return 0;
    };
    let all = starting_with(cx, session, &format!("{remote}/"));
    for (jid, _) in all.iter().filter(|(_, it)| *it == Entry::Probed) {
        hide_contact(cx, (session, &client), jid);
    }
    all.len()
}

/// Takes the answer to a [`self_ping`]. Some rooms pass the ping on to the client instead, which
/// may be asleep.
pub(in crate::modules::remote_presence) fn see_self_ping(
    cx: &mut Effects<'_>,
    session: SessionId,
    stanza: &RoutedStanza,
) -> Option<Outcome> {
    if cx.level() < Level::REMOTE_CHECKS {
        return None;
    }
    let from = stanza.from()?;
    let client = cx.jid_of(session)?;
    let known = || of_bare(cx, session, bare_of(&from)).into_iter();
    let pinged = || Some(known().find(|(_, it)| *it == Entry::Pinged)?.0);

    if stanza.answerable {
        let is_ping = stanza.has_child("ping", ns::PING);
        let nick = is_ping.then(pinged)?.filter(|it| *it == from)?;
        put(cx, session, key_of(&nick), Some(Entry::Joined));
        return Some(Outcome::Result(Xml::default()));
    }

    stanza.id().filter(|it| it == SELF_PING)?;
    match pinged() {
        Some(nick) if is_not_joined(stanza) => {
            put(cx, session, key_of(&nick), None);
            cx.send(session, removal(&nick, &client, LOST));
            // A room that has ended would answer with an error, which the client would take for
            // that of its next join.
            match has_ended(stanza) {
                true => forget_room(cx, session, &nick),
                false => leave(cx, (session, &client), &nick),
            }
        }
        Some(nick) => put(cx, session, key_of(&nick), Some(Entry::Joined)),
        None => {}
    }
    Some(Outcome::Handled)
}

/// Whether the answer to a self-ping says that the client is not in the room (XEP-0410, 3.2).
/// Unlike a client, the server has seen any change of the nick before this answer, so
/// `item-not-found` means that the room has ended.
fn is_not_joined(answer: &RoutedStanza) -> bool {
    let error = answer.children().find(|it| it.name == "error");
    error.is_some_and(|error| {
        error.value("type").as_deref() != Some("wait")
            && !error.children().any(|it| {
                matches!(
                    it.name,
                    "service-unavailable"
                        | "feature-not-implemented"
                        | "remote-server-not-found"
                        | "remote-server-timeout"
                )
            })
    })
}

fn has_ended(answer: &RoutedStanza) -> bool {
    let error = answer.children().find(|it| it.name == "error");
    error.is_some_and(|error| {
        let mut conditions = error.children();
        conditions.any(|it| matches!(it.name, "item-not-found" | "gone"))
    })
}

fn self_ping(client: &Jid, nick: &str) -> RoutedStanza {
    let attributes = [
        ("from", client.as_str()),
        ("to", nick),
        ("id", SELF_PING),
        ("type", "get"),
    ];
    RoutedStanza::made(Kind::Iq, &attributes, &element("ping").ns(ns::PING).empty())
}

/// The contacts that [`exchange_presence`] probes. Others may be known by their directed presence.
fn probed_contacts(
    router: &Router,
    (session, client): (SessionId, &Jid),
    remote: &str,
) -> BTreeSet<String> {
    let user = client
        .entity()
        .filter(|_| presence::availability(router, session).is_some());
    let contacts = user
        .map(|user| roster::contacts(router, user, |jid, it| it.to && domain_of(jid) == remote));
    contacts.into_iter().flatten().collect()
}
