//! Removes stanzas from the queue of a route that will not be delivered, and tells their senders
//! why.
//!
//! Each failed attempt removes the IQs that have waited for a minute, and the presences that later
//! ones replace. So nothing expires while a link lives, and no timer is needed.

use std::collections::BTreeSet;

use super::MINUTE;
use super::sending::{is_push_request, is_removal, is_status};
use crate::error::{StanzaCondition, StanzaError};
use crate::module::Event;
use crate::modules::federation::{self, Access};
use crate::router::sessions::queue::Gone;
use crate::router::{ApplyEvent, Context, Effects, Item, Level, Router, SessionId};
use crate::stanza::Kind;

/// How long an IQ waits. Clients give up on an answer earlier, and a late push notification is of
/// no use.
const IQ_TIMEOUT: u64 = MINUTE;

impl Router {
    pub(super) fn trim_route(
        &mut self,
        id: SessionId,
        error: (StanzaError, &str),
        context: &mut Context,
    ) {
        let now = context.stamp;
        let is_late = |_, it: &Item| it.stanza.kind == Kind::Iq && it.stamp + IQ_TIMEOUT <= now;
        let late = self.take_routed(id, is_late, context);
        self.return_routed(id, &late, error, context);

        let Some(session) = self.sessions.get(&id) else {
            return;
        };
        let items: Vec<&Item> = session.queue.items().collect();
        let mut newer = BTreeSet::new();
        let replaced: BTreeSet<usize> = (0..items.len())
            .rev()
            .filter(|at| is_status(items[*at]))
            .filter(|at| !newer.insert((items[*at].stanza.from(), items[*at].stanza.to())))
            .collect();
        for item in self.take_routed(id, |at, _| replaced.contains(&at), context) {
            self.end_lease(&item);
            self.ledger.discarded += u64::from(item.original);
        }
    }

    /// Empties the queues of all routes.
    pub(in crate::router) fn return_all_routed(&mut self, context: &mut Context) {
        let error = (
            StanzaCondition::RemoteServerTimeout.into(),
            "this server was restored from a backup, and may have delivered this before",
        );
        for id in Vec::from_iter(self.routes.ids()) {
            let items = self.take_routed(id, |_, _| true, context);
            self.return_routed(id, &items, error, context);
        }
    }

    /// Removes the chosen items, and the link if there are any. The caller gives them their
    /// outcome.
    pub(super) fn take_routed(
        &mut self,
        id: SessionId,
        is_taken: impl Fn(usize, &Item) -> bool,
        context: &mut Context,
    ) -> Vec<Item> {
        let has_any = self.sessions.get(&id).is_some_and(|session| {
            let mut items = session.queue.items().enumerate();
            items.any(|(at, item)| is_taken(at, item))
        });
        if !has_any {
            return Vec::new();
        }
        self.detach_route(id, context);
        let mut taken = Vec::new();
        let mut gone = Gone::default();
        self.change_route_queue(id, |queue| {
            for (at, item) in queue.take().into_iter().enumerate() {
                if is_taken(at, &item) {
                    gone.cost += item.cost();
                    gone.shared.extend(item.shared_text());
                    taken.push(item);
                } else {
                    queue.push(item);
                }
            }
        });
        self.release(&gone);
        taken.iter().for_each(|it| self.routes.senders.remove(it));
        if let Some(session) = self.sessions.get_mut(&id)
            && let Some(route) = &mut session.route
        {
            session.epoch = session.epoch.wrapping_add(1);
            route.careful_until = route.careful_until.min(session.queue.end());
            context.events.push(ApplyEvent::RouteWaits);
        }
        taken
    }

    /// Bounces the first item, if it has this position. The others keep theirs.
    pub(super) fn return_first(
        &mut self,
        id: SessionId,
        position: u64,
        error: (StanzaError, &str),
        context: &mut Context,
    ) {
        let queue = self.sessions.get(&id).map(|it| &it.queue);
        let queue = queue.filter(|it| it.confirmed() + 1 == position);
        if let Some(item) = queue.and_then(|it| it.items().next().cloned())
            && let Some((gone, _)) = self.pop_routed(id, position)
        {
            self.release(&gone);
            self.return_routed(id, &[item], error, context);
        }
    }

