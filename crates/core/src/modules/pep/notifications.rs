//! Events, and last items (XEP-0163, 4.3).
//!
//! An event goes to the clients of the owner and of subscribed contacts whose capabilities ask for
//! the node, and to JIDs with an explicit subscription. Each must have access at that moment. All
//! local clients share one text of an event, as occupants do that of a message.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::access::{may_read, readable};
use super::config::{Access, Config, ItemReply, SendLast};
use super::reading::{self, Rows, send_last};
use super::{PepError, bookmarks, directory, is_on, subscriptions};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Event;
use crate::modules::{caps, presence, roster};
use crate::ns;
use crate::router::{Effects, Position, Router, SessionId, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

pub(in crate::modules) const EVENT: &str = "http://jabber.org/protocol/pubsub#event";

pub(super) fn published(name: &str, id: &str, payload: Option<Xml>) -> Xml {
    element("items")
        .attr("node", name)
        .child(element("item").attr("id", id).children(payload))
}

/// The event for an item of a node with these settings. It comes from the owner's JID, so naming
/// the publisher reveals nothing.
pub(super) fn item_event(
    owner: BareJid<'_>,
    (name, config): (&str, &Config),
    id: &str,
    payload: impl FnOnce() -> Xml,
) -> Xml {
    if config.item_reply() == ItemReply::Nobody {
        return published(name, id, config.sends_payloads.then(payload));
    }

    let payload = config.sends_payloads.then(payload).unwrap_or_default();
    let item = reading::item(id, Some(owner.as_str()), payload);
    element("items").attr("node", name).child(item)
}

/// The event that says that a subscription has begun or ended.
pub(in crate::modules) fn subscription_event(name: &str, jid: &str, is_subscribed: bool) -> Xml {
    let state = if is_subscribed { "subscribed" } else { "none" };
    element("subscription")
        .attr("node", name)
        .attr("jid", jid)
        .attr("subscription", state)
        .empty()
}

pub(in crate::modules) fn retracted<'a>(
    name: &str,
    ids: impl IntoIterator<Item = &'a String>,
) -> Xml {
    let ids = ids
        .into_iter()
        .map(|id| element("retract").attr("id", id).empty());
    element("items").attr("node", name).children(ids)
}

pub(super) fn message(
    cx: &Effects<'_>,
    owner: &str,
    to: Option<&str>,
    content: &Xml,
) -> RoutedStanza {
    message_with_id(next_id(cx), owner, to, content)
}

/// The id of the event that gets the next position in the log.
pub(in crate::modules) fn next_id(cx: &Effects<'_>) -> u64 {
    let (index, offset) = cx.position();
    checksum_numbers([index, offset.into(), cx.now()])
}

pub(super) fn message_with_id(
    id: u64,
    owner: &str,
    to: Option<&str>,
    content: &Xml,
) -> RoutedStanza {
    let id = format!("{id:016x}");
    let [from, id, kind] = [("from", owner), ("id", &id), ("type", "headline")];
    match to {
        Some(to) => RoutedStanza::made(Kind::Message, &[from, id, kind, ("to", to)], content),
        None => RoutedStanza::made(Kind::Message, &[from, id, kind], content),
    }
}

/// Sends an event of a node to all who want it and may have it.
pub(super) fn notify(cx: &mut Effects<'_>, owner: BareJid<'_>, name: &str, event: Xml) {
    let Some(node) = directory(cx, owner)
        .node(name)
        .filter(|it| it.config.notifies && is_on(cx) && !name.is_empty())
    else {
        return;
    };
    let may_have = |id: &SessionId| {
        cx.session(*id)
            .is_some_and(|it| may_read(cx, owner, node, it.name.as_str()))
    };
    // Private nodes, such as read markers, change most often. Their cost must not depend on the
    // size of the roster.
    let contacts = if node.config.access == Access::Whitelist {
        let listed = node.affiliations.keys();
        let listed = listed.filter(|it| roster::is_subscribed(cx, it, owner));
        listed.cloned().collect()
    } else {
        roster::contacts(cx, owner, |_, it| it.from)
    };
    let users = contacts
        .iter()
        .filter_map(|it| BareJid::of(it))
        .chain([owner]);
    let mut sessions: BTreeSet<SessionId> = users.flat_map(|it| interested(cx, it, name)).collect();
    let mut elsewhere = Vec::new();
    for jid in node
        .subscribers
        .iter()
        .filter_map(|it| Jid::from_normalized(it).ok())
    {
        if cx.is_local(jid.domain()) {
            sessions.extend(clients_at(cx, jid.as_str()));
        } else if may_read(cx, owner, node, jid.as_str()) {
            elsewhere.push(jid);
        }
    }
    for contact in &contacts {
        for (client, interests) in caps::remote_clients(cx, owner, contact) {
            let is_covered = |it: &String| it == contact || it == client;
            if interests.contains(name)
                && !node.subscribers.iter().any(is_covered)
                && may_read(cx, owner, node, client)
            {
                elsewhere.extend(Jid::from_normalized(client).ok());
            }
        }
    }
    sessions.retain(may_have);
    let event = element("event").ns(EVENT).child(event);
    send_to_clients(cx, owner, sessions, &event);
    for jid in elsewhere {
        let stanza = message(cx, owner.as_str(), Some(jid.as_str()), &event);
        cx.send_to(&jid, &stanza);
    }
}

