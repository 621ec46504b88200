//! The session that a stream serves: requests it, works with it while it is bound, and gives it up.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use futures::future::OptionFuture;
use tokio::time::Instant;
use tracing::{debug, info};
use xmpp_base::security::sealing::{self, SealingError};
use xmpp_core::error::{StanzaCondition, StreamCondition, StreamError};
use xmpp_core::modules::jitsi::rules;
use xmpp_core::modules::sleep;
use xmpp_core::router::{
    AnonymousClaims, Command, ConferenceClaims, Level, OnConflict, Refusal, Router, SessionId,
    StanzaPacker, TokenClaims, User,
};
use xmpp_core::stanza::Stanza;
use xmpp_core::stream::Input;
use xmpp_core::stream::client_state::ClientState;
use xmpp_core::stream::confirmation::{Confirmation, Mode, Verdict};
use xmpp_core::text::escape;
use xmpp_observability::metrics::Paced;
use xmpp_replication::applied_state::Signal;
use xmpp_replication::proposals::{CHUNK_BYTES, Proposals};

use super::bound::Bound;
use super::context::rates;
use super::fan_out::Reservation;
use super::flood::Flood;
use super::gathering::Gathering;
use super::lost::why_ended;
use super::outgoing::Outgoing;
use super::phones::{ClientKind, warn_of_configured_timeout};
use super::rate_limit::{RateLimit, Rates};
use super::window::{Window, shown};
use super::{StreamContext, StreamGate};

/// How long a peer may take to answer when it was asked whether it is alive. It is asked after
/// `timing.idle_timeout`, so by default a stream ends 40 s after its peer, which answered before,
/// has sent its last byte.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
/// See [`Bound::has_long_queue`].
const LONG_QUEUE_STANZAS: u64 = 1000;
const LONG_QUEUE_BYTES: u64 = 4 << 20;

/// The session of a stream.
pub(super) enum ServedSession {
    /// There is none yet.
    Unbound,
    /// The stream has proposed to bind or resume one.
    Requested(Requested),
    /// Bound.
    Bound(Box<Bound>),
}

pub(super) struct Requested {
    session: SessionId,
    /// A bridge's domain, or a user's bare address.
    name: String,
    managed: bool,
    signal: Arc<Signal>,
    /// Number of the request that proposed it.
    request: u64,
    /// The time that this stream has proposed for the session to wait, in seconds.
    detach_seconds: Option<u32>,
}

impl ServedSession {
    /// Proposes a new session for a component.
    pub(super) fn bind(
        context: &StreamContext,
        domain: &str,
        generation: u32,
        managed: bool,
    ) -> Result<Self, SealingError> {
        let session = new_id()?;
        let bind = Command::Bind {
            session,
            domain,
            generation,
            managed,
        };
        let requested = Self::propose(context, session, domain.to_owned(), managed, &bind);
        Ok(Self::Requested(requested))
    }

    /// Proposes a new session for a client. `max` is the limit of its domain for a user's
    /// resources.
    pub(super) fn bind_resource(
        context: &StreamContext,
        id: Option<SessionId>,
        user: &str,
        generation: u32,
        resource: &str,
        max: Option<u32>,
    ) -> Result<Self, SealingError> {
        Self::bind_client(context, id, user, |session| Command::BindResource {
            session,
            username: user,
            generation,
            resource,
            on_conflict: context.resources.on_conflict,
            max: max.unwrap_or(context.resources.max),
        })
    }

    /// Proposes a new session for a resource that only one device of the user can have. It replaces
    /// the former session of that device.
    pub(super) fn replace_resource(
        context: &StreamContext,
        id: Option<SessionId>,
        (user, generation): (&str, u32),
        resource: &str,
        max: Option<u32>,
    ) -> Result<Self, SealingError> {
        Self::bind_client(context, id, user, |session| Command::BindResource {
            session,
            username: user,
            generation,
            resource,
            on_conflict: OnConflict::Replace,
            max: max.unwrap_or(context.resources.max),
        })
    }

