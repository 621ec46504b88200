//! Reads users and their passwords from the Secrets that the fields `usersFrom` name, and the
//! operator's record of users.
//!
//! **Each user is a key of the Secret**, and its value is the password; users are not lines of a
//! single key. `kubectl create secret generic` and every store of secrets write Secrets in this
//! form, and a new password is one changed key.
//!
//! **The record** is a Secret of the operator's own. It contains a keyed hash of each password that
//! was set. With it the operator notices a changed password without storing any, and a cluster at
//! rest causes no writes. The record also tells which users the operator created. That is noted
//! before a user is created, so the operator never removes a user that existed before.
//!
//! Bound: at most [`MAX_USERS`] users in each Secret.

use std::collections::BTreeMap;

use aws_lc_rs::hmac;
use aws_lc_rs::rand::{SecureRandom as _, SystemRandom};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use xmpp_files::secret::{Ambiguity, Interpretations};
use xmpp_files::text::TextError;
use xmpp_node_api::admin::{MAX_SECRET_BYTES, Secret};

use super::{Data, KeyError, Secrets, secret, text};
use crate::api::Object;
use crate::crd::UserSource;
use crate::model::Problem;
use crate::model::cluster::Cluster;
use crate::model::users::{Entry, Record, Removal};

/// Most users in one Secret. A Secret may have one mebibyte, and each new password costs a member
/// some milliseconds.
const MAX_USERS: usize = 1000;

/// The users that the cluster should have. Outside the first domain, a user's name is the whole
/// address.
#[derive(Clone, Default)]
pub struct DesiredUsers {
    /// Passwords by name. A user whose entry is faulty has no password here, and is left as it is.
    pub users: BTreeMap<String, Option<Secret>>,
    /// Faulty entries by the user's name, with the capitals of the key, each with the rule that it
    /// breaks.
    pub problems: BTreeMap<String, String>,
    /// The domains of Secrets that cannot be used at all (`None` is the first one), each with its
    /// problem.
    pub unusable: Vec<(Option<String>, Problem)>,
}

/// The users in the Secrets that the resource names.
pub fn desired_users(cluster: &Cluster, secrets: &Secrets) -> DesiredUsers {
    let mut desired = DesiredUsers::default();
    for source in cluster.spec.user_sources() {
        if let Err(problem) = desired.add(&source, secrets) {
            desired
                .unusable
                .push((source.domain.map(str::to_owned), problem));
        }
    }
    desired
}

impl DesiredUsers {
    fn add(&mut self, source: &UserSource<'_>, secrets: &Secrets) -> Result<(), Problem> {
        let at = format!("{}: Secret {}", source.field, source.secret);
        let Some(data) = secrets.given.get(source.secret).and_then(Option::as_ref) else {
            let what =
                "does not exist: create it with one key per user; existing users are unchanged";
            return Err(Problem::new("SecretMissing", format!("{at}: {what}")));
        };
        if data.len() > MAX_USERS {
            let what = format!(
                "has {} users, but the maximum is {MAX_USERS}: add users beyond this limit with `kubectl xmpp user import` instead; \
                 existing users are unchanged",
                data.len()
            );
            return Err(Problem::new("TooManyUsers", format!("{at}: {what}")));
        }
        for (key, password) in data {
            let key = source
                .domain
                .map_or_else(|| key.clone(), |domain| format!("{key}@{domain}"));
            let name = key.to_ascii_lowercase();
            let password = if self.users.contains_key(&name) {
                Err(format!("another key also defines the user {name}"))
            } else {
                password_of(password)
            };
            // A user is not removed because of a problem, and keeps the present password.
            let known = password.as_ref().ok().cloned();
            self.users.insert(name, known);
            if let Err(rule) = password {
                self.problems.insert(key, rule);
            }
        }
        Ok(())
    }
}

