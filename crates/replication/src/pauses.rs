//! Measures for how long this process did not run, as when its virtual machine is suspended. That
//! time says nothing about a peer, so it counts towards neither a round trip nor a peer's timeout.

use std::time::Duration;

use tokio::time::Instant;

/// The pauses of a task that runs at least every 100 ms.
#[derive(Debug, Clone, Copy)]
pub struct Pauses {
    last_tick: Instant,
    /// The total at that time.
    earlier: Duration,
}

impl Pauses {
    /// Begins to measure.
    pub fn since(start: Instant) -> Self {
        Self {
            last_tick: start,
            earlier: Duration::ZERO,
        }
    }

    /// The task runs.
    pub fn tick(&mut self, now: Instant) {
        self.earlier = self.total(now);
        self.last_tick = now;
    }

    /// The length of all pauses. It includes one that has just ended, because tasks wake in any
    /// order.
    pub fn total(&self, now: Instant) -> Duration {
        self.earlier + (now - self.last_tick).saturating_sub(MAX_SAMPLE_GAP)
    }
}

/// Load can delay a periodic task for so long. The rest of a longer gap is a pause.
pub(crate) const MAX_SAMPLE_GAP: Duration = Duration::from_millis(250);
