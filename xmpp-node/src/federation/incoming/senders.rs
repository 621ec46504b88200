//! The remote domains that have streams to this node: how many, and how fast they may send.
//!
//! A *sender* is a registered domain with all its subdomains, since those cost nothing. It has
//! `federation.streams_per_domain` streams, and the rates of `[federation]`. All senders together
//! have [`TOTAL_RATE_FACTOR`] times these rates. That limit delays only senders that exceed a
//! [`GUARANTEED_SHARE`] part of their own rates, so a quiet server never waits because others
//! flood.
//!
//! Streams never fill all connections of the node; see [`Capacity`]. A stream beyond that capacity
//! evicts the oldest stream of the sender that has the most, and among equal senders of the one
//! that was silent longest. So a new server always gets in.
//!
//! Bounds: one entry for each sender that has a stream, or that must still wait.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use xmpp_base::system::HashMap;
use xmpp_node_api::config;

use crate::connection::{RateLimit, Rates};

const TOTAL_RATE_FACTOR: u32 = 4;
/// One in so many.
const GUARANTEED_SHARE: u32 = 100;

/// See the module documentation.
#[derive(Debug)]
pub(crate) struct Senders {
    rates: Rates,
    max_streams: usize,
    streams: AtomicUsize,
    table: Mutex<Table>,
}

#[derive(Debug)]
struct Table {
    total: RateLimit,
    senders: HashMap<String, Sender>,
    capacity: Capacity,
    /// The number of streams that are not evicted.
    open: usize,
    /// The evicted streams that have not ended yet, oldest first.
    closing: VecDeque<Arc<Slot>>,
}

/// How a node divides its connections from remote servers. The rest, a sixteenth, is for those that
/// wait to authenticate.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Capacity {
    open: usize,
    closing: usize,
    /// The connections that may authenticate at a time.
    pub(crate) unauthenticated: usize,
}

impl Capacity {
    pub(crate) fn of(connections: usize) -> Self {
        Self {
            open: (connections * 3 / 4).max(1),
            closing: (connections / 16).max(1),
            unauthenticated: (connections / 8).max(1),
        }
    }
}

/// What a stream shares with the table.
#[derive(Debug, Default)]
pub(super) struct Slot {
    eviction: OnceLock<Eviction>,
    evicted: Notify,
    aborted: CancellationToken,
}

/// Whose limit a stream must give way to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Eviction {
    Domain,
    Node,
}

impl Slot {
    /// Returns once, when the stream must close in order. Cancel-safe.
    pub(super) async fn evicted(&self) -> Eviction {
        self.evicted.notified().await;
        self.eviction.get().copied().unwrap_or(Eviction::Node)
    }

    /// Returns when the connection must end at once, because too many later ones are closing.
    pub(super) async fn aborted(&self) {
        self.aborted.cancelled().await;
    }
}

#[derive(Debug)]
struct Sender {
    own: RateLimit,
    guaranteed: RateLimit,
    /// The streams that are not evicted, oldest first.
    streams: VecDeque<Arc<Slot>>,
    /// When the sender last connected or sent a stanza.
    heard: Instant,
}

impl Senders {
    pub(crate) fn new(settings: &config::Federation) -> Self {
        let rates = Rates {
            stanzas_per_second: settings.stanzas_per_second,
            bytes_per_second: settings.bytes_per_second,
        };
        let table = Table {
            total: scaled(rates, TOTAL_RATE_FACTOR, 1),
            senders: HashMap::default(),
            capacity: Capacity::of(settings.streams as usize),
            open: 0,
            closing: VecDeque::new(),
        };
        Self {
            rates,
            max_streams: settings.streams_per_domain as usize,
            streams: AtomicUsize::new(0),
            table: Mutex::new(table),
        }
    }

    /// The number of streams that have a sender.
    pub(crate) fn streams(&self) -> usize {
        self.streams.load(Ordering::Acquire)
    }

    /// Sets the maximum number of connections, and evicts the streams that no longer fit.
    pub(crate) fn set_connections(&self, connections: usize) {
        let mut table = self.table.lock();
        table.capacity = Capacity::of(connections);
        table.evict_excess();
    }

    /// Adds a stream to a sender, once. `is_first` says that the stream has no sender yet.
    pub(super) fn join(&self, name: &str, stream: &Arc<Slot>, is_first: bool) {
        self.streams
            .fetch_add(usize::from(is_first), Ordering::AcqRel);
        let mut table = self.table.lock();
        let now = Instant::now();
        if stream.eviction.get().is_some() {
            return;
        }
        table.open += usize::from(is_first);

        // An entry outlives its streams, so that a new connection does not clear a debt.
        table
            .senders
            .retain(|_, it| !it.streams.is_empty() || it.own.waits_until(now).is_some());
        let sender = table
            .senders
            .entry(name.to_owned())
            .or_insert_with(|| Sender {
                own: scaled(self.rates, 1, 1),
                guaranteed: scaled(self.rates, 1, GUARANTEED_SHARE),
                streams: VecDeque::new(),
                heard: now,
            });
        sender.heard = now;
        if !sender.streams.iter().any(|it| Arc::ptr_eq(it, stream)) {
            sender.streams.push_back(Arc::clone(stream));
        }

        if sender.streams.len() > self.max_streams
            && let Some(oldest) = sender.streams.pop_front()
        {
            table.evict(oldest, Eviction::Domain);
        }
        table.evict_excess();

        let excess = table.closing.len().saturating_sub(table.capacity.closing);
        for slow in table.closing.drain(..excess) {
            slow.aborted.cancel();
        }
    }

