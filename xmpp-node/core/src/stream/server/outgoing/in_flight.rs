//! Tracks the stanzas that were written to another server and are not confirmed, and decides when to ask for confirmation.
//!
//! Each answer becomes a command, and a ping also costs the peer a stanza in each direction. So one request covers all stanzas of 100 ms
//! (XEP-0198) or 500 ms (pings), or 64 KiB. An unanswered request is repeated every 5 s.
//!
//! Servers throttle their peers, to 30 kB/s in Prosody's example configuration. The timeout therefore grows with the bytes that the peer must
//! read before the next request, and restarts with each confirmation. At most 512 KiB and one stanza are in flight.

use std::collections::VecDeque;
use std::time::Duration;

use crate::stream::confirmation::Mode;

/// The unconfirmed stanzas of one stream. Positions are those of the route's queue, and times have any fixed origin.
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
}

impl InFlight {
    /// Begins at a position up to which everything is confirmed.
    #[must_use]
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
        }
    }

    /// The position of the last stanza that was written.
    #[must_use]
    pub fn written(&self) -> u64 {
        self.confirmed + self.sizes.len() as u64
    }

    /// Whether everything is confirmed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.sizes.is_empty()
    }

    /// Whether another stanza may be written.
    #[must_use]
    pub const fn has_room(&self) -> bool {
        self.bytes < MAX_BYTES
    }

    /// The next stanza, of this size, was written.
    pub fn wrote(&mut self, bytes: usize, now: Duration) {
        if self.is_empty() {
            (self.progress_at, self.largest) = (now, 0);
            self.ask_at = now + self.delay();
        }
        self.sizes.push_back(bytes);
        self.bytes += bytes;
        self.unasked_bytes += bytes;
        self.largest = self.largest.max(bytes);
    }

    /// The next stanza has left the queue without being written, so the peer does not count it. Nothing may be in flight.
    pub fn skip(&mut self) {
        self.base += 1;
        self.confirmed += 1;
    }

    /// Makes a request due at once if it would cover further stanzas, because the caller waits until all are confirmed.
    pub fn hurry(&mut self) {
        if self.asked < self.written() {
            self.ask_at = Duration::ZERO;
        }
    }

    /// Whether a request is due. If so, the caller must write one after the stanzas that it has reported.
    pub fn take_request(&mut self, now: Duration) -> bool {
        let is_due =
            !self.is_empty() && (now >= self.ask_at || self.unasked_bytes >= REQUEST_BYTES);
        if is_due {
            (self.asked, self.unasked_bytes) = (self.written(), 0);
            self.ask_at = now + REPEAT;
        }
        is_due
    }

    /// When the next request is due, if anything is in flight.
    #[must_use]
    pub fn next_request(&self) -> Option<Duration> {
        (!self.is_empty()).then_some(self.ask_at)
    }

    /// When the peer counts as unresponsive, if anything is in flight.
    #[must_use]
    pub fn timeout_at(&self) -> Option<Duration> {
        let base = match self.mode {
            Mode::Managed => ACK_TIMEOUT,
            Mode::Plain => PING_TIMEOUT,
        };
        let ahead = self.bytes.min(REQUEST_BYTES + self.largest);
        (!self.is_empty()).then(|| self.progress_at + base + time_to_read(ahead))
    }

    /// How long a throttled peer may take to read everything.
    #[must_use]
    pub fn time_to_drain(&self) -> Duration {
        time_to_read(self.bytes)
    }

    /// The peer has received everything up to `position`.
    pub fn confirm(&mut self, position: u64, now: Duration) {
        while self.confirmed < position
            && let Some(size) = self.sizes.pop_front()
        {
            self.confirmed += 1;
            self.bytes -= size;
            self.progress_at = now;
        }
        self.unasked_bytes = self.unasked_bytes.min(self.bytes);
        if self.confirmed >= self.asked {
            self.ask_at = self.ask_at.min(now + self.delay());
        }
    }

    /// The peer sent `<a h='…'/>`. Returns the position that this confirms, if it is a later one.
    ///
    /// # Errors
    /// The number of stanzas sent, modulo 2^32, if `h` is greater, or less than before (XEP-0198, 4).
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

const MAX_BYTES: usize = 512 << 10;
const REQUEST_BYTES: usize = 64 << 10;
const ACK_DELAY: Duration = Duration::from_millis(100);
const PING_DELAY: Duration = Duration::from_millis(500);
const REPEAT: Duration = Duration::from_secs(5);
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

    #[test]
    fn a_burst_has_a_request_every_64_kib_and_stops_at_512() {
        let mut flight = InFlight::new(Mode::Plain, 0);
        let mut requests = Vec::new();
        while flight.has_room() {
            flight.wrote(1024, ms(1));
            requests.extend(flight.take_request(ms(1)).then(|| flight.written()));
        }
        assert_eq!(requests, [64, 128, 192, 256, 320, 384, 448, 512]);
        flight.confirm(64, ms(2));
        assert!(flight.has_room());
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
