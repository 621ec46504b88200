//! Why a user is in a group. A membership can have several sources, and ends with the last one.
//!
//! Each source changes only its own memberships. Below [`Level::GROUP_SOURCES`], none is recorded.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{MAX_GROUPS_PER_USER, Membership, THIS, has_capacity, membership, set};
use crate::jid::BareJid;
use crate::router::{ChecksumHasher, ChecksumInput, ConfigureError, Effects, Level, Router};

/// What has put a user into a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Source {
    /// The membership is older than the record of sources. A directory, a manifest or an import
    /// that has managed it takes it over.
    Earlier,
    /// An administrator or an application.
    Hand,
    /// The Kubernetes operator.
    Manifest,
    /// The invitation with which the user has registered.
    Invitation,
    /// An LDAP directory.
    Ldap,
    /// An issuer of OpenID Connect.
    Oidc,
    /// A login hook.
    Hook,
    /// An import.
    Import,
}

/// The sources of one membership.
pub type Sources = BTreeSet<Source>;
/// The memberships of a user, by the name of the group.
pub type Grants = BTreeMap<String, Sources>;

/// The stored form of [`Grants`]: a set of bits for each group of the user's [`Membership`], in
/// the same order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Packed(Vec<u16>);

impl Source {
    /// All sources.
    pub const ALL: [Self; 8] = [
        Self::Earlier,
        Self::Hand,
        Self::Manifest,
        Self::Invitation,
        Self::Ldap,
        Self::Oidc,
        Self::Hook,
        Self::Import,
    ];

    /// Whether the source is a kind of directory.
    pub const fn is_directory(self) -> bool {
        matches!(self, Self::Ldap | Self::Oidc | Self::Hook)
    }

    const fn bit(self) -> u16 {
        1 << self as u16
    }
}

impl ChecksumInput for Packed {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        for bits in &self.0 {
            hasher.number(u64::from(*bits));
        }
    }
}

/// The memberships of the user with this bare JID, without the automatic one.
pub fn grants(router: &Router, user: &str) -> Grants {
    let groups = membership(router, user).map_or(&[][..], |it| &it.groups[..]);
    groups
        .iter()
        .map(|it| (it.clone(), sources(router, user, it)))
        .collect()
}

/// Why the user with this bare JID is in a group. An automatic membership has no source.
pub fn sources(router: &Router, user: &str, group: &str) -> Sources {
    let index = membership(router, user).and_then(|it| it.groups.iter().position(|it| it == group));
    let Some(index) = index else {
        return Sources::new();
    };

    let packed = router.state(THIS).sources.get(user);
    let bits = packed.and_then(|it| it.0.get(index).copied());
    let bits = bits.unwrap_or(Source::Earlier.bit());
    Source::ALL
        .into_iter()
        .filter(|it| bits & it.bit() != 0)
        .collect()
}

/// Replaces the display name and the memberships of a user, wholly or not at all. Those without a
/// source end.
pub(in crate::modules) fn set_grants(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    name: String,
    mut new: Grants,
) -> Result<(), ConfigureError> {
    new.retain(|_, sources| !sources.is_empty());
    if new.len() > MAX_GROUPS_PER_USER {
        return Err(ConfigureError::Full);
    }

    let groups = new.keys().cloned().collect();
    set(cx, user, Membership { name, groups })?;
    record(cx, user, &new);
    Ok(())
}

/// Changes the memberships of a user, and keeps the display name.
pub(in crate::modules) fn change_grants(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    change: impl FnOnce(&mut Grants),
) -> Result<(), ConfigureError> {
    let name = membership(cx, user.as_str()).map(|it| it.name.clone());
    let mut all = grants(cx, user.as_str());
    change(&mut all);
    set_grants(cx, user, name.unwrap_or_default(), all)
}

/// Sets the groups that an administrator has listed. Those of a directory stay.
pub(in crate::modules) fn set_by_hand(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: Membership,
) -> Result<(), ConfigureError> {
    if cx.level() < Level::GROUP_SOURCES {
        return set(cx, user, new);
    }

    let mut all = without_unlisted(cx, user, &new.groups, |it| !it.is_directory());
    // Callers repeat the present groups, which must not make these permanent.
    for group in new.groups {
        all.entry(group).or_insert_with(|| [Source::Hand].into());
    }
    set_grants(cx, user, new.name, all)
}

/// Sets those groups of an import or an invitation that have capacity, and fails if there are
/// others.
pub(in crate::modules) fn set_fitting(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    source: Source,
    mut new: Membership,
) -> Result<(), ConfigureError> {
    let wanted = new.groups.len();
    new.groups.retain(|it| has_capacity(cx, user.as_str(), it));
    let mut is_whole = new.groups.len() == wanted;

    if cx.level() < Level::GROUP_SOURCES {
        set(cx, user, new)?;
    } else {
        let is_own = |it| it == source || it == Source::Earlier;
        let mut all = without_unlisted(cx, user, &new.groups, is_own);
        for group in new.groups {
            if all.len() < MAX_GROUPS_PER_USER || all.contains_key(&group) {
                all.entry(group).or_insert_with(|| [source].into());
            } else {
                is_whole = false;
            }
        }
        set_grants(cx, user, new.name, all)?;
    }
    is_whole.then_some(()).ok_or(ConfigureError::Full)
}

/// The memberships of a user, after some sources have ended for all groups but the `listed` ones.
fn without_unlisted(
    router: &Router,
    user: BareJid<'_>,
    listed: &[String],
    ends: impl Fn(Source) -> bool,
) -> Grants {
    let mut all = grants(router, user.as_str());
    all.retain(|group, sources| {
        sources.retain(|it| listed.contains(group) || !ends(*it));
        !sources.is_empty()
    });
    all
}

/// Stores the sources. `all` must have exactly the groups of the user's [`Membership`].
pub(super) fn record(cx: &mut Effects<'_>, user: BareJid<'_>, all: &Grants) {
    let pack = |sources: &Sources| sources.iter().fold(0, |bits, it| bits | it.bit());
    let packed = Packed(all.values().map(pack).collect());
    replace(cx, user, (!all.is_empty()).then_some(packed));
}

/// Replaces or removes the record of a user's sources, and returns the former one.
pub(super) fn replace(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: Option<Packed>,
) -> Option<Packed> {
    let level = cx.level();
    cx.change_state(THIS, |groups| {
        let all = groups.sources.get_mut(level)?;
        match new {
            Some(new) => all.insert(user.to_string(), new),
            None => all.remove(user.as_str()),
        }
    })
}
