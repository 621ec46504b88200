//! `xmpp man` writes the manual pages of `xmpp` and `pki`, with the same text as `--help`.

use std::path::Path;

use clap::{Command, CommandFactory as _};

use crate::{Answer, Cli, Failure};

/// Writes a page for each command into a directory, which is created if it is missing.
pub(super) fn write(dir: &Path) -> Result<Answer, Failure> {
    let failed = |error: std::io::Error| Failure::Local(format!("{}: {error}", dir.display()));
    std::fs::create_dir_all(dir).map_err(failed)?;
    for command in [Cli::command(), crate::pki::command()] {
        clap_mangen::generate_to(with_hidden_commands(command), dir).map_err(failed)?;
    }
    Ok(Answer::new(format!(
        "Success: wrote the manual pages to {}\n",
        dir.display()
    )))
}

/// Gives the hidden commands of the manual their pages too. Only `man` itself gets none.
fn with_hidden_commands(command: Command) -> Command {
    command.mut_subcommands(|it| {
        let is_internal = it.get_name() == "man";
        with_hidden_commands(it).hide(is_internal)
    })
}
