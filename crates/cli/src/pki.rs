//! The `pki` command line creates, shows and checks the certificates and keys of one node in its
//! directory.
//!
//! Each command has a file of its own. No command needs a running node, uses the network, or prints
//! a private key. Files are PEM, of at most 1 MiB. Output and exit codes are those of [`crate`]: 0
//! for success, 1 for a finding, 2 for a command line or file that cannot be used.

mod attributes;
mod chain;
mod csr;
mod facts;
mod files;
mod inspect;
mod list;
mod matching;
mod selfsigned;
mod verify;

pub(crate) use chain::doubts;

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use clap_complete::Shell;

use self::csr::CsrCommand;
use self::files::Dir;
use self::inspect::InspectCommand;
use self::matching::MatchCommand;
use self::selfsigned::SelfsignedCommand;
use self::verify::VerifyCommand;
use crate::{Answer, Failure, Output, finish, parsed};

/// Create and check the certificates and keys of XMPP nodes.
#[derive(Debug, Parser)]
#[command(name = "pki", version = xmpp_node_api::version::VERSION, disable_help_subcommand = true)]
pub struct Cli {
    /// Node directory that contains the files. File names with a slash are treated as paths
    /// instead.
    #[arg(
        long,
        global = true,
        value_name = "DIR",
        env = "XMPP_NODE",
        default_value = "/var/lib/xmpp"
    )]
    node: PathBuf,
    /// Output format.
    #[arg(short, long, global = true, value_enum, default_value = "text")]
    output: Output,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a key and a certificate signing request (CSR).
    Csr(CsrCommand),
    /// List the certificates, keys and requests in the node's directory.
    List,
    /// Show the content of a certificate, bundle, key or request.
    #[command(visible_alias = "inspect")]
    Show(InspectCommand),
    /// Check whether a key belongs to a certificate or request.
    Match(MatchCommand),
    /// Check a certificate and the bundle of its issuers.
    Verify(VerifyCommand),
    /// Create a key and a self-signed certificate for tests.
    Selfsigned(SelfsignedCommand),
    /// Print the completion script for a shell.
    Completions {
        /// Shell to generate the script for.
        shell: Shell,
    },
}

/// The definition of the command line, for completions and manual pages.
pub fn command() -> clap::Command {
    Cli::command()
}

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    run(std::env::args_os())
}

/// Runs a command line, which begins with the name of the program.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    match parsed::<Cli>(&arguments) {
        Ok(cli) => {
            let output = cli.output;
            finish(cli.execute(), output)
        }
        Err(code) => code,
    }
}

impl Cli {
    fn execute(self) -> Result<Answer, Failure> {
        let output = self.output;
        let dir = Dir::at(&self.node);
        match self.command {
            Command::Csr(command) => command.execute(&Dir::open_or_new(&self.node)?, output),
            Command::List => list::list(&dir, output),
            Command::Show(command) => command.execute(&dir, output),
            Command::Match(command) => command.execute(&dir, output),
            Command::Verify(command) => command.execute(&dir, output),
            Command::Selfsigned(command) => command.execute(&Dir::open_or_new(&self.node)?, output),
            Command::Completions { shell } => {
                let mut script = Vec::new();
                clap_complete::generate(shell, &mut command(), "pki", &mut script);
                Ok(Answer::new(String::from_utf8_lossy(&script).into_owned()))
            }
        }
    }
}

#[cfg(test)]
mod tests;
