//! A bound session: proposes the stanzas that its stream reads. [`writing`](super::writing) has the
//! other direction.

use std::collections::VecDeque;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::{BoxFuture, RemoteHandle};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tracing::debug;
use xmpp_base::system;
use xmpp_core::error::StanzaCondition;
use xmpp_core::jid::Jid;
use xmpp_core::router::{Command, Router, SessionId, StanzaPacker};
use xmpp_core::stanza::{Kind, Stanza};
use xmpp_core::stream::Input;
use xmpp_core::stream::client_state::ClientState;
use xmpp_core::stream::confirmation::{Confirmation, Mode};
use xmpp_observability::trace::{self, Step};
use xmpp_replication::applied_state::Signal;
use xmpp_replication::meter::{Account, Permits};
use xmpp_replication::proposals::Proposals;

use super::completion::ReplyCompleter;
use super::context::rates;
use super::fan_out::Reservation;
use super::flood::Flood;
use super::gathering::Gathering;
use super::lost::why_lost;
use super::outgoing::Outgoing;
use super::pacing::pace;
use super::phones::ClientKind;
use super::rate_limit::RateLimit;
use super::window::{Window, shown};
use super::{StreamContext, StreamGate};

/// A stanza is longer in the log than on the stream. Growth beyond this counts for the rate limit.
pub(crate) const FREE_BYTES: usize = 512;
/// No valid request for a new password is longer.
const MAX_PASSWORD_BYTES: usize = 16 << 10;
/// An acknowledgement of fewer stanzas frees no space that a sender needs soon.
const FEW_STANZAS: u64 = 16;

/// The state that a stream keeps for its session.
pub(super) struct Bound {
    pub(super) session: SessionId,
    /// The address that it serves: a bridge's domain, or a client's full address.
    pub(super) name: Jid,
    /// The address `name`, escaped as the value of an attribute.
    pub(super) address: String,
    /// Number of the request that bound or resumed the session. It identifies the stream.
    pub(super) stream: u64,
    pub(super) signal: Arc<Signal>,
    pub(super) confirmation: Confirmation,
    pub(super) window: Window,
    pub(super) rate_limit: RateLimit,
    /// Limits what is neither a stanza nor a confirmation. That never reaches the log, so the
    /// meter does not see it.
    pub(super) overhead: RateLimit,
    pub(super) account: Arc<Account>,
    pub(super) flood: Flood,
    /// When more may be read, if the rate limit or a flooded room says that it is too early.
    pub(super) waits_until: Option<Instant>,
    pub(super) packer: StanzaPacker,
    /// Whether the stanzas in the packer may be proposed.
    pub(super) reservation: Reservation,
    /// Exists while deferred replies are being delivered.
    pub(super) completer: Option<Box<ReplyCompleter>>,
    /// Where our last ping or `<r/>` ends, in bytes of the stream, until the socket has
    /// taken it.
    pub(super) probe_end: Option<u64>,
    /// Position up to which the peer confirmed delivery, if that is not proposed yet.
    pub(super) acknowledge: Option<u64>,
    /// The position up to which it is proposed.
    pub(super) acknowledged: u64,
    /// The limits of the session's queue leave room for stanzas whose acknowledgement waits.
    pub(super) has_long_queue: bool,
    /// The session's queue has more than was written.
    pub(super) more: bool,
    /// Since when the peer waits for the answer to its `<r/>`.
    pub(super) owed: Option<Instant>,
    /// Another stream wants the name, so the peer was asked whether it is alive.
    pub(super) probed: bool,
    pub(super) idle_probed: bool,
    pub(super) ended: bool,
    /// The node stops, and only reads the rest of the stream.
    pub(super) is_stopping: bool,
    /// The peer answers pings again, which it had ceased to do, and that is not proposed yet.
    pub(super) answers_again: bool,
    /// The peer has asked for XEP-0198. Nothing is written until that is decided.
    pub(super) enabling: bool,
    /// Decides which stanzas are held back while the client is inactive (XEP-0352).
    pub(super) client_state: ClientState,
    pub(super) gathering: Gathering,
    /// Number of the last request to remove outdated presences from the queue. Nothing is written
    /// until that is decided.
    pub(super) condensing: u64,
    /// The peer has an id by which it can resume the session (XEP-0198).
    pub(super) resumable: bool,
    /// The time that this stream has proposed for the session to wait, in seconds.
    pub(super) detach_seconds: Option<u32>,
    /// Which default timeouts apply.
    pub(super) client_kind: ClientKind,
    /// The generation of the user's credentials when the session was bound.
    pub(super) generation: Option<u32>,
    /// The user ends with its session.
    pub(super) temporary: bool,
    /// The task that derives the keys for a new password.
    pub(super) deriving: Option<JoinHandle<()>>,
    /// The stanza for which this node finds an answer or a verdict. That advances while the stream
    /// waits for it.
    pub(super) query: Option<BoxFuture<'static, Box<PendingStanza>>>,
    /// The verdicts that follow it.
    pub(super) ahead: VecDeque<RemoteHandle<Box<PendingStanza>>>,
    /// While a stream with an approval hook reads its backlog: when the hook is no longer asked.
    pub(super) judges_until: Option<Instant>,
}

