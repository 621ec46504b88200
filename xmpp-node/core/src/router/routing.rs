//! Where a stanza goes, and what happens if it cannot go there.
//!
//! | `to` | Outcome |
//! |---|---|
//! | the domain of a bridge that has a session, attached or waiting for its next stream | queued; `resource-constraint` if the queue is full |
//! | the domain of a shared bridge | see `bridges::shared` |
//! | the domain of a bridge that has no session | `remote-server-timeout` (RFC 6120, 8.3.3.17) |
//! | the domain of the chat rooms | see `rooms` |
//! | the XMPP domain itself | answered by `services`, or `service-unavailable` |
//! | a user at the XMPP domain | see `users::delivery` |
//! | anything else | `remote-server-not-found`, as there is no federation (RFC 6120, 8.3.3.16) |
//!
//! If a stanza cannot be delivered, its sender gets one error. Errors and results are never
//! answered by an error (RFC 6120, 8.3.1) and are discarded, and so is what RFC 6121 wants dropped
//! silently while a user is away.
//!
//! # Replies have queue space of their own
//! Replies of the server are queued as well. They have more space than stanzas of others (see
//! `space`), so a full queue does not swallow errors. If even this space is full, the
//! reply is dropped and counted in `replies_dropped`. The outcome of the original stanza never
//! changes.

use super::bridges::shared::conversation::Request;
use super::checksum::checksum_numbers;
use super::entry::packing::Packed;
use super::space::fits;
use super::{Context, Item, Level, News, Router, Session, SessionId, services};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::stanza::{Freshness, Kind, Routed};

/// Of so many presences for a client without a stream, one makes the router look for outdated ones; of more, if more waits.
const PRESENCES: u64 = 64;

impl Router {
    /// Routes a stanza that was just accepted from `sender`.
    pub(super) fn route(
        &mut self,
        sender: SessionId,
        packed: Packed<'_>,
        context: &mut Context<'_>,
    ) {
        let Packed { to, reject, stanza } = packed;
        let to_room = self.rooms.serves(to);
        if let Some(condition) = reject {
            return match to_room && self.level >= Level::INTEROP {
                true => self.reject_for_room(sender, &stanza, condition, context),
                false => self.bounce(sender, &stanza, condition, context),
            };
        }
        if self.level >= Level::DEVICES
            && let Some(client) = self.sessions.get(&sender)
            && client.is_client()
        {
            let leaves_room = || {
                to_room
                    && stanza.kind == Kind::Presence
                    && stanza.stanza_type().as_deref() == Some("unavailable")
            };
            if let Some(to) = stanza.to()
                && self.has_blocked(client.name.as_str(), &to)
                && !(self.has_guards() && leaves_room())
            {
                return self.refuse_blocked(sender, &stanza, context);
            }
            // All clients that are in a room get what is said there.
            if stanza.kind == Kind::Message && !to_room {
                self.copy_sent(sender, &[sender], &stanza, context);
            }
        }
        if to_room {
            return self.route_to_rooms(sender, &stanza, context);
        }
        if stanza.kind == Kind::Presence
            && stanza.to().is_some()
            && self.sessions.get(&sender).is_some_and(Session::is_client)
            && !self.presence_from_client(sender, &stanza, context)
        {
            return;
        }
        let Some(bridge) = self.bridges.get(to) else {
            self.route_here(sender, to, stanza, context);
            return;
        };
        if bridge.is_shared() {
            return self.route_to_shared(sender, to, stanza, context);
        }
        let Some(recipient) = bridge.session else {
            self.bounce(
                sender,
                &stanza,
                StanzaCondition::RemoteServerTimeout,
                context,
            );
            return;
        };
        self.deliver(sender, recipient, stanza, context);
    }

    /// Queues a stanza for a session, or bounces it if the queue is full.
    pub(super) fn deliver(
        &mut self,
        sender: SessionId,
        recipient: SessionId,
        stanza: Routed,
        context: &mut Context<'_>,
    ) {
        self.deliver_or_bounce(sender, recipient, stanza, context);
    }

