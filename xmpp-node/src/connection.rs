//! The connection of a component or a client: one task for each stream, between its socket and the
//! replicated state.
//!
//! Incoming bytes go through the framer to the stream machine of `xmpp-core`, and its stanzas on to
//! [`xmpp_replication::proposals`]. Outgoing stanzas come from the session's queue in
//! [`xmpp_replication::applied_state`]. Reading and writing go on side by side: the task still
//! reads from a peer that does not read itself, so two components that never read from each other
//! stop only themselves.
//!
//! Many clients are idle for most of their time, so an idle stream must need little memory. The
//! future of a task lives as long as its stream, and has room for the largest of its steps. What is
//! large is therefore in boxes, and the TLS handshake is a task of its own, see
//! [`crate::ports::listener`]. Buffers exist only while they have content.
//!
//! | Kept for a stream | Bound |
//! |---|---|
//! | input | one stanza (64 KiB at most before the peer has authenticated) and one read |
//! | output | [`FILL_BYTES`], one stanza, and [`MAX_UNREAD_BYTES`] of the machine's own short answers |
//! | stanzas that are not yet accepted | the session's window |

pub(crate) mod approval;
mod authentication;
mod bound;
mod completion;
mod context;
mod delivery;
mod ending;
mod fan_out;
mod flood;
mod gathering;
mod incoming;
mod invitations;
mod local_query;
mod lost;
mod machine;
mod outgoing;
mod pacing;
mod password_change;
pub(crate) mod phones;
pub(crate) mod polling;
mod rate_limit;
mod self_removal;
mod session;
mod starttls;
mod stopping;
mod window;
mod writing;

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures::poll;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite, ReadHalf, WriteHalf, split};
use tokio::time::{Instant, sleep_until, timeout};
use xmpp_base::runtime::admission::{Source, Unauthenticated};
use xmpp_base::runtime::workers::Requester;
use xmpp_base::security::sealing;
use xmpp_base::security::tls::{addresses, validity};
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::framer::{Frame, FrameError, Framer};
use xmpp_core::modules::invitations::TokenHash;
use xmpp_core::router::{AnonymousClaims, Refusal, SessionId, TokenClaims};
use xmpp_core::scram::Channel;
use xmpp_core::stream::client::{ClientStream, unavailable};
use xmpp_core::stream::component::ComponentStream;
use xmpp_core::stream::{Action, Input, Server, handled_too_high};
use xmpp_node_api::status::{ClientRefusalCause, RefusalReason};
use xmpp_observability::events::Event;
use xmpp_observability::metrics::StreamEnd;
use xmpp_observability::trace::{self, Step};
use xmpp_replication::meter::{LARGE_STANZA_BYTES, Permits};

use crate::auth::domains::Served;

use authentication::{Pending, Question, anonymous};
pub(crate) use bound::FREE_BYTES;
pub(crate) use completion::ReplyCompleter;
pub(crate) use context::HELD;
pub use context::{Resources, StreamContext, StreamGate, StreamLimits};
use delivery::FILL_BYTES;
pub(crate) use ending::{LINGER_TIMEOUT, close};
pub use fan_out::FanOutLimiter;
pub(crate) use fan_out::Reservation;
pub(crate) use flood::Flood;
pub(crate) use incoming::receive;
use machine::Machine;
pub(crate) use outgoing::Outgoing;
pub(crate) use pacing::{pace, pace_author};
pub(crate) use rate_limit::RateLimit;
pub use rate_limit::Rates;
use session::ServedSession;
pub use starttls::starttls;
pub(crate) use window::Window;

/// The task stops reading from a peer that leaves so many bytes of answers unread.
const MAX_UNREAD_BYTES: usize = 64 * 1024;
/// How long the peer may take to close its side after we closed ours (RFC 6120, 4.4).
const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// How long to wait, before our end of the stream, for the acceptance of what the peer sent before
/// it closed.
const ACCEPTANCE_TIMEOUT: Duration = Duration::from_secs(5);
/// A stream resets its timer once its deadline has moved by this much. Otherwise each answer of an
/// idle peer would cause a needless wake-up.
const TIMER_SLACK: Duration = Duration::from_secs(5);

