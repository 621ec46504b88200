//! Remembers which services for chat were on when chat was disabled, so that enabling it restores
//! that selection.

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::module::Stored;
use crate::router::{Effects, Level, Router, levels};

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

levels!(Selection => Level::CHAT_SELECTION);

/// The remembered selection, if there is one.
pub fn selection(router: &Router) -> Option<Selection> {
    Some(*router.state(THIS).disabled_chat).filter(|it| *it != Selection::default())
}

pub(crate) fn remember(cx: &mut Effects<'_>, selection: Selection) {
    cx.change_state(THIS, |it| *it.disabled_chat = selection);
}

impl Stored for Selection {
    /// A few flags need no budget.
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
