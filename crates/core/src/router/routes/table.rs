//! Opens and ends routes, and counts what they hold.
//!
//! An idle route stays for a while, because it remembers that its server was reached: a day if it
//! was, an hour if the server was only heard, and otherwise five minutes.
//!
//! # Bounds
//! Senders and new incoming streams are refused at [`MAX_ROUTES`]. From three quarters of that on,
//! a new route replaces an idle one. One registered domain may have an eighth of the free places.
//! One sender may open [`OPENED`] routes in an hour. Strangers at other servers can take all
//! places, so other senders have [`RESERVED_ROUTES`] more.
//!
//! A pair that is already authenticated always gets its route, because its stanzas are
//! acknowledged. So the number can exceed the maximum by the pairs of the open incoming streams,
//! which nodes limit.

use std::collections::BTreeSet;
use std::io;

use serde::{Deserialize, Serialize};

use super::senders::Senders;
use super::{HOUR, MINUTE, REMEMBERED_PERIOD, Route, RouteTotals};
use crate::jid::Jid;
use crate::module::Event;
use crate::modules::SessionSlots;
use crate::modules::federation::{self, Access, registered_domain};
use crate::router::sessions::queue::Gone;
use crate::router::snapshot::malformed;
use crate::router::{
    BridgeLimits, Budget, Context, CounterBase, Digest, Level, Party, Queue, Router, Session,
    SessionId, Shared, Tally,
};

/// The number of routes from which new pairs are refused.
pub const MAX_ROUTES: usize = 8192;
/// The further routes that all senders but strangers may open, for registered domains with fewer
/// than [`DOMAIN_SHARE`].
const RESERVED_ROUTES: usize = 1024;
/// The routes that one sender may open in an hour, and the same while more than half of all places
/// are taken.
const OPENED: [u64; 2] = [512, 64];
/// One registered domain may have this part of the free places.
const DOMAIN_SHARE: usize = 8;
/// The least time for which a route stays.
const MIN_ROUTE_LIFETIME: u64 = 5 * MINUTE;
/// The routes that one command looks at to find idle ones.
const MAX_SCANNED_ROUTES: usize = 128;

/// The index of all routes. All but the history follows from the sessions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::router) struct Routes {
    /// Each route, by [`Route::due`].
    due: Shared<BTreeSet<(u64, SessionId)>>,
    /// The routes and the queued bytes of each registered domain.
    counts: Tally,
    bytes: Tally,
    /// The bytes in all queues, and the part of them that is not shared with other queues.
    sizes: (u64, u64),
    pub(super) senders: Senders,
    pub(super) history: History,
}

/// What outlives single routes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::router) struct History {
    pub(super) totals: RouteTotals,
    /// Whether a route may be [held](Route::is_held).
    pub(super) has_held: bool,
    /// The routes that each party has opened in this hour since 1970.
    hour: u64,
    opened: Tally,
}

impl Routes {
    pub(super) fn ids(&self) -> impl Iterator<Item = SessionId> {
        self.due.iter().map(|(_, id)| *id)
    }

    /// The time at which a route may have become idle.
    pub(in crate::router) fn deadline(&self) -> Option<u64> {
        self.due.first().map(|(due, _)| *due)
    }

    pub(super) fn bytes_of(&self, registered: &str) -> u64 {
        self.bytes.named(registered)
    }

    /// The bytes that only routes hold.
    pub(in crate::router) fn own_bytes(&self) -> u64 {
        self.sizes.1
    }

    /// The queued bytes of each registered domain.
    pub(in crate::router) fn holders(&self) -> impl Iterator<Item = (&str, u64)> {
        self.bytes.parties()
    }

    /// Adds nothing for a cluster that has never federated.
    pub(in crate::router) fn digest(&self, digest: &mut Digest) {
        let History {
            totals,
            has_held,
            hour,
            opened,
        } = &self.history;
        if *totals != RouteTotals::default() || *hour > 0 {
            digest.add(&(totals, has_held, hour, opened.checksum()));
        }
    }

    fn add(&mut self, id: SessionId, session: &Session, due: u64) {
        self.due.to_mut().insert((due, id));
        let domain = registered_domain(session.name.as_str());
        self.counts.change_named(domain, (0, 1));
        self.resize(domain, (0, 0), sizes(&session.queue));
        session.queue.items().for_each(|it| self.senders.add(it));
    }

    fn resize(&mut self, registered: &str, before: (u64, u64), after: (u64, u64)) {
        self.bytes.change_named(registered, (before.0, after.0));
        self.sizes.0 = self.sizes.0 + after.0 - before.0;
        self.sizes.1 = self.sizes.1 + after.1 - before.1;
    }
}

