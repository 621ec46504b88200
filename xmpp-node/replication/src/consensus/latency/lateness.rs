//! Decides, second by second, whether a member *sheds* its users: it is not ready, closes its
//! streams, and gives up the floating address.
//!
//! A late second adds three points, and a good one takes one away. So a disk that works now and
//! then is noticed too. A late member has a debt of [`FIRST_ABSENCE`] good seconds, and twice as
//! many after each relapse, because it may be slow only while it has users.

use std::time::Duration;

/// A second is late if a command waits for this long, plus [`FACTOR`] times as long as on a
/// majority.
pub(super) const TOLERATED: Duration = Duration::from_millis(500);
const FACTOR: u32 = 3;
/// The points of a late second.
const LATE: u64 = 3;
/// From these points on, all members must time commands. An election does not reach them.
const SUSPECT: u64 = 3 * LATE;
/// The late seconds that a member may have in addition to `timing.quorum_grace`, which is counted
/// as at least as many.
const PATIENCE: u64 = 5;
/// The good seconds after which a member takes users again.
const FIRST_ABSENCE: u64 = 10;
const LONGEST_ABSENCE: u64 = 480;
/// After so many seconds with users, being late again is no relapse.
const PROBATION: u64 = 3600;
/// A late member takes users if no majority was well for so many seconds. An election takes fewer.
const WITHOUT_MAJORITY: u64 = 4;
/// After so many good seconds in a row, a member that still has points asks for no more probes.
const QUIET: u64 = 22;

/// The longest waits of one second.
#[derive(Debug, Clone, Copy)]
pub(super) struct Second {
    /// On this member, apart from its distance. `None` while it is out of service anyway, so that
    /// one outage does not delay its return.
    pub(super) own: Option<Duration>,
    /// On a majority without this member; `None` unless one is known to be well.
    pub(super) majority: Option<Duration>,
    /// Whether its disk, link or CPU is much slower than that of a majority.
    pub(super) is_impaired: bool,
    /// Whether its links keep stalling, and those of a majority do not.
    pub(super) is_unsteady: bool,
}

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Lateness {
    points: u64,
    is_late: bool,
    sheds: bool,
    is_serving: bool,
    /// The debt of the last verdict.
    absence: u64,
    seconds_since_late: u64,
    seconds_without_majority: u64,
    good_seconds: u64,
}

impl Lateness {
    pub(super) fn add(&mut self, second: Second, grace: Duration) {
        let Second {
            own,
            majority,
            is_impaired,
            is_unsteady,
        } = second;
        self.is_serving = own.is_some();
        self.seconds_since_late += 1;
        // Without contact, the member cannot tell how the others are either.
        let Some(own) = own else {
            self.sheds = self.is_late;
            return;
        };

        self.seconds_without_majority = match majority {
            Some(_) => 0,
            None => self.seconds_without_majority + 1,
        };
        self.sheds &= self.seconds_without_majority < WITHOUT_MAJORITY;

        let verdict = verdict(grace);
        let is_worse = majority.is_some_and(|it| own > TOLERATED + FACTOR * it);
        // A slow leader makes all members late, so only its successor can prove that it is the
        // cause. Until then it collects all but the last points.
        let is_suspect = own > TOLERATED && (majority.is_none() || is_impaired);
        let without_proof = if is_impaired {
            verdict - SUSPECT
        } else {
            SUSPECT
        };

        self.good_seconds = match is_worse || is_suspect {
            true => 0,
            false => self.good_seconds + 1,
        };

        // Losses come in bursts, so the pauses between them make up for nothing.
        let is_between_bursts = is_unsteady && !self.is_late;

        if is_worse && is_unsteady {
            // While it was cut off, the member could not compare itself. So the whole wait counts.
            self.points += LATE * own.as_secs().clamp(1, PATIENCE);
        } else if is_worse || (is_suspect && self.points < without_proof) {
            self.points += LATE;
        } else if !is_suspect && !is_between_bursts {
            self.points = self.points.saturating_sub(1);
        }

        if self.is_late {
            self.points = self.points.min(self.absence);
            self.is_late = self.points > 0;
            self.seconds_since_late = 0;
        } else if self.points >= verdict {
            self.become_late();
        }

        // A member that had to take users keeps them for as long as it is quick.
        self.sheds = self.is_late && (self.sheds || is_worse);
    }

    /// Gives all but the last points to a member that other evidence has shown to be slow.
    pub(super) fn suspect(&mut self, grace: Duration) {
        if !self.is_late {
            self.points = self.points.max(verdict(grace) - SUSPECT);
            self.good_seconds = 0;
        }
    }

    fn become_late(&mut self) {
        let is_relapse = self.seconds_since_late < PROBATION;
        self.absence = match is_relapse {
            true => (2 * self.absence).clamp(FIRST_ABSENCE, LONGEST_ABSENCE),
            false => FIRST_ABSENCE,
        };
        self.points = self.absence;
        self.is_late = true;
    }

    /// Whether the next seconds can only be judged if all members time commands.
    pub(super) const fn needs_comparison(&self) -> bool {
        let is_suspect = self.points >= SUSPECT && self.good_seconds < QUIET;
        self.is_late || (self.is_serving && is_suspect)
    }

    pub(super) const fn is_late(&self) -> bool {
        self.is_late
    }

    pub(super) const fn sheds(&self) -> bool {
        self.sheds
    }
}

/// The points at which a member is late.
fn verdict(grace: Duration) -> u64 {
    LATE * (grace.as_secs().max(PATIENCE) + PATIENCE)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which shedding begins or ends. In the patterns, `.` is a good second and `L`
    /// a late one. In `A` all are late, in `I` the member is impaired too, in `?` no majority is
    /// well, and in `-` the member is away. `~` is a good second between stalls, and `U` the end of
    /// a stall of two seconds. Before `S`, the member hands over for its stalls.
    fn changes(grace: u64, patterns: &[(&str, usize)]) -> Vec<usize> {
        let ms = |it| Some(Duration::from_millis(it));
        let seconds: String = patterns.iter().map(|(it, n)| it.repeat(*n)).collect();
        let mut lateness = Lateness::default();
        let mut changes = Vec::new();
        for (number, kind) in (1..).zip(seconds.chars()) {
            let (own, majority) = match kind {
                '.' | '~' => (ms(500), ms(0)),
                'L' | 'U' | 'S' => (ms(2000), ms(50)),
                'A' | 'I' => (ms(2000), ms(600)),
                '?' => (ms(2000), None),
                _ => (None, None),
            };
            if kind == 'S' {
                lateness.suspect(Duration::from_secs(grace));
            }
            let before = lateness.sheds();
            lateness.add(
                Second {
                    own,
                    majority,
                    is_impaired: kind == 'I',
                    is_unsteady: matches!(kind, '~' | 'U'),
                },
                Duration::from_secs(grace),
            );
            changes.extend((before != lateness.sheds()).then_some(number));
        }
        changes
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
    fn a_relapse_doubles_the_absence() {
        for (between, absence) in [(100, 20), (4000, 10)] {
            let found = changes(5, &[("L", 10), (".", between), ("L", 10), (".", 100)]);
            assert_eq!(found, [10, 20, between + 20, between + 20 + absence]);
        }

        let relapse = "L".repeat(10) + &".".repeat(590);
        let found = changes(5, &[(&relapse, 8)]);
        let absences: Vec<_> = found.chunks(2).map(|it| it[1] - it[0]).collect();
        assert_eq!(absences, [10, 20, 40, 80, 160, 320, 480, 480]);
    }
}