    /// The same; returns whether the stanza was queued.
    pub(super) fn deliver_or_bounce(
        &mut self,
        sender: SessionId,
        recipient: SessionId,
        stanza: Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let asks = match context.from_shared {
            true => Request::sent(&stanza),
            false => None,
        };
        let item = context.item(stanza, true);
        if let Err(item) = self.enqueue(recipient, item, context) {
            self.bounce(
                sender,
                &item.stanza,
                StanzaCondition::ResourceConstraint,
                context,
            );
            return false;
        }
        if let Some(request) = asks {
            self.remember_request(sender, request, context);
        }
        true
    }

    /// Routes a stanza to the XMPP domain itself, to a user at that domain, or to an unknown
    /// domain.
    fn route_here(
        &mut self,
        sender: SessionId,
        to: &str,
        stanza: Routed,
        context: &mut Context<'_>,
    ) {
        if to != self.domain {
            let condition = StanzaCondition::RemoteServerNotFound;
            return self.bounce(sender, &stanza, condition, context);
        }
        let Some(address) = stanza.to().and_then(|to| Jid::from_normalized(&to).ok()) else {
            return self.route_own_presence(sender, &stanza, context);
        };
        if address.local().is_some() {
            return self.route_to_user(sender, &address, stanza, context);
        }
        // Clients send requests to the components in the list. A request to a component without a
        // session could only be answered by an error.
        let serving = self.bridges.iter().filter(|(_, it)| it.session.is_some());
        let components = serving.map(|(domain, _)| domain.as_str());
        let components = self.rooms.domain().into_iter().chain(components);
        match services::reply(&stanza, &self.domain, components, self.level) {
            Some(reply) => {
                self.ledger.delivered += 1;
                self.reply(sender, reply, context);
            }
            None => self.bounce(
                sender,
                &stanza,
                StanzaCondition::ServiceUnavailable,
                context,
            ),
        }
    }

    /// Answers a request that the server itself serves, by a result with this payload or by an error.
    pub(super) fn answer(
        &mut self,
        sender: SessionId,
        request: &Routed,
        answer: Result<String, StanzaCondition>,
        context: &mut Context<'_>,
    ) {
        let reply = answer.and_then(|payload| {
            let reply = request.result_reply(&payload);
            reply.ok_or(StanzaCondition::BadRequest)
        });
        match reply {
            Ok(reply) => {
                self.ledger.delivered += 1;
                self.reply_with_own_id(sender, reply, context);
            }
            Err(condition) => self.bounce(sender, request, condition, context),
        }
    }

    /// Answers a stanza that was not queued by an error.
    pub(super) fn bounce(
        &mut self,
        sender: SessionId,
        stanza: &Routed,
        condition: StanzaCondition,
        context: &mut Context<'_>,
    ) {
        let reply = if stanza.to().is_some() {
            stanza.error_reply(condition, None)
        } else {
            // The stanza was not sent to a valid address, so the error comes from the server.
            stanza.error_reply_from(&self.domain, condition, None)
        };
        match reply {
            Some(reply) => {
                self.ledger.bounced += 1;
                self.reply(sender, reply, context);
            }
            None => self.ledger.discarded += 1,
        }
    }

    /// Answers a stanza to an address that its sender has blocked.
    fn refuse_blocked(&mut self, sender: SessionId, stanza: &Routed, context: &mut Context<'_>) {
        match stanza.blocked_reply() {
            Some(reply) => {
                self.ledger.bounced += 1;
                self.reply(sender, reply, context);
            }
            None => self.ledger.discarded += 1,
        }
    }

