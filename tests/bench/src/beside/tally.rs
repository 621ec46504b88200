//! Counts the stanzas of a load that has an end, until all that are due have arrived.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use parking_lot::Mutex;
use tokio::time::sleep;
use xmpp_core::framer::Element;
use xmpp_tests::lab::TIMEOUT;

use super::comparison::usage;
use crate::measure::Meter;
use crate::record::{Figure, Figures};
use crate::report::{milliseconds, quantile};
use crate::server::Server;

/// What all clients have received. The task of each client holds a reference for as long as its
/// stream lasts.
#[derive(Default)]
pub(super) struct Tally {
    arrived: AtomicU64,
    doubled: AtomicU64,
    delays: Mutex<Vec<Duration>>,
    error: Mutex<Option<String>>,
}

impl Tally {
    /// Counts a stanza that was due, or one that has come before.
    pub(super) fn count(&self, is_new: bool) {
        let count = if is_new { &self.arrived } else { &self.doubled };
        count.fetch_add(1, Ordering::Relaxed);
    }

    /// Notes how long a user has waited.
    pub(super) fn waited(&self, since: Instant) {
        self.delays.lock().push(since.elapsed());
    }

    /// The type of a stanza, which is empty if it has none. An error fails the measurement.
    pub(super) fn type_of(&self, stanza: &Element) -> String {
        let kind = stanza.attribute("type").unwrap_or_default();
        if kind == "error" {
            let text = String::from_utf8_lossy(stanza.bytes());
            let error = text.find("<error").map_or(&*text, |at| &text[at..]);
            self.error
                .lock()
                .get_or_insert_with(|| error.chars().take(400).collect());
        }
        kind.into_owned()
    }

    /// Waits for so many stanzas, or until the server rests without having sent them. The load has
    /// `begun` with the `meter`.
    pub(super) async fn figures(
        &self,
        server: &Server,
        due: u64,
        (meter, begun): (Meter, Instant),
    ) -> Result<Figures> {
        let (mut arrived, mut last) = (0, Instant::now());
        while arrived < due {
            sleep(POLL).await;
            if let Some(error) = self.error.lock().take() {
                bail!("a client got an error: {error}");
            }
            let now = self.arrived.load(Ordering::Relaxed);
            if now > arrived {
                (arrived, last) = (now, Instant::now());
            } else if last.elapsed() > TIMEOUT && server.busy(GLANCE).await < RESTING_PERCENT {
                break;
            }
        }
        // The acknowledgements belong to the cost.
        sleep(ACKNOWLEDGED).await;
        server.calm().await;
        let spent = meter.stop()();
        let mut delays = std::mem::take(&mut *self.delays.lock());
        delays.sort_unstable();
        let surplus = self.arrived.load(Ordering::Relaxed).saturating_sub(due);
        let doubled = surplus + self.doubled.load(Ordering::Relaxed);
        let mut figures = usage(server, spent);
        figures.extend([
            (Figure::CpuS, spent.cpu_us / 1e6),
            (Figure::CpuUs, spent.each(arrived).cpu_us),
            (Figure::DoneS, (last - begun).as_secs_f64()),
            (Figure::P50Ms, milliseconds(quantile(&delays, 0.5))),
            (Figure::P99Ms, milliseconds(quantile(&delays, 0.99))),
            (Figure::Lost, due.saturating_sub(arrived) as f64),
            (Figure::Disorder, doubled as f64),
        ]);
        Ok(figures)
    }

    /// Waits until the server has closed the streams of all clients, whose senders were dropped.
    pub(super) async fn left(self: Arc<Self>) {
        while Arc::strong_count(&self) > 1 {
            sleep(POLL).await;
        }
    }
}

const POLL: Duration = Duration::from_millis(10);
const ACKNOWLEDGED: Duration = Duration::from_millis(100);
const GLANCE: Duration = Duration::from_secs(1);
const RESTING_PERCENT: f64 = 10.0;