impl Router {
    /// The number of routes.
    pub fn route_count(&self) -> usize {
        self.routes.due.len()
    }

    /// The bytes that wait for all other servers together.
    pub fn route_budget(&self) -> Budget {
        Budget {
            used: self.routes.sizes.0,
            limit: self.limits.state_bytes / 4,
        }
    }

    pub(crate) fn route_totals(&self) -> RouteTotals {
        self.routes.history.totals
    }

    /// The only way to change the queue of a route. The caller updates [`Routes::senders`].
    pub(super) fn change_route_queue<T>(
        &mut self,
        id: SessionId,
        change: impl FnOnce(&mut Queue) -> T,
    ) -> Option<T> {
        let session = self.sessions.get_mut(&id).filter(|it| it.route.is_some())?;
        let before = sizes(&session.queue);
        let done = change(&mut session.queue);
        let domain = registered_domain(session.name.as_str());
        self.routes.resize(domain, before, sizes(&session.queue));
        Some(done)
    }

    /// Removes the items up to a position, and also returns their number.
    pub(super) fn pop_routed(&mut self, id: SessionId, upto: u64) -> Option<(Gone, u64)> {
        let queue = &self
            .sessions
            .get(&id)
            .filter(|it| it.route.is_some())?
            .queue;
        let before = queue.confirmed();
        for (item, _) in queue.items().zip(before..upto) {
            self.routes.senders.remove(item);
        }
        self.change_route_queue(id, |it| (it.confirm(upto), it.confirmed() - before))
    }

    pub(super) fn has_space_for_route(&self, remote: &str) -> bool {
        let free = MAX_ROUTES.saturating_sub(self.route_count()) as u64;
        self.routes.counts.named(registered_domain(remote)) < free / DOMAIN_SHARE as u64
    }