/// Serves a component until its stream is over. It must authenticate by `authenticate_by`, which
/// releases the permit `unauthenticated`. `certificate` is the one that it showed, verified.
pub fn serve_component<S: AsyncRead + AsyncWrite + Unpin>(
    socket: S,
    certificate: Option<CertificateDer<'static>>,
    context: Arc<StreamContext>,
    unauthenticated: Unauthenticated,
    authenticate_by: Instant,
) -> impl Future<Output = ()> {
    let connection = stream_id().ok().map(|id| {
        let machine = ComponentStream::new(context.server.clone(), id);
        let machine = Machine::Component(Box::new(machine));
        let mut connection =
            Connection::new(context, machine, unauthenticated.peer(), authenticate_by);
        connection.expires = certificate.as_ref().map(expiry);
        connection.certificate = certificate;
        Box::new(connection)
    });

    serve(split(socket), connection, unauthenticated)
}

/// What a client has shown before its stream began.
#[derive(Debug, Default)]
pub struct Identification {
    /// The client's certificate, verified.
    pub certificate: Option<CertificateDer<'static>>,
    /// The token in the URL of its WebSocket.
    pub token: Option<String>,
}

/// Serves a client inside TLS until its stream is over, like [`serve_component`]. `channel` holds
/// the data for channel binding.
pub fn serve_client<S: AsyncRead + AsyncWrite + Unpin>(
    socket: S,
    channel: Channel,
    identification: Identification,
    context: Arc<StreamContext>,
    unauthenticated: Unauthenticated,
    authenticate_by: Instant,
) -> impl Future<Output = ()> {
    let Identification { certificate, token } = identification;

    let connection = sealing::random().ok().map(|entropy| {
        let certified = certificate.as_ref().map(addresses).unwrap_or_default();
        let server = Server {
            idle_seconds: context.initial_timing().idle.as_secs(),
            level: context.applied.router().level(),
            ..context.server.clone()
        };

        let machine = ClientStream::new(server, entropy, channel, &certified);
        let machine = Machine::Client(Box::new(machine));
        let mut connection =
            Connection::new(context, machine, unauthenticated.peer(), authenticate_by);
        connection.expires = certificate.as_ref().map(expiry);
        connection.token = token.filter(|it| !it.is_empty());
        Box::new(connection)
    });

    serve(split(socket), connection, unauthenticated)
}

