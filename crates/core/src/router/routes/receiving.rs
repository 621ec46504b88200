//! Stanzas from other servers.
//!
//! An incoming stream has no replicated state. Its node verifies the pair and proposes the stanzas,
//! and `apply` checks addresses and policy again, because the policy may have changed meanwhile.
//! The route back is the sender.
//!
//! A server without XEP-0198 confirms stanzas by answering a ping. It answers on a stream of its
//! own, to any node, so `apply` matches the answer.

use bytes::Bytes;

use super::domain_of;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Event, Outcome};
use crate::modules::federation::{self, Access};
use crate::modules::push;
use crate::router::entry::packing::{Packed, next_stanza};
use crate::router::{
    ApplyEvent, Context, Level, Malformed, NodeRun, Observer, Router, SessionId, Step,
};
use crate::stanza::{Kind, RoutedStanza};

const PING: &str = "link-";
const TRIAL: &str = "trial-";
/// The number of answered trial pings that a route remembers.
const MAX_TRIALS: usize = 8;

/// Why a remote server may not send to a local domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Inadmissible {
    /// The policy does not allow it.
    #[error("the federation policy does not allow this pair of domains")]
    Closed,
    /// The pair needs a route, and there is no space for one.
    #[error("the maximum number of routes has been reached")]
    Full,
}

/// The id of the ping whose answer confirms the queue of a route up to `position`.
pub fn ping_id(epoch: u32, position: u64) -> String {
    format!("{PING}{epoch}-{position}")
}

/// The id of a ping whose answer adds this number to [`Route::trials`](super::Route::trials).
pub fn trial_ping_id(number: u64) -> String {
    format!("{TRIAL}{number}")
}

impl Router {
    /// Checks that a remote server may send to a local domain. With [`Access::Push`], we must have
    /// contacted it recently, or a user has registered there for UnifiedPush.
    ///
    /// # Errors
    /// The reason why it may not.
    pub fn admits_remote(&self, local: &str, remote: &str) -> Result<(), Inadmissible> {
        match federation::access(self, local, remote) {
            Access::Closed => Err(Inadmissible::Closed),
            _ if self.is_route(SessionId::of_route(local, remote)) => Ok(()),
            Access::Push if push::is_provider(self, local, remote) => Ok(()),
            Access::Push => Err(Inadmissible::Closed),
            Access::Full if self.has_space_for_route(remote) => Ok(()),
            Access::Full => Err(Inadmissible::Full),
        }
    }

    /// Applies [`Command::Remote`](crate::router::Command::Remote).
    pub(in crate::router) fn receive(
        &mut self,
        (local, remote): (&str, &str),
        (at, count): (NodeRun, u32),
        (batch, mut packed): (&Bytes, &[u8]),
        context: &mut Context,
        observer: &mut dyn Observer,
    ) -> Result<(), Malformed> {
        if self.level < Level::FEDERATION {
            return Ok(());
        }

        // The policy may have changed since the node has admitted the stream.
        let access = federation::access(self, local, remote);
        let id = SessionId::of_route(local, remote);
        let may_open = || match access {
            Access::Full => true,
            Access::Push => push::is_provider(self, local, remote),
            Access::Closed => false,
        };

        // The route back is the sender of these stanzas and takes their answers, so it must exist
        // before they are routed.
        if count > 0 && !self.is_route(id) && may_open() {
            self.open_for_receiver(local, remote, context);
        }
        if self.routes.history.has_held && access != Access::Closed {
            // DNS leads to this cluster, so it is the one that serves the domain.
            self.release_routes();
            context.events.push(ApplyEvent::RouteWaits);
        }
        let is_open = access != Access::Closed && self.hear(id, (at, count), context);

        // A command without stanzas announces a new stream.
        if access == Access::Full && count == 0 {
            self.emit(Event::RemoteConnected { local, remote }, context);
        }
        context.from_shared = false;

        // Refused stanzas count as accepted too, and then as discarded, so that the ledger adds up.
        self.ledger.accepted += u64::from(count);
        for _ in 0..count {
            let next = next_stanza(batch, &mut packed)?;
            let is_admitted =
                is_open && is_admitted(self, &next, (local, remote), access, context.stamp);
            let totals = &mut self.routes.history.totals;
            totals.received += u64::from(is_admitted);
            totals.refused += u64::from(!is_admitted);
            if !is_admitted {
                self.ledger.discarded += 1;
            } else if !observer.begin(self, Step::Stanza(&next.stanza.bytes)) {
                // An administrator has had this stanza skipped, because it made `apply` fail.
                let failed = Outcome::Error(StanzaCondition::InternalServerError);
                self.record(id, &next.stanza, failed, context);
            } else if self.take_ping_answer(id, &next.stanza, context).is_some() {
                // The answer to a link's ping is meant for the kernel, and goes no further.
                self.ledger.delivered += 1;
            } else {
                self.route(id, next, context);
            }

            // Each accepted stanza has a position of its own, whatever has become of it.
            context.offset += 1;
        }
        if packed.is_empty() {
            Ok(())
        } else {
            Err(Malformed("stanzas have trailing bytes"))
        }
    }