    /// Answers items that have left the queue by an error with this reason.
    pub(super) fn return_routed(
        &mut self,
        id: SessionId,
        items: &[Item],
        (cause, reason): (StanzaError, &str),
        context: &mut Context,
    ) {
        let Some(remote) = self.jid_of(id).filter(|_| !items.is_empty()) else {
            return;
        };
        self.routes.history.totals.returned += items.len() as u64;
        if let Some(route) = self.route_mut(id) {
            route.returned += items.len() as u64;
        }
        let text = format!("Cannot deliver to {remote}: {reason}");
        for item in items {
            self.bounce_explained(item, cause, &text, context);
            let stanza = &item.stanza;
            if !item.original
                && stanza.kind != Kind::Message
                && !stanza.can_wait()
                && let Some(error) = stanza.error_reply(cause, Some(&text))
            {
                self.emit(Event::Undelivered(stanza, &error), context);
            }
        }
    }
}

impl Effects<'_> {
    /// The routes whose pairs have this access.
    pub(crate) fn routes_with(&self, access: Access) -> BTreeSet<SessionId> {
        let routes = self.routes().filter(|(_, session, route)| {
            federation::access(self, &route.local, session.name.as_str()) == access
        });
        routes.map(|(id, ..)| id).collect()
    }

    /// Ends those of these routes that may now carry only push, and have none queued. A route would
    /// admit the streams of its server, whose messages would be discarded without an error.
    pub(crate) fn end_restricted_routes(&mut self, routes: &BTreeSet<SessionId>) {
        for &id in self.routes_with(Access::Push).intersection(routes) {
            if self.session(id).is_some_and(|it| it.queue.is_empty()) {
                self.router.end_route(id, self.context);
            }
        }
    }

    /// Ends the routes of closed pairs, bounces what may no longer be sent, and tells modules and
    /// nodes.
    pub(crate) fn apply_federation_policy(&mut self) {
        let router = &mut *self.router;
        let context = &mut *self.context;
        let routes: Vec<(SessionId, Access, bool)> = router
            .routes()
            .map(|(id, session, route)| {
                let local = route.local.as_str();
                let remote = session.name.as_str();
                let access = federation::access(router, local, remote);
                (id, access, federation::is_closing(router, local, remote))
            })
            .collect();
        let mut closed = Vec::new();
        for (id, access, is_closing) in routes {
            // The change may have removed the cause of a failure.
            if let Some(route) = router.route_mut(id) {
                route.retry_soon();
            }
            if access == Access::Full {
                continue;
            }
            let is_denied = |_, it: &Item| match access {
                Access::Closed => !(is_closing && is_removal(&it.stanza)),
                Access::Push | Access::Full => !is_push_request(&it.stanza),
            };
            let items = router.take_routed(id, is_denied, context);
            let error = (
                StanzaCondition::NotAllowed.into(),
                "the federation policy of this server has changed",
            );
            router.return_routed(id, &items, error, context);
            match access == Access::Closed && !is_closing {
                true if router.level >= Level::EXCLUDED_OCCUPANTS => closed.push(id),
                true => router.end_route(id, context),
                false => {}
            }
        }
        // A room can return an error only in the name of an occupant that it still has.
        router.emit(Event::FederationChanged, context);
        // A route that a room has just used to tell its occupants keeps its link.
        for id in closed {
            let pair = router.sessions.get(&id);
            let pair = pair.and_then(|it| Some((&it.route()?.local, it.name.as_str())));
            if !pair.is_some_and(|(local, remote)| federation::is_closing(router, local, remote)) {
                router.end_route(id, context);
            }
        }
        context
            .events
            .extend([ApplyEvent::FederationChanged, ApplyEvent::RouteWaits]);
    }
}
