//! The token bucket behind every rate limit of a node. It has no clock: callers pass the time.
//!
//! Tokens are measured by the time that it takes to earn them, as in the generic cell rate
//! algorithm. At 100 stanzas a second, a stanza costs 10 ms, and a burst of 50 stanzas is 500 ms.
//! So a bucket is a single point in time, and rate and burst may differ from call to call.
//!
//! Taking never fails, because most work is paid for after it is done. A bucket can be in debt.
//!
//! `governor` implements the same algorithm, but a limiter there has a fixed quota, and refuses
//! what exceeds it instead of going into debt.

use std::ops::{Add, Sub};
use std::time::Duration;

use xmpp_net::expiring::Expires;

use tokio::time::Instant;

/// A token bucket, by a clock whose points in time have the type `T`.
#[derive(Debug, Clone, Copy, Default)]
pub struct TokenBucket<T = Instant> {
    full_at: T,
}

impl<T> TokenBucket<T>
where
    T: Copy + Ord + Add<Duration, Output = T> + Sub<Output = Duration>,
{
    /// A bucket that is full.
    pub const fn full(now: T) -> Self {
        Self { full_at: now }
    }

    /// The time from which the bucket is full.
    pub const fn full_at(&self) -> T {
        self.full_at
    }

    /// The time that the bucket needs to become full.
    pub fn deficit(&self, now: T) -> Duration {
        self.full_at.max(now) - now
    }

    /// How long it takes until a bucket that holds `burst` has `cost` in it.
    pub fn wait(&self, cost: Duration, burst: Duration, now: T) -> Duration {
        (self.deficit(now) + cost).saturating_sub(burst)
    }

    /// Takes tokens, even if the bucket does not have them.
    pub fn take(&mut self, cost: Duration, now: T) {
        self.full_at = self.full_at.max(now) + cost;
    }

    /// Puts tokens back. Those that do not fit are lost.
    pub fn refund(&mut self, cost: Duration, now: T) {
        self.full_at = now + self.deficit(now).saturating_sub(cost);
    }

    /// Forgives the part of the deficit that exceeds `longest`.
    pub fn limit_deficit(&mut self, longest: Duration, now: T) {
        self.full_at = self.full_at.min(now + longest);
    }
}

impl Expires for TokenBucket {
    fn expires(&self) -> impl Ord {
        self.full_at()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: Duration = Duration::from_secs(1);
    const BURST: Duration = Duration::from_secs(3);

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn a_burst_passes_and_idle_time_adds_nothing_to_a_full_bucket() {
        let mut bucket = TokenBucket::full(at(0));
        let waits = [100; 5].map(|now| {
            let wait = bucket.wait(TOKEN, BURST, at(now));
            bucket.take(TOKEN, at(now));
            wait.as_secs()
        });
        assert_eq!(waits, [0, 0, 0, 1, 2]);

        let later = [101, 103, 200].map(|now| bucket.wait(TOKEN, BURST, at(now)).as_secs());
        assert_eq!(later, [2, 0, 0]);
    }

    #[test]
    fn a_debt_can_be_limited_and_a_refund_does_not_overfill() {
        let mut bucket = TokenBucket::full(at(0));
        bucket.take(TOKEN * 100, at(10));
        bucket.limit_deficit(at(30), at(10));
        assert_eq!(bucket.deficit(at(10)), at(30));

        bucket.refund(TOKEN * 5, at(10));
        assert_eq!(bucket.deficit(at(10)), at(25));

        bucket.refund(TOKEN * 100, at(10));
        bucket.take(TOKEN, at(10));
        assert_eq!(bucket.deficit(at(10)), TOKEN);
    }
}
