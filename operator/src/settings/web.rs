//! Compares the web accounts of the cluster with the Secrets of `spec.web`, and lists the changes.
//! Pure.
//!
//! The operator manages an account from the moment that a Secret names it, and leaves all others
//! alone. It compares passwords by keyed hashes, because setting a password ends the account's
//! sessions. Removals stay in the record, since a restore may undo them.
//!
//! Accounts are set through the admin API, so no password is mounted in a pod.

use std::collections::BTreeMap;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use xmpp_admin_pages::passwords::{check_name, check_password};
use xmpp_node_api::admin::{Request, Secret, WebAccount, WebRole};

use crate::keyring::Secrets;
use crate::model::Problem;
use crate::model::cluster::Cluster;

/// The maximum number of accounts in a cluster.
const MAX_ACCOUNTS: usize = 100;
/// The maximum number of removals in the record.
const MAX_REMOVALS: usize = 256;

/// The accounts that the operator manages or has removed, by name.
pub(crate) type Record = BTreeMap<String, Entry>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Entry {
    /// The account may exist, with any password.
    Unknown,
    /// The keyed hash of the password that the operator set last.
    Set(String),
    Removed,
}

/// The content of the Secrets.
#[derive(Default)]
pub(crate) struct Desired {
    /// The valid accounts, each with the keyed hash of its password.
    accounts: BTreeMap<String, (WebRole, Secret, String)>,
    /// Accounts that stay unchanged if they have this role. Without a name, the whole Secret is
    /// unusable.
    kept: Vec<(WebRole, Option<String>)>,
    pub(crate) problems: Vec<Problem>,
}

/// A request, and the entry of its account afterwards.
pub(crate) struct Change {
    pub(crate) name: String,
    pub(crate) request: Request,
    pub(crate) after: Entry,
}

impl Desired {
    pub(crate) fn read(cluster: &Cluster, secrets: &Secrets, key: &hmac::Key) -> Self {
        let mut desired = Self::default();
        for (field, secret, role) in cluster.spec.web_secrets() {
            let at = format!("{field}: Secret {secret}");
            let data = match secrets.given.get(secret).and_then(Option::as_ref) {
                Some(data) if data.len() <= MAX_ACCOUNTS => data,
                other => {
                    let (reason, fix) = match other {
                        Some(_) => (
                            "TooManyAccounts",
                            format!("has more than {MAX_ACCOUNTS} keys: remove some accounts"),
                        ),
                        None => (
                            "SecretMissing",
                            "does not exist: create it with one key for each account".to_owned(),
                        ),
                    };
                    desired.problems.push(Problem::new(
                        reason,
                        format!("{at} {fix}; existing accounts are unchanged"),
                    ));
                    desired.kept.push((role, None));
                    continue;
                }
            };

            for (name, value) in data {
                let problem = match password(name, value) {
                    Ok(password) => {
                        let hash =
                            hmac::sign(key, format!("web:{name}:{}", password.expose()).as_bytes());
                        // The read-only accounts are read last.
                        let other = desired
                            .accounts
                            .insert(name.clone(), (role, password, STANDARD.encode(hash)));
                        other.map(|_| "the account is also in spec.web.adminsFrom, and is read-only until you remove one of the two keys".to_owned())
                    }
                    Err(problem) => {
                        desired.kept.push((role, Some(name.clone())));
                        Some(problem)
                    }
                };
                desired.problems.extend(
                    problem.map(|it| {
                        Problem::new("InvalidAccount", format!("{at}: key {name}: {it}"))
                    }),
                );
            }
        }

        if desired.accounts.is_empty() && desired.problems.is_empty() {
            let message = "spec.web: the Secrets are empty: add one key for each account, with the password as its value";
            desired.problems.push(Problem::new("NoAccounts", message));
        }
        desired
    }

    /// The changes of a cluster that has the accounts `actual`. Removals come first.
    pub(crate) fn changes(&self, record: &Record, actual: &[WebAccount]) -> Vec<Change> {
        let find = |name: &String| actual.iter().find(|it| it.name == *name);
        let is_kept = |account: &WebAccount| {
            self.kept.iter().any(|(role, name)| {
                *role == account.role && name.as_ref().is_none_or(|it| *it == account.name)
            })
        };

        let mut changes = Vec::new();
        for (name, entry) in record {
            if *entry != Entry::Removed
                && !self.accounts.contains_key(name)
                && !find(name).is_some_and(is_kept)
            {
                let request = Request::RemoveWebAccount { name: name.clone() };
                changes.push(Change {
                    name: name.clone(),
                    request,
                    after: Entry::Removed,
                });
            }
        }

        for (name, (role, password, hash)) in &self.accounts {
            let after = Entry::Set(hash.clone());
            if record.get(name) != Some(&after) || find(name).is_none_or(|it| it.role != *role) {
                let request = Request::PutWebAccount {
                    name: name.clone(),
                    password: Some(password.clone()),
                    role: Some(*role),
                };
                changes.push(Change {
                    name: name.clone(),
                    request,
                    after,
                });
            }
        }
        changes
    }
}

/// Drops the removals beyond [`MAX_REMOVALS`].
pub(crate) fn trim(record: &mut Record) {
    let mut removals = 0;
    record.retain(|_, entry| {
        removals += usize::from(*entry == Entry::Removed);
        *entry != Entry::Removed || removals <= MAX_REMOVALS
    });
}

fn password(name: &str, value: &[u8]) -> Result<Secret, String> {
    let password =
        xmpp_files::text::value(value).map_err(|problem| format!("the password {problem}"))?;
    check_name(name)
        .and_then(|()| check_password(&password))
        .map_err(|it| it.to_string())?;
    Ok(Secret::new(password.to_string()))
}
