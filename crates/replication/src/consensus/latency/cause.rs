//! Names what makes a member much slower than a majority.

use xmpp_node_api::status::{Latency, SlowCause};

use super::verdict::MAJORITY_FACTOR;

/// One of the delays of a member.
type Metric = fn(&Latency) -> u32;

/// Each cause with its margin in milliseconds. A delay counts if it exceeds that plus
/// [`MAJORITY_FACTOR`] times the delay of a majority. The CPU is first, because a lack of it
/// lengthens all other delays too.
const CAUSES: [(SlowCause, Metric, u32); 4] = [
    (SlowCause::Cpu, |it| it.cpu_wait_ms, 75),
    (SlowCause::Disk, |it| it.sync_ms, 200),
    (SlowCause::Link, |it| it.round_trip_ms.unwrap_or(0), 100),
    (SlowCause::Store, |it| it.store_read_ms, 250),
];

/// The margin of the stalls of a link, in milliseconds.
const STALL_MARGIN_MS: u32 = 1000;

/// `median` gives the median of a figure among the voters that report it.
pub(super) fn of(member: &Latency, median: impl Fn(Metric) -> u32) -> Option<SlowCause> {
    let found = CAUSES.into_iter().find(|(cause, metric, margin)| {
        let delay = match cause {
            // Distance is no fault, so only the growth of the round trip counts.
            SlowCause::Link => member.congestion_ms,
            _ => metric(member),
        };
        let Some(excess) = delay.checked_sub(*margin) else {
            return false;
        };
        excess / MAJORITY_FACTOR >= median(*metric)
    });
    found.map(|(cause, ..)| cause)
}

/// Whether the links of a member stall much more than those of a majority. A link stalls for both
/// of its ends, so unlike the other delays, this one is known only if a whole majority reports
/// less.
pub(super) fn is_unsteady(member: &Latency, of_majority: impl Fn() -> Option<u32>) -> bool {
    let excess = member.stalls_ms.checked_sub(STALL_MARGIN_MS);
    excess.is_some_and(|excess| of_majority().is_some_and(|it| excess / MAJORITY_FACTOR >= it))
}

/// What a member adds to that comparison; nothing if it reaches no majority. It does not notice the
/// stalls that its own pauses cause for the others.
pub(super) fn standstill(member: &Latency) -> Option<u32> {
    let time = member.stalls_ms.saturating_add(member.pauses_ms);
    member.round_trip_ms.and(Some(time))
}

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
            let found = of(&latency(member), |metric| metric(&latency(majority)));
            assert_eq!(found, expected, "{member:?} {majority:?}");
        }
    }

    #[test]
    fn stalls_count_only_beside_a_majority_that_is_connected_and_steady() {
        let member = |round_trip_ms, stalls_ms, pauses_ms| Latency {
            round_trip_ms,
            stalls_ms,
            pauses_ms,
            ..Latency::default()
        };
        for (stalls, majority, expected) in [
            (900, member(Some(2), 0, 0), false),
            (1200, member(Some(2), 0, 0), true),
            (3000, member(Some(2), 800, 0), false),
            (3000, member(Some(2), 0, 800), false),
            (3000, member(None, 0, 0), false),
        ] {
            let found = is_unsteady(&member(Some(2), stalls, 0), || standstill(&majority));
            assert_eq!(found, expected, "{stalls} {majority:?}");
        }
    }

    #[test]
    fn a_link_must_be_slower_than_before_and_than_those_of_the_others() {
        let link = |round_trip, congestion_ms| Latency {
            round_trip_ms: Some(round_trip),
            congestion_ms,
            ..Latency::default()
        };
        assert_eq!(of(&link(300, 0), |metric| metric(&link(2, 0))), None);
        assert_eq!(of(&link(300, 290), |metric| metric(&link(300, 0))), None);
    }
}
