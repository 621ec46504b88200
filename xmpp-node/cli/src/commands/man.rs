//! `xmpp man` writes the manual pages of `xmpp` and `pki`, with the same text as `--help`.

use std::path::Path;

use clap::{Command, CommandFactory as _};

use crate::{Answer, Cli, Failure};

/// Writes a page for each command into a directory, which is created if it is missing.
pub(super) fn write(dir: &Path) -> Result<Answer, Failure> {
    let failed = |error: std::io::Error| Failure::Local(format!("{}: {error}", dir.display()));
    std::fs::create_dir_all(dir).map_err(failed)?;
    for command in [Cli::command(), crate::pki::command()] {
        clap_mangen::generate_to(with_previous_names(command), dir).map_err(failed)?;
    }
    Ok(Answer::new(format!(
        "Success: wrote the manual pages to {}\n",
        dir.display()
    )))
}

/// Gives the previous names of commands their own pages, so that `man xmpp-room-destroy` keeps
/// working.
fn with_previous_names(command: Command) -> Command {
    let mut command = command.mut_subcommands(|it| {
        let is_internal = it.get_name() == "man";
        with_previous_names(it).hide(is_internal)
    });
    for previous in ["conferences", "create", "destroy", "inspect", "status"] {
        if let Some(renamed) = command
            .find_subcommand(previous)
            .filter(|it| it.get_name() != previous)
        {
            let name = renamed.get_name().to_owned();
            let copy = renamed.clone();
            command = command
                .mut_subcommand(name, |it| it.alias(None))
                .subcommand(copy.alias(None).name(previous));
        }
    }
    command
}