    /// Answers a stanza that waited in the queue of an ended session by an error.
    pub(super) fn bounce_queued(
        &mut self,
        item: &Item,
        condition: StanzaCondition,
        context: &mut Context<'_>,
    ) {
        if !item.original {
            self.ledger.replies_dropped += 1;
            return;
        }
        let Some(reply) = item
            .stanza
            .error_reply(condition, Some("not confirmed by its recipient"))
        else {
            self.ledger.discarded += 1;
            return;
        };
        self.ledger.expired += 1;
        if reply.to().is_some_and(|to| self.rooms.contain(&to)) {
            if !self.return_to_occupant(&reply, context) {
                self.ledger.replies += 1;
                self.ledger.replies_dropped += 1;
            }
            return;
        }
        let from = item
            .stanza
            .from()
            .and_then(|from| Jid::from_normalized(&from).ok());
        let sender = from.and_then(|from| self.session_of(&from, &reply));
        match sender {
            Some(sender) => {
                self.reply(sender, reply, context);
                // Each reply needs an offset of its own, as each accepted stanza has one.
                context.offset += 1;
            }
            None => {
                self.ledger.replies += 1;
                self.ledger.replies_dropped += 1;
            }
        }
    }

    /// Queues a stanza of the server's own. Returns whether there was space.
    pub(super) fn reply(
        &mut self,
        to: SessionId,
        stanza: Routed,
        context: &mut Context<'_>,
    ) -> bool {
        self.ledger.replies += 1;
        let item = context.item(stanza, false);
        let fits = self.enqueue(to, item, context).is_ok();
        self.ledger.replies_dropped += u64::from(!fits);
        fits
    }

    /// Like [`Self::reply`], but gives the stanza its own offset in the entry, and with it its own
    /// `stanza-id`. Needed if one accepted stanza causes several stanzas.
    pub(super) fn reply_with_own_id(
        &mut self,
        to: SessionId,
        stanza: Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let fits = self.reply(to, stanza, context);
        context.offset += 1;
        fits
    }

    /// Appends an item to the queue of a session, or returns the item if there is no space.
    pub(super) fn enqueue(
        &mut self,
        to: SessionId,
        item: Item,
        context: &mut Context<'_>,
    ) -> Result<(), Item> {
        if !self.has_space_in_state(to, item.cost(), item.original) {
            return Err(item);
        }
        self.requeue(to, item, context)
    }

    /// Like [`Self::enqueue`], for an item that waited in another queue before, and is therefore
    /// part of the state already.
    pub(super) fn requeue(
        &mut self,
        to: SessionId,
        item: Item,
        context: &mut Context<'_>,
    ) -> Result<(), Item> {
        let limits = self.limits;
        let Some(session) = self.sessions.get_mut(&to) else {
            return Err(item);
        };
        let cost = item.cost();
        if !fits(session, &limits, self.level, cost, item.original) {
            return Err(item);
        }
        // A phone may sleep for hours, while its contacts come and go.
        let condense = self.level >= Level::DEVICES
            && session.attached.is_none()
            && item.stanza.kind == Kind::Presence
            && is_turn(session, to, &item)
            // Who leaves a room replaces nothing, and hundreds may leave at once.
            && item.stanza.freshness() != Freshness::Sequel;
        let known = self.copies.add(&item);
        session.queue.push(item);
        self.queued_bytes += cost - known;
        if session.attached.is_some() && context.news.last() != Some(&News::Session(to)) {
            context.news.push(News::Session(to));
        }
        if condense {
            let written = session.carried;
            self.condense(to, written);
        }
        Ok(())
    }
}

/// Whether it is time to look for outdated presences in the queue of a session.
///
/// Everybody in a room gets the same presence at the same place in the log. So the time also depends on the session, or one
/// presence would make the router read the queues of all. The longer a queue is, the more seldom it is read.
fn is_turn(session: &Session, id: SessionId, item: &Item) -> bool {
    let every = PRESENCES.max(session.queue.len() as u64 / 2);
    let number = checksum_numbers([item.index, u64::from(item.offset), id.0 as u64]);
    number.is_multiple_of(every)
}
