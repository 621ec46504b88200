//! What the check remembers across restarts, and when its next pass is due.
//!
//! It is saved as JSON beside the database, so it also outlasts a rebuild. If it is missing or
//! unreadable, a new pass begins.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use xmpp_node_api::status::{StoreCheck, StorePass};
use xmpp_node_api::time::Timestamp;
use xmpp_store::IndexCheck;

/// See the module documentation.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::store) struct Progress {
    passes: u64,
    last: Option<StorePass>,
    pub(in crate::store) pass: Option<Pass>,
    /// The result so far. Repairs between two passes count towards the second.
    pub(in crate::store) tally: StorePass,
    /// Whether the store was filled with records that it has yet to verify.
    pub(in crate::store) has_unverified_copy: bool,
    /// The damage that was known when this was saved.
    pub(super) damage: Option<String>,
    pub(super) bad_rows: Vec<u64>,
}

/// The position of a running pass.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(in crate::store) struct Pass {
    pub(super) is_requested: bool,
    /// The last record that was compared.
    pub(in crate::store) after: u64,
    /// The cursor when the pass began.
    pub(super) end: u64,
    pub(super) indexes: IndexCheck,
}

impl Progress {
    pub(super) fn due_in(&self, now: Timestamp, is_alone: bool) -> Duration {
        // A time in the future is from a wrong clock.
        let Some(last) = self.last.filter(|it| it.started.max(it.ended) <= now) else {
            return Duration::ZERO;
        };

        let mut due = last.started.unix_ms() + PASS_INTERVAL;
        if last.uncompared > 0 && !is_alone {
            due = due.min(last.ended.unix_ms() + HOUR);
        }
        Duration::from_millis(due.saturating_sub(now.unix_ms()))
    }

    pub(in crate::store) fn begin(&mut self, now: Timestamp, end: u64, is_requested: bool) {
        self.pass = Some(Pass {
            is_requested,
            end,
            ..Pass::default()
        });
        self.tally = StorePass {
            started: now,
            repaired: self.tally.repaired,
            rebuilds: self.tally.rebuilds,
            ..StorePass::default()
        };
    }

    pub(super) fn end(&mut self, now: Timestamp, damaged: u64) -> StorePass {
        let mut result = std::mem::take(&mut self.tally);
        result.ended = now;
        result.damaged += damaged;

        self.pass = None;
        self.passes += 1;
        self.last = Some(result);
        result
    }

    pub(super) fn status(&self, now: Timestamp) -> StoreCheck {
        let half = |done: u64, all: u64| (done.saturating_mul(50) / all.max(1)).min(49) as u8;
        let percent =
            |it: &Pass| half(it.after, it.end) + half(it.indexes.entries, self.tally.records);
        let started = self.pass.as_ref().map(|_| self.tally.started);
        let since = self.last.map(|it| it.ended).or(started);

        StoreCheck {
            running: self.pass.as_ref().map(percent),
            checked: self.tally.records,
            passes: self.passes,
            last: self.last,
            overdue: since.is_some_and(|it| it.unix_ms() + 3 * PASS_INTERVAL < now.unix_ms()),
        }
    }
}

const HOUR: u64 = 3_600_000;
/// The time from the start of one pass to that of the next.
const PASS_INTERVAL: u64 = 24 * HOUR;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pass_is_due_daily_and_sooner_if_the_last_one_is_in_doubt() {
        let at = |hour| Timestamp::from_unix_ms(hour * HOUR);
        for (uncompared, is_alone, now, hours, overdue) in [
            (0, false, 12, 22, false),
            (5, true, 12, 22, false),
            (5, false, 12, 1, false),
            (0, false, 3, 0, false),
            (0, false, 40, 0, false),
            (0, false, 90, 0, true),
        ] {
            let mut progress = Progress::default();
            progress.begin(at(10), 5, false);
            progress.tally.uncompared = uncompared;
            progress.end(at(12), 0);

            assert_eq!(progress.due_in(at(now), is_alone).as_secs(), hours * 3600);
            assert_eq!(progress.status(at(now)).overdue, overdue);
        }
    }
}
