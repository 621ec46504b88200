//! Shared roster groups: the members of a group have each other in their rosters, with
//! subscriptions in both directions.
//!
//! Their items are stored nowhere, since a group of a thousand would have a million. `roster` lays
//! them over what a user has stored.
//!
//! Bounds: a group belongs to one domain, and has [`MAX_GROUP_MEMBERS`] members. A user is in
//! [`MAX_GROUPS_PER_USER`] groups, and in one *automatic* group, which the module `groups` assigns.

mod sources;
mod state;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

pub use self::sources::{Grants, Source, Sources, grants, sources};
pub(super) use self::sources::{change_grants, set_by_hand, set_fitting, set_grants};
use self::state::{Group, Groups, Member, key};
use super::accounts;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Module};
use crate::router::{ConfigureError, Effects, Level, Position, Router, levels};
use crate::user_list::MAX_TEXT_BYTES;

/// The most groups of a user.
pub const MAX_GROUPS_PER_USER: usize = 16;

#[derive(Clone, Copy)]
pub(crate) struct SharedRoster(());

const THIS: SharedRoster = SharedRoster(());

/// The groups of a user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The name under which the other members see it; empty if it has none.
    pub name: String,
    /// The names of its groups, sorted.
    pub groups: Vec<String>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the name and the groups of the user with this bare JID, wholly or not at all.
    /// Memberships whose [`Source`] is a directory stay.
    Set(Jid, Membership),
}

levels!(Command { Set => Level::SHARED_ROSTER });

impl Membership {
    /// A membership in these groups.
    ///
    /// # Errors
    /// What is out of bounds.
    pub fn new(name: &str, groups: impl IntoIterator<Item = String>) -> Result<Self, &'static str> {
        let mut groups: Vec<String> = groups.into_iter().collect();
        groups.sort();
        groups.dedup();
        let is_text = |it: &str| {
            it.len() <= MAX_TEXT_BYTES
                && !it.contains(|it: char| it.is_control() || matches!(it, '\u{fffe}' | '\u{ffff}'))
        };
        if groups.len() > MAX_GROUPS_PER_USER {
            Err(xmpp_rules::wire_text::TOO_MANY_GROUPS)
        } else if is_text(name) && groups.iter().all(|it| is_text(it) && !it.is_empty()) {
            Ok(Self {
                name: name.to_owned(),
                groups,
            })
        } else {
            Err(xmpp_rules::wire_text::INVALID_GROUP_NAME)
        }
    }

    /// This membership with one more group, whatever the bounds.
    pub(super) fn with(&self, group: Option<&String>) -> Self {
        let mut all = self.clone();
        if let Some(group) = group.filter(|it| !self.groups.contains(it)) {
            all.groups.push(group.clone());
            all.groups.sort();
        }
        all
    }
}

/// The name and the groups of the user with this bare JID, if it has any.
pub fn membership<'a>(router: &'a Router, user: &str) -> Option<&'a Membership> {
    Some(&router.user_state(THIS, BareJid::of(user)?)?.0.as_ref()?.0)
}

/// Whether the user with this bare JID is in a group, or could be added to it.
pub fn has_capacity(router: &Router, user: &str, name: &str) -> bool {
    let group = BareJid::of(user).and_then(|user| group(router, user, name));
    group.is_none_or(|it| it.members.len() < MAX_GROUP_MEMBERS || it.members.get(user).is_some())
}

/// All groups of the user with this bare JID, including the automatic one.
pub fn groups_of<'a>(
    router: &'a Router,
    user: &str,
) -> impl Iterator<Item = &'a String> + Clone + use<'a> {
    let named = membership(router, user).map_or(&[][..], |it| &it.groups[..]);
    let automatic = automatic(router, user).filter(|it| !named.contains(it));
    named.iter().chain(automatic)
}

/// The domain and the name of each group that has members.
pub fn names(router: &Router) -> impl Iterator<Item = (&str, &str)> {
    router
        .state(THIS)
        .all
        .keys()
        .filter_map(|it| it.split_once('/'))
}

/// The bare JIDs of the members of a group, sorted.
pub fn members_of<'a>(
    router: &'a Router,
    domain: &str,
    name: &str,
) -> impl ExactSizeIterator<Item = &'a String> + use<'a> {
    let group = router.state(THIS).all.get(&key(domain, name));
    group.map(|it| it.members.keys()).unwrap_or_default()
}

impl Module for SharedRoster {
    const SINCE: Level = Level::SHARED_ROSTER;
    const HAS_BUDGET: bool = true;

    type State = Groups;
    type User = Member;
    type Session = ();
    type Command = Command;

