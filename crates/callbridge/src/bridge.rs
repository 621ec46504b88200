//! The handle of a running bridge, whose task finds servers and keeps a stream to one of them.
//!
//! One task resolves, connects, authenticates, binds or resumes, and runs the stream, so there is
//! never more than one connection. After the loss of a stream it tries the other servers at once.
//! Further rounds follow after waits, see `backoff`.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use tokio::sync::{broadcast, mpsc, watch};
use tokio_util::sync::{CancellationToken, DropGuard};
use xmpp_protocol::framer::Element;
use xmpp_protocol::stanza::Kind;

use crate::config::{Config, ConfigError};
use crate::connection::BridgeState;
use crate::error::{Stopped, TrySendError};
use crate::outbox::{Outbox, SendId};
use crate::session::{Receipt, Session};
use crate::status::{Counters, Event, State, Status, Tally};
use crate::supervisor::Supervisor;

/// A running bridge. Clones are the same bridge. Dropping the last one cuts the connection at once.
#[derive(Debug, Clone)]
pub struct Bridge {
    shared: Arc<Shared>,
    finished: watch::Receiver<bool>,
    stop_timeout: Duration,
    kill: CancellationToken,
    _alive: Arc<DropGuard>,
}

impl Bridge {
    /// Starts a bridge on the present tokio runtime. If the receiver is dropped, received stanzas
    /// are discarded.
    ///
    /// # Errors
    /// [`ConfigError`] names the invalid field. Network failures are reported later, see
    /// [`status`](Self::status).
    pub fn start(config: Config) -> Result<(Self, Receiver), ConfigError> {
        config.check()?;
        let (inbox, incoming) = mpsc::channel(config.inbox);
        let (confirm, confirmed) = watch::channel(None);
        let shared = Arc::new(Shared {
            outbox: Outbox::new(config.window),
            status: watch::Sender::new(Status::new(&config.domain, SystemTime::now())),
            events: broadcast::Sender::new(MAX_KEPT_EVENTS),
            tally: Tally::default(),
            counts_from: AtomicU32::new(0),
            confirm,
            anew: watch::Sender::new(()),
            stop: CancellationToken::new(),
        });
        let state = BridgeState {
            session: Session::new(config.timing),
            pending: VecDeque::new(),
            inbox,
            confirmation: config.confirmation,
            confirmed,
            anew: shared.anew.subscribe(),
            shared: shared.clone(),
        };
        let kill = CancellationToken::new();
        let stop_timeout = config.timing.stop;
        let (finish, finished) = watch::channel(false);
        let supervisor = Supervisor::new(config, state)?;
        tokio::spawn(supervisor.run(kill.clone(), finish));
        let bridge = Self {
            shared,
            finished,
            stop_timeout,
            kill: kill.clone(),
            _alive: Arc::new(kill.drop_guard()),
        };
        Ok((bridge, Receiver { incoming }))
    }

    /// Submits one stanza; waits while the window of unaccepted stanzas is full. Stanzas are sent
    /// in the order of their numbers.
    ///
    /// The bytes must be one well-formed message, presence or iq in the namespace of the stream (no
    /// `xmlns` needed) with `from` and `to`. Only their beginning and end are checked; use
    /// [`check_stanza`] for text from elsewhere.
    ///
    /// # Errors
    /// [`TrySendError::Stopped`], [`TrySendError::NotAStanza`]; never [`TrySendError::Full`].
    pub async fn send(&self, stanza: Bytes) -> Result<SendId, TrySendError> {
        self.shared.outbox.send(stanza).await
    }

    /// Submits one stanza if the window has space, see [`send`](Self::send).
    ///
    /// # Errors
    /// [`TrySendError`]
    pub fn try_send(&self, stanza: Bytes) -> Result<SendId, TrySendError> {
        self.shared.outbox.try_send(stanza)
    }

    /// Waits until the window has space for a stanza of this many bytes, or the bridge is stopped.
    pub async fn has_room_for(&self, bytes: usize) {
        self.shared.outbox.wait_for_capacity(bytes).await;
    }

