//! Whether and how each user can log in: disabled users, users of a directory, and imported users with keys for only one hash function.
//!
//! A node asks the directory, and the log only admits the user. So no password of the directory is stored, and sessions, queues and
//! revocation by generation work as for all users.

pub mod local_accounts;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::local_accounts::Mark;
use super::erasure::{self, Step, Target};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Module, Stored};
use crate::router::{ConfigureError, Effects, Level, Merged, Router, checksum, checksum_numbers};
use crate::scram::Hash;

#[derive(Clone, Copy)]
pub(crate) struct Accounts(());

const THIS: Accounts = Accounts(());

/// What is known of a user's log-in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Who has disabled it. A disabled user keeps all that it has, and its messages wait.
    pub disabled: Option<DisabledBy>,
    /// What identifies it in the directory of its domain, if it belongs to that. A new password from an administrator ends this.
    pub subject: Option<Box<str>>,
    /// The hash function for which it has no keys, although it has a password.
    pub lacks: Option<Hash>,
    /// Who may take it over, if it is not linked to a directory.
    pub mark: Merged<Mark>,
}

/// Who has disabled a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DisabledBy {
    /// The user has left the directory. It is enabled when it is admitted again, or gets a password.
    Directory,
    /// Only an administrator can enable it.
    Administrator,
    /// Its erasure is pending. It is enabled when that is cancelled.
    Erasure,
}

/// The commands of this module. Each names a user by its bare JID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// The directory knows a user, who is added if it does not exist.
    Admit {
        /// The user.
        user: Jid,
        /// Its [`Account::subject`] at present.
        expected: Option<Box<str>>,
        /// That from now on.
        subject: Box<str>,
        /// The maximum number of users.
        most: u32,
    },
    /// Disables a user and ends its sessions.
    Disable(Jid, DisabledBy),
    /// Enables a user, and cancels its pending erasure.
    Enable(Jid),
    /// Ends the session with this full JID.
    EndSession(Jid),
}

/// The account of the user with this bare JID, if it exists.
#[must_use]
pub fn account<'a>(router: &'a Router, user: &str) -> Option<&'a Account> {
    router.user_state(THIS, BareJid::of(user)?)
}

/// How many users of a domain have a password, but no keys for a hash function.
#[must_use]
pub fn lacking(router: &Router, domain: &str, hash: Hash) -> u64 {
    let counts = router.state(THIS).0.get(domain);
    counts.map_or(0, |it| it[hash as usize])
}

/// The numbers for [`lacking`], of each domain that has such users.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lacking(BTreeMap<String, [u64; 2]>);

impl Lacking {
    fn replace(&mut self, domain: &str, old: Option<Hash>, new: Option<Hash>) {
        let mut counts = self.0.remove(domain).unwrap_or_default();
        for hash in Hash::ALL {
            counts[hash as usize] = (counts[hash as usize] + u64::from(new == Some(hash)))
                .saturating_sub(u64::from(old == Some(hash)));
        }
        if counts != [0; 2] {
            self.0.insert(domain.to_owned(), counts);
        }
    }
}

impl Stored for Lacking {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let each = self
            .0
            .iter()
            .map(|(domain, [one, other])| checksum_numbers([checksum(domain), *one, *other]));
        each.fold(0, u64::wrapping_add)
    }
}

impl Stored for Account {
    /// `clients.users` bounds it, as it bounds the credentials.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let Self {
            disabled,
            subject,
            lacks,
            mark: _,
        } = self;
        disabled.map_or(0, |it| 1 + it as u64)
            ^ lacks.map_or(0, |it| 4 << it as u64)
            ^ subject.as_deref().map_or(0, checksum)
    }
}

impl Module for Accounts {
    const SINCE: Level = Level::ACCOUNTS;

    type State = Lacking;
    type User = Account;
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::PasswordChanged(user) => {
                set_lacking(cx, user, None);
                cx.change_user(THIS, user, |it| {
                    it.subject = None;
                    it.disabled.take_if(|by| *by == DisabledBy::Directory);
                });
            }
            Event::Erasure(Target::User(user), step) => match (user.entity(), step) {
                (Some(user), Step::Suspend) => disable(cx, user, DisabledBy::Erasure),
                (Some(user), Step::Resume) => {
                    cx.change_user(THIS, user, |it| {
                        it.disabled.take_if(|by| *by == DisabledBy::Erasure)
                    });
                }
                (None, _) | (_, Step::Erase) => {}
            },
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Admit {
                user,
                expected,
                subject,
                most,
            } => {
                let user = user.entity().ok_or(ConfigureError::Unknown)?;
                match cx.user_state(THIS, user) {
                    None => {
                        cx.put_user(user, &[], most)?;
                        // A comparison adds users long before they log in.
                        cx.emit(Event::Provisioned(user));
                    }
                    Some(_) if cx.is_anonymous(user) => return Err(ConfigureError::Exists),
                    // Two devices may log in for the first time at once.
                    Some(it) if it.subject != expected && it.subject.as_ref() != Some(&subject) => {
                        return Err(ConfigureError::Changed);
                    }
                    Some(_) => {}
                }
                cx.change_user(THIS, user, |it| {
                    it.subject = Some(subject);
                    it.disabled.take_if(|by| *by == DisabledBy::Directory);
                });
            }
            Command::Disable(user, by) => {
                let user = registered(cx, &user)?;
                disable(cx, user, by);
            }
            Command::Enable(user) => {
                let user = registered(cx, &user)?;
                erasure::cancel(cx, &Target::User(user.to_jid()));
                cx.change_user(THIS, user, |it| it.disabled = None);
            }
            Command::EndSession(client) => {
                let session = || {
                    cx.account(client.entity()?)?
                        .sessions
                        .get(client.resource()?)
                        .copied()
                };
                let session = session().ok_or(ConfigureError::Unknown)?;
                cx.end_client(session);
            }
        }
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, account: Account) {
        if account.lacks.is_some() {
            cx.change_state(THIS, |it| it.replace(user.domain(), account.lacks, None));
        }
    }
}

/// The user that a JID names, unless it is anonymous.
pub(super) fn registered<'a>(router: &Router, jid: &'a Jid) -> Result<BareJid<'a>, ConfigureError> {
    let user = jid
        .entity()
        .filter(|it| router.account(*it).is_some_and(|it| !it.is_temporary()));
    user.ok_or(ConfigureError::Unknown)
}

pub(super) fn disable(cx: &mut Effects<'_>, user: BareJid<'_>, by: DisabledBy) {
    // The cause that is hardest to lift stays.
    let rank = |by: &DisabledBy| match by {
        DisabledBy::Directory => 0,
        DisabledBy::Erasure => 1,
        DisabledBy::Administrator => 2,
    };
    cx.change_user(THIS, user, |it| {
        it.disabled = it.disabled.into_iter().chain([by]).max_by_key(rank);
    });
    cx.revoke(user);
}

/// Reverts what an administrator or an import has disabled.
pub(super) fn enable(cx: &mut Effects<'_>, user: BareJid<'_>) {
    cx.change_user(THIS, user, |it| {
        it.disabled.take_if(|by| *by == DisabledBy::Administrator)
    });
}

pub(super) fn set_lacking(cx: &mut Effects<'_>, user: BareJid<'_>, new: Option<Hash>) {
    if let Some(old) = cx.change_user(THIS, user, |it| std::mem::replace(&mut it.lacks, new)) {
        cx.change_state(THIS, |it| it.replace(user.domain(), old, new));
    }
}
