//! Prepares the stanzas of an incoming stream for the log, proposes them, and decides when reading
//! pauses.
//!
//! Like the stanzas of clients, they lose what only this server may write, and nicks and addresses
//! for rooms are normalised. They never get relay passwords, the uptime or an invitation ticket,
//! and cannot change a password.
//!
//! Reading pauses while the window is full, the stream waits for its reservation, or its sender is
//! too fast. Nothing is refused.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout};
use xmpp_core::error::StanzaCondition;
use xmpp_core::modules::{federation, invitations};
use xmpp_core::router::{SessionId, StanzaPacker};
use xmpp_core::stanza::Stanza;
use xmpp_core::stream::server::incoming::Pair;
use xmpp_replication::meter::Account;
use xmpp_replication::proposals::CHUNK_BYTES;

use super::USUAL_STANZA_BYTES;
use super::senders::Slot;
use crate::connection::{self, FREE_BYTES, Flood, RateLimit, Rates, Reservation, Window};
use crate::federation::Federation;

/// A room adds to a stanza and passes it on. If it then exceeded the limit of other servers, they
/// would end our links.
const MAX_ROOM_STANZA_BYTES: usize = USUAL_STANZA_BYTES - (32 << 10);

pub(super) struct Intake {
    federation: Arc<Federation>,
    /// The origins, by the numbers of their pairs.
    origins: Vec<Origin>,
    packer: StanzaPacker,
    /// The pair of the stanzas in the packer.
    current: usize,
    /// Whether the stanzas in the packer may be proposed.
    reservation: Reservation,
    window: Window,
    stanzas: u64,
    flood: Flood,
    /// Limits what is no stanza.
    overhead: RateLimit,
    /// The bytes of the stanzas in the packer that do not enter the log.
    dropped: usize,
    waits_until: Option<Instant>,
    /// Whether the node stops, so that rate limits no longer apply.
    is_unlimited: bool,
    slot: Arc<Slot>,
    /// The bytes of the last frame.
    frame_bytes: usize,
}

struct Origin {
    pair: Pair,
    route: SessionId,
    sender: String,
    account: Arc<Account>,
}

impl Intake {
    pub(super) fn new(federation: Arc<Federation>) -> Self {
        let now = Instant::now();
        Self {
            federation,
            origins: Vec::new(),
            packer: StanzaPacker::default(),
            current: 0,
            reservation: Reservation::default(),
            window: Window::new(0),
            stanzas: 0,
            flood: Flood::new(now),
            overhead: RateLimit::new(Rates::OVERHEAD, now),
            dropped: 0,
            waits_until: None,
            is_unlimited: false,
            slot: Arc::default(),
            frame_bytes: 0,
        }
    }

    /// Adds an authenticated pair.
    pub(super) fn add(&mut self, pair: Pair) {
        let Federation {
            context, senders, ..
        } = &*self.federation;
        let sender = federation::party_name(&pair.remote);
        senders.join(&sender, &self.slot, self.origins.is_empty());
        // The command counts as a stanza, so that reconnecting is not free.
        self.waits_until = self.waits_until.max(senders.charge(&sender, 1, 0));
        // The remote server is up, so a route that waits for it tries again at once.
        let (command, raw) = StanzaPacker::default().finish_remote(&pair.local, &pair.remote);
        context.proposals.push(command, raw);
        let account = context
            .applied
            .meter()
            .open(&context.applied.router(), &sender);
        self.origins.push(Origin {
            route: SessionId::of_route(&pair.local, &pair.remote),
            pair,
            sender,
            account,
        });
    }

    /// The framer has taken this many bytes.
    pub(super) fn read(&mut self, bytes: usize) {
        self.overhead.read(bytes);
        self.frame_bytes = bytes;
    }

    /// Takes the stanza of the last frame. It is answered by an error if there is a `reject`.
    pub(super) fn push(
        &mut self,
        pair: usize,
        mut stanza: Stanza,
        mut reject: Option<StanzaCondition>,
    ) {
        self.overhead.refund(self.frame_bytes + FREE_BYTES);
        if pair != self.current || self.packer.len() >= CHUNK_BYTES / 2 {
            self.submit();
            self.current = pair;
        }
        let context = &self.federation.context;
        let origin = &self.origins[pair];
        let router = context.applied.router();
        if reject.is_none() {
            stanza.remove_forgeries(|domain| router.is_local(domain));
            invitations::hide_tokens(&router, &mut stanza);
            let is_served = |domain: &str| {
                router.room_service_at(domain).is_some()
                    || xmpp_core::modules::pubsub::serves(&router, domain)
            };
            let is_own = |domain: &str| router.is_domain_taken(domain);
            reject = stanza.normalise_for_rooms(is_served, is_own).err();

            let max = MAX_ROOM_STANZA_BYTES.max(context.limits.framer.max_stanza_bytes);
            if stanza.answerable && stanza.sent_len() > max && is_served(&origin.pair.local) {
                stanza.truncate();
                reject = Some(StanzaCondition::PolicyViolation);
            }
        }
        let sender = (origin.route, &origin.account, &mut self.flood);
        let asked = connection::pace(context, &router, sender, &stanza, true);
        drop(router);
        if let Some(condition) = reject {
            context.metrics.rejected(condition);
        }
        match (asked, &mut self.reservation) {
            (None, _) => {}
            (Some((Reservation::Granted(more), _)), Reservation::Granted(held)) => held.merge(more),
            (Some((reservation, reason)), _) => {
                if let Some(reason) = reason {
                    context.metrics.paced(reason);
                }
                self.submit();
                self.reservation = reservation;
            }
        }
        self.packer
            .push(&stanza, &self.origins[pair].pair.local, reject);
        self.stanzas += 1;
        self.dropped += self.frame_bytes.saturating_sub(stanza.sent_len());
    }

