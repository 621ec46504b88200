//! How nodes claim routes, and what follows from a link that has failed.
//!
//! Any ready node may claim a route that has stanzas and no link. The first claim for the current
//! epoch wins. Positions in the queue change only while no node is attached, and then the epoch
//! rises, which also voids the pings that are under way. The exception is
//! [`RouteStep::Turns`], by which the attached node itself asks for a new order of what it has
//! not written.
//!
//! A claim is a compare-and-set on the epoch, so the leader needs no code for it, and a failed node
//! loses a route like any other session. Nodes only report what happened to a link. `apply` decides
//! on back-off and bounces, so these survive the node.
//!
//! A stanza that was written and not confirmed is written again on the next link. So that this
//! ends, the failed links on which the first stanza was written are counted:
//!
//! | Cause | Consequence |
//! |---|---|
//! | rejected | the unconfirmed stanzas are written one at a time; one that is rejected again is bounced |
//! | lost | the same from the second link on; the stanza is bounced after [`MAX_LOST`] links |
//! | unconfirmed | the route soon gives up: see `failure` |

use serde::{Deserialize, Serialize};

use super::LinkFailureKind;
use crate::error::StanzaCondition;
use crate::module::Event;
use crate::router::{ApplyEvent, Context, NodeRun, Router, SessionId, checksum_numbers};

const MAX_LOST: u32 = 8;

/// What a node reports of a route. `stream` is the number of the request that has claimed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RouteStep {
    /// The node wants to serve the route.
    Claim {
        /// The epoch of the session that the node has seen.
        epoch: u32,
    },
    /// The link is authenticated.
    Established {
        /// The claim.
        stream: u64,
    },
    /// The link has failed, and the node lets go of the route.
    Failed {
        /// The claim.
        stream: u64,
        /// The cause.
        cause: LinkFailureKind,
        /// See [`LinkFailure::detail`](super::LinkFailure::detail).
        detail: String,
        /// The last position in the queue that was written on this link, or 0.
        written: u64,
    },
    /// A stanza exceeds the size limit of the remote server (XEP-0478). All before it are
    /// confirmed.
    TooLarge {
        /// The claim.
        stream: u64,
        /// The stanza's position in the queue.
        position: u64,
    },
    /// An administrator tests the pair of the route. It is opened, so that it can take the answer
    /// to a trial ping.
    Trial {
        /// The local domain.
        local: String,
        /// The remote domain.
        remote: String,
    },
    /// The link has fallen behind, so the senders of the unwritten stanzas take turns. The node
    /// writes nothing until this is applied.
    Turns {
        /// The claim.
        stream: u64,
        /// The last position in the queue that was written.
        written: u64,
    },
}

impl Router {
    /// The turn of a node among those that could claim a route, from 0. The node that has failed
    /// last comes last.
    pub fn claim_rank(&self, id: SessionId, node: u64) -> usize {
        let session = self.sessions.get(&id);
        let epoch = session.map_or(0, |it| it.epoch).into();
        let failed = session.and_then(|it| Some(it.route()?.failure.as_ref()?.node));
        let order = |it| {
            (
                Some(it) == failed,
                checksum_numbers([id.0 as u64, epoch, it]),
            )
        };
        self.nodes().filter(|it| order(*it) < order(node)).count()
    }

    pub(in crate::router) fn route_step(
        &mut self,
        id: SessionId,
        (at, request): (NodeRun, u64),
        step: &RouteStep,
        context: &mut Context,
    ) {
        let serves = |stream| {
            let session = self.sessions.get(&id);
            session.is_some_and(|it| it.route.is_some() && it.is_served_by(at, stream))
        };
        match *step {
            RouteStep::Claim { epoch } => self.claim_route(id, epoch, (at, request), context),
            RouteStep::Trial {
                ref local,
                ref remote,
            } => self.open_for_trial(local, remote, context),
            RouteStep::Established { stream }
            | RouteStep::Failed { stream, .. }
            | RouteStep::TooLarge { stream, .. }
            | RouteStep::Turns { stream, .. }
                if !serves(stream) => {}
            RouteStep::Established { .. } => {
                if let Some(route) = self.route_mut(id) {
                    route.is_connected = true;
                    route.reached = Some(context.stamp);
                }
                context.events.push(ApplyEvent::Session(id));
            }
            RouteStep::Failed {
                cause,
                ref detail,
                written,
                ..
            } => self.fail_route(id, at.node, (cause, detail), written, context),
            RouteStep::Turns { written, .. } => {
                self.interleave_senders(id, written);
                context.events.push(ApplyEvent::Session(id));
            }
            RouteStep::TooLarge { position, .. } => {
                self.confirm_route(id, position.saturating_sub(1), context);
                let error = (
                    StanzaCondition::PolicyViolation.into(),
                    "the stanza exceeds the size limit of the server",
                );
                self.return_first(id, position, error, context);
                context.events.push(ApplyEvent::Session(id));
            }
        }
    }

