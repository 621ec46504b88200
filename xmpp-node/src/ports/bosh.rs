//! BOSH (XEP-0124, XEP-0206): clients that poll by HTTP, whose requests may each reach another
//! node.
//!
//! One node, the *owner*, has the stream of a session ([`PolledStream`]). It is the node to which
//! the session is attached in the replicated state, and until a resource is bound the node that the
//! `sid` names. Other nodes forward requests to it (`forwarding`). If the session is detached, or
//! the owner cannot be reached, the node that has a request takes the session over. A request can
//! be repeated without harm, so after any doubt it is simply dispatched again.
//!
//! | Bound | Value |
//! |---|---|
//! | sessions that authenticate | `limits.unauthenticated`; further ones wait for `limits.handshake_timeout` |
//! | sessions without a resource, with those that wait | [`LOGINS_FACTOR`] times as many, and half of `limits.connections` |
//! | requests of one session at a node | [`MAX_REQUESTS`] |
//!
//! These sessions have an [`Admission`] of their own. Each of their steps needs a new connection,
//! so in one pool they could take all permits, and then wait for their own requests.

mod forwarding;
pub(crate) mod http;

use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_util::task::TaskTracker;
use xmpp_base::runtime::admission::{Admission, Bounds, Refused, Source};
use xmpp_base::security::sealing;
use xmpp_base::system::HashMap;
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::router::{Level, SessionId};
use xmpp_core::stream::bosh::{self, Condition, Creation, MAX_WAIT, Request, Sid};
use xmpp_replication::applied_state::Signal;
use xmpp_replication::peer::Peers;

use crate::connection::polling::{Exchange, Login, Outcome, PolledStream, Receipt};
use crate::connection::{StreamContext, StreamGate};
use forwarding::Forwarding;
pub(crate) use forwarding::REQUEST_KIND;

/// The sessions that this node owns, and the requests that it has got for any session.
pub(crate) struct Bosh {
    context: Arc<StreamContext>,
    logins: Arc<Admission>,
    handshake: Duration,
    tasks: TaskTracker,
    owned: Mutex<HashMap<SessionId, mpsc::Sender<Exchange>>>,
    /// How many requests of each session this node reads or waits for.
    open: Mutex<HashMap<SessionId, usize>>,
    forwarding: Forwarding,
}

/// Where a session is, by the applied state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SessionLocation {
    /// The session is not in the state: it has no resource yet, or has ended.
    Unknown,
    Detached,
    /// The node, and the number of the attachment.
    Attached(u64, u32),
}

/// A request of a session at this node. It watches that session.
struct OpenRequest<'a> {
    bosh: &'a Bosh,
    sid: Sid,
    signal: Arc<Signal>,
}

impl Bosh {
    pub(crate) fn new(
        context: Arc<StreamContext>,
        peers: Peers,
        bounds: Bounds,
        handshake: Duration,
        tasks: TaskTracker,
    ) -> Arc<Self> {
        let connections =
            (LOGINS_FACTOR * bounds.unauthenticated).min(bounds.connections.div_ceil(2));
        Arc::new(Self {
            forwarding: Forwarding::new(peers, context.applied.run()),
            context,
            logins: Admission::new(Bounds {
                connections,
                ..bounds
            }),
            handshake,
            tasks,
            owned: Mutex::default(),
            open: Mutex::default(),
        })
    }

    /// See [`Admission::displace_slow`].
    pub(crate) async fn displace_slow(&self) {
        self.logins.displace_slow().await;
    }

