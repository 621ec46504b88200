//! The display name and the groups that a person of a directory gets in the cluster.
//!
//! The router finds a group by its ID, and changes only the memberships of directories. Below
//! [`Level::GROUP_SOURCES`], it knows only names, and a directory replaces all groups of a user.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use xmpp_core::jid::Jid;
use xmpp_core::modules::groups::{self, DirectoryGroup};
use xmpp_core::modules::self_service;
use xmpp_core::modules::shared_roster::{self, MAX_GROUPS_PER_USER, Membership, Source};
use xmpp_core::router::{Level, Router};

use super::{Person, clean};

/// A group as the directory reports it, within the bounds of a roster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SharedGroup {
    /// The group's label, and what distinguishes it from other groups with that label.
    pub(super) name: String,
    label: String,
    /// The group's IDs, in order of preference.
    pub(super) ids: Vec<String>,
}

/// What brings a user in line with the directory.
pub(super) enum Update {
    Sync(groups::Command),
    /// A new membership, below [`Level::GROUP_SOURCES`].
    Replace(Membership),
}

impl SharedGroup {
    pub(super) fn new(ids: impl IntoIterator<Item = String>, label: &str, name: &str) -> Self {
        Self {
            name: clean(name, MAX_NAME_CHARS),
            label: clean(label, MAX_NAME_CHARS),
            ids: ids.into_iter().map(bounded_id).collect(),
        }
    }

    /// A group of a token or a hook, whose value is both its ID and its name.
    pub(super) fn of_value(value: &str) -> Self {
        Self::new([value.to_owned()], value, value)
    }

    /// The groups that one user can have: the first by name.
    pub(super) fn select(all: impl IntoIterator<Item = Self>) -> Vec<Self> {
        let mut all: Vec<_> = all.into_iter().filter(|it| !it.name.is_empty()).collect();
        all.sort();
        all.dedup();
        all.truncate(MAX_GROUPS_PER_USER);
        all
    }

    /// The ID and the name under which the cluster has this group.
    fn known<'a>(&'a self, router: &'a Router, domain: &str) -> Option<(&'a String, &'a str)> {
        let mut ids = self.ids.iter();
        ids.find_map(|id| Some((id, groups::by_id(router, domain, id)?)))
    }

    /// A known ID comes first, so that a group keeps its rooms when a better ID becomes readable.
    fn identified(&self, router: &Router, domain: &str) -> Option<DirectoryGroup> {
        let known = self.known(router, domain).map(|(id, _)| id);
        Some(DirectoryGroup {
            id: known.or_else(|| self.ids.first())?.clone(),
            label: self.label.clone(),
            name: self.name.clone(),
        })
    }
}

impl Person {
    /// Whether the person would be in a group, if it had the account `user`.
    pub(super) fn has_groups(&self, router: &Router, user: &Jid) -> bool {
        self.groups.iter().flatten().any(|group| {
            let known = group.known(router, user.domain());
            let name = known.map_or(group.name.as_str(), |(_, name)| name);
            shared_roster::has_capacity(router, user.as_str(), name)
        })
    }

    /// `None` if the account `user` has all that the directory says.
    pub(super) fn update(&self, router: &Router, user: &Jid, source: Source) -> Option<Update> {
        let current = membership(router, user);
        if router.level() < Level::GROUP_SOURCES {
            let wanted = self.whole_membership(router, user)?;
            return (wanted != current).then_some(Update::Replace(wanted));
        }

        // A directory that only checks passwords does not replace an administrator's choice.
        let domain = user.domain();
        let sets_name = current.name.is_empty()
            || self.groups.is_some()
            || groups::everyone(router, domain).is_some()
            || self_service::of(router, domain).search;
        let name = clean(&self.display_name, MAX_NAME_CHARS);
        let name = (sets_name && !name.is_empty()).then_some(name);

        let groups = self.groups.as_ref().map(|all| {
            let identified = all.iter().filter_map(|it| it.identified(router, domain));
            identified.collect()
        });
        sync(router, user, source, name, groups)
    }

    /// The membership for a level that records no sources.
    fn whole_membership(&self, router: &Router, user: &Jid) -> Option<Membership> {
        let name = clean(&self.display_name, MAX_NAME_CHARS);
        let needs_name = !name.is_empty() && groups::everyone(router, user.domain()).is_some();
        let mut names = match &self.groups {
            Some(given) => given.iter().map(|it| it.name.clone()).collect(),
            None if needs_name => membership(router, user).groups,
            None => return None,
        };

        // A full group would be refused again at each comparison.
        names.retain(|it| shared_roster::has_capacity(router, user.as_str(), it));
        match needs_name || !names.is_empty() {
            true => Membership::new(&name, names).ok(),
            false => Some(Membership::default()),
        }
    }
}

impl Update {
    /// For a user who has left the directory; `None` if nothing is to be done.
    pub(super) fn of_departure(router: &Router, user: &Jid, source: Source) -> Option<Self> {
        if router.level() < Level::GROUP_SOURCES {
            let has_groups = !membership(router, user).groups.is_empty();
            return has_groups.then(|| Self::Replace(Membership::default()));
        }

        // The command would adopt the groups of the domain, although LDAP may share none. The next
        // comparison repeats this.
        if source == Source::Ldap && groups::awaits_adoption(router, user.domain()) {
            return None;
        }
        sync(router, user, source, None, Some(Vec::new()))
    }
}

fn sync(
    router: &Router,
    user: &Jid,
    source: Source,
    name: Option<String>,
    groups: Option<Vec<DirectoryGroup>>,
) -> Option<Update> {
    let address = user.as_str();
    if groups::is_synced(router, address, source, name.as_deref(), groups.as_deref()) {
        return None;
    }

    Some(Update::Sync(groups::Command::Sync {
        user: user.clone(),
        source,
        name,
        groups,
    }))
}

pub(super) fn membership(router: &Router, user: &Jid) -> Membership {
    let found = shared_roster::membership(router, user.as_str());
    found.cloned().unwrap_or_default()
}

/// Cutting or cleaning an ID could make two groups one.
fn bounded_id(id: String) -> String {
    if clean(&id, MAX_NAME_CHARS) == id {
        return id;
    }

    let hash = digest(&SHA256, id.as_bytes());
    format!("sha256 {}", HEXLOWER.encode(hash.as_ref()))
}

/// The longest name or ID.
const MAX_NAME_CHARS: usize = 255;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_values_are_different_groups() {
        let long = "x".repeat(MAX_NAME_CHARS);
        for (one, other) in [
            ("sales", "Sales"),
            ("sales", "sales "),
            ("sales", "sales\u{7}"),
            (&format!("{long}a"), &format!("{long}b")),
        ] {
            let both = SharedGroup::select([one, other, one, ""].map(SharedGroup::of_value));

            assert_eq!(both.len(), 2, "{other:?}");
            assert_ne!(both[0].ids, both[1].ids);
            for text in both.iter().flat_map(|it| [&it.ids[0], &it.name]) {
                assert_eq!(*text, clean(text, MAX_NAME_CHARS));
            }
        }
    }

    #[test]
    fn of_too_many_groups_the_first_by_name_are_selected() {
        let group = |at: usize| SharedGroup::new([(99 - at).to_string()], "", &format!("{at:02}"));

        assert_eq!(
            SharedGroup::select((0..30).rev().map(group)),
            Vec::from_iter((0..MAX_GROUPS_PER_USER).map(group))
        );
    }
}