    /// Proposes the stanzas in the packer if their reservation is granted, and finds out how long
    /// reading must pause.
    pub(super) fn submit(&mut self) {
        let mut waits = self.overhead.waits_until(Instant::now());
        if !self.packer.is_empty() && !self.reservation.is_pending() {
            let Federation {
                context, senders, ..
            } = &*self.federation;
            let Origin { pair, sender, .. } = &self.origins[self.current];
            let stanzas = self.packer.count();
            let bytes = self.packer.len();
            let (command, raw) = self.packer.finish_remote(&pair.local, &pair.remote);
            let request = context.proposals.push(command, raw);
            self.window.submit(
                stanzas.into(),
                bytes as u64,
                request,
                self.reservation.take(),
            );
            let bytes = bytes + std::mem::take(&mut self.dropped);
            waits = waits.max(senders.charge(sender, stanzas, bytes));
        }
        self.waits_until = self.waits_until.max(waits).max(self.flood.waits_until());
    }

    /// The number of accepted stanzas, if it has grown.
    pub(super) fn observe(&mut self) -> Option<u64> {
        let context = &self.federation.context;
        let accepted = self.window.accepted_by(context.applied.last_request());
        let has_grown = self
            .window
            .accepted(accepted, |took| context.metrics.accepted(took));
        has_grown.then_some(accepted)
    }

    /// Whether a further frame may be handled.
    pub(super) fn reads(&self) -> bool {
        let stanzas = self.packer.count().into();
        let bytes = self.packer.len() as u64;
        (self.waits_until.is_none() || self.is_unlimited)
            && !self.reservation.is_pending()
            && self
                .window
                .is_open(&self.federation.context.limits, stanzas, bytes)
    }

    /// Reads as fast as the cluster accepts. A stopping node loses what it has not read.
    pub(super) fn lift_rate_limits(&mut self) {
        self.is_unlimited = true;
    }

    /// The number of stanzas so far.
    pub(super) fn stanzas(&self) -> u64 {
        self.stanzas
    }

    /// Whether proposed stanzas are not accepted yet.
    pub(super) fn has_pending(&self) -> bool {
        !self.window.is_empty()
    }

    pub(super) fn waits_until(&self) -> Option<Instant> {
        self.waits_until
    }

    pub(super) fn tick(&mut self, now: Instant) {
        self.waits_until = self.waits_until.filter(|it| *it > now);
    }

    pub(super) fn slot(&self) -> Arc<Slot> {
        Arc::clone(&self.slot)
    }

    /// Returns when the stream's pending reservation is granted. Cancel-safe.
    pub(super) async fn granted(&mut self) {
        if self.reservation.is_pending() {
            self.reservation.wait().await
        } else {
            std::future::pending().await
        }
    }

    /// Proposes all that was read, waits for its acceptance for at most `time_limit`, and returns
    /// the number of accepted stanzas.
    pub(super) async fn finish(&mut self, time_limit: Duration) -> u64 {
        let context = Arc::clone(&self.federation.context);
        let mut applied = context.applied.index();
        let accept = async {
            loop {
                self.submit();
                self.observe();
                if self.packer.is_empty() && !self.has_pending() {
                    break;
                }
                tokio::select! {
                    _ = applied.changed() => {}
                    () = self.granted() => {}
                }
            }
        };
        let _ = timeout(time_limit, accept).await;
        // A peer without XEP-0198 will not send the stanza again, so it goes without a reservation.
        self.reservation.take();
        self.submit();
        self.window.accepted_by(context.applied.last_request())
    }
}

impl Drop for Intake {
    fn drop(&mut self) {
        if !self.origins.is_empty() {
            let names = self.origins.iter().map(|it| it.sender.as_str());
            self.federation.senders.leave(names, &self.slot);
        }
    }
}
