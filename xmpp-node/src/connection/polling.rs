//! The stream of a client that polls by HTTP (BOSH), on the node that has its session. It drives a
//! [`Connection`] as a socket does for other clients, with payloads of requests as its input.
//!
//! Once a resource is bound, the log has all that another node needs to go on
//! ([`xmpp_core::router::Polling`]):
//!
//! 1. After the stanzas of a request, this node proposes [`Poll::Request`]. It gives no response
//!    until that is applied.
//! 2. For a response with stanzas it proposes [`Poll::Response`], and reads them from the queue
//!    when that is applied.
//! 3. A node that takes the session over puts no new stanzas into the response to a recorded
//!    request: the client may have got an empty one.
//!
//! So all nodes give the same stanzas for the same `rid`, also a node that does not know yet that
//! it has lost the session. Such a node could take a good request for a bad one, so it reports the
//! end of a session only when the applied state shows it. A deferred reply is the exception, as
//! after any resumption: each node reads its rows itself, which may have been erased meanwhile.

mod opening;
mod preparing;
mod reading;
mod responding;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until, timeout};
use xmpp_base::runtime::admission::{ConnectionPermit, Source, Unauthenticated};
use xmpp_core::error::{StreamCondition, StreamError};
#[cfg(doc)]
use xmpp_core::router::Poll;
use xmpp_core::router::SessionId;
use xmpp_core::stream::bosh::{self, Arrival, Condition, Creation, Purpose, Request, Requests};
use xmpp_replication::meter::LARGE_STANZA_BYTES;

use self::preparing::Prepared;
use super::delivery::has_large_stanza;
use super::session::ServedSession;
use super::{ACCEPTANCE_TIMEOUT, Connection, StreamContext, StreamGate, displaced};

/// A request, and where its outcome goes.
pub(crate) type Exchange = (Request, Reply);
/// Where the outcome of a request goes. If it is dropped, that is [`Outcome::Moved`].
pub(crate) type Reply = oneshot::Sender<(Outcome, Receipt)>;

/// What becomes of a request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Outcome {
    /// The request gets this `<body/>`.
    Body(String),
    /// The client must repeat it.
    Unavailable,
    /// The session is not on this node, or no longer.
    Moved,
}

impl Outcome {
    /// The response that says that there is no session any more.
    pub(crate) fn terminal(condition: Condition) -> Self {
        Self::Body(bosh::terminate(Some(condition), b""))
    }

    fn send(self, reply: Reply) {
        let _ = reply.send((self, Receipt::default()));
    }
}

/// Says whether a response has reached the node that has the HTTP connection of its request.
#[derive(Debug, Clone, Default)]
pub(crate) struct Receipt(Arc<AtomicBool>);

