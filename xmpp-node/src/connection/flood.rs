//! Slows a stream down that sends to a room faster than another occupant reads, before that one
//! must leave the room.
//!
//! While all occupants keep up, nothing waits. Once one of them is behind, each sender may fill a
//! queue only at the pace of [`PACES`]. People who type never reach that pace, so a reader that has
//! stalled does not silence the room. Nothing is refused: the node reads the stream more slowly.

use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_core::router::Limits;

/// Pairs of a backlog, as a fraction of a queue's limits, and the time that one sender must then
/// take to fill a whole queue. With the defaults, that is 140 kB or 83 stanzas a second, and then 9
/// kB or 5 stanzas.
const PACES: [(f64, Duration); 2] = [
    (0.5, Duration::from_secs(120)),
    (1.0, Duration::from_secs(1800)),
];
/// The backlog is looked up each time that a stream has sent this part of the limits, since that
/// reads all occupants.
const STEP: f64 = 1.0 / 512.0;

/// What one stream has sent to rooms since their backlogs were looked up.
#[derive(Debug)]
pub(crate) struct Flood {
    /// A part of the limits of a queue.
    sent: f64,
    rooms: Vec<String>,
    looked_up: Instant,
    /// The bucket allows no burst: the stream waits until it is full.
    bucket: TokenBucket,
    waits: bool,
}

impl Flood {
    pub(crate) const fn new(now: Instant) -> Self {
        Self {
            sent: 0.0,
            rooms: Vec::new(),
            looked_up: now,
            bucket: TokenBucket::full(now),
            waits: false,
        }
    }

    /// Counts a stanza to all occupants of a room, and returns whether the stream must wait now.
    pub(super) fn sent(
        &mut self,
        room: &str,
        bytes: usize,
        limits: Limits,
        now: Instant,
        backlog: impl Fn(&str) -> f64,
    ) -> bool {
        self.sent +=
            (bytes as f64 / limits.queue_bytes as f64).max(1.0 / f64::from(limits.queue_stanzas));
        if !self.rooms.iter().any(|known| known == room) {
            self.rooms.push(room.to_owned());
        }

        if self.sent < STEP {
            return false;
        }

        let backlog = self
            .rooms
            .drain(..)
            .map(|room| backlog(&room))
            .fold(0.0, f64::max);
        let pace = PACES.iter().rfind(|(from, _)| backlog >= *from);
        // With very small limits, one stanza is a large part of them, and must not stop its stream
        // for minutes.
        let sent = std::mem::take(&mut self.sent).min(8.0 * STEP);
        let cost = pace.map_or(Duration::ZERO, |(_, time)| time.mul_f64(sent));

        // The time that the stream took to send this counts towards its cost.
        self.bucket.take(cost, self.looked_up);
        self.looked_up = now;
        self.waits = self.bucket.full_at() > now;
        self.waits
    }

    /// When more may be read; `None`: now.
    pub(crate) fn waits_until(&mut self) -> Option<Instant> {
        let until = self.bucket.full_at();
        self.waits = self.waits && until > Instant::now();
        self.waits.then_some(until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds that 1000 stanzas take, if the sender pauses for so many milliseconds before
    /// each. The last of each hundred goes to a room without a backlog.
    fn seconds(bytes: usize, pause: u64, backlog: f64) -> u64 {
        let start = Instant::now();
        let mut flood = Flood::new(start);
        let mut now = start;
        for number in 1..=1000 {
            now += Duration::from_millis(pause);
            let room = if number % 100 == 0 { "quiet" } else { "hall" };
            let backlog = |room: &str| if room == "hall" { backlog } else { 0.0 };
            if flood.sent(room, bytes, Limits::default(), now, backlog) {
                now = flood.bucket.full_at();
            }
        }
        (now - start).as_secs_f64().round() as u64
    }

    #[test]
    fn only_a_fast_sender_waits_and_only_while_a_reader_is_behind() {
        assert_eq!(
            [0.49, 0.5, 1.0].map(|backlog| seconds(100, 0, backlog)),
            [0, 12, 180]
        );
        assert_eq!(
            [0.49, 0.5].map(|backlog| seconds(100_000, 0, backlog)),
            [0, 708]
        );
        assert_eq!(seconds(500, 1000, 1.4), 1000, "who types is not slowed");
    }
}
