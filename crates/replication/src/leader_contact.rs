//! The last contact with the leader. It decides whether this node may write to streams.
//!
//! A node that had no contact with a leader for `timing.silence` may have been declared down, and
//! its sessions may have been resumed on other nodes. The same is true if its process was paused
//! for that long. The *gate* is closed then: the node writes nothing to streams until it has asked
//! the leader for a new read index, and has applied everything up to it.
//!
//! After a pause, a waiting heartbeat must not make an old contact look new. So streams and
//! incoming heartbeats both judge the age of the last contact before they do anything else, and
//! whichever runs first closes the gate.
//!
//! A stream may also need a state with everything that was committed before its peer sent a request
//! ([`LeaderContact::caught_up`]). That takes a read index, too. All streams that begin to wait
//! while a request is under way share the next one. A node catches up in this way before it rejects
//! a bridge or looks up a user.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use xmpp_base::system;
use xmpp_node_api::time::Timestamp;

/// See the module documentation.
#[derive(Debug)]
pub struct LeaderContact {
    /// In microseconds; they follow the measurements.
    silence: AtomicU64,
    round_trip: AtomicU64,
    start: Instant,
    /// Milliseconds after `start`.
    last: AtomicU64,
    /// When contact last resumed after a silence, in milliseconds after `start`.
    resumed: AtomicU64,
    confirmed: AtomicBool,
    was_open: AtomicBool,
    gate: watch::Sender<bool>,
    /// How many calls of [`Self::caught_up`] have begun.
    waiting: AtomicU64,
    /// How many calls of [`Self::caught_up`] may return.
    served: watch::Sender<u64>,
    wanted: Notify,
}

impl LeaderContact {
    /// There was no contact yet, so the gate is closed. It also closes when the last contact is
    /// older than `silence`.
    pub fn new(silence: Duration) -> Self {
        Self {
            silence: micros(silence).into(),
            round_trip: AtomicU64::new(0),
            start: Instant::now(),
            last: AtomicU64::new(0),
            resumed: AtomicU64::new(0),
            confirmed: AtomicBool::new(false),
            was_open: AtomicBool::new(false),
            gate: watch::Sender::new(false),
            waiting: AtomicU64::new(0),
            served: watch::Sender::new(0),
            wanted: Notify::new(),
        }
    }

    /// This node heard from the leader, or from a quorum if it leads.
    pub fn heard(&self) {
        let now = self.now();
        if !self.check_gate() && self.age() > self.silence() {
            self.resumed.store(now, Ordering::Release);
        }
        self.last.store(now, Ordering::Release);
    }

    /// Sets the longest round trip to a voter, and the silence that follows from it.
    pub fn follow(&self, round_trip: Duration, silence: Duration) {
        // A longer silence must not make an old contact look new.
        self.check_gate();
        self.round_trip.store(micros(round_trip), Ordering::Relaxed);
        self.silence.store(micros(silence), Ordering::Relaxed);
    }

    /// The longest round trip to a voter.
    pub fn round_trip(&self) -> Duration {
        Duration::from_micros(self.round_trip.load(Ordering::Relaxed))
    }

    /// The timeout for [`Self::caught_up`], where `nearby` is the timeout without network delay.
    /// The request in flight must end first, and each takes up to three round trips.
    pub fn scaled_timeout(&self, nearby: Duration) -> Duration {
        nearby + 6 * self.round_trip()
    }

    /// Whether this node may write to streams.
    pub fn is_open(&self) -> bool {
        self.check_gate()
    }

    /// Whether the state has been up to date at some time since the start.
    pub fn was_open(&self) -> bool {
        self.was_open.load(Ordering::Acquire)
    }

    /// The age of the last contact at which the gate closes.
    pub fn silence(&self) -> Duration {
        Duration::from_micros(self.silence.load(Ordering::Relaxed))
    }

    /// Time since the last contact.
    pub fn age(&self) -> Duration {
        Duration::from_millis(self.now().saturating_sub(self.last.load(Ordering::Acquire)))
    }

    /// When the last contact was, if there was one since the start.
    pub fn heard_at(&self) -> Option<Instant> {
        let last = self.last.load(Ordering::Acquire);
        (last > 0).then(|| self.start + Duration::from_millis(last))
    }

    /// As [`Self::heard_at`], by the system's clock.
    pub fn last(&self) -> Option<Timestamp> {
        let ever = self.last.load(Ordering::Acquire) > 0;
        let age = u64::try_from(self.age().as_millis()).unwrap_or(u64::MAX);
        let now = system::now().unix_ms();
        ever.then(|| Timestamp::from_unix_ms(now.saturating_sub(age)))
    }

    /// Opens the gate: the state has reached a read index that the leader was asked for at `asked`,
    /// after the gate had closed. That index says nothing if there may have been a silence
    /// since.
    pub fn confirm(&self, asked: Instant) {
        let resumed = self.start + Duration::from_millis(self.resumed.load(Ordering::Acquire));
        let unbroken = resumed <= asked && self.age() <= self.silence();
        if unbroken || asked.elapsed() < self.silence() {
            self.last.store(self.now(), Ordering::Release);
            self.was_open.store(true, Ordering::Release);
            self.set_gate(true);
        }
    }

    /// Changes of the gate.
    pub fn watch(&self) -> watch::Receiver<bool> {
        self.gate.subscribe()
    }

    /// Waits until this node has applied everything that was accepted before this call. That takes
    /// a round trip to the leader; while there is none, it waits for ever. Cancel-safe.
    pub async fn caught_up(&self) {
        let own = self.waiting.fetch_add(1, Ordering::AcqRel) + 1;
        self.wanted.notify_one();
        // The sender lives as long as this does.
        let _ = self
            .served
            .subscribe()
            .wait_for(|served| *served >= own)
            .await;
    }

    /// Returns when a caller has begun to wait in [`Self::caught_up`]. Cancel-safe.
    pub async fn wanted(&self) {
        self.wanted.notified().await;
    }

    /// The callers that wait in [`Self::caught_up`], for [`Self::catch_up`].
    pub fn waiting(&self) -> Option<u64> {
        let waiting = self.waiting.load(Ordering::Acquire);
        (waiting > *self.served.borrow()).then_some(waiting)
    }

    /// Everything is applied that was accepted before these callers began to wait.
    pub fn catch_up(&self, waiting: u64) {
        self.served.send_replace(waiting);
    }

    /// Closes the gate if the last contact is too old. Returns whether it is open.
    fn check_gate(&self) -> bool {
        if self.confirmed.load(Ordering::Acquire) && self.age() > self.silence() {
            self.set_gate(false);
        }
        self.confirmed.load(Ordering::Acquire)
    }

    /// Sets `confirmed` and `gate` under one lock, since a stream on another thread may close the
    /// gate while it is being opened.
    fn set_gate(&self, is_open: bool) {
        self.gate.send_modify(|gate| {
            self.confirmed.store(is_open, Ordering::Release);
            *gate = is_open;
        });
    }

    fn now(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// A duration in microseconds.
pub fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_read_index_opens_the_gate_only_if_the_contact_never_broke() {
        let ms = Duration::from_millis;
        for (gaps, opens) in [([200, 200, 200], true), ([200, 400, 200], false)] {
            let contact = LeaderContact::new(ms(300));
            sleep(ms(1000)).await;
            contact.heard();
            let asked = Instant::now();
            for gap in gaps {
                sleep(ms(gap)).await;
                contact.heard();
            }
            contact.confirm(asked);
            assert_eq!(contact.is_open(), opens, "{gaps:?}");
        }
    }
}