    fn command(
        cx: &mut Effects<'_>,
        Command::Set(user, new): Command,
    ) -> Result<(), ConfigureError> {
        let user = accounts::registered(cx, &user)?;
        set_by_hand(cx, user, new)
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        let Some(own) = membership(cx, new.as_str()).cloned() else {
            return;
        };
        let automatic = replace_automatic(cx, old, None);
        let own = own.with(automatic.as_ref());
        replace_automatic(cx, new, automatic);
        let recorded = sources::replace(cx, old, None);
        sources::replace(cx, new, recorded);

        regroup(cx, new, &Membership::default(), &own);
        regroup(cx, old, &own, &Membership::default());
        let colleagues = members(cx, new, &own.groups)
            .into_iter()
            .filter_map(BareJid::of);
        let online = colleagues.filter(|it| !cx.sessions_of(*it).is_empty());
        let online: Vec<Jid> = online.map(BareJid::to_jid).collect();
        for colleague in online.iter().filter_map(Jid::entity) {
            cx.emit(Event::Regrouped(old, colleague, false));
            cx.emit(Event::Regrouped(new, colleague, true));
        }
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, Member(member): Member) {
        let Some(old) = member else { return };
        sources::replace(cx, user, None);
        let old = old.0.with(replace_automatic(cx, user, None).as_ref());
        let former: Vec<String> = members(cx, user, &old.groups)
            .into_iter()
            .map(str::to_owned)
            .collect();
        regroup(cx, user, &old, &Membership::default());
        for colleague in former.iter().filter_map(|it| BareJid::of(it)) {
            cx.emit(Event::Regrouped(user, colleague, false));
        }
    }
}

/// Sets the groups that have capacity, and fails if there are others.
pub(super) fn import(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: Membership,
) -> Result<(), ConfigureError> {
    set_fitting(cx, user, Source::Import, new)
}

/// Moves all members of a group to a name that no group has. Nobody is told.
pub(super) fn rename_group(cx: &mut Effects<'_>, domain: &str, old: &str, new: &str) {
    let users: Vec<String> = members_of(cx, domain, old).cloned().collect();
    let position = cx.reserve(1);
    cx.add_work(users.len());

    for user in users.iter().filter_map(|it| BareJid::of(it)) {
        let mut all = grants(cx, user.as_str());
        if let Some(moved) = all.remove(old) {
            all.insert(new.to_owned(), moved);
        }
        sources::record(cx, user, &all);

        let mut own = membership(cx, user.as_str()).cloned().unwrap_or_default();
        own.groups = all.into_keys().collect();
        cx.change_user(THIS, user, |it| it.0 = Some((own, position).into()));

        if automatic(cx, user.as_str()).is_some_and(|it| it == old) {
            replace_automatic(cx, user, Some(new.to_owned()));
        }
        cx.change_state(THIS, |groups| {
            groups.set(user, new, true, position);
            groups.set(user, old, false, position);
        });
    }
}

/// The caller records the sources.
fn set(cx: &mut Effects<'_>, user: BareJid<'_>, new: Membership) -> Result<(), ConfigureError> {
    let old = membership(cx, user.as_str()).cloned().unwrap_or_default();
    if new == old {
        return Ok(());
    }
    let is_full = |name: &String| {
        !has_capacity(cx, user.as_str(), name) || cx.claim_for(THIS, user, 1).is_err()
    };
    if new
        .groups
        .iter()
        .any(|it| !old.groups.contains(it) && is_full(it))
    {
        return Err(ConfigureError::Full);
    }

    let automatic = automatic(cx, user.as_str()).cloned();
    replace(cx, user, new, automatic);
    Ok(())
}

pub(super) fn automatic<'a>(router: &'a Router, user: &str) -> Option<&'a String> {
    router.state(THIS).automatic.get(user)
}

/// Replaces the automatic group of a user. The new one must [have capacity](has_capacity).
pub(super) fn set_automatic(cx: &mut Effects<'_>, user: BareJid<'_>, group: Option<String>) {
    let named = membership(cx, user.as_str()).cloned().unwrap_or_default();
    let before = colleagues(cx, user).len();
    let told = replace(cx, user, named, group);

    // Each of the two users gets a roster push and a presence.
    cx.add_work(before.max(colleagues(cx, user).len()) + 4 * told);
}

/// Stores the groups of a user, and tells its colleagues. Returns how many of them were told.
fn replace(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    named: Membership,
    automatic: Option<String>,
) -> usize {
    let new = named.with(automatic.as_ref());
    let old = membership(cx, user.as_str()).cloned().unwrap_or_default();
    let old = old.with(replace_automatic(cx, user, automatic).as_ref());

    let both = old.groups.iter().chain(&new.groups);
    let joined_or_left = both
        .clone()
        .filter(|it| old.groups.contains(it) != new.groups.contains(it));
    let joined_or_left = Vec::from_iter(joined_or_left.cloned());
    let concerned = both.filter(|it| old.name != new.name || joined_or_left.contains(it));

    let mut changed: BTreeMap<String, bool> = BTreeMap::new();
    for jid in witnesses(cx, user, &concerned.collect()) {
        let is_in =
            |name: &&String| group(cx, user, name).is_some_and(|it| it.members.get(jid).is_some());
        let [before, after] = [&old, &new].map(|it| Vec::from_iter(it.groups.iter().filter(is_in)));
        changed.insert(jid.to_owned(), before.is_empty() != after.is_empty());
    }

    regroup(cx, user, &old, &new);
    let position = cx.reserve(1);
    cx.change_user(THIS, user, |it| it.0 = Some((named, position).into()));

    if old.name != new.name {
        cx.emit(Event::DisplayNameChanged(user, &old.name, &new.name));
    }

    let told = changed.len();
    for (jid, is_new_or_gone) in changed {
        if let Some(colleague) = BareJid::of(&jid) {
            cx.emit(Event::Regrouped(user, colleague, is_new_or_gone));
        }
    }
    cx.emit(Event::GroupsChanged(user, &joined_or_left));
    told
}

