//! `kubectl xmpp`: inspects and administers an `XmppCluster` with the permissions of its user. Each
//! command has a file of its own.
//!
//! The plugin reads no Secret, except that of a bridge for `bridge secret --reveal`. If a
//! permission is missing, it reports that and shows the rest.
//!
//! **The plugin asks members by running the `xmpp` command line in their pods.** The admin port
//! accepts only certificates of the internal CA, and its users would have to read that CA's key to
//! make one. An aggregated API server would be one more component that must be available, just when
//! something else is not.
//!
//! | Exit code | Meaning |
//! |---|---|
//! | 0 | success |
//! | 1 | the command found a fault, was refused, or its object does not exist |
//! | 2 | the command line, or a file that it names, cannot be used |
//! | 3 | the API server was not reached |

mod access;
mod backup;
mod bridge;
mod doctor;
mod failure;
mod kubectl;
mod leader;
mod next;
mod picture;
mod remote;
mod report;
mod rollback;
mod status;
mod syntax;
mod text;
mod web;

use std::ffi::OsString;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use serde::Serialize;
use xmpp_admin::arguments;
use xmpp_admin::progress::with_wait_notice;

use self::access::Access;
pub use self::access::RIGHTS;
use self::backup::BackupCommand;
use self::bridge::BridgeCommand;
use self::failure::Failure;
use self::kubectl::Kubectl;
use self::picture::Picture;
use self::remote::{Import, Passed, Remote};
pub use self::syntax::command;
use self::web::WebCommand;
use crate::crd::released::RELEASES;
use crate::kubeconfig;

/// Inspect and administer XMPP clusters on Kubernetes.
#[derive(Debug, Parser)]
#[command(
    name = "kubectl-xmpp",
    bin_name = "kubectl xmpp",
    version,
    disable_help_subcommand = true
)]
struct Cli {
    #[command(flatten)]
    target: Target,
    /// Output format.
    #[arg(short, long, global = true, value_enum, default_value = "text")]
    output: Output,
    #[command(subcommand)]
    command: Command,
}

/// Selects API server and namespace with kubectl's own options.
#[derive(Args, Debug, Default)]
struct Target {
    /// Namespace of the cluster. Default: the namespace of the current context.
    #[arg(short, long, global = true, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Name of the XmppCluster. Default: the only one in the namespace.
    #[arg(long, global = true, value_name = "NAME")]
    xmpp_cluster: Option<String>,
    #[command(flatten)]
    connection: kubeconfig::Options,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Output {
    Text,
    Json,
    Yaml,
}

impl Output {
    /// The value as JSON or YAML, or the text.
    fn print(self, value: &impl Serialize, text: impl FnOnce() -> String) -> String {
        match self {
            Self::Text => text(),
            Self::Json => text::json(value),
            Self::Yaml => text::yaml(value),
        }
    }
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Show the status of the cluster and of each member.
    Status {
        /// Name of the XmppCluster. Optional if the namespace has only one.
        name: Option<String>,
    },
    /// Show the operator's next step and the reason for it.
    Plan {
        /// Name of the XmppCluster. Optional if the namespace has only one.
        name: Option<String>,
    },
    /// Transfer leadership to another member.
    TransferLeader {
        /// Name of the XmppCluster.
        name: String,
        /// Pod of the new leader. Default: the most up-to-date member.
        #[arg(long, value_name = "POD")]
        to: Option<String>,
    },
    /// List problems and how to fix them.
    Doctor {
        /// Name of the XmppCluster. Optional if the namespace has only one.
        name: Option<String>,
    },
    /// List what to change before you go back to the previous operator.
    ///
    /// Checks the XmppClusters and XmppBridges of all namespaces, or with -n those of one.
    CheckRollback {
        /// The release of the previous operator.
        #[arg(long, value_name = "RELEASE", default_value = RELEASES[0], value_parser = [RELEASES[0]])]
        to: String,
    },
    /// Show the connection settings of a bridge.
    #[command(subcommand)]
    Bridge(BridgeCommand),
    /// Collect status, Events and logs for support, without Secrets.
    Report {
        /// Name of the XmppCluster. Optional if the namespace has only one.
        name: Option<String>,
        /// Name of the new archive (.tar.gz, .tgz) or directory. Default: `<name>-report.tar.gz`.
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
    },
    /// Open the web pages in a browser, through a port forward.
    Web(WebCommand),
    /// Manage users: list, show, add, set, remove and more.
    #[command(alias = "users")]
    User(Passed),
    /// Manage groups, whose members share contacts and rooms.
    #[command(alias = "groups")]
    Group(Passed),
    /// Manage chat rooms: list, show, add, set, remove and more.
    #[command(alias = "rooms")]
    Room(Passed),
    /// Manage publish-subscribe nodes, and publish to them.
    Pubsub(Passed),
    /// Import users and rooms from local Prosody or ejabberd files.
    Import(Import),
    /// List, show or create backups.
    #[command(subcommand, alias = "backups")]
    Backup(BackupCommand),
    /// List or complete pending erasures.
    Erasure(Passed),
    /// Show, check and repair the members' stores.
    Store(Passed),
    /// Find top resource consumers; delete messages, files or rooms.
    Abuse(Passed),
    /// List applications; show, skip or repeat their events.
    #[command(alias = "apps")]
    App(Passed),
    /// Send a message to all users.
    Announce(Passed),
    /// Show, test or block other servers, and read spam reports.
    Federation(Passed),
    /// Print a shell completion script.
    Completions {
        /// The shell.
        shell: Shell,
    },
}

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    xmpp_net::tls::install_provider();
    run(std::env::args_os())
}

