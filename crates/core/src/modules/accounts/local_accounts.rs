//! Marks the local accounts that a directory must not take over by name.
//!
//! An account that exists beside a directory, such as that of a bot or of an imported former
//! employee, does not belong to a person who gets its name in the directory later. Nodes set the
//! mark and evaluate it.

use serde::{Deserialize, Serialize};

use super::{THIS, account, registered};
use crate::jid::Jid;
use crate::module::Stored;
use crate::router::{ConfigureError, Effects, Level, Router, checksum, levels};

/// Who may take over an account that is not linked to a directory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mark {
    /// The first person of the directory who has its name.
    #[default]
    Unmarked,
    /// Nobody without an administrator's confirmation.
    Local,
    /// The person with this [subject](super::Account::subject), who had the name but was not
    /// allowed to log in.
    Reserved(Box<str>),
    /// A person whose entry was last modified before this time, in seconds since 1970. Such a
    /// person already had the name, and was not found because of wrong settings or an
    /// incomplete replica.
    Before(u64),
}

/// The commands for marks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Marks the user with this bare JID. An earlier mark stays.
    Mark(Jid, Mark),
}

levels!(Command { Mark => Level::LOCAL_ACCOUNTS });

/// The mark of the user with this bare JID, if the user exists.
pub fn mark<'a>(router: &'a Router, user: &str) -> Option<&'a Mark> {
    account(router, user).map(|it| &*it.mark)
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
            // 0 and 1 stand for the variants without a value.
            Self::Before(time) => time.wrapping_add(2),
        }
    }
}

pub(crate) fn execute(
    cx: &mut Effects<'_>,
    Command::Mark(user, mark): Command,
) -> Result<(), ConfigureError> {
    let user = registered(cx, &user)?;
    cx.change_user(THIS, user, |it| {
        if *it.mark == Mark::Unmarked {
            *it.mark = mark;
        }
    });
    Ok(())
}
