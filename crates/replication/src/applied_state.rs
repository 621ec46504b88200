//! The applied state: this node's copy of the replicated state, and the local streams and requests
//! that wait for its changes.
//!
//! Consensus applies entries under one lock. Streams on any thread share that lock, and copy out
//! the stanzas that they write. It is held briefly, never across an await. The router bounds its
//! own size; besides it there is one entry for each local stream and for each request that waits.

mod commit_interest;
mod metering;
mod signal;

use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;
use xmpp_base::system::{self, HashMap, thread_cpu_time};
use xmpp_core::modules::store;
use xmpp_core::router::{
    ApplyEvent, ConfigureError, NodeRun, Observer, Router, SessionId, Unreadable, stamp_of,
};
use xmpp_node_api::config::Limits;
use xmpp_observability::metrics::Metrics;
use xmpp_observability::refusals::Refusals;
use xmpp_observability::trace::{self, Step};

use crate::meter::Meter;
use crate::poison::Guard;
use commit_interest::CommitInterest;
use metering::Metering;
pub use signal::{InFlight, Signal};

/// The decision on a request was part of a snapshot, so this node did not see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the result is unknown; check whether the change was applied")]
pub struct Unseen;

/// The applied state. See the module documentation.
#[derive(Debug)]
pub struct AppliedState {
    run: NodeRun,
    metrics: Arc<Metrics>,
    refusals: Arc<Refusals>,
    router: RwLock<Router>,
    index: watch::Sender<u64>,
    journal_end: watch::Sender<Option<u64>>,
    lookups_begun: watch::Sender<u64>,
    store_backend: watch::Sender<Vec<u8>>,
    federation_changes: watch::Sender<()>,
    route_changes: watch::Sender<()>,
    /// The streams of each session. There are two if a session is resumed on its own node, until
    /// the old one is over.
    streams: Mutex<HashMap<SessionId, Vec<Arc<Signal>>>>,
    requests: Mutex<HashMap<u64, oneshot::Sender<Result<(), ConfigureError>>>>,
    last_request: AtomicU64,
    stamp: AtomicU64,
    /// The cluster's time and when it was read, while this node's clock is wrong.
    correction: Mutex<Option<(u64, Instant)>>,
    commit_interest: CommitInterest,
    meter: Meter,
    guard: Arc<Guard>,
}

impl AppliedState {
    /// The state before any entry.
    pub fn new(run: NodeRun, metrics: Arc<Metrics>, refusals: Arc<Refusals>) -> Self {
        Self {
            run,
            metrics,
            refusals,
            router: RwLock::new(Router::new()),
            index: watch::Sender::new(0),
            journal_end: watch::Sender::new(None),
            lookups_begun: watch::Sender::new(0),
            store_backend: watch::Sender::default(),
            federation_changes: watch::Sender::default(),
            route_changes: watch::Sender::default(),
            streams: Mutex::default(),
            requests: Mutex::default(),
            last_request: AtomicU64::new(0),
            stamp: AtomicU64::new(0),
            correction: Mutex::default(),
            commit_interest: CommitInterest::default(),
            meter: Meter::default(),
            guard: Arc::default(),
        }
    }

    /// Takes the windows of streams into account, which other members are assumed to have too.
    pub fn with_windows(mut self, limits: &Limits) -> Self {
        self.commit_interest.has_small_windows =
            limits.session_window_stanzas < Limits::default().session_window_stanzas;
        self
    }

    /// Sets the guard that notices a step which panics or hangs.
    pub fn with_guard(self, guard: Arc<Guard>) -> Self {
        Self { guard, ..self }
    }

    /// The guard that notices a step which panics or hangs.
    pub fn guard(&self) -> &Guard {
        &self.guard
    }

    /// The work that each sender has caused.
    pub fn meter(&self) -> &Meter {
        &self.meter
    }

    /// This run of this node.
    pub fn run(&self) -> NodeRun {
        self.run
    }

    /// A clone of the router for a snapshot. Nothing is applied meanwhile, so the time that it
    /// takes is a metric.
    pub(crate) fn clone_for_snapshot(&self) -> Router {
        let before = thread_cpu_time();
        let router = self.router().clone();
        let pause = thread_cpu_time().saturating_sub(before);
        self.metrics.snapshot_pause.set(pause.as_secs_f64());
        router
    }

    /// The metrics of the node.
    pub fn metrics(&self) -> &Metrics {
        &self.metrics
    }

