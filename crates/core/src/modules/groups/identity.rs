//! Which group of a directory a group is.
//!
//! An ID lasts as long as its group has settings or members. So a group that has rooms keeps its ID
//! after it has left the directory, and no later group of that name inherits them.

use serde::{Deserialize, Serialize};

use super::state::Pairs;
use super::{THIS, exists};
use crate::modules::shared_roster::{self, Source};
use crate::router::{ChecksumHasher, ChecksumInput, ConfigureError, Effects, Router};

/// What a directory knows a group by.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity {
    /// The kind of the directory.
    pub source: Source,
    /// The ID, which is unique in the domain.
    pub id: String,
    /// The last known name in the directory.
    pub label: String,
    /// Whether an administrator has chosen the name, so that it does not follow the directory.
    pub is_renamed: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identities {
    /// The identities, by domain and name.
    all: Pairs<Identity>,
    /// An index of `all`, by domain and ID.
    names: Pairs<String>,
}

impl Identities {
    pub(super) fn checksum(&self) -> u64 {
        self.all.checksum()
    }
}

impl ChecksumInput for Identity {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

/// The identity of a group, if it is one of a directory.
pub fn identity<'a>(router: &'a Router, domain: &str, name: &str) -> Option<&'a Identity> {
    router.state(THIS).identities.all.get(domain, name)
}

/// The name of the group that has this ID in the directory.
pub fn by_id<'a>(router: &'a Router, domain: &str, id: &str) -> Option<&'a str> {
    let names = &router.state(THIS).identities.names;
    names.get(domain, id).map(String::as_str)
}

/// Whether a group is one of a directory, which no longer gives it any member.
pub fn is_abandoned(router: &Router, domain: &str, name: &str) -> bool {
    identity(router, domain, name).is_some()
        && !has_member_by(router, domain, name, Source::is_directory)
}

pub(super) fn has_member_by(
    router: &Router,
    domain: &str,
    name: &str,
    is_wanted: impl Fn(Source) -> bool,
) -> bool {
    shared_roster::members_of(router, domain, name)
        .flat_map(|user| shared_roster::sources(router, user, name))
        .any(is_wanted)
}

/// Gives an existing group an identity, unless it has another ID, or another group has this one.
pub(in crate::modules) fn identify(
    cx: &mut Effects<'_>,
    domain: &str,
    name: &str,
    new: Identity,
) -> Result<(), ConfigureError> {
    if !exists(cx, domain, name) {
        return Err(ConfigureError::Unknown);
    }
    if identity(cx, domain, name).is_some_and(|it| it.id != new.id)
        || by_id(cx, domain, &new.id).is_some_and(|it| it != name)
    {
        return Err(ConfigureError::Exists);
    }

    replace(cx, domain, name, Some(new));
    Ok(())
}

/// Replaces or removes the identity of a group, and returns the former one.
pub(super) fn replace(
    cx: &mut Effects<'_>,
    domain: &str,
    name: &str,
    new: Option<Identity>,
) -> Option<Identity> {
    let level = cx.level();
    cx.change_state(THIS, |state| {
        let Identities { all, names } = state.identities.get_mut(level)?;
        let old = all.remove(domain, name);
        if let Some(old) = &old {
            names.remove(domain, &old.id);
        }

        if let Some(new) = new {
            names.insert(domain, &new.id, name.to_owned());
            all.insert(domain, name, new);
        }
        old
    })
}

pub(super) fn forget_if_gone(cx: &mut Effects<'_>, domain: &str, name: &str) {
    if !exists(cx, domain, name) {
        replace(cx, domain, name, None);
    }
}

pub(super) fn forget_domain(cx: &mut Effects<'_>, domain: &str) {
    let level = cx.level();
    cx.change_state(THIS, |state| {
        if let Some(Identities { all, names }) = state.identities.get_mut(level) {
            all.take(domain);
            names.take(domain);
        }
    });
}
