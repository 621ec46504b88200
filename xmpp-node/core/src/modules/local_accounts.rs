//! Marks the local accounts that a directory must not take over by name.
//!
//! An account that exists beside a directory, such as that of a bot or of an imported former employee, does not belong to a person who
//! gets its name in the directory later. Nodes set the mark and evaluate it.

use serde::{Deserialize, Serialize};

use super::accounts;
use crate::jid::{BareJid, Jid};
use crate::module::{Module, Stored};
use crate::router::{ConfigureError, Effects, Level, Router, checksum};

#[derive(Clone, Copy)]
pub(crate) struct LocalAccounts(());

const THIS: LocalAccounts = LocalAccounts(());

/// Who may take over an account that is not linked to a directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mark {
    /// The first person of the directory who has its name.
    #[default]
    Unmarked,
    /// Nobody without an administrator's confirmation.
    Local,
    /// The person with this [subject](accounts::Account::subject), who had the name but was not allowed to log in.
    Reserved(Box<str>),
    /// A person whose entry was last modified before this time, in seconds since 1970. Such a person already had the name, and was not
    /// found because of wrong settings or an incomplete replica.
    Before(u64),
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Marks the user with this bare JID. An earlier mark stays.
    Mark(Jid, Mark),
}

/// The mark of the user with this bare JID, if the user exists.
#[must_use]
pub fn mark<'a>(router: &'a Router, user: &str) -> Option<&'a Mark> {
    router.user_state(THIS, BareJid::of(user)?)
}

impl Stored for Mark {
    /// `clients.users` bounds it, as it bounds the credentials.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        match self {
            Self::Unmarked => 0,
            Self::Local => 1,
            Self::Reserved(subject) => checksum(&**subject),
            Self::Before(time) => time.wrapping_add(2),
        }
    }
}

impl Module for LocalAccounts {
    const SINCE: Level = Level::LOCAL_ACCOUNTS;

    type State = ();
    type User = Mark;
    type Session = ();
    type Command = Command;

    fn command(
        cx: &mut Effects<'_>,
        Command::Mark(user, mark): Command,
    ) -> Result<(), ConfigureError> {
        let user = accounts::registered(cx, &user)?;
        cx.change_user(THIS, user, |it| {
            if *it == Mark::Unmarked {
                *it = mark;
            }
        });
        Ok(())
    }
}
