//! Compares the users in the cluster with those of the Secret that `clients.usersFrom` names, and lists the changes. Pure.
//!
//! Deleting a key from the Secret removes that user, if the operator created it. A user that already existed takes its password from
//! the Secret but is never removed. The operator therefore notes that it creates a user before it does so. It compares passwords by
//! keyed hashes, so an unchanged password causes no request.
//!
//! Bound: at most [`AT_ONCE`] users are changed in a reconciliation.

use std::collections::{BTreeMap, BTreeSet};

use ring::hmac;
use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::{Request, Secret};

/// Most users that one reconciliation changes. Each costs a member some milliseconds, and other clusters wait for the end of the reconciliation.
pub const AT_ONCE: usize = 50;

/// The operator's record of users.
#[derive(Clone, Debug)]
pub struct Record {
    /// Key of the keyed hashes.
    pub key: hmac::Key,
    /// Users by name.
    pub users: BTreeMap<String, Entry>,
}

/// The record of one user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Entry {
    /// Keyed hash of the password that the operator set last; `None` before that.
    #[serde(default, rename = "print", skip_serializing_if = "Option::is_none")]
    pub keyed_hash: Option<String>,
    /// The operator created the user, so it may remove it.
    pub made: bool,
}

/// A change of one user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The user.
    pub name: String,
    /// The request to the leader.
    pub request: Request,
    /// The record of the user after the request; `None` if the user is removed.
    pub after: Option<Entry>,
    /// The user existed in the cluster before the request.
    pub known: bool,
}

/// All changes that bring the cluster's users in line with the Secret.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// Entries that must be recorded before the first request.
    pub before: BTreeMap<String, Entry>,
    /// Users whose entries are deleted from the record: they left the Secret, and are either gone already or not the operator's.
    pub stale: Vec<String>,
    /// The changes of this reconciliation, in order. Each request may be repeated safely.
    pub now: Vec<Change>,
    /// Number of changes that are left for later reconciliations.
    pub left: usize,
}

/// *Pure.* Compares the users in the cluster (`held`) with those that it should have (`wanted`). A wanted user without a password is
/// left as it is.
#[must_use]
pub fn changes(
    wanted: &BTreeMap<String, Option<Secret>>,
    record: &Record,
    held: &BTreeSet<String>,
) -> Changes {
    let mut changes = Changes::default();
    for (name, entry) in &record.users {
        if wanted.contains_key(name) {
            continue;
        }
        if entry.made && held.contains(name) {
            changes.now.push(Change {
                name: name.clone(),
                request: Request::RemoveUser { name: name.clone() },
                after: None,
                known: true,
            });
        } else {
            changes.stale.push(name.clone());
        }
    }
    for (name, password) in wanted {
        let Some(password) = password else { continue };
        let entry = record.users.get(name);
        let keyed_hash = record.keyed_hash(name, password);
        let known = held.contains(name);
        if known && entry.is_some_and(|entry| entry.keyed_hash.as_ref() == Some(&keyed_hash)) {
            continue;
        }
        let made = match entry {
            // A user that somebody removed from the cluster is created again.
            Some(entry) => entry.made || !known,
            None => !known,
        };
        changes.now.push(Change {
            name: name.clone(),
            request: Request::PutUser {
                name: name.clone(),
                password: password.clone(),
                replace: true,
            },
            after: Some(Entry {
                keyed_hash: Some(keyed_hash),
                made,
            }),
            known,
        });
    }
    changes.left = changes.now.len().saturating_sub(AT_ONCE);
    changes.now.truncate(AT_ONCE);
    for change in &changes.now {
        let Some(after) = &change.after else { continue };
        // If the reconciliation ends before the user's hash is recorded, the next one still knows that the operator created the user.
        let before = Entry {
            keyed_hash: None,
            made: after.made,
        };
        let noted = record.users.get(&change.name);
        if noted.is_none_or(|noted| noted.made != before.made) {
            changes.before.insert(change.name.clone(), before);
        }
    }
    changes
}