/// Sends an event to the owner's clients that want it. It is made only if there is one.
pub(super) fn notify_owner(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    event: impl FnOnce(&Router) -> Xml,
) {
    let sessions: BTreeSet<SessionId> = interested(cx, owner, name).collect();
    if is_on(cx) && !sessions.is_empty() {
        let event = element("event").ns(EVENT).child(event(cx));
        send_to_clients(cx, owner, sessions, &event);
    }
}

/// Tells the owner's available clients that a JID has subscribed or unsubscribed, if the node asks
/// for that.
pub(super) fn notify_of_subscriber(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    name: &str,
    jid: &str,
    is_subscribed: bool,
) {
    let node = directory(cx, owner).node(name);
    if node.is_some_and(|it| it.config.notifies_sub() && may_read(cx, owner, it, jid)) {
        let event = subscription_event(name, jid, is_subscribed);
        let sessions = clients_at(cx, owner.as_str()).collect();
        send_to_clients(
            cx,
            owner,
            sessions,
            &element("event").ns(EVENT).child(event),
        );
    }
}

fn send_to_clients(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    sessions: BTreeSet<SessionId>,
    event: &Xml,
) {
    let stanza = message(cx, owner.as_str(), None, event);
    let position = cx.reserve(1);
    for session in sessions {
        if !share(cx, session, &stanza, position) {
            cx.emit(Event::NotificationLost);
        }
    }
}

/// Queues an event whose text many clients share. Returns whether there was space.
pub(in crate::modules) fn share(
    cx: &mut Effects<'_>,
    session: SessionId,
    event: &RoutedStanza,
    position: Position,
) -> bool {
    has_space(cx, session) && cx.broadcast(session, event, position)
}

/// Events leave a part of a queue to rooms, from which a client with a full queue is removed.
pub(in crate::modules) fn has_space(router: &Router, session: SessionId) -> bool {
    router
        .session(session)
        .is_some_and(|it| router.server_load(it) < 1.0)
}

fn interested<'a>(
    router: &'a Router,
    user: BareJid<'_>,
    name: &'a str,
) -> impl Iterator<Item = SessionId> + use<'a> {
    let sessions = router.sessions_of(user).into_iter();
    sessions.filter(move |id| caps::interests(router, *id).contains(name))
}

/// The client with a full JID, or the available ones of a bare JID.
pub(in crate::modules) fn clients_at<'a>(
    router: &'a Router,
    jid: &'a str,
) -> impl Iterator<Item = SessionId> + use<'a> {
    let resource = jid.split_once('/').map(|(_, resource)| resource);
    let account = BareJid::of(jid).and_then(|it| router.account(it));
    let named = account.and_then(|it| it.sessions.get(resource?));

    let all = account.filter(|_| resource.is_none()).into_iter();
    let all = all.flat_map(|it| it.sessions.values());
    let available = all.filter(move |id| presence::availability(router, **id).is_some());
    available.chain(named).copied()
}

/// The content of the message with the last item of a node (XEP-0060, 6.1.7).
pub(super) fn last_item(
    router: &Router,
    owner: BareJid<'_>,
    name: &str,
    reader: &str,
    rows: &mut Rows<'_>,
) -> Result<Xml, PepError> {
    let event = element("event").ns(EVENT);
    if name == bookmarks::LEGACY {
        let storage = bookmarks::legacy_payload(router, owner, reader)?;
        return Ok(event.child(published(name, bookmarks::LEGACY_ID, Some(storage))));
    }
    let node = readable(router, owner, name, reader)?;
    let item = node.items.last().filter(|it| it.chunk().is_none());
    let item = item.ok_or(StanzaCondition::ItemNotFound)?;
    let payload = || rows.text(directory(router, owner).collection(), &item.payload);
    let items = item_event(owner, (name, &node.config), &item.id, payload);
    Ok(event.child(items) + delay(owner.as_str(), item.time))
}

