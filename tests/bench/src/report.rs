//! The output of both benchmarks: a table or a JSON object, with the aims.

use std::io::Write as _;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Result, bail};
use clap::ValueEnum;
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};
use xmpp_node_api::time::parse_duration;

/// The format of the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Output {
    /// Text for people.
    Text,
    /// One JSON object.
    Json,
}

/// The results of a benchmark.
pub trait Findings: Serialize {
    /// Text for people.
    fn text(&self) -> String;

    /// Descriptions of all failures.
    fn complaints(&self) -> Vec<String>;
}

/// A limit for a result.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Aim {
    /// The result with its unit.
    pub what: String,
    /// The measured value.
    pub seen: f64,
    /// The limit.
    pub below: f64,
    /// Whether the value is below the limit.
    pub met: bool,
}

impl Aim {
    /// Compares a value with its limit.
    pub fn new(what: impl Into<String>, seen: f64, below: f64) -> Self {
        Self {
            what: what.into(),
            seen,
            below,
            met: seen < below,
        }
    }
}

/// The aims as text, one for each line.
pub fn aims(aims: &[Aim]) -> String {
    let mut rows = vec![["aim", "below", "seen", ""].map(str::to_owned)];
    rows.extend(aims.iter().map(|aim| {
        let met = if aim.met { "met" } else { "MISSED" };
        [
            aim.what.clone(),
            format!("{}", aim.below),
            format!("{:.2}", aim.seen),
            met.to_owned(),
        ]
    }));
    table(&rows)
}

/// Aligns rows in columns: the first to the left, the others to the right.
pub fn table(rows: &[impl AsRef<[String]>]) -> String {
    let rows = rows.iter().map(AsRef::as_ref);
    let width = |column: usize| {
        rows.clone()
            .filter_map(|row| Some(row.get(column)?.chars().count()))
            .max()
    };
    let widths: Vec<usize> = (0..).map_while(width).collect();
    let mut text = String::new();
    for row in rows {
        let cells = row.iter().zip(&widths).enumerate();
        let cells = cells.map(|(column, (cell, &width))| match column {
            0 => format!("{cell:<width$}"),
            _ => format!("{cell:>width$}"),
        });
        let line = cells.collect::<Vec<_>>().join("  ");
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

/// The quantile of sorted values (nearest rank); zero without values.
pub fn quantile(sorted: &[Duration], share: f64) -> Duration {
    let rank = (sorted.len() as f64 * share).ceil() as usize;
    let index = rank.clamp(1, sorted.len().max(1)) - 1;
    sorted.get(index).copied().unwrap_or_default()
}

/// A duration in milliseconds.
pub fn milliseconds(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1000.0
}

/// Bytes in MiB.
pub fn mebibytes(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}

/// Reads a duration from the command line, such as `10s`; zero is refused.
///
/// # Errors
/// A description of the fault.
pub fn time(text: &str) -> Result<Duration, String> {
    let time = parse_duration(text).map_err(|error| error.to_string())?;
    match time.is_zero() {
        true => Err("must be more than nothing".to_owned()),
        false => Ok(time),
    }
}

/// Runs a benchmark until it ends or a signal stops it, and prints the results. Fails if there are
/// complaints or no results.
pub async fn conclude(
    bench: impl Future<Output = Result<impl Findings>>,
    output: Output,
) -> ExitCode {
    let printed = async {
        let found = until_asked(bench).await?;
        let text = match output {
            Output::Text => found.text(),
            Output::Json => serde_json::to_string(&found)? + "\n",
        };
        std::io::stdout().lock().write_all(text.as_bytes())?;
        Ok::<_, anyhow::Error>(found.complaints())
    };
    let complaints = match printed.await {
        Ok(complaints) => complaints,
        Err(error) => vec![format!("{error:#}")],
    };
    for complaint in &complaints {
        eprintln!("FAILED: {complaint}");
    }
    ExitCode::from(u8::from(!complaints.is_empty()))
}

async fn until_asked<T>(bench: impl Future<Output = Result<T>>) -> Result<T> {
    let stop = stop_signal()?;
    tokio::select! {
        // A benchmark that listens too can return what it has found so far.
        biased;
        done = bench => done,
        how = stop => bail!(how),
    }
}

/// Listens from now on. The future returns how the run was stopped.
pub(crate) fn stop_signal() -> Result<impl Future<Output = &'static str>> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => "interrupted",
            _ = terminate.recv() => "terminated",
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_by_nearest_rank() {
        let sorted: Vec<_> = (1..=200).map(Duration::from_millis).collect();
        assert_eq!(quantile(&sorted, 0.5), Duration::from_millis(100));
        assert_eq!(quantile(&sorted, 0.99), Duration::from_millis(198));
        assert_eq!(quantile(&sorted, 1.0), Duration::from_millis(200));
        assert_eq!(quantile(&sorted[..1], 0.01), Duration::from_millis(1));
        assert_eq!(quantile(&[], 0.5), Duration::ZERO);
    }

    #[test]
    fn columns_line_up() {
        let rows = [["a", "1", ""], ["long", "22", "x"]].map(|row| row.map(str::to_owned));
        assert_eq!(table(&rows), "a      1\nlong  22  x\n");
    }

    #[test]
    fn an_aim_that_is_just_reached_is_missed() {
        assert!(Aim::new("x", 9.9, 10.0).met);
        assert!(!Aim::new("x", 10.0, 10.0).met);
    }
}
