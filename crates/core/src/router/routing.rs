//! Where a stanza goes, and what happens if it cannot go there.
//!
//! | `to` | Outcome |
//! |---|---|
//! | the domain of a bridge that has a session, attached or waiting for its next stream | queued; `resource-constraint` if the queue is full |
//! | the domain of a shared bridge | see `bridges::shared` |
//! | the domain of a bridge that has no session | `remote-server-timeout` (RFC 6120, 8.3.3.17) |
//! | the domain of a service, such as MUC | decided by its module |
//! | an XMPP domain itself | IQs are answered by modules; otherwise `service-unavailable` |
//! | a user at an XMPP domain | decided by modules, mainly `delivery` |
//! | anything else | see `routes`; without federation `remote-server-not-found` (RFC 6120, 8.3.3.16) |
//!
//! If a stanza cannot be delivered, its sender gets one error. Errors and results are never
//! answered by an error (RFC 6120, 8.3.1) and are discarded, and so is what RFC 6121 wants dropped
//! silently while a user is away.
//!
//! # Replies have queue space of their own
//! Replies of the server are queued as well. They have more space than stanzas of others (see
//! `quota`), so a full queue does not swallow errors. If even this space is full, the
//! reply is dropped and counted in `replies_dropped`. The outcome of the original stanza never
//! changes.

use super::bridges::shared::conversation::Request;
use super::checksum::checksum_numbers;
use super::dispatch::{each, first};
use super::entry::packing::Packed;
use super::quota::fits;
use super::{ApplyEvent, Context, Item, Level, Router, Session, SessionId, SessionKind};
use crate::error::{StanzaCondition, StanzaError};
use crate::jid::Jid;
use crate::module::{Envelope, Event, Iq, Module, Outcome, Target};
use crate::modules::{push, sleep};
use crate::stanza::{Coalescing, Kind, RoutedStanza};

/// Among this many presences for a client without a stream, one makes the router look for outdated
/// ones; among more, if more waits.
const PRESENCES: u64 = 64;

impl Router {
    /// Routes a stanza that was just accepted from `sender`.
    pub(super) fn route(&mut self, sender: SessionId, packed: Packed<'_>, context: &mut Context) {
        let Packed { to, reject, stanza } = packed;
        let envelope = Envelope {
            sender,
            author: None,
            origin: match context.sending_client(sender) {
                Some(_) => SessionKind::Client,
                None => self.kind_of(sender),
            },
            domain: to,
            to_service: self.is_service(to),
            stanza: &stanza,
        };

        let outer = std::mem::replace(&mut context.cause, self.cause(sender, envelope.origin));
        let outcome = match reject {
            Some(condition) => self.refuse(&envelope, condition),
            None => self.decide(&envelope, context),
        };

        if stanza.kind == Kind::Message && matches!(outcome, Outcome::Queued) {
            each!(self, M => M::message_sent(&mut self.effects(context), &stanza));
        }
        if stanza.kind == Kind::Message
            && matches!(
                outcome,
                Outcome::Error(_) | Outcome::Explained(..) | Outcome::Bounce(_)
            )
            && envelope.origin.is_client()
            && self.level() >= Level::REFUSED_CORRECTIONS
        {
            self.emit(Event::Refused(sender, &stanza), context);
            if let Some(client) = &mut context.sending {
                client.has_refusals = true;
            }
        }
        self.record(sender, &stanza, outcome, context);
        context.cause = outer;
    }

    /// The error for a stanza that its sender's node has refused.
    fn refuse(&self, envelope: &Envelope<'_>, condition: StanzaCondition) -> Outcome {
        use StanzaCondition::{PolicyViolation, ResourceConstraint};

        let stanza = envelope.stanza;
        if matches!(condition, PolicyViolation | ResourceConstraint)
            && self.level() >= Level::APPROVAL_HOOKS
            && let Some(text) = stanza.refusal_text()
        {
            let error = stanza.error_reply(condition, Some(&text));
            return error.map_or(Outcome::Discarded, Outcome::Bounce);
        }

        first!(self, M => M::reject(self, envelope, condition)).unwrap_or(Outcome::Error(condition))
    }

