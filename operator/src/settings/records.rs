//! Decides what the operator's records are when their two copies disagree. Pure.
//!
//! The operator works with the *local* copy, in a ConfigMap and a Secret. From level 8 on, the
//! replicated state has the *stored* copy, which is therefore in every backup and on every volume.
//!
//! The stored copy describes the data that it came with, so it is the basis: today's spec then acts
//! like an edit of the spec of that time. A newer local copy adds the access that was withdrawn
//! since. For data without a stored copy, it is all there is.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::bridges::holders::Holders;
use super::grants::{Grants, Listed};
use super::{applications, domains, groups, web};
use crate::api::to_json;

/// One copy of the records: JSON by name.
pub(crate) type Records = BTreeMap<String, String>;

/// The [`Mark`](super::timeline::Mark) of the operator's last change. It is stored last, so a copy
/// without it is incomplete.
pub(crate) const TIMELINE: &str = "timeline";
/// The record of users, whose local copy is the Secret.
pub(crate) const USERS: &str = xmpp_node_api::admin::USER_RECORD;
/// Present if the data came from a backup without records, until the owner has decided.
pub(crate) const UNKNOWN_OWNERS: &str = "unknownOwners";
pub(crate) const BRIDGES: &str = "bridges";
pub(crate) const DOMAINS: &str = "domains";

/// The notes that travel with the data, each with its rule. The ConfigMap's other keys describe
/// objects of Kubernetes.
const NOTES: &[(&str, Rule)] = &[
    ("applications", merge_applications),
    (BRIDGES, merge_bridges),
    ("cededDomains", follow_data),
    ("chat", follow_data),
    ("closedDomains", follow_data),
    ("directoryPorts", follow_data),
    (DOMAINS, merge_domains),
    ("federation", follow_data),
    ("groups", merge_groups),
    ("jitsiChart", follow_data),
    ("jitsiInherited", follow_data),
    ("limits", follow_data),
    ("listedUsers", merge_grants),
    ("rooms", follow_data),
    ("selfService", follow_data),
    ("sized", follow_data),
    (UNKNOWN_OWNERS, follow_data),
    ("webAccounts", merge_web_accounts),
];

type Rule = fn(&Copies<'_>, &str) -> Option<String>;

/// Both copies of the records.
pub(crate) struct Copies<'a> {
    pub(crate) local: &'a Records,
    /// `None` if the data has no records.
    pub(crate) stored: Option<&'a Records>,
    pub(crate) now: Timestamp,
}

/// The names of all records, in the order in which they are stored.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    NOTES.iter().map(|it| it.0).chain([USERS, TIMELINE])
}

/// A record; `None` if it is missing or cannot be read.
pub(crate) fn read<T: DeserializeOwned>(records: &Records, name: &str) -> Option<T> {
    serde_json::from_str(records.get(name)?).ok()
}

impl Copies<'_> {
    /// The value of each note that fits the data.
    pub(crate) fn merge(&self) -> BTreeMap<&'static str, Option<String>> {
        let merged = NOTES.iter().map(|(name, rule)| (*name, rule(self, name)));
        merged.collect()
    }

    /// Changes the local value of a note by the stored one, unless neither exists.
    fn combine<T>(&self, name: &str, change: impl FnOnce(&mut T, T)) -> Option<String>
    where
        T: Default + Serialize + DeserializeOwned,
    {
        let stored: Option<T> = self.stored.and_then(|it| read(it, name));
        let mut local = read(self.local, name).or_else(|| stored.is_some().then(T::default))?;
        change(&mut local, stored.unwrap_or_default());
        Some(to_json(&local).to_string())
    }
}

fn follow_data(copies: &Copies<'_>, name: &str) -> Option<String> {
    copies.stored.unwrap_or(copies.local).get(name).cloned()
}

/// With the stored entry, a token that was revoked since would get the overlap of a rotation.
fn merge_applications(copies: &Copies<'_>, name: &str) -> Option<String> {
    copies.combine::<applications::Record>(name, |local, stored| {
        for (name, entry) in stored {
            local.entry(name).or_insert(entry);
        }
    })
}

fn merge_bridges(copies: &Copies<'_>, name: &str) -> Option<String> {
    let lost_at = (!copies.local.contains_key(name)).then_some(copies.now);
    copies.combine::<Holders>(name, |local, stored| local.merge(stored, lost_at))
}

fn merge_domains(copies: &Copies<'_>, name: &str) -> Option<String> {
    copies.combine(name, domains::Record::rewind)
}

fn merge_groups(copies: &Copies<'_>, name: &str) -> Option<String> {
    copies.combine(name, groups::Record::rewind)
}

/// Only the local withdrawals count: a list may lack a user just because the state is older.
fn merge_grants(copies: &Copies<'_>, name: &str) -> Option<String> {
    copies.combine::<Grants>(name, |local, mut stored| {
        local.follow(&Listed::new());
        for (service, users) in std::mem::take(&mut local.0) {
            stored.0.entry(service).or_default().extend(users);
        }
        *local = stored;
    })
}

/// Old passwords and removed accounts may be back.
fn merge_web_accounts(copies: &Copies<'_>, name: &str) -> Option<String> {
    copies.combine::<web::Record>(name, |local, stored| {
        for entry in local.values_mut() {
            *entry = web::Entry::Unknown;
        }
        local.extend(stored);
    })
}
