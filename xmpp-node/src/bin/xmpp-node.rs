//! The server process: its arguments, settings, signals and exit code. Everything else is in the
//! library.
//!
//! | Exit code | Meaning |
//! |---|---|
//! | 0 | stopped as asked, or the configuration is valid |
//! | 1 | the configuration is not valid, or the node failed |
//! | 2 | the command line cannot be used |
//! | 65 | with `--detailed-exit-codes`, instead of 1: the node's files are damaged |
//! | 78 | with `--detailed-exit-codes`, instead of 1: the configuration file itself is not valid |
//! | 130 | asked a second time to stop, and stopped at once |

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::{CommandFactory, Parser, ValueEnum};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;
use xmpp_admin::connection::{AdminClient, Endpoint};
use xmpp_base::runtime::config_file;
use xmpp_base::security::tls::authorities::renew_before_start;
use xmpp_node::node::copies::{self, Origin};
use xmpp_node::node::settings::Settings;
use xmpp_node_api::time::Timestamp;
use xmpp_node_api::version::{TooOld, VERSION};
use xmpp_replication::consensus::{is_damage, rescue};
use xmpp_replication::poison::supervision;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Run one node of a fault-tolerant XMPP cluster.
#[derive(Debug, Parser)]
#[command(name = "xmpp-node", version = VERSION)]
struct Arguments {
    /// Path of the TOML configuration file.
    #[arg(long, value_name = "FILE", env = "XMPP_CONFIG")]
    config: PathBuf,
    /// Validate the configuration and the files that it references, and check that this release
    /// can replace the running one. Then exit.
    #[arg(long)]
    check: bool,
    /// Shut down gracefully when standard input is closed. Use this with a pipe to stop the node
    /// when its parent process exits.
    #[arg(long)]
    exit_with_parent: bool,
    /// Use other exit codes than 1 for failures that a restart cannot fix: 65 for damaged data
    /// files, and 78 for an invalid configuration file.
    #[arg(long, env = "XMPP_NODE_DETAILED_EXIT_CODES")]
    detailed_exit_codes: bool,
    /// Number of connection threads to run in addition to the consensus thread, or 0 for none. By
    /// default, the threads are used only under load [default: the number of cores minus one,
    /// or 0 on a host with two cores].
    #[arg(long, value_name = "N", env = "XMPP_NODE_THREADS", value_parser = clap::value_parser!(u8))]
    threads: Option<u8>,
    /// Halt the node if applying one step of the Raft log takes longer than this timeout.
    #[arg(long, value_name = "SECONDS", env = "XMPP_NODE_APPLY_TIMEOUT", default_value_t = supervision::DEFAULT_TIMEOUT.as_secs(), value_parser = clap::value_parser!(u64).range(1..))]
    apply_timeout: u64,
    /// Set by the operator: accept a volume that was copied from this XmppCluster.
    #[arg(long, value_name = "NAMESPACE/NAME")]
    copy_of: Option<String>,
    /// Set by the operator: do not connect to PostgreSQL, the bucket for files, an ACME CA or
    /// remote XMPP servers.
    #[arg(long)]
    isolated: bool,
    /// Log filter, such as `info` or `warn,xmpp_node=debug`.
    #[arg(long, value_name = "FILTER", env = "XMPP_LOG", default_value = "info,openraft=error,rustls::common_state=error", value_parser = filter)]
    log_filter: String,
    /// Path of the log file, if you redirect standard error to one. The node reopens the file on
    /// SIGHUP and rotates it at 16 MiB.
    #[arg(long, value_name = "FILE", env = "XMPP_LOG_FILE")]
    log_file: Option<PathBuf>,
    /// Format of the log on standard error.
    #[arg(
        long,
        value_name = "FORMAT",
        env = "XMPP_LOG_FORMAT",
        value_enum,
        default_value = "text"
    )]
    log_format: LogFormat,
}

/// How a log is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum LogFormat {
    /// Human-readable lines.
    Text,
    /// One JSON object per line.
    Json,
}