    /// Passes a valid stanza to the modules, and routes it unless one of them decides.
    pub(super) fn decide(&mut self, envelope: &Envelope<'_>, context: &mut Context) -> Outcome {
        first!(self, M => M::outbound(&mut self.effects(context), envelope))
            .unwrap_or_else(|| self.route_by_domain(envelope, context))
    }

    /// A session that has just ended counts as a bridge's, which has neither state nor shares.
    pub(super) fn kind_of(&self, id: SessionId) -> SessionKind {
        let session = self.sessions.get(&id);
        session.map_or(SessionKind::Bridge, Session::kind)
    }

    fn route_by_domain(&mut self, envelope: &Envelope<'_>, context: &mut Context) -> Outcome {
        let Envelope {
            sender,
            domain,
            stanza,
            ..
        } = *envelope;
        match self
            .bridges
            .get(domain)
            .map(|it| (it.is_shared(), it.session))
        {
            Some((true, _)) => self.route_to_shared(sender, domain, stanza.clone(), context),
            Some((false, Some(session))) => self.deliver(sender, session, stanza.clone(), context),
            Some((false, None)) => Outcome::Error(StanzaCondition::RemoteServerTimeout),
            None if self.is_local(domain) => self.route_locally(envelope, context),
            None => self.route_to_remote(sender, stanza, context),
        }
    }

    /// Routes a stanza to an XMPP domain itself, or to a user at it.
    fn route_locally(&mut self, envelope: &Envelope<'_>, context: &mut Context) -> Outcome {
        let Envelope { sender, stanza, .. } = *envelope;
        let Some(to) = stanza.to().and_then(|to| Jid::from_normalized(&to).ok()) else {
            return Outcome::Error(StanzaCondition::BadRequest);
        };
        if let Some(user) = to.entity()
            && let Some(outcome) =
                first!(self, M => M::inbound(&mut self.effects(context), envelope, &to, user))
        {
            return outcome;
        }

        let unavailable = Outcome::Error(StanzaCondition::ServiceUnavailable);
        let kind = stanza
            .stanza_type()
            .filter(|_| stanza.kind == Kind::Iq && to.is_bare());
        let Some(kind @ ("get" | "set")) = kind.as_deref() else {
            return unavailable;
        };

        let own = self.sessions.get(&sender).and_then(|it| it.name.entity());
        let target = match to.entity() {
            None => Target::Server,
            Some(user) if own == Some(user) => Target::Own(user),
            Some(user) => Target::Other(user),
        };

        let (name, namespace) = stanza.payload().unwrap_or_default();
        let request = (kind, name, namespace.as_deref().unwrap_or_default());
        let iq = Iq {
            sender,
            domain: envelope.domain,
            target,
            request,
            stanza,
        };
        first!(self, M => M::iq(&mut self.effects(context), &iq)).unwrap_or(unavailable)
    }

    /// Counts the outcome of an accepted stanza in the ledger, and sends its answer.
    pub(super) fn record(
        &mut self,
        sender: SessionId,
        stanza: &RoutedStanza,
        outcome: Outcome,
        context: &mut Context,
    ) {
        match outcome {
            Outcome::Queued => {}
            Outcome::Handled => self.ledger.delivered += 1,
            Outcome::Discarded => self.ledger.discarded += 1,
            Outcome::Reply(reply) => {
                self.ledger.delivered += 1;
                self.reply(sender, reply, context);
            }
            Outcome::Bounce(error) => {
                self.ledger.bounced += 1;
                self.reply(sender, error, context);
            }
            Outcome::Result(payload) => match stanza.result_reply(&payload) {
                Some(reply) => {
                    self.record(sender, stanza, Outcome::Reply(reply), context);
                    context.offset += 1;
                }
                None => self.record(
                    sender,
                    stanza,
                    Outcome::Error(StanzaCondition::BadRequest),
                    context,
                ),
            },
            Outcome::Error(condition) | Outcome::Explained(condition, _) => {
                let text = match outcome {
                    Outcome::Explained(_, text) => Some(text),
                    _ => None,
                };
                let text = self.effects(context).error_text(condition, text);
                let text = text.as_deref();
                let error = match stanza.to() {
                    Some(_) => stanza.error_reply(condition, text),
                    // The stanza was not sent to a valid JID, so the error comes from the server.
                    None => {
                        let client = self.sessions.get(&sender).filter(|it| it.is_client());
                        stanza.error_reply_from(
                            client.map_or(&self.domain, |it| it.name.domain()),
                            condition,
                            text,
                        )
                    }
                };
                self.record(
                    sender,
                    stanza,
                    error.map_or(Outcome::Discarded, Outcome::Bounce),
                    context,
                );
            }
        }
    }

