//! `xmpp-bench-failover` kills and freezes nodes of a cluster under load, and prints the gaps in
//! the deliveries between bridges.
//!
//! Exits with 1 if a message was lost, duplicated or out of order, or if not all faults were made.
//! Missed aims are only printed.

use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use xmpp_bench::failover::{Plan, Selection, run};
use xmpp_bench::report::{Output, conclude, time};

/// Kills and freezes nodes of a cluster of three under load. Each fault waits until the cluster has
/// recovered from the last one.
#[derive(Debug, Parser)]
#[command(version)]
struct Arguments {
    /// Kinds of the faults, separated by commas.
    #[arg(long, value_enum, default_value = "all", value_delimiter = ',')]
    kind: Vec<Selection>,
    /// Delay the bytes between nodes by this round trip, and measure the latency before the first
    /// fault. Bridges stay near all nodes.
    #[arg(long, value_name = "TIME", value_parser = time)]
    round_trip: Option<Duration>,
    /// Number of faults of each kind.
    #[arg(long, value_name = "N", default_value = "50", value_parser = clap::value_parser!(u32).range(1..))]
    kills: u32,
    /// Messages per second over all pairs.
    #[arg(long, value_name = "N", default_value = "1000", value_parser = clap::value_parser!(u32).range(12..=20_000))]
    rate: u32,
    /// Duration of a freeze.
    #[arg(long, value_name = "TIME", default_value = "3s", value_parser = time)]
    freeze: Duration,
    /// Begin no fault after this time.
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = time)]
    within: Duration,
    /// Format of the figures on standard output; progress goes to standard error.
    #[arg(short, long, value_enum, default_value = "text")]
    output: Output,
}

#[tokio::main]
async fn main() -> ExitCode {
    xmpp_base::security::tls::install_provider();
    let arguments = Arguments::parse();
    let plan = Plan {
        kinds: arguments
            .kind
            .into_iter()
            .flat_map(Selection::kinds)
            .collect(),
        round_trip: arguments.round_trip,
        each: arguments.kills,
        rate: arguments.rate,
        freeze: arguments.freeze,
        within: arguments.within,
    };
    let bench = run(&plan, |line| eprintln!("{line}"));
    conclude(bench, arguments.output).await
}