/// A stanza that has paused its stream, and is proposed next.
pub(super) enum PendingStanza {
    /// A request that contains its answer, with the permits to propose it.
    Answer {
        request: Stanza,
        reservation: Reservation,
    },
    /// A stanza that an approval hook has judged, as [`Bound::push`] takes it.
    Verdict {
        stanza: Stanza,
        to: String,
        reject: Option<StanzaCondition>,
    },
}

impl Bound {
    pub(super) fn observe(
        &mut self,
        context: &StreamContext,
        start: Instant,
        out: &mut Outgoing,
    ) -> Option<Input> {
        if self.ended || !self.signal.take_change() {
            return None;
        }

        let router = context.applied.router();
        let run = context.applied.run();
        let Some(session) = router
            .session(self.session)
            .filter(|session| session.is_served_by(run, self.stream))
        else {
            self.ended = true;
            let error = why_lost(&router, self);
            debug!(
                name = self.name.as_str(),
                session = shown(self.session),
                condition = error.condition.as_str(),
                "no longer bound"
            );
            return Some(Input::Close(error));
        };

        self.more = session.queue.end() > self.confirmation.written();
        let accepted = session.accepted;
        let base = session.counter_base.accepted;
        let rates = rates(context, &router, session);
        let enabled = self.enabling && session.managed;
        let resume_seconds = match session.detach_seconds {
            0 => u32::try_from(context.server.resume_seconds).unwrap_or(u32::MAX),
            // Smack does not try to resume after the announced time, so these programs are told the
            // longer one.
            seconds if self.client_kind == ClientKind::JitsiProgram => seconds,
            seconds => context.detach_times(self.client_kind).detached(seconds),
        };
        drop(router);

        self.rate_limit.set(rates);
        // A stopping stream does not defend its name, or the bridge's new stream would be refused.
        if self.signal.take_probe() && !self.is_stopping {
            self.probed = true;
            self.send_probe(context, start, out);
        }

        let has_advanced = self
            .window
            .accepted(accepted, |took| context.metrics.accepted(took));
        if enabled {
            self.enabling = false;
            self.confirmation.manage();
            self.probe_end = None;
            return Some(Input::Enabled {
                accepted,
                base,
                resume_seconds,
            });
        }
        has_advanced.then_some(Input::Accepted(accepted))
    }

    /// Reads the addresses of a stanza that may be other servers', and returns its error. The
    /// stream machines know no domains.
    fn read_addresses(
        &self,
        router: &Router,
        stanza: &mut Stanza,
        mut reject: Option<StanzaCondition>,
    ) -> Option<StanzaCondition> {
        let is_own = |domain: &str| router.is_domain_taken(domain);
        stanza.read_foreign_recipient(is_own);
        if reject == Some(StanzaCondition::JidMalformed) {
            reject = stanza.reject();
        }

        match (reject, self.name.local()) {
            (None, Some(_)) => stanza.normalise_contacts(is_own).err(),
            _ => reject,
        }
    }

    /// Takes a stanza that was read, for the domain `to`. It is answered by an error if there is a
    /// `reject`.
    pub(super) fn push(
        &mut self,
        context: &StreamContext,
        mut stanza: Stanza,
        to: &str,
        mut reject: Option<StanzaCondition>,
    ) {
        let router = context.applied.router();
        reject = self.read_addresses(&router, &mut stanza, reject);
        let unapproved = self.for_approval(&router, &stanza);
        drop(router);

        match unapproved.filter(|_| reject.is_none()) {
            None if self.query.is_none() => self.prepare(context, stanza, to, reject),
            routed => self.begin_approval(context, (stanza, routed), to.to_owned(), reject),
        }
    }

