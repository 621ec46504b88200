//! Reads users and their passwords from the Secret that `clients.usersFrom` names, and the operator's record of users.
//!
//! **Each user is a key of the Secret**, and its value is the password; users are not lines of a single key. `kubectl create secret
//! generic` and every store of secrets write Secrets in this form, and a new password is one changed key.
//!
//! **The record** is a Secret of the operator's own. It contains a keyed hash of each password that was set. With it the operator
//! notices a changed password without storing any, and a cluster at rest causes no writes. The record also tells which users the
//! operator created. That is noted before a user is created, so the operator never removes a user that existed before.
//!
//! Bound: at most [`MOST_USERS`] users.

use std::collections::BTreeMap;

use ring::hmac;
use ring::rand::{SecureRandom as _, SystemRandom};
use serde_json::Value;
use xmpp_files::secret::{Doubt, Readings};
use xmpp_files::text::TextFault;
use xmpp_node_api::admin::{MAX_SECRET_BYTES, Secret};

use super::{Data, KeyError, Secrets, secret, text};
use crate::cluster::Cluster;
use crate::users::{Entry, Record};

/// Most users in one Secret. A Secret may have one mebibyte, and each new password costs a member some milliseconds.
const MOST_USERS: usize = 1000;

/// The users that the cluster should have.
#[derive(Clone, Default)]
pub struct WantedUsers {
    /// Passwords by name. A user whose entry is faulty has no password here, and is left as it is.
    pub users: BTreeMap<String, Option<Secret>>,
    /// Faulty entries by their key in the Secret, each with the rule that it breaks.
    pub faults: BTreeMap<String, String>,
}

/// The users in the Secret that the resource names; `None` if it names no Secret.
///
/// # Errors
/// The whole Secret cannot be used: a reason in one word, and a message that says what to do.
pub fn wanted_users(
    cluster: &Cluster,
    secrets: &Secrets,
) -> Result<Option<WantedUsers>, (&'static str, String)> {
    let Some(name) = cluster.spec.users_secret() else {
        return Ok(None);
    };
    let at = format!("spec.clients.usersFrom: Secret {name}");
    let Some(data) = secrets.given.get(name).and_then(Option::as_ref) else {
        let what = "does not exist: create it, a key for each user; users stay as they are";
        return Err(("SecretMissing", format!("{at}: {what}")));
    };
    if data.len() > MOST_USERS {
        let what = format!(
            "has {} users, and at most {MOST_USERS} are allowed: add the others by `xmpp user import`; users stay as they are",
            data.len()
        );
        return Err(("TooManyUsers", format!("{at}: {what}")));
    }
    let mut wanted = WantedUsers::default();
    for (key, password) in data {
        let name = key.to_ascii_lowercase();
        let password = match wanted.users.contains_key(&name) {
            true => Err(format!("another key names the user {name} too")),
            false => password_of(password),
        };
        // A user is not removed because of a fault, and keeps the present password.
        let known = password.as_ref().ok().cloned();
        wanted.users.insert(name, known);
        if let Err(rule) = password {
            wanted.faults.insert(key.clone(), rule);
        }
    }
    Ok(Some(wanted))
}

/// A user's password, or the rule that the entry breaks. All characters that Kubernetes allows in a key are allowed in
/// addresses too.
fn password_of(value: &[u8]) -> Result<Secret, String> {
    // The members judge invisible characters: RFC 4013 removes some, and forbids the others.
    let read = Readings::of(value).and_then(|read| match read.doubt {
        Some(Doubt::Lines(lines)) => Err(TextFault::Lines(lines)),
        _ => Ok(read.first),
    });
    match read {
        Ok(text) if text.len() <= MAX_SECRET_BYTES => Ok(Secret::new(text.to_string())),
        Ok(_) | Err(TextFault::Empty) => Err("the password must have 1 to 1024 bytes".to_owned()),
        Err(fault) => Err(format!("the password {fault}")),
    }
}

/// The Secret of an empty record, for creation.
pub(super) fn new_record(cluster: &Cluster) -> Result<Value, KeyError> {
    let mut key = vec![0; 32];
    SystemRandom::new()
        .fill(&mut key)
        .map_err(|_| KeyError::Random)?;
    let data = Data::from([(KEY.to_owned(), key), (USERS.to_owned(), b"{}".to_vec())]);
    let meta = cluster.retained_meta(&cluster.names.user_record());
    Ok(secret(meta, "Opaque", &data))
}

/// The Secret of a record, for an update. The key of the hashes is left out: it was written at creation, under another field manager,
/// and stays.
#[must_use]
pub fn record_secret(cluster: &Cluster, record: &Record) -> Value {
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
            "Secret {name}: cannot be read: delete it, so that the operator creates it anew; it then no longer removes the users that it created before"
        )
    })
}

const KEY: &str = "key";
const USERS: &str = "users";