/// A user's password, or the rule that the entry breaks. All characters that Kubernetes allows in a
/// key are allowed in addresses too.
fn password_of(value: &[u8]) -> Result<Secret, String> {
    // The members judge invisible characters: RFC 4013 removes some, and forbids the others.
    let read = Interpretations::of(value).and_then(|read| match read.ambiguity {
        Some(Ambiguity::Lines(lines)) => Err(TextError::Lines(lines)),
        _ => Ok(read.first),
    });
    match read {
        Ok(text) if text.len() <= MAX_SECRET_BYTES => Ok(Secret::new(text.to_string())),
        Ok(_) | Err(TextError::Empty) => Err("the password must have 1 to 1024 bytes".to_owned()),
        Err(problem) => Err(format!("the password {problem}")),
    }
}

/// The Secret of an empty record, for creation.
pub(super) fn new_record(cluster: &Cluster) -> Result<Object, KeyError> {
    let mut key = vec![0; 32];
    SystemRandom::new()
        .fill(&mut key)
        .map_err(|_| KeyError::Random)?;
    let data = Data::from([(KEY.to_owned(), key), (USERS.to_owned(), b"{}".to_vec())]);
    let meta = cluster.retained_meta(&cluster.names.user_record());
    Ok(secret(meta, "Opaque", &data))
}

/// The Secret of a record, for an update. The key of the hashes is left out: it was written at
/// creation, under another field manager, and stays.
pub fn record_secret(cluster: &Cluster, record: &Record) -> Object {
    let users = serde_json::to_vec(&record.users).unwrap_or_default();
    let data = Data::from([(USERS.to_owned(), users)]);
    secret(
        cluster.retained_meta(&cluster.names.user_record()),
        "Opaque",
        &data,
    )
}

/// Reads the record.
///
/// # Errors
/// It cannot be read; the message says what to do.
pub fn user_record(cluster: &Cluster, secrets: &Secrets) -> Result<Record, String> {
    let name = cluster.names.user_record();
    let found = secrets.own.get(&name);
    let read = found.and_then(|data| {
        let users: BTreeMap<String, Entry> = serde_json::from_str(text(data, USERS)?).ok()?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, data.get(KEY)?);
        Some(Record { key, users })
    });
    read.ok_or_else(|| {
        format!(
            "Secret {name}: cannot be read: delete the Secret so that the operator recreates it. Below cluster level 8, users that the \
             operator created earlier are then no longer removed automatically"
        )
    })
}

/// Whether the spec names a Secret of users, or the record still has users that are not removed.
pub fn needs_user_record(cluster: &Cluster, secrets: &Secrets) -> bool {
    let is_open = |it: &Entry| it.removal != Some(Removal::Done);
    cluster.spec.manages_users()
        || user_record(cluster, secrets).is_ok_and(|it| it.users.values().any(is_open))
}

/// The record as the cluster's data has it. With the key, a restore can tell which passwords have
/// changed in the Secret, and leaves those alone that users have chosen since.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredUsers {
    /// The key, in hexadecimal digits.
    pub(crate) key: Secret,
    pub(crate) users: BTreeMap<String, Entry>,
}

impl StoredUsers {
    /// A record with the key in its Secret.
    pub(crate) fn new(cluster: &Cluster, secrets: &Secrets, record: Record) -> Option<Self> {
        let key = secrets.own.get(&cluster.names.user_record())?.get(KEY)?;
        Some(Self {
            key: Secret::new(HEXLOWER.encode(key)),
            users: record.users,
        })
    }

    /// The whole Secret of the record.
    pub(crate) fn secret(&self, cluster: &Cluster) -> Option<Object> {
        let key = HEXLOWER.decode(self.key.expose().as_bytes()).ok()?;
        let users = serde_json::to_vec(&self.users).ok()?;
        let data = Data::from([(KEY.to_owned(), key), (USERS.to_owned(), users)]);
        let meta = cluster.retained_meta(&cluster.names.user_record());
        Some(secret(meta, "Opaque", &data))
    }
}

const KEY: &str = "key";
const USERS: &str = "users";
