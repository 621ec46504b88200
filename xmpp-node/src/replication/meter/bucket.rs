//! A token bucket of CPU time. Work is paid for after it is done, so the bucket can be in debt.

use std::time::Duration;

use tokio::time::Instant;

/// How a bucket fills.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rate {
    /// One second of work in so many seconds.
    pub(super) one_in: u32,
    /// The content of a full bucket.
    pub(super) burst: Duration,
    /// The maximum time that a debt lasts.
    pub(super) max_debt: Duration,
}

/// The time at which the bucket is full again.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bucket(pub(super) Instant);

impl Bucket {
    pub(super) fn charge(&mut self, rate: Rate, work: Duration, now: Instant) {
        let latest = now + rate.burst * rate.one_in + rate.max_debt;
        self.0 = latest.min(self.0.max(now) + work * rate.one_in);
    }

    /// How long it takes until the bucket has earned this much work.
    pub(super) fn wait(self, rate: Rate, work: Duration, now: Instant) -> Duration {
        ((self.0 - now) + work * rate.one_in).saturating_sub(rate.burst * rate.one_in)
    }
}
