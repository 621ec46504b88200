//! Whether a command of this node would be applied soon, and why not.
//!
//! Contact with a leader does not show that: commands take another link than heartbeats, and need
//! disks. So the node also looks at its link to the leader, at its own commands, and at entries
//! that stay uncommitted, by which a node without traffic learns what the others suffer. At rest,
//! its own disk shows a hang by the sync of [`super::disk`].
//!
//! These rules find a node that stands still. [`super::latency`] finds one that is only late.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use xmpp_node_api::status::reason;

use super::membership_check::WaitReason;
use super::{Consensus, Times};
use crate::pauses::MAX_SAMPLE_GAP;

/// For how long a condition has held, at each sample without a break.
#[derive(Debug, Default)]
pub(super) struct ConditionTimer {
    /// The last sample, and how long the condition had held then.
    seen: Option<(Instant, Duration)>,
}

impl ConditionTimer {
    /// Records a sample. Samples must come several times a second: a process that was paused has
    /// not seen what happened meanwhile.
    pub(super) fn observe(&mut self, holds: bool, now: Instant) -> Duration {
        let since = |(at, held): (Instant, Duration)| held + (now - at).min(MAX_SAMPLE_GAP);
        self.seen = holds.then(|| (now, self.seen.map_or(Duration::ZERO, since)));
        self.held()
    }

    fn held(&self) -> Duration {
        self.seen.map_or(Duration::ZERO, |(_, held)| held)
    }
}

/// Whether a node gets commands applied.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ServiceState {
    /// The node gets commands applied.
    #[default]
    Serving,
    /// The node has an obstacle, but keeps its streams.
    Stalled,
    /// The node's obstacle has outlasted the grace.
    OutOfService,
}

/// What the node has seen of its progress.
#[derive(Debug, Default)]
pub(super) struct Progress {
    watched: Mutex<Watched>,
}

#[derive(Debug, Default)]
struct Watched {
    last: Sample,
    unlinked: ConditionTimer,
    unreached: ConditionTimer,
    commands: ConditionTimer,
    entries: ConditionTimer,
    /// Any obstacle.
    stalled: ConditionTimer,
    state: ServiceState,
}

/// The node at one moment.
#[derive(Debug, Clone, Copy, Default)]
struct Sample {
    /// The node follows a leader to which it has no link.
    unlinked: bool,
    /// The node follows a leader that has no link to it. At rest, read indexes alone would keep up
    /// its contact.
    unreached: bool,
    /// The node's last request that was applied, if further ones wait.
    request: Option<u64>,
    /// The last entry that was applied, if its log has further ones.
    index: Option<u64>,
}

impl Watched {
    fn observe(&mut self, sample: Sample, now: Instant) {
        let last = std::mem::replace(&mut self.last, sample);
        let stands = |before, after: Option<u64>| after.is_some() && before == after;
        self.unlinked.observe(sample.unlinked, now);
        self.unreached.observe(sample.unreached, now);
        self.commands
            .observe(stands(last.request, sample.request), now);
        self.entries.observe(stands(last.index, sample.index), now);
    }

    fn obstacle(&self, times: &Times) -> Option<&'static str> {
        if self.unlinked.held() >= times.silence {
            Some(reason::NO_LINK)
        } else if self.unreached.held() >= times.silence {
            Some(reason::NOT_REACHED)
        } else if self.entries.held() >= times.stall {
            Some(reason::NO_COMMIT)
        } else if self.commands.held() >= times.stall {
            Some(reason::NO_PROGRESS)
        } else {
            None
        }
    }
}

