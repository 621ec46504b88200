//! The `xmpp` command line. Commands for a running node use its admin API. Commands that configure,
//! start or stop a node work on its directory.
//!
//! | Modules | Contain |
//! |---|---|
//! | `commands` | one module for each command, as in `xmpp --help` |
//! | [`pki`] | the program `pki` |
//! | `guess`, `help`, `options`, `target` | the parsing of a command line, and the node that it names |
//! | `outcome`, `fixes`, `terminal` | answers and failures, and how they are printed |
//! | `prompt`, `confirm` | questions at the terminal |
//! | `access`, `full_groups`, `kept`, `dns_records` | reports and warnings that several commands print |
//! | `home`, `configuring`, `lifecycle`, `new_node` | the directory and the process of a node on a host |
//! | `managed` | what differs in a pod |
//!
//! The helpers do not use `commands`.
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
mod configuring;
mod confirm;
mod dns_records;
mod fixes;
mod full_groups;
mod guess;
mod help;
mod home;
mod kept;
mod level;
mod lifecycle;
mod managed;
mod new_node;
mod options;
mod outcome;
mod prompt;
mod target;
mod terminal;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Parser;
use xmpp_admin::arguments;

pub use self::commands::Cli;
pub use self::commands::import::bridge_list;
use self::home::give;
use self::options::{disjoint, typed_name};
use self::outcome::{Answer, Failure, Output, done, finish, json, yaml};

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
    let mut runtime = match cli.needs_threads() {
        true => tokio::runtime::Builder::new_multi_thread(),
        false => tokio::runtime::Builder::new_current_thread(),
    };
    let runtime = runtime.enable_all().build();
    let outcome = match runtime {
        Ok(runtime) => runtime.block_on(cli.execute()),
        Err(error) => Err(Failure::Local(format!(
            "cannot start the async runtime: {error}"
        ))),
    };
    if outcome.is_ok() && matches!(output, Output::Text | Output::Wide) {
        confirm::report_erased();
    }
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
    match (arguments::output(arguments), arguments::error_text(error)) {
        (Some(output @ (Output::Json | Output::Yaml)), Some(fault)) => {
            finish(Err(Failure::Usage(fault)), output)
        }
        _ => {
            // A closed pipe is no failure.
            let _ = error.print();
            ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(Failure::USAGE_EXIT_CODE))
        }
    }
}

#[cfg(test)]
mod tests;