    /// The session that the stream has asked for, and the number of that request, until it is
    /// decided.
    pub(super) fn requested(&self) -> Option<(SessionId, u64)> {
        match self {
            Self::Requested(requested) => Some((requested.session, requested.request)),
            Self::Unbound | Self::Bound(_) => None,
        }
    }

    /// Proposes a temporary user with its session. `claims` is what is known of the client.
    pub(super) fn bind_temporary(
        context: &StreamContext,
        id: Option<SessionId>,
        user: &str,
        claims: AnonymousClaims<'_>,
    ) -> Result<Self, SealingError> {
        Self::bind_client(context, id, user, |session| Command::BindTemporary {
            session,
            username: user,
            claims,
            max: context.resources.temporary,
            max_per_origin: context.resources.temporary_of_address,
        })
    }

    fn bind_client<'a>(
        context: &StreamContext,
        id: Option<SessionId>,
        user: &str,
        bind: impl FnOnce(SessionId) -> Command<'a>,
    ) -> Result<Self, SealingError> {
        let session = id.map_or_else(new_id, Ok)?;
        let name = crate::auth::domains::address(user, &context.server.domain);
        let requested = Self::propose(context, session, name, false, &bind(session));
        Ok(Self::Requested(requested))
    }

    /// Proposes a command that gives the session to this stream.
    fn propose(
        context: &StreamContext,
        session: SessionId,
        name: String,
        managed: bool,
        command: &Command<'_>,
    ) -> Requested {
        Requested {
            session,
            name,
            managed,
            signal: context.applied.watch_session(session),
            request: context.proposals.propose(command),
            detach_seconds: None,
        }
    }

    /// Proposes stream management for the session (XEP-0198). Nothing is written until that is
    /// decided.
    pub(super) fn enable(&mut self, context: &StreamContext, resumable: bool, max: Option<u32>) {
        let Self::Bound(bound) = self else {
            return;
        };

        bound.resumable = resumable;
        if !resumable {
            bound.confirmation.end_debounce();
        }

        if resumable && context.applied.router().level() >= Level::DEVICES {
            let times = context.detach_times(bound.client_kind);
            let seconds = times.attached(times.granted(max));
            propose_detach_time(context, bound.session, bound.stream, seconds);
            bound.detach_seconds = Some(seconds);
        }
        bound.enable(&context.proposals);
    }

    /// Proposes the claims of the token with which this stream has bound or resumed its session.
    pub(super) fn authorize(&self, context: &StreamContext, claims: Box<TokenClaims>) {
        let Self::Bound(bound) = self else {
            return;
        };

        let level = context.applied.router().level();
        let session = bound.session;
        let stream = bound.stream;
        let conference = claims.conference;

        if level >= Level::TOKEN_CLAIMS {
            context.proposals.propose(&Command::Authorize {
                session,
                stream,
                claims,
            });
        }

        if level >= Level::JITSI_RULES && conference != ConferenceClaims::default() {
            let command = rules::Command::Claims {
                session,
                stream,
                claims: conference,
            };
            context.proposals.propose(&command.into());
        }
    }

    /// The client says whether it is active (XEP-0352).
    pub(super) fn set_active(&mut self, context: &StreamContext, active: bool) {
        if let Self::Bound(bound) = self
            && context.applied.router().level() >= Level::DEVICES
        {
            bound.client_state.set_active(active);
        }
    }

    /// Proposes to resume a session.
    pub(super) fn resume(
        context: &StreamContext,
        name: &str,
        generation: u32,
        session: SessionId,
        h: u32,
    ) -> Self {
        let resume = Command::Resume {
            session,
            name,
            generation,
            h,
        };
        let seconds = detach_time_when_resumed(context, session);
        let mut requested = Self::propose(context, session, name.to_owned(), true, &resume);
        // The timeout is proposed right after the request, since this node may fail as soon as the
        // client has resumed.
        if let Some(seconds) = seconds {
            propose_detach_time(context, session, requested.request, seconds);
        }
        requested.detach_seconds = seconds;
        Self::Requested(requested)
    }

    /// Waits for a change of the session, for its reservation, query or verdict, or for rows of the
    /// store. Cancel-safe.
    pub(super) async fn changed(&mut self, context: &StreamContext) {
        match self {
            Self::Unbound => std::future::pending().await,
            Self::Requested(requested) => requested.signal.changed().await,
            Self::Bound(bound) => {
                let reading = bound.completer.as_mut().filter(|it| it.is_reading());
                let reading = OptionFuture::from(reading.map(|it| it.read()));
                // The stanza that was judged last may still wait for its permits.
                let query = bound
                    .query
                    .as_mut()
                    .filter(|_| !bound.reservation.is_pending());
                let query = OptionFuture::from(query);
                tokio::select! {
                    () = bound.signal.changed() => {}
                    () = bound.reservation.wait(), if bound.reservation.is_pending() => {}
                    Some(()) = reading => {}
                    Some(awaited) = query => bound.resume(context, *awaited),
                }
            }
        }
    }

    /// Looks at the session in the applied state, which may have bound it, refused it, accepted
    /// stanzas, or taken it away.
    pub(super) fn observe(
        &mut self,
        context: &StreamContext,
        start: Instant,
        out: &mut Outgoing,
    ) -> Option<Input> {
        match self {
            Self::Unbound => None,
            Self::Requested(requested) => {
                let router = context.applied.router();
                if let Some(refusal) = requested.signal.take_refusal(requested.request) {
                    drop(router);
                    return Some(self.refused(context, refusal));
                }
                if context.applied.last_request() < requested.request {
                    return None;
                }

                let session = router.session(requested.session).filter(|session| {
                    session.is_served_by(context.applied.run(), requested.request)
                });
                let Some(session) = session else {
                    if awaits_holder(&router, requested) {
                        return None;
                    }
                    let Some(taken) = router.session(requested.session) else {
                        drop(router);
                        return Some(self.refused(context, Refusal::ItemNotFound));
                    };
                    // The session was taken away at once, or the refusal was part of a snapshot.
                    // The session exists, so the peer must not hear
                    // `item-not-found`: it would begin a new one, and repeat stanzas that were
                    // accepted.
                    let condition =
                        why_ended(&router, taken.name.bare_str(), None, requested.session);
                    return Some(Input::Close(StreamError::new(condition)));
                };

                let accepted = session.accepted;
                let base = session.counter_base;
                let name = session.name.clone();
                let rates = rates(context, &router, session);
                let user = name.entity().and_then(|user| router.user(user.as_str()));
                let temporary = user.is_some_and(User::is_temporary);

                let mode = if requested.managed {
                    Mode::Managed
                } else {
                    Mode::Plain
                };
                let mut confirmation = Confirmation::new(mode, session.queue.confirmed())
                    .with_silence(context.limits.barrier)
                    .with_base(base.written);
                if mode == Mode::Plain && name.local().is_some() {
                    confirmation = confirmation.with_rare_requests(start.elapsed());
                }
                if router
                    .bridge(name.as_str())
                    .is_some_and(|it| *it.answers_pings)
                {
                    confirmation = confirmation.with_earlier_answer();
                }

                let (stanzas, bytes) = session.queue_limits(&router.limits());
                let has_long_queue = stanzas >= LONG_QUEUE_STANZAS && bytes >= LONG_QUEUE_BYTES;
                if has_long_queue && session.is_client() {
                    confirmation = confirmation.with_debounce();
                }

                let overhead = if session.is_client() {
                    Rates::OVERHEAD
                } else {
                    Rates::default()
                };

                let bound = Bound {
                    deriving: None,
                    query: None,
                    ahead: VecDeque::new(),
                    judges_until: None,
                    session: requested.session,
                    address: escape(name.as_str()).into_owned(),
                    name: name.clone(),
                    stream: requested.request,
                    signal: Arc::clone(&requested.signal),
                    confirmation,
                    window: Window::new(accepted),
                    rate_limit: RateLimit::new(rates, Instant::now()),
                    overhead: RateLimit::new(overhead, Instant::now()),
                    account: context.applied.meter().open(&router, name.bare_str()),
                    flood: Flood::new(Instant::now()),
                    waits_until: None,
                    packer: StanzaPacker::default(),
                    reservation: Reservation::default(),
                    completer: None,
                    probe_end: None,
                    acknowledge: None,
                    acknowledged: session.queue.confirmed(),
                    has_long_queue,
                    more: true,
                    owed: None,
                    probed: false,
                    idle_probed: false,
                    ended: false,
                    is_stopping: false,
                    answers_again: false,
                    enabling: false,
                    client_state: ClientState::default(),
                    gathering: Gathering::default(),
                    condensing: 0,
                    resumable: true,
                    detach_seconds: requested.detach_seconds,
                    client_kind: ClientKind::of(&router, &name),
                    generation: user.map(User::generation),
                    temporary,
                };
                debug!(
                    name = bound.name.as_str(),
                    session = shown(bound.session),
                    "bound"
                );

                let session = bound.session;
                drop(router);
                *self = Self::Bound(Box::new(bound));
                Some(Input::Bound {
                    session,
                    name,
                    accepted,
                    base: base.accepted,
                })
            }
            Self::Bound(bound) => bound.observe(context, start, out),
        }
    }

    fn refused(&mut self, context: &StreamContext, refusal: Refusal) -> Input {
        if let Self::Requested(requested) = std::mem::replace(self, Self::Unbound) {
            debug!(name = requested.name, ?refusal, "refused");
            context
                .applied
                .unwatch_session(requested.session, &requested.signal);
        }
        Input::Refused(refusal)
    }

    /// Whether [`Self::changed`] ends when the node wakes all streams.
    pub(super) fn is_watched(&self) -> bool {
        !matches!(self, Self::Unbound)
    }

    /// Whether more may be read now.
    pub(super) fn may_read(&mut self, context: &StreamContext, arrival: Instant) -> bool {
        match self {
            Self::Unbound => true,
            // Input waits in the socket until the bind is decided.
            Self::Requested(_) => false,
            // What is not read now is lost, so rate limits no longer apply.
            Self::Bound(bound) if bound.is_stopping => {
                bound.waits_until = None;
                bound.has_capacity(context)
            }
            Self::Bound(bound) => {
                let waited = bound.waits_until.is_some();
                let limits = [&mut bound.rate_limit, &mut bound.overhead]
                    .into_iter()
                    .filter(|it| it.is_bounded());
                bound.waits_until = limits.filter_map(|it| it.waits_after(arrival)).max();
                if bound.waits_until.is_some() && !waited {
                    context.metrics.paced(match bound.name.local() {
                        Some(_) => Paced::Client,
                        None => Paced::Bridge,
                    });
                }

                bound.waits_until = bound.waits_until.max(bound.flood.waits_until());
                bound.has_capacity(context)
            }
        }
    }

    /// Whether the session is bound, and its queue has nothing more for the stream.
    pub(super) fn is_drained(&self) -> bool {
        matches!(self, Self::Bound(bound) if !bound.more)
    }

    /// Whether reading pauses, since the peer was faster than it may be.
    pub(super) fn is_paced(&self) -> bool {
        matches!(self, Self::Bound(bound) if bound.is_paced())
    }

    /// Charges bytes that were read to the rate limits.
    pub(super) fn read(&mut self, bytes: usize) {
        if let Self::Bound(bound) = self {
            bound.rate_limit.read(bytes);
            bound.overhead.read(bytes);
        }
    }

    /// A stanza was read.
    pub(super) fn push(
        &mut self,
        context: &StreamContext,
        stanza: Stanza,
        to: &str,
        reject: Option<StanzaCondition>,
    ) {
        if let Self::Bound(bound) = self {
            bound.push(context, stanza, to, reject);
        }
    }

    /// Whether so much was read that it must be proposed before more is read.
    pub(super) fn is_full(&self) -> bool {
        matches!(self, Self::Bound(bound) if bound.packer.len() >= CHUNK_BYTES)
    }

    /// Proposes the stanzas that were read, and the deliveries that were confirmed, since the last
    /// time.
    pub(super) fn submit(&mut self, proposals: &Proposals) {
        if let Self::Bound(bound) = self {
            bound.submit(proposals);
        }
    }

    /// Appends stanzas that wait for the peer, and a ping or `<r/>` if one is due.
    pub(super) fn fill(&mut self, context: &StreamContext, start: Instant, out: &mut Outgoing) {
        if let Self::Bound(bound) = self {
            bound.fill(context, start, out);
        }
    }

    pub(super) fn answered(&mut self, context: &StreamContext, number: u64) {
        if let Self::Bound(bound) = self {
            let silent = bound.confirmation.is_unconfirmed();
            let position = bound.confirmation.answered(number);
            bound.answers_again |= silent && !bound.confirmation.is_unconfirmed();
            bound.confirmed(context, position);
        }
    }

    pub(super) fn acknowledged(&mut self, context: &StreamContext, h: u32) -> Result<(), u32> {
        if let Self::Bound(bound) = self {
            let position = bound.confirmation.acknowledged(h)?;
            bound.confirmed(context, position);
        }
        Ok(())
    }

    /// The socket took everything up to `position` of the stream.
    pub(super) fn taken_by_socket(&mut self, position: u64, start: Instant) {
        if let Self::Bound(bound) = self {
            bound.taken_by_socket(position, start);
        }
    }

    /// Since when the peer waits for an answer to its `<r/>`.
    pub(super) fn owed_since(&mut self, now: Instant) -> Instant {
        match self {
            Self::Bound(bound) => *bound.owed.get_or_insert(now),
            Self::Unbound | Self::Requested(_) => now,
        }
    }

    pub(super) fn answered_peer(&mut self) {
        if let Self::Bound(bound) = self {
            bound.owed = None;
        }
    }

    /// The peer sent something.
    pub(super) fn heard(&mut self, proposals: &Proposals) {
        if let Self::Bound(bound) = self {
            bound.idle_probed = false;
            if std::mem::take(&mut bound.probed) && !bound.is_stopping {
                proposals.propose(&Command::Keep {
                    session: bound.session,
                    stream: bound.stream,
                });
            }
        }
    }

    pub(super) fn tick(
        &mut self,
        context: &StreamContext,
        start: Instant,
        (heard_at, now): (Instant, Instant),
        out: &mut Outgoing,
    ) -> Option<StreamError> {
        let Self::Bound(bound) = self else {
            return None;
        };

        bound.gathering.tick(now);

        // While we do not read, the peer may have answered.
        let may_miss_answer = !out.is_empty() || bound.is_paced();
        if bound.confirmation.tick(now - start, may_miss_answer) == Verdict::Unconfirmed {
            info!(
                name = bound.name.as_str(),
                "answers no pings: delivery counts when written"
            );
            let session = bound.session;
            let stream = bound.stream;
            context.proposals.propose(&Command::Unconfirmed {
                session,
                stream,
                on: true,
            });
            bound.acknowledge = Some(bound.confirmation.written());
        }

        if !bound.idle_probed && now >= bound.idle_at(context, heard_at) {
            bound.idle_probed = true;
            bound.send_probe(context, start, out);
        }

        let dead =
            bound.confirmation.answers() && now >= heard_at + bound.idle(context) + PROBE_TIMEOUT;
        dead.then(|| StreamError::new(StreamCondition::ConnectionTimeout))
    }

    pub(super) fn deadline(
        &self,
        context: &StreamContext,
        start: Instant,
        heard_at: Instant,
    ) -> Option<Instant> {
        let Self::Bound(bound) = self else {
            return None;
        };

        let idle = if bound.idle_probed {
            heard_at + bound.idle(context) + PROBE_TIMEOUT
        } else {
            bound.idle_at(context, heard_at)
        };
        let idle = (!bound.idle_probed || bound.confirmation.answers()).then_some(idle);

        // If the stream may not be written to now, no timer is needed: it is woken when it may.
        let question = bound
            .writes(context)
            .then(|| bound.confirmation.next_tick());
        let question = question.flatten().map(|tick| start + tick);
        let owed = bound.owed.map(|owed| owed + context.answer_timeout());
        let gathered = bound.gathering.deadline().filter(|_| bound.more);

        [idle, question, owed, gathered, bound.waits_until]
            .into_iter()
            .flatten()
            .min()
    }

    /// Gives the session up, and returns the number of that request.
    pub(super) fn detach(mut self, context: &StreamContext, closed_by_peer: bool) -> Option<u64> {
        self.submit(&context.proposals);
        let (session, signal, stream, attached) = match &self {
            Self::Unbound => return None,
            Self::Requested(requested) => (
                requested.session,
                &requested.signal,
                requested.request,
                requested.detach_seconds,
            ),
            Self::Bound(bound) => (
                bound.session,
                &bound.signal,
                bound.stream,
                bound.detach_seconds,
            ),
        };

        // Without a quorum, a request may not have left this node. It must not be decided when its
        // stream is gone.
        let over = match &self {
            Self::Bound(bound) => bound.ended,
            Self::Requested(requested) => context.proposals.withdraw(requested.request),
            Self::Unbound => true,
        };
        // Without an id, the peer cannot resume the session.
        let lasts = !matches!(&self, Self::Bound(bound) if !bound.resumable);
        let closed = closed_by_peer || !lasts;

        if over {
            context.applied.unwatch_session(session, signal);
            return None;
        }

        // A node that has lost its quorum may have lost its whole network, so its clients may not
        // learn that it closes.
        let is_shut = *context.stream_gate.borrow() == StreamGate::Shut;
        let failed = is_shut && !context.contact.is_open();
        if let Some(attached) = attached.filter(|_| !closed && !failed) {
            let seconds = detach_time_when_detached(context, session, attached, is_shut);
            if seconds != attached {
                propose_detach_time(context, session, stream, seconds);
            }
        }

        let request = context.proposals.propose(&Command::Detach {
            session,
            stream,
            closed,
        });
        // A node that stops waits for streams and for commands, and must see one of them at any
        // time.
        context.applied.unwatch_session(session, signal);
        Some(request)
    }
}

