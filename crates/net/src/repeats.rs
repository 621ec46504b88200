//! Sums up a message that would flood the log, such as that of a port while the process has no file
//! descriptors left.

use std::time::Duration;

use tokio::time::Instant;

/// Allows one line a minute, and counts the others.
#[derive(Debug, Default)]
pub struct Repeats {
    told: Option<Instant>,
    unsaid: u32,
}

impl Repeats {
    /// Counts the message. If a line is due, returns how many were left out since the last one.
    pub fn tell(&mut self) -> Option<u32> {
        if self
            .told
            .is_some_and(|told| told.elapsed() < REPEAT_INTERVAL)
        {
            self.unsaid += 1;
            return None;
        }
        self.told = Some(Instant::now());
        Some(std::mem::take(&mut self.unsaid))
    }
}

const REPEAT_INTERVAL: Duration = Duration::from_secs(60);