impl Record {
    /// The keyed hash of a user's password, 64 hexadecimal digits.
    #[must_use]
    pub fn keyed_hash(&self, name: &str, password: &Secret) -> String {
        let mut context = hmac::Context::with_key(&self.key);
        context.update(name.as_bytes());
        // A separator that no name contains: no two pairs of name and password have the same input.
        context.update(&[0]);
        context.update(password.expose().as_bytes());
        let tag = context.sign();
        tag.as_ref()
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record() -> Record {
        Record {
            key: hmac::Key::new(hmac::HMAC_SHA256, &[7; 32]),
            users: BTreeMap::new(),
        }
    }

    fn wanted(users: &[(&str, Option<&str>)]) -> BTreeMap<String, Option<Secret>> {
        let one = |(name, password): &(&str, Option<&str>)| {
            let password = password.map(|password| Secret::new(password.to_owned()));
            ((*name).to_owned(), password)
        };
        users.iter().map(one).collect()
    }

    /// A cluster and the record of its users over several reconciliations.
    struct World {
        record: Record,
        held: BTreeSet<String>,
    }

    impl World {
        fn new(held: &[&str]) -> Self {
            Self {
                record: record(),
                held: held.iter().map(|name| (*name).to_owned()).collect(),
            }
        }

        /// The requests of one reconciliation. With `dies` the reconciliation ends before it writes the record for the second time.
        fn reconcile(&mut self, users: &[(&str, Option<&str>)], dies: bool) -> Vec<String> {
            let changes = changes(&wanted(users), &self.record, &self.held);
            self.record.users.extend(changes.before);
            let mut asked = Vec::new();
            let mut after = self.record.clone();
            for change in changes.now {
                asked.push(format!("{} {}", change.request.name(), change.name));
                match change.after {
                    Some(entry) => {
                        self.held.insert(change.name.clone());
                        after.users.insert(change.name, entry);
                    }
                    None => {
                        self.held.remove(&change.name);
                        after.users.remove(&change.name);
                    }
                }
            }
            for name in changes.stale {
                after.users.remove(&name);
            }
            if !dies {
                self.record = after;
            }
            asked
        }
    }

    const NOTHING: [&str; 0] = [];

    #[test]
    fn users_come_change_and_go_with_the_secret_and_rest_in_between() {
        let mut world = World::new(&[]);
        let two = [("juliet", Some("one")), ("romeo", Some("two"))];
        assert_eq!(
            world.reconcile(&two, false),
            ["put_user juliet", "put_user romeo"]
        );
        assert_eq!(world.reconcile(&two, false), NOTHING);
        let changed = [("juliet", Some("new")), ("romeo", Some("two"))];
        assert_eq!(world.reconcile(&changed, false), ["put_user juliet"]);
        assert_eq!(world.reconcile(&changed[..1], false), ["remove_user romeo"]);
        assert_eq!(world.reconcile(&changed[..1], false), NOTHING);
        world.held.remove("juliet");
        assert_eq!(world.reconcile(&changed[..1], false), ["put_user juliet"]);
        assert_eq!(world.reconcile(&[], false), ["remove_user juliet"]);
        assert!(world.record.users.is_empty());
    }

    #[test]
    fn who_was_there_gets_the_password_and_is_never_removed() {
        let mut world = World::new(&["nurse", "tybalt"]);
        assert_eq!(
            world.reconcile(&[("nurse", Some("x"))], false),
            ["put_user nurse"]
        );
        assert_eq!(world.reconcile(&[("nurse", Some("x"))], false), NOTHING);
        assert_eq!(world.reconcile(&[], false), NOTHING);
        assert!(world.held.contains("nurse") && world.held.contains("tybalt"));
        assert!(world.record.users.is_empty());
    }

    #[test]
    fn a_pass_that_dies_does_not_forget_whom_it_made() {
        let mut world = World::new(&[]);
        assert_eq!(
            world.reconcile(&[("juliet", Some("x"))], true),
            ["put_user juliet"]
        );
        assert_eq!(
            world.reconcile(&[("juliet", Some("x"))], true),
            ["put_user juliet"]
        );
        assert_eq!(world.reconcile(&[], true), ["remove_user juliet"]);
        assert_eq!(world.reconcile(&[], false), NOTHING);
        assert!(world.record.users.is_empty() && world.held.is_empty());
    }

    #[test]
    fn a_user_whose_password_is_not_known_is_left_alone() {
        let mut world = World::new(&[]);
        world.reconcile(&[("juliet", Some("x"))], false);
        assert_eq!(
            world.reconcile(&[("juliet", None), ("romeo", None)], false),
            NOTHING
        );
        assert!(world.held.contains("juliet"));
    }

    #[test]
    fn a_pass_changes_no_more_than_its_share() {
        let names: Vec<String> = (0..AT_ONCE + 7).map(|n| format!("u{n:03}")).collect();
        let users: Vec<_> = names
            .iter()
            .map(|name| (name.as_str(), Some("x")))
            .collect();
        let first = changes(&wanted(&users), &record(), &BTreeSet::new());
        assert_eq!((first.now.len(), first.left), (AT_ONCE, 7));
        assert_eq!(first.before.len(), AT_ONCE);
        let mut world = World::new(&[]);
        assert_eq!(world.reconcile(&users, false).len(), AT_ONCE);
        assert_eq!(world.reconcile(&users, false).len(), 7);
        assert_eq!(world.reconcile(&users, false), NOTHING);
    }

    #[test]
    fn the_record_shows_neither_passwords_nor_who_has_the_same() {
        let mut world = World::new(&[]);
        world.reconcile(&[("a", Some("s3cr3t")), ("b", Some("s3cr3t"))], false);
        let text = serde_json::to_string(&world.record.users).expect("plain data");
        assert!(!text.contains("s3cr3t") && !format!("{:?}", world.record).contains("s3cr3t"));
        let hashes: BTreeSet<_> = world
            .record
            .users
            .values()
            .map(|one| &one.keyed_hash)
            .collect();
        assert_eq!(hashes.len(), 2);
    }

    #[test]
    fn a_record_that_was_stored_before_is_still_read() {
        let stored = r#"{"juliet":{"print":"0f","made":true},"nurse":{"made":false}}"#;
        let users: BTreeMap<String, Entry> = serde_json::from_str(stored).expect("a record");
        assert_eq!(users["juliet"].keyed_hash.as_deref(), Some("0f"));
        assert_eq!(serde_json::to_string(&users).expect("plain data"), stored);
    }
}
