//! Stores the expected number of users, from which [`Size`] derives the default limits and budgets.

use serde::{Deserialize, Serialize};
use xmpp_rules::size::Size;

use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Digest, Effects, Level, ModuleCommand, Router, levels};

#[derive(Clone, Copy)]
pub(crate) struct Sizing(());

const THIS: Sizing = Sizing(());

/// The expected number of users; `None` is the default. As a command, it replaces the setting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedUsers(pub Option<u32>);

levels!(ExpectedUsers => Level::SIZING);

impl From<ExpectedUsers> for crate::router::Command<'static> {
    fn from(users: ExpectedUsers) -> Self {
        ModuleCommand::wrap::<Sizing>(&users)
    }
}

/// The expected number of users, if an administrator has set it.
pub fn expected_users(router: &Router) -> Option<u32> {
    router.state(THIS).0
}

impl Module for Sizing {
    const SINCE: Level = Level::SIZING;

    type State = ExpectedUsers;
    type User = ();
    type Session = ();
    type Command = ExpectedUsers;

    fn command(cx: &mut Effects<'_>, users: ExpectedUsers) -> Result<(), ConfigureError> {
        cx.resize_queues(Size::new(users.0))?;
        cx.change_state(THIS, |it| *it = users);
        Ok(())
    }

    fn digest_configuration(users: &ExpectedUsers, digest: &mut Digest) {
        if users.0.is_some() {
            digest.add(users);
        }
    }
}

impl Stored for ExpectedUsers {
    /// One number needs no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        // Adding 1 tells `Some(0)` from the default.
        self.0.map_or(0, |it| u64::from(it) + 1)
    }
}
