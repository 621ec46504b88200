//! The shares of clients and other servers as senders: in the queue of one recipient, and in all
//! queues together.
//!
//! A stanza is charged only while its queue, or all queues together, are more than an eighth full.
//! It then stays charged until it has its outcome, also if it moves to another queue. Bridges have
//! no share as senders: administrators limit them.
//!
//! Remote strangers leave a quarter of a client's queue to others, and a part of its user's share
//! in all queues.

use super::{Party, Pool, Priority};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::sleep;
use crate::router::sessions::queue::Load;
use crate::router::{Budget, Effects, Item, Position, Router, Session, SessionId};
use crate::stanza::RoutedStanza;

/// A connected recipient with fewer bytes in its queue keeps up, so calls and conversations with it
/// go on.
const SHORT_QUEUE_BYTES: u64 = 64 << 10;
/// Up to here, its queue is not charged for the load of others, so a cluster with many offline
/// messages stays as fast.
const IDLE_QUEUE_BYTES: u64 = 4 << 10;
const STRANGERS_EXCEED: &str = "The share of strangers in the queue of the recipient is used up";

impl Effects<'_> {
    /// Queues the accepted stanza with one look-up, if the client is connected and so little waits
    /// that no share applies. Returns whether it is its user's only client. After `None`, nothing
    /// has changed.
    pub(crate) fn deliver_uncontended(
        &mut self,
        to: SessionId,
        stanza: RoutedStanza,
    ) -> Option<bool> {
        let item = self.context.item(stanza, true);
        if self.context.from_shared
            || sleep::is_tracked(self, to)
            || self.state_budget().is_contended()
            || !self.has_space_in_state(to, item.cost(), true)
        {
            return None;
        }

        let limits = self.limits;
        let keeps_up = |it: &Session| {
            let (load, (stanzas, bytes)) = (it.queue.load(), it.queue_limits(&limits));
            it.attached.is_some() && load.stanzas < stanzas / 8 && load.bytes < bytes / 8
        };
        let queued = self.router.requeue_if(to, item, self.context, keeps_up);
        queued.ok()
    }

    /// Queues the accepted stanza for a session, within the share of its sender.
    pub(in crate::router) fn enqueue_accepted(
        &mut self,
        to: SessionId,
        item: Item,
    ) -> Result<(), StanzaCondition> {
        let position = (item.index, item.offset);
        let cost = item.cost();
        let mut leased = None;
        if self.context.cause.is_charged
            && let Some(session) = self.session(to)
        {
            // Stanzas that a room passes on have their space beside the others, so each kind is
            // judged by its own load.
            let (accepted, relayed) = session.queue.accepted_load();
            let load = if item.relayed {
                relayed
            } else {
                accepted.without(relayed)
            };
            let limits = session.queue_limits(&self.limits);

            // Routes have a budget of their own, apart from the queues of clients and bridges.
            let (is_connected, pool) = match session.route() {
                Some(route) => (route.is_connected, ("routes", self.route_budget())),
                None => (session.attached.is_some(), ("queues", self.state_budget())),
            };

            // A lease costs time and state, so senders are charged only when space gets scarce. The
            // load of other queues alone does not slow down an idle recipient.
            let is_idle = is_connected && load.bytes + cost < IDLE_QUEUE_BYTES;
            if is_contended(load, limits) || !is_idle && pool.1.is_contended() {
                self.check_flow(session.name.bare_str(), load, limits)?;
                if session.is_client() && self.is_from_stranger() {
                    self.check_strangers(to, load, limits)?;
                }

                // A recipient that keeps up frees the space soon, so its senders get a larger
                // share.
                self.check_sender(pool, is_connected && load.bytes < SHORT_QUEUE_BYTES)?;
                leased = Some(session.name.clone());
            }
        }
        if let Err(item) = self.router.enqueue(to, item, self.context) {
            // `enqueue` does not tell which limit was reached, but the sender's error should.
            return Err(self.exceeds(match self.has_space_in_state(to, cost, true) {
                true if self.is_route(to) && !self.has_share_in_routes(to, &item) => {
                    "The share of one sender in the queues for other servers is used up"
                }
                true => "The queue of the recipient is full",
                false if self.is_route(to) => {
                    "The share of the remote domain in the budget `routes` is used up"
                }
                false => "The share of the recipient in the budget `queues` is used up",
            }));
        }

        // The lease begins only now, because a refused stanza would never end it.
        if let Some(recipient) = leased {
            self.lease(position, recipient.bare_str(), cost);
        }
        Ok(())
    }

    /// Charges the sender for a stanza that fits into the queue of an offline user, or refuses it.
    pub(in crate::router) fn charge_offline(
        &mut self,
        jid: BareJid<'_>,
        item: &Item,
    ) -> Result<(), StanzaCondition> {
        let Some(user) = self
            .users
            .get(jid)
            .filter(|_| self.context.cause.is_charged)
        else {
            return Ok(());
        };
        let load = user.offline.load();
        let limits = (self.limits.queue_stanzas.into(), self.limits.queue_bytes);
        // The queue counts senders by `from`, which changes with each guest, each remote name, and
        // each room that invites.
        if matches!(self.payer(), Party::Guests | Party::Remote(_))
            || is_contended(load, limits)
            || self.state_budget().is_contended()
        {
            self.check_flow(jid.as_str(), load, limits)?;
            let (_, own) = self.usage().queued.flow(self.payer(), jid.as_str());
            if !self.has_share(jid, own + item.cost(), self.offline_budget().limit) {
                return Err(self.flow_exceeded());
            }
            let twice = user.offline.cost() + item.cost();
            if self.is_from_stranger() && !self.has_share(jid, twice, self.offline_budget().limit) {
                return Err(self.exceeds(STRANGERS_EXCEED));
            }
            self.check_sender(("queues", self.state_budget()), false)?;
            self.lease((item.index, item.offset), jid.as_str(), item.cost());
        }
        Ok(())
    }

    /// What a sender has in a queue counts twice, so it cannot fill the queue.
    fn check_flow(
        &self,
        recipient: &str,
        load: Load,
        (stanzas, bytes): (u64, u64),
    ) -> Result<(), StanzaCondition> {
        let own = self.usage().queued.flow(self.payer(), recipient);
        // The flow includes the other clients of the recipient.
        let exceeds = |own: u64, used: u64, limit| own > 0 && used + own.min(used) >= limit;
        if exceeds(own.0, load.stanzas, stanzas) || exceeds(own.1, load.bytes, bytes) {
            Err(self.flow_exceeded())
        } else {
            Ok(())
        }
    }

    fn check_strangers(
        &self,
        client: SessionId,
        load: Load,
        (stanzas, bytes): (u64, u64),
    ) -> Result<(), StanzaCondition> {
        let fits = load.stanzas < stanzas - stanzas / 4
            && load.bytes < bytes - bytes / 4
            && self.has_space_in_state(client, load.bytes / 3, true);
        if fits {
            Ok(())
        } else {
            Err(self.exceeds(STRANGERS_EXCEED))
        }
    }

    fn flow_exceeded(&self) -> StanzaCondition {
        self.exceeds(match self.payer() {
            Party::Guests => {
                "The share of all anonymous users in the queue of the recipient is used up"
            }
            Party::Remote(_) => {
                "The share of one remote domain in the queue of the recipient is used up"
            }
            _ => "The share of one sender in the queue of the recipient is used up",
        })
    }

    fn check_sender(
        &self,
        (name, Budget { used, limit }): (&'static str, Budget),
        recipient_keeps_up: bool,
    ) -> Result<(), StanzaCondition> {
        let (limit, priority) = if recipient_keeps_up {
            (limit, Priority::Conference)
        } else {
            (limit / 4 * 3, Priority::Normal)
        };
        let pool = Pool {
            name,
            budget: Budget { used, limit },
            has_reserve: false,
        };
        let held = self.usage().queued.tally.of(self.payer());
        self.check_share(pool, (self.payer(), held), priority)
    }

    fn lease(&mut self, position: Position, recipient: &str, cost: u64) {
        let payer = self.payer().clone();
        self.change_usage(|it| it.queued.add(position, payer, recipient, cost));
    }
}

fn is_contended(load: Load, (stanzas, bytes): (u64, u64)) -> bool {
    load.stanzas > stanzas / 8 || load.bytes > bytes / 8
}

impl Router {
    pub(in crate::router) fn has_leases(&self) -> bool {
        self.usage().queued.keys().len() > 0
    }

    /// Discharges the sender of an item that has got its outcome.
    pub(in crate::router) fn end_lease(&mut self, item: &Item) {
        if item.original {
            self.usage_mut().queued.remove((item.index, item.offset));
        }
    }

    /// Discharges the senders of the items that a session is about to confirm.
    pub(in crate::router) fn end_leases(&mut self, session: SessionId, upto: u64) {
        let leases = &self.usage().queued;

        let queue = self.sessions.get(&session).map(|it| &it.queue);
        let ended: Vec<Position> = queue
            .into_iter()
            .flat_map(|queue| queue.items().zip(queue.confirmed()..upto))
            .filter_map(|(item, _)| item.original.then_some((item.index, item.offset)))
            .filter(|it| leases.contains(*it))
            .collect();
        for position in ended {
            self.usage_mut().queued.remove(position);
        }
    }
}