    /// Waits until this stanza and all earlier ones are accepted. From then on the cluster will
    /// deliver or answer them.
    ///
    /// # Errors
    /// [`Stopped`] when that can no longer be known.
    pub async fn accepted(&self, id: SendId) -> Result<(), Stopped> {
        self.shared.outbox.accepted(id).await
    }

    /// Confirms that the application has processed this stanza and all earlier ones; only with
    /// [`Confirmation::Explicit`](crate::Confirmation::Explicit).
    pub fn confirm(&self, receipt: Receipt) {
        self.shared.confirm.send_replace(Some(receipt));
    }

    /// The first session whose received stanzas are still valid. After a long outage the cluster
    /// has answered the stanzas of earlier sessions itself.
    pub(crate) fn counts_from(&self) -> u32 {
        self.shared.counts_from.load(Ordering::Acquire)
    }

    /// The status, with notifications of changes.
    pub fn status(&self) -> watch::Receiver<Status> {
        self.shared.status.subscribe()
    }

    /// All events from now on. A receiver that is more than 256 events behind misses some.
    pub fn events(&self) -> broadcast::Receiver<Event> {
        self.shared.events.subscribe()
    }

    /// The present counters.
    pub fn counters(&self) -> Counters {
        let (submitted, accepted) = self.shared.outbox.figures();
        Counters {
            submitted,
            accepted,
            ..self.shared.tally.read()
        }
    }

    /// Waits until a stream is registered.
    ///
    /// # Errors
    /// [`Stopped`]
    pub async fn registered(&self) -> Result<(), Stopped> {
        let mut status = self.status();
        let ready = |status: &Status| matches!(status.state, State::Registered | State::Stopped);
        let state = status.wait_for(ready).await.map_err(|_| Stopped)?.state;
        if state == State::Registered {
            Ok(())
        } else {
            Err(Stopped)
        }
    }

    /// Leaves the present server and chooses a server again: the first of the list, or a new choice
    /// among the SRV records, which may be the same server. The session continues there, so no
    /// stanza is lost or duplicated. This helps after servers came back, since a bridge never
    /// moves by itself. Without XEP-0198 it has the effect of a lost stream. Without a
    /// registered stream it does nothing.
    pub fn reconnect(&self) {
        self.shared.anew.send_replace(());
    }

    /// Stops the bridge: refuses new stanzas, waits at most [`Timing::stop`](crate::Timing) until
    /// the submitted ones are accepted, and closes the stream. Returns the number of submitted
    /// stanzas that were not accepted.
    pub async fn stop(&self) -> u64 {
        self.shared.outbox.close();
        self.shared.stop.cancel();
        let mut finished = self.finished.clone();
        if tokio::time::timeout(self.stop_timeout, finished.wait_for(|done| *done))
            .await
            .is_err()
        {
            tracing::warn!("the bridge stopped before the server accepted all sent stanzas");
            self.shared.outbox.bury();
            // Otherwise the task would continue beside the next bridge of this name.
            self.kill.cancel();
        }
        let (submitted, accepted) = self.shared.outbox.figures();
        submitted - accepted
    }

    /// Sets in the status whether the local component of a side-car answers no pings.
    pub(crate) fn set_unconfirmed(&self, unconfirmed: bool) {
        self.shared.status.send_if_modified(|status| {
            let changed = status.unconfirmed != unconfirmed;
            status.unconfirmed = unconfirmed;
            changed
        });
    }
}

/// Receives stanzas in order.
///
/// Receive all the time, also while sending waits. Acknowledgements follow stanzas in the same
/// stream, so the window of an application that does not receive stays full.
#[derive(Debug)]
pub struct Receiver {
    incoming: mpsc::Receiver<Incoming>,
}

impl Receiver {
    /// The next stanza; `None` when the bridge is stopped. Cancel safe.
    pub async fn recv(&mut self) -> Option<Incoming> {
        self.incoming.recv().await
    }

