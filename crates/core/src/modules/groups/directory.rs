//! A directory sets its own memberships of a user. It names groups by ID.
//!
//! A new ID gets an existing group only if that [waits for it](is_available). Otherwise it becomes
//! a separate group, with a number after its name for as long as the name is taken.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::identity::{Identity, by_id, has_member_by, identify, identity};
use super::{adoption, everyone, exists, is_listed, rename};
use crate::jid::BareJid;
use crate::module::Fact;
use crate::modules::shared_roster::{self, Grants, MAX_GROUPS_PER_USER, Membership, Source};
use crate::router::{ConfigureError, Effects, Router};

/// A group as a directory reports it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DirectoryGroup {
    /// What stays the same when the group is renamed or moved.
    pub id: String,
    /// The group's name in the directory.
    pub label: String,
    /// The label, with what tells it from other groups of the directory that have the same one.
    pub name: String,
}

/// What a user has after a synchronisation.
struct Plan {
    grants: Grants,
    /// The identities of the groups that the directory gives the user, by name.
    identities: BTreeMap<String, Identity>,
}

/// Whether [`Command::Sync`](super::Command::Sync) would change nothing.
pub fn is_synced(
    router: &Router,
    user: &str,
    source: Source,
    name: Option<&str>,
    groups: Option<&[DirectoryGroup]>,
) -> bool {
    let has_name = name.is_none_or(|it| it == display_name(router, user));
    let Some((user, groups)) = BareJid::of(user).zip(groups) else {
        return has_name;
    };

    let domain = user.domain();
    let Plan { grants, identities } = plan(router, user, source, groups);
    has_name
        && !adoption::awaits_adoption(router, domain)
        && grants == shared_roster::grants(router, user.as_str())
        && groups
            .iter()
            .all(|it| due_rename(router, domain, it).is_none())
        && identities
            .iter()
            .all(|(name, it)| identity(router, domain, name) == Some(it))
}

pub(super) fn sync(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    source: Source,
    name: Option<String>,
    groups: Option<&[DirectoryGroup]>,
) -> Result<(), ConfigureError> {
    let name = name.unwrap_or_else(|| display_name(cx, user.as_str()).to_owned());
    let Some(groups) = groups else {
        let held = shared_roster::grants(cx, user.as_str());
        return shared_roster::set_grants(cx, user, name, held);
    };

    let domain = user.domain();
    adoption::adopt(cx, domain, Some(source));
    for group in groups {
        if let Some((old, new)) = due_rename(cx, domain, group) {
            let renamed = identity_for(cx, domain, &old, source, group);
            rename::apply(cx, domain, &old, &new, Some(renamed));
        }
    }

    let Plan {
        mut grants,
        identities,
    } = plan(cx, user, source, groups);
    let result = shared_roster::set_grants(cx, user, name.clone(), grants.clone());
    if result.is_err() {
        // An exhausted budget must not keep the user in former groups.
        let held = shared_roster::grants(cx, user.as_str());
        grants.retain(|group, _| held.contains_key(group));
        shared_roster::set_grants(cx, user, name, grants)?;
    }

    for (group, new) in identities {
        // This fails only for a group that the budget has refused.
        identify(cx, domain, &group, new).ok();
    }
    result
}

fn plan(router: &Router, user: BareJid<'_>, source: Source, groups: &[DirectoryGroup]) -> Plan {
    let domain = user.domain();
    let mut identities = BTreeMap::<String, Identity>::new();
    for group in groups {
        if group.id.is_empty() || identities.values().any(|it| it.id == group.id) {
            continue;
        }

        let is_free = |name: &str| {
            !identities.contains_key(name)
                && (!exists(router, domain, name) && !router.holds(Fact::InvitedTo(domain, name))
                    || name == group.name && is_available(router, domain, name, source))
        };
        let known = by_id(router, domain, &group.id).map(str::to_owned);
        if let Some(name) = known.or_else(|| first_name(group, is_free)) {
            let new = identity_for(router, domain, &name, source, group);
            identities.insert(name, new);
        }
    }

    // Present memberships come first, so that a new group never displaces one.
    let mut grants = shared_roster::grants(router, user.as_str());
    grants.retain(|name, sources| {
        sources.retain(|it| !it.is_directory());
        !sources.is_empty() || identities.contains_key(name)
    });
    identities.retain(|name, _| {
        let fits = grants.contains_key(name)
            || grants.len() < MAX_GROUPS_PER_USER
                && shared_roster::has_capacity(router, user.as_str(), name);
        if fits {
            grants.entry(name.clone()).or_default().insert(source);
        }
        fits
    });
    Plan { grants, identities }
}

/// Whether a group waits for an ID: an administrator has prepared it without members, or the
/// directory has filled it before IDs were recorded.
fn is_available(router: &Router, domain: &str, name: &str, source: Source) -> bool {
    identity(router, domain, name).is_none()
        && (is_prepared(router, domain, name)
            || has_member_by(router, domain, name, |it| it == source))
}

/// Whether nobody is in a group, or about to join it.
pub fn is_prepared(router: &Router, domain: &str, name: &str) -> bool {
    shared_roster::members_of(router, domain, name)
        .next()
        .is_none()
        && everyone(router, domain) != Some(name)
        && !router.holds(Fact::InvitedTo(domain, name))
}

/// The old and the new name, if the directory has renamed a group, or its name has become free.
fn due_rename(router: &Router, domain: &str, group: &DirectoryGroup) -> Option<(String, String)> {
    let old = by_id(router, domain, &group.id)?;
    let known = identity(router, domain, old)?;
    if old == group.label || known.is_renamed || is_listed(router, domain, old) {
        return None;
    }

    let new = first_name(group, |it| it == old || !exists(router, domain, it))?;
    let is_due = new != old && (new == group.name || known.label != group.label);
    is_due.then(|| (old.to_owned(), new))
}

/// The first free one of `name`, `name (2)` and so on, if it is a valid name.
fn first_name(group: &DirectoryGroup, is_free: impl Fn(&str) -> bool) -> Option<String> {
    let numbered = (2..u32::MAX).map(|number| format!("{} ({number})", group.name));
    std::iter::once(group.name.clone())
        .chain(numbered)
        .find(|it| is_free(it))
        .filter(|it| Membership::new("", [it.clone()]).is_ok())
}

fn identity_for(
    router: &Router,
    domain: &str,
    name: &str,
    source: Source,
    group: &DirectoryGroup,
) -> Identity {
    Identity {
        source,
        id: group.id.clone(),
        label: group.label.clone(),
        is_renamed: identity(router, domain, name).is_some_and(|it| it.is_renamed),
    }
}

fn display_name<'a>(router: &'a Router, user: &str) -> &'a str {
    shared_roster::membership(router, user).map_or("", |it| it.name.as_str())
}
