//! The times at which a peer and this node last heard of each other, and the round trip between
//! them. The times are atomics, so that neither using a connection nor asking for a time needs a
//! lock.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use super::round_trip::{RoundTrip, Samples};
use super::stalls::Stalls;

/// When a peer was last heard, on any of its connections.
#[derive(Debug)]
pub(super) struct Heard {
    start: Instant,
    /// Microseconds from `start` to the last byte, plus one; 0 means never.
    micros: AtomicU64,
    /// Like `micros`, for the last byte that was written to the peer.
    last_write: AtomicU64,
    /// Like `micros`, for the first byte after the last break.
    resumed: AtomicU64,
    probes: Mutex<Samples>,
    stalls: Mutex<Stalls>,
}

impl Heard {
    pub(super) fn new() -> Self {
        let start = Instant::now();
        Self {
            start,
            micros: AtomicU64::new(0),
            last_write: AtomicU64::new(0),
            resumed: AtomicU64::new(0),
            probes: Mutex::default(),
            stalls: Mutex::default(),
        }
    }

    /// The times of the last probes.
    pub(super) fn probes(&self) -> MutexGuard<'_, Samples> {
        self.probes.lock()
    }

    /// The times for which probes were late.
    pub(super) fn stalls(&self) -> MutexGuard<'_, Stalls> {
        self.stalls.lock()
    }

    /// The round trip; `None` if the peer was never reached.
    pub(super) fn round_trip(&self) -> Option<RoundTrip> {
        self.probes().estimate()
    }

    /// What a timeout adds for the network: a round trip, and one more in which TCP repeats a lost
    /// packet.
    pub(super) fn slack(&self) -> Duration {
        2 * self.round_trip().unwrap_or_default().long
    }

    /// Bytes came at `now`.
    pub(super) fn touch(&self, now: Instant) {
        if self.has_break(now) {
            self.resumed.store(self.count(now), Ordering::Relaxed);
        }
        self.micros.fetch_max(self.count(now), Ordering::Relaxed);
    }

    /// For how long bytes have kept coming, until `now`.
    pub(super) fn unbroken(&self, now: Instant) -> Duration {
        if self.has_break(now) {
            return Duration::ZERO;
        }
        let resumed = self.resumed.load(Ordering::Relaxed);
        Duration::from_micros(self.count(now).saturating_sub(resumed))
    }

    fn has_break(&self, now: Instant) -> bool {
        self.age(now).is_none_or(|age| age > BREAK_THRESHOLD)
    }

    /// Bytes were written at `now`.
    pub(super) fn tell(&self, now: Instant) {
        self.last_write
            .fetch_max(self.count(now), Ordering::Relaxed);
    }

    /// When bytes were last written, or else when this began.
    pub(super) fn last_write(&self) -> Instant {
        self.start + Duration::from_micros(self.last_write.load(Ordering::Relaxed))
    }

    fn count(&self, now: Instant) -> u64 {
        let micros = now.saturating_duration_since(self.start).as_micros();
        u64::try_from(micros).unwrap_or(u64::MAX).saturating_add(1)
    }

    /// Time from the last byte to `now`; `None`: there was none.
    pub(super) fn age(&self, now: Instant) -> Option<Duration> {
        let micros = self.micros.load(Ordering::Relaxed).checked_sub(1)?;
        Some(now.saturating_duration_since(self.start + Duration::from_micros(micros)))
    }
}

/// A peer that runs writes to each of its connections more often than this.
const BREAK_THRESHOLD: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unbroken_time_begins_anew_after_a_pause() {
        let ms = Duration::from_millis;
        let heard = Heard::new();
        for (time, unbroken) in [(100, 0), (400, 300), (700, 600), (4000, 0), (4100, 100)] {
            heard.touch(heard.start + ms(time));
            assert_eq!(heard.unbroken(heard.start + ms(time)), ms(unbroken));
        }
        assert_eq!(heard.unbroken(heard.start + ms(5000)), Duration::ZERO);
    }

    #[test]
    fn the_age_of_the_last_byte_is_known_and_older_news_do_not_count() {
        let heard = Heard::new();
        let at = |millis| heard.start + Duration::from_millis(millis);
        assert_eq!(heard.age(at(5)), None);
        heard.touch(at(20));
        heard.touch(at(10));
        assert_eq!(heard.age(at(50)), Some(Duration::from_millis(30)));
    }
}