fn main() -> ExitCode {
    // `xmpp-node man` prints the page of the manual, for packages.
    if std::env::args_os().nth(1).is_some_and(|word| word == "man") {
        let page = clap_mangen::Man::new(Arguments::command());
        return match page.render(&mut std::io::stdout()) {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => fail(&error),
        };
    }

    xmpp_base::security::identity::write_for_owner_alone();
    if let [_, request, dir] = &*Vec::from_iter(std::env::args_os())
        && let Some(answered) = rescue::answer(request, dir.as_ref(), std::io::stdout().lock())
    {
        return answered.map_or_else(|error| fail(&error), |()| ExitCode::SUCCESS);
    }

    xmpp_base::security::tls::install_provider();
    let arguments = Arguments::parse();

    let started = Instant::now();
    // PID 1 of a container does not wait for the clock: it ignores signals until it has handlers,
    // and is restarted when it exits.
    let is_supervised = arguments.exit_with_parent || std::process::id() == 1;
    let waits_for_clock = !arguments.check && !is_supervised;
    let mut told = false;
    let mut renewed = false;
    let settings = loop {
        let error = match Settings::load(&arguments.config) {
            Ok(settings) => break settings,
            Err(error) => error,
        };
        if arguments.detailed_exit_codes && is_invalid(&arguments.config) {
            return fail_with(EX_CONFIG, &error);
        }
        let waits = waits_for_clock && error.is_transient() && started.elapsed() < CLOCK_TIMEOUT;

        // This precedes the wait, because a clock that was ahead may have issued the certificate.
        if !arguments.check && !renewed {
            match renew_before_start(&arguments.config) {
                Ok(true) => {
                    let _ = writeln!(std::io::stderr(), "the certificate for clients was renewed");
                    renewed = true;
                    continue;
                }
                Err(cause) if !waits => {
                    return fail(&format!(
                        "{error}\nthe certificate for clients cannot be renewed: {cause:#}"
                    ));
                }
                Ok(false) | Err(_) => {}
            }
        }
        if !waits {
            return fail(&error);
        }

        // Some hosts start with a wrong clock, and get the time from the network a little later.
        if !told {
            let now = Timestamp::now();
            let _ = writeln!(
                std::io::stderr(),
                "{error}\nthe system time is {now}: waiting for the clock to be corrected"
            );
            told = true;
        }
        std::thread::sleep(CLOCK_PERIOD);
        renewed = false;
    };

    if arguments.check {
        return check(&settings);
    }

    let filter = EnvFilter::new(&arguments.log_filter);
    xmpp_admin_pages::log::start(filter, arguments.log_format == LogFormat::Json);
    for skipped in settings.tokens.iter().flat_map(|tokens| tokens.skipped()) {
        tracing::warn!("clients.token.jwks: {skipped}");
    }

    let failed = |error: anyhow::Error| {
        if arguments.detailed_exit_codes && is_damage(&error) {
            return fail_with(EX_DATAERR, &format_args!("{error:#}"));
        }
        fail(&format_args!("{error:#}"))
    };

    let origin = Origin {
        copy_of: arguments.copy_of.as_deref(),
        is_isolated: arguments.isolated,
    };
    if let Err(error) = copies::admit(&settings, origin) {
        return failed(error);
    }

    supervision::enable(Duration::from_secs(arguments.apply_timeout));
    // The node runs on this thread. Streams get further threads under load, and the Raft log has
    // its own.
    let runtime = match tokio::runtime::Builder::new_current_thread()
        // A thread for blocking work holds up to 1 MiB of free memory. These threads take turns, so
        // with the default of 10 s, periodic work keeps most of those of a burst alive.
        .thread_keep_alive(Duration::from_secs(2))
        .enable_all()
        .build()
    {
        Ok(runtime) => runtime,
        Err(error) => return fail(&error),
    };

    let served = async {
        if let Some(file) = arguments.log_file {
            tokio::spawn(xmpp_base::runtime::log_file::keep(file));
        }
        return_free_memory()?;
        xmpp_base::runtime::stream_threads::start(arguments.threads.map(usize::from))?;
        serve(settings, arguments.exit_with_parent).await
    };
    match runtime.block_on(served) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => failed(error),
    }
}

