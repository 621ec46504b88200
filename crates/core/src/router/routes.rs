//! Routes: the sessions through which stanzas go to other servers.
//!
//! A route belongs to a pair of a local and a remote domain, and its session has the remote domain
//! as its name. `apply` opens it for the first stanza in either direction. It is *attached* while a
//! node has a *link* to the remote server, or tries to get one. It is also the sender of the
//! stanzas that come from that server, so replies take the same way as for any other session.
//!
//! | Module | Contents |
//! |---|---|
//! | `sending` | chooses the route of a stanza, and queues it |
//! | `senders` | the turns of senders on a link, and their shares of the space |
//! | `receiving` | stanzas from other servers |
//! | `requests` | requests of clients that have waited, and their answers |
//! | `link` | how nodes claim routes, and what follows from a failed link |
//! | `failure` | the causes of failures, the back-off, and when a route gives up |
//! | `trimming` | removes stanzas that will not be delivered |
//! | `bounces` | returns their errors to users, also to those who have left |
//! | `table` | opens and ends routes, and counts what they hold |

mod bounces;
mod failure;
mod link;
mod receiving;
mod requests;
mod senders;
mod sending;
mod table;
mod trimming;

use aws_lc_rs::digest::{Context as Hasher, SHA256};
use serde::{Deserialize, Serialize};

pub use self::failure::{LinkFailure, LinkFailureKind};
pub use self::link::RouteStep;
pub use self::receiving::{Inadmissible, ping_id, trial_ping_id};
pub use self::table::MAX_ROUTES;
pub(super) use self::table::Routes;
use super::{Context, Effects, NodeRun, Position, Router, Session, SessionId, checksum};
use crate::module::Event;
use crate::modules::federation;

const SECOND: u64 = 1000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
/// For this long, a server that was reached or heard counts as one that exists.
const REMEMBERED_PERIOD: u64 = 24 * HOUR;

/// What the session of a route has in addition. Times are in milliseconds since 1970.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// The local domain of the pair.
    pub local: String,
    /// Whether the attached node has an authenticated link.
    pub is_connected: bool,
    /// When a link last worked.
    pub reached: Option<u64>,
    /// When the remote server last connected or sent a stanza.
    pub heard: Option<u64>,
    /// The node that has received from it then, and answers the lookups of the route. If it is
    /// gone, any node does.
    pub receiver: Option<NodeRun>,
    /// The stanzas that the remote server has confirmed.
    pub sent: u64,
    /// The stanzas that were bounced or dropped after they had been queued.
    pub returned: u64,
    /// The last failure, unless a stanza was confirmed since.
    pub failure: Option<LinkFailure>,
    /// Until this position is confirmed, a link has one stanza in flight. That shows which stanza
    /// makes the remote server end links.
    pub careful_until: u64,
    /// The numbers of the last [trial pings](trial_ping_id) that were answered.
    pub trials: Vec<u64>,
    /// Whether the queue asks for no link until it grows or any remote server connects. Only the
    /// stored state of a cluster that release 0.8.0 or an earlier one has restored has such
    /// routes.
    pub is_held: bool,
    /// The first stanza of the queue, and the number of failed links on which it was written.
    writes: (Position, u32),
    /// When a stanza last passed, or a link ended.
    used: u64,
    /// When `apply` next checks whether the route is idle.
    due: u64,
}

/// The counts of all routes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteTotals {
    /// See [`Route::sent`].
    pub sent: u64,
    /// The stanzas that were received and routed.
    pub received: u64,
    /// See [`Route::returned`].
    pub returned: u64,
    /// The stanzas that were received and discarded because of the policy.
    pub refused: u64,
    /// The failed links, in the order of [`LinkFailureKind::ALL`].
    pub failures: [u64; LinkFailureKind::ALL.len()],
}

/// Changes when a domain, a bridge or a service is added or removed.
pub(super) type LocalNames = (usize, usize, u64);

impl SessionId {
    /// The id of the route of a pair. It is no secret, because nobody can resume a route.
    pub fn of_route(local: &str, remote: &str) -> Self {
        let mut hasher = Hasher::new(&SHA256);
        for part in [local, "\0", remote] {
            hasher.update(part.as_bytes());
        }
        let hash = hasher.finish();
        Self(
            hash.as_ref()
                .first_chunk()
                .copied()
                .map_or(0, u128::from_be_bytes),
        )
    }
}

