//! Real bridges (the `callbridge` library) in this process that send each other numbered messages
//! at a steady rate.
//!
//! Every bridge sends to its partners in turn, by default to all others, so that all ordered pairs
//! carry the same load. Each bridge has one task that submits, which keeps the numbers in order,
//! and one that receives. The submitting task waits while the window of its bridge is full, and
//! catches up with at most [`MAX_ARREARS`] of its schedule afterwards.

mod tasks;

use std::sync::Arc;
use std::time::Duration;

use callbridge::{Bridge, Counters, State, Status};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::tasks::{receive, send};
use super::delivery_log::{DeliveryLog, Direction, Totals};
use super::error::DemoError;

/// Traffic between bridges. Dropping it ends the bridges.
pub struct Run {
    inner: Arc<Inner>,
    senders: TaskTracker,
    rate: u32,
}

struct Inner {
    names: Vec<String>,
    /// `<name>.<domain>`, by number.
    jids: Vec<String>,
    bridges: Vec<Bridge>,
    /// The partners that each bridge sends to.
    partners: Vec<Vec<usize>>,
    deliveries: Mutex<DeliveryLog>,
    foreign: Mutex<u64>,
    clock: Instant,
    /// Ends the sending.
    stop: CancellationToken,
    /// Ends the receiving. Without it, the receiving tasks would keep the bridges alive.
    end: CancellationToken,
}

impl Run {
    /// Starts the bridges, waits until all are registered, and then sends `rate` messages per
    /// second in total. With a rate of 0 nothing is sent until [`offer`](Self::offer).
    ///
    /// # Errors
    /// [`DemoError::Bridge`]; [`DemoError::Unregistered`] after `time_limit`.
    pub async fn start(
        configs: Vec<callbridge::Config>,
        rate: u32,
        time_limit: Duration,
    ) -> Result<Self, DemoError> {
        let mut run = Self::register(configs, time_limit).await?;
        run.offer(rate);
        Ok(run)
    }