/// Runs the stream. Large values are in boxes, since this future lives as long as the stream and
/// has room for each value twice.
async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    (mut reader, mut writer): (ReadHalf<S>, WriteHalf<S>),
    connection: Option<Box<Connection>>,
    unauthenticated: Unauthenticated,
) {
    // There is none if the system gave no random numbers.
    let Some(mut connection) = connection else {
        return;
    };

    let mut unauthenticated = Some(unauthenticated);
    let mut stream_gate = connection.context.stream_gate.subscribe();
    let mut flushed = true;
    let mut timer = pin!(sleep_until(connection.deadline()));

    loop {
        if *stream_gate.borrow_and_update() == StreamGate::Shut && connection.has_header() {
            connection.stop();
        }

        let reading = connection.advance();
        if connection.authenticated {
            unauthenticated = None;
        }
        if connection.finished || connection.drain_by.is_some_and(|it| it <= Instant::now()) {
            break;
        }

        // Large stanzas wait for the node's meter, here before they are written, and below before
        // they are parsed.
        if std::mem::take(&mut connection.out.has_large_stanza) && connection.paces_large_stanzas()
        {
            Box::pin(connection.pace_large_stanza()).await;
            continue;
        }
        // A stopping node first reads what the peer has already sent.
        if reading && connection.reads_backlog() {
            let is_open = Box::pin(connection.read_backlog(&mut reader)).await;
            if !is_open {
                break;
            }
            continue;
        }

        // TLS may still hold bytes when our own buffer is empty.
        let mut writing = if connection.out.is_empty() {
            !flushed
        } else {
            connection.may_write()
        };
        writing &= connection.drain_by.is_none();

        // Mostly the socket takes all at once, and nothing waits for the space in the buffer. The
        // write then needs no round of its own.
        if writing && reading && connection.session.is_drained() {
            let done = poll!(pin!(connection.out.put(&mut writer)));
            if let Poll::Ready(done) = done {
                flushed = connection.wrote(done);
                writing = !flushed && connection.drain_by.is_none();
            }
        }

        let deadline = connection.deadline();
        // Most steps postpone the deadline a little. It is cheaper to wake up too early now and
        // then than to move the timer each time.
        if deadline < timer.deadline()
            || timer.is_elapsed()
            || deadline > timer.deadline() + TIMER_SLACK
        {
            timer.as_mut().reset(deadline);
        }

        // A stopping stream may wait for the acceptance.
        if reading && connection.stop.is_none() {
            connection.delegate_acceptance();
        }

        let Connection {
            context,
            framer,
            out,
            session,
            pending,
            ..
        } = &mut *connection;
        // The node may have woken all streams on its own thread just before this one had a session.
        let is_watched = session.is_watched() && !stream_gate.has_changed().unwrap_or(false);
        let mut answer = None;
        let heard = tokio::select! {
            read = receive(&mut reader, framer), if reading => match read {
                Ok(0) | Err(_) => break,
                Ok(bytes) => {
                    trace::passed(Step::Read, framer.buffer().rchunks(bytes).next());
                    true
                }
            },
            done = out.put(&mut writer), if writing => {
                if done.is_err() && !matches!(session, ServedSession::Bound(_)) {
                    break;
                }
                flushed = connection.wrote(done);
                false
            }
            () = session.changed(context) => false,
            done = pending.done() => {
                answer = Some(done);
                false
            }
            // A stream with a session is woken through it, which avoids one shared list of waiters.
            _ = stream_gate.changed(), if !is_watched => false,
            () = displaced(unauthenticated.as_ref()) => {
                connection.context.displace(connection.source);
                connection.close(StreamError::new(StreamCondition::ResourceConstraint));
                false
            }
            () = &mut timer => false,
        };
        connection.reclaim_acceptance();

        if let Some(answer) = answer {
            connection.continue_authentication(answer);
        }
        if heard {
            connection.heard();
            if let Some(unauthenticated) = &unauthenticated {
                unauthenticated.step().await;
            } else if connection.framer.buffer().len() >= LARGE_STANZA_BYTES
                && connection.paces_large_stanzas()
            {
                Box::pin(connection.pace_large_stanza()).await;
            }
        }
    }

    connection.reclaim_acceptance();
    let permits = match &mut connection.session {
        ServedSession::Bound(bound) => {
            Box::pin(bound.reserve_for_detach(&connection.context, connection.closed_by_peer)).await
        }
        ServedSession::Unbound | ServedSession::Requested(_) => Permits::default(),
    };

    let detached = connection.detach();
    drop(unauthenticated);
    connection.log_end();

    if let Some(request) = detached
        && (connection.closed_by_peer || !permits.is_empty())
    {
        // A peer that closes its stream in order may take our closing tag as a confirmation that
        // everything was accepted.
        let _ = timeout(
            ACCEPTANCE_TIMEOUT,
            connection.context.applied.wait_for(request),
        )
        .await;
    }
    drop(permits);

    let _ = timeout(
        CLOSE_TIMEOUT,
        close(
            &mut reader,
            &mut writer,
            &mut connection.out,
            connection.closed_by_peer,
        ),
    )
    .await;
}

/// Waits until another peer needs the permit of one that has not authenticated yet.
pub(crate) async fn displaced(unauthenticated: Option<&Unauthenticated>) {
    match unauthenticated {
        Some(unauthenticated) => unauthenticated.displaced().await,
        None => std::future::pending().await,
    }
}

/// 128 random bits (RFC 6120, 4.7.3).
pub(crate) fn stream_id() -> Result<String, sealing::SealingError> {
    Ok(format!("{:032x}", u128::from_le_bytes(sealing::random()?)))
}

