//! The `callbridge` command keeps one Call Bridge registered with the cluster, for a local
//! component (side-car) or as a test that answers pings.

mod admin_pages;
mod arguments;
mod runner;
mod saved_settings;

use std::io::Write;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::Context;
use callbridge::{Bridge, Receiver, State};
use clap::{CommandFactory, Parser};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;
use xmpp_protocol::stanza::Kind;
use xmpp_protocol::xml::element;

use crate::arguments::{Arguments, LogFormat};
use crate::runner::Runner;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    // `callbridge man` prints the manual page, for packages.
    if std::env::args_os().nth(1).is_some_and(|word| word == "man") {
        let page = clap_mangen::Man::new(Arguments::command());
        return match page.render(&mut std::io::stdout()) {
            Ok(()) => ExitCode::SUCCESS,
            Err(_) => ExitCode::FAILURE,
        };
    }
    let given: Vec<_> = std::env::args_os().collect();
    if let Some(fault) = xmpp_admin::arguments::pasted_key(&Arguments::command(), &given) {
        eprintln!("callbridge: {fault}");
        return ExitCode::from(2);
    }
    let arguments = Arguments::parse();
    let filter = std::env::var(EnvFilter::DEFAULT_ENV).unwrap_or_else(|_| "info".to_owned());
    let filter = EnvFilter::try_new(filter).unwrap_or_else(|_| EnvFilter::new("info"));
    xmpp_admin_pages::log::start(filter, arguments.log_format == LogFormat::Json);
    match run(arguments).await {
        Ok(0) => ExitCode::SUCCESS,
        Ok(unaccepted) => {
            tracing::error!(
                unaccepted,
                "stopped before the server accepted all sent stanzas"
            );
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("callbridge: {error:#}");
            ExitCode::from(2)
        }
    }
}

/// Runs until a signal, and returns the number of stanzas that were not accepted.
async fn run(arguments: Arguments) -> anyhow::Result<u64> {
    let shutdown = CancellationToken::new();
    tokio::spawn(cancel_on_signal(shutdown.clone())?);
    let print_status = arguments.status;
    let watch = move |bridge: &Bridge| {
        if print_status {
            tokio::spawn(report(bridge.clone()));
        }
    };
    if arguments.probe {
        let config = arguments.config()?;
        let jid = config.jid();
        let (bridge, mut receiver) = Bridge::start(config)?;
        watch(&bridge);
        tokio::select! {
            probed = probe(&jid, &bridge, &mut receiver) => probed?,
            () = shutdown.cancelled() => anyhow::bail!("interrupted before the test message was received"),
        }
        return Ok(bridge.stop().await);
    }
    let page = arguments.web()?;
    let runner = Arc::new(Runner::new(arguments));
    let served = match page {
        Some(page) => Some(admin_pages::serve(page, Arc::clone(&runner), shutdown.clone()).await?),
        None => None,
    };
    let unaccepted = runner.run(shutdown.clone(), watch).await?;
    shutdown.cancel();
    if let Some(served) = served {
        // The server ends by itself. A panic in it does not change the exit code.
        let _ = served.await;
    }
    Ok(unaccepted)
}

/// Sends one message to the bridge itself, through the cluster.
async fn probe(jid: &str, bridge: &Bridge, receiver: &mut Receiver) -> anyhow::Result<()> {
    let since_epoch = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    let id = format!("probe-{}", since_epoch.unwrap_or_default().as_nanos());
    let message = String::from(
        element("message")
            .attr("from", jid)
            .attr("to", jid)
            .attr("id", &id)
            .child(element("body").text("probe")),
    );
    let round_trip = async {
        bridge.send(message.into()).await?;
        while let Some(incoming) = receiver.recv().await {
            if incoming.kind == Kind::Message && incoming.id().as_deref() == Some(&id) {
                // The message may also come back as an error.
                let error = incoming.stanza_type().as_deref() == Some("error");
                anyhow::ensure!(!error, "the test message was returned with an error");
                return Ok(());
            }
        }
        anyhow::bail!("the bridge was stopped")
    };
    match tokio::time::timeout(PROBE_TIMEOUT, round_trip).await {
        Ok(outcome) => outcome?,
        Err(_) => anyhow::bail!(
            "the test message was not received within {} s",
            PROBE_TIMEOUT.as_secs()
        ),
    }
    tracing::info!("the test message was received");
    Ok(())
}

/// The longest wait for the message. A new cluster has to start first.
const PROBE_TIMEOUT: Duration = Duration::from_secs(120);

fn cancel_on_signal(shutdown: CancellationToken) -> anyhow::Result<impl Future<Output = ()>> {
    let mut terminate = signal(SignalKind::terminate()).context("SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("SIGINT")?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => (),
            _ = interrupt.recv() => (),
        }
        shutdown.cancel();
    })
}

/// Prints the status as a line of JSON at every change, and at least every five seconds.
async fn report(bridge: Bridge) {
    let mut status = bridge.status();
    loop {
        let now = status.borrow_and_update().clone();
        let json = now.to_json(bridge.counters(), SystemTime::now());
        // The reader may be gone, and a stopped bridge does not change any more.
        if writeln!(std::io::stdout(), "{json}").is_err() || now.state == State::Stopped {
            return;
        }
        let changed = tokio::time::timeout(Duration::from_secs(5), status.changed()).await;
        if let Ok(Err(_)) = changed {
            return;
        }
    }
}
