//! Lets the voters write to their stores one after the other. Pure.
//!
//! All members get the same records, so they would write and sync at the same moment, and delay the
//! syncs of all logs together. A commit needs only a majority, so it does not wait for the one
//! whose turn it is. If the clocks of the members differ, only this gain is lost.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::ticks;

/// When the next turn of a member begins. Each voter has one in every `interval`.
pub(super) fn next(
    now: Instant,
    interval: Duration,
    voters: &BTreeSet<u64>,
    member: u64,
) -> Instant {
    let rank = voters.range(..member).count() as u32;
    let offset = (interval * rank)
        .checked_div(voters.len() as u32)
        .unwrap_or_default();
    ticks::last_before(now + (interval - offset), interval) + offset
}

#[cfg(test)]
mod tests {
    use super::super::GATHER_INTERVAL;
    use super::*;

    #[test]
    fn voters_share_each_period_evenly() {
        let start = ticks::last_before(Instant::now() + 2 * GATHER_INTERVAL, GATHER_INTERVAL);
        let cases: [(&[u64], u64, [u128; 3]); 5] = [
            (&[], 0, [250, 250, 250]),
            (&[1, 5, 9], 0, [250, 83, 166]),
            (&[1, 5, 9], 100, [250, 333, 166]),
            (&[1, 5], 125, [250, 375, 250]),
            (&[0, 1, 5, 9, 10], 249, [300, 350, 400]),
        ];

        for (voters, now, expected) in cases {
            let voters = voters.iter().copied().collect();
            let now = start + Duration::from_millis(now);
            let turns =
                [1, 5, 9].map(|it| (next(now, GATHER_INTERVAL, &voters, it) - start).as_millis());
            assert_eq!(turns, expected, "{voters:?}");
        }
    }
}
