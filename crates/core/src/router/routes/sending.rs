//! Chooses the route of a stanza, and queues it there.
//!
//! Every stanza that enters the queue of a route passes [`Router::enqueue_routed`]. It takes the
//! pair from the stanza's own addresses and checks the policy, so no module can put a stanza on the
//! link of another pair, which would make the remote server end that link.
//!
//! # Bounds
//! A route has the limits of any queue. All routes together have [`Router::route_budget`], beside
//! the space of users. The routes to one registered domain may hold as much as is still free of
//! three quarters of it, and the last quarter is for domains with short queues. Rooms may fill four
//! fifths of that space. The rest is for direct messages, and for telling occupants that they have
//! left. Each sender has a share of these limits: see `senders`. Replies to strangers stop earlier,
//! so that contacts are still reached.

use super::domain_of;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::federation::{self, Access, Denial, registered_domain};
use crate::modules::push;
use crate::router::quota::{fits, fits_halves, own_load};
use crate::router::{
    ApplyEvent, Budget, Context, Effects, Item, Position, Router, Session, SessionId,
};
use crate::stanza::{Kind, RoutedStanza};

/// A registered domain for which fewer bytes wait keeps up.
const SHORT_QUEUE_BYTES: u64 = 16 << 10;

impl Router {
    /// Routes an accepted stanza to a domain that is not local.
    pub(in crate::router) fn route_to_remote(
        &mut self,
        sender: SessionId,
        stanza: &RoutedStanza,
        context: &mut Context,
    ) -> Outcome {
        match self.route_for(&stanza.to().unwrap_or_default(), stanza, context) {
            Ok(route) => self.deliver(sender, route, stanza.clone(), context),
            Err((condition, None)) => Outcome::Error(condition),
            Err((condition, Some(text))) => Outcome::Explained(condition, text),
        }
    }

    /// The route of a stanza to this address. A new one counts against the sender whose stanza is
    /// being applied.
    pub(in crate::router) fn route_for(
        &mut self,
        to: &str,
        stanza: &RoutedStanza,
        context: &mut Context,
    ) -> Result<SessionId, Denial> {
        if !federation::was_enabled(self) {
            return Err((StanzaCondition::RemoteServerNotFound, None));
        }
        let from = stanza.from().unwrap_or_default();
        let local = domain_of(&from);
        let remote = domain_of(to);
        if let Some(denial) = federation::refusal(self, local, remote)
            && !is_exempt(self, (local, remote), stanza)
        {
            return Err(denial);
        }
        if BareJid::of(&from).is_some_and(|it| self.is_anonymous(it)) {
            let text = "Anonymous users cannot reach other servers";
            return Err((StanzaCondition::NotAllowed, Some(text)));
        }
        let id = SessionId::of_route(local, remote);
        if self.is_route(id) {
            return Ok(id);
        }
        self.open_for_sender(local, remote, context)
            .map_err(|text| (StanzaCondition::ResourceConstraint, Some(text)))
    }

    /// Queues an item for the remote domain of the route `to`, or returns it.
    pub(in crate::router) fn enqueue_routed(
        &mut self,
        to: SessionId,
        item: Item,
        context: &mut Context,
    ) -> Result<(), Item> {
        let remote = self.sessions.get(&to).map(|it| it.name.as_str());
        let id = item
            .to()
            .filter(|it| Some(domain_of(it)) == remote)
            .and_then(|it| self.route_for(&it, &item.stanza, context).ok())
            .filter(|id| !self.effects(context).reply_displaces_others(*id, &item));
        let Some((id, session)) = id.and_then(|id| Some((id, self.sessions.get(&id)?))) else {
            return Err(item);
        };
        let cost = item.cost();
        if !fits(session, &self.limits, self.level, &item) || !self.has_share_in_routes(id, &item) {
            return Err(item);
        }
        let event = match session.attached {
            Some(_) => Some(ApplyEvent::Session(id)),
            None => session
                .wants_link()
                .is_none()
                .then_some(ApplyEvent::RouteWaits),
        };
        let event = event.filter(|it| context.events.last() != Some(it));
        context.events.extend(event);
        context.traffic.queued += 1;
        context.traffic.queued_bytes += cost;
        self.queued_bytes += cost - self.copies.add(&item);
        self.routes.senders.add(&item);
        self.change_route_queue(id, |queue| queue.push(item));
        if let Some(route) = self.route_mut(id) {
            route.is_held = false;
        }
        Ok(())
    }

    /// [`Self::route_budget`] without the part that is reserved for domains with short queues.
    pub fn unreserved_route_budget(&self) -> Budget {
        let Budget { used, limit } = self.route_budget();
        let limit = limit / 4 * 3;
        Budget { used, limit }
    }