    /// Appends up to `limit` stanzas to `into`, waiting for the first; 0 when the bridge is
    /// stopped. Cancel safe.
    pub async fn recv_many(&mut self, into: &mut Vec<Incoming>, limit: usize) -> usize {
        self.incoming.recv_many(into, limit).await
    }

    /// The next stanza, if it is there.
    pub fn try_recv(&mut self) -> Option<Incoming> {
        self.incoming.try_recv().ok()
    }
}

/// A received stanza, checked to be well-formed.
#[derive(Debug, Clone)]
pub struct Incoming {
    /// Message, presence or iq.
    pub kind: Kind,
    /// Identifies the stanza for [`Bridge::confirm`].
    pub receipt: Receipt,
    pub(crate) element: Element,
}

impl Incoming {
    /// The stanza as received. Its namespace is `jabber:component:accept`, without an `xmlns`.
    pub fn bytes(&self) -> &Bytes {
        self.element.bytes()
    }

    /// The element, for its other attributes and its text.
    pub fn element(&self) -> &Element {
        &self.element
    }

    /// Sender, unescaped.
    pub fn from(&self) -> Option<Cow<'_, str>> {
        self.element.attribute("from")
    }

    /// Recipient, unescaped.
    pub fn to(&self) -> Option<Cow<'_, str>> {
        self.element.attribute("to")
    }

    /// The `id`, unescaped.
    pub fn id(&self) -> Option<Cow<'_, str>> {
        self.element.attribute("id")
    }

    /// The `type`, unescaped.
    pub fn stanza_type(&self) -> Option<Cow<'_, str>> {
        self.element.attribute("type")
    }
}

/// Checks that the bytes are exactly one well-formed message, presence or iq as [`Bridge::send`]
/// wants it.
///
/// # Errors
/// [`TrySendError::NotAStanza`]
pub fn check_stanza(stanza: &Bytes) -> Result<(), TrySendError> {
    use xmpp_protocol::framer::{Frame, Framer, Limits};
    let refused = || TrySendError::NotAStanza(stanza.clone());
    let limits = Limits {
        max_stanza_bytes: stanza.len().max(10_000),
        ..Limits::default()
    };
    let mut framer = Framer::new(limits);
    let header = xmpp_protocol::xml::stream_header(xmpp_protocol::ns::COMPONENT_ACCEPT).start_tag();
    framer.buffer().extend_from_slice(header.as_bytes());
    if !matches!(framer.next_frame(), Ok(Some(Frame::Open(_)))) {
        return Err(refused());
    }
    framer.buffer().extend_from_slice(stanza);
    match framer.next_frame() {
        Ok(Some(Frame::Element(element)))
            if element.bytes() == stanza
                && !element.has_prefix()
                && element.ns() == xmpp_protocol::ns::COMPONENT_ACCEPT
                && matches!(element.name(), "message" | "presence" | "iq") =>
        {
            Ok(())
        }
        _ => Err(refused()),
    }
}

/// State shared by the handles and the task.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) outbox: Outbox,
    pub(crate) status: watch::Sender<Status>,
    pub(crate) events: broadcast::Sender<Event>,
    pub(crate) tally: Tally,
    /// See [`Bridge::counts_from`].
    pub(crate) counts_from: AtomicU32,
    pub(crate) confirm: watch::Sender<Option<Receipt>>,
    /// Asks the task to choose a server again.
    pub(crate) anew: watch::Sender<()>,
    /// Asks the task to stop.
    pub(crate) stop: CancellationToken,
}

impl Shared {
    /// Whether the task may end, since a stop was requested and all stanzas are accepted.
    pub(crate) fn may_end(&self) -> bool {
        let (submitted, accepted) = self.outbox.figures();
        self.stop.is_cancelled() && submitted == accepted
    }

    pub(crate) fn emit(&self, event: Event) {
        // There may be no receiver.
        let _ = self.events.send(event);
    }
}

/// Events kept for a slow receiver.
const MAX_KEPT_EVENTS: usize = 256;
