//! Decides, second by second, whether a member *sheds* its users: it is not ready, closes its
//! streams and ports, and gives up the floating address. [`judge`] is pure.
//!
//! A late second adds three points, and a good one takes one away. So a disk that works now and
//! then is noticed too. A late member must wait for a number of good seconds. This penalty doubles
//! with each relapse, because the member may be slow only while it has users.

use std::ops::RangeInclusive;
use std::time::Duration;

use xmpp_node_api::status::SlowCause;

/// A second is late if a command waits for this long, plus [`MAJORITY_FACTOR`] times as long as on
/// a majority.
pub(super) const TOLERATED_DELAY: Duration = Duration::from_millis(500);
pub(super) const MAJORITY_FACTOR: u32 = 3;
/// The points of a late second.
const LATE_POINTS: u64 = 3;
/// From these points on, all members must time commands. An election does not reach them.
const SUSPECT_POINTS: u64 = 3 * LATE_POINTS;
/// The late seconds that a member may have in addition to `timing.quorum_grace`, which is counted
/// as at least as many. An election takes fewer.
const EXTRA_SECONDS: u64 = 5;
/// The good seconds after which a member takes users again: at first, and after many relapses.
const PENALTY: RangeInclusive<u64> = 10..=480;
/// After so many seconds with users, being late again is no relapse.
const RELAPSE_WINDOW: u64 = 3600;

/// All that a member has found out about one second.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Observations {
    /// The longest wait of a command on this member.
    pub(super) wait: Duration,
    /// The longest wait of a command on a majority without this member; `None` unless one is known
    /// to be well.
    pub(super) majority: Option<Duration>,
    /// The part of the wait that the distance from the leader explains.
    pub(super) distance: Duration,
    /// Whether the main thread was computing for most of the time.
    pub(super) is_saturated: bool,
    /// Whether the node is in service, or would be if it were quick.
    pub(super) has_streams: bool,
    /// What is much slower than on a majority: its CPU, disk or link.
    pub(super) impairment: Option<SlowCause>,
    /// The longer of a sync and the growth of its round trip.
    pub(super) longest_delay: Duration,
    /// For how long the leader's messages wait behind its entries for this member.
    pub(super) queued_entries: Duration,
    /// Whether the node's links keep stalling, and those of a majority do not.
    pub(super) is_unsteady: bool,
    /// Whether a sync keeps it from serving.
    pub(super) is_sync_blocked: bool,
    /// `timing.quorum_grace`.
    pub(super) grace: Duration,
}

impl Observations {
    /// The wait that counts against this member. `None` while it is out of service anyway, so that
    /// one outage does not delay its return.
    fn own_wait(&self) -> Option<Duration> {
        // A link that flaps is no single outage. Each time it held, the member would take users.
        let is_judged = self.has_streams || self.is_unsteady;
        is_judged.then(|| match self.is_saturated {
            // A saturated member's users would only overload the next member.
            true => Duration::ZERO,
            false => self.wait.saturating_sub(self.distance),
        })
    }

    fn cause(&self) -> SlowCause {
        match self.impairment {
            Some(cause) => cause,
            None if self.is_sync_blocked => SlowCause::Disk,
            // A narrow link can delay the entries without lengthening this node's own round trips.
            None => SlowCause::Link,
        }
    }

    /// Whether commands would be late, if the member had any.
    fn would_be_late(&self) -> bool {
        let has_long_delay = self.impairment.is_some() && self.longest_delay >= TOLERATED_DELAY;
        self.has_streams && (has_long_delay || self.queued_entries >= TOLERATED_DELAY)
    }
}

/// What follows from all seconds so far.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Verdict {
    /// Why the member is late, if it is. The delay itself may be gone by now.
    pub(super) late: Option<SlowCause>,
    /// Whether the node must take no users, because it is late and a majority is well.
    pub(super) sheds: bool,
    /// Whether the next seconds can only be judged if all members time commands.
    pub(super) wants_probes: bool,
    points: u64,
    /// The penalty of the last time that it became late.
    penalty: u64,
    seconds_since_late: u64,
    seconds_without_majority: u64,
    good_seconds: u64,
}