/// Finishes `--check` for settings that have loaded.
fn check(settings: &Settings) -> ExitCode {
    for skipped in settings.tokens.iter().flat_map(|tokens| tokens.skipped()) {
        let _ = writeln!(std::io::stderr(), "warning: clients.token.jwks: {skipped}");
    }

    if let Some(too_old) = too_old_member(&settings.listen.socket) {
        return fail(&format_args!("{too_old}: {}", TooOld::FIX));
    }
    let _ = writeln!(std::io::stdout(), "configuration is valid");
    ExitCode::SUCCESS
}

/// A member beside which this build would not start, according to the node that runs now.
fn too_old_member(socket: &Path) -> Option<TooOld> {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().build().ok()?;
    let client = AdminClient::new(Endpoint::Socket(socket.to_owned())).with_watchdog();
    let status = runtime.block_on(client.status()).ok()?;

    let mut running = status.peers.iter().filter(|peer| peer.reachable);
    running.find_map(|peer| {
        // Nodes of the first release neither report their build nor ask for that of others.
        let version = match &peer.build {
            Some(build) => build.version.as_deref().unwrap_or("0.1.0"),
            None => &status.version,
        };
        TooOld::of(&peer.name, version)
    })
}

/// Whether the text of the configuration is wrong. Any other fault may pass: a file can be on a
/// disk that is mounted later, and another program can renew a certificate.
fn is_invalid(config: &Path) -> bool {
    let is_valid = |text: &str| {
        config_file::parse_file(text).is_ok_and(|it| it.validation_errors().is_empty())
    };
    config_file::read_text(config).is_ok_and(|text| !is_valid(&text))
}

/// Starts a thread that returns memory to the system once it has been free for a second. By itself,
/// the allocator waits four seconds, and then for further allocations, of which an idle node has
/// few.
fn return_free_memory() -> std::io::Result<()> {
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_mult, 1);

    let thread = std::thread::Builder::new().name("allocator".to_owned());
    thread.spawn(|| {
        loop {
            std::thread::sleep(Duration::from_secs(1));
            mimalloc::collect(false);
        }
    })?;
    Ok(())
}

async fn serve(settings: Settings, exit_with_parent: bool) -> anyhow::Result<()> {
    let shutdown = CancellationToken::new();
    if exit_with_parent {
        let gone = shutdown.clone();
        // With the runtime's own reader of standard input, the process could not end.
        std::thread::Builder::new()
            .name("parent".to_owned())
            .spawn(move || {
                let ended = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
                tracing::info!(?ended, "standard input was closed; stopping");
                gone.cancel();
            })?;
    }

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let asked = shutdown.clone();
    tokio::spawn(async move {
        for time in 1.. {
            let name = tokio::select! {
                _ = terminate.recv() => "SIGTERM",
                _ = interrupt.recv() => "SIGINT",
            };
            if time > 1 {
                std::process::exit(130);
            }
            tracing::info!(signal = name, "stopping");
            asked.cancel();
        }
    });

    xmpp_node::run(settings, shutdown).await
}

/// How long a node waits for the right time. Then it ends, and systemd starts it again.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(600);
/// How often the waiting node looks at the clock.
const CLOCK_PERIOD: Duration = Duration::from_secs(5);

// From `sysexits.h`. The systemd unit lists these codes.
const EX_DATAERR: u8 = 65;
const EX_CONFIG: u8 = 78;

fn fail(error: &dyn std::fmt::Display) -> ExitCode {
    fail_with(1, error)
}

fn fail_with(code: u8, error: &dyn std::fmt::Display) -> ExitCode {
    let _ = writeln!(std::io::stderr(), "{error}");
    ExitCode::from(code)
}

fn filter(text: &str) -> Result<String, String> {
    EnvFilter::try_new(text)
        .map(|_| text.to_owned())
        .map_err(|error| error.to_string())
}