/// The element that tells when a last item was published.
pub(in crate::modules) fn delay(from: &str, time: u64) -> Xml {
    let time = Timestamp::from_millisecond(time.cast_signed()).unwrap_or_default();
    let delay = element("delay").ns(ns::DELAY).attr("from", from);
    delay.attr("stamp", format_args!("{time:.3}")).empty()
}

/// Sends a client the last items of nodes that it has begun to ask for: those of its user, and of
/// all whose presence it may see.
pub(super) fn send_last_items(cx: &mut Effects<'_>, session: SessionId, names: &BTreeSet<String>) {
    let Some(client) = cx.jid_of(session) else {
        return;
    };
    let Some(user) = client.entity() else { return };
    if names.contains(bookmarks::LEGACY) {
        send_last(cx, session, client.as_str(), user, bookmarks::LEGACY);
    }
    let contacts = roster::contacts(cx, user, |_, it| it.to);
    let owners = contacts.iter().filter_map(|it| BareJid::of(it));
    for owner in [user].into_iter().chain(owners) {
        send_chosen(
            cx,
            (session, &client),
            owner,
            SendLast::OnPresence,
            |name, _| names.contains(name),
        );
    }
}

/// Sends a client that has become available the last items of the nodes to which it has an explicit
/// subscription.
pub(super) fn send_subscribed_items(cx: &mut Effects<'_>, session: SessionId) {
    let Some(client) = cx.jid_of(session) else {
        return;
    };
    let is_client = |it: &String| it == client.as_str() || it == client.bare_str();
    for owner in subscriptions::owners_naming(cx, client.bare_str())
        .iter()
        .filter_map(|it| BareJid::of(it))
    {
        send_chosen(
            cx,
            (session, &client),
            owner,
            SendLast::OnPresence,
            |_, subscribers| subscribers.iter().any(is_client),
        );
    }
}

/// Sends the last items of a user to a contact that may see the user's presence from now on.
pub(super) fn show_to_contact(cx: &mut Effects<'_>, owner: BareJid<'_>, contact: &str) {
    let Some(contact) = BareJid::of(contact).filter(|_| is_on(cx)) else {
        return;
    };
    let remote = caps::remote_clients(cx, owner, contact.as_str());
    let remote = remote.filter_map(|(jid, it)| Some((Jid::from_normalized(jid).ok()?, it.clone())));
    for (client, names) in remote.collect::<Vec<_>>() {
        show_to_remote(cx, owner, &client, &names, SendLast::OnSubscription);
    }
    for session in cx.sessions_of(contact) {
        let names = caps::interests(cx, session).clone();
        if let Some(client) = cx.jid_of(session) {
            send_chosen(
                cx,
                (session, &client),
                owner,
                SendLast::OnSubscription,
                |name, _| names.contains(name),
            );
        }
    }
}

/// Sends the last items of these nodes to a client at another server, if it may see the owner's
/// presence.
pub(super) fn show_to_remote(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    client: &Jid,
    names: &BTreeSet<String>,
    occasion: SendLast,
) {
    // The addresses of a stanza select the route.
    let sample = message(cx, owner.as_str(), Some(client.as_str()), &Xml::default());
    if is_on(cx)
        && roster::is_subscribed(cx, client.bare_str(), owner)
        && let Some(route) = cx.session_of(client, &sample)
    {
        send_chosen(cx, (route, client), owner, occasion, |name, _| {
            names.contains(name)
        });
    }
}

/// `chosen` gets the name of each node, and its subscribers.
fn send_chosen(
    cx: &mut Effects<'_>,
    (session, client): (SessionId, &Jid),
    owner: BareJid<'_>,
    occasion: SendLast,
    chosen: impl Fn(&str, &[String]) -> bool,
) {
    let fits = has_space(cx, session);
    let nodes = directory(cx, owner).nodes().filter(|(name, node)| {
        !name.is_empty()
            && node.config.notifies
            && node.config.send_last >= occasion
            && chosen(name, &node.subscribers)
    });
    for name in nodes.map(|(name, _)| name.to_owned()).collect::<Vec<_>>() {
        match fits {
            true => send_last(cx, session, client.as_str(), owner, &name),
            false => cx.emit(Event::NotificationLost),
        }
    }
}
