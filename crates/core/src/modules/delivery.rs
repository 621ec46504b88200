//! Delivery to users (RFC 6121, 8.5).
//!
//! | `to` | Message | Presence | IQ |
//! |---|---|---|---|
//! | full address of a client | queued | queued | queued |
//! | full address without a client | `chat`, `normal`: as to the bare address; `groupchat`: `service-unavailable`; others: discarded | discarded | `service-unavailable` |
//! | bare address of a user | `chat`, `normal`: to the best resource, or waits for the user; `headline`: to all available resources, or discarded; `groupchat`: `service-unavailable` | to all available resources, or discarded | answered by a module, or `service-unavailable` |
//! | unknown user | `service-unavailable` | discarded | `service-unavailable` |
//!
//! The best resource is the available one with the highest priority that is not negative. Among
//! equals, one that is not away is preferred, then the one that sent its presence last. If a queue
//! is full, the sender gets `resource-constraint`. An IQ does not reveal whether a user exists.
//! Subscriptions are in `roster`, probes in `presence`.
//!
//! A message of type `error` from another server to a full address counts as one of type `normal`,
//! also when a session ends.
//!
//! The traffic of a remote room that a client has joined has its own space in the queue, like
//! private messages through local rooms. If that is full, the room gets `recipient-unavailable` and
//! removes the client, which thus learns that it has missed something. The answers to the client's
//! own requests use that space too: see `remote_requests`.
//!
//! The ledger counts a stanza that goes to several resources once. The further copies count as
//! stanzas of the server's own.
//!
//! # When a session ends
//! Stanzas that its client has not confirmed are treated as if they were sent to a resource that
//! does not exist (RFC 6121, 8.5.3.2; XEP-0198, 5):
//!
//! | Stanza | Outcome |
//! |---|---|
//! | a message of type `chat` or `normal` | goes to another available resource; if there is none, it is stored offline |
//! | a request (IQ `get` or `set`), a `groupchat` message, any message through a room | is answered by an error, unless the archive of the user has it |
//! | a `headline`, a presence, a result, an error, a `groupchat` message of a remote room | is discarded |

use super::offline::{self, Policy};
use super::{carbons, presence, remote_requests};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Iq, Module, NoCommand, Outcome, Target};
use crate::ns;
use crate::router::{Effects, Item, Level, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::Xml;

const UNAVAILABLE: StanzaCondition = StanzaCondition::ServiceUnavailable;

#[derive(Clone, Copy)]
pub(crate) struct Delivery;

impl Module for Delivery {
    const SINCE: Level = Level(0);

    type State = ();
    type User = ();
    type Session = ();
    type Command = NoCommand;

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        to: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let stanza = envelope.stanza;
        if stanza.kind != Kind::Message {
            return route(cx, envelope.sender, stanza, to, user);
        }
        Some(cx.deliver_message(user, stanza, |cx, stanza| {
            route(cx, envelope.sender, stanza, to, user).unwrap_or(Outcome::Error(UNAVAILABLE))
        }))
    }

    /// Older clients establish a session (RFC 3921, 3), which has no effect.
    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let is_served = match iq.target {
            Target::Own(_) => true,
            Target::Server => cx.level() >= Level::DEVICES,
            Target::Other(_) => false,
        };
        (is_served && iq.request == ("set", "session", ns::SESSION))
            .then(|| iq.result(&Xml::default()))?
    }

    fn redeliver(cx: &mut Effects<'_>, user: BareJid<'_>, items: &mut Vec<Item>) {
        let mut stored = Vec::new();
        for item in items.drain(..) {
            // Behind a message that is stored, all are stored, so that the order is kept.
            let best = offline::best_resource(cx, user)
                .filter(|_| stored.is_empty() && !offline::has_messages(cx, user));
            stored.extend(redirect(cx, user, best, item));
        }
        cx.store_again(user, stored);
        offline::deliver(cx, user);
    }
}

/// See the table of this module. `None` leaves an IQ to the modules that answer it.
fn route(
    cx: &mut Effects<'_>,
    sender: SessionId,
    stanza: &RoutedStanza,
    to: &Jid,
    user: BareJid<'_>,
) -> Option<Outcome> {
    let account = cx.account(user);
    let bound = account
        .zip(to.resource())
        .and_then(|(it, resource)| it.sessions.get(resource).copied());
    let has_stored = account.is_some_and(|it| it.offline_backlog().has_rows());
    if let Some(session) = bound {
        let outcome = to_client(cx, sender, (session, has_stored), stanza);
        if stanza.kind == Kind::Iq && stanza.answerable && matches!(outcome, Outcome::Queued) {
            cx.emit(Event::RequestQueued(session, stanza));
        }
        return Some(outcome);
    }
    let known = account.is_some();
    // Offline messages must be delivered first. With stored ones, `offline::hold` ensures that.
    let is_open = has_stored || account.is_some_and(|it| it.offline.is_empty());
    Some(match (stanza.kind, Policy::of(cx, stanza)) {
        (Kind::Iq, _) => return None,
        (Kind::Message, Policy::Store) if known => {
            match is_open.then(|| offline::best_resource(cx, user)).flatten() {
                Some(best) => to_client(cx, sender, (best, has_stored), stanza),
                None => offline::store(cx, user, stanza),
            }
        }
        (Kind::Message, Policy::Discard) if to.is_bare() && stanza.answerable => {
            to_all(cx, sender, stanza, user, 0)
        }
        (Kind::Presence, _) if to.is_bare() => to_all(cx, sender, stanza, user, i8::MIN),
        (Kind::Message, Policy::Discard) | (Kind::Presence, _) => Outcome::Discarded,
        (Kind::Message, Policy::Store | Policy::Bounce) => Outcome::Error(UNAVAILABLE),
    })
}

