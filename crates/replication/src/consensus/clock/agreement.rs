//! Derives the cluster's time from the clocks of the voters.
//!
//! | Clocks | Time |
//! |---|---|
//! | a majority is within [`MAX_SKEW_MS`] of the median | the own clock if it is too, else the median |
//! | no majority | the last agreed time, advanced by the monotonic clock |
//! | no majority since this process began | the earliest clock that is not behind the confirmed time |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;
use xmpp_core::modules::clock::{Jump, Reading};

/// What a node has learnt of the clocks. All times are milliseconds since 1970.
#[derive(Debug, Clone, Default)]
pub(in crate::consensus) struct Clocks {
    /// The members that have answered the last question.
    told: BTreeMap<u64, Sample>,
    agreed: Option<Sample>,
    jump: Option<Jump>,
    /// When the first entry began to wait for a time.
    waiting_since: Option<Instant>,
    /// Since when this node or the leader has seen the clocks disagree.
    disputed_since: Option<Instant>,
}

/// What a node knows at one moment without asking.
pub(super) struct View {
    pub(super) id: u64,
    pub(super) voters: BTreeSet<u64>,
    /// The confirmed time of the replicated state, or else that of its last row.
    pub(super) confirmed: u64,
    /// The time by its own clock.
    pub(super) own: u64,
    pub(super) now: Instant,
}

/// A time, and when it was read.
#[derive(Debug, Clone, Copy)]
struct Sample(u64, Instant);

impl Sample {
    fn at(self, now: Instant) -> u64 {
        self.0.saturating_add((now - self.1).as_millis() as u64)
    }
}

impl Clocks {
    /// Notes the answer of a member.
    pub(in crate::consensus) fn note(&mut self, id: u64, time: u64, now: Instant) {
        self.told.insert(id, Sample(time, now));
    }

    /// Forgets a member that has not answered.
    pub(in crate::consensus) fn forget(&mut self, id: u64) {
        self.told.remove(&id);
    }

    /// Forgets all but these members.
    pub(in crate::consensus) fn retain(&mut self, members: &[u64]) {
        self.told.retain(|id, _| members.contains(id));
    }

    /// The jump of the agreed time that this process has seen, until its hold ends.
    pub(super) const fn jump(&self) -> Option<Jump> {
        self.jump
    }

    /// What the clock of a member shows, if that is known.
    pub(super) fn of(&self, id: u64, view: &View) -> Option<u64> {
        match id == view.id {
            true => Some(view.own),
            false => self.told.get(&id).map(|it| it.at(view.now)),
        }
    }

    pub(super) fn read(&mut self, view: &View) -> Reading {
        let (times, majority) = self.votes(view);
        let median = times.get(times.len().saturating_sub(1) / 2).copied();
        let supporters = |time: u64| times.iter().filter(|it| is_close(**it, time)).count();
        let previous = self.agreed.map(|it| it.at(view.now));

        let Some(median) = median.filter(|it| supporters(*it) >= majority) else {
            let earliest = view.confirmed.saturating_sub(MAX_SKEW_MS);
            let plausible = times.iter().copied().find(|it| *it >= earliest);
            return Reading {
                time: previous.or(plausible).unwrap_or(view.own),
                is_agreed: false,
            };
        };

        let time = if is_close(view.own, median) {
            view.own
        } else {
            median
        };
        let jump = previous.and_then(|it| Jump::between(it, time));
        self.jump = jump.or(self.jump).filter(|it| time < it.held_until());
        self.agreed = Some(Sample(time, view.now));
        Reading {
            time,
            is_agreed: true,
        }
    }

    /// The time for an entry. The first entries wait up to [`AGREEMENT_TIMEOUT`] for other clocks.
    pub(super) fn stamp(&mut self, view: &View) -> Option<u64> {
        let waits = self.lacks_time(view)
            && view.now - *self.waiting_since.get_or_insert(view.now) < AGREEMENT_TIMEOUT;
        (!waits).then(|| self.read(view).time)
    }

    /// Whether no time was agreed yet, and fewer than a majority of the clocks are known.
    pub(super) fn lacks_time(&self, view: &View) -> bool {
        self.agreed.is_none() && !self.hears_majority(view)
    }

    /// Whether a minority of wrong clocks could have put this reading ahead of the right time.
    pub(super) fn may_be_ahead(&self, time: u64, view: &View) -> bool {
        let (times, majority) = self.votes(view);
        let later = times
            .iter()
            .filter(|it| **it >= time.saturating_sub(MAX_SKEW_MS));
        self.agreed.is_none() && later.count() < majority
    }

    /// Whether the time has been disputed for [`SETTLING_TIME`], by this node's reading or the
    /// leader's. Hearing too few clocks is no dispute, but an outage, which has its own warnings.
    pub(super) fn dispute_lasts(&mut self, own: Reading, by_leader: bool, view: &View) -> bool {
        let is_disputed = by_leader || !own.is_agreed && self.hears_majority(view);

        let since = &mut self.disputed_since;
        *since = is_disputed.then_some(since.unwrap_or(view.now));
        since.is_some_and(|it| view.now - it >= SETTLING_TIME)
    }