    fn claim_route(
        &mut self,
        id: SessionId,
        epoch: u32,
        (at, request): (NodeRun, u64),
        context: &mut Context,
    ) {
        let session = self.sessions.get_mut(&id);
        if let Some(session) = session.filter(|it| it.epoch == epoch && it.wants_link().is_some()) {
            session.epoch = epoch.wrapping_add(1);
            session.attached = Some(at);
            session.stream = request;
            session.since = context.stamp;
        }
        // A node that has lost the claim is woken too.
        context.events.push(ApplyEvent::Session(id));
    }

    /// Removes what the remote server has confirmed.
    pub(in crate::router) fn confirm_route(
        &mut self,
        id: SessionId,
        upto: u64,
        context: &mut Context,
    ) {
        if self.has_leases() {
            self.end_leases(id, upto);
        }
        let Some((gone, count @ 1..)) = self.pop_routed(id, upto) else {
            return;
        };
        self.ledger.delivered += gone.originals;
        self.release(&gone);
        self.routes.history.totals.sent += count;
        let Some(route) = self.route_mut(id) else {
            return;
        };
        let is_first = route.failure.take().is_some() || route.sent == 0;
        route.sent += count;
        route.used = context.stamp;
        route.reached = Some(context.stamp);
        if let Some(local) = is_first.then(|| route.local.clone())
            && let Some(remote) = self.jid_of(id)
        {
            let local = local.as_str();
            let remote = remote.as_str();
            self.emit(Event::RemoteReached { local, remote }, context);
        }
    }

    /// Takes the link from a route, without counting a failure.
    pub(in crate::router) fn detach_route(&mut self, id: SessionId, context: &mut Context) {
        let session = self.sessions.get_mut(&id);
        let Some(session) = session.filter(|it| it.attached.is_some()) else {
            return;
        };
        session.attached = None;
        session.unconfirmed = false;
        session.since = context.stamp;
        if let Some(route) = &mut session.route {
            route.is_connected = false;
            route.used = context.stamp;
        }
        context.events.push(ApplyEvent::Session(id));
        if !session.queue.is_empty() {
            context.events.push(ApplyEvent::RouteWaits);
        }
    }

    fn fail_route(
        &mut self,
        id: SessionId,
        node: u64,
        (cause, detail): (LinkFailureKind, &str),
        written: u64,
        context: &mut Context,
    ) {
        self.detach_route(id, context);
        // A server may close an idle link.
        let Some(session) = self.sessions.get_mut(&id).filter(|it| !it.queue.is_empty()) else {
            return;
        };
        let (remote, Some(route)) = (session.name.clone(), &mut session.route) else {
            return;
        };
        self.routes.history.totals.failures[cause as usize] += 1;
        let has_given_up = route.fail(cause, detail, node, context.stamp);
        let local = route.local.clone();
        let error = (cause.error(self.level), cause.text());
        if has_given_up {
            let local = Some(local.as_str());
            let remote = remote.as_str();
            // A room can return an error only in the name of an occupant that it still has.
            let items = self.take_routed(id, |_, _| true, context);
            self.return_routed(id, &items, error, context);
            self.emit(Event::RemoteGone { local, remote }, context);
            // What was sent because of that must cause no further attempt.
            let items = self.take_routed(id, |_, _| true, context);
            self.return_routed(id, &items, error, context);
        } else {
            self.bound_repeats(id, cause, written, context);
            self.trim_route(id, error, context);
            // Any sender can cause a rejection, and it shows that the server is there.
            if cause != LinkFailureKind::Rejected {
                let local = local.as_str();
                let remote = remote.as_str();
                self.emit(Event::LinkFailed { local, remote }, context);
            }
        }
    }

    /// See the table of this module.
    fn bound_repeats(
        &mut self,
        id: SessionId,
        cause: LinkFailureKind,
        written: u64,
        context: &mut Context,
    ) {
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        let queue = &session.queue;
        let first = queue.confirmed() + 1;
        let written = written.min(queue.end());

        // A link that failed before the first stanza was written says nothing about that stanza.
        let item = queue.items().next().filter(|_| written >= first);
        let (Some(item), Some(route)) = (item, &mut session.route) else {
            return;
        };

        // The count belongs to one stanza, and begins anew when another one is first.
        let writes = match route.writes {
            (position, writes) if position == item.position() => writes + 1,
            _ => 1,
        };
        route.writes = (item.position(), writes);

        // Only a stanza that was in flight alone can be blamed for the end of a link.
        let was_alone = written == first && first <= route.careful_until;

        // A rejection is deliberate, so one suffices. A link can be lost by chance, so that takes
        // several.
        let error = match cause {
            LinkFailureKind::Rejected if was_alone => StanzaCondition::PolicyViolation.into(),
            LinkFailureKind::Lost if was_alone && writes >= MAX_LOST => cause.error(self.level),
            _ => {
                if cause == LinkFailureKind::Rejected
                    || cause == LinkFailureKind::Lost && writes > 1
                {
                    // Any of the written stanzas may be the cause. Writing them one at a time shows
                    // which.
                    route.careful_until = route.careful_until.max(written);
                }
                return;
            }
        };
        // The stanza was at fault, so the others need not wait.
        route.retry_soon();
        let text = "the server ends the connection when it gets this stanza";
        self.return_first(id, first, (error, text), context);
    }
}
