//! For how long a link has lately stood still, as it does when it loses packets or flaps.
//!
//! Most probes of such a link are quick, so its [round trip](super::round_trip) shows nothing. A
//! *stall* is the delay of a late probe. If its connection ends, it lasts until the next one
//! begins. The longest stall does not count, because it may be a pause or a restart.
//!
//! Bounds: one time for each probe of the last [`STALL_LIFETIME`].

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;

/// For how long a stall counts after its end.
pub(crate) const STALL_LIFETIME: Duration = Duration::from_secs(30);
/// A probe is late after twice the usual round trip and this time. TCP waits for at least 200 ms
/// before it repeats a packet.
pub(crate) const STALL_THRESHOLD: Duration = Duration::from_millis(150);

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Stalls {
    /// When each probe that may be late has ended, and how long it took.
    slow: VecDeque<(Instant, Duration)>,
    /// When the probe was sent that has no answer yet.
    unanswered: Option<Instant>,
}

impl Stalls {
    pub(super) const fn probe_sent(&mut self, now: Instant) {
        self.unanswered = Some(now);
    }

    /// The peer has answered the probe, or the handshake of a new connection.
    pub(super) fn peer_answered(&mut self, now: Instant) {
        self.slow.retain(|(end, _)| now < *end + STALL_LIFETIME);
        let took = self.unanswered.take().map(|sent| now - sent);
        if let Some(took) = took.filter(|it| *it > STALL_THRESHOLD) {
            self.slow.push_back((now, took));
        }
    }

    /// This node was paused during the probe, which therefore says nothing about the link.
    pub(super) const fn discard_probe(&mut self) {
        self.unanswered = None;
    }

    /// The length of all recent stalls but the longest, including one that has not ended. They are
    /// judged by the present round trip, so the first probes of a longer route soon cease to count.
    pub(super) fn total(&self, usual: Duration, now: Instant) -> Duration {
        let recent = self
            .slow
            .iter()
            .filter(|(end, _)| now < *end + STALL_LIFETIME);
        let waiting = self.unanswered.map(|sent| now - sent);
        let times = recent.map(|(_, took)| *took).chain(waiting);

        let late = times.filter(|took| *took > 2 * usual + STALL_THRESHOLD);
        let stalls = late.map(|took| took - usual);
        stalls.clone().sum::<Duration>() - stalls.max().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_stalls_count_but_a_single_one_does_not() {
        let ms = Duration::from_millis;
        // The usual round trip, the times of the answered probes, and the age of the last one.
        for (usual, probes, unanswered, expected) in [
            (0, &[1, 140, 1, 140, 1][..], 0, 0),
            (0, &[1, 4000, 1], 0, 0),
            (0, &[500, 500, 500], 0, 1000),
            (500, &[500, 500, 500], 0, 0),
            (0, &[200, 1, 600, 1, 200, 200, 1], 0, 600),
            (0, &[1200, 1], 900, 900),
            (0, &[200, 1], 31_000, 0),
            (300, &[700, 300, 700, 300], 0, 0),
            (300, &[800, 300, 800, 300], 0, 500),
        ] {
            let mut stalls = Stalls::default();
            let mut now = Instant::now();
            for took in probes {
                stalls.probe_sent(now);
                now += ms(*took);
                stalls.peer_answered(now);
            }
            stalls.probe_sent(now);

            let total = stalls.total(ms(usual), now + ms(unanswered));
            assert_eq!(total, ms(expected), "{probes:?}");
        }
    }
}
