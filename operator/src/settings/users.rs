//! Compares the users in the cluster with those of the Secret that `clients.usersFrom` names, and
//! lists the changes. Pure.
//!
//! Deleting a key from the Secret removes that user, if the operator created it. A user that
//! already existed takes its password from the Secret, and is disabled instead. The operator
//! therefore notes that it creates a user before it does so. It compares passwords by keyed hashes,
//! so an unchanged password causes no request.
//!
//! A removed user keeps its data for the [grace period](crate::settings::erasure), and is put back
//! if its key returns with the same password. With another one, it may be a namesake's, so an
//! administrator must enable the user. Its entry stays in the record, since a restore may bring the
//! user back.
//!
//! Bound: at most [`MAX_USERS_AT_ONCE`] users are changed in a reconciliation.

mod ownership;

use std::collections::{BTreeMap, BTreeSet};

use xmpp_node_api::admin::{ErasureTarget, Request, Secret};

pub use self::ownership::{age, domain_of, spared};
use crate::model::users::{Entry, Record, Removal};
use crate::settings::erasure::{self, DISABLING_LEVEL, Method, Policy};

/// Most users that one reconciliation changes. Each costs a member some milliseconds, and other
/// clusters wait for the end of the reconciliation.
pub const MAX_USERS_AT_ONCE: usize = 50;
/// The maximum number of erased users that the record remembers.
const MAX_REMOVALS: usize = 2000;

/// The users of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Actual {
    /// All users.
    pub users: BTreeSet<String>,
    /// The users whose erasure is pending.
    pub pending: BTreeSet<String>,
    /// The users who are disabled. The set is needed only if the operator disables users, or has
    /// done so.
    pub disabled: BTreeSet<String>,
    /// The users whom the directory of their domain has disabled.
    pub departed: BTreeSet<String>,
}

/// A change of one user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The user.
    pub name: String,
    /// The requests to the leader, in order.
    pub requests: Vec<Request>,
    /// The record of the user before the requests. With it, the next reconciliation can continue
    /// if this one ends early.
    pub before: Entry,
    /// The record of the user after them.
    pub after: Entry,
    /// The reason of the event that reports the change.
    pub reason: &'static str,
}

/// All changes that bring the cluster's users in line with the Secret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// Entries that are recorded before the first request.
    pub before: BTreeMap<String, Entry>,
    /// Users whose entries are deleted from the record: they left the Secret, and are not the
    /// operator's.
    pub stale: Vec<String>,
    /// The changes of this reconciliation, in order. Each request may be repeated safely.
    pub now: Vec<Change>,
    /// Users whose keys have returned with other passwords, and who stay out of service.
    pub unconfirmed: Vec<String>,
    /// Number of changes that are left for later reconciliations.
    pub left: usize,
}

/// *Pure.* Compares the users in the cluster with those that it should have (`desired`). A wanted
/// user without a password is left as it is. So is one whose entry [`age`] has marked as unused.
pub fn changes(
    desired: &BTreeMap<String, Option<Secret>>,
    record: &Record,
    actual: &Actual,
    policy: Policy,
) -> Changes {
    let mut changes = Changes::default();
    let mut gone = Vec::new();
    let left = record.users.iter();
    for (name, entry) in left.filter(|(name, _)| !desired.contains_key(*name)) {
        let exists = actual.users.contains(name);
        let in_service = exists && !actual.pending.contains(name);
        let is_ours = match entry.removal {
            None if in_service && entry.unused_since.is_some() => continue,
            None if in_service && !entry.made && entry.has_left => continue,
            None if in_service && !entry.made && policy.level >= DISABLING_LEVEL => {
                changes.now.push(lock_out(name, entry, actual));
                continue;
            }
            None => entry.made && entry.unused_since.is_none(),
            // An administrator has cancelled the erasure, or given the name to somebody else.
            Some(Removal::Done) => !in_service,
            Some(Removal::Due | Removal::HeldBack) => true,
        };

        if !is_ours {
            changes.stale.push(name.clone());
        } else if in_service {
            changes
                .now
                .extend(removal(name, entry, record, actual, policy));
        } else {
            let kept = if exists {
                entry.clone()
            } else {
                Entry::default()
            };
            let done = kept.at(Removal::Done);
            if done != *entry {
                changes.before.insert(name.clone(), done);
            } else if !exists {
                gone.push(name.clone());
            }
        }
    }
    changes.stale.extend(gone.into_iter().skip(MAX_REMOVALS));

    for (name, password) in desired {
        let Some(password) = password else { continue };
        match leaver_with_other_password(name, password, record, actual) {
            Some(entry) => {
                changes.unconfirmed.push(name.clone());
                changes
                    .now
                    .extend(replace_password(name, password, entry, record));
            }
            None => changes.now.extend(put(name, password, record, actual)),
        }
    }

    changes.left = changes.now.len().saturating_sub(MAX_USERS_AT_ONCE);
    changes.now.truncate(MAX_USERS_AT_ONCE);
    let before = changes.now.iter();
    changes
        .before
        .extend(before.map(|it| (it.name.clone(), it.before.clone())));
    changes
}

