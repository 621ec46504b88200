//! Accounts as values, for a program that also keeps them outside of the file.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use aws_lc_rs::pbkdf2;
use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use base64::Engine as _;

use super::{
    ADMIN, ALGORITHM, BASE64, Entry, HASH_BYTES, ITERATIONS, MAX_PASSWORD_BYTES,
    MIN_PASSWORD_BYTES, PasswordError, Passwords, Role, SALT_BYTES, SCHEME, is_name, load, rewrite,
};

/// A name with its role and its password hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account(Entry);

/// A name, and the account that replaces its line in the file; `None` removes that line.
pub type Change = (String, Option<Account>);

pub(super) struct Overrides(pub(super) Box<dyn Fn() -> Vec<Change> + Send + Sync>);

impl Account {
    /// A read-only account. Hashing blocks for about a tenth of a second.
    ///
    /// # Errors
    /// The name or the password is invalid, or the system gives no random numbers.
    pub fn new(name: &str, password: &str) -> Result<Self, PasswordError> {
        check_name(name)?;
        check_password(password)?;
        let mut salt = vec![0; SALT_BYTES];
        let mut hash = vec![0; HASH_BYTES];
        SystemRandom::new()
            .fill(&mut salt)
            .map_err(|_| PasswordError::Random)?;
        pbkdf2::derive(ALGORITHM, ITERATIONS, &salt, password.as_bytes(), &mut hash);
        Ok(Self(Entry {
            name: name.to_owned(),
            role: Role::ReadOnly,
            iterations: ITERATIONS,
            salt,
            hash,
        }))
    }

    /// Reads what [`Self::line`] has written.
    pub fn parse(line: &str) -> Option<Self> {
        Entry::parse(line).map(Self)
    }

    /// The account's line in the file, which contains the hash.
    pub fn line(&self) -> String {
        let Entry {
            name,
            role,
            iterations,
            salt,
            hash,
        } = &self.0;
        let salt = BASE64.encode(salt);
        let hash = BASE64.encode(hash);
        let role = if *role == Role::Admin { ADMIN } else { "" };
        format!("{name}:{SCHEME}{iterations}${salt}${hash}{role}")
    }

    /// The account's name.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// The account's role.
    pub const fn role(&self) -> Role {
        self.0.role
    }

    /// This account with this role.
    #[must_use]
    pub fn with_role(self, role: Role) -> Self {
        Self(Entry { role, ..self.0 })
    }

    /// Adds it to a file, or replaces its line there.
    ///
    /// # Errors
    /// The file cannot be written, or is full.
    pub fn write(&self, path: &Path) -> Result<(), PasswordError> {
        rewrite(path, self.name(), &(self.line() + "\n"))
    }
}

impl Passwords {
    /// Calls `overrides` before each use of the file, for changes that are in force although the
    /// file does not have them.
    #[must_use]
    pub fn with_overrides(
        self,
        overrides: impl Fn() -> Vec<Change> + Send + Sync + 'static,
    ) -> Self {
        Self {
            overrides: Some(Overrides(Box::new(overrides))),
            ..self
        }
    }
}

impl fmt::Debug for Overrides {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("overrides")
    }
}

/// The accounts of a file after these changes.
pub fn accounts(file: Option<&Path>, changes: Vec<Change>) -> Vec<Account> {
    let entries = overridden(file.map(load).unwrap_or_default().into(), changes);
    entries.iter().cloned().map(Account).collect()
}

/// Checks the name of an account.
///
/// # Errors
/// [`PasswordError::Name`]
pub fn check_name(name: &str) -> Result<(), PasswordError> {
    is_name(name)
        .then_some(())
        .ok_or_else(|| PasswordError::Name(name.to_owned()))
}

/// Checks the length of a password.
///
/// # Errors
/// [`PasswordError::Length`]
pub fn check_password(password: &str) -> Result<(), PasswordError> {
    (MIN_PASSWORD_BYTES..=MAX_PASSWORD_BYTES)
        .contains(&password.len())
        .then_some(())
        .ok_or(PasswordError::Length)
}

pub(super) fn overridden(mut entries: Arc<Vec<Entry>>, changes: Vec<Change>) -> Arc<Vec<Entry>> {
    for (name, account) in changes {
        let entries = Arc::make_mut(&mut entries);
        entries.retain(|it| it.name != name);
        entries.extend(account.map(|it| it.0));
    }
    entries
}
