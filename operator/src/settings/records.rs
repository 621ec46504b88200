//! Decides what the operator's records are when their two copies disagree. Pure.
//!
//! The operator works with the *local* copy, in a ConfigMap and a Secret. From level 8 on, the
//! replicated state has the *stored* copy, which is therefore in every backup and on every volume.
//!
//! The stored copy describes the data that it came with, so it is the basis: today's spec then acts
//! like an edit of the spec of that time. A newer local copy adds the access that was withdrawn
//! since. For data without a stored copy, it is all there is.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;

use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::bridges::holders::Holders;
use super::grants::{Grants, Listed};
use super::timeline::Mark;
use super::{applications, chat, domains, federation, groups, limits, web};
use crate::api::to_json;
use crate::crd::RoomsSpec;

/// One copy of the records: JSON by name.
pub(crate) type Records = BTreeMap<String, String>;

/// The key of a note in the cluster's ConfigMap, whose value is a `T` in JSON.
///
/// A note about the cluster's data can only be declared in the table below, which puts it into
/// backups, and gives it a rule for restores.
pub(crate) struct Note<T> {
    key: &'static str,
    value: PhantomData<fn() -> T>,
}

impl<T> Note<T> {
    /// A note about objects of Kubernetes or about work in progress, which would be wrong in a
    /// restored cluster. Backups omit it.
    pub(crate) const fn never_restored(key: &'static str) -> Self {
        let value = PhantomData;
        Self { key, value }
    }

    pub(crate) const fn key(&self) -> &'static str {
        self.key
    }
}

/// Declares the notes that travel with the data, as `NAME: type = key, rule;`.
macro_rules! notes {
    ($($(#[$doc:meta])* $name:ident: $value:ty = $key:literal, $rule:ident;)*) => {
        $($(#[$doc])* pub(crate) const $name: &Note<$value> = &Note { key: $key, value: PhantomData };)*
        const NOTES: &[(&str, Merge)] = &[$(($key, |copies| $rule(copies, $name))),*];
    };
}

notes! {
    APPLICATIONS: applications::Record = "applications", merge_applications;
    BRIDGES: Holders = "bridges", merge_bridges;
    /// The entries whose domain another field has taken over, each with that time.
    CEDED_DOMAINS: BTreeMap<String, String> = "cededDomains", follow_data;
    CHAT: chat::Record = "chat", follow_data;
    CLOSED_DOMAINS: domains::reach::Closed = "closedDomains", follow_data;
    /// The namespaces of the directories in force that are Services.
    DIRECTORY_NAMESPACES: BTreeSet<String> = "directoryNamespaces", follow_data;
    /// The ports of the directories in force.
    DIRECTORY_PORTS: BTreeSet<u16> = "directoryPorts", follow_data;
    DOMAINS: domains::Record = "domains", merge_domains;
    FEDERATION: federation::Record = "federation", follow_data;
    GROUPS: groups::Record = "groups", merge_groups;
    /// The objects of Jitsi's chart that were found.
    JITSI_CHART: BTreeSet<String> = "jitsiChart", follow_data;
    /// The hash of `spec.jitsi` when an installation of release 0.3.0 was found with a problem.
    JITSI_INHERITED: String = "jitsiInherited", follow_data;
    LIMITS: limits::FormerValues = "limits", follow_data;
    LISTED_USERS: Grants = "listedUsers", merge_grants;
    /// The default room service that the cluster had before the spec named one.
    ROOMS: RoomsSpec = "rooms", follow_data;
    /// The domain and the name of each switch that the spec has turned on.
    SELF_SERVICE: BTreeSet<(String, String)> = "selfService", follow_data;
    /// Present while the size of the cluster comes from the spec.
    SIZED: bool = "sized", follow_data;
    /// Present if the data came from a backup without records, until the owner has decided.
    UNKNOWN_OWNERS: bool = "unknownOwners", follow_data;
    WEB_ACCOUNTS: web::Record = "webAccounts", merge_web_accounts;
}

/// The mark of the operator's last change. It is stored last, so a copy without it is incomplete.
pub(crate) const TIMELINE: &Note<Mark> = &Note {
    key: "timeline",
    value: PhantomData,
};
/// The record of users, whose local copy is the Secret.
pub(crate) const USERS: &str = xmpp_node_api::admin::USER_RECORD;

type Merge = fn(&Copies<'_>) -> Option<String>;

/// The local and the replicated copy of the records.
pub(crate) struct Copies<'a> {
    pub(crate) local: &'a Records,
    /// `None` if the data has no records.
    pub(crate) stored: Option<&'a Records>,
    pub(crate) now: Timestamp,
}

/// The names of all records, in the order in which they are stored.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    NOTES.iter().map(|it| it.0).chain([USERS, TIMELINE.key])
}

/// A record; `None` if it is missing or cannot be read.
pub(crate) fn read<T: DeserializeOwned>(records: &Records, name: &str) -> Option<T> {
    serde_json::from_str(records.get(name)?).ok()
}

impl Copies<'_> {
    /// The value of each note that fits the data.
    pub(crate) fn merge(&self) -> BTreeMap<&'static str, Option<String>> {
        let merged = NOTES.iter().map(|(name, rule)| (*name, rule(self)));
        merged.collect()
    }

    /// Changes the local value of a note by the stored one, unless neither exists.
    fn combine<T>(&self, note: &Note<T>, change: impl FnOnce(&mut T, T)) -> Option<String>
    where
        T: Default + Serialize + DeserializeOwned,
    {
        let stored: Option<T> = self.stored.and_then(|it| read(it, note.key));
        let mut local = read(self.local, note.key).or_else(|| stored.is_some().then(T::default))?;
        change(&mut local, stored.unwrap_or_default());
        Some(to_json(&local).to_string())
    }
}

/// The text stays as it is, with the fields of later releases.
fn follow_data<T>(copies: &Copies<'_>, note: &Note<T>) -> Option<String> {
    copies.stored.unwrap_or(copies.local).get(note.key).cloned()
}

/// With the stored entry, a token that was revoked since would get the overlap of a rotation.
fn merge_applications(copies: &Copies<'_>, note: &Note<applications::Record>) -> Option<String> {
    copies.combine(note, |local, stored| {
        for (name, entry) in stored {
            local.entry(name).or_insert(entry);
        }
    })
}

fn merge_bridges(copies: &Copies<'_>, note: &Note<Holders>) -> Option<String> {
    let lost_at = (!copies.local.contains_key(note.key)).then_some(copies.now);
    copies.combine(note, |local, stored| local.merge(stored, lost_at))
}

fn merge_domains(copies: &Copies<'_>, note: &Note<domains::Record>) -> Option<String> {
    copies.combine(note, domains::Record::rewind)
}

fn merge_groups(copies: &Copies<'_>, note: &Note<groups::Record>) -> Option<String> {
    copies.combine(note, groups::Record::rewind)
}

/// Only the local withdrawals count: a list may lack a user just because the state is older.
fn merge_grants(copies: &Copies<'_>, note: &Note<Grants>) -> Option<String> {
    copies.combine(note, |local, mut stored| {
        local.follow(&Listed::new());
        for (service, users) in std::mem::take(&mut local.0) {
            stored.0.entry(service).or_default().extend(users);
        }
        *local = stored;
    })
}

/// Old passwords and removed accounts may be back.
fn merge_web_accounts(copies: &Copies<'_>, note: &Note<web::Record>) -> Option<String> {
    copies.combine(note, |local, stored| {
        for entry in local.values_mut() {
            *entry = web::Entry::Unknown;
        }
        local.extend(stored);
    })
}