/// The verdict after one more second.
pub(super) fn judge(mut verdict: Verdict, seen: &Observations) -> Verdict {
    verdict.seconds_since_late += 1;
    let own = seen.own_wait();
    match own {
        Some(own) => verdict.count(own, seen),
        // Without contact, the member cannot tell how the others are either.
        None => verdict.sheds = verdict.late.is_some(),
    }

    // A member that has been quick for as long as its points would take to pass asks for no probes.
    let is_suspect = verdict.points >= SUSPECT_POINTS
        && verdict.good_seconds <= threshold(seen.grace) - SUSPECT_POINTS;
    verdict.wants_probes =
        verdict.late.is_some() || (own.is_some() && is_suspect) || seen.would_be_late();
    verdict
}

impl Verdict {
    /// Gives all but the last points to a member that other evidence has shown to be slow.
    pub(super) fn suspect(&mut self, grace: Duration) {
        if self.late.is_none() {
            self.points = self.points.max(threshold(grace) - SUSPECT_POINTS);
            self.good_seconds = 0;
            self.wants_probes = true;
        }
    }

    fn count(&mut self, own: Duration, seen: &Observations) {
        self.seconds_without_majority = match seen.majority {
            Some(_) => 0,
            None => self.seconds_without_majority + 1,
        };
        // Without a majority that is well, this member's users would find nobody to go to.
        self.sheds &= self.seconds_without_majority + 1 < EXTRA_SECONDS;

        let threshold = threshold(seen.grace);
        let is_impaired = seen.impairment.is_some();

        // Only a comparison proves that this member is the cause. If all members are slow, moving
        // users helps nobody.
        let is_worse = seen
            .majority
            .is_some_and(|it| own > TOLERATED_DELAY + MAJORITY_FACTOR * it);
        // A slow leader makes all members late, so only its successor can prove that it is the
        // cause. Until then it collects all but the last points.
        let is_suspect = own > TOLERATED_DELAY && (seen.majority.is_none() || is_impaired);

        // Without proof, the points stop below the threshold. A member that is not impaired gets
        // just enough to make the others time commands.
        let without_proof = match is_impaired {
            true => threshold - SUSPECT_POINTS,
            false => SUSPECT_POINTS,
        };

        self.good_seconds = match is_worse || is_suspect {
            true => 0,
            false => self.good_seconds + 1,
        };

        // Losses come in bursts, so the pauses between them make up for nothing.
        let is_between_bursts = seen.is_unsteady && self.late.is_none();

        if is_worse && seen.is_unsteady {
            // While it was cut off, the member could not compare itself. So the whole wait counts.
            self.points += LATE_POINTS * own.as_secs().clamp(1, EXTRA_SECONDS);
        } else if is_worse || (is_suspect && self.points < without_proof) {
            self.points += LATE_POINTS;
        } else if !is_suspect && !is_between_bursts {
            // Only a good second takes a point away. A suspect one does not, even if it has added
            // none.
            self.points = self.points.saturating_sub(1);
        }

        if self.late.is_some() {
            // Once the member is late, its points are the good seconds that it still needs. The cap
            // keeps a long fault from delaying its return.
            self.points = self.points.min(self.penalty);
            self.late.take_if(|_| self.points == 0);

            // The time within which being late again is a relapse begins when the member is well.
            self.seconds_since_late = 0;
        } else if self.points >= threshold {
            self.become_late(seen.cause());
        }

        // A member that had to take users keeps them for as long as it is quick.
        self.sheds = self.late.is_some() && (self.sheds || is_worse);
    }

    fn become_late(&mut self, cause: SlowCause) {
        let is_relapse = self.seconds_since_late < RELAPSE_WINDOW;
        let doubled = if is_relapse { 2 * self.penalty } else { 0 };
        self.penalty = doubled.clamp(*PENALTY.start(), *PENALTY.end());
        self.points = self.penalty;
        self.late = Some(cause);
    }
}