/// When a stream must end because of its peer's certificate.
fn expiry(certificate: &CertificateDer<'_>) -> Instant {
    Instant::now() + validity(certificate)
}

struct Connection {
    context: Arc<StreamContext>,
    source: Source,
    requester: Requester,
    /// The certificate that a component showed, verified.
    certificate: Option<CertificateDer<'static>>,
    pending: Pending,
    /// When the peer's certificate expires.
    expires: Option<Instant>,
    /// The peer has proved who it is.
    authenticated: bool,
    /// The node could not catch up with the leader before it checked the peer's proof.
    is_behind: bool,
    machine: Machine,
    framer: Framer,
    out: Outgoing,
    actions: Vec<Action>,
    session: ServedSession,
    /// The id that a new session of a client must have. Without one, it is random.
    session_id: Option<SessionId>,
    start: Instant,
    /// The present step of the negotiation must be complete by then.
    negotiate_by: Instant,
    heard_at: Instant,
    /// The total of the node's pauses by which these two times were postponed.
    paused: Duration,
    /// Set when writing has failed. A peer may send its stanzas and close its socket at once, so
    /// its remaining input is still read until then.
    drain_by: Option<Instant>,
    /// Set while a stopping node reads the stream to its end.
    stop: Option<stopping::Stop>,
    finished: bool,
    closed_by_peer: bool,
    /// The bridge that has this stream, once the log says so.
    registered: Option<Box<str>>,
    /// The domain of a client's stream.
    host: Arc<Served>,
    /// The token that a client has brought, until it has authenticated.
    token: Option<String>,
    /// What that token says, until the session is bound.
    claims: Option<Box<TokenClaims>>,
    /// The invitation that a client has presented before its login.
    invitation: Option<Box<TokenHash>>,
    recording: Option<Box<authentication::Recording>>,
    browser: Option<authentication::BrowserToken>,
}

impl Connection {
    fn new(
        context: Arc<StreamContext>,
        machine: Machine,
        (source, requester): (Source, Requester),
        authenticate_by: Instant,
    ) -> Self {
        let now = Instant::now();
        let paused = context.pauses.read().total(now);
        let mut framer = Framer::new(context.limits.before_authentication()).portable();
        if matches!(machine, Machine::Client(_)) {
            framer.limit_elements();
        }

        Self {
            machine,
            framer,
            out: Outgoing::default(),
            actions: Vec::new(),
            session: ServedSession::Unbound,
            session_id: None,
            start: now,
            negotiate_by: authenticate_by,
            heard_at: now,
            paused,
            drain_by: None,
            stop: None,
            finished: false,
            closed_by_peer: false,
            registered: None,
            host: context.domains.first(),
            token: None,
            claims: None,
            invitation: None,
            recording: None,
            browser: None,
            context,
            source,
            requester,
            certificate: None,
            pending: Pending::default(),
            expires: None,
            authenticated: false,
            is_behind: false,
        }
    }

    /// Does everything that needs no waiting, and returns whether more may be read.
    fn advance(&mut self) -> bool {
        // A pause may end at any moment. The socket is read only when no frame is left, or the
        // buffer would grow.
        loop {
            let is_exhausted = self.step();
            if !self.may_read(self.heard_at) {
                return false;
            }
            if is_exhausted {
                return true;
            }
        }
    }

    /// Ends the stream for input that the framer refuses. A client that resumes its session would
    /// repeat a stanza that exceeds a limit without end, so its session ends too.
    fn refuse_input(&mut self, error: FrameError) {
        if matches!(error, FrameError::LimitExceeded(_))
            && matches!(self.machine, Machine::Client(_))
            && let ServedSession::Bound(bound) = &mut self.session
        {
            bound.resumable = false;
        }
        self.close(self.framer.refusal(error));
    }