/// Queues a stanza for a client. A message is copied to the user's other clients. `has_stored` says
/// that the user has offline messages in the store.
fn to_client(
    cx: &mut Effects<'_>,
    sender: SessionId,
    (to, has_stored): (SessionId, bool),
    stanza: &RoutedStanza,
) -> Outcome {
    if cx.is_route(sender) && is_room_traffic(cx, to, stanza) {
        return if cx.is_asleep(to) && stanza.is_chat_state() {
            Outcome::Discarded
        } else if remote_requests::deliver_answer(cx, to, stanza) || cx.forward(to, stanza) {
            Outcome::Queued
        } else {
            Outcome::Error(StanzaCondition::RecipientUnavailable)
        };
    }
    if cx.is_route(sender) && remote_requests::deliver_answer(cx, to, stanza) {
        return Outcome::Queued;
    }
    if stanza.kind != Kind::Message {
        return cx.deliver(sender, to, stanza.clone());
    }

    // The rules below concern only clients that are behind or asleep.
    if !has_stored
        && let Some(is_only_client) =
            cx.deliver_uncontended(to, carbons::as_delivered(cx, stanza.clone()))
    {
        if !is_only_client {
            carbons::copy_received(cx, sender, to, stanza);
        }
        return Outcome::Queued;
    }

    if cx.is_half_full(to) && stanza.is_chat_state() {
        return Outcome::Discarded;
    }
    if cx.is_asleep(to) && stanza.is_chat_state() {
        carbons::copy_received(cx, sender, to, stanza);
        return Outcome::Discarded;
    }
    let outcome = has_stored
        .then(|| offline::hold(cx, to, stanza))
        .flatten()
        .unwrap_or_else(|| cx.deliver(sender, to, carbons::as_delivered(cx, stanza.clone())));
    if matches!(outcome, Outcome::Queued) {
        carbons::copy_received(cx, sender, to, stanza);
    }
    outcome
}

/// Whether a stanza is talk or available presence in a room that a client has joined. The presence
/// that removes the client is not, so it finds space.
fn is_room_traffic(router: &Router, client: SessionId, stanza: &RoutedStanza) -> bool {
    let is_of_room = match (stanza.kind, stanza.stanza_type().as_deref()) {
        (Kind::Presence, None) => stanza.has_child("x", ns::MUC_USER),
        (kind, name) => kind == Kind::Message && name == Some("groupchat"),
    };
    let from = stanza.from().filter(|_| is_of_room);
    let room = from.as_deref().and_then(BareJid::of);
    room.is_some_and(|it| {
        presence::directed_by(router, client, it.as_str())
            .next()
            .is_some()
    })
}

fn is_remote_groupchat(router: &Router, message: &RoutedStanza) -> bool {
    message.stanza_type().as_deref() == Some("groupchat")
        && message
            .parties()
            .is_some_and(|(from, _)| router.is_remote(from.domain()))
}

/// Sends a stanza to all available resources with at least this priority: the stanza itself to the
/// first, copies to the others.
fn to_all(
    cx: &mut Effects<'_>,
    sender: SessionId,
    stanza: &RoutedStanza,
    user: BareJid<'_>,
    priority: i8,
) -> Outcome {
    let resources = presence::resources(cx, user).filter(|(_, it)| it.priority >= priority);
    let sessions: Vec<SessionId> = resources.map(|(session, _)| session).collect();
    let Some((first, others)) = sessions.split_first() else {
        return Outcome::Discarded;
    };
    for other in others {
        cx.copy(*other, stanza.clone());
    }
    if cx.is_route(sender) && remote_requests::deliver_answer(cx, *first, stanza) {
        return Outcome::Queued;
    }
    cx.deliver(sender, *first, stanza.clone())
}

/// Gives an item of an ended session to the `best` resource, or ends it. Returns the item if it is
/// to be stored offline.
fn redirect(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    best: Option<SessionId>,
    mut item: Item,
) -> Option<Item> {
    // A message for an occupant is not for the user. The occupant has left with its session.
    let for_user =
        item.stanza.to().is_none_or(|to| !cx.is_at_service(&to)) && cx.account(user).is_some();
    let policy = match (item.stanza.kind, Policy::of(cx, &item.stanza)) {
        (Kind::Message, Policy::Store) if for_user => {
            if let Some(best) = best {
                item = cx.requeue(best, item.unpinned()).err()?;
            }
            Policy::for_user(cx, user, &item.stanza)
        }
        (Kind::Message, Policy::Discard) | (Kind::Presence, _) => Policy::Discard,
        // The room is told that the client has left. Thousands of errors would tell it nothing
        // more.
        (Kind::Message, Policy::Bounce) if is_remote_groupchat(cx, &item.stanza) => Policy::Discard,
        (Kind::Message | Kind::Iq, _) => Policy::Bounce,
    };
    match policy {
        Policy::Store => return Some(item),
        Policy::Bounce
            if cx.level() >= Level::NO_BOUNCE_IF_ARCHIVED
                && offline::is_archived(&item.stanza, user) =>
        {
            cx.expire(&item, None);
        }
        Policy::Bounce => cx.expire(&item, Some(UNAVAILABLE)),
        Policy::Discard => cx.expire(&item, None),
    }
    None
}
