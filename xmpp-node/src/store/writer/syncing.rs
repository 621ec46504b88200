//! Decides when the writer syncs. Pure.
//!
//! Each sync needs a transaction, which writes whole pages, and causes a log entry that trims the
//! journal. Records are safe in the journal meanwhile, so they gather for as long as more arrive.
//!
//! But the log's syncs wait while the disk writes those of the store. So a transaction of
//! [`MIN_BATCH_RECORDS`] records is synced at once, and no sync finds megabytes to write.

use std::time::Duration;

use tokio::time::Instant;

use super::{HURRIED_INTERVAL, MIN_BATCH_RECORDS};

/// See the module documentation.
pub(super) struct Syncing {
    /// The cursor that is synced.
    pub(super) cursor: u64,
    /// When that sync began.
    pub(super) at: Instant,
    /// The end of the journal, and when it was first seen.
    end: (u64, Instant),
}

impl Syncing {
    pub(super) const fn new(cursor: u64, now: Instant) -> Self {
        Self {
            cursor,
            at: now,
            end: (cursor, now),
        }
    }

    /// Notes the end of the journal, and returns whether to sync now.
    pub(super) fn is_due(&mut self, end: u64, is_journal_filling: bool, now: Instant) -> bool {
        if end != self.end.0 {
            self.end = (end, now);
        }

        let is_large = end >= self.cursor + MIN_BATCH_RECORDS;
        let interval = if is_journal_filling || is_large {
            HURRIED_INTERVAL / 2
        } else if now >= self.end.1 + QUIET_PERIOD {
            SHORT_INTERVAL
        } else {
            LONG_INTERVAL
        };
        now >= self.at + interval
    }
}

// Each is a little less than a multiple of the period, so that a late tick does not add one.
const QUIET_PERIOD: Duration = Duration::from_millis(650);
const SHORT_INTERVAL: Duration = Duration::from_millis(900);
const LONG_INTERVAL: Duration = Duration::from_millis(4900);

#[cfg(test)]
mod tests {
    use super::super::GATHER_INTERVAL;
    use super::*;

    #[test]
    fn records_gather_until_they_pause_are_many_or_fill_the_journal_and_at_most_five_seconds() {
        for (busy_ticks, per_tick, is_filling, expected) in [
            (1, 1, false, 4),
            (8, 1, false, 11),
            (99, 1, false, 20),
            (99, 200, false, 3),
            (99, 1, true, 1),
        ] {
            let start = Instant::now();
            let mut syncing = Syncing::new(0, start);
            let due = (1..99_u32).find(|&tick| {
                let end = per_tick * u64::from(tick.min(busy_ticks));
                syncing.is_due(end, is_filling, start + GATHER_INTERVAL * tick)
            });
            assert_eq!(due, Some(expected));
        }
    }
}
