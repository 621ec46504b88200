//! The load of `xmpp-bench`: pairs of bridges or clients that exchange messages through a server,
//! and the latency of these.
//!
//! In window mode each direction of a pair keeps a number of messages on their way, which measures
//! the throughput. At a fixed rate messages are sent by the clock, and their latency counts from
//! the planned time, so that a stall shows in all delayed messages. Both ends are in this process
//! and share a clock.

mod direction;
mod end;
mod sending;

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use serde::Serialize;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use xmpp_demo::delivery_log::latencies;
use xmpp_tests::lab::TIMEOUT;

use self::direction::{Direction, Latency};
pub use self::end::Ends;
pub(crate) use self::sending::ticks;

/// The load to measure.
#[derive(Debug, Clone, Copy)]
pub struct Load {
    /// The mode of sending.
    pub mode: Mode,
    /// Size of a message in bytes, at least about 150 for its addresses and numbers.
    pub bytes: usize,
}

/// The mode of sending.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// This many messages on their way in each direction of each pair, at least 1.
    Window(u32),
    /// This many messages per second over all pairs and directions, at least 1.
    Rate(u32),
}

impl std::fmt::Display for Mode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Window(stanzas) => write!(f, "window:{stanzas}"),
            Self::Rate(rate) => write!(f, "rate:{rate}"),
        }
    }
}

impl std::str::FromStr for Mode {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let read = |count: &str| count.parse().ok().filter(|count| *count > 0);
        let found = match text.split_once(':') {
            Some(("window", count)) => read(count).map(Self::Window),
            Some(("rate", count)) => read(count).map(Self::Rate),
            _ => None,
        };
        found.ok_or_else(|| format!("{text:?} is neither window:N nor rate:N with N above 0"))
    }
}

/// The result of a measurement.
#[derive(Debug, Clone, Serialize)]
pub struct Measured {
    /// Messages received.
    pub received: u64,
    /// Duration in seconds.
    pub seconds: f64,
    /// Received messages per second.
    pub per_second: f64,
    /// Median latency in microseconds, from submission to receipt.
    pub p50_us: u64,
    /// 99th percentile.
    pub p99_us: u64,
    /// 99.9th percentile.
    pub p999_us: u64,
    /// The longest time without a delivery in one direction.
    pub gap_us: u64,
    /// Messages of the whole run that arrived.
    #[serde(skip)]
    pub delivered: u64,
    /// Messages of the whole run that arrived out of order or twice.
    pub disorder: u64,
    /// Messages of the whole run that did not arrive.
    pub lost: u64,
}

/// Connects all pairs, lets the load warm up, measures it while `during` runs, and waits for the
/// open messages.
///
/// # Errors
/// If a bridge is not registered in time.
pub async fn run<T>(
    ends: Ends,
    load: Load,
    warm_up: Duration,
    during: impl Future<Output = T>,
) -> Result<(Measured, T)> {
    run_and(ends, load, warm_up, during, async |result| result).await
}

/// Like [`run`], and calls `then` after the last message, while the ends are still connected.
pub(crate) async fn run_and<T, U>(
    ends: Ends,
    load: Load,
    warm_up: Duration,
    during: impl Future<Output = T>,
    then: impl AsyncFnOnce(T) -> U,
) -> Result<(Measured, U)> {
    let timeout = if ends.are_managed() {
        TIMEOUT
    } else {
        GIVEN_UP
    };
    let latency = Latency::default();
    let direction = |(from, to): (String, String)| {
        Arc::new(Direction::new(&from, &to, load.bytes, Arc::clone(&latency)))
    };
    let directions: Vec<_> = ends.routes().into_iter().map(direction).collect();
    let ends = ends.open(&directions).await?;
    let arrivals = || directions.iter().map(|one| one.arrivals.lock());
    // The nodes of ejabberd learn of a bridge only after its handshake was answered.
    sleep(warm_up / 4).await;
    let stop = CancellationToken::new();
    // The sending thread would otherwise continue after an error.
    let _stopped = stop.clone().drop_guard();
    let sending = sending::start(load.mode, &ends, &directions, &stop);

    sleep(warm_up).await;
    for mut one in arrivals() {
        one.gap = Duration::ZERO;
    }
    *latency.lock() = Some(latencies());
    let start = Instant::now();
    let result = during.await;
    let seconds = start.elapsed().as_secs_f64();
    let latency = latency.lock().take().context("the latencies")?;
    let silence = directions.iter().map(|one| one.silence()).max();

    stop.cancel();
    sending.join_all().await;
    // Among thousands of directions, each is silent most of the time.
    while directions.iter().any(|one| one.lost() > 0)
        && directions.iter().any(|one| one.silence() < timeout)
    {
        sleep(Duration::from_millis(5)).await;
    }
    let gap = arrivals().map(|one| one.gap).max().max(silence);
    let measured = Measured {
        received: latency.len(),
        seconds,
        per_second: latency.len() as f64 / seconds,
        p50_us: latency.value_at_quantile(0.5),
        p99_us: latency.value_at_quantile(0.99),
        p999_us: latency.value_at_quantile(0.999),
        gap_us: gap.context("a load has ends")?.as_micros().try_into()?,
        delivered: arrivals().map(|one| one.count).sum(),
        disorder: arrivals().map(|one| one.disorder).sum(),
        lost: directions.iter().map(|one| one.lost()).sum(),
    };
    let result = then(result).await;
    futures::future::join_all(ends.into_iter().map(end::End::close)).await;
    Ok((measured, result))
}

/// Without XEP-0198, what is missing after so long a silence will not come.
const GIVEN_UP: Duration = Duration::from_secs(2);