    /// Handles frames, timers and the session's queue. Returns whether the framer needs more bytes.
    fn step(&mut self) -> bool {
        self.observe();

        let mut is_exhausted = false;
        while !is_exhausted && self.may_read(self.heard_at) {
            let before = self.framer.buffer().len();
            let next = self.framer.next_frame();
            self.session.read(before - self.framer.buffer().len());
            match next {
                Ok(None) => is_exhausted = true,
                Ok(Some(frame)) => self.input(Input::Frame(frame)),
                Err(error) => self.refuse_input(error),
            }
            if self.session.is_full() {
                self.session.submit(&self.context.proposals);
            }
        }

        if self.session.is_paced() {
            // We do not read, so the peer's silence means nothing, and its input can wait.
            self.heard_at = Instant::now();
            self.drain_by = self.drain_by.map(|_| self.heard_at + ACCEPTANCE_TIMEOUT);
        }

        self.tick();
        self.session.submit(&self.context.proposals);
        if self.drain_by.is_none() {
            self.session.fill(&self.context, self.start, &mut self.out);
        }
        is_exhausted
    }

    /// Whether input that has arrived at this time may be handled now.
    fn may_read(&mut self, arrival: Instant) -> bool {
        // Besides stanzas from its queue, a peer gets answers, and it may ask for more of them than
        // it reads.
        let answers = FILL_BYTES + self.context.limits.framer.max_stanza_bytes + MAX_UNREAD_BYTES;
        !self.finished
            && !self.pending.is_under_way()
            && self.out.len() < answers
            && self.session.may_read(&self.context, arrival)
    }

    /// Saves the wake-up for the acceptance of a client's messages, if nothing is written then. The
    /// stream must not be waiting for space in its window.
    fn delegate_acceptance(&mut self) {
        if let ServedSession::Bound(bound) = &mut self.session
            && !bound.window.is_empty()
            && matches!(&self.machine, Machine::Client(it) if !it.will_acknowledge())
        {
            bound.window.delegate(&bound.signal);
        }
    }

    fn reclaim_acceptance(&mut self) {
        if let ServedSession::Bound(bound) = &mut self.session {
            bound.window.reclaim(&bound.signal);
        }
    }

    fn paces_large_stanzas(&self) -> bool {
        matches!(&self.session, ServedSession::Bound(bound) if !bound.account.is_program())
    }

    /// Waits until a large stanza may be parsed or written. Meanwhile the session returns its
    /// permits, which others may need.
    async fn pace_large_stanza(&mut self) {
        let context = Arc::clone(&self.context);
        let mut ready = pin!(context.applied.meter().bulk.turn());
        while !self.finished {
            tokio::select! {
                () = &mut ready => break,
                () = self.session.changed(&context) => {}
            }
            self.observe();
            self.session.submit(&context.proposals);
        }
    }

    /// Looks at the session in the applied state.
    fn observe(&mut self) {
        if let Some(input) = self
            .session
            .observe(&self.context, self.start, &mut self.out)
        {
            // The login was proposed before the request for the session.
            self.recorded();
            self.log_binding(&input);
            if matches!(input, Input::Bound { .. })
                && let Some(claims) = self.claims.take()
            {
                self.session.authorize(&self.context, claims);
            }
            self.input(input);
        }
    }

    /// Logs whether a bridge that has authenticated got its session, and which limit keeps a client
    /// from getting one.
    fn log_binding(&mut self, input: &Input) {
        let Some(domain) = self.machine.bridge() else {
            return match input {
                Input::Refused(Refusal::TooManyResources) => {
                    self.context.refuse_at_limit("resources", self.source)
                }
                Input::Refused(Refusal::TooManyUsers) => {
                    self.context.refuse_at_limit("anonymous_users", self.source)
                }
                _ => {}
            };
        };

        match input {
            Input::Bound { .. } => {
                let event = Event::Registered {
                    bridge: domain.to_owned(),
                    from: self.source.to_string(),
                };
                event.tell();
                self.registered = Some(domain.into());
            }
            Input::Refused(Refusal::Conflict) => {
                let refusals = &self.context.refusals;
                refusals.refused(domain, RefusalReason::Conflict, self.source);
            }
            _ => {}
        }
    }

