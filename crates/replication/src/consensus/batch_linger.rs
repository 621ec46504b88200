//! Decides when the leader lingers: it waits for more chunks instead of proposing a small entry.
//! This module has no clock.
//!
//! With a fast disk, an entry is applied before many chunks have queued behind it, and the nodes
//! spend most of their time on entries of one or two stanzas. So while traffic is *dense*, a chunk
//! waits for others, for about [`LINGER_TIME`]. Lighter traffic and short bursts never wait, nor
//! does a chunk that has already waited that long for the entry before it.
//!
//! Lingering gains nothing once all senders wait for answers. So it ends as soon as the batch is as
//! large as all that was in flight when the last entry was applied. A single sender that awaits
//! each answer does not wait, and several such senders come to share one entry.
//!
//! The wait is short because latency takes priority: 1.5 ms would save 20 % of the CPU time, but
//! add 0.5 ms to the median latency.

use std::ops::Add;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::token_bucket::TokenBucket;

/// The first chunk after this time ends a wait. If none arrives, the runtime's timer ends it a
/// millisecond or two later.
const LINGER_TIME: Duration = Duration::from_micros(450);
/// Traffic is dense if chunks follow each other more closely.
const DENSE_INTERVAL: Duration = Duration::from_micros(900);
/// The number of bytes that count like one further chunk.
const LIKE_A_CHUNK_BYTES: usize = 4096;
/// How far chunks may run ahead of their spacing before traffic counts as dense.
const BURST_WINDOW: Duration = DENSE_INTERVAL.saturating_mul(32);
/// The largest lead that is remembered, so light traffic soon ceases to wait.
const MAX_AHEAD: Duration = DENSE_INTERVAL.saturating_mul(40);

/// An amount of chunks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Amount {
    pub(super) chunks: usize,
    pub(super) bytes: usize,
}

impl Add for Amount {
    type Output = Self;

    fn add(self, more: Self) -> Self {
        Self {
            chunks: self.chunks + more.chunks,
            bytes: self.bytes + more.bytes,
        }
    }
}

/// See the module documentation.
#[derive(Debug)]
pub(super) struct Linger {
    /// Each chunk costs [`DENSE_INTERVAL`].
    bucket: TokenBucket,
    /// The amount in flight when the last entry was applied.
    expected: Amount,
}

impl Linger {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            bucket: TokenBucket::full(now),
            expected: Amount::default(),
        }
    }

    /// Until when the chunks that have gathered should wait, if at all. The first of them came at
    /// `since`.
    pub(super) fn pause(&self, gathered: Amount, since: Instant, now: Instant) -> Option<Instant> {
        let Amount { chunks, bytes } = self.expected;
        let complete = gathered.chunks >= chunks || gathered.bytes >= bytes - bytes / 8;
        let until = since + LINGER_TIME;
        let is_dense = self.bucket.deficit(now) > BURST_WINDOW;
        (is_dense && !complete && now < until).then_some(until)
    }

    /// Records that an entry of this amount was proposed.
    pub(super) fn proposed(&mut self, entry: Amount, now: Instant) {
        let chunks = entry.chunks + entry.bytes / LIKE_A_CHUNK_BYTES;
        let taken = DENSE_INTERVAL.saturating_mul(chunks.try_into().unwrap_or(u32::MAX));
        self.bucket.take(taken, now);
        self.bucket.limit_deficit(MAX_AHEAD, now);
    }

    /// Records that an entry was applied. In flight were that entry, later ones, and the waiting
    /// chunks.
    pub(super) fn applied(&mut self, in_flight: Amount) {
        self.expected = in_flight;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The time from the proposal of an entry until it is applied, in microseconds.
    const COMMIT: u64 = 300;

    /// Plays chunks of these sizes that come at these microseconds, with one entry in flight. With
    /// `again`, each sender sends anew so long after its chunk was applied. Returns the chunks
    /// for each entry, and the longest pause.
    fn play(mut coming: Vec<(u64, usize)>, again: Option<fn(usize) -> u64>) -> (usize, u64) {
        let start = Instant::now();
        let mut linger = Linger::new(start);
        let mut gathered = Vec::new();
        let mut in_flight = (0, Vec::new());
        let mut chunks = 0;
        let mut entries = 0;
        let mut paused = 0;
        let mut longest = 0;
        let amount = |chunks: &[(u64, usize)]| Amount {
            chunks: chunks.len(),
            bytes: chunks.iter().map(|(_, bytes)| bytes).sum(),
        };
        let at = |micros| start + Duration::from_micros(micros);
        for now in (0..1_000_000).step_by(50) {
            gathered.extend(coming.extract_if(.., |(due, _)| *due <= now));
            if in_flight.0 <= now && !in_flight.1.is_empty() {
                linger.applied(amount(&in_flight.1) + amount(&gathered));
                let answered = in_flight.1.drain(..);
                coming.extend(answered.flat_map(|(_, it)| again.map(|of| (now + of(it), it))));
            }
            let Some(&(since, _)) = gathered.first().filter(|_| in_flight.1.is_empty()) else {
                continue;
            };
            let pause = linger.pause(amount(&gathered), at(since), at(now));
            paused = pause.map_or(0, |_| paused + 50);
            longest = longest.max(paused);
            if pause.is_none() {
                linger.proposed(amount(&gathered), at(now));
                chunks += gathered.len();
                entries += 1;
                in_flight = (now + COMMIT, std::mem::take(&mut gathered));
            }
        }
        ((chunks + entries / 2) / entries, longest)
    }

    fn steady(chunks: u64, apart: u64) -> Vec<(u64, usize)> {
        (0..chunks).map(|number| (number * apart, 300)).collect()
    }

    #[test]
    fn light_traffic_and_bursts_never_wait() {
        assert_eq!(play(steady(900, 1000), None), (1, 0));
        assert_eq!(play(steady(32, 100), None).1, 0);
    }

    #[test]
    fn dense_traffic_shares_entries_and_waits_only_briefly() {
        let (chunks, longest) = play(steady(2000, 200), None);
        assert!(chunks >= 3, "{chunks}");
        assert!(u128::from(longest) <= LINGER_TIME.as_micros(), "{longest}");
    }

    #[test]
    fn a_sender_that_awaits_each_answer_is_never_held_up() {
        assert_eq!(play(vec![(0, 300)], Some(|_| 100)), (1, 0));
    }

    #[test]
    fn senders_that_await_answers_share_entries_and_wait_only_for_each_other() {
        let senders = vec![(0, 20_000), (250, 20_200)];
        let (chunks, longest) = play(senders, Some(|bytes| bytes as u64 - 19_950));
        assert_eq!(chunks, 2);
        assert!(longest < 2 * COMMIT, "{longest}");
    }
}
