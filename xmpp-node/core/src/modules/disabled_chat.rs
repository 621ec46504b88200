//! Remembers which services for chat were on when chat was disabled, so that enabling it restores that selection.

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Effects, Level, ModuleCommand, Router};

#[derive(Clone, Copy)]
pub(crate) struct DisabledChat(());

const THIS: DisabledChat = DisabledChat(());

/// Which services are on. As a command, it replaces the remembered selection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `Chat` of the admin API")]
pub struct Selection {
    pub archive: bool,
    pub pep: bool,
    pub upload: bool,
    pub push: bool,
    pub password_change: bool,
}

impl From<Selection> for crate::router::Command<'static> {
    fn from(selection: Selection) -> Self {
        ModuleCommand::wrap::<DisabledChat>(&selection)
    }
}

/// The remembered selection, if there is one.
#[must_use]
pub fn selection(router: &Router) -> Option<Selection> {
    Some(*router.state(THIS)).filter(|it| *it != Selection::default())
}

impl Module for DisabledChat {
    const SINCE: Level = Level::CHAT_SELECTION;

    type State = Selection;
    type User = ();
    type Session = ();
    type Command = Selection;

    fn command(cx: &mut Effects<'_>, selection: Selection) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |it| *it = selection);
        Ok(())
    }
}

impl Stored for Selection {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let bits = [
            self.archive,
            self.pep,
            self.upload,
            self.push,
            self.password_change,
        ];
        bits.into_iter()
            .fold(0, |sum, bit| 2 * sum + u64::from(bit))
    }
}
