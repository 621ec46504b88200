//! Decides for which users of its record the operator is still responsible. Pure.
//!
//! | A user is no longer wanted, because | The operator created the user | The user existed before |
//! |---|---|---|
//! | its key has left the Secret | removed | disabled, and reported |
//! | its domain has left the spec | removed | stays |
//! | only `usersFrom` has left the spec | stays | stays |
//!
//! The entry of a user who stays is kept for the grace period, so that a revert restores it.

use jiff::Timestamp;

use crate::crd::XmppClusterSpec;
use crate::keyring::DesiredUsers;
use crate::model::grace::{Fate, Grace};
use crate::model::users::Record;
use crate::settings::domains::taken;

/// The domain of a user; `None` for the first one.
pub fn domain_of(name: &str) -> Option<&str> {
    name.split_once('@').map(|(_, domain)| domain)
}

/// Marks the entries of users who stay without being wanted, and deletes them after the grace
/// period.
pub fn age(record: &mut Record, desired: &DesiredUsers, spec: &XmppClusterSpec, now: Timestamp) {
    let sources = spec.user_sources();
    let mut named = taken(spec);
    named.extend(spec.domains.iter().map(|it| it.name.clone()));
    named.extend(spec.jitsi.iter().map(|it| it.domain().to_owned()));

    record.users.retain(|name, entry| {
        let has_source = sources.iter().any(|it| it.domain == domain_of(name));
        let leaves_with_domain =
            entry.unused_since.is_none() && domain_of(name).is_some_and(|it| !named.contains(it));
        let must_be_disabled = has_source && !entry.has_left && entry.unused_since.is_none();
        let is_used = desired.users.contains_key(name)
            || entry.removal.is_some()
            || must_be_disabled
            || (entry.made && (has_source || leaves_with_domain));

        match Grace::of(spec).fate(is_used, entry.unused_since.as_deref(), now) {
            Fate::Keep => {}
            Fate::Mark => entry.unused_since = Some(format!("{now:.0}")),
            Fate::Unmark => entry.unused_since = None,
            Fate::Delete => return false,
        }
        true
    });
}

/// The users who have left a Secret, and stay because the operator did not create them.
pub fn spared(record: &Record, spec: &XmppClusterSpec) -> Vec<String> {
    let sources = spec.user_sources();
    let unused = record
        .users
        .iter()
        .filter(|(_, it)| it.unused_since.is_some());
    let names = unused.map(|(name, _)| name.clone());
    names
        .filter(|name| sources.iter().any(|it| it.domain == domain_of(name)))
        .collect()
}
