//! Compares how soon members reach a majority, which each stanza waits for if they lead.

use std::fmt;

use serde::{Deserialize, Serialize};
use xmpp_node_api::status::Latency;

/// A member is much closer if the other needs this multiple of its time, plus a margin.
const DISTANCE_FACTOR: u64 = 3;
/// The margin of a round trip, in milliseconds. Zones of one region differ by less.
const NETWORK_MARGIN_MS: u64 = 30;
/// The margin of the wait for the CPU, which varies more.
const CPU_MARGIN_MS: u64 = 75;
/// An accepted distance is forgotten when the leader was much closer, or steady, for so many
/// seconds.
const FORGET_AFTER_SECONDS: u32 = 30;

/// The delays of a member, in milliseconds.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Distance {
    round_trip: u32,
    cpu_wait: u32,
    /// Whether the member's links stall much more than those of a majority.
    pub(super) is_unsteady: bool,
}

impl Distance {
    /// `None` if the member reaches no majority.
    pub(super) fn of(latency: &Latency, is_unsteady: bool) -> Option<Self> {
        Some(Self {
            round_trip: latency.round_trip_ms?,
            cpu_wait: latency.cpu_wait_ms,
            is_unsteady,
        })
    }

    /// Whether the other member would be a much quicker leader.
    pub(super) fn far_exceeds(self, other: Self) -> bool {
        // An unsteady leader loses its followers now and then, however close they are.
        if self.is_unsteady != other.is_unsteady {
            return self.is_unsteady;
        }

        // A busy thread delays both the start and the end of a round trip.
        let network = u64::from(self.round_trip).saturating_sub(2 * u64::from(self.cpu_wait));
        let limit = DISTANCE_FACTOR * other.total();
        network >= limit + NETWORK_MARGIN_MS || u64::from(self.cpu_wait) >= limit + CPU_MARGIN_MS
    }

    fn total(self) -> u64 {
        u64::from(self.round_trip) + u64::from(self.cpu_wait)
    }
}

impl fmt::Display for Distance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_unsteady {
            return write!(f, "the links of this one keep stalling");
        }
        write!(
            f,
            "this one needs {} ms, and waits {} ms for the CPU",
            self.round_trip, self.cpu_wait
        )
    }
}

/// A distance for which a leader does not hand over.
#[derive(Debug)]
pub(super) struct Accepted {
    milliseconds: u64,
    is_unsteady: bool,
    seconds_closer: u32,
    seconds_steady: u32,
}

impl Accepted {
    pub(super) fn new(distance: Distance) -> Self {
        Self {
            milliseconds: distance.total(),
            is_unsteady: distance.is_unsteady,
            seconds_closer: 0,
            seconds_steady: 0,
        }
    }

    /// Takes the distance of one second, and returns whether it is about the accepted one at most.
    pub(super) fn covers(&mut self, present: Distance) -> bool {
        self.seconds_closer = match present.total() * DISTANCE_FACTOR < self.milliseconds {
            true => self.seconds_closer + 1,
            false => 0,
        };
        if self.seconds_closer >= FORGET_AFTER_SECONDS {
            self.milliseconds = 0;
        }

        self.seconds_steady = match present.is_unsteady {
            true => 0,
            false => self.seconds_steady + 1,
        };
        self.is_unsteady &= self.seconds_steady < FORGET_AFTER_SECONDS;

        present.total() < self.milliseconds * 3 / 2 + NETWORK_MARGIN_MS
            && (self.is_unsteady || !present.is_unsteady)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn distance((round_trip, cpu_wait): (u32, u32)) -> Distance {
        Distance {
            round_trip,
            cpu_wait,
            is_unsteady: false,
        }
    }

    #[test]
    fn an_unsteady_member_is_further_than_any_steady_one_unless_it_was_accepted_as_such() {
        let far = distance((300, 0));
        let unsteady = Distance {
            is_unsteady: true,
            ..distance((1, 0))
        };
        assert!(unsteady.far_exceeds(far) && !far.far_exceeds(unsteady));

        assert!(!Accepted::new(far).covers(unsteady));
        let mut accepted = Accepted::new(unsteady);
        assert!((0..100).all(|_| accepted.covers(unsteady)));
        assert!((0..FORGET_AFTER_SECONDS).all(|_| accepted.covers(distance((1, 0)))));
        assert!(!accepted.covers(unsteady));
    }

    #[test]
    fn only_a_large_difference_that_load_does_not_explain_counts() {
        for (leader, other, expected) in [
            ((70, 1), (1, 1), true),
            ((25, 0), (0, 0), false),
            ((70, 1), (70, 1), false),
            ((200, 1), (70, 1), false),
            ((400, 30), (5, 30), true),
            ((120, 60), (2, 10), false),
            ((1, 150), (1, 2), true),
            ((1, 150), (1, 50), false),
            ((1, 150), (150, 1), false),
        ] {
            let [leader, other] = [leader, other].map(distance);
            assert_eq!(leader.far_exceeds(other), expected, "{leader:?} {other:?}");
            assert!(!other.far_exceeds(leader));
        }
    }

    #[test]
    fn an_accepted_distance_lasts_until_the_leader_has_been_close_for_a_while() {
        let mut accepted = Accepted::new(distance((200, 0)));
        let mut covers = |round_trip| accepted.covers(distance((round_trip, 0)));
        assert!((0..100).all(|_| covers(250)));
        assert!(!covers(400));
        assert!((0..FORGET_AFTER_SECONDS).all(|_| covers(1)));
        assert!(!covers(200));
    }
}