    /// The router, for reading. Hold it briefly and never across an await.
    pub fn router(&self) -> RwLockReadGuard<'_, Router> {
        self.router.read()
    }

    /// The router, for changing it. All streams wait meanwhile.
    pub(crate) fn router_mut(&self) -> RwLockWriteGuard<'_, Router> {
        self.router.write()
    }

    /// Index of the last entry applied, and changes of it.
    pub fn index(&self) -> watch::Receiver<u64> {
        self.index.subscribe()
    }

    /// The number of the journal's last record, and changes of it; `None` while the cluster has no
    /// store.
    pub fn journal_end(&self) -> watch::Receiver<Option<u64>> {
        self.journal_end.subscribe()
    }

    /// The number of the last lookup, and changes of it.
    pub fn lookups_begun(&self) -> watch::Receiver<u64> {
        self.lookups_begun.subscribe()
    }

    /// Where the store's rows are, and changes of that.
    pub fn store_backend(&self) -> watch::Receiver<Vec<u8>> {
        self.store_backend.subscribe()
    }

    /// Fires when the federation policy may have changed.
    pub fn federation_changes(&self) -> watch::Receiver<()> {
        self.federation_changes.subscribe()
    }

    /// Fires when a route may need a link.
    pub fn route_changes(&self) -> watch::Receiver<()> {
        self.route_changes.subscribe()
    }

    fn notify_store(&self, router: &Router) {
        let journal = store::journal(router);
        if let Some(settings) = journal.settings() {
            if *self.store_backend.borrow() != settings.backend {
                self.store_backend.send_replace(settings.backend.clone());
            }
            let last = Some(journal.last());
            let begun = journal.lookups_begun();
            self.journal_end
                .send_if_modified(|it| std::mem::replace(it, last) != last);
            self.lookups_begun
                .send_if_modified(|it| std::mem::replace(it, begun) != begun);
        }
    }

    /// Which other nodes wait for the entries that are applied.
    pub(crate) fn commit_interest(&self) -> &CommitInterest {
        &self.commit_interest
    }

    /// The last of this node's requests that was applied.
    pub fn last_request(&self) -> u64 {
        self.last_request.load(Ordering::Acquire)
    }

    /// The time with which the times in the state are compared, in milliseconds since 1970: that of
    /// this node's clock, unless the other members show it to be wrong.
    pub fn now(&self) -> u64 {
        match *self.correction.lock() {
            Some((time, at)) => time.saturating_add(at.elapsed().as_millis() as u64),
            None => system::now().unix_ms(),
        }
    }

    /// Sets the present time for [`Self::now`], or returns to this node's clock.
    pub(crate) fn correct_clock(&self, time: Option<u64>) {
        *self.correction.lock() = time.map(|it| (it, Instant::now()));
    }

    /// The timestamp of the last entry that was applied, in milliseconds since 1970; 0 before the
    /// first. Unlike this node's clock, it can be compared with the times in the state.
    pub fn stamp(&self) -> u64 {
        self.stamp.load(Ordering::Relaxed)
    }

    /// Waits until this request of this node is applied. Cancel-safe.
    pub async fn wait_for(&self, request: u64) {
        let mut index = self.index();
        // The sender lives as long as this does.
        let _ = index.wait_for(|_| self.last_request() >= request).await;
    }

    /// Registers the stream of a session that is about to be bound or resumed.
    pub fn watch_session(&self, session: SessionId) -> Arc<Signal> {
        let signal = Arc::new(Signal::default());
        let mut streams = self.streams.lock();
        let signals = streams
            .entry(session)
            .or_insert_with(|| Vec::with_capacity(1));
        signals.push(Arc::clone(&signal));
        signal
    }

    /// Forgets a stream.
    pub fn unwatch_session(&self, session: SessionId, signal: &Arc<Signal>) {
        let mut streams = self.streams.lock();
        if let Entry::Occupied(mut signals) = streams.entry(session) {
            signals.get_mut().retain(|now| !Arc::ptr_eq(now, signal));
            if signals.get().is_empty() {
                signals.remove();
            }
        }
    }

    /// Streams registered.
    pub fn streams(&self) -> usize {
        self.streams.lock().len()
    }

    /// Wakes every local stream.
    pub fn wake_all(&self) {
        self.streams
            .lock()
            .values()
            .flatten()
            .for_each(|signal| signal.wake());
    }

    /// Registers for the decision on one of this node's configuration requests, before it is
    /// proposed.
    pub fn expect_decision(&self, request: u64) -> oneshot::Receiver<Result<(), ConfigureError>> {
        let (sender, receiver) = oneshot::channel();
        self.requests.lock().insert(request, sender);
        receiver
    }

    /// Applies entries in order, then tells streams and waiting requests. Returns this node's last
    /// applied request.
    ///
    /// # Errors
    /// [`Unreadable`] if an entry cannot be read: fatal, see [`Router::apply`].
    pub fn apply<'a>(
        &self,
        entries: impl IntoIterator<Item = (u64, Option<&'a Bytes>)>,
    ) -> Result<u64, Unreadable> {
        let mut events = Vec::new();
        let mut entry_events = Vec::new();
        let mut last = None;

        let seen = {
            let mut router = self.router_mut();
            let observer: &mut dyn Observer = match self.last_request() {
                // The entries from before this run are no current load.
                0 => &mut (),
                _ => &mut Metering::new(&self.meter, self.run.node, &router),
            };

            for (index, batch) in entries {
                if let Some(batch) = batch {
                    let stamp = stamp_of(batch).unwrap_or_default();
                    self.stamp.store(stamp, Ordering::Relaxed);
                    let before = router.ledger().accepted;
                    let senders = self.commit_interest.senders(batch, &router);

                    // Each entry starts with an empty list, because the router omits an event that
                    // equals the last one in the list.
                    self.guard
                        .apply(&mut router, (index, batch), &mut entry_events, observer)
                        .unwrap_or_else(|fault| self.guard.halt(&fault))?;
                    self.commit_interest
                        .applied(index, senders.as_ref(), &entry_events, &router);
                    events.append(&mut entry_events);

                    trace::passed(Step::Applied, [batch]);
                    let stanzas = router.ledger().accepted - before;
                    if stanzas > 0 {
                        self.metrics.observe_batch(stanzas, batch.len());
                    }
                } else {
                    // A new leader, or other members.
                    self.commit_interest.raise(None, index);
                }
                last = Some(index);
            }

            // Under the same lock, so that a stream whose request is decided, and which has no
            // session, finds the refusal.
            self.record_refusals(&events);
            self.clear_refusals(&events, &router);
            self.notify_store(&router);
            let seen = self.own_last_request(&router);
            self.last_request.store(seen, Ordering::Release);
            seen
        };

        self.notify(&events);
        if let Some(last) = last {
            self.index.send_replace(last);
        }
        Ok(seen)
    }

    /// Replaces the state by that of a snapshot. Streams look at their sessions again. Requests
    /// that waited for a decision end without one.
    pub fn install(&self, router: Router, index: u64) -> u64 {
        let seen = self.own_last_request(&router);
        for (domain, bridge) in router.bridges() {
            let mut sessions = bridge.sessions().filter_map(|id| router.session(id));
            if sessions.any(|session| session.attached.is_some()) {
                self.refusals.registered(domain);
            }
        }

        let former = {
            let mut present = self.router_mut();
            self.notify_store(&router);
            self.last_request.store(seen, Ordering::Release);
            std::mem::replace(&mut *present, router)
        };
        // The former state is freed outside the lock.
        drop(former);

        self.requests.lock().retain(|request, _| *request > seen);
        self.wake_all();
        self.federation_changes.send_replace(());
        self.route_changes.send_replace(());
        self.index.send_replace(index);
        seen
    }

    fn own_last_request(&self, router: &Router) -> u64 {
        router
            .node(self.run.node)
            .filter(|node| node.run == self.run.run)
            .map_or(0, |node| node.last_request)
    }

    /// Keeps the refusals of this node's requests for their streams.
    fn record_refusals(&self, events: &[ApplyEvent]) {
        for item in events {
            if let ApplyEvent::Refused {
                session,
                at,
                request,
                refusal,
            } = *item
                && at == self.run
            {
                for signal in self.streams.lock().get(&session).into_iter().flatten() {
                    *signal.refusal.lock() = Some((request, refusal));
                }
            }
        }
    }

    /// Forgets the refusals of bridges that have registered, at any node.
    fn clear_refusals(&self, events: &[ApplyEvent], router: &Router) {
        for item in events {
            if let ApplyEvent::Served(session) = item
                && let Some(session) = router.session(*session)
            {
                self.refusals.registered(session.name.as_str());
            }
        }
    }

    /// Wakes the streams and requests that these events concern.
    fn notify(&self, events: &[ApplyEvent]) {
        if events.is_empty() {
            return;
        }

        let streams = self.streams.lock();
        let signals_of = |session| streams.get(&session).into_iter().flatten();
        for item in events {
            match *item {
                ApplyEvent::Session(session)
                | ApplyEvent::Served(session)
                | ApplyEvent::Refused { session, .. } => {
                    signals_of(session).for_each(|signal| signal.wake());
                }
                ApplyEvent::Accepted(session) => {
                    let last = self.last_request();
                    for settled in signals_of(session).filter_map(|it| it.accepted(last)) {
                        self.metrics.accepted(settled.submitted.elapsed());
                    }
                }
                ApplyEvent::Probe(session) => {
                    for signal in signals_of(session) {
                        signal.probe.store(true, Ordering::Release);
                        signal.wake();
                    }
                }
                ApplyEvent::Configured {
                    at,
                    request,
                    result,
                } if at == self.run => {
                    if let Some(waiting) = self.requests.lock().remove(&request) {
                        let _ = waiting.send(result);
                    }
                }
                ApplyEvent::Configured { .. } => {}
                ApplyEvent::RouteWaits => self.route_changes.send_replace(()),
                ApplyEvent::FederationChanged => self.federation_changes.send_replace(()),
            }
        }
    }
}