impl Session {
    /// The route, if this is the session of one.
    pub fn route(&self) -> Option<&Route> {
        self.route.as_deref()
    }

    /// The time from which a node should claim this route, in milliseconds since 1970; `None` if it
    /// needs no link or has one.
    pub fn wants_link(&self) -> Option<u64> {
        let failure = self.route().filter(|it| !it.is_held)?.failure.as_ref();
        (self.attached.is_none() && !self.queue.is_empty())
            .then(|| failure.map_or(0, |it| it.retry_at))
    }
}

impl Router {
    /// All routes, in no useful order.
    pub fn routes(&self) -> impl Iterator<Item = (SessionId, &Session, &Route)> {
        self.routes.ids().filter_map(|id| {
            let session = self.sessions.get(&id)?;
            Some((id, session, session.route()?))
        })
    }

    /// Whether this is the session of a route.
    pub fn is_route(&self, id: SessionId) -> bool {
        self.route_count() > 0 && self.sessions.get(&id).is_some_and(|it| it.route.is_some())
    }

    /// Whether a domain counts as another server's: federation was enabled at some time, and
    /// neither users nor a bridge have the domain. The policy does not matter, so that what a
    /// remote JID holds stays with one party.
    pub fn is_remote(&self, domain: &str) -> bool {
        federation::was_enabled(self)
            && !self.is_local(domain)
            && !self.bridges.contains_key(domain)
    }

    /// `None` while federation has no settings.
    pub(super) fn local_names(&self) -> Option<LocalNames> {
        (federation::generation(self) > 0).then(|| {
            let services = self.services().map(checksum).fold(0, u64::wrapping_add);
            (self.domains.len(), self.bridges.len(), services)
        })
    }

    /// Applies the policy again, if the local names are no longer these.
    pub(super) fn follow_local_names(&mut self, before: LocalNames, context: &mut Context) {
        if self.local_names() != Some(before) {
            let cx = &mut self.effects(context);
            federation::forget_removed(cx);
            cx.apply_federation_policy();
        }
    }

    /// Lets modules drop the JIDs at a remote domain, before users or a bridge get that domain and
    /// its party changes.
    pub(super) fn before_taking(&mut self, remote: &str, context: &mut Context) {
        if self.is_remote(remote) {
            let local = None;
            self.emit(Event::RemoteGone { local, remote }, context);
        }
    }

    /// Lets modules drop the JIDs at a bridge that is about to be removed.
    pub(super) fn before_removing(&mut self, bridge: &str, context: &mut Context) {
        if federation::was_enabled(self) && self.bridges.contains_key(bridge) {
            self.emit(Event::BridgeGone(bridge), context);
        }
    }

    /// Lets each route ask for a link. See [`Route::is_held`].
    pub(super) fn release_routes(&mut self) {
        let waiting = self.routes().filter(|it| !it.1.queue.is_empty());
        let ids: Vec<SessionId> = waiting.map(|it| it.0).collect();
        self.routes.history.has_held = false;
        for id in ids {
            if let Some(route) = self.route_mut(id) {
                route.is_held = false;
            }
        }
    }

    /// Ends the back-off of all routes, whose failures were those of another cluster.
    pub(super) fn retry_routes(&mut self) {
        for id in Vec::from_iter(self.routes.ids()) {
            if let Some(route) = self.route_mut(id) {
                route.retry_soon();
            }
        }
    }

    fn route_mut(&mut self, id: SessionId) -> Option<&mut Route> {
        self.sessions.get_mut(&id)?.route.as_deref_mut()
    }
}

impl Effects<'_> {
    /// The domain of the sender, if that is a remote server on the allow list.
    pub(crate) fn listed_sender(&self) -> Option<&str> {
        let sender = self.sender()?;
        if self.context.sending_client(sender).is_some() {
            return None;
        }

        let session = self.session(sender)?;
        let remote = session.name.as_str();
        federation::is_listed(self, &session.route()?.local, remote).then_some(remote)
    }
}

/// The domain of a normalised JID.
pub(super) fn domain_of(jid: &str) -> &str {
    let bare = jid.split('/').next().unwrap_or_default();
    bare.rsplit('@').next().unwrap_or_default()
}
