//! The `xmpp` command line, with one file for each group of commands. Commands for a running node
//! use its admin API. Commands that configure, start or stop a node work on its directory
//! ([`home`]).
//!
//! The result goes to standard output as text, or with `-o json` as the JSON of the admin API.
//! Errors go to standard error in the same form, and so does progress.
//!
//! | Exit code | Means |
//! |---|---|
//! | 0 | success |
//! | 1 | something was found: a refusal, a node that is not ready, a stanza unaccounted for |
//! | 2 | the command line, or a file that it names, cannot be used |
//! | 3 | the node was not reached |

pub mod pki;

mod access;
mod commands;
mod confirm;
mod dns_records;
mod fixes;
mod full_groups;
mod guess;
mod help;
mod home;
mod kept;
mod managed;
mod new_node;
mod prompt;
mod setup;
mod target;
mod terminal;

use std::convert::Infallible;
use std::ffi::OsString;
use std::io::{ErrorKind, Write};
use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use serde::Serialize;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request};
use xmpp_node_api::dns_name;
use xmpp_node_api::wire_text::ERROR_PREFIX;

use self::commands::Command;
pub use self::commands::import::bridge_list as migration;
pub(crate) use self::home::give;
use self::target::Target;
use xmpp_doctor::Platform;
use xmpp_node_client::admin::{AdminClient, ClientError};
use xmpp_node_client::arguments;

/// Manage XMPP nodes and their cluster.
#[derive(Debug, Parser)]
#[command(name = "xmpp", version = xmpp_node_api::version::VERSION, disable_help_subcommand = true)]
#[command(
    after_help = "Without a command, xmpp prints the node's settings. Run `xmpp <command> --help` for more examples.\n\nExit codes: 0 success; 1 a problem was found or the request was rejected; 2 invalid usage; 3 the node is unreachable."
)]
pub struct Cli {
    #[command(flatten)]
    target: Target,
    /// Output format.
    #[arg(short, long, global = true, value_enum, default_value = "text")]
    output: Output,
    /// Without a command, prints the settings of the node.
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    Text,
    /// Text with all details.
    Wide,
    Json,
    Yaml,
}

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    run(std::env::args_os())
}

/// Runs a command line, which begins with the name of the program.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let cli: Cli = match parsed(&arguments) {
        Ok(cli) => cli,
        Err(code) => return code,
    };
    let output = cli.output;
    let mut runtime = match cli.command {
        // The demo runs three bridges and a DNS server, other commands send one request.
        Some(Command::Demo(_)) => tokio::runtime::Builder::new_multi_thread(),
        _ => tokio::runtime::Builder::new_current_thread(),
    };
    let runtime = runtime.enable_all().build();
    let outcome = match runtime {
        Ok(runtime) => runtime.block_on(cli.execute()),
        Err(error) => Err(Failure::Local(format!(
            "cannot start the async runtime: {error}"
        ))),
    };
    finish(outcome, output)
}

/// Parses a command line, or else prints why not and returns the exit code.
pub(crate) fn parsed<T: Parser>(arguments: &[OsString]) -> Result<T, ExitCode> {
    let command = T::command();
    let failed = |failure| {
        finish(
            Err(failure),
            arguments::output(arguments).unwrap_or(Output::Text),
        )
    };
    if let Some(fault) = arguments::pasted_key(&command, arguments) {
        return Err(failed(Failure::Usage(fault)));
    }
    let corrected = guess::corrected(&command, arguments).map_err(failed)?;
    help::laid_out(command)
        .try_get_matches_from(corrected)
        .and_then(|matches| T::from_arg_matches(&matches))
        .map_err(|error| unparsed(&error, arguments))
}

/// Prints the error of a command line that cannot be parsed, or the requested help. Returns the
/// exit code.
fn unparsed(error: &clap::Error, arguments: &[OsString]) -> ExitCode {
    match (arguments::output(arguments), arguments::fault(error)) {
        (Some(output @ (Output::Json | Output::Yaml)), Some(fault)) => {
            finish(Err(Failure::Usage(fault)), output)
        }
        _ => {
            // A closed pipe is no failure.
            let _ = error.print();
            ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(Failure::USAGE))
        }
    }
}

/// Prints the result of a command and returns the exit code.
pub(crate) fn finish(outcome: Result<Answer, Failure>, output: Output) -> ExitCode {
    match outcome {
        Ok(answer) => {
            let mut printed = std::io::stdout().lock();
            let written = printed.write_all(terminal::escaped(&answer.text).as_bytes());
            match written.and_then(|()| printed.flush()) {
                // A closed pipe is no failure.
                Err(error) if error.kind() != ErrorKind::BrokenPipe => finish(
                    Err(Failure::refused(
                        format!("the output cannot be written: {error}"),
                        "free up space where standard output is redirected. The command has completed, and only writing its output failed",
                    )),
                    output,
                ),
                _ => ExitCode::from(answer.exit_code()),
            }
        }
        Err(failure) => {
            let _ = std::io::stderr()
                .lock()
                .write_all(terminal::escaped(&failure.print(output)).as_bytes());
            ExitCode::from(failure.exit_code())
        }
    }
}

/// The result of a command.
#[derive(Debug)]
pub(crate) struct Answer {
    pub(crate) text: String,
    pub(crate) found: bool,
    /// No node was reached, though there is something to print.
    unreached: bool,
}

