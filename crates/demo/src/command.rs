//! The command line of the demo, which `xmpp demo` and the small program `xmpp-demo` share.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;
use xmpp_node_api::time::parse_duration;

use crate::{DemoError, Fault, Options, Outcome, Plan, View, files, scenario};

/// Exits with status 0 if every message was delivered or bounced exactly once and in order, and the
/// counts of all nodes match.
#[derive(Debug, Args)]
pub struct DemoCommand {
    /// How long to send messages, such as `30s` [default: until Ctrl-C].
    #[arg(long = "for", value_name = "TIME", value_parser = duration, overrides_with = "duration")]
    duration: Option<Duration>,
    /// Total messages per second. With 0, the bridges connect but send nothing.
    #[arg(long, value_name = "N", default_value = "200", value_parser = clap::value_parser!(u32).range(..=100_000))]
    rate: u32,
    /// Node to kill periodically with SIGKILL. The node is restarted two seconds later.
    #[arg(long, value_enum, default_value = "none")]
    fault: Fault,
    /// Test a rolling upgrade from the `xmpp-node` binary in this directory. The demo upgrades
    /// each node to the current build under traffic, rolls back, upgrades again, and exits.
    /// `--for` is ignored.
    #[arg(long, value_name = "DIR", conflicts_with = "fault")]
    upgrade_from: Option<PathBuf>,
    /// Also set up chat for your own XMPP client, with two users, rooms, history, encryption and
    /// file uploads.
    #[arg(long, conflicts_with = "upgrade_from")]
    chat: bool,
    /// Interval between faults. The next fault is delayed until all nodes have recovered.
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = duration)]
    every: Duration,
    /// Directory for configuration, certificates, state, logs and demo.json. It must be empty, and
    /// is not deleted afterwards [default: a temporary directory, kept only after a failure].
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Number added to every port, so that several demos can run at once.
    #[arg(long, value_name = "N", default_value = "0")]
    port_offset: u16,
    /// Path to the server binary [default: `xmpp-node` in the same directory as this program].
    #[arg(long, value_name = "PATH", env = "XMPP_NODE_BIN")]
    xmpp_node: Option<PathBuf>,
}

impl DemoCommand {
    /// Runs the demo until its time is over or a signal ends it. A second signal kills the nodes.
    ///
    /// # Errors
    /// All of [`DemoError`]. The files of a failed demo are kept, and `view` says where.
    pub async fn run(self, view: &mut View) -> Result<Outcome, DemoError> {
        let signals = Signals::listen()?;
        let directory = DemoDirectory::new(self.dir)?;
        let present = files::find_binary(self.xmpp_node)?;
        let (binary, upgrade_to) = match self.upgrade_from {
            Some(other) => (
                files::find_binary(Some(other.join("xmpp-node")))?,
                Some(present),
            ),
            None => (present, None),
        };
        let mut plan = Plan::new(directory.path().to_owned(), binary);
        plan.port_offset = self.port_offset;
        view.say(&format!("writing files to {}", directory.path().display()));
        let options = Options {
            plan,
            duration: self.duration,
            rate: self.rate,
            fault: match upgrade_to {
                Some(_) => Fault::Upgrade,
                None => self.fault,
            },
            upgrade_to,
            every: self.every,
            chat: self.chat,
        };
        let outcome = tokio::select! {
            outcome = scenario::run(options, view, &signals.stop, log_bridges) => outcome,
            // Dropping the demo kills its nodes.
            () = signals.abort.cancelled() => Err(DemoError::Aborted),
        };
        match &outcome {
            Ok(outcome) if outcome.complaints.is_empty() => directory.clear(),
            Ok(_) | Err(_) => directory.keep(view),
        }
        outcome
    }
}

/// The directory of a demo.
enum DemoDirectory {
    /// A temporary one, which is removed after a success.
    Temporary(tempfile::TempDir),
    /// One that the user named.
    Given(PathBuf),
}

impl DemoDirectory {
    fn new(given: Option<PathBuf>) -> Result<Self, DemoError> {
        if let Some(dir) = given {
            return Ok(Self::Given(dir));
        }
        let made = tempfile::Builder::new().prefix("xmpp-demo-").tempdir();
        let fault =
            |error| DemoError::System(format!("cannot create a temporary directory: {error}"));
        made.map(Self::Temporary).map_err(fault)
    }