impl Consensus {
    /// Looks at the progress of this node, as it must do several times a second. `due` is when this
    /// sample should have come.
    pub fn observe_progress(&self, due: Instant) -> ServiceState {
        let applied = *self.applied.index().borrow();
        let leader = self.leader().filter(|leader| *leader != self.local.id);
        let behind = self.log.last_log_id().is_some_and(|it| it.index > applied);
        let sample = Sample {
            unlinked: leader.is_some_and(|leader| !self.peers.connected(leader)),
            unreached: leader.is_some_and(|leader| !self.peers.dials(leader)),
            request: (self.proposals.waiting().0 > 0).then(|| self.applied.last_request()),
            index: behind.then_some(applied),
        };
        let now = Instant::now();
        let watched = &self.progress.watched;
        watched.lock().observe(sample, now);

        let is_stalled = self.obstacle_to_commands().is_some();
        let mut watched = watched.lock();
        let stalled = watched.stalled.observe(is_stalled, now);
        let state = match watched.state {
            _ if !is_stalled => ServiceState::Serving,
            // The grace grows with the round trip, which must not bring the users back.
            ServiceState::OutOfService => ServiceState::OutOfService,
            _ if stalled >= self.times().grace => ServiceState::OutOfService,
            ServiceState::Serving | ServiceState::Stalled => ServiceState::Stalled,
        };
        watched.state = state;
        drop(watched);

        self.observe_latency(due, state, stalled);
        state
    }

    /// The age of a sync that keeps this node from serving.
    pub(super) fn blocking_sync(&self) -> Option<Duration> {
        let syncing = self
            .log
            .syncing_for()
            .filter(|it| *it >= self.times().stall)?;
        // Only a leader with followers can do without its own disk.
        let is_spared = self.leads_in(self.term()) && self.voters().len() > 2;
        (!is_spared).then_some(syncing)
    }

    /// Why a command of this node would not be applied soon, if it would not.
    pub fn obstacle_to_commands(&self) -> Option<&'static str> {
        let times = self.times();
        let syncing = self.log.syncing_for().unwrap_or_default();
        if self.blocking_sync().is_some() {
            return Some(reason::DISK_HANGS);
        }
        // Until the others have confirmed it, it proposes nothing, and they may not know its
        // address.
        let obstacle = if self.contact.is_open() && self.is_confirmed_member() {
            let watched = self.progress.watched.lock();
            watched.obstacle(&times)?
        } else {
            match self.awaited() {
                Some(WaitReason::SilentMembers) => reason::AWAITS_MEMBERS,
                Some(WaitReason::Upgrade(_)) => reason::TOO_OLD,
                None => reason::NO_CONTACT,
            }
        };
        let hangs = syncing >= times.silence;
        Some(if hangs { reason::DISK_HANGS } else { obstacle })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::Timing;

    /// The obstacle after samples that are 100 ms apart, for so many milliseconds.
    fn after(milliseconds: u64, sample: impl Fn(u64) -> Sample) -> Option<&'static str> {
        let mut watched = Watched::default();
        let start = Instant::now();
        for at in (0..=milliseconds).step_by(100) {
            watched.observe(sample(at), start + Duration::from_millis(at));
        }
        watched.obstacle(&Timing::usual().at(Duration::ZERO))
    }

    #[test]
    fn only_what_waits_without_any_progress_is_an_obstacle() {
        let sample = |unlinked, request, index| Sample {
            unlinked,
            unreached: false,
            request,
            index,
        };
        assert_eq!(after(9000, |_| Sample::default()), None);
        assert_eq!(after(9000, |at| sample(false, Some(at), Some(at))), None);
        assert_eq!(after(200, |_| sample(true, None, None)), None);
        assert_eq!(
            after(300, |_| sample(true, None, None)),
            Some(reason::NO_LINK)
        );
        let unreached = |_| Sample {
            unreached: true,
            ..Sample::default()
        };
        assert_eq!(after(300, unreached), Some(reason::NOT_REACHED));
        let ignored = |at| sample(false, Some(7), Some(at));
        assert_eq!(after(1000, ignored), None);
        assert_eq!(after(1300, ignored), Some(reason::NO_PROGRESS));
        let uncommitted = |_| sample(false, None, Some(7));
        assert_eq!(after(1300, uncommitted), Some(reason::NO_COMMIT));
    }

    #[test]
    fn a_pause_of_the_process_hardly_counts() {
        let mut timer = ConditionTimer::default();
        let start = Instant::now();
        timer.observe(true, start);
        let later = start + Duration::from_secs(60);
        assert_eq!(timer.observe(true, later), MAX_SAMPLE_GAP);
        assert_eq!(timer.observe(false, later), Duration::ZERO);
    }
}