    /// Answers a session creation request.
    async fn create(
        self: &Arc<Self>,
        creation: Creation,
        request: Request,
        token: Option<String>,
        source: Source,
    ) -> Option<Outcome> {
        let context = &self.context;
        if context.applied.router().level() < Level::BOSH {
            let error = StreamError::new(StreamCondition::InternalServerError).with_text(TOO_OLD);
            let body = bosh::terminate(
                Some(Condition::RemoteStreamError),
                error.to_xml().as_bytes(),
            );
            return Some(Outcome::Body(body));
        }

        let admitted = self
            .logins
            .admit_client(source)
            .inspect_err(|refused| match refused {
                Refused::Limit("connections") => context.refuse_at_limit("unauthenticated", source),
                Refused::Limit(name) => context.refuse_at_limit(name, source),
                Refused::Wait => {}
            });
        let (permit, unauthenticated) = admitted.ok()?;
        tokio::select! {
            placed = timeout(self.handshake, unauthenticated.placed()) => placed.ok()?,
            () = unauthenticated.displaced() => {
                context.displace(source);
                return None;
            }
        }

        let secret = u128::from_le_bytes(sealing::random().ok()?);
        let (sid, text) = Sid::new(context.applied.run().node, secret);
        let login = Login {
            sid: Some(text),
            creation,
            handshake: self.handshake,
            _permit: permit,
            unauthenticated: Some(unauthenticated),
        };

        let first = (sid.session, request.rid);
        let stream = PolledStream::create(Arc::clone(context), first, login, token);
        self.spawn_session(sid.session, async { stream });
        Some(self.serve_here(sid.session, request).await)
    }

    /// Starts the task of a session, unless this node has one.
    fn spawn_session(
        self: &Arc<Self>,
        id: SessionId,
        stream: impl Future<Output = Option<PolledStream>> + Send + 'static,
    ) {
        let mut owned = self.owned.lock();
        if owned.get(&id).is_some_and(|it| !it.is_closed()) {
            return;
        }
        let (sender, inbox) = mpsc::channel(MAX_REQUESTS);
        owned.insert(id, sender);
        drop(owned);

        let bosh = Arc::clone(self);
        let stream = Box::pin(stream);
        self.tasks.spawn(async move {
            match stream.await.map(Box::new) {
                Some(stream) => stream.serve(inbox).await,
                None => drop(inbox),
            }
            if let Entry::Occupied(entry) = bosh.owned.lock().entry(id)
                && entry.get().is_closed()
            {
                entry.remove();
            }
        });
    }

