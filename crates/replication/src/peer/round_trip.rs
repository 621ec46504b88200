//! The round trip to a peer, estimated from the last probes.
//!
//! The side that dials sends a probe twice a second, which the other side answers at once. A probe
//! takes the same way as all other frames, so it also measures proxies, queues and the load of both
//! nodes, of which TCP's own estimate knows nothing. One slow probe changes nothing, since a peer
//! may have paused once; two among the last [`SAMPLES`] do. A probe during which this node was
//! paused does not count, unless such pauses keep coming.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use crate::pauses::{MAX_SAMPLE_GAP, Pauses};

/// The kind of request that is a probe.
pub(super) const PROBE: u8 = 0;
/// Time between two probes.
pub(super) const PROBE_PERIOD: Duration = Duration::from_millis(500);
/// Pauses that follow each other within this time are load.
const RECURRING_WINDOW: Duration = Duration::from_secs(1);
/// This many probes count.
const SAMPLES: usize = 8;
/// A smaller growth of the round trip is within what all timeouts allow for anyway.
const NEGLIGIBLE_GROWTH: Duration = Duration::from_millis(10);
/// What the normal round trip may grow by with each probe. So a longer route is normal after hours.
const DRIFT_PER_PROBE: Duration = Duration::from_micros(5);

/// The round trip to a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RoundTrip {
    /// The median, for people.
    pub usual: Duration,
    /// The second longest of the last probes, which includes the jitter. Timeouts follow this one.
    pub long: Duration,
    /// The lowest median of the last hours, which is what the distance alone takes.
    pub normal: Duration,
}

/// The times of the last probes.
#[derive(Debug, Default)]
pub(super) struct Samples {
    times: VecDeque<Duration>,
    normal: Option<Duration>,
    /// The end of the last probe during which this node was paused.
    last_pause: Option<Instant>,
}

impl Samples {
    /// Adds the time of a probe. Returns whether it is far above the estimate, so that another
    /// probe should follow soon.
    pub(super) fn add(&mut self, took: Duration) -> bool {
        if self.times.len() == SAMPLES {
            self.times.pop_front();
        }
        self.times.push_back(took);

        let estimate = self.estimate();
        self.normal = estimate.map(|it| it.normal + DRIFT_PER_PROBE);
        estimate.is_some_and(|known| took > 2 * known.long + NEGLIGIBLE_GROWTH)
    }

    /// Like [`Self::add`], for a probe during which this node was paused. It counts only if the
    /// pauses keep coming: a node that is starved of CPU time needs longer timeouts, like its
    /// peers.
    pub(super) fn add_paused(&mut self, sent: Instant, now: Instant) -> bool {
        let previous = self.last_pause.replace(now);
        let is_load = previous.is_some_and(|end| sent < end + RECURRING_WINDOW);
        !is_load || self.add(now - sent)
    }

    /// `None` before the first probe.
    pub(super) fn estimate(&self) -> Option<RoundTrip> {
        let last = self.times.len().checked_sub(1)?;
        let mut sorted = [Duration::MAX; SAMPLES];
        for (slot, took) in sorted.iter_mut().zip(&self.times) {
            *slot = *took;
        }
        sorted.sort_unstable();
        let usual = sorted[last / 2];
        Some(RoundTrip {
            usual,
            normal: self.normal.map_or(usual, |it| it.min(usual)),
            long: sorted[last.saturating_sub(1)],
        })
    }
}

/// The result of an exchange with a peer, and its duration unless this node was paused meanwhile.
pub(super) async fn timed<T>(exchange: impl Future<Output = T>) -> (T, Option<Duration>) {
    let start = Instant::now();
    let mut pauses = Pauses::since(start);
    let mut exchange = std::pin::pin!(exchange);

    loop {
        let outcome = timeout(MAX_SAMPLE_GAP / 3, &mut exchange).await;
        let now = Instant::now();
        pauses.tick(now);
        if let Ok(result) = outcome {
            return (result, pauses.total(now).is_zero().then_some(now - start));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_exchange_counts_unless_this_node_was_paused() {
        let second = Duration::from_secs(1);
        assert_eq!(timed(tokio::time::sleep(second)).await.1, Some(second));
        assert_eq!(timed(tokio::time::advance(second)).await.1, None);
    }

    #[test]
    fn own_pauses_count_only_in_quick_succession() {
        let ms = Duration::from_millis;
        for (period, expected) in [(2000, None), (700, Some(ms(600)))] {
            let mut samples = Samples::default();
            let start = Instant::now();
            for sent in [0, period, 2 * period].map(|it| start + ms(it)) {
                samples.add_paused(sent, sent + ms(600));
            }
            assert_eq!(samples.estimate().map(|it| it.long), expected);
        }
    }

    #[test]
    fn a_longer_round_trip_becomes_normal_only_after_hours() {
        let mut samples = Samples::default();
        for (probes, took, normal) in [(8, 20, 20), (7200, 120, 56), (14_400, 120, 120), (8, 3, 3)]
        {
            for _ in 0..probes {
                samples.add(Duration::from_millis(took));
            }
            let found = samples.estimate().expect("there are probes").normal;
            assert!(found.as_millis().abs_diff(normal) <= 1, "{found:?}");
        }
    }

    #[test]
    fn the_estimate_follows_two_slow_probes_but_not_one() {
        let ms = Duration::from_millis;
        assert_eq!(Samples::default().estimate(), None);
        for (probes, usual, long, hurries) in [
            (&[300][..], 300, 300, false),
            (&[1, 1, 1, 900], 1, 1, true),
            (&[1, 1, 1, 300, 310], 1, 300, false),
            (&[140, 180, 120, 150, 160], 150, 160, false),
            (&[300, 300, 1, 1, 1, 1, 1, 1], 1, 300, false),
            (&[300, 300, 1, 1, 1, 1, 1, 1, 1], 1, 1, false),
        ] {
            let mut samples = Samples::default();
            let added: Vec<bool> = probes.iter().map(|took| samples.add(ms(*took))).collect();
            let usual = ms(usual);
            let long = ms(long);
            let estimate = samples.estimate().map(|it| (it.usual, it.long));
            assert_eq!(estimate, Some((usual, long)));
            assert_eq!(added.last(), Some(&hurries), "{probes:?}");
        }
    }
}