/// Runs a command line, the program's name first.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let matches = command().try_get_matches_from(syntax::options_first(&arguments));
    let cli = match matches.and_then(|it| Cli::from_arg_matches(&it)) {
        Ok(cli) => cli,
        Err(error) => return unparsed(&error, &arguments),
    };
    let output = cli.output;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let outcome = match runtime {
        Ok(runtime) => runtime.block_on(cli.execute()),
        Err(error) => Err(Failure::refused(
            format!("cannot start the async runtime: {error}"),
            "",
        )),
    };
    match outcome {
        Ok(code) => ExitCode::from(code),
        Err(failure) => fail(&failure, output),
    }
}

/// Prints an answer, and returns its exit code.
fn finish(answer: &Answer) -> u8 {
    let mut output = std::io::stdout().lock();
    // An error here means that the reader closed the pipe, since it has read enough.
    let _ = output
        .write_all(answer.text.as_bytes())
        .and_then(|()| output.flush());
    u8::from(answer.found)
}

/// Prints why a command line cannot be parsed, or the help that it asks for.
fn unparsed(error: &clap::Error, arguments: &[OsString]) -> ExitCode {
    match (arguments::output(arguments), arguments::error_text(error)) {
        (Some(output @ (Output::Json | Output::Yaml)), Some(fault)) => fail(
            &Failure::usage(fault, "run the command with --help to list its arguments"),
            output,
        ),
        _ => {
            // An error here means that the reader closed the pipe.
            let _ = error.print();
            ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(Failure::USAGE_EXIT_CODE))
        }
    }
}

fn fail(failure: &Failure, output: Output) -> ExitCode {
    let text = output.print(failure, || failure.to_string());
    let _ = std::io::stderr().lock().write_all(text.as_bytes());
    ExitCode::from(failure.exit_code())
}

impl Cli {
    async fn execute(self) -> Result<u8, Failure> {
        let output = self.output;
        if let Command::Completions { shell } = self.command {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Self::command(), "kubectl-xmpp", &mut script);
            return Ok(finish(&Answer::new(
                String::from_utf8_lossy(&script).into_owned(),
            )));
        }
        let access = Access::open(&self.target)?;
        let fetch = async |name: Option<String>| {
            with_wait_notice(ASKING, Picture::fetch(&access, name.as_deref())).await
        };
        let remote = async || {
            let kubectl = Kubectl {
                target: &self.target,
                namespace: &access.namespace,
                output,
            };
            access.cluster(None).await.map(|resource| Remote {
                access: &access,
                kubectl,
                resource,
            })
        };
        let answer = match self.command {
            Command::Web(command) => return command.execute(&access, output).await,
            Command::User(passed) => return remote().await?.pass("user", passed).await,
            Command::Group(passed) => return remote().await?.pass("group", passed).await,
            Command::Room(passed) => return remote().await?.pass("room", passed).await,
            Command::Erasure(passed) => return remote().await?.pass("erasure", passed).await,
            Command::Store(passed) => return remote().await?.pass("store", passed).await,
            Command::App(passed) => return remote().await?.pass("app", passed).await,
            Command::Pubsub(passed) => return remote().await?.pass("pubsub", passed).await,
            Command::Announce(passed) => return remote().await?.pass("announce", passed).await,
            Command::Abuse(passed) => return remote().await?.pass("abuse", passed).await,
            Command::Federation(passed) => return remote().await?.pass("federation", passed).await,
            Command::Import(import) => return remote().await?.import(import).await,
            Command::Backup(command) => return command.execute(&remote().await?).await,
            Command::Status { name } => Ok(status::answer(&fetch(name).await?, output)),
            Command::Plan { name } => Ok(next::answer(&fetch(name).await?, output)),
            Command::Doctor { name } => Ok(doctor::answer(&fetch(name).await?, output)),
            Command::TransferLeader { name, to } => {
                let handed = leader::transfer(&access, &name, to.as_deref(), output);
                with_wait_notice("waiting for the new leader", handed).await
            }
            Command::CheckRollback { to } => {
                rollback::check(&access, self.target.namespace.as_deref(), &to, output).await
            }
            Command::Bridge(command) => command.execute(&access, output).await,
            Command::Report { name, file } => {
                let picture = fetch(name).await?;
                let written = report::write(&access, &picture, file, output);
                with_wait_notice("reading the members' logs", written).await
            }
            Command::Completions { .. } => Ok(Answer::new(String::new())),
        };
        answer.map(|it| finish(&it))
    }
}

/// The output of a command, and whether it found a fault.
#[derive(Debug)]
struct Answer {
    text: String,
    found: bool,
}

impl Answer {
    const fn new(text: String) -> Self {
        Self { text, found: false }
    }

    /// See [`Output::print`].
    fn of(output: Output, value: &impl Serialize, text: impl FnOnce() -> String) -> Self {
        Self::new(output.print(value, text))
    }
}

/// Shown while a command takes long, such as when a member or its machine does not answer.
const ASKING: &str = "waiting for the API server and for the members";

#[cfg(test)]
mod tests;
