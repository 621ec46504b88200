//! Tracks the stanzas that were written to another server and are not confirmed, and decides when
//! to ask for confirmation.
//!
//! Each answer becomes a command, and a ping also costs the peer a stanza in each direction. So one
//! request covers all stanzas of 100 ms (XEP-0198) or 500 ms (pings), or half a window up to 64
//! KiB. An unanswered request is repeated every 5 s.
//!
//! Servers throttle their peers, to 30 kB/s in Prosody's example configuration. The timeout
//! therefore grows with the bytes that the peer must read before the next request, and restarts
//! with each confirmation.
//!
//! No stanza can overtake those in flight. So the *window* is what the peer has confirmed in the
//! last second, from 32 to 512 KiB, and one more stanza. It doubles with each round trip to a fast
//! peer. A peer that answers no pings gets the maximum, since its rate is unknown.

use std::collections::VecDeque;
use std::time::Duration;

use crate::stream::confirmation::Mode;

/// The unconfirmed stanzas of one stream. Positions are those of the route's queue, and times have
/// any fixed origin.
#[derive(Debug)]
pub struct InFlight {
    mode: Mode,
    /// The position at which the counter of the peer began at 0.
    base: u64,
    confirmed: u64,
    /// The size of each stanza after `confirmed`.
    sizes: VecDeque<usize>,
    bytes: usize,
    /// The largest stanza since everything was confirmed.
    largest: usize,
    /// The position of the last request, and the bytes after it.
    asked: u64,
    unasked_bytes: usize,
    ask_at: Duration,
    /// The time of the last confirmation, or of the first stanza after everything was confirmed.
    progress_at: Duration,
    /// The time and the bytes of each confirmation within [`RATE_PERIOD`], and their sum.
    recent: VecDeque<(Duration, usize)>,
    recent_bytes: usize,
    window: usize,
}

impl InFlight {
    /// Begins at a position up to which everything is confirmed.
    pub const fn new(mode: Mode, confirmed: u64) -> Self {
        Self {
            mode,
            base: confirmed,
            confirmed,
            sizes: VecDeque::new(),
            bytes: 0,
            largest: 0,
            asked: confirmed,
            unasked_bytes: 0,
            ask_at: Duration::ZERO,
            progress_at: Duration::ZERO,
            recent: VecDeque::new(),
            recent_bytes: 0,
            window: MIN_WINDOW,
        }
    }

    /// The position of the last stanza that was written.
    pub fn written(&self) -> u64 {
        self.confirmed + self.sizes.len() as u64
    }

    /// Whether everything is confirmed.
    pub fn is_empty(&self) -> bool {
        self.sizes.is_empty()
    }

    /// Whether another stanza may be written.
    pub const fn has_capacity(&self) -> bool {
        self.bytes < self.window
    }

    /// The next stanza, of this size, was written.
    pub fn wrote(&mut self, bytes: usize, now: Duration) {
        if self.is_empty() {
            self.progress_at = now;
            self.largest = 0;
            self.ask_at = now + self.delay();
        }
        self.sizes.push_back(bytes);
        self.bytes += bytes;
        self.unasked_bytes += bytes;
        self.largest = self.largest.max(bytes);
    }

    /// The next stanza has left the queue without being written, so the peer does not count it.
    /// Nothing may be in flight.
    pub fn skip(&mut self) {
        self.base += 1;
        self.confirmed += 1;
    }

    /// Makes a request due at once if it would cover further stanzas, because the caller waits
    /// until all are confirmed.
    pub fn hurry(&mut self) {
        if self.asked < self.written() {
            self.ask_at = Duration::ZERO;
        }
    }

    /// Whether a request is due. If so, the caller must write one after the stanzas that it has
    /// reported.
    pub fn take_request(&mut self, now: Duration) -> bool {
        let is_enough = self.unasked_bytes >= REQUEST_BYTES.min(self.window / 2);
        let is_due = !self.is_empty() && (now >= self.ask_at || is_enough);
        if is_due {
            self.asked = self.written();
            self.unasked_bytes = 0;
            self.ask_at = now + REPEAT_INTERVAL;
        }
        is_due
    }

