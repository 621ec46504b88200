//! Shows what the latency of a stanza is made of: `xmpp-bench --trace`.
//!
//! Beside a load, two further bridges on the two followers exchange stanzas that the nodes trace
//! ([`xmpp_observability::trace`]). The path between two followers is the longest one. The
//! times in the logs of all nodes are joined, which works because the nodes share the clock of this
//! machine. Each line of a log adds some microseconds to the next step.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result, ensure};
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout};
use xmpp_demo::files::find_binary;
use xmpp_observability::trace::{MARK, Step, numbers};
use xmpp_tests::lab::{Lab, TIMEOUT, until};

use crate::load::{self, Ends, Load, Mode};
use crate::report::{Findings, milliseconds, quantile, table};
use crate::server::{Server, Transport};

/// The value of `XMPP_LOG` that the nodes must inherit.
pub const LOG_FILTER: &str = "warn,xmpp_node::observability::trace=trace";

/// The results for each load.
#[derive(Debug, Serialize)]
pub struct Traces(Vec<Trace>);

#[derive(Debug, Serialize)]
struct Trace {
    mode: String,
    stanzas: usize,
    /// Messages of the load that were lost, doubled or out of order.
    faults: u64,
    spans: Vec<Span>,
}

#[derive(Debug, Serialize)]
struct Span {
    name: &'static str,
    p50_ms: f64,
    p99_ms: f64,
    /// The mean of the hundredth of the stanzas that took longest from bridge to bridge.
    slowest_ms: f64,
}

/// The moments of a stanza, since 1970: when it was sent, and the end of each of [`SPANS`].
type Path = [Duration; SPANS.len() + 1];
/// When each node first logged a step of a stanza.
type Logged = BTreeMap<(u64, String), BTreeMap<usize, Duration>>;

/// Follows stanzas through a new cluster of three nodes for each load.
///
/// # Errors
/// If the cluster does not start, a stanza does not arrive, or a step of it was not logged.
pub async fn run(modes: &[Mode], bytes: usize, during: Duration) -> Result<Traces> {
    let mut traces = Vec::new();
    for &mode in modes {
        traces.push(trace(Load { mode, bytes }, during).await?);
    }
    Ok(Traces(traces))
}

async fn trace(load: Load, during: Duration) -> Result<Trace> {
    let server = Server::ours(&find_binary(None)?, 3, 2).await?;
    let (lab, leader) = (server.lab().context("is ours")?, server.first().await?);
    let bridge = |name, node: usize| server.bridge(name, leader + node, Transport::Tls);
    let (from, to) = (bridge("cb3", 1), bridge("cb4", 2));
    let head = format!("<message from='{}' to='{}'", from.jid(), to.jid());
    let (sender, _answers) = lab.bridge_of(from).await?;
    let (_recipient, mut incoming) = lab.bridge_of(to).await?;
    let probing = async {
        let (end, mut times) = (Instant::now() + during, Vec::new());
        while Instant::now() < end {
            let (number, sent) = (times.len() as u64, now());
            let stanza = format!("{head} id='{MARK}{number}'/>");
            sender.send(stanza.into()).await?;
            let stanza = timeout(TIMEOUT, incoming.recv()).await?;
            times.push((sent, now()));
            let stanza = stanza.context("the recipient has stopped")?;
            ensure!(numbers(stanza.bytes()).eq([number]), "another stanza came");
            sleep(PAUSE).await;
        }
        Ok(times)
    };
    let ends = Ends::Bridges(vec![bridge("cb1", 0), bridge("cb2", 1)]);
    let (measured, times) = load::run(ends, load, during / 5, probing).await?;
    let times = times?;
    let paths = || -> Option<Vec<Path>> {
        let logged = read(lab).ok()?;
        let path = |(times, number)| path(&logged, number, times, (leader + 2) % 3);
        times.iter().copied().zip(0..).map(path).collect()
    };
    until("all steps are logged", async || paths().is_some()).await?;
    Ok(Trace {
        mode: load.mode.to_string(),
        stanzas: times.len(),
        faults: measured.lost + measured.disorder,
        spans: spans(paths().context("the logs were complete")?),
    })
}

fn now() -> Duration {
    let now = SystemTime::now();
    now.duration_since(UNIX_EPOCH).unwrap_or_default()
}