impl Receipt {
    pub(crate) fn sign(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn is_signed(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// See the module documentation.
pub(crate) struct PolledStream {
    connection: Box<Connection>,
    id: SessionId,
    requests: Requests<Reply>,
    /// How long a request may be held, in seconds.
    wait: u16,
    /// The login, until a resource is bound.
    login: Option<Box<Login>>,
    /// The request whose payload is in the framer.
    reading: Option<(u64, Purpose)>,
    /// Stanzas at the beginning of the next request that were accepted through another node.
    skip: u64,
    /// The last responses with what the stream machine wrote. No other node has them.
    written: VecDeque<(u64, String)>,
    prepared: Prepared,
    /// Repeated requests whose responses are not prepared yet.
    repeated: VecDeque<Exchange>,
    /// The number of the proposal that records the next response.
    recording: Option<u64>,
    /// The receipt of the last response with stanzas.
    receipt: Receipt,
    /// The error in a request that has ended the session, and that request.
    fatal_request: Option<(Condition, Option<Reply>)>,
}

/// What a session needs until a resource is bound.
pub(crate) struct Login {
    /// The text of the `sid`, until the client has got it.
    pub(crate) sid: Option<String>,
    pub(crate) creation: Creation,
    /// The time to authenticate, and then the time to bind: each step may need a new connection.
    pub(crate) handshake: Duration,
    pub(crate) _permit: ConnectionPermit,
    /// The permit, until the client has authenticated.
    pub(crate) unauthenticated: Option<Unauthenticated>,
}

impl PolledStream {
    /// A new session, whose creation request has the number `rid`. `None` if the system gave no
    /// random numbers.
    pub(crate) fn create(
        context: Arc<StreamContext>,
        (id, rid): (SessionId, u64),
        login: Login,
        token: Option<String>,
    ) -> Option<Self> {
        let peer = login.unauthenticated.as_ref()?.peer();
        let authenticate_by = Instant::now() + login.handshake;
        let mut connection = Connection::polled(context, id, peer, authenticate_by)?;
        connection.token = token.filter(|it| !it.is_empty());
        let mut stream = Self::new(connection, id, rid, login.creation.wait);
        stream.login = Some(Box::new(login));
        Some(stream)
    }

    /// Moves a session to this node. `None` if it has ended or moved meanwhile, or if this node
    /// stops.
    pub(crate) async fn take_over(
        context: Arc<StreamContext>,
        id: SessionId,
        source: Source,
    ) -> Option<Self> {
        let mut connection = Connection::taking_over(Arc::clone(&context), id, source)?;

        let mut stream_gate = context.stream_gate.subscribe();
        while !connection.finished && matches!(connection.session, ServedSession::Requested(_)) {
            tokio::select! {
                () = connection.session.changed(&context) => connection.observe(),
                _ = stream_gate.wait_for(|now| *now == StreamGate::Shut) => break,
            }
        }

        let progress = connection.with_session(|_, session| {
            let polling = session.polling.as_ref()?;
            let skip = session.accepted.saturating_sub(polling.accepted);
            Some((polling.rid, polling.wait, skip))
        });
        let Some((rid, wait, skip)) = progress.flatten() else {
            connection.detach();
            return None;
        };

        let mut stream = Self::new(connection, id, rid.saturating_add(1), wait);
        stream.skip = skip;
        Some(stream)
    }

    fn new(connection: Box<Connection>, id: SessionId, first: u64, wait: u16) -> Self {
        let held = Duration::from_secs(wait.into());
        Self {
            requests: Requests::new(first, held, connection.start.elapsed()),
            connection,
            id,
            wait,
            login: None,
            reading: None,
            skip: 0,
            written: VecDeque::new(),
            prepared: Prepared::default(),
            repeated: VecDeque::new(),
            recording: None,
            receipt: Receipt::default(),
            fatal_request: None,
        }
    }

    /// Serves requests until the session has ended or left this node.
    pub(crate) async fn serve(mut self: Box<Self>, mut inbox: mpsc::Receiver<Exchange>) {
        let mut stream_gate = self.connection.context.stream_gate.subscribe();
        loop {
            if *stream_gate.borrow_and_update() == StreamGate::Shut {
                self.close(StreamCondition::SystemShutdown);
            }
            let deadline = self.advance();
            if self.connection.finished {
                break;
            }

            let Connection {
                context,
                session,
                pending,
                ..
            } = &mut *self.connection;
            let unauthenticated = self
                .login
                .as_ref()
                .and_then(|it| it.unauthenticated.as_ref());
            let mut is_large = false;
            tokio::select! {
                Some(exchange) = inbox.recv() => {
                    is_large = exchange.0.payload.len() >= LARGE_STANZA_BYTES;
                    self.arrive(exchange);
                }
                () = session.changed(context) => {}
                () = self.prepared.read() => {}
                done = pending.done() => self.connection.continue_authentication(done),
                _ = stream_gate.changed() => {}
                () = displaced(unauthenticated) => {
                    self.connection.context.displace(self.connection.source);
                    self.close(StreamCondition::ResourceConstraint);
                }
                () = sleep_until(deadline) => {}
            }

            let connection = &mut *self.connection;
            is_large |= connection.with_session(|_, it| has_large_stanza(it, it.queue.confirmed()))
                == Some(true);
            if is_large && connection.paces_large_stanzas() {
                Box::pin(connection.pace_large_stanza()).await;
            }
        }

        let outcome = Box::pin(self.end()).await;
        inbox.close();
        let late = std::iter::from_fn(|| inbox.try_recv().ok());
        let late = late.chain(self.repeated).map(|(_, reply)| reply);
        let fatal = self.fatal_request.and_then(|(_, reply)| reply);
        for reply in self.requests.into_replies().chain(fatal).chain(late) {
            outcome.clone().send(reply);
        }
    }

    fn arrive(&mut self, (request, reply): Exchange) {
        match self.requests.arrive(request, reply, self.now()) {
            Arrival::Kept(None) => {}
            Arrival::Kept(Some(oldest)) => Outcome::Unavailable.send(oldest),
            Arrival::Repeated(request, reply) => self.repeat(request, reply),
            Arrival::Stale(reply) => Outcome::terminal(Condition::ItemNotFound).send(reply),
            Arrival::Fatal(condition, reply) => {
                self.fatal_request = Some((condition, Some(reply)));
                self.close(StreamCondition::PolicyViolation);
            }
        }
    }

    /// Does everything that needs no waiting, and returns when to look again at the latest.
    fn advance(&mut self) -> Instant {
        self.connection.discount_pauses(Instant::now());
        self.connection.observe();
        let now = self.now();

        // A response may let the next request be read.
        while !self.connection.finished {
            self.prepare();
            let has_responded = self.respond(now);
            // If the response has ended the session, no further request may confirm its stanzas.
            if self.connection.finished || !(has_responded || self.read()) {
                break;
            }
        }

        for reply in self.requests.overdue(now) {
            Outcome::Unavailable.send(reply);
        }

        let connection = &self.connection;
        let negotiation = (!connection.machine.is_established()).then_some(connection.negotiate_by);
        let paced = match &connection.session {
            ServedSession::Bound(bound) => bound.waits_until,
            ServedSession::Unbound | ServedSession::Requested(_) => None,
        };
        let requests = self.requests.deadline(now).map(|at| connection.start + at);

        if self.requests.is_abandoned(now) || negotiation.is_some_and(|by| Instant::now() >= by) {
            self.close(StreamCondition::ConnectionTimeout);
        }
        let times = [negotiation, paced, requests].into_iter().flatten();
        times.fold(Instant::now() + bosh::INACTIVITY_TIMEOUT, Instant::min)
    }

    /// Gives the session up, and returns the outcome of all requests that are still open.
    async fn end(&mut self) -> Outcome {
        self.login = None;
        let connection = &mut *self.connection;
        let context = Arc::clone(&connection.context);
        connection.log_end();
        let error = connection.machine.error();
        // A session outlives the shutdown of its node, because another node can take it over.
        let ends = error != Some(StreamCondition::SystemShutdown);
        connection.closed_by_peer = ends;

        let permits = match &mut connection.session {
            ServedSession::Bound(bound) => bound.reserve_for_detach(&context, ends).await,
            ServedSession::Unbound | ServedSession::Requested(_) => {
                xmpp_replication::meter::Permits::default()
            }
        };
        if let Some(request) = connection.detach().filter(|_| ends || !permits.is_empty()) {
            let _ = timeout(ACCEPTANCE_TIMEOUT, context.applied.wait_for(request)).await;
        }

        if !ends || context.applied.router().session(self.id).is_some() {
            return Outcome::Moved;
        }
        match &self.fatal_request {
            Some((condition, _)) => Outcome::terminal(*condition),
            None => Outcome::Body(bosh::terminate(
                error.map(Into::into),
                &connection.out.bytes,
            )),
        }
    }

    fn close(&mut self, condition: StreamCondition) {
        self.connection.close(StreamError::new(condition));
    }

    fn now(&self) -> Duration {
        self.connection.start.elapsed()
    }
}