    /// Queues an accepted stanza for a session.
    pub(super) fn deliver(
        &mut self,
        sender: SessionId,
        recipient: SessionId,
        stanza: RoutedStanza,
        context: &mut Context,
    ) -> Outcome {
        let request = context
            .from_shared
            .then(|| Request::sent(&stanza))
            .flatten();
        let item = context.item(stanza, true);
        if let Err(condition) = self.effects(context).enqueue_accepted(recipient, item) {
            return Outcome::Error(condition);
        }
        if let Some(request) = request {
            self.remember_request(sender, request, context);
        }
        Outcome::Queued
    }

    /// Answers a stanza that waited in the queue of an ended session by an error.
    pub(super) fn bounce_queued(
        &mut self,
        item: &Item,
        condition: StanzaCondition,
        context: &mut Context,
    ) {
        self.bounce_explained(
            item,
            condition.into(),
            "not confirmed by its recipient",
            context,
        );
    }

    /// Answers a queued stanza by an error with this text, and counts its outcome in the ledger.
    pub(super) fn bounce_explained(
        &mut self,
        item: &Item,
        error: StanzaError,
        text: &str,
        context: &mut Context,
    ) {
        // Every path below is the item's outcome, so its sender's share is free again.
        self.end_lease(item);

        // A stanza of the server's own has no sender to tell.
        if !item.original {
            self.ledger.replies_dropped += 1;
            return;
        }

        // Errors and results are never answered (RFC 6120, 8.3.1).
        let Some(reply) = item.stanza.error_reply(error, Some(text)) else {
            self.ledger.discarded += 1;
            return;
        };

        self.ledger.expired += 1;
        let from = item
            .stanza
            .from()
            .and_then(|from| Jid::from_normalized(&from).ok());
        // A service, such as a room, has no session. Only its module knows for whom it has sent.
        if from
            .as_ref()
            .is_some_and(|from| self.is_service(from.domain()))
        {
            if first!(self, M => M::return_error(&mut self.effects(context), &reply)) != Some(true)
            {
                self.ledger.replies += 1;
                self.ledger.replies_dropped += 1;
            }
            return;
        }

        // The API sends messages from a bare JID, for which no session takes the error. So modules
        // are told.
        if reply.kind == Kind::Message && from.as_ref().is_some_and(Jid::is_bare) {
            self.emit(Event::Returned(&reply), context);
        }

        // The stanza may have outlasted its sender's session. The error from another server then
        // goes to another client of that user.
        let (sender, reply) = match from {
            Some(from) => match self.session_of(&from, &reply, context) {
                Some(sender) => (Some(sender), reply),
                None => self
                    .for_other_client(&from, &reply)
                    .map_or((None, reply), |(client, reply)| (Some(client), reply)),
            },
            None => (None, reply),
        };

        // The error for a chat state is of no use later.
        if !item.stanza.is_chat_state() && self.accept_error(sender, &reply, context) {
            return;
        }

        match sender {
            Some(sender) => {
                self.reply(sender, reply, context);
                // Each reply needs an offset of its own, as each accepted stanza has one.
                context.offset += 1;
            }
            None => {
                // Nobody can take the error. It is counted all the same, so that the loss shows.
                self.ledger.replies += 1;
                self.ledger.replies_dropped += 1;
            }
        }
    }