fn read(lab: &Lab) -> Result<Logged> {
    let fields = |line: &str| {
        let field = |name| line.split(' ').find_map(|word| word.strip_prefix(name));
        let key = (field("stanza=")?.parse().ok()?, field("step=")?.to_owned());
        Some((key, Duration::from_micros(field("unix_us=")?.parse().ok()?)))
    };
    let mut logged = Logged::new();
    for node in 0..lab.cluster.sites().len() {
        for (key, time) in lab.log(node)?.lines().filter_map(fields) {
            logged.entry(key).or_default().entry(node).or_insert(time);
        }
    }
    Ok(logged)
}

fn path(
    logged: &Logged,
    number: u64,
    (sent, received): (Duration, Duration),
    recipient: usize,
) -> Option<Path> {
    let nodes = |step: Step| logged.get(&(number, format!("{step:?}")));
    let nth = |step, earlier: usize| {
        let mut times: Vec<_> = nodes(step)?.values().copied().collect();
        times.sort();
        times.get(earlier).copied()
    };
    Some([
        sent,
        nth(Step::Read, 0)?,
        nth(Step::Checked, 0)?,
        nth(Step::Forwarded, 0)?,
        nth(Step::Batched, 0)?,
        nth(Step::Synced, 1)?,
        *nodes(Step::Applied)?.get(&recipient)?,
        nth(Step::Written, 0)?,
        received,
        nth(Step::Confirmed, 0)?,
    ])
}

fn spans(mut paths: Vec<Path>) -> Vec<Span> {
    paths.sort_by_key(|path| path[RECEIVED].saturating_sub(path[0]));
    let span = |name, from: usize, to: usize| {
        let took = |path: &Path| path[to].saturating_sub(path[from]);
        let mut times: Vec<Duration> = paths.iter().map(took).collect();
        let slowest = &times[times.len() * 99 / 100..];
        let slowest_ms = milliseconds(slowest.iter().sum()) / slowest.len() as f64;
        times.sort();
        Span {
            name,
            p50_ms: milliseconds(quantile(&times, 0.5)),
            p99_ms: milliseconds(quantile(&times, 0.99)),
            slowest_ms,
        }
    };
    let each = SPANS.into_iter().zip(0..);
    let mut spans: Vec<Span> = each.map(|(name, at)| span(name, at, at + 1)).collect();
    spans.insert(RECEIVED, span("= from bridge to bridge", 0, RECEIVED));
    spans
}

impl Findings for Traces {
    fn text(&self) -> String {
        let tables = self.0.iter().map(|trace| {
            let title = format!("{} stanzas beside {}", trace.stanzas, trace.mode);
            let head = [&title, "p50 ms", "p99 ms", "mean of the slowest 1 %"];
            let mut rows = vec![head.map(str::to_owned)];
            rows.extend(trace.spans.iter().map(|span| {
                let times = [span.p50_ms, span.p99_ms, span.slowest_ms];
                let [p50, p99, slowest] = times.map(|time| format!("{time:.3}"));
                [span.name.to_owned(), p50, p99, slowest]
            }));
            table(&rows)
        });
        tables.collect::<Vec<_>>().join("\n")
    }

    fn complaints(&self) -> Vec<String> {
        let broken = self.0.iter().filter(|trace| trace.faults > 0);
        let complain = |Trace { mode, faults, .. }: &Trace| {
            format!("{mode}: {faults} messages lost, doubled or out of order")
        };
        broken.map(complain).collect()
    }
}

/// The numbers are those of the steps in ARCHITECTURE.md.
const SPANS: [&str; 9] = [
    "1 read from the sender's socket",
    "2 checked",
    "3 put into a chunk",
    "4 put into an entry by the leader",
    "5 synced by a majority",
    "6 applied by the recipient's node",
    "7 written to the recipient's socket",
    "  read by the recipient",
    "8 confirmed",
];
/// The place in a [`Path`] at which the recipient has the stanza.
const RECEIVED: usize = 8;
/// Between the arrival of a stanza and the next one, so that they add little to the load.
const PAUSE: Duration = Duration::from_millis(5);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_stanzas_show_the_step_that_held_them_up() {
        let path = |stall: u64| -> Path {
            std::array::from_fn(|at| Duration::from_millis(at as u64 + stall * u64::from(at >= 5)))
        };
        let mut paths = vec![path(0); 200];
        (paths[3], paths[90]) = (path(10), path(30));
        let seen: Vec<_> = spans(paths)
            .iter()
            .map(|it| (it.p50_ms, it.slowest_ms))
            .collect();
        assert_eq!(seen[3..6], [(1.0, 1.0), (1.0, 21.0), (1.0, 1.0)]);
        assert_eq!(seen[RECEIVED], (8.0, 28.0));
    }
}
