//! The demo without the rest of the `xmpp` command line, so that `make demo` is built soon.

use std::io::{IsTerminal, stdout};
use std::process::ExitCode;

use clap::Parser;
use xmpp_demo::{DemoCommand, View};

/// Run a local cluster in which bridges exchange messages while nodes are killed.
#[derive(Debug, Parser)]
#[command(name = "xmpp-demo", version)]
struct Arguments {
    #[command(flatten)]
    demo: DemoCommand,
}

#[tokio::main]
async fn main() -> ExitCode {
    xmpp_base::security::tls::install_provider();
    let mut view = View::new(Box::new(stdout()), stdout().is_terminal());
    match Arguments::parse().demo.run(&mut view).await {
        Ok(outcome) if outcome.complaints.is_empty() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