/// The other members of these groups who are online, or all of them if the user is. They come in
/// any order, and may repeat.
fn witnesses<'a>(router: &'a Router, user: BareJid<'_>, of: &BTreeSet<&String>) -> Vec<&'a str> {
    let is_online = |jid: &str| {
        let account = BareJid::of(jid).and_then(|it| router.account(it));
        account.is_some_and(|it| !it.sessions.is_empty())
    };
    let all = || members(router, user, of.iter().copied());
    if is_online(user.as_str()) {
        return all();
    }

    // The shorter list is searched in the longer one.
    let groups = Vec::from_iter(of.iter().filter_map(|it| group(router, user, it)));
    let size: usize = groups.iter().map(|it| it.members.len()).sum();
    let mut found = if router.sessions().len() < size {
        let is_member = |jid: &&str| groups.iter().any(|it| it.members.contains_key(*jid));
        let addresses = router.sessions().map(|(_, it)| it.name.bare_str());
        addresses.filter(is_member).collect()
    } else {
        all()
    };
    found.retain(|it| is_online(it));
    found
}

/// Replaces the automatic group of a user. Returns the former one, and leaves the lists of members
/// as they are.
fn replace_automatic(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    group: Option<String>,
) -> Option<String> {
    let level = cx.level();
    cx.change_state(THIS, |groups| {
        let all = groups.automatic.get_mut(level)?;
        match group {
            Some(group) => all.insert(user.to_string(), group),
            None => all.remove(user.as_str()),
        }
    })
}

fn regroup(cx: &mut Effects<'_>, user: BareJid<'_>, old: &Membership, new: &Membership) {
    let position = cx.reserve(1);
    cx.change_state(THIS, |groups| {
        for name in old.groups.iter().chain(&new.groups) {
            groups.set(user, name, new.groups.contains(name), position);
        }
    });

    for name in &old.groups {
        if cx.level() >= Level::GROUP_SOURCES && group(cx, user, name).is_none() {
            cx.emit(Event::GroupEmptied(user.domain(), name));
        }
    }
}

/// The other members of these groups, sorted.
fn members<'a, 'b>(
    router: &'a Router,
    user: BareJid<'_>,
    of: impl IntoIterator<Item = &'b String>,
) -> Vec<&'a str> {
    let groups = of.into_iter().filter_map(|it| group(router, user, it));
    let groups: Vec<&Group> = groups.collect();
    let all = groups
        .iter()
        .copied()
        .flat_map(|it| it.members.keys())
        .map(String::as_str);
    let mut all: Vec<&str> = all.filter(|it| *it != user.as_str()).collect();
    if groups.len() > 1 {
        all.sort_unstable();
        all.dedup();
    }
    all
}

/// The bare JIDs of all who share a group with a user, sorted.
pub(super) fn colleagues<'a>(router: &'a Router, user: BareJid<'_>) -> Vec<&'a str> {
    let own = is_used(router).then(|| groups_of(router, user.as_str()));
    own.map_or_else(Vec::new, |own| members(router, user, own))
}

/// The groups that a user shares with a bare JID.
pub(super) fn common<'a>(
    router: &'a Router,
    user: BareJid<'_>,
    other: &str,
) -> impl Iterator<Item = &'a String> + use<'a> {
    let is_possible = is_used(router)
        && other != user.as_str()
        && BareJid::of(other).is_some_and(|it| it.domain() == user.domain());
    let both = is_possible.then(|| (groups_of(router, user.as_str()), groups_of(router, other)));
    both.into_iter()
        .flat_map(|(own, other)| own.filter(move |name| other.clone().any(|it| it == *name)))
}

pub(super) fn are_colleagues(router: &Router, user: BareJid<'_>, other: &str) -> bool {
    common(router, user, other).next().is_some()
}

/// The position at which the colleagues of a user have last changed.
pub(super) fn changed(router: &Router, user: BareJid<'_>) -> Position {
    let own = router.user_state(THIS, user).and_then(|it| it.0.as_ref());
    own.map_or((0, 0), |own| {
        let groups = groups_of(router, user.as_str()).filter_map(|it| group(router, user, it));
        groups.map(|it| it.changed).fold(own.1, Ord::max)
    })
}

/// Spares most clusters a look-up for each contact.
fn is_used(router: &Router) -> bool {
    !router.state(THIS).all.is_empty()
}

fn group<'a>(router: &'a Router, user: BareJid<'_>, name: &str) -> Option<&'a Group> {
    router
        .state(THIS)
        .all
        .get(&key(user.domain(), name))
        .map(|it| &**it)
}