/// The next step in the removal of a user that is in service.
fn removal(
    name: &str,
    entry: &Entry,
    record: &Record,
    actual: &Actual,
    policy: Policy,
) -> Option<Change> {
    let policy = if entry.restored {
        policy.cautious()
    } else {
        policy
    };

    let name = name.to_owned();
    let mut before = entry.clone().at(Removal::Due);
    let (request, stage) = match policy.method(ErasureTarget::User { name: name.clone() }) {
        Method::Schedule(request) => (request, Removal::Done),
        Method::Immediate => (Request::RemoveUser { name: name.clone() }, Removal::Done),
        Method::HoldBack if entry.removal == Some(Removal::HeldBack) => return None,
        Method::HoldBack if policy.level >= DISABLING_LEVEL => {
            before.disabled |= !actual.disabled.contains(&name);
            (
                Request::DisableUser { name: name.clone() },
                Removal::HeldBack,
            )
        }
        Method::HoldBack => {
            before.keyed_hash = None;
            // No password is empty, so the record never shows this hash.
            let unknown = record.keyed_hash(&name, &Secret::new(String::new()));
            (put_user(&name, Secret::new(unknown)), Removal::HeldBack)
        }
    };

    Some(Change {
        name,
        requests: vec![request],
        after: before.clone().at(stage),
        before,
        reason: "UsersRemoved",
    })
}

/// Disables a user whom the operator did not create, and whose key has left the Secret.
fn lock_out(name: &str, entry: &Entry, actual: &Actual) -> Change {
    let mut before = entry.clone();
    before.disabled |= !actual.disabled.contains(name);

    let name = name.to_owned();
    Change {
        requests: vec![Request::DisableUser { name: name.clone() }],
        name,
        after: Entry {
            has_left: true,
            ..before.clone()
        },
        before,
        reason: "UsersDisabled",
    }
}

/// The entry of a user that the operator keeps out of service, if this is not the password with
/// which it left.
fn leaver_with_other_password<'a>(
    name: &str,
    password: &Secret,
    record: &'a Record,
    actual: &Actual,
) -> Option<&'a Entry> {
    let entry = record.users.get(name)?;
    let is_out = (entry.removal.is_some() && actual.pending.contains(name))
        || (entry.disabled && actual.disabled.contains(name));
    let former = entry.former_hash.as_ref().or(entry.keyed_hash.as_ref())?;
    (is_out && *former != record.keyed_hash(name, password)).then_some(entry)
}

/// Gives a user whom the operator keeps out of service the new password, so that the former one
/// does not work when an administrator enables the user.
fn replace_password(
    name: &str,
    password: &Secret,
    entry: &Entry,
    record: &Record,
) -> Option<Change> {
    let before = Entry {
        keyed_hash: None,
        former_hash: entry
            .former_hash
            .clone()
            .or_else(|| entry.keyed_hash.clone()),
        ..entry.clone()
    };
    let after = Entry {
        keyed_hash: Some(record.keyed_hash(name, password)),
        ..before.clone()
    };

    (after != *entry).then(|| Change {
        name: name.to_owned(),
        requests: vec![put_user(name, password.clone())],
        before,
        after,
        reason: "PasswordsChanged",
    })
}

/// The change that gives a wanted user its password and puts it into service, unless nothing is
/// missing.
fn put(name: &str, password: &Secret, record: &Record, actual: &Actual) -> Option<Change> {
    let entry = record.users.get(name).cloned().unwrap_or_default();
    let exists = actual.users.contains(name);
    let is_pending = actual.pending.contains(name);
    let is_foreign =
        entry.removal == Some(Removal::Done) && !is_pending && entry.former_hash.is_none();

    // A password would enable such a user. Only a known change of that user's password may do so,
    // and not a restore, which makes all passwords unknown.
    let withholds = entry.keyed_hash.is_none() && actual.departed.contains(name);
    let after = Entry {
        keyed_hash: (!withholds).then(|| record.keyed_hash(name, password)),
        // A user that somebody removed from the cluster is created again.
        made: !exists || entry.made || (entry.removal.is_some() && !is_foreign),
        ..Entry::default()
    };
    if exists && !is_pending && entry == after {
        return None;
    }

    let has_password = exists && entry.keyed_hash == after.keyed_hash;
    let name = name.to_owned();
    // The password comes first, so that a former one never works again.
    let requests = [
        (!has_password).then(|| put_user(&name, password.clone())),
        is_pending.then(|| erasure::cancel(ErasureTarget::User { name: name.clone() })),
        (exists && entry.disabled).then(|| Request::EnableUser { name: name.clone() }),
    ];
    let reason = match (
        exists,
        is_pending || entry.removal.is_some() || entry.restored || entry.has_left,
    ) {
        (false, _) => "UsersAdded",
        (true, true) => "UsersReturned",
        (true, false) => "PasswordsChanged",
    };

    Some(Change {
        name,
        requests: requests.into_iter().flatten().collect(),
        before: Entry {
            keyed_hash: entry.keyed_hash.filter(|_| exists),
            made: after.made,
            disabled: exists && entry.disabled,
            ..Entry::default()
        },
        after,
        reason,
    })
}

fn put_user(name: &str, password: Secret) -> Request {
    Request::PutUser {
        name: name.to_owned(),
        password,
        replace: true,
    }
}

#[cfg(test)]
mod tests;