    /// Whether this is the session of a sleeping phone.
    pub(crate) fn is_asleep(&self, id: SessionId) -> bool {
        sleep::is_asleep(self, id)
    }

    /// Queues a stanza of the server's own. Returns whether there was space.
    pub(super) fn reply(
        &mut self,
        to: SessionId,
        stanza: RoutedStanza,
        context: &mut Context,
    ) -> bool {
        self.ledger.replies += 1;
        let item = context.item(stanza, false);
        let fits = self.enqueue(to, item, context).is_ok();
        self.ledger.replies_dropped += u64::from(!fits);
        fits
    }

    /// Appends an item to the queue of a session, or returns the item if there is no space.
    pub(super) fn enqueue(
        &mut self,
        to: SessionId,
        item: Item,
        context: &mut Context,
    ) -> Result<(), Item> {
        if !self.has_space_in_state(to, item.cost(), item.original)
            || !sleep::admit(&mut self.effects(context), to, &item)
        {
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
        context: &mut Context,
    ) -> Result<(), Item> {
        self.requeue_if(to, item, context, |_| true).map(|_| ())
    }

    /// Like [`Self::requeue`], if the session meets a condition. Returns whether it is its user's
    /// only client.
    pub(super) fn requeue_if(
        &mut self,
        to: SessionId,
        item: Item,
        context: &mut Context,
        condition: impl FnOnce(&Session) -> bool,
    ) -> Result<bool, Item> {
        let limits = self.limits;
        let found = self.sessions.get_mut_with_flag(to);
        let Some((session, is_only_client)) = found.filter(|(it, _)| condition(it)) else {
            return Err(item);
        };

        // Routes have limits and a budget of their own.
        if session.route.is_some() {
            return self.enqueue_routed(to, item, context).map(|()| false);
        }

        let cost = item.cost();
        if !fits(session, &limits, self.level, &item) {
            return Err(item);
        }

        // A phone may sleep for hours, while its contacts come and go.
        let condense = self.level >= Level::DEVICES
            && session.attached.is_none()
            && item.stanza.kind == Kind::Presence
            && is_due_for_condensing(session, to, &item)
            // The presence of an occupant who leaves replaces no other, and hundreds may leave at
            // once.
            && item.stanza.coalescing() != Coalescing::NeedsPrevious;
        // The queue takes the item, so what the modules need of it is read first.
        let is_detached = session.attached.is_none();
        let is_request = item.is_request();
        let needs_app =
            is_detached && self.level >= Level::PUSH_NEW_ROOMS && push::needs_app(&item);

        // A text that several queues share counts only once.
        let already_counted = self.copies.add(&item);
        session.queue.push(item);
        context.traffic.queued += 1;
        context.traffic.queued_bytes += cost;
        self.queued_bytes += cost - already_counted;

        // One wake-up suffices for consecutive stanzas, and a detached session has no stream to
        // wake.
        if session.attached.is_some() && context.events.last() != Some(&ApplyEvent::Session(to)) {
            context.events.push(ApplyEvent::Session(to));
        }
        if condense {
            // Nothing after `carried` can have been written, so the counters of XEP-0198 stay
            // right.
            let written = session.carried;
            self.condense(to, written);
        }
        if is_detached {
            sleep::on_queued(&mut self.effects(context), to, is_request);
        }
        if needs_app {
            push::wake_soon(&mut self.effects(context), to);
        }
        Ok(is_only_client)
    }
}

/// Whether it is time to look for outdated presences in the queue of a session.
///
/// Everybody in a room gets the same presence at the same position in the log. So the time also
/// depends on the session, or one presence would make the router read the queues of all. The longer
/// a queue is, the less often it is read.
fn is_due_for_condensing(session: &Session, id: SessionId, item: &Item) -> bool {
    let every = PRESENCES.max(session.queue.len() as u64 / 2);
    let number = checksum_numbers([item.index, u64::from(item.offset), id.0 as u64]);
    number.is_multiple_of(every)
}
