//! `xmpp completions` prints the completion script for a shell.

use clap::CommandFactory as _;
use clap_complete::Shell;

use crate::{Answer, Cli};

pub(super) fn script(shell: Shell) -> Answer {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "xmpp", &mut script);
    Answer::new(String::from_utf8_lossy(&script).into_owned())
}