    fn hears_majority(&self, view: &View) -> bool {
        let (times, majority) = self.votes(view);
        times.len() >= majority
    }

    /// The known times of the voters in ascending order, and how many make a majority.
    fn votes(&self, view: &View) -> (Vec<u64>, usize) {
        let mut times = Vec::from_iter(view.voters.iter().filter_map(|id| self.of(*id, view)));
        times.sort_unstable();
        (times, view.voters.len() / 2 + 1)
    }
}

/// Whether two clocks count as showing the same time.
pub(super) const fn is_close(one: u64, other: u64) -> bool {
    one.abs_diff(other) <= MAX_SKEW_MS
}

/// The largest difference between clocks that agree, in milliseconds.
const MAX_SKEW_MS: u64 = 60_000;
/// After this time, serving matters more than the stamps, which erase nothing without a majority.
const AGREEMENT_TIMEOUT: Duration = Duration::from_secs(2);
/// After a start, an outage or a change of members, the majority is missing for less than this.
const SETTLING_TIME: Duration = Duration::from_secs(3);

#[cfg(test)]
mod tests {
    use super::*;

    const RIGHT: u64 = 1_000_000_000;
    const AHEAD: u64 = 9_000_000_000;
    const BEHIND: u64 = 5;

    /// A node with the first of these clocks, among so many voters.
    fn node(voters: u64, times: &[u64]) -> (Clocks, View) {
        let view = View {
            id: 0,
            voters: (0..voters).collect(),
            confirmed: RIGHT,
            own: times[0],
            now: Instant::now(),
        };

        let mut clocks = Clocks::default();
        for (id, time) in (1..).zip(&times[1..]) {
            clocks.note(id, *time, view.now);
        }
        (clocks, view)
    }

    #[test]
    fn only_a_majority_of_the_voters_agrees_on_a_time() {
        for (voters, times, time, is_agreed) in [
            (1, &[AHEAD][..], AHEAD, true),
            (1, &[RIGHT, AHEAD, AHEAD], RIGHT, true),
            (2, &[AHEAD, RIGHT], RIGHT, false),
            (2, &[BEHIND, RIGHT], RIGHT, false),
            (3, &[AHEAD], AHEAD, false),
            (3, &[RIGHT + 900, RIGHT], RIGHT + 900, true),
            (3, &[AHEAD, RIGHT, RIGHT + 1], RIGHT + 1, true),
            (3, &[BEHIND, RIGHT, RIGHT + 1], RIGHT, true),
            (3, &[RIGHT, AHEAD, RIGHT + 1], RIGHT, true),
            (3, &[AHEAD, BEHIND, RIGHT], RIGHT, false),
            (5, &[AHEAD, AHEAD, RIGHT], RIGHT, false),
            (5, &[BEHIND, RIGHT, RIGHT, RIGHT], RIGHT, true),
        ] {
            let (mut clocks, view) = node(voters, times);
            assert_eq!(
                clocks.read(&view),
                Reading { time, is_agreed },
                "{times:?} of {voters}"
            );
        }
    }

    #[test]
    fn the_agreed_time_goes_on_without_the_others() {
        let (mut clocks, mut view) = node(3, &[AHEAD, RIGHT, RIGHT]);
        clocks.read(&view);

        clocks.retain(&[]);
        view.now += Duration::from_secs(3);
        assert_eq!(clocks.stamp(&view), Some(RIGHT + 3000));
        assert!(!clocks.read(&view).is_agreed);
    }

    #[test]
    fn the_first_entry_waits_for_another_clock_but_not_for_ever() {
        let (mut clocks, mut view) = node(3, &[AHEAD]);
        assert_eq!(clocks.stamp(&view), None);
        assert!(clocks.may_be_ahead(AHEAD, &view));

        clocks.note(1, RIGHT, view.now);
        assert_eq!(clocks.stamp(&view), Some(RIGHT));
        assert!(!clocks.may_be_ahead(RIGHT, &view));

        clocks.forget(1);
        view.now += AGREEMENT_TIMEOUT;
        assert_eq!(clocks.stamp(&view), Some(AHEAD));
    }

    #[test]
    fn an_outage_does_not_count_towards_a_dispute() {
        for (other, by_leader, expected) in [
            (None, false, false),
            (None, true, true),
            (Some(RIGHT), false, false),
            (Some(AHEAD), false, true),
        ] {
            let (mut clocks, mut view) = node(3, &[RIGHT]);
            let mut check_twice = |other: Option<u64>, by_leader| {
                [(); 2].map(|()| {
                    view.now += SETTLING_TIME;
                    if let Some(other) = other {
                        clocks.note(1, other, view.now);
                    }

                    let reading = clocks.read(&view);
                    clocks.dispute_lasts(reading, by_leader, &view)
                })
            };

            assert_eq!(check_twice(None, false), [false, false], "in the outage");
            assert_eq!(
                check_twice(other, by_leader),
                [false, expected],
                "{other:?}"
            );
        }
    }
}