    /// Takes the result of [`Self::query`].
    pub(super) fn resume(&mut self, context: &StreamContext, awaited: PendingStanza) {
        self.query = None;
        match awaited {
            PendingStanza::Answer {
                request,
                reservation,
            } => {
                self.reservation = reservation;
                self.pack(&request, request.to.as_ref().map_or("", Jid::domain), None);
            }
            PendingStanza::Verdict { stanza, to, reject } => {
                // The stanza was refunded before the wait, and `pack` refunds it again.
                self.overhead.read(stanza.sent_len());
                self.prepare(context, stanza, &to, reject);
            }
        }
        if self.query.is_none() {
            self.query = self.ahead.pop_front().map(|it| it.boxed());
        }
    }

    /// Does the node's part for a stanza that needs no further approval, and packs it.
    fn prepare(
        &mut self,
        context: &StreamContext,
        mut stanza: Stanza,
        to: &str,
        mut reject: Option<StanzaCondition>,
    ) {
        reject = reject.or_else(|| self.refuse_removal(context, &stanza));
        let derivation = self.take_password(context, &mut stanza, &mut reject);
        context.put_invitation_ticket(&self.name, &mut stanza);

        let router = context.applied.router();
        xmpp_core::modules::invitations::hide_tokens(&router, &mut stanza);
        // An invalid recipient has no domain yet.
        let is_served = |domain: &str| {
            router.room_service_at(domain).is_some()
                || xmpp_core::modules::pubsub::serves(&router, domain)
        };
        let is_own = |domain: &str| router.is_domain_taken(domain);
        if to.is_empty() || is_served(to) {
            let invalid = stanza.normalise_for_rooms(is_served, is_own).err();
            reject = reject.or(invalid);
        }

        // The bridge may become a gateway before the stanza is applied.
        if self.name.local().is_none() && router.is_local(to) {
            let invalid = stanza
                .normalise_privileged(|domain| router.is_local(domain), is_own)
                .err();
            reject = reject.or(invalid);
        }

        let mut host = None;
        if !router.domains().is_empty() {
            stanza.remove_stanza_ids(|domain| router.is_local(domain));
            host = stanza
                .to
                .as_ref()
                .filter(|it| it.local().is_none())
                .and_then(|it| context.domains.get(&router, it.as_str()));
        }

        // A derivation must follow its request at once, and a stream has only one at a time.
        let is_metered = derivation.is_none() || stanza.sent_len() > MAX_PASSWORD_BYTES;
        let sender = (self.session, &self.account, &mut self.flood);
        let reservation = pace(context, &router, sender, &stanza, is_metered);
        if reject.is_none()
            && let Some(query) = router.local_query(&self.name, &stanza)
        {
            drop(router);
            return self.begin_query(context, query, stanza, reservation);
        }
        drop(router);

        match reject {
            Some(condition) => context.metrics.rejected(condition),
            None => {
                let relays = host
                    .as_ref()
                    .and_then(|it| it.relays.as_ref())
                    .unwrap_or_else(|| &context.relays);
                let domain = host
                    .as_ref()
                    .map_or(&context.server.domain, |it| &it.settings.name);
                stanza.fill_in_relays(domain, |user| relays.offers(user, system::system_time()));
                stanza.fill_in_uptime(domain, || context.started.elapsed().as_secs());
            }
        }

        match (reservation, &mut self.reservation) {
            (None, _) => {}
            (Some((Reservation::Granted(more), _)), Reservation::Granted(held)) => held.merge(more),
            (Some((reservation, reason)), _) => {
                // The stanzas that are already packed need not wait with this one.
                self.submit(&context.proposals);
                self.reservation = reservation;
                if let Some(reason) = reason {
                    context.metrics.paced(reason);
                }
            }
        }

        let to = stanza.to.as_ref().map_or(to, Jid::domain);
        self.pack(&stanza, to, reject);

        if let Some(derivation) = derivation {
            self.submit(&context.proposals);
            self.deriving = Some(tokio::spawn(derivation));
        }
    }

    /// Adds a stanza to the next command, and counts it for the rate limits.
    pub(super) fn pack(&mut self, stanza: &Stanza, to: &str, reject: Option<StanzaCondition>) {
        let before = self.packer.len();
        self.packer.push(stanza, to, reject);

        // The stanza's bytes on the stream were counted when they were read. A short stanza from a
        // long address is long in the log.
        let grown = (self.packer.len() - before).saturating_sub(stanza.sent_len() + FREE_BYTES);
        self.rate_limit.read(grown);
        self.rate_limit.took_stanza();
        self.overhead.refund(stanza.sent_len() + FREE_BYTES);
    }

