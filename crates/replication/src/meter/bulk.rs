//! Spreads the work on large stanzas over time.
//!
//! Parsing a stanza and writing its copies happen outside `apply`, before its sender can be
//! charged. If a hundred streams did that at once, all other tasks of their thread would wait
//! behind them. So they take turns, and each first leaves twice the time of its predecessor to
//! other tasks. A stream that is alone does not wait.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, timeout};

/// A stanza of this size is large.
pub const LARGE_STANZA_BYTES: usize = 20 << 10;
/// Timers are too coarse for a shorter pause, so such pauses are added up.
const MIN_PAUSE: Duration = Duration::from_millis(2);
/// A longer pause would follow from a busy thread, rather than from one stanza.
const MAX_PAUSE: Duration = Duration::from_millis(20);
/// A waiting stream neither reads nor writes, so this must be well below the timeouts of streams.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The streams that are about to parse or write a large stanza.
#[derive(Debug, Default)]
pub struct Bulk(Mutex<Last>);

#[derive(Debug, Default)]
struct Last {
    /// When the last turn began.
    began: Option<Instant>,
    /// The time that is still owed to other tasks.
    pause: Duration,
}

impl Bulk {
    /// Waits for a turn, which lasts until the task waits again.
    pub async fn turn(&self) {
        let asked = Instant::now();
        let turn = async {
            let mut last = self.0.lock().await;
            // The predecessor has woken this task and then done its work.
            if let Some(began) = last.began.filter(|it| *it >= asked) {
                last.pause += 2 * began.elapsed();
            }
            if last.pause >= MIN_PAUSE {
                sleep(std::mem::take(&mut last.pause).min(MAX_PAUSE)).await
            } else {
                yield_now().await
            }
            last.began = Some(Instant::now());
        };
        let _ = timeout(TIMEOUT, turn).await;
    }
}
