//! The time that a peer has used since it connected. The time in which it waits for this node does
//! not count: else a crowd would use up its time in our queues, and begin again.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep};

/// See the module documentation. Clones show the same time.
#[derive(Debug, Clone)]
pub struct Stopwatch(Arc<Mutex<Reading>>);

#[derive(Debug)]
struct Reading {
    before: Duration,
    running_since: Option<Instant>,
}

/// The stopwatch stands still until this is dropped.
pub struct Paused<'a>(&'a Stopwatch);

impl Stopwatch {
    pub(super) fn start() -> Self {
        Self(Arc::new(Mutex::new(Reading {
            before: Duration::ZERO,
            running_since: Some(Instant::now()),
        })))
    }

    /// The time since the start, without pauses.
    pub fn used(&self) -> Duration {
        let reading = self.reading();
        let running = reading.running_since.map(|since| since.elapsed());
        reading.before + running.unwrap_or_default()
    }

    /// Stops the time until the result is dropped.
    pub fn pause(&self) -> Paused<'_> {
        let before = self.used();
        *self.reading() = Reading {
            before,
            running_since: None,
        };
        Paused(self)
    }

    /// When the peer will have used `limit`, unless the stopwatch is paused before.
    pub fn deadline(&self, limit: Duration) -> Instant {
        Instant::now() + limit.saturating_sub(self.used())
    }

    /// Waits until the peer has used `limit`. Cancel-safe.
    pub async fn reaches(&self, limit: Duration) {
        while let Some(left) = limit.checked_sub(self.used()) {
            sleep(left.max(MIN_CHECK_INTERVAL)).await;
        }
    }

    fn reading(&self) -> MutexGuard<'_, Reading> {
        self.0.lock()
    }
}

impl Drop for Paused<'_> {
    fn drop(&mut self) {
        self.0.reading().running_since = Some(Instant::now());
    }
}

/// A stopwatch that is paused just before its limit is looked at no more often than this.
const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(50);

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_time_in_a_queue_does_not_count() {
        let [three, ten, hour] = [3, 10, 3600].map(Duration::from_secs);
        let stopwatch = Stopwatch::start();
        sleep(three).await;
        let paused = stopwatch.pause();
        assert!(timeout(hour, stopwatch.reaches(ten)).await.is_err());
        drop(paused);
        let deadline = stopwatch.deadline(ten);
        assert_eq!(deadline - Instant::now(), ten - three);
        stopwatch.reaches(ten).await;
        assert!((deadline..=deadline + MIN_CHECK_INTERVAL).contains(&Instant::now()));
    }
}
