//! Names what makes a member much slower than a majority.

use xmpp_node_api::status::{Latency, SlowCause};

/// One of the delays of a member, in milliseconds.
pub(super) type Figure = fn(&Latency) -> u32;

/// A delay that shows a cause.
pub(super) struct Sign {
    cause: SlowCause,
    of_member: Figure,
    of_majority: Figure,
    margin: u32,
}

impl Sign {
    const fn new(cause: SlowCause, figure: Figure, margin: u32) -> Self {
        Self {
            cause,
            of_member: figure,
            of_majority: figure,
            margin,
        }
    }

    /// `median` gives the median of a figure among the voters that report it.
    pub(super) fn exceeds_majority(
        &self,
        member: &Latency,
        median: impl Fn(Figure) -> u32,
    ) -> bool {
        let excess = (self.of_member)(member).checked_sub(self.margin);
        excess.is_some_and(|it| it / FACTOR >= median(self.of_majority))
    }
}

/// `median` gives the median of a figure among the voters that report it.
pub(super) fn of(member: &Latency, median: impl Fn(Figure) -> u32) -> Option<SlowCause> {
    let found = SIGNS.iter().find(|it| it.exceeds_majority(member, &median));
    found.map(|it| it.cause)
}

/// A delay counts if it exceeds its margin plus this multiple of the delay of a majority.
const FACTOR: u32 = 3;

/// The CPU is first, because a lack of it lengthens all other delays too.
const SIGNS: [Sign; 5] = [
    Sign::new(SlowCause::Cpu, |it| it.cpu_wait_ms, 75),
    Sign::new(SlowCause::Disk, |it| it.sync_ms, 200),
    CONGESTION,
    STALLS,
    Sign::new(SlowCause::Store, |it| it.store_read_ms, 250),
];

/// Distance is no fault, so only the growth of the member's round trip counts.
const CONGESTION: Sign = Sign {
    of_majority: |it| it.round_trip_ms.unwrap_or(0),
    ..Sign::new(SlowCause::Link, |it| it.congestion_ms, 100)
};

/// A member that reaches no majority reports no stalls, but is no example of a steady one.
pub(super) const STALLS: Sign = Sign {
    of_majority: |it| it.round_trip_ms.map_or(u32::MAX, |_| it.stalls_ms),
    ..Sign::new(SlowCause::Link, |it| it.stalls_ms, 1000)
};

#[cfg(test)]
mod tests {
    use SlowCause::{Cpu, Disk, Link, Store};

    use super::*;

    #[test]
    fn a_delay_is_a_cause_only_if_a_majority_does_not_share_it() {
        let latency = |[cpu_wait_ms, sync_ms, congestion_ms, store_read_ms]: [u32; 4]| Latency {
            sync_ms,
            round_trip_ms: Some(congestion_ms),
            congestion_ms,
            cpu_wait_ms,
            store_read_ms,
            ..Latency::default()
        };
        for (member, majority, expected) in [
            ([70, 190, 90, 240], [0; 4], None),
            ([1, 500, 0, 900], [2; 4], Some(Disk)),
            ([900, 900, 900, 0], [2; 4], Some(Cpu)),
            ([1, 2, 400, 0], [2; 4], Some(Link)),
            ([1, 2, 0, 300], [2; 4], Some(Store)),
            ([900; 4], [400; 4], None),
            ([1, 900, 400, 0], [2, 900, 2, 2], Some(Link)),
        ] {
            let found = of(&latency(member), |figure| figure(&latency(majority)));
            assert_eq!(found, expected, "{member:?} {majority:?}");
        }
    }

    #[test]
    fn a_link_must_be_slower_than_before_and_than_those_of_the_others() {
        let link = |round_trip, congestion_ms| Latency {
            round_trip_ms: Some(round_trip),
            congestion_ms,
            ..Latency::default()
        };
        assert_eq!(of(&link(300, 0), |figure| figure(&link(2, 0))), None);
        assert_eq!(of(&link(300, 290), |figure| figure(&link(300, 0))), None);
    }

    #[test]
    fn stalls_count_only_beside_a_majority_that_is_connected_and_steady() {
        let link = |round_trip_ms, stalls_ms| Latency {
            round_trip_ms,
            stalls_ms,
            ..Latency::default()
        };
        for (stalls, majority, expected) in [
            (900, link(Some(2), 0), None),
            (1200, link(Some(2), 0), Some(Link)),
            (3000, link(Some(2), 800), None),
            (3000, link(None, 0), None),
        ] {
            let found = of(&link(Some(2), stalls), |figure| figure(&majority));
            assert_eq!(found, expected, "{stalls} {majority:?}");
        }
    }
}