    /// Removes a stream from all its senders.
    pub(super) fn leave<'a>(&self, names: impl Iterator<Item = &'a str>, stream: &Arc<Slot>) {
        let mut table = self.table.lock();
        match stream.eviction.get() {
            Some(_) => table.closing.retain(|it| !Arc::ptr_eq(it, stream)),
            None => table.open -= 1,
        }
        for name in names {
            if let Some(sender) = table.senders.get_mut(name) {
                sender.streams.retain(|it| !Arc::ptr_eq(it, stream));
            }
        }
        self.streams.fetch_sub(1, Ordering::AcqRel);
    }

    /// Counts what a sender has sent, and returns when it may send more; `None`: now.
    pub(super) fn charge(&self, name: &str, stanzas: u32, bytes: usize) -> Option<Instant> {
        let mut table = self.table.lock();
        let now = Instant::now();
        let Table { total, senders, .. } = &mut *table;
        let Sender {
            own,
            guaranteed,
            heard,
            ..
        } = senders.get_mut(name)?;
        *heard = now;
        let [own, guaranteed, total] = [own, guaranteed, total].map(|limit| {
            // The allowance of the idle time is limited to a burst before it is spent.
            limit.waits_until(now);
            limit.read(bytes);
            (0..stanzas).for_each(|_| limit.took_stanza());
            limit.waits_until(now)
        });
        own.max(guaranteed.min(total))
    }
}

impl Table {
    fn evict_excess(&mut self) {
        while self.open > self.capacity.open {
            let senders = self.senders.values();
            let largest = senders.max_by_key(|it| (it.streams.len(), Reverse(it.heard)));
            let Some(oldest) = largest.and_then(|it| it.streams.front().cloned()) else {
                return;
            };
            self.evict(oldest, Eviction::Node);
        }
    }

    fn evict(&mut self, stream: Arc<Slot>, eviction: Eviction) {
        // A stream can have several senders.
        for sender in self.senders.values_mut() {
            sender.streams.retain(|it| !Arc::ptr_eq(it, &stream));
        }
        stream.eviction.get_or_init(|| eviction);
        stream.evicted.notify_one();
        self.open -= 1;
        self.closing.push_back(stream);
    }
}

fn scaled(rates: Rates, times: u32, over: u32) -> RateLimit {
    let rates = Rates {
        stanzas_per_second: rates
            .stanzas_per_second
            .saturating_mul(times)
            .div_ceil(over),
        bytes_per_second: (rates.bytes_per_second * u64::from(times)).div_ceil(over.into()),
    };
    RateLimit::new(rates, Instant::now())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::FutureExt as _;

    use super::*;

    fn senders() -> Senders {
        Senders::new(&config::Federation {
            streams_per_domain: 2,
            stanzas_per_second: 1000,
            ..config::Federation::default()
        })
    }

    #[tokio::test(start_paused = true)]
    async fn a_flood_delays_its_sender_and_busy_ones_but_no_quiet_one() {
        let senders = senders();
        let stream = Arc::default();
        let wait = |name, stanzas| {
            senders.join(name, &stream, true);
            let until = senders.charge(name, stanzas, 0);
            senders.leave([name].into_iter(), &stream);
            until.map(|it| it - Instant::now())
        };
        let seconds = |seconds| Some(Duration::from_secs(seconds));
        assert_eq!(wait("flood", 8000), seconds(7));
        assert_eq!(
            wait("flood", 0),
            seconds(7),
            "a new stream inherits the debt"
        );
        assert_eq!(wait("busy", 1000), Some(Duration::from_millis(1250)));
        assert_eq!(wait("quiet", 10), None);
        tokio::time::advance(Duration::from_secs(8)).await;
        assert_eq!(wait("flood", 1000), None);
        assert_eq!(
            (senders.table.lock().senders.len(), senders.streams()),
            (1, 0)
        );
    }

    #[tokio::test]
    async fn a_stream_beyond_the_limit_replaces_the_oldest_of_its_sender() {
        let (senders, streams) = (senders(), [(); 4].map(|()| Arc::<Slot>::default()));
        for (name, stream) in ["other", "b", "b", "b"].into_iter().zip(&streams) {
            senders.join(name, stream, true);
            senders.join(name, stream, false);
        }
        let replaced = streams.map(|it| it.evicted().now_or_never() == Some(Eviction::Domain));
        assert_eq!(
            (replaced, senders.streams()),
            ([false, true, false, false], 4)
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_full_node_evicts_from_the_largest_sender_and_then_from_the_longest_silent() {
        let (senders, streams) = (senders(), [(); 7].map(|()| Arc::<Slot>::default()));
        senders.set_connections(6);
        let names = ["busy", "silent", "greedy", "greedy", "new", "newer", "last"];
        let mut evicted = Vec::new();
        for (name, stream) in names.into_iter().zip(&streams) {
            senders.join(name, stream, true);
            tokio::time::advance(Duration::from_secs(1)).await;
            senders.charge("busy", 1, 0);
            let is_evicted =
                |it: &usize| streams[*it].evicted().now_or_never() == Some(Eviction::Node);
            evicted.extend((0..streams.len()).filter(is_evicted));
        }
        assert_eq!(evicted, [2, 1, 3]);
        let aborted = (0..streams.len()).filter(|it| streams[*it].aborted.is_cancelled());
        assert_eq!(Vec::from_iter(aborted), [1, 2], "only one may be closing");
        for (name, stream) in names.into_iter().zip(&streams) {
            senders.leave([name].into_iter(), stream);
        }
        let table = senders.table.lock();
        assert_eq!(
            (table.open, table.closing.len(), senders.streams()),
            (0, 0, 0)
        );
    }
}