    fn input(&mut self, input: Input) {
        // The stream does not wait for the release, because the domain's login methods may change.
        if !self.authenticated && matches!(input, Input::Frame(_)) && self.context.holds_logins() {
            return self.close(unavailable(HELD));
        }

        let header = match &input {
            Input::Frame(Frame::Open(header)) => Some((header.to.clone(), header.from.clone())),
            _ => None,
        };
        if let Some((asked, from)) = header.as_ref().filter(|_| !self.has_header()) {
            self.choose_host(asked.as_deref(), from.as_deref());
            if matches!(self.machine, Machine::Client(_)) && !self.can_finish_login() {
                return self.delay_features(input);
            }
        }

        // The vector is put back at the end, so that its memory is reused.
        let mut actions = std::mem::take(&mut self.actions);
        self.machine.handle(input, &mut actions);
        if let Some((asked, _)) =
            header.filter(|_| self.machine.error() == Some(StreamCondition::HostUnknown))
        {
            self.context.refuse_domain(asked.as_deref(), self.source);
        }
        if let Some(reason) = self.machine.take_refusal() {
            self.context
                .refuse(ClientRefusalCause::Token, self.source, &reason);
        }

        for action in actions.drain(..) {
            // If one of the actions ends the stream, the others must not be performed.
            if !self.finished {
                self.perform(action);
            }
        }
        self.actions = actions;
    }

    fn perform(&mut self, action: Action) {
        match action {
            Action::Write(_) if self.lingers() => {}
            Action::Write(text) => self.out.bytes.extend_from_slice(text.as_bytes()),
            Action::Verify { domain, presented } => self.verify(domain, presented, false),
            Action::Bind {
                domain,
                generation,
                managed,
            } => match ServedSession::bind(&self.context, &domain, generation, managed) {
                Ok(session) => self.session = session,
                Err(_) => self.close(StreamError::new(StreamCondition::InternalServerError)),
            },
            Action::Resume {
                name,
                generation,
                session,
                h,
            } => {
                self.session = ServedSession::resume(&self.context, &name, generation, session, h);
            }
            Action::Submit { stanza, to, reject } => {
                if let Some(stop) = &mut self.stop {
                    stop.heard_stanza();
                }
                self.session.push(&self.context, stanza, &to, reject);
            }
            Action::Lookup { user } => self.ask(Question::User(user)),
            Action::CheckToken => self.check_token(),
            Action::Device(request) => self.serve_device(*request),
            Action::Register(step, reply) => self.register(step, reply),
            Action::Admitted => self.mark_authenticated(),
            Action::RefusedDisabled { user } => self.refused_disabled(&user),
            Action::CheckPassword { user, password }
            | Action::CheckBearer {
                user,
                token: password,
            } => self.ask(Question::Password { user, password }),
            Action::AuthenticationEnded {
                user,
                mechanism,
                succeeded,
            } => self.authentication_ended(&user, mechanism, succeeded),
            Action::Restart => self.framer.reset(),
            Action::BindResource {
                user,
                generation,
                resource,
            } => self.bind_resource(&user, generation, resource),
            Action::BindTemporary { user } => {
                let claims = AnonymousClaims {
                    origin: anonymous::origin(&self.context, self.source),
                    room: self.claims.as_ref().and_then(|it| it.room.as_deref()),
                    identity: self.claims.as_ref().map_or("", |it| &it.identity),
                };
                match ServedSession::bind_temporary(&self.context, self.session_id, &user, claims) {
                    Ok(session) => self.session = session,
                    Err(_) => self.close(StreamError::new(StreamCondition::InternalServerError)),
                }
            }
            Action::Enable { resumable, max } => {
                self.session.enable(&self.context, resumable, max);
            }
            Action::SetActive(active) => self.session.set_active(&self.context, active),
            Action::PingAnswered(number) => self.session.answered(&self.context, number),
            Action::Acknowledged(h) => {
                if let Err(sent) = self.session.acknowledged(&self.context, h) {
                    self.close(handled_too_high(h, sent));
                }
            }
            Action::Finish { closed_by_peer } => {
                self.finished = true;
                // A closing tag that only answers ours does not end the session.
                self.closed_by_peer = closed_by_peer && !self.lingers();
            }
        }
    }

