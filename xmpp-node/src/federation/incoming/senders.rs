//! The remote domains that have streams to this node: how many, and how fast they may send.
//!
//! A *sender* is a registered domain with all its subdomains, since those cost nothing. It has `federation.streams_per_domain` streams,
//! and the rates of `[federation]`. All senders together have [`TOTAL`] times these rates. That limit delays only senders that
//! exceed a [`GUARANTEED`] part of their own rates, so a quiet server never waits because others flood.
//!
//! Bounds: one entry for each sender that has a stream, or that must still wait.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use tokio::sync::Notify;
use tokio::time::Instant;
use xmpp_node_api::config;

use crate::connection::{RateLimit, Rates};
use crate::runtime::lock;

const TOTAL: u32 = 4;
/// One in so many.
const GUARANTEED: u32 = 100;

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
}

#[derive(Debug)]
struct Sender {
    own: RateLimit,
    guaranteed: RateLimit,
    /// The oldest comes first. A stream is notified when a newer one replaces it.
    streams: VecDeque<Arc<Notify>>,
}

impl Senders {
    pub(crate) fn new(settings: &config::Federation) -> Self {
        let rates = Rates {
            stanzas_per_second: settings.stanzas_per_second,
            bytes_per_second: settings.bytes_per_second,
        };
        let table = Table {
            total: scaled(rates, TOTAL, 1),
            senders: HashMap::new(),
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

    /// Adds a stream to a sender, once. `is_first` says that the stream has no sender yet.
    pub(super) fn join(&self, name: &str, stream: &Arc<Notify>, is_first: bool) {
        self.streams
            .fetch_add(usize::from(is_first), Ordering::AcqRel);
        let (mut table, now) = (lock(&self.table), Instant::now());
        // An entry outlives its streams, so that a new connection does not clear a debt.
        table
            .senders
            .retain(|_, it| !it.streams.is_empty() || it.own.waits_until(now).is_some());
        let sender = table
            .senders
            .entry(name.to_owned())
            .or_insert_with(|| Sender {
                own: scaled(self.rates, 1, 1),
                guaranteed: scaled(self.rates, 1, GUARANTEED),
                streams: VecDeque::new(),
            });
        if !sender.streams.iter().any(|it| Arc::ptr_eq(it, stream)) {
            sender.streams.push_back(Arc::clone(stream));
        }
        if sender.streams.len() > self.max_streams
            && let Some(oldest) = sender.streams.pop_front()
        {
            oldest.notify_one();
        }
    }

    /// Removes a stream from all its senders.
    pub(super) fn leave<'a>(&self, names: impl Iterator<Item = &'a str>, stream: &Arc<Notify>) {
        let mut table = lock(&self.table);
        for name in names {
            if let Some(sender) = table.senders.get_mut(name) {
                sender.streams.retain(|it| !Arc::ptr_eq(it, stream));
            }
        }
        self.streams.fetch_sub(1, Ordering::AcqRel);
    }

    /// Counts what a sender has sent, and returns when it may send more; `None`: now.
    pub(super) fn charge(&self, name: &str, stanzas: u32, bytes: usize) -> Option<Instant> {
        let (mut table, now) = (lock(&self.table), Instant::now());
        let Table { total, senders } = &mut *table;
        let Sender {
            own, guaranteed, ..
        } = senders.get_mut(name)?;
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
        let (senders, stream) = (senders(), Arc::default());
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
            (lock(&senders.table).senders.len(), senders.streams()),
            (1, 0)
        );
    }

    #[tokio::test]
    async fn a_stream_beyond_the_limit_replaces_the_oldest_of_its_sender() {
        let (senders, streams) = (senders(), [(); 4].map(|()| Arc::<Notify>::default()));
        for (name, stream) in ["other", "b", "b", "b"].into_iter().zip(&streams) {
            senders.join(name, stream, true);
            senders.join(name, stream, false);
        }
        let replaced = streams.map(|it| it.notified().now_or_never().is_some());
        assert_eq!(
            (replaced, senders.streams()),
            ([false, true, false, false], 4)
        );
    }
}
