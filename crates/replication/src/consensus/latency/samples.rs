//! Measures the delays of this node by looking at it several times a second, so that no stanza pays
//! for a clock.
//!
//! A command is timed from when it has left the node. Before that it waits for the node's other
//! commands, which says how many users the node has, and not how quick it is.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::ticks;
use xmpp_node_api::status::Latency;

use crate::peer::{RoundTrip, STALL_MEMORY, STALL_THRESHOLD};

const SECOND: Duration = Duration::from_secs(1);
/// The longest wait of so many seconds is reported, so that a member which compares its own second
/// with the report finds a common stall in it.
const WAIT_SECONDS: usize = 3;
/// The number of samples of a median. At rest, one sync gives five of them.
const SAMPLES: usize = 11;
/// For how long a read of the store counts.
const STORE_READ_LIFETIME: Duration = Duration::from_secs(600);
/// Fewer reads say nothing, because the first ones find the caches empty.
const MIN_STORE_READS: usize = 3;
/// A thread that computes for this share of the time is slow because of its load.
const SATURATED: f32 = 0.7;

/// The node at one moment.
#[derive(Debug, Clone, Copy)]
pub(super) struct Sample {
    /// When this sample should have come.
    pub(super) due: Instant,
    /// The last request that has left the node.
    pub(super) sent: u64,
    /// The last request that was applied.
    pub(super) applied: u64,
    /// For how long the node has been unable to serve, with or without commands.
    pub(super) blocked: Duration,
}

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Samples {
    current: Current,
    /// The last request of each sample that found new ones, until it is applied. The limit of
    /// chunks in flight bounds their number.
    pending: VecDeque<(u64, Instant)>,
    last_sent: u64,
    waits: VecDeque<Option<u32>>,
    syncs: VecDeque<u32>,
    cpu_waits: VecDeque<u32>,
    pauses: VecDeque<u32>,
    store_reads: VecDeque<(u32, Instant)>,
    cpu_time: Duration,
    is_saturated: bool,
    /// The result as of the last complete second.
    latency: Latency,
}

/// The longest delays of the present second.
#[derive(Debug, Default)]
struct Current {
    start: Option<Instant>,
    has_commands: bool,
    wait: Duration,
    cpu_wait: Duration,
}

impl Samples {
    /// Returns whether a second is complete, so that [`Self::end_second`] must follow.
    pub(super) fn add(&mut self, sample: Sample, now: Instant) -> bool {
        if std::mem::replace(&mut self.last_sent, sample.sent) < sample.sent {
            self.pending.push_back((sample.sent, now));
        }
        self.current.has_commands |= !self.pending.is_empty();
        self.pending
            .retain(|(request, _)| *request > sample.applied);

        // While the thread does not run, stanzas wait in their sockets.
        let cpu_wait = now - sample.due;
        let wait = self.oldest_wait(now).max(cpu_wait).max(sample.blocked);
        let current = &mut self.current;
        current.cpu_wait = current.cpu_wait.max(cpu_wait);
        current.wait = current.wait.max(wait);

        // The end is at a whole second, so that late samples do not add up.
        let start = *current.start.get_or_insert(now);
        now >= ticks::last_before(start, SECOND) + SECOND
    }

    /// For how long the oldest command that is on its way has waited.
    pub(super) fn oldest_wait(&self, now: Instant) -> Duration {
        self.pending
            .front()
            .map_or(Duration::ZERO, |(_, sent)| now - *sent)
    }