    fn path(&self) -> &Path {
        match self {
            Self::Temporary(dir) => dir.path(),
            Self::Given(dir) => dir,
        }
    }

    fn clear(self) {
        if let Self::Temporary(dir) = self {
            // A directory left in /tmp must not make the demo fail.
            let _ = dir.close();
        }
    }

    /// Keeps the files of a failed demo if a node has run.
    fn keep(self, view: &mut View) {
        view.leave();
        if !self.path().join("xmpp1.log").exists() {
            return self.clear();
        }
        let dir = match self {
            Self::Temporary(dir) => dir.keep(),
            Self::Given(dir) => dir,
        };
        view.say(&format!("logs are in {}", dir.display()));
    }
}

/// The effects of the first and the second signal.
struct Signals {
    /// Ends the demo and prints its result.
    stop: CancellationToken,
    /// Kills the nodes and ends at once.
    abort: CancellationToken,
}

impl Signals {
    fn listen() -> Result<Self, DemoError> {
        let open = |kind| {
            signal(kind).map_err(|error| {
                DemoError::System(format!("cannot install signal handlers: {error}"))
            })
        };
        let mut interrupt = open(SignalKind::interrupt())?;
        let mut terminate = open(SignalKind::terminate())?;
        let mut hangup = open(SignalKind::hangup())?;
        let stop = CancellationToken::new();
        let abort = CancellationToken::new();
        let first = stop.clone();
        let second = abort.clone();
        tokio::spawn(async move {
            for token in [first, second] {
                tokio::select! {
                    _ = interrupt.recv() => {}
                    _ = terminate.recv() => {}
                    _ = hangup.recv() => {}
                }
                token.cancel();
            }
        });
        Ok(Self { stop, abort })
    }
}

/// Writes the log of the bridges to a file, since the screen shows the picture.
fn log_bridges(dir: &Path) {
    let Ok(file) = File::create(dir.join("bridges.log")) else {
        return;
    };
    let filter = std::env::var("XMPP_LOG").unwrap_or_else(|_| "info".to_owned());
    // This fails only if a caller has set up logging before.
    let _ = tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::try_new(filter).unwrap_or_else(|_| EnvFilter::new("info")))
        .with_writer(file)
        .with_ansi(false)
        .try_init();
}

fn duration(text: &str) -> Result<Duration, String> {
    match parse_duration(text) {
        Ok(Duration::ZERO) => Err("must be greater than zero".to_owned()),
        Ok(duration) => Ok(duration),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches as _};

    use super::*;

    fn read(line: &str) -> Result<DemoCommand, String> {
        let command = DemoCommand::augment_args(Command::new("demo"));
        let matches = command.try_get_matches_from(line.split(' '));
        let read = matches.and_then(|matches| DemoCommand::from_arg_matches(&matches));
        read.map_err(|error| error.to_string())
    }

    #[test]
    fn without_flags_it_runs_until_stopped_and_kills_nobody() {
        let demo = read("demo").expect("no flag is needed");
        assert_eq!(demo.duration, None);
        assert_eq!((demo.rate, demo.port_offset), (200, 0));
        assert_eq!(demo.fault, Fault::None);
        assert_eq!(demo.every, Duration::from_secs(10));
        assert_eq!(demo.dir, None);
    }

    #[test]
    fn every_flag_is_read() {
        let line =
            "demo --for 30s --rate 1000 --fault follower --every 500ms --dir d --port-offset 7";
        let demo = read(line).expect("all flags are known");
        assert_eq!(demo.duration, Some(Duration::from_secs(30)));
        assert_eq!((demo.rate, demo.port_offset), (1000, 7));
        assert_eq!(demo.fault, Fault::Follower);
        assert_eq!(demo.every, Duration::from_millis(500));
        assert_eq!(demo.dir, Some(PathBuf::from("d")));
        for fault in ["leader", "any", "none"] {
            read(&format!("demo --fault {fault}")).expect("a fault");
        }
    }

    #[test]
    fn what_makes_no_sense_is_refused() {
        for (flags, word) in [
            ("--rate 100001", "--rate"),
            ("--for 30", "--for"),
            ("--every 0s", "--every"),
            ("--fault all", "--fault"),
            ("--port-offset 70000", "--port-offset"),
        ] {
            let error = read(&format!("demo {flags}")).expect_err("no sense");
            assert!(error.contains(word), "{error}");
        }
    }
}
