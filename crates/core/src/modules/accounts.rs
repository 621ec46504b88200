//! Whether and how each user can log in: disabled users, users of a directory, and imported users
//! with keys for only one hash function.
//!
//! A node asks the directory, and the log only admits the user. So no password of the directory is
//! stored, and sessions, queues and revocation by generation work as for all users.

pub mod local_accounts;
mod reasons;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::local_accounts::Mark;
pub use self::reasons::DisabledBy;
use super::erasure::{self, Step, Target};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Module, Stored};
use crate::router::{
    Added, ConfigureError, Effects, Level, Merged, Router, checksum, checksum_numbers, levels,
};
use crate::scram::Hash;

#[derive(Clone, Copy)]
pub(crate) struct Accounts(());

const THIS: Accounts = Accounts(());

/// What is known of a user's log-in.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The strongest of its [reasons](Self::reasons), if it is disabled. A disabled user keeps all
    /// that it has, and its messages wait.
    pub disabled: Option<DisabledBy>,
    /// What identifies it in the directory of its domain, if it belongs to that. A new password
    /// from an administrator ends this.
    pub subject: Option<Box<str>>,
    /// The hash function for which it has no keys, although it has a password.
    pub missing_hash: Option<Hash>,
    /// Who may take it over, if it is not linked to a directory.
    pub mark: Merged<Mark>,
    /// One bit for each of its other reasons.
    pub further_reasons: Added<{ Level::DISABLED_REASONS.0 }, u8>,
    /// Whether an administrator has enabled this local account although the directory's entry with
    /// its name is closed.
    pub is_exempt: Added<{ Level::DISABLED_REASONS.0 }, bool>,
}

/// The commands of this module. Each names a user by its bare JID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// The directory knows a user, who is added if it does not exist. An account that gets another
    /// subject may have changed hands, so all that its former credentials have opened ends.
    Admit {
        /// The user.
        user: Jid,
        /// The present [`Account::subject`] of the account.
        expected: Option<Box<str>>,
        /// The account's subject from now on.
        subject: Box<str>,
        /// The maximum number of users.
        max_users: u32,
    },
    /// Disables a user and ends its sessions.
    Disable(Jid, DisabledBy),
    /// Enables a user, and cancels its pending erasure.
    Enable(Jid),
    /// Ends the session with this full JID.
    EndSession(Jid),
    /// Like [`Self::Admit`], for an account whose holder is known to stay the same.
    Reidentify {
        /// The user.
        user: Jid,
        /// The present [`Account::subject`] of the account.
        expected: Box<str>,
        /// The account's subject from now on.
        subject: Box<str>,
    },
    /// Gives a user the keys that it [lacks](Account::missing_hash) for its present password.
    CompleteKeys {
        /// The user.
        user: Jid,
        /// The generation of the credentials that the password has matched.
        expected: u32,
        /// The keys for all hash functions.
        sealed: Vec<u8>,
    },
}

levels!(Command {
    Admit | Disable | Enable | EndSession => Level::ACCOUNTS,
    Reidentify => Level::ACCOUNT_HANDOVER,
    CompleteKeys => Level::PASSWORD_ENDS_SESSIONS,
});

/// The account of the user with this bare JID, if it exists.
pub fn account<'a>(router: &'a Router, user: &str) -> Option<&'a Account> {
    router.user_state(THIS, BareJid::of(user)?)
}

