//! The waits between rounds of connection attempts.
//!
//! The first retry after a loss comes at once, to another server. Then the waits double from
//! `first` to `longest`. Each is random within its upper half, so that bridges which lost the same
//! server do not return at the same moment. The module has no clock: callers pass the time.

use std::time::{Duration, Instant};

use xmpp_protocol::backoff;

/// The waits since the last stable stream.
#[derive(Debug)]
pub(crate) struct Backoff {
    first: Duration,
    longest: Duration,
    failures: u32,
    last_immediate: Option<Instant>,
}

impl Backoff {
    pub(crate) fn new(first: Duration, longest: Duration) -> Self {
        Self {
            first,
            longest,
            failures: 0,
            last_immediate: None,
        }
    }

    /// Records the loss of a stream that lasted for `held`, and returns whether to retry at once.
    /// The answer is no if the last immediate retry was less than a second ago; otherwise a
    /// server that ends new streams would be asked in a tight loop.
    pub(crate) fn lost(&mut self, now: Instant, held: Duration) -> bool {
        if held >= STABLE_AFTER {
            self.failures = 0;
        }
        let recent = self
            .last_immediate
            .is_some_and(|last| now.saturating_duration_since(last) < STABLE_AFTER);
        if !recent {
            self.last_immediate = Some(now);
        }
        !recent
    }

    /// Records a failed round and returns the wait before the next.
    pub(crate) fn wait(&mut self) -> Duration {
        let half = backoff::delay(self.first, self.longest, self.failures) / 2;
        self.failures = self.failures.saturating_add(1);
        half + half.mul_f64(fastrand::f64())
    }
}

/// A stream that lasted this long was stable.
const STABLE_AFTER: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    fn backoff() -> Backoff {
        Backoff::new(Duration::from_millis(100), Duration::from_secs(3))
    }

    #[test]
    fn waits_double_within_their_bounds() {
        let mut backoff = backoff();
        for expected in [100, 200, 400, 800, 1600, 3000, 3000, 3000] {
            let wait = backoff.wait();
            assert!(
                wait >= Duration::from_millis(expected / 2),
                "{wait:?} for {expected}"
            );
            assert!(
                wait <= Duration::from_millis(expected),
                "{wait:?} for {expected}"
            );
        }
    }

    #[test]
    fn a_stream_that_held_makes_waits_short_again() {
        let mut backoff = backoff();
        for _ in 0..9 {
            backoff.wait();
        }
        assert!(backoff.lost(Instant::now(), Duration::from_secs(2)));
        assert!(backoff.wait() <= Duration::from_millis(100));
    }

    #[test]
    fn streams_that_end_at_once_are_not_retried_in_a_tight_loop() {
        let (mut backoff, now) = (backoff(), Instant::now());
        assert!(backoff.lost(now, Duration::from_millis(3)));
        assert!(!backoff.lost(now + Duration::from_millis(5), Duration::from_millis(3)));
        assert!(backoff.lost(now + Duration::from_secs(2), Duration::from_millis(3)));
    }
}
