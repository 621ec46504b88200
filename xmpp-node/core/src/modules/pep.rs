//! The personal eventing protocol (XEP-0163).

use serde::{Deserialize, Serialize};

use crate::module::Module;
use crate::router::{ConfigureError, Effects, Level, ModuleCommand, Router};

#[derive(Clone, Copy)]
pub(crate) struct Pep(());

const THIS: Pep = Pep(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Switches it on or off.
    Enable(bool),
}

impl From<Command> for crate::router::Command<'static> {
    fn from(command: Command) -> Self {
        ModuleCommand::wrap::<Pep>(&command)
    }
}

/// Whether it is switched on.
#[must_use]
pub fn is_on(router: &Router) -> bool {
    *router.state(THIS)
}

impl Module for Pep {
    const SINCE: Level = Level::V0_3;

    type State = bool;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(
        cx: &mut Effects<'_>,
        Command::Enable(is_on): Command,
    ) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| *it = is_on);
        Ok(())
    }
}
