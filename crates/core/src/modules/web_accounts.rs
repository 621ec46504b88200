//! The accounts of the web pages. Each node applies these changes to its password file.
//!
//! A removal leaves a tombstone, so that it also reaches a member that was down, and accounts that
//! only the members' files had.
//!
//! Bounds: [`MAX_ACCOUNTS`] accounts. Beyond [`MAX_RECORDS`] records, the oldest tombstone is
//! dropped.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::module::{Module, Stored};
use crate::router::{
    ConfigureError, Digest, Effects, Level, Router, checksum, checksum_numbers, levels,
};

/// The maximum number of accounts.
pub const MAX_ACCOUNTS: usize = 100;
/// The maximum number of accounts and tombstones.
pub const MAX_RECORDS: usize = 1000;

#[derive(Clone, Copy)]
pub(crate) struct WebAccounts(());

const THIS: WebAccounts = WebAccounts(());

/// The last change of each account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Records {
    /// The number of changes so far.
    pub version: u64,
    /// The records, by the name of the account.
    pub by_name: BTreeMap<String, Record>,
}

/// The last change of an account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// [`Records::version`] after that change.
    pub version: u64,
    /// The account's role and password hash, sealed; `None` for a tombstone.
    pub sealed: Option<Vec<u8>>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds or changes an account.
    Put {
        /// The account's name.
        name: String,
        /// The current [`Record::version`], or 0 if there is no record.
        expected: u64,
        /// See [`Record::sealed`].
        sealed: Vec<u8>,
    },
    /// Leaves a tombstone for this name.
    Remove(String),
}

levels!(Command { Put | Remove => Level::WEB_ACCOUNTS });

/// All accounts and tombstones.
pub fn records(router: &Router) -> &Records {
    router.state(THIS)
}

impl Module for WebAccounts {
    const SINCE: Level = Level::WEB_ACCOUNTS;

    type State = Records;
    type User = ();
    type Session = ();
    type Command = Command;

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        cx.change_state(THIS, |records| records.apply(command))
    }

    fn digest_configuration(records: &Records, digest: &mut Digest) {
        if records.version > 0 {
            digest.add(&records.checksum());
        }
    }
}

impl Records {
    fn apply(&mut self, command: Command) -> Result<(), ConfigureError> {
        let (name, sealed) = match command {
            Command::Remove(name) => (name, None),
            Command::Put {
                name,
                expected,
                sealed,
            } => {
                if self.by_name.get(&name).map_or(0, |it| it.version) != expected {
                    return Err(ConfigureError::Changed);
                }
                let others = self.by_name.iter().filter(|(it, _)| **it != name);
                if others.filter(|(_, it)| it.sealed.is_some()).count() >= MAX_ACCOUNTS {
                    return Err(ConfigureError::Full);
                }
                (name, Some(sealed))
            }
        };
        self.version += 1;
        let version = self.version;
        self.by_name.insert(name, Record { version, sealed });
        if self.by_name.len() > MAX_RECORDS {
            let tombstones = self.by_name.values().filter(|it| it.sealed.is_none());
            let oldest = tombstones.map(|it| it.version).min();
            self.by_name.retain(|_, it| Some(it.version) != oldest);
        }
        Ok(())
    }
}

impl Stored for Records {
    /// [`MAX_RECORDS`] bounds it.
    fn size(&self) -> u64 {
        0
    }

    /// The version stands for the sealed bytes, which come unchanged from the log.
    fn checksum(&self) -> u64 {
        let each = self.by_name.iter().map(|(name, it)| {
            checksum_numbers([checksum(name), it.version, it.sealed.is_some().into()])
        });
        each.fold(self.version, u64::wrapping_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn put(name: usize, expected: u64) -> Command {
        Command::Put {
            name: name.to_string(),
            expected,
            sealed: vec![1],
        }
    }

    #[test]
    fn a_concurrent_change_does_not_bring_a_removed_account_back() {
        let mut records = Records::default();
        let commands = [put(0, 0), Command::Remove("0".into()), put(0, 1), put(0, 2)];
        let expected = [Ok(()), Ok(()), Err(ConfigureError::Changed), Ok(())];
        assert_eq!(commands.map(|it| records.apply(it)), expected);
    }

    #[test]
    fn tombstones_are_bounded_and_displace_no_account() {
        let mut records = Records::default();
        let added = (0..=MAX_ACCOUNTS).filter(|it| records.apply(put(*it, 0)).is_ok());
        assert_eq!(added.count(), MAX_ACCOUNTS);
        for name in MAX_ACCOUNTS..=MAX_RECORDS {
            assert_eq!(records.apply(Command::Remove(name.to_string())), Ok(()));
        }
        assert_eq!(records.by_name.len(), MAX_RECORDS);
        assert!(!records.by_name.contains_key(&MAX_ACCOUNTS.to_string()));
        assert_eq!(records.apply(put(0, 1)), Ok(()));
    }
}