impl Answer {
    pub(crate) const fn new(text: String) -> Self {
        Self {
            text,
            found: false,
            unreached: false,
        }
    }

    pub(crate) const fn exit_code(&self) -> u8 {
        match (self.unreached, self.found) {
            (true, _) => Failure::UNREACHED,
            (false, found) => found as u8,
        }
    }

    /// The value in the requested format.
    pub(crate) fn of(
        output: Output,
        value: &impl Serialize,
        text: impl FnOnce() -> String,
    ) -> Result<Self, Failure> {
        match output {
            Output::Text | Output::Wide => Ok(Self::new(text())),
            Output::Json => Ok(Self::new(json(value)?)),
            Output::Yaml => Ok(Self::new(yaml(value)?)),
        }
    }
}

/// Why a command failed.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The node refused the request or was not reached.
    Client(ClientError),
    /// The command line cannot be used.
    Usage(String),
    /// The command line cannot be used, and another command probably can.
    Misuse { message: String, fix: String },
    /// Something failed on this machine.
    Local(String),
}

impl Failure {
    pub(crate) const USAGE: u8 = 2;
    const UNREACHED: u8 = 3;

    /// A refusal, with the command or action that removes its cause.
    fn refused(message: impl Into<String>, fix: impl Into<String>) -> Self {
        let error = AdminError::new(ErrorCode::Conflict, message);
        Self::Client(ClientError::Refused(error.with_fix(fix)))
    }

    /// Adds the other import commands to an error about the input of one.
    fn of_import(self) -> Self {
        match self {
            Self::Usage(message) => Self::Misuse {
                message,
                fix: format!(
                    "correct the input, or check the command: {}",
                    guess::IMPORTS
                ),
            },
            other => other,
        }
    }

    const fn exit_code(&self) -> u8 {
        match self {
            Self::Client(ClientError::Refused(_) | ClientError::Malformed { .. })
            | Self::Local(_) => 1,
            Self::Usage(_) | Self::Misuse { .. } => Self::USAGE,
            Self::Client(ClientError::Unreachable { .. }) => Self::UNREACHED,
        }
    }

    fn print(&self, output: Output) -> String {
        let error = self.as_error();
        match output {
            Output::Json => return json(&error).unwrap_or_default(),
            Output::Yaml => return yaml(&error).unwrap_or_default(),
            Output::Text | Output::Wide => {}
        }
        let fix = error.fix.unwrap_or_default();
        format!("{ERROR_PREFIX}{}\nFix: {fix}\n", error.message)
    }

    /// The error as the admin API has it, always with a fix.
    fn as_error(&self) -> AdminError {
        let error = self.described();
        let fix = error.fix.filter(|fix| !fix.is_empty());
        let fix = fix.unwrap_or_else(|| fixes::for_code(error.code));
        AdminError {
            fix: Some(Platform::current().received(&fix)),
            ..error
        }
    }

    fn described(&self) -> AdminError {
        match self {
            Self::Client(ClientError::Refused(error)) => error.clone(),
            Self::Client(error @ ClientError::Unreachable { obstacle, .. }) => AdminError::new(
                ErrorCode::Unavailable,
                format!("cannot reach the node: {error}"),
            )
            .with_fix(fixes::for_obstacle(*obstacle)),
            Self::Client(error @ ClientError::Malformed { .. }) => {
                AdminError::new(ErrorCode::Internal, error.to_string())
                    .with_fix("use an `xmpp` command of the same version as the node")
            }
            Self::Usage(reason) => AdminError::new(ErrorCode::Invalid, reason),
            Self::Misuse { message, fix } => {
                AdminError::new(ErrorCode::Invalid, message).with_fix(fix)
            }
            Self::Local(reason) => AdminError::new(ErrorCode::Internal, reason),
        }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        Self::Client(error)
    }
}

/// Sends a request that is answered by `done`, and reports success.
async fn done(
    client: &AdminClient,
    output: Output,
    request: &Request,
    text: &str,
) -> Result<Answer, Failure> {
    let response = client.call(request).await?;
    Answer::of(output, &response, || format!("Success: {text}\n"))
}

/// Reads a domain or the name of a bridge, in which capitals make no difference.
fn typed_name(text: &str) -> Result<String, Infallible> {
    Ok(dns_name::normal(text))
}

/// Rejects an entry that two opposite `options` both name.
fn disjoint<T: PartialEq + std::fmt::Display>(
    options: &str,
    on: &[T],
    off: &[T],
) -> Result<(), Failure> {
    match on.iter().find(|it| off.contains(it)) {
        Some(both) => Err(Failure::Usage(format!("{options} both name {both}"))),
        None => Ok(()),
    }
}

/// Takes a trait object, as [`yaml`] does, so that the serializer is not compiled again for the
/// answer of each command.
fn json(value: &dyn erased_serde::Serialize) -> Result<String, Failure> {
    let text = serde_json::to_string_pretty(value);
    text.map(|text| text + "\n")
        .map_err(|error| Failure::Local(error.to_string()))
}

fn yaml(value: &dyn erased_serde::Serialize) -> Result<String, Failure> {
    serde_saphyr::to_string(&value).map_err(|error| Failure::Local(error.to_string()))
}

#[cfg(test)]
mod tests;
