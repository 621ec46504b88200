//! One direction of a pair. It sends numbered messages with their planned time, and counts the
//! received ones.

use std::fmt::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use hdrhistogram::Histogram;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use xmpp_core::framer::Element;

/// The latencies of all directions in microseconds, while they are measured.
pub(super) type Latency = Arc<Mutex<Option<Histogram<u64>>>>;

/// The traffic from one end to its partner.
pub(super) struct Direction {
    /// Gets a permit for each received message. Only window mode uses them.
    pub(super) room: Semaphore,
    pub(super) arrivals: Mutex<Arrivals>,
    latency: Latency,
    /// `<message from='…' to='…' id='`
    head: String,
    bytes: usize,
    clock: Instant,
    sent: AtomicU64,
}

/// What has arrived.
#[derive(Default)]
pub(super) struct Arrivals {
    pub(super) count: u64,
    /// Messages that came twice, or after a later one.
    pub(super) disorder: u64,
    /// The longest time without a message.
    pub(super) gap: Duration,
    last: Duration,
    expected: u64,
}

impl Direction {
    pub(super) fn new(from: &str, to: &str, bytes: usize, latency: Latency) -> Self {
        Self {
            room: Semaphore::new(0),
            arrivals: Mutex::default(),
            latency,
            head: format!("<message from='{from}' to='{to}' id='"),
            bytes,
            clock: Instant::now(),
            sent: AtomicU64::new(0),
        }
    }

    /// The next message, `<message …><body>number due padding</body></message>`. Only one task of a
    /// direction sends.
    pub(super) fn next(&self, due: Instant) -> Bytes {
        const TAIL: &str = "</body></message>";
        let number = self.sent.fetch_add(1, Ordering::Relaxed);
        let nanos = due.saturating_duration_since(self.clock).as_nanos();
        let mut text = String::with_capacity(self.bytes.max(256));
        text.push_str(&self.head);
        let _ = write!(text, "{number}'><body>{number} {nanos} ");
        let padding = self.bytes.saturating_sub(text.len() + TAIL.len());
        text.extend(std::iter::repeat_n('x', padding));
        text.push_str(TAIL);
        text.into()
    }

    /// Takes back the number of a message that was not submitted.
    pub(super) fn withdraw(&self) {
        self.sent.fetch_sub(1, Ordering::Relaxed);
    }

    /// Number of sent messages that have not arrived.
    pub(super) fn lost(&self) -> u64 {
        let sent = self.sent.load(Ordering::Relaxed);
        sent.saturating_sub(self.arrivals.lock().count)
    }

    /// The time since the last message arrived.
    pub(super) fn silence(&self) -> Duration {
        self.clock
            .elapsed()
            .saturating_sub(self.arrivals.lock().last)
    }

    /// Counts the messages among stanzas that have just arrived.
    pub(super) fn receive<'a>(&self, stanzas: impl IntoIterator<Item = &'a Element>) {
        let (now, mut arrivals) = (self.clock.elapsed(), self.arrivals.lock());
        let mut latency = self.latency.lock();
        // An error may quote a message of the other direction.
        let messages = stanzas
            .into_iter()
            .filter(|stanza| stanza.attribute("type").as_deref() != Some("error"));
        for (number, due) in messages.filter_map(|stanza| read(stanza.bytes())) {
            arrivals.count += 1;
            arrivals.disorder += u64::from(number < arrivals.expected);
            arrivals.expected = arrivals.expected.max(number + 1);
            arrivals.gap = arrivals.gap.max(now - arrivals.last);
            arrivals.last = now;
            self.room.add_permits(1);
            if let Some(histogram) = &mut *latency {
                let micros = now.as_nanos().saturating_sub(due) / 1000;
                histogram.saturating_record(u64::try_from(micros).unwrap_or(u64::MAX));
            }
        }
    }
}

/// Reads number and planned time of a message.
fn read(stanza: &[u8]) -> Option<(u64, u128)> {
    const BODY: &[u8] = b"<body>";
    let mut windows = stanza.windows(BODY.len());
    let body = windows.position(|window| window == BODY)? + BODY.len();
    let text = std::str::from_utf8(stanza.get(body..)?).ok()?;
    let mut words = text.split(' ');
    Some((words.next()?.parse().ok()?, words.next()?.parse().ok()?))
}