    /// Hands a request to the task of its session.
    ///
    /// # Errors
    /// The outcome, if there is no such task or it has too many requests.
    fn enqueue(
        &self,
        id: SessionId,
        request: Request,
    ) -> Result<impl Future<Output = (Outcome, Receipt)> + use<>, Outcome> {
        let (reply, outcome) = oneshot::channel();
        let owned = self.owned.lock();
        let sent = owned
            .get(&id)
            .ok_or(Outcome::Moved)?
            .try_send((request, reply));
        sent.map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => Outcome::Unavailable,
            mpsc::error::TrySendError::Closed(_) => Outcome::Moved,
        })?;
        Ok(async {
            outcome
                .await
                .unwrap_or_else(|_| (Outcome::Moved, Receipt::default()))
        })
    }

    async fn serve_here(&self, id: SessionId, request: Request) -> Outcome {
        let (outcome, receipt) = match self.enqueue(id, request) {
            Ok(outcome) => outcome.await,
            Err(outcome) => return outcome,
        };
        receipt.sign();
        outcome
    }

    /// Counts a request of a session; `None` if it has too many.
    fn open_request(&self, sid: Sid) -> Option<OpenRequest<'_>> {
        let mut open = self.open.lock();
        let count = open.entry(sid.session).or_default();
        if *count >= MAX_REQUESTS {
            return None;
        }

        *count += 1;
        Some(OpenRequest {
            bosh: self,
            sid,
            signal: self.context.applied.watch_session(sid.session),
        })
    }

    /// Brings a request to the owner of its session. Calls `bound` whenever it sees that the
    /// session has a resource.
    async fn dispatch(
        self: &Arc<Self>,
        open_request: &OpenRequest<'_>,
        request: &Request,
        source: Source,
        bound: impl Fn(),
    ) -> Outcome {
        let context = &self.context;
        let id = open_request.sid.session;
        let here = context.applied.run().node;

        // Two nodes that cannot reach each other must not take a session back and forth.
        let mut may_take_over = true;
        let mut takes_over = false;

        for _ in 0..MAX_ATTEMPTS {
            let location = open_request.location();
            let owner = match location {
                SessionLocation::Unknown => open_request.sid.node,
                SessionLocation::Attached(node, _) if !std::mem::take(&mut takes_over) => node,
                SessionLocation::Attached(..) | SessionLocation::Detached => here,
            };
            if location != SessionLocation::Unknown {
                bound();
                if owner == here {
                    self.spawn_session(
                        id,
                        PolledStream::take_over(Arc::clone(context), id, source),
                    );
                }
            }

            let attempt = async {
                if owner == here {
                    self.serve_here(id, request.clone()).await
                } else {
                    self.forwarding.forward(owner, id, request).await
                }
            };
            // A task of this node notices by itself that its session has left.
            let has_left = |now| match now {
                SessionLocation::Unknown => false,
                SessionLocation::Detached => owner != here,
                SessionLocation::Attached(node, _) => owner != here && node != owner,
            };
            let left = open_request.until(|now| {
                if now != SessionLocation::Unknown {
                    bound();
                }
                has_left(now)
            });
            let outcome = tokio::select! {
                biased;
                outcome = attempt => outcome,
                () = left => continue,
            };
            if !matches!(outcome, Outcome::Moved) {
                return outcome;
            }

            if open_request.location() == SessionLocation::Unknown {
                // A login cannot move to another node, so it waits for an owner that is paused.
                if self
                    .forwarding
                    .reconnects(owner, context.longest_pause)
                    .await
                {
                    continue;
                }

                // This node may not have applied the binding yet.
                context.contact.caught_up().await;
                if open_request.location() == SessionLocation::Unknown {
                    return Outcome::terminal(Condition::ItemNotFound);
                }
            } else if owner != here {
                // If the owner has failed, the leader detaches its sessions. If only a link has,
                // nobody does.
                let time_limit = context.contact.scaled_timeout(context.contact.silence());
                let moved = timeout(time_limit, open_request.until(|now| now != location)).await;
                let is_cut_off = moved.is_err() && !self.forwarding.reaches(owner);
                takes_over = is_cut_off && std::mem::take(&mut may_take_over);
            }
        }
        Outcome::Unavailable
    }

    /// The body that `answer` gives; `None` if the client must repeat its request, for instance
    /// because this node stops.
    async fn body(&self, answer: impl Future<Output = Option<Outcome>>) -> Option<String> {
        let mut stream_gate = self.context.stream_gate.subscribe();
        let outcome = tokio::select! {
            biased;
            _ = stream_gate.wait_for(|now| *now == StreamGate::Shut) => None,
            outcome = timeout(RESPONSE_TIMEOUT, answer) => outcome.ok().flatten(),
        };
        match outcome? {
            Outcome::Body(body) => Some(body),
            Outcome::Unavailable | Outcome::Moved => None,
        }
    }
}

impl std::fmt::Debug for Bosh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Bosh").finish_non_exhaustive()
    }
}

impl OpenRequest<'_> {
    fn location(&self) -> SessionLocation {
        let router = self.bosh.context.applied.router();
        let Some(session) = router.session(self.sid.session) else {
            return SessionLocation::Unknown;
        };

        // A request at another node claims the session of a silent owner.
        let owner = session.attached.filter(|at| !router.is_silent(*at));
        owner.map_or(SessionLocation::Detached, |at| {
            SessionLocation::Attached(at.node, session.epoch)
        })
    }

    /// Waits until the location of the session is one that `wanted` accepts. Cancel-safe.
    async fn until(&self, wanted: impl Fn(SessionLocation) -> bool) {
        while !wanted(self.location()) {
            self.signal.changed().await;
        }
    }
}

impl Drop for OpenRequest<'_> {
    fn drop(&mut self) {
        let id = self.sid.session;
        self.bosh.context.applied.unwatch_session(id, &self.signal);
        if let Entry::Occupied(mut count) = self.bosh.open.lock().entry(id) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

/// Sessions without a resource, for each one that may authenticate at a time.
const LOGINS_FACTOR: usize = 4;
/// Requests of one session at a node. A client has three at most; the others are copies that it has
/// given up.
const MAX_REQUESTS: usize = 8;
/// How often a request is dispatched before its client must repeat it.
const MAX_ATTEMPTS: usize = 8;
/// The longest time from a request to its response. The owner keeps to the time of the session;
/// this holds if it does not answer.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(MAX_WAIT as u64 + 10);
const TOO_OLD: &str =
    "BOSH requires cluster feature level 5: upgrade all nodes, then raise the level";
