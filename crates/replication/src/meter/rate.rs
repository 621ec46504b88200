//! The rate at which a token bucket earns CPU time.

use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::ticks;
use xmpp_base::runtime::token_bucket::TokenBucket;

const ROUND_INTERVAL: Duration = Duration::from_millis(20);

/// When a sender continues that can pay again at this time. Throttled senders of all nodes continue
/// together, so that their stanzas share log entries and writes as those of other busy senders do.
pub(super) fn next_round(time: Instant) -> Instant {
    ticks::last_before(time + ROUND_INTERVAL, ROUND_INTERVAL)
}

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

impl Rate {
    /// Pays for work that is done, so the bucket can be in debt afterwards.
    pub(super) fn charge(self, bucket: &mut TokenBucket, work: Duration, now: Instant) {
        bucket.take(work * self.one_in, now);
        bucket.limit_deficit(self.burst * self.one_in + self.max_debt, now);
    }

    /// How long it takes until the bucket has earned this much work.
    pub(super) fn wait(self, bucket: &TokenBucket, work: Duration, now: Instant) -> Duration {
        bucket.wait(work * self.one_in, self.burst * self.one_in, now)
    }
}
