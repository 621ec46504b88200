//! Limits how fast a bridge or a client may send. If it is too fast, the node reads more slowly; it
//! refuses nothing.
//!
//! A stream that stayed below its limit may send a burst of up to one second's allowance. A stanza
//! is counted after it was read, so a single stanza may be larger than that allowance.
//!
//! An administrator sets the limits of each bridge by the request `limit_bridge`. Those of each
//! client's stream are `clients.stanzas_per_second` and `clients.bytes_per_second`. By default
//! there is no limit.

use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_core::router::BridgeLimits;

/// How far a stream may be ahead of its rate.
const BURST_WINDOW: Duration = Duration::from_secs(1);
/// The shortest wait: a shorter one is not worth a timer.
const MIN_WAIT: Duration = Duration::from_millis(1);

/// What a stream may send in a second. 0: without a limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rates {
    /// Stanzas.
    pub stanzas_per_second: u32,
    /// Bytes, of stanzas and of everything else.
    pub bytes_per_second: u64,
}

impl Rates {
    /// For what a client sends besides stanzas, such as white space and requests for
    /// acknowledgement.
    pub(crate) const OVERHEAD: Self = Self {
        stanzas_per_second: 0,
        bytes_per_second: 16 << 10,
    };
}

impl From<BridgeLimits> for Rates {
    fn from(limits: BridgeLimits) -> Self {
        Self {
            stanzas_per_second: limits.stanzas_per_second,
            bytes_per_second: limits.bytes_per_second,
        }
    }
}

/// The limit of one stream.
#[derive(Debug)]
pub(crate) struct RateLimit {
    rates: Rates,
    stanzas: TokenBucket,
    bytes: TokenBucket,
    /// When the wait was last computed. Input is charged at this time, which saves reading the
    /// clock.
    at: Instant,
}

impl RateLimit {
    /// A limit for a stream that may send at once.
    pub(crate) fn new(rates: Rates, now: Instant) -> Self {
        Self {
            rates,
            stanzas: TokenBucket::full(now),
            bytes: TokenBucket::full(now),
            at: now,
        }
    }

    /// Changes the rates.
    pub(super) fn set(&mut self, rates: Rates) {
        if self.rates != rates {
            *self = Self::new(rates, Instant::now());
        }
    }

    /// Whether there is any limit.
    pub(super) fn is_bounded(&self) -> bool {
        self.rates.stanzas_per_second > 0 || self.rates.bytes_per_second > 0
    }

    /// Charges bytes that were read, whether or not they belong to stanzas.
    pub(crate) fn read(&mut self, bytes: usize) {
        let cost = cost(bytes as u64, self.rates.bytes_per_second);
        self.bytes.take(cost, self.at);
    }

    /// Refunds bytes that were charged but do not count.
    pub(crate) fn refund(&mut self, bytes: usize) {
        let cost = cost(bytes as u64, self.rates.bytes_per_second);
        self.bytes.refund(cost, self.at);
    }

    /// A stanza was read.
    pub(crate) fn took_stanza(&mut self) {
        let cost = cost(1, self.rates.stanzas_per_second.into());
        self.stanzas.take(cost, self.at);
    }

    /// Like [`Self::waits_until`] for input that has arrived at this time. It reads the clock only
    /// if that was too early.
    pub(super) fn waits_after(&mut self, arrival: Instant) -> Option<Instant> {
        self.waits_until(arrival.max(self.at))?;
        self.waits_until(Instant::now())
    }

    /// When more may be read; `None`: now.
    pub(crate) fn waits_until(&mut self, now: Instant) -> Option<Instant> {
        self.at = now;

        let wait = |bucket: &TokenBucket| bucket.wait(Duration::ZERO, BURST_WINDOW, now);
        let wait = wait(&self.stanzas).max(wait(&self.bytes));
        (!wait.is_zero()).then(|| now + wait.max(MIN_WAIT))
    }
}

/// The time that it takes to earn `amount`. The rate 0 is no limit, so everything is free.
fn cost(amount: u64, per_second: u64) -> Duration {
    let nanos = amount.saturating_mul(1_000_000_000).checked_div(per_second);
    Duration::from_nanos(nanos.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stanzas of so many bytes that are read within so many seconds.
    fn read(rates: Rates, bytes: usize, seconds: u64) -> u32 {
        let start = Instant::now();
        let mut limit = RateLimit::new(rates, start);
        let mut now = start;
        let mut count = 0;
        let end = start + Duration::from_secs(seconds);
        while now < end && count < 1_000_000 {
            match limit.waits_until(now) {
                None => {
                    limit.read(bytes);
                    limit.took_stanza();
                    count += 1;
                }
                Some(until) => {
                    assert!(until > now);
                    now = until;
                }
            }
        }
        count
    }

    fn rates(stanzas_per_second: u32, bytes_per_second: u64) -> Rates {
        Rates {
            stanzas_per_second,
            bytes_per_second,
        }
    }

    #[test]
    fn a_burst_and_then_the_rate() {
        let count = read(rates(100, 0), 10, 10);
        assert!((1_090..=1_110).contains(&count), "{count}");
        let count = read(rates(0, 10_000), 1_000, 10);
        assert!((105..=115).contains(&count), "{count}");
    }

    #[test]
    fn the_tighter_of_both_counts() {
        let count = read(rates(100, 1_000), 1_000, 10);
        assert!((10..=13).contains(&count), "{count}");
    }

    #[test]
    fn a_stanza_larger_than_a_seconds_bytes_passes_and_is_paid_for() {
        let count = read(rates(0, 1_024), 10_240, 100);
        assert!((10..=12).contains(&count), "{count}");
    }

    #[test]
    fn without_bounds_nothing_waits_and_bounds_may_come_and_go() {
        let mut limit = RateLimit::new(Rates::default(), Instant::now());
        limit.read(usize::MAX);
        assert_eq!(limit.waits_until(Instant::now()), None);
        limit.set(rates(1, 0));
        for _ in 0..3 {
            limit.took_stanza();
        }
        let now = limit.at;
        assert_eq!(limit.waits_until(now), Some(now + Duration::from_secs(2)));
        limit.set(Rates::default());
        assert_eq!(limit.waits_until(now), None);
    }
}