    /// When the next request is due, if anything is in flight.
    pub fn next_request(&self) -> Option<Duration> {
        (!self.is_empty()).then_some(self.ask_at)
    }

    /// When the peer counts as unresponsive, if anything is in flight.
    pub fn timeout_at(&self) -> Option<Duration> {
        let base = match self.mode {
            Mode::Managed => ACK_TIMEOUT,
            Mode::Plain => PING_TIMEOUT,
        };
        let ahead = self.bytes.min(REQUEST_BYTES + self.largest);
        (!self.is_empty()).then(|| self.progress_at + base + time_to_read(ahead))
    }

    /// How long a throttled peer may take to read everything.
    pub fn time_to_drain(&self) -> Duration {
        time_to_read(self.bytes)
    }

    /// The peer has received everything up to `position`. This also updates the window, so call it
    /// before writing.
    pub fn confirm(&mut self, position: u64, now: Duration) {
        let before = self.bytes;
        while self.confirmed < position
            && let Some(size) = self.sizes.pop_front()
        {
            self.confirmed += 1;
            self.bytes -= size;
            self.progress_at = now;
        }
        if self.is_empty() {
            self.sizes = VecDeque::new();
        }

        self.unasked_bytes = self.unasked_bytes.min(self.bytes);
        if self.confirmed >= self.asked {
            self.ask_at = self.ask_at.min(now + self.delay());
        }
        self.resize_window(before - self.bytes, now);
    }

    fn resize_window(&mut self, confirmed: usize, now: Duration) {
        if confirmed > 0 {
            self.recent.push_back((now, confirmed));
            self.recent_bytes += confirmed;
        }
        while let Some((_, bytes)) = self.recent.pop_front_if(|(at, _)| *at + RATE_PERIOD <= now) {
            self.recent_bytes -= bytes;
        }
        let is_silent = self.mode == Mode::Plain
            && !self.is_empty()
            && now >= self.progress_at + SILENCE_TIMEOUT + time_to_read(self.largest);
        self.window = if is_silent {
            MAX_WINDOW
        } else {
            self.recent_bytes.clamp(MIN_WINDOW, MAX_WINDOW)
        };
    }

    /// The peer sent `<a h='…'/>`. Returns the position that this confirms, if it is a later one.
    ///
    /// # Errors
    /// The number of stanzas sent, modulo 2^32, if `h` is greater, or less than before (XEP-0198,
    /// 4).
    pub fn acknowledged(&mut self, h: u32, now: Duration) -> Result<Option<u64>, u32> {
        let step = u64::from(h.wrapping_sub((self.confirmed - self.base) as u32));
        if step > self.sizes.len() as u64 {
            return Err((self.written() - self.base) as u32);
        }
        self.confirm(self.confirmed + step, now);
        // A peer may answer before it has handled all that it has read.
        self.ask_at = self.ask_at.min(now + PING_DELAY);
        Ok((step > 0).then_some(self.confirmed))
    }

    const fn delay(&self) -> Duration {
        match self.mode {
            Mode::Managed => ACK_DELAY,
            Mode::Plain => PING_DELAY,
        }
    }
}

fn time_to_read(bytes: usize) -> Duration {
    Duration::from_millis(bytes as u64 / SLOWEST_BYTES_PER_MS)
}