/// The bare JID of a user, given its name and the first domain.
pub fn address(name: &str, first: &str) -> String {
    if name.contains('@') {
        name.to_owned()
    } else {
        format!("{name}@{first}")
    }
}

#[cfg(test)]
mod tests {
    use xmpp_core::router::{BatchBuilder, ChunkHeader, Command, Refusal};
    use xmpp_node_api::config::Clients;

    use super::*;

    const LAST: u64 = 100_000;

    /// An entry in which this node asks to bind a bridge that there is not.
    fn asked(at: NodeRun, request: u64) -> Bytes {
        let command = Command::Bind {
            session: SessionId(1),
            domain: "cb1.example.test",
            generation: 1,
            managed: false,
        };
        entry(at, request, &command)
    }

    fn entry(at: NodeRun, request: u64, command: &Command<'_>) -> Bytes {
        let header = ChunkHeader {
            node: at.node,
            run: at.run,
            first: request,
            count: 1,
        };
        let mut batch = BatchBuilder::new(0, 64);
        batch.chunk(header, &[command.encode()]);
        batch.finish()
    }

    #[test]
    fn an_entry_concerns_the_node_that_proposed_it_or_all() {
        let metrics = Metrics::new(&Limits::default(), &Clients::default());
        let [leader, follower] = [1, 2].map(|node| NodeRun { node, run: 1 });
        let applied = AppliedState::new(leader, Arc::new(metrics), Arc::default());
        let watched = [2, 3].map(|node| applied.commit_interest().of(node));
        let apply = |index, batch: Option<Bytes>| {
            applied.apply([(index, batch.as_ref())]).expect("readable");
            watched.each_ref().map(|index| *index.borrow())
        };
        let up = |at| Some(entry(at, 1, &Command::NodeUp));
        assert_eq!(apply(1, None), [1, 1]);
        assert_eq!(apply(2, up(follower)), [2, 1]);
        assert_eq!(apply(3, up(leader)), [2, 1]);
        assert_eq!(apply(4, Some(asked(leader, 2))), [4, 4]);
    }

    #[test]
    fn who_sees_its_request_decided_sees_why_it_was_refused() {
        let at = NodeRun { node: 1, run: 1 };
        let metrics = Metrics::new(&Limits::default(), &Clients::default());
        let applied = AppliedState::new(at, Arc::new(metrics), Arc::default());
        let signal = applied.watch_session(SessionId(1));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                for request in 1..=LAST {
                    let entry = asked(at, request);
                    let applied = applied.apply([(request, Some(&entry))]);
                    assert_eq!(applied.expect("readable"), request);
                }
            });
            let mut looked = 0;
            while looked < LAST {
                let _router = applied.router();
                let seen = applied.last_request();
                if seen > looked {
                    let refusal = signal.take_refusal(seen);
                    assert_eq!(refusal, Some(Refusal::NotAuthorized), "request {seen}");
                    looked = seen;
                }
            }
        });
    }
}