    /// Starts the bridges and waits until all are registered.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub async fn register(
        configs: Vec<callbridge::Config>,
        time_limit: Duration,
    ) -> Result<Self, DemoError> {
        let bridges = configs.len();
        let others = |from| (0..bridges).filter(|to| *to != from).collect();
        Self::between(configs, (0..bridges).map(others).collect(), time_limit).await
    }

    /// Does the same with given partners: each bridge will only send to those in its entry of
    /// `partners`.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    ///
    /// # Panics
    /// If `partners` does not have one entry for each bridge, or an entry contains that bridge
    /// itself.
    pub async fn between(
        configs: Vec<callbridge::Config>,
        partners: Vec<Vec<usize>>,
        time_limit: Duration,
    ) -> Result<Self, DemoError> {
        assert_eq!(partners.len(), configs.len());
        for (from, to) in partners.iter().enumerate() {
            assert!(to.iter().all(|to| *to != from && *to < configs.len()));
        }
        let mut bridges = Vec::new();
        let mut receivers = Vec::new();
        let mut names = Vec::new();
        let mut jids = Vec::new();
        for config in configs {
            let name = config.name.clone();
            jids.push(config.jid());
            let started = Bridge::start(config);
            let (bridge, receiver) = started.map_err(|source| DemoError::Bridge {
                name: name.clone(),
                source: Box::new(source),
            })?;
            names.push(name);
            bridges.push(bridge);
            receivers.push(receiver);
        }
        let inner = Arc::new(Inner {
            deliveries: Mutex::new(DeliveryLog::new(bridges.len())),
            names,
            jids,
            bridges,
            partners,
            foreign: Mutex::default(),
            clock: Instant::now(),
            stop: CancellationToken::new(),
            end: CancellationToken::new(),
        });
        for (number, receiver) in receivers.into_iter().enumerate() {
            let end = inner.end.clone();
            let task = receive(Arc::clone(&inner), number, receiver);
            tokio::spawn(async move { end.run_until_cancelled(task).await });
        }
        let run = Self {
            inner,
            senders: TaskTracker::new(),
            rate: 0,
        };
        run.registered(time_limit).await?;
        Ok(run)
    }

    /// Begins to send `rate` messages per second in total. Only the first call has an effect.
    pub fn offer(&mut self, rate: u32) {
        let bridges = self.inner.bridges.len();
        if self.rate > 0 || rate == 0 || bridges < 2 {
            return;
        }
        self.rate = rate;
        let pace = Duration::from_secs(bridges as u64) / rate;
        let begin = Instant::now();
        for number in 0..bridges {
            let first = begin + pace.mul_f64(number as f64 / bridges as f64);
            let inner = Arc::clone(&self.inner);
            self.senders.spawn(send(inner, number, first, pace));
        }
    }

    /// Records a fault, so that gaps count for it. To be called right before the fault.
    pub fn fault(&self) {
        self.inner.deliveries.lock().fault(self.inner.now());
    }

    /// Records that the last fault is over, so that later gaps do not count for it.
    pub fn over(&self) {
        self.inner.deliveries.lock().over(self.inner.now());
    }

    /// All ordered pairs with traffic.
    pub fn directions(&self) -> impl Iterator<Item = Direction> {
        let senders = self.inner.partners.iter().enumerate();
        senders.flat_map(|(from, partners)| partners.iter().map(move |&to| Direction { from, to }))
    }

    /// Messages delivered to each pair of [`Self::directions`].
    pub fn delivered(&self) -> Vec<u64> {
        let deliveries = self.inner.deliveries.lock();
        let delivered = self.directions().map(|pair| deliveries.delivered(pair));
        delivered.collect()
    }

    /// The longest gap of one ordered pair by fault.
    pub fn gaps(&self, direction: Direction) -> Vec<Duration> {
        self.inner.deliveries.lock().gaps(direction).by_fault()
    }

    /// The present totals of the delivery log.
    pub fn totals(&self) -> Totals {
        self.inner.deliveries.lock().totals()
    }

    /// Offered messages per second in total.
    pub const fn rate(&self) -> u32 {
        self.rate
    }

    /// Names of the bridges, by number.
    pub fn names(&self) -> &[String] {
        &self.inner.names
    }

    /// The bridges, by number.
    pub fn bridges(&self) -> &[Bridge] {
        &self.inner.bridges
    }

    /// The status of each bridge.
    pub fn statuses(&self) -> Vec<Status> {
        let status = |bridge: &Bridge| bridge.status().borrow().clone();
        self.inner.bridges.iter().map(status).collect()
    }

    /// Whether all bridges are registered now.
    pub fn all_registered(&self) -> bool {
        let registered = |bridge: &Bridge| bridge.status().borrow().state == State::Registered;
        self.inner.bridges.iter().all(registered)
    }

    /// The sums of the counters of all bridges. They count every stanza, including answers to
    /// requests of others.
    pub fn counters(&self) -> Counters {
        let mut sum = Counters::default();
        for bridge in &self.inner.bridges {
            let one = bridge.counters();
            sum.submitted += one.submitted;
            sum.accepted += one.accepted;
            sum.written += one.written;
            sum.received += one.received;
            sum.repeats += one.repeats;
            sum.streams += one.streams;
            sum.resumed += one.resumed;
            sum.failures += one.failures;
            sum.given_up += one.given_up;
        }
        sum
    }

    /// Number of stanzas that others sent to the bridges.
    pub fn foreign(&self) -> u64 {
        *self.inner.foreign.lock()
    }

    /// Stops sending, waits at most `time_limit` until every message is received or answered, then
    /// a little longer for duplicates, and closes the delivery log.
    pub async fn drain(&self, time_limit: Duration) -> Totals {
        let inner = &self.inner;
        inner.stop.cancel();
        self.senders.close();
        self.senders.wait().await;
        inner.deliveries.lock().close(inner.now());
        let deadline = Instant::now() + time_limit;
        while inner.deliveries.lock().open() > 0 && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
        // The wait for duplicates is no part of a gap.
        inner.deliveries.lock().finish(inner.now());
        sleep(QUIET_PERIOD).await;
        inner.deliveries.lock().totals()
    }

    /// Open numbers as text; see [`DeliveryLog::open_numbers`].
    pub fn open_numbers(&self, max: usize) -> Vec<String> {
        self.inner.deliveries.lock().open_numbers(max)
    }

    /// Stops the bridges.
    pub async fn stop(&self) {
        self.inner.stop.cancel();
        futures::future::join_all(self.inner.bridges.iter().map(Bridge::stop)).await;
    }

    async fn registered(&self, time_limit: Duration) -> Result<(), DemoError> {
        let deadline = Instant::now() + time_limit;
        for (name, bridge) in self.inner.names.iter().zip(&self.inner.bridges) {
            let left = deadline.saturating_duration_since(Instant::now());
            if !matches!(timeout(left, bridge.registered()).await, Ok(Ok(()))) {
                let status = bridge.status().borrow().clone();
                return Err(DemoError::Unregistered {
                    name: name.clone(),
                    seconds: time_limit.as_secs(),
                    line: explain(&status),
                });
            }
        }
        Ok(())
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.inner.stop.cancel();
        self.inner.end.cancel();
    }
}

impl Inner {
    fn now(&self) -> Duration {
        self.clock.elapsed()
    }
}

/// A status in one line, with the full cause of the last failure.
pub fn explain(status: &Status) -> String {
    let line = status.line(std::time::SystemTime::now());
    match &status.last_failure {
        Some(last) if status.state != State::Registered => format!("{line}: {}", last.failure),
        _ => line,
    }
}

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How long to wait for duplicates after the last message has arrived.
const QUIET_PERIOD: Duration = Duration::from_millis(300);

/// The largest delay that a sender makes up for.
pub const MAX_ARREARS: Duration = Duration::from_millis(100);