const MIN_WINDOW: usize = 32 << 10;
const MAX_WINDOW: usize = 512 << 10;
const RATE_PERIOD: Duration = Duration::from_secs(1);
/// Even the slowest peer reaches the first ping in this time. It is shorter than
/// [`REPEAT_INTERVAL`], whose timer wakes the link.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(4);
const REQUEST_BYTES: usize = 64 << 10;
const ACK_DELAY: Duration = Duration::from_millis(100);
const PING_DELAY: Duration = Duration::from_millis(500);
const REPEAT_INTERVAL: Duration = Duration::from_secs(5);
const ACK_TIMEOUT: Duration = Duration::from_secs(15);
/// The peer may first have to connect to this cluster, and may try a failed node.
const PING_TIMEOUT: Duration = Duration::from_secs(30);
const SLOWEST_BYTES_PER_MS: u64 = 5;

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    #[test]
    fn one_request_covers_the_stanzas_of_its_delay_and_is_repeated() {
        for (mode, delay) in [(Mode::Managed, 100), (Mode::Plain, 500)] {
            let mut flight = InFlight::new(mode, 7);
            assert!(!flight.take_request(ms(1000)));
            flight.wrote(100, ms(1000));
            flight.wrote(100, ms(1050));
            assert_eq!(flight.next_request(), Some(ms(1000 + delay)));
            assert!(!flight.take_request(ms(999 + delay)));
            assert!(flight.take_request(ms(1000 + delay)));
            flight.wrote(100, ms(1600));
            assert_eq!(flight.next_request(), Some(ms(6000 + delay)));
            flight.confirm(9, ms(1700));
            assert_eq!(flight.next_request(), Some(ms(1700 + delay)));
            flight.confirm(10, ms(1800));
            assert_eq!((flight.next_request(), flight.timeout_at()), (None, None));
        }
    }

    /// Fills the window after a confirmation of so many stanzas. Returns the KiB written, and the
    /// number of requests.
    fn fill(flight: &mut InFlight, confirmed: u64, now: u64) -> (u64, usize) {
        flight.confirm(confirmed, ms(now));
        let before = flight.written();
        let mut requests = 0;
        while flight.has_capacity() {
            flight.wrote(1024, ms(now));
            requests += usize::from(flight.take_request(ms(now)));
        }
        (flight.written() - before, requests)
    }

    #[test]
    fn the_window_grows_for_a_fast_peer_and_shrinks_for_a_slow_one() {
        let mut flight = InFlight::new(Mode::Managed, 0);
        let rounds = [0, 10, 20, 30, 40, 50, 60, 1500].map(|now| fill(&mut flight, u64::MAX, now));
        assert_eq!(rounds.map(|it| it.0), [32, 32, 64, 128, 256, 512, 512, 512]);
        assert_eq!(rounds.map(|it| it.1), [2, 2, 2, 2, 4, 8, 8, 8]);
        let written = flight.written();
        assert_eq!(fill(&mut flight, written - 16, 20_000).0, 480);
        assert_eq!(fill(&mut flight, written, 22_000).0, 0);
        flight.confirm(u64::MAX, ms(40_000));
        assert_eq!(fill(&mut flight, 0, 41_000).0, 32);
    }

    #[test]
    fn only_a_peer_that_answers_no_ping_gets_the_maximum_window_without_a_confirmation() {
        for (mode, later) in [(Mode::Plain, 480), (Mode::Managed, 0)] {
            let mut flight = InFlight::new(mode, 0);
            let written = [0, 4000, 5000].map(|now| fill(&mut flight, 0, now).0);
            assert_eq!(written, [32, 0, later]);
        }
    }

    #[test]
    fn the_timeout_allows_for_throttling_and_restarts_only_with_progress() {
        let mut flight = InFlight::new(Mode::Managed, 0);
        flight.wrote(500, ms(0));
        assert_eq!(flight.timeout_at(), Some(ms(15_100)));
        flight.wrote(250_000, ms(10));
        assert_eq!(flight.timeout_at(), Some(ms(65_100)));
        assert_eq!(flight.acknowledged(0, ms(1000)), Ok(None));
        assert_eq!(flight.timeout_at(), Some(ms(65_100)));
        assert_eq!(flight.acknowledged(1, ms(2000)), Ok(Some(1)));
        assert_eq!(flight.timeout_at(), Some(ms(67_000)));
    }

    #[test]
    fn xep_0198_4_h_counts_from_the_start_of_the_stream() {
        let mut flight = InFlight::new(Mode::Managed, 40);
        (0..3).for_each(|_| flight.wrote(10, ms(0)));
        assert_eq!(flight.acknowledged(2, ms(0)), Ok(Some(42)));
        assert_eq!(flight.acknowledged(4, ms(0)), Err(3));
        assert_eq!(flight.acknowledged(1, ms(0)), Err(3));
        assert_eq!(flight.acknowledged(3, ms(0)), Ok(Some(43)));
        flight.skip();
        flight.wrote(10, ms(0));
        assert_eq!(flight.acknowledged(4, ms(0)), Ok(Some(45)));
    }
}