/// The time that the session of a client gets when this node resumes it, if it gets one.
fn detach_time_when_resumed(context: &StreamContext, session: SessionId) -> Option<u32> {
    let router = context.applied.router();
    let session = router.session(session)?;
    let has_time = session.is_client() && router.level() >= Level::DEVICES;
    let times = context.detach_times(ClientKind::of(&router, &session.name));
    has_time.then(|| times.resumed(session.detach_seconds))
}

/// The time that the session of a client gets when its stream ends while this node is healthy.
/// `is_shut` says that the node has ended the stream itself.
fn detach_time_when_detached(
    context: &StreamContext,
    id: SessionId,
    attached: u32,
    is_shut: bool,
) -> u32 {
    let router = context.applied.router();
    let session = router.session(id);
    let kind = session.map_or(ClientKind::Other, |it| ClientKind::of(&router, &it.name));
    // The short timeout of Jitsi's programs is meant for their own crash, not for our shutdown.
    if kind == ClientKind::JitsiProgram && is_shut {
        return attached;
    }

    let can_sleep = sleep::can_sleep(&router, id);
    let seconds = context.detach_times(kind).left(attached, can_sleep);
    let sleeps = seconds == sleep::DEFAULT_DETACH_SECONDS || sleep::timeout(&router).is_some();
    if kind == ClientKind::Chat && can_sleep && !sleeps {
        warn_of_configured_timeout(seconds);
    }
    seconds
}

/// Proposes how long a session waits to be resumed. The command has an effect only while this
/// stream serves the session.
fn propose_detach_time(context: &StreamContext, session: SessionId, stream: u64, seconds: u32) {
    context.proposals.propose(&Command::DetachTimeout {
        session,
        stream,
        seconds,
    });
}

fn new_id() -> Result<SessionId, SealingError> {
    Ok(SessionId(u128::from_le_bytes(sealing::random()?)))
}

/// Whether a bind waits for the present holder of its name to answer.
fn awaits_holder(router: &Router, requested: &Requested) -> bool {
    let holder = router
        .bridge(&requested.name)
        .and_then(|bridge| bridge.session)
        .and_then(|holder| router.session(holder));
    holder
        .and_then(|holder| holder.newcomer)
        .is_some_and(|newcomer| newcomer.session == requested.session)
}