/// How many users of a domain have a password, but no keys for a hash function.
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
    /// The number of domains bounds it.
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
            missing_hash,
            mark: _,
            further_reasons,
            is_exempt,
        } = self;
        let strongest = match disabled {
            None => 0,
            // The two bits above those of the other reasons belong to `missing_hash`.
            Some(DisabledBy::Import) => 1 << 4,
            Some(other) => 1 + *other as u64,
        };

        strongest
            ^ (u64::from(**is_exempt) << 5)
            ^ (u64::from(**further_reasons) << 8)
            ^ missing_hash.map_or(0, |it| 4 << it as u64)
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
        let level = cx.level();
        match event {
            Event::PasswordChanged(user) => {
                set_missing_hash(cx, user, None);
                cx.change_user(THIS, user, |it| {
                    it.subject = None;
                    if level < Level::DISABLED_REASONS {
                        it.lift(DisabledBy::Directory, level);
                    }
                });
            }
            Event::PasswordAssigned(user) => {
                cx.change_user(THIS, user, |it| it.overrule(DisabledBy::Directory, level));
                end_sessions_of_former_password(cx, user);
            }
            Event::Erasure(Target::User(user), step) => match (user.entity(), step) {
                (Some(user), Step::Suspend) => disable(cx, user, DisabledBy::Erasure),
                (Some(user), Step::Resume) => {
                    cx.change_user(THIS, user, |it| it.lift(DisabledBy::Erasure, level));
                    cx.emit(Event::AccountChanged(user));
                }
                (None, _) | (_, Step::Erase) => {}
            },
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        let level = cx.level();
        match command {
            Command::Admit {
                user,
                expected,
                subject,
                max_users,
            } => {
                let user = user.entity().ok_or(ConfigureError::Unknown)?;
                admit(cx, user, expected.as_deref(), subject, max_users)?;
            }
            Command::Reidentify {
                user,
                expected,
                subject,
            } => {
                let user = registered(cx, &user)?;
                link(cx, user, Some(&*expected), subject)?;
            }
            Command::Disable(user, by) => {
                let user = registered(cx, &user)?;
                disable(cx, user, by);
            }
            Command::Enable(user) => {
                let user = registered(cx, &user)?;
                erasure::cancel(cx, &Target::User(user.to_jid()));
                cx.change_user(THIS, user, |it| {
                    for reason in it.reasons() {
                        it.overrule(reason, level);
                    }
                });
                cx.emit(Event::AccountChanged(user));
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
            Command::CompleteKeys {
                user,
                expected,
                sealed,
            } => {
                let user = registered(cx, &user)?;
                if cx
                    .account(user)
                    .is_none_or(|it| it.generation() != expected)
                {
                    return Err(ConfigureError::Changed);
                }
                cx.replace_keys(user, sealed);
                set_missing_hash(cx, user, None);
            }
        }
        Ok(())
    }

    /// An administrator's reason may have hidden that of a pending erasure.
    fn level_raised(cx: &mut Effects<'_>) {
        let level = cx.level();
        if level != Level::DISABLED_REASONS {
            return;
        }

        let pending = erasure::schedule(cx).iter().map(|(it, _)| it.clone());
        for target in pending.collect::<Vec<_>>() {
            if let Target::User(user) = &target
                && let Some(user) = user.entity()
            {
                cx.change_user(THIS, user, |it| it.add_reason(DisabledBy::Erasure, level));
            }
        }
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, account: Account) {
        if account.missing_hash.is_some() {
            cx.change_state(THIS, |it| {
                it.replace(user.domain(), account.missing_hash, None)
            });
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

fn admit(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    expected: Option<&str>,
    subject: Box<str>,
    max_users: u32,
) -> Result<(), ConfigureError> {
    let Some(account) = cx.user_state(THIS, user) else {
        cx.put_user(user, &[], max_users)?;
        // A comparison adds users long before they log in.
        cx.emit(Event::Provisioned(user));
        return link(cx, user, None, subject);
    };
    if cx.is_anonymous(user) {
        return Err(ConfigureError::Exists);
    }

    let changes_hands = account.subject.as_ref() != Some(&subject);
    // A new directory links all ordinary accounts, and an administrator must be able to undo that.
    let keeps_password =
        account.subject.is_none() && account.disabled.is_none() && *account.mark == Mark::Unmarked;
    link(cx, user, expected, subject)?;

    if changes_hands && cx.level() >= Level::ACCOUNT_HANDOVER {
        if !keeps_password {
            cx.erase_password(user);
            set_missing_hash(cx, user, None);
        }
        cx.emit(Event::HandedOver(user));
        cx.revoke(user);
    }
    Ok(())
}

/// Replaces the subject `expected`, and lifts the reason of the directory.
fn link(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    expected: Option<&str>,
    subject: Box<str>,
) -> Result<(), ConfigureError> {
    // Two devices may log in for the first time at once.
    let present = cx
        .user_state(THIS, user)
        .and_then(|it| it.subject.as_deref());
    if present != expected && present != Some(&*subject) {
        return Err(ConfigureError::Changed);
    }

    let level = cx.level();
    cx.change_user(THIS, user, |it| {
        it.subject = Some(subject);
        it.lift(DisabledBy::Directory, level);
        it.set_exempt(false, level);
    });
    cx.emit(Event::AccountChanged(user));
    Ok(())
}

/// Somebody else than the user has replaced its password, perhaps because it was stolen.
pub(super) fn end_sessions_of_former_password(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.level() >= Level::PASSWORD_ENDS_SESSIONS {
        cx.end_sessions(user);
    }
}

/// Adds a reason, and ends the sessions of the user.
pub(super) fn disable(cx: &mut Effects<'_>, user: BareJid<'_>, by: DisabledBy) {
    let level = cx.level();
    let by = match by {
        DisabledBy::Import => DisabledBy::of_import(level),
        other => other,
    };

    cx.change_user(THIS, user, |it| it.add_reason(by, level));
    cx.revoke(user);
    cx.emit(Event::AccountChanged(user));
}

/// Lifts the reason of an import.
pub(super) fn enable(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let level = cx.level();
    cx.change_user(THIS, user, |it| {
        it.lift(DisabledBy::of_import(level), level)
    });
    cx.emit(Event::AccountChanged(user));
}

pub(super) fn set_missing_hash(cx: &mut Effects<'_>, user: BareJid<'_>, new: Option<Hash>) {
    if let Some(old) = cx.change_user(THIS, user, |it| {
        std::mem::replace(&mut it.missing_hash, new)
    }) {
        cx.change_state(THIS, |it| it.replace(user.domain(), old, new));
    }
}
