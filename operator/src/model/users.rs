//! The operator's record of the users that it has created, and of the passwords that it has set.

use std::collections::BTreeMap;

use aws_lc_rs::hmac;
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_node_api::admin::{ErasureTarget, Secret};

/// The operator's record of users.
#[derive(Clone, Debug)]
pub struct Record {
    /// Key of the keyed hashes.
    pub key: hmac::Key,
    /// Users by name.
    pub users: BTreeMap<String, Entry>,
}

/// The record of one user.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// Keyed hash of the password that the operator set last; `None` before that.
    #[serde(default, rename = "print")]
    pub keyed_hash: Option<String>,
    /// The operator created the user, and has not begun to remove it.
    pub made: bool,
    /// How far the removal of a user is that the operator created and that has left the Secret.
    pub removal: Option<Removal>,
    /// The operator has disabled the user, so it enables the user again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// The key of a user that the operator did not create has left the Secret, and the user was
    /// disabled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_left: bool,
    /// Keyed hash of the password with which the user left, once `keyed_hash` has changed. A key
    /// that returns with another password may be that of a namesake.
    pub former_hash: Option<String>,
    /// A restore has brought the user back unwanted. Its removal always has a grace period.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restored: bool,
    /// Since when the user has stayed without being wanted, in RFC 3339.
    pub unused_since: Option<String>,
}

/// The stages of a removal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Removal {
    /// The user may still be in service.
    Due,
    /// The user is locked out, and its erasure waits for the level.
    HeldBack,
    /// The erasure is pending or complete.
    Done,
}

impl Entry {
    pub(crate) fn at(self, stage: Removal) -> Self {
        Self {
            made: false,
            removal: Some(stage),
            ..self
        }
    }
}

impl Record {
    /// Notes that the state has gone back in time: no password is known, and removed users may be
    /// there again.
    pub fn rewind(&mut self) {
        for entry in self.users.values_mut() {
            let last_hash = entry.keyed_hash.take();
            if entry.removal.is_some() || entry.disabled {
                entry.former_hash = entry.former_hash.take().or(last_hash);
            }
            if std::mem::take(&mut entry.has_left) {
                entry.unused_since = None;
            }
            entry.restored = entry.removal.is_some();
            entry.removal = entry.removal.map(|_| Removal::Due);
        }
    }

    /// The users whose erasure waits for the level.
    pub fn held_back(&self) -> impl Iterator<Item = ErasureTarget> {
        let all = self.users.iter();
        all.filter(|(_, entry)| entry.removal == Some(Removal::HeldBack))
            .map(|(name, _)| ErasureTarget::User { name: name.clone() })
    }

    /// The keyed hash of a user's password, 64 hexadecimal digits.
    pub fn keyed_hash(&self, name: &str, password: &Secret) -> String {
        let mut context = hmac::Context::with_key(&self.key);
        context.update(name.as_bytes());
        // A separator that no name contains: no two pairs of name and password have the same input.
        context.update(&[0]);
        context.update(password.expose().as_bytes());
        HEXLOWER.encode(context.sign().as_ref())
    }
}