    /// Opens a route on behalf of the sender whose stanza is being applied. The error is a text for
    /// that sender.
    pub(super) fn open_for_sender(
        &mut self,
        local: &str,
        remote: &str,
        context: &mut Context,
    ) -> Result<SessionId, &'static str> {
        let payer = self.effects(context).payer().clone();
        let hour = context.stamp / HOUR;
        let max = OPENED[usize::from(self.route_count() > MAX_ROUTES / 2)];
        let history = &mut self.routes.history;
        let is_stuck = self.level >= Level::FUTURE_QUOTA_PERIODS && history.hour > hour + 1;
        if history.hour < hour || is_stuck {
            history.hour = hour;
            history.opened = Tally::default();
        }
        if history.opened.named(payer.name()) >= max {
            return Err("You have contacted too many new servers. Try again in an hour");
        }
        // With fewer free places, no domain has a share.
        let missing = (self.route_count() + DOMAIN_SHARE).saturating_sub(MAX_ROUTES);
        self.evict_routes(1 + missing, context);
        let has_reserve = self.level >= Level::REMOTE_CONTACT_SHARES
            && !matches!(payer, Party::Remote(_))
            && self.route_count() < MAX_ROUTES + RESERVED_ROUTES
            && self.routes.counts.named(registered_domain(remote)) < DOMAIN_SHARE as u64;
        let id = (has_reserve || self.has_space_for_route(remote))
            .then(|| self.open_route(local, remote, context));
        let id = id
            .flatten()
            .ok_or("The maximum number of routes to other servers has been reached")?;
        if payer != Party::Server {
            let opened = &mut self.routes.history.opened;
            opened.change_named(payer.name(), (0, 1));
        }
        Ok(id)
    }

    /// Opens a route for stanzas from a stream that its node has admitted. They are lost without
    /// one, so no limit applies.
    pub(super) fn open_for_receiver(&mut self, local: &str, remote: &str, context: &mut Context) {
        self.evict_routes(1, context);
        self.open_route(local, remote, context);
    }

    pub(super) fn open_for_trial(&mut self, local: &str, remote: &str, context: &mut Context) {
        match self.route_mut(SessionId::of_route(local, remote)) {
            Some(route) => route.used = context.stamp,
            None => {
                if federation::access(self, local, remote) != Access::Closed {
                    self.evict_routes(1, context);
                    if self.route_count() < MAX_ROUTES {
                        self.open_route(local, remote, context);
                    }
                }
            }
        }
    }

    fn open_route(&mut self, local: &str, remote: &str, context: &Context) -> Option<SessionId> {
        let id = SessionId::of_route(local, remote);
        let name = Jid::from_normalized(remote).ok();
        let name = name.filter(|it| it.domain() == remote && !self.sessions.contains_key(&id))?;
        let due = (context.stamp + MIN_ROUTE_LIFETIME).next_multiple_of(MINUTE);
        let session = Session {
            name,
            managed: false,
            counter_base: CounterBase::default(),
            // An earlier route of the pair had the same id. Claims and pings for that one must not
            // match.
            epoch: (context.index as u32).wrapping_mul(0x9e37_79b9),
            attached: None,
            stream: 0,
            since: context.stamp,
            accepted: 0,
            queue: Queue::default(),
            carried: 0,
            newcomer: None,
            unconfirmed: false,
            detach_seconds: 0,
            polling: None,
            slots: SessionSlots::default(),
            limits: BridgeLimits::default(),
            shared: None,
            route: Some(Box::new(Route {
                local: local.to_owned(),
                used: context.stamp,
                due,
                ..Route::default()
            })),
        };
        self.routes.add(id, &session, due);
        self.sessions.insert(id, session);
        Some(id)
    }

    /// Ends up to `count` idle routes if there are many. Those that were never reached are due
    /// first.
    fn evict_routes(&mut self, count: usize, context: &mut Context) {
        if self.route_count() < MAX_ROUTES / 4 * 3 {
            return;
        }
        let idle: Vec<SessionId> = self
            .routes()
            .take(MAX_SCANNED_ROUTES)
            .filter(|(_, session, route)| is_idle(session) && route.used + MINUTE <= context.stamp)
            .map(|(id, ..)| id)
            .take(count)
            .collect();
        for id in idle {
            self.end_route(id, context);
        }
    }

    pub(in crate::router) fn end_idle_routes(&mut self, context: &mut Context) {
        let now = context.stamp;
        let due = self.routes.due.iter().take_while(|(due, _)| *due <= now);
        for (due, id) in due.take(MAX_SCANNED_ROUTES).copied().collect::<Vec<_>>() {
            let is_idle = self.sessions.get(&id).is_some_and(is_idle);
            let Some(route) = self.route_mut(id) else {
                continue;
            };
            let end = route.used
                + match (route.reached, route.heard) {
                    (Some(_), _) => REMEMBERED_PERIOD,
                    (None, Some(_)) => HOUR,
                    (None, None) => MIN_ROUTE_LIFETIME,
                };
            if is_idle && end <= now {
                self.end_route(id, context);
                continue;
            }
            let next = end.max(now + MIN_ROUTE_LIFETIME).next_multiple_of(MINUTE);
            route.due = next;
            let index = self.routes.due.to_mut();
            index.remove(&(due, id));
            index.insert((next, id));
        }
    }

    /// Ends a route whose queue is empty.
    pub(super) fn end_route(&mut self, id: SessionId, context: &mut Context) {
        self.detach_route(id, context);
        let Some(session) = self.sessions.remove(&id) else {
            return;
        };
        let due = session.route().map_or(0, |it| it.due);
        self.routes.due.to_mut().remove(&(due, id));
        let domain = registered_domain(session.name.as_str());
        self.routes.counts.change_named(domain, (1, 0));
        self.emit(Event::RouteEnded(id), context);
    }

    /// What a snapshot has of the routes besides their sessions; `None` if the cluster has never
    /// federated.
    pub(in crate::router) fn stored_routes(&self) -> Option<impl Serialize> {
        let routes: Vec<_> = self.routes().map(|(id, _, route)| (id, route)).collect();
        let history = &self.routes.history;
        (!routes.is_empty() || *history != History::default()).then_some((history, routes))
    }

    /// Reads the result of [`Self::stored_routes`].
    pub(in crate::router) fn restore_routes(
        &mut self,
        (history, routes): (History, Vec<(SessionId, Route)>),
    ) -> io::Result<()> {
        self.routes.history = history;
        for (id, route) in routes {
            let session = self.sessions.get_mut(&id);
            let session =
                session.ok_or_else(|| malformed("route without a session in snapshot"))?;
            self.detached.remove(&id);
            self.routes.add(id, session, route.due);
            session.route = Some(Box::new(route));
        }
        Ok(())
    }

    /// The index as it follows from the sessions.
    #[cfg(feature = "testing")]
    pub(in crate::router) fn count_routes(&self) -> Routes {
        let mut routes = Routes {
            history: self.routes.history.clone(),
            ..Routes::default()
        };
        for (id, session) in self.sessions() {
            if let Some(route) = session.route() {
                routes.add(id, session, route.due);
            }
        }
        routes
    }
}

fn is_idle(session: &Session) -> bool {
    session.attached.is_none() && session.queue.is_empty()
}

fn sizes(queue: &Queue) -> (u64, u64) {
    (queue.cost(), queue.cost() - queue.broadcast_load().bytes)
}