    /// Notes that the remote server of a route is there. Returns whether the route exists.
    fn hear(&mut self, id: SessionId, (at, count): (NodeRun, u32), context: &mut Context) -> bool {
        let Some(session) = self.sessions.get_mut(&id) else {
            return false;
        };
        let Some(route) = &mut session.route else {
            return false;
        };
        session.accepted += u64::from(count);
        route.heard = Some(context.stamp);
        route.used = context.stamp;
        route.receiver = Some(at);
        // Only a new stream shortens the back-off. It costs the remote server as much as an attempt
        // costs us.
        if count == 0 && route.failure.is_some() {
            route.retry_soon();
            context.events.push(ApplyEvent::RouteWaits);
        }
        true
    }

    /// Takes the answer to a ping of a link. An error also shows that the server has read all
    /// before the ping.
    fn take_ping_answer(
        &mut self,
        id: SessionId,
        stanza: &RoutedStanza,
        context: &mut Context,
    ) -> Option<()> {
        if stanza.kind != Kind::Iq || stanza.answerable {
            return None;
        }
        // Users choose the ids of their own requests, and users of the remote server must not
        // confirm anything.
        let is_domain = |jid: &str| jid == domain_of(jid);
        if !is_domain(&stanza.to()?) || !is_domain(&stanza.from()?) {
            return None;
        }
        let name = stanza.id()?;
        if let Some(number) = name.strip_prefix(TRIAL) {
            let number = number.parse().ok()?;
            let trials = &mut self.route_mut(id)?.trials;
            trials.insert(0, number);
            trials.truncate(MAX_TRIALS);
        } else {
            let (epoch, position) = name.strip_prefix(PING)?.split_once('-')?;
            let (epoch, position): (u32, u64) = (epoch.parse().ok()?, position.parse().ok()?);
            let session = self.sessions.get(&id)?;
            if session.epoch == epoch && position <= session.queue.end() {
                self.confirm_route(id, position, context);
            }
        }
        context.events.push(ApplyEvent::Session(id));
        Some(())
    }

    /// Forgets the chosen nodes as [receivers](super::Route::receiver).
    pub(in crate::router) fn forget_receivers(&mut self, is_gone: impl Fn(NodeRun) -> bool) {
        let routes = self
            .routes()
            .filter(|it| it.2.receiver.is_some_and(&is_gone));
        for id in routes.map(|it| it.0).collect::<Vec<_>>() {
            if let Some(route) = self.route_mut(id) {
                route.receiver = None;
            }
        }
    }
}

fn is_admitted(
    router: &Router,
    packed: &Packed<'_>,
    (local, remote): (&str, &str),
    access: Access,
    now: u64,
) -> bool {
    let stanza = &packed.stanza;
    let (Some(from), Some(to)) = (stanza.from(), stanza.to()) else {
        return false;
    };
    let is_push_answer =
        || stanza.kind == Kind::Iq && !stanza.answerable && BareJid::of(&from).is_none();
    (packed.to, domain_of(&to), domain_of(&from)) == (local, local, remote)
        && (access == Access::Full
            || is_push_answer()
            || push::is_expected_push(router, stanza, now))
}
