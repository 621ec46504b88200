//! The last contact with the leader. It decides whether this node may write to streams.
//!
//! A node that had no contact with a leader for `timing.silence` may have been declared down, and
//! its sessions may have been resumed on other nodes. The same is true if its process was paused
//! for that long. The *gate* is closed then: the node writes nothing to streams until it has asked
//! the leader for a new read index, and has applied everything up to it.
//!
//! After a pause, a waiting heartbeat must not make an old contact look new. So streams and incoming heartbeats both
//! judge the age of the last contact before they do anything else, and whichever runs first closes the gate.
//!
//! A stream may also need a state with everything that was committed before its peer sent a request
//! ([`LeaderContact::caught_up`]). That takes a read index, too. All streams that begin to wait
//! while a request is under way share the next one.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use xmpp_node_api::time::Timestamp;

/// See the module documentation.
#[derive(Debug)]
pub struct LeaderContact {
    silence: Duration,
    start: Instant,
    /// Milliseconds after `start`.
    last: AtomicU64,
    confirmed: AtomicBool,
    gate: watch::Sender<bool>,
    /// Counts those who ever waited for a new state, and those of them who need not wait any more.
    waiting: AtomicU64,
    served: watch::Sender<u64>,
    wanted: Notify,
}

impl LeaderContact {
    /// There was no contact yet, so the gate is closed. It also closes when the last contact is older than `silence`.
    #[must_use]
    pub fn new(silence: Duration) -> Self {
        Self {
            silence,
            start: Instant::now(),
            last: AtomicU64::new(0),
            confirmed: AtomicBool::new(false),
            gate: watch::Sender::new(false),
            waiting: AtomicU64::new(0),
            served: watch::Sender::new(0),
            wanted: Notify::new(),
        }
    }

    /// This node heard from the leader, or from a quorum if it leads.
    pub fn heard(&self) {
        self.judge();
        self.last.store(self.now(), Ordering::Release);
    }

    /// Whether this node may write to streams.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.judge()
    }

    /// The age of the last contact at which the gate closes.
    #[must_use]
    pub fn silence(&self) -> Duration {
        self.silence
    }

    /// Time since the last contact.
    #[must_use]
    pub fn age(&self) -> Duration {
        Duration::from_millis(self.now().saturating_sub(self.last.load(Ordering::Acquire)))
    }

    /// When the last contact was, if there was one since the start.
    #[must_use]
    pub fn last(&self) -> Option<Timestamp> {
        let ever = self.last.load(Ordering::Acquire) > 0;
        let age = u64::try_from(self.age().as_millis()).unwrap_or(u64::MAX);
        let now = Timestamp::now().unix_ms();
        ever.then(|| Timestamp::from_unix_ms(now.saturating_sub(age)))
    }

    /// Opens the gate: the state has reached a read index that the leader was asked for at `asked`, after the gate had
    /// closed.
    pub fn confirm(&self, asked: Instant) {
        if asked.elapsed() < self.silence {
            self.last.store(self.now(), Ordering::Release);
            self.confirmed.store(true, Ordering::Release);
            self.gate.send_replace(true);
        }
    }

    /// Changes of the gate.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<bool> {
        self.gate.subscribe()
    }

    /// Waits until this node has applied everything that was accepted before this call. That takes a round trip to the
    /// leader; while there is none, it waits for ever. Cancel-safe.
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
    #[must_use]
    pub fn waiting(&self) -> Option<u64> {
        let waiting = self.waiting.load(Ordering::Acquire);
        (waiting > *self.served.borrow()).then_some(waiting)
    }

    /// Everything is applied that was accepted before these callers began to wait.
    pub fn catch_up(&self, waiting: u64) {
        self.served.send_replace(waiting);
    }

    fn judge(&self) -> bool {
        if self.age() > self.silence && self.confirmed.swap(false, Ordering::AcqRel) {
            self.gate.send_replace(false);
        }
        self.confirmed.load(Ordering::Acquire)
    }

    fn now(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}