    /// Whether so many more bytes may wait for the remote domain of a route.
    pub(in crate::router) fn has_space_in_routes(&self, id: SessionId, cost: u64) -> bool {
        let held = self.held_for(id);
        let Budget { used, limit } = if held < SHORT_QUEUE_BYTES {
            self.route_budget()
        } else {
            self.unreserved_route_budget()
        };
        used + cost + held <= limit
            && self.queued_bytes + cost <= self.limits.state_bytes.saturating_mul(2)
    }

    /// Whether the route of a room has so much space that another occupant displaces none of those
    /// that it has.
    pub(crate) fn has_space_for_occupant(&self, room: BareJid<'_>, remote: &str) -> bool {
        let id = SessionId::of_route(room.domain(), remote);
        self.sessions.get(&id).is_none_or(|it| {
            fits_halves(it, &self.limits, own_load(it), 0, 2)
                && self.has_space_in_routes(id, self.held_for(id))
                && self.has_spare_share(id, room.as_str())
        })
    }

    /// The bytes that wait for the registered domain of a route.
    pub(super) fn held_for(&self, id: SessionId) -> u64 {
        let name = self.sessions.get(&id).map_or("", |it| it.name.as_str());
        self.routes.bytes_of(registered_domain(name))
    }
}

impl Effects<'_> {
    /// Whether an item is a reply to a stranger that would take space which users need to reach
    /// their contacts. A request, such as a push notification that follows an answer, is no
    /// reply.
    fn reply_displaces_others(&self, id: SessionId, item: &Item) -> bool {
        if self.sender() != Some(id) || !self.is_from_stranger() || is_push_request(&item.stanza) {
            return false;
        }
        // The replies of rooms must reach occupants, whose traffic has limits of its own.
        let is_of_users = |it: &&Session| it.route().is_some_and(|it| self.is_local(&it.local));
        let Some(route) = self.session(id).filter(is_of_users) else {
            return false;
        };

        let (Budget { used, limit }, held) = (self.route_budget(), self.held_for(id));
        let quarters = if held < SHORT_QUEUE_BYTES { 3 } else { 2 };
        self.server_load(route) >= 0.75 || used + held > limit / 4 * quarters
    }

    /// Like [`Self::broadcast`] for a remote JID. The items of one route share the text too.
    pub(crate) fn broadcast_to_route(
        &mut self,
        to: &Jid,
        stanza: &RoutedStanza,
        position: Position,
    ) -> bool {
        // The occupant needs the route, so it does not count against whoever speaks in the room.
        let cause = std::mem::take(&mut self.context.cause);
        let route = self.router.route_for(to.as_str(), stanza, self.context);
        self.context.cause = cause;
        let id = match route {
            Ok(id) => id,
            // If the pair is closed, its event follows.
            Err((condition, _)) => return condition != StanzaCondition::ResourceConstraint,
        };
        let mut item = Item::for_all(stanza.clone(), position, self.now());
        item.recipient = Some(Box::new(to.clone()));
        let fits = self.has_space_for_broadcast(id, stanza, position)
            && self.router.enqueue_routed(id, item, self.context).is_ok();
        self.router.ledger.replies += u64::from(fits);
        fits
    }
}

/// Whether a stanza may be sent although its pair lacks [`Access::Full`].
fn is_exempt(router: &Router, (local, remote): (&str, &str), stanza: &RoutedStanza) -> bool {
    if is_push_request(stanza) || push::is_answer_to_provider(router, stanza) {
        return federation::access(router, local, remote) == Access::Push;
    }
    federation::is_closing(router, local, remote) && is_removal(stanza)
}

/// Whether a stanza tells an occupant that it has left its room.
pub(super) fn is_removal(stanza: &RoutedStanza) -> bool {
    stanza.is_self_presence() && stanza.stanza_type().as_deref() == Some("unavailable")
}

/// Whether a stanza may be sent with [`Access::Push`].
pub(super) fn is_push_request(stanza: &RoutedStanza) -> bool {
    stanza.kind == Kind::Iq
        && matches!(stanza.stanza_type().as_deref(), Some("get" | "set"))
        && stanza.to().is_some_and(|to| BareJid::of(&to).is_none())
}

/// Whether an item only tells a contact whether a client is available. Presences in rooms have full
/// JIDs as their recipients.
pub(super) fn is_status(item: &Item) -> bool {
    let stanza = &item.stanza;
    stanza.kind == Kind::Presence
        && stanza.can_wait()
        && stanza.to().is_some_and(|to| !to.contains('/'))
}