/// The points at which a member is late.
fn threshold(grace: Duration) -> u64 {
    LATE_POINTS * (grace.as_secs().max(EXTRA_SECONDS) + EXTRA_SECONDS)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict before and after each second. In the patterns, `.` is a good second and `L`
    /// a late one. In `A` all are late, in `I` the member is impaired too, in `?` no majority is
    /// well, and in `-` the member is away. `~` is a good second between stalls, and `U` the end of
    /// a stall of two seconds. Before `S`, the member hands over for its stalls. In `B` it is busy
    /// computing, and in `F` far from the leader. `D` has a hanging sync, and `q` queued entries.
    fn verdicts(grace: u64, patterns: &[(&str, usize)]) -> Vec<Verdict> {
        let (ms, grace) = (Duration::from_millis, Duration::from_secs(grace));
        let seconds: String = patterns.iter().map(|(it, n)| it.repeat(*n)).collect();
        let mut all = vec![Verdict::default()];
        for kind in seconds.chars() {
            let (wait, majority) = match kind {
                '.' | '~' | 'q' => (ms(500), Some(ms(0))),
                'A' | 'I' => (ms(2000), Some(ms(600))),
                '?' | '-' => (ms(2000), None),
                _ => (ms(2000), Some(ms(50))),
            };
            let seen = Observations {
                wait,
                majority,
                distance: ms(if kind == 'F' { 1400 } else { 0 }),
                is_saturated: kind == 'B',
                has_streams: kind != '-',
                impairment: (kind == 'I').then_some(SlowCause::Cpu),
                longest_delay: Duration::ZERO,
                queued_entries: ms(if kind == 'q' { 500 } else { 0 }),
                is_unsteady: matches!(kind, '~' | 'U'),
                is_sync_blocked: kind == 'D',
                grace,
            };

            let mut last = *all.last().expect("the first");
            if kind == 'S' {
                last.suspect(grace);
            }
            all.push(judge(last, &seen));
        }
        all
    }

    /// The seconds at which shedding begins or ends.
    fn changes(grace: u64, patterns: &[(&str, usize)]) -> Vec<usize> {
        let all = verdicts(grace, patterns);
        let changed = (1..all.len()).filter(|at| all[at - 1].sheds != all[*at].sheds);
        changed.collect()
    }

    #[test]
    fn the_cause_is_that_of_the_second_in_which_the_member_became_late() {
        for (patterns, late, wants_probes) in [
            (&[(".", 1)][..], None, false),
            (&[("q", 1)], None, true),
            (&[("L", 3)], None, true),
            (&[("L", 3), ("-", 1)], None, false),
            (&[("L", 9), ("~", 22)], None, false),
            (&[("L", 10), ("D", 5)], Some(SlowCause::Link), true),
            (&[("D", 10), ("L", 5)], Some(SlowCause::Disk), true),
        ] {
            let last = verdicts(5, patterns).pop().expect("the last");
            assert_eq!(
                (last.late, last.wants_probes),
                (late, wants_probes),
                "{patterns:?}"
            );
        }
    }

    #[test]
    fn a_member_sheds_while_it_alone_stays_late() {
        for (grace, patterns, expected) in [
            (5, &[("L", 100), (".", 100)][..], &[10, 110][..]),
            (30, &[("L", 100), (".", 100)], &[35, 110]),
            (0, &[("L", 9), (".", 100)], &[]),
            (5, &[("L.", 100)], &[29]),
            (5, &[("L...", 100)], &[]),
            (5, &[("L~~~", 10), ("~", 9)], &[37, 47]),
            (5, &[("U~~~", 5), ("~", 9)], &[17, 27]),
            (5, &[("S", 1), ("L", 9)], &[3]),
            (5, &[("S", 1), (".", 9), ("L", 4)], &[]),
            (5, &[("A", 100)], &[]),
            (5, &[("B", 100)], &[]),
            (5, &[("F", 100)], &[]),
            (5, &[("I", 100), ("L", 9)], &[103]),
            (5, &[("?", 100), ("L", 6)], &[]),
            (5, &[("L", 7), ("-", 100), (".", 9)], &[]),
            (5, &[("L", 10), ("-", 9), (".", 99)], &[10, 29]),
            (5, &[("L", 10), ("?", 3), ("L", 9)], &[10]),
            (5, &[("L", 10), ("?", 9), ("L", 9)], &[10, 14, 20]),
            (5, &[("L", 10), ("?", 9), (".", 9)], &[10, 14]),
        ] {
            assert_eq!(changes(grace, patterns), expected, "{patterns:?}");
        }
    }

    #[test]
    fn a_relapse_doubles_the_penalty() {
        for (between, penalty) in [(100, 20), (4000, 10)] {
            let found = changes(5, &[("L", 10), (".", between), ("L", 10), (".", 100)]);
            assert_eq!(found, [10, 20, between + 20, between + 20 + penalty]);
        }

        let relapse = "L".repeat(10) + &".".repeat(590);
        let found = changes(5, &[(&relapse, 8)]);
        let penalties: Vec<_> = found.chunks(2).map(|it| it[1] - it[0]).collect();
        assert_eq!(penalties, [10, 20, 40, 80, 160, 320, 480, 480]);
    }
}