    /// Ends the present second, and returns its longest wait. `cpu_time` is the total of the main
    /// thread.
    pub(super) fn end_second(
        &mut self,
        sync: Duration,
        round_trip: Option<RoundTrip>,
        stalls: Option<Duration>,
        cpu_time: Duration,
        now: Instant,
    ) -> Duration {
        let ended = std::mem::take(&mut self.current);
        self.current.start = Some(now);

        let length = now - ended.start.unwrap_or(now);
        let computed = cpu_time.saturating_sub(std::mem::replace(&mut self.cpu_time, cpu_time));
        self.is_saturated = computed > length.mul_f32(SATURATED);

        let wait = ended.has_commands.then_some(millis(ended.wait));
        keep(&mut self.waits, wait, WAIT_SECONDS);
        keep(&mut self.syncs, millis(sync), SAMPLES);
        let cpu_wait = millis(ended.cpu_wait);
        keep(&mut self.cpu_waits, cpu_wait, SAMPLES);
        // A pause counts like the stall that it causes on the links of other members.
        let pause = if ended.cpu_wait < STALL_THRESHOLD {
            0
        } else {
            cpu_wait
        };
        keep(&mut self.pauses, pause, STALL_MEMORY.as_secs() as usize);
        self.store_reads
            .retain(|(_, at)| now < *at + STORE_READ_LIFETIME);

        // Jitter grows with the distance.
        let normal = round_trip.unwrap_or_default().normal * 5 / 4;
        let round_trip = round_trip.map(|it| it.usual);
        self.latency = Latency {
            commands_ms: self.waits.iter().copied().max().flatten(),
            sync_ms: median(self.syncs.iter().copied(), SAMPLES),
            round_trip_ms: round_trip.map(millis),
            congestion_ms: round_trip.map_or(0, |it| millis(it.saturating_sub(normal))),
            // A member that flaps slowly loses its connections in each stall.
            stalls_ms: stalls.map_or(self.latency.stalls_ms, millis),
            pauses_ms: self.pauses.iter().copied().fold(0, u32::saturating_add),
            cpu_wait_ms: median(self.cpu_waits.iter().copied(), SAMPLES),
            store_read_ms: median(self.store_reads.iter().map(|it| it.0), MIN_STORE_READS),
            late: None,
        };
        ended.wait
    }

    pub(super) fn add_store_read(&mut self, milliseconds: u32, now: Instant) {
        keep(&mut self.store_reads, (milliseconds, now), SAMPLES);
    }

    pub(super) const fn latency(&self) -> Latency {
        self.latency
    }

    pub(super) const fn is_saturated(&self) -> bool {
        self.is_saturated
    }
}

/// Appends a sample, and keeps the last `count`.
fn keep<T>(samples: &mut VecDeque<T>, sample: T, count: usize) {
    if samples.len() == count {
        samples.pop_front();
    }
    samples.push_back(sample);
}

/// The median. If there are fewer than `needed` samples, the missing ones count as 0.
pub(super) fn median(samples: impl Iterator<Item = u32>, needed: usize) -> u32 {
    let mut samples: Vec<u32> = samples.collect();
    samples.resize(samples.len().max(needed), 0);
    samples.sort_unstable();
    samples[(samples.len() - 1) / 2]
}

pub(super) fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The latency after 12 s with a sample every 100 ms. `requests` gives the last sent and the
    /// last applied request at each of them.
    fn after(
        requests: impl Fn(u64) -> (u64, u64),
        round_trip: impl Fn(u64) -> [u64; 3],
    ) -> Latency {
        let ms = Duration::from_millis;
        let mut samples = Samples::default();
        let start = Instant::now();
        for number in 0..=120 {
            let now = start + ms(100 * number);
            let (sent, applied) = requests(number);
            let sample = Sample {
                due: now,
                sent,
                applied,
                blocked: Duration::ZERO,
            };
            if samples.add(sample, now) {
                let [usual, long, normal] = round_trip(number).map(ms);
                samples.end_second(
                    ms(3),
                    Some(RoundTrip {
                        usual,
                        long,
                        normal,
                    }),
                    None,
                    Duration::ZERO,
                    now,
                );
            }
        }
        samples.latency()
    }

    #[test]
    fn commands_are_late_although_some_are_applied_all_the_time() {
        let wait = |requests: fn(u64) -> (u64, u64)| after(requests, |_| [1; 3]).commands_ms;
        assert_eq!(wait(|_| (7, 7)), None);
        assert_eq!(wait(|number| (number, number)), Some(0));
        assert_eq!(wait(|number| (number + 31, number)), Some(3000));
    }

    #[test]
    fn only_a_usual_round_trip_that_has_grown_is_congestion() {
        let congestion = |round_trip: fn(u64) -> _| after(|_| (0, 0), round_trip).congestion_ms;
        assert_eq!(congestion(|_| [260, 300, 240]), 0);
        assert_eq!(congestion(|_| [300, 300, 20]), 275);
        assert_eq!(congestion(|_| [4, 205, 4]), 0);
    }
}