    /// Gives the peer the time back for which this node was paused. Its answer may be waiting in
    /// the socket.
    fn discount_pauses(&mut self, now: Instant) {
        let total = self.context.pauses.read().total(now);
        let pause = total.saturating_sub(std::mem::replace(&mut self.paused, total));
        if pause.is_zero() {
            return;
        }

        self.negotiate_by += pause;
        self.heard_at = now.min(self.heard_at + pause);
        if let ServedSession::Bound(bound) = &mut self.session {
            bound.confirmation.postpone(pause);
        }
    }

    fn tick(&mut self) {
        let now = Instant::now();
        if self.stop.is_some() {
            return self.tick_stop(now);
        }

        self.discount_pauses(now);
        if !self.machine.is_established() && now >= self.negotiate_by {
            self.close(StreamError::new(StreamCondition::ConnectionTimeout));
            return;
        }
        if self.expires.is_some_and(|expires| now >= expires) {
            // A peer with a new certificate connects again (RFC 6120, 13.7.2.3).
            let text = "your certificate has expired";
            self.close(StreamError::new(StreamCondition::Reset).with_text(text));
            return;
        }
        if self.machine.owes_answer()
            && self.session.owed_since(now) + self.context.answer_timeout() <= now
        {
            self.input(Input::AnswerNow);
        }
        if !self.machine.owes_answer() {
            self.session.answered_peer();
        }

        let error = self.session.tick(
            &self.context,
            self.start,
            (self.heard_at, now),
            &mut self.out,
        );
        if let Some(error) = error {
            self.close(error);
        }
    }

    fn deadline(&self) -> Instant {
        if let Some(stop) = &self.stop {
            return stop.deadline();
        }

        let negotiation = (!self.machine.is_established()).then_some(self.negotiate_by);
        let session = self
            .session
            .deadline(&self.context, self.start, self.heard_at);
        let far = Instant::now() + Duration::from_secs(60);
        [negotiation, session, self.expires, self.drain_by]
            .into_iter()
            .flatten()
            .fold(far, Instant::min)
    }

    /// Takes the result of [`Outgoing::put`], and returns whether everything was sent.
    fn wrote(&mut self, result: io::Result<bool>) -> bool {
        match result {
            Ok(_) => self
                .session
                .taken_by_socket(self.out.position(), self.start),
            Err(_) => self.drain_by = Some(Instant::now() + ACCEPTANCE_TIMEOUT),
        }
        result.unwrap_or(false)
    }

    fn heard(&mut self) {
        self.heard_at = Instant::now();
        self.session.heard(&self.context.proposals);
    }

    /// A node that may have been declared down writes nothing to a bound peer.
    fn may_write(&self) -> bool {
        !self.machine.is_established() || self.context.contact.is_open()
    }

    fn ending(&self) -> StreamEnd {
        let stopped = self.lingers().then_some(StreamCondition::SystemShutdown);
        match (stopped.or_else(|| self.machine.error()), self.finished) {
            (Some(condition), _) => StreamEnd::Error(condition),
            (None, false) => StreamEnd::Lost,
            (None, true) if self.closed_by_peer => StreamEnd::Closed,
            (None, true) => StreamEnd::PeerError,
        }
    }

    fn log_end(&self) {
        let end = self.ending();
        self.context.metrics.stream_closed(end);
        if let Some(bridge) = &self.registered {
            let event = Event::Detached {
                bridge: bridge.to_string(),
                from: self.source.to_string(),
                end,
            };
            event.tell();
        }
    }

    fn has_header(&self) -> bool {
        self.machine.has_header()
    }

    fn close(&mut self, error: StreamError) {
        if !self.finished {
            self.input(Input::Close(error));
        }
    }

    /// Ends the stream: proposes what was read, then gives the session up. Returns the number of
    /// that last request.
    fn detach(&mut self) -> Option<u64> {
        let session = std::mem::replace(&mut self.session, ServedSession::Unbound);
        session.detach(&self.context, self.closed_by_peer)
    }
}
