//! Members take their snapshots one after another, so that the others have idle disks and form a
//! quick majority. All have the same log, so their snapshots become due together.
//!
//! A member waits for those that are writing, and for those with a lower id that wait too. It
//! ignores members that do not answer. Nothing here bears on safety.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// The longest wait: the disk of another member may hang, and erased data must not stay.
const MAX_WAIT: Duration = Duration::from_secs(20);

/// How far a member is with its next snapshot. Other members read this.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    #[default]
    Idle,
    Waiting,
    Writing,
}

impl Phase {
    /// Whether the member `id`, which is in this phase, goes before the member `waiting`.
    pub(super) fn goes_first(self, id: u64, waiting: u64) -> bool {
        self == Self::Writing || (self == Self::Waiting && id < waiting)
    }
}

/// How much a member needs a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Need {
    None,
    Due,
    /// The log must not grow any further.
    Overdue,
}

/// Decides when this member writes its next snapshot.
#[derive(Debug, Default)]
pub(super) struct SnapshotSchedule {
    pub(super) phase: Phase,
    due_since: Option<Instant>,
}

impl SnapshotSchedule {
    /// Moves on. `is_next` says that this member was waiting, and has found nobody before it.
    pub(super) fn advance(&mut self, need: Need, is_next: bool, now: Instant) -> Phase {
        let since = self.due_since.unwrap_or(now);
        self.due_since = (need != Need::None).then_some(since);

        let may_write = is_next || self.phase == Phase::Writing || now - since >= MAX_WAIT;
        self.phase = match need {
            Need::None => Phase::Idle,
            Need::Due if !may_write => Phase::Waiting,
            Need::Due | Need::Overdue => Phase::Writing,
        };
        self.phase
    }
}

#[cfg(test)]
mod tests {
    use super::Phase::{Idle, Waiting, Writing};
    use super::*;
    use crate::consensus::rpc;

    #[test]
    fn a_member_waits_for_its_turn_within_bounds() {
        let mut schedule = SnapshotSchedule::default();
        let start = Instant::now();
        for (second, need, is_next, expected) in [
            (0, Need::Due, false, Waiting),
            (1, Need::Due, true, Writing),
            (2, Need::Due, false, Writing),
            (3, Need::None, true, Idle),
            (30, Need::Due, false, Waiting),
            (49, Need::Due, false, Waiting),
            (50, Need::Due, false, Writing),
            (51, Need::None, false, Idle),
            (52, Need::Overdue, false, Writing),
        ] {
            let now = start + Duration::from_secs(second);
            assert_eq!(
                schedule.advance(need, is_next, now),
                expected,
                "at {second}"
            );
        }
    }

    #[test]
    fn writers_go_first_and_then_the_lower_id() {
        let before = |id| [Idle, Waiting, Writing].map(|it| it.goes_first(id, 5));
        assert_eq!(before(4), [false, true, true]);
        assert_eq!(before(6), [false, false, true]);
        rpc::frozen(&[Idle, Waiting, Writing], &[0, 1, 2]);
    }
}