    pub(super) fn submit(&mut self, proposals: &Proposals) {
        if !self.packer.is_empty() && !self.reservation.is_pending() {
            let stanzas = u64::from(self.packer.count());
            let bytes = self.packer.len() as u64;
            let (command, raw) = self.packer.finish(self.session, self.stream);
            trace::passed(Step::Checked, [&raw]);
            let request = proposals.push(command, raw);
            self.window
                .submit(stanzas, bytes, request, self.reservation.take());
        }

        if std::mem::take(&mut self.answers_again) {
            let session = self.session;
            let stream = self.stream;
            proposals.propose(&Command::Unconfirmed {
                session,
                stream,
                on: false,
            });
        }

        if let Some(upto) = self.acknowledge.take() {
            let acknowledge = Command::Acknowledge {
                session: self.session,
                stream: self.stream,
                upto,
            };
            let stanzas = upto - std::mem::replace(&mut self.acknowledged, upto).min(upto);
            // A peer that resumes its session says again what it has, so it sees nothing twice if
            // this node fails meanwhile.
            if self.has_long_queue
                && self.confirmation.mode() == Mode::Managed
                && stanzas < FEW_STANZAS
            {
                proposals.propose_idly(&acknowledge);
            } else {
                proposals.propose_lazily(&acknowledge);
            }
        }
    }

    /// An answer of the peer confirms the stanzas up to this position, if any.
    pub(super) fn confirmed(&mut self, context: &StreamContext, position: Option<u64>) {
        let Some(position) = position else { return };
        self.acknowledge = Some(position);
        self.overhead.refund(FREE_BYTES);
        if trace::is_on()
            && let Some(session) = context.applied.router().session(self.session)
        {
            let before = session.queue.confirmed();
            let items = session.queue.after(before).zip(before..position);
            trace::passed(Step::Confirmed, items.map(|(item, _)| &item.stanza.bytes));
        }
    }

    /// Proposes XEP-0198 for the session. What was read before is proposed first, and nothing is
    /// written until the decision: so both ends begin to count at the same stanza.
    pub(super) fn enable(&mut self, proposals: &Proposals) {
        self.submit(proposals);
        self.enabling = true;
        proposals.propose(&Command::Enable {
            session: self.session,
            stream: self.stream,
            written: self.confirmation.written(),
        });
    }

    /// Reserves permits for the last commands of a stream. If the session ends too, each of its
    /// rooms broadcasts a presence.
    pub(super) async fn reserve_for_detach(
        &mut self,
        context: &StreamContext,
        closed: bool,
    ) -> Permits {
        let lasts = !closed && self.can_resume();
        let reserving = async {
            // The stream could otherwise wait for permits that it holds itself.
            self.window.release(&context.applied).await;
            while let Some(query) = self.query.take() {
                self.resume(context, *query.await);
            }
            self.reservation.wait().await;
            self.submit(&context.proposals);
            self.window.release(&context.applied).await;

            let fan_out = if lasts || self.ended {
                0
            } else {
                context.applied.router().fan_out_of_leaving(&self.name)
            };
            if let Some(reservation) =
                Reservation::request(&context.turns, "", Kind::Presence, fan_out, None)
            {
                self.reservation = reservation;
                self.reservation.wait().await;
            }
        };

        let mut stream_gate = context.stream_gate.subscribe();
        tokio::select! {
            () = reserving => {}
            // The node stops, or has no quorum, without which no permit is released.
            _ = stream_gate.wait_for(|now| *now == StreamGate::Shut) => {}
        }
        self.reservation.take()
    }

    /// Whether neither a pause nor a full window keeps a further stanza from being read.
    pub(super) fn has_capacity(&self, context: &StreamContext) -> bool {
        let stanzas = self.packer.count().into();
        let bytes = self.packer.len() as u64;
        !self.is_paced() && self.window.is_open(&context.limits, stanzas, bytes)
    }

    /// Whether the peer can resume the session on another stream.
    pub(super) fn can_resume(&self) -> bool {
        self.resumable && self.confirmation.mode() == Mode::Managed
    }

    /// Whether reading pauses, since the peer is faster than it may be, or waits for a query or
    /// verdict.
    pub(super) fn is_paced(&self) -> bool {
        self.waits_until.is_some() || self.reservation.is_pending() || self.query.is_some()
    }
}
