//! Decides when the leader waits for more chunks instead of proposing a small entry. This module
//! has no clock.
//!
//! With a fast disk, an entry is applied before much has gathered behind it, and the nodes spend
//! most of their time on entries of one or two stanzas. So once entries follow each other more
//! closely than [`SPACING`], the leader pauses to keep them that far apart. Lighter traffic and
//! short bursts never wait.
//!
//! A pause gains nothing if all senders are waiting for answers. So after a pause in which no
//! further chunks arrived, the leader proposes the next entries at once again.

use std::time::Duration;

use tokio::time::Instant;

const SPACING: Duration = Duration::from_micros(900);
/// How far entries may run ahead of their spacing.
const BURST: Duration = SPACING.saturating_mul(32);

/// See the module documentation.
#[derive(Debug)]
pub(super) struct Gathering {
    /// When the next entry would be due if all had kept their spacing.
    due: Instant,
    /// When the last chunk came during the present pause.
    paused: Option<Instant>,
}

impl Gathering {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            due: now,
            paused: None,
        }
    }

    /// Until when the chunks that are there now should wait, if at all.
    pub(super) fn pause(&mut self, now: Instant) -> Option<Instant> {
        let until = (self.due > now + BURST).then(|| self.due - BURST)?;
        self.paused = Some(now);
        Some(until)
    }

    /// An entry was made.
    pub(super) fn proposed(&mut self, now: Instant) {
        let latest = now + BURST;
        let due = match self.paused.take() {
            Some(last) if now > last + SPACING => now,
            Some(_) => latest,
            None => self.due.clamp(now, latest),
        };
        self.due = due + SPACING;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The entries and the pauses for chunks that come so many microseconds apart. `patient` senders wait for each entry.
    fn play(chunks: u32, apart: u64, patient: bool) -> (u32, u32) {
        let mut now = Instant::now();
        let (mut gathering, mut entries, mut pauses) = (Gathering::new(now), 0, 0);
        for _ in 0..chunks {
            now += Duration::from_micros(apart);
            if let Some(until) = gathering.pause(now) {
                assert!(until <= now + SPACING);
                pauses += 1;
                if !patient {
                    continue;
                }
                // The runtime sleeps for whole milliseconds.
                now += Duration::from_millis(1);
            }
            gathering.proposed(now);
            entries += 1;
        }
        (entries, pauses)
    }

    #[test]
    fn light_traffic_and_bursts_never_wait() {
        assert_eq!(play(5000, 1000, false), (5000, 0));
        assert_eq!(play(32, 1, false), (32, 0));
    }

    #[test]
    fn dense_traffic_shares_entries() {
        let (entries, _) = play(5000, 200, false);
        assert!((1000..1050).contains(&entries), "{entries}");
    }

    #[test]
    fn senders_that_wait_for_answers_are_seldom_held_up() {
        let (_, pauses) = play(5000, 400, true);
        assert!(pauses < 100, "{pauses}");
    }
}
