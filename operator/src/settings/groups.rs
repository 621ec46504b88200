//! `spec.groups`, taken apart into entries that are added and removed one by one.
//!
//! Invitations, directories and administrators change the same groups. So the operator removes only
//! what the spec has listed, which it keeps in a [`Record`]. From level 8, the cluster also records
//! the manifest as the source of a membership, and keeps a member who has another source.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use xmpp_node_api::admin::{
    GroupChange, GroupDetails, GroupMember, GroupRoom, MembershipSource, Request,
};

use crate::crd::XmppClusterSpec;

/// The most removed entries that are remembered.
const MAX_REMOVED_ENTRIES: usize = 500;

/// The domain and the name of a group.
pub(crate) type Key = (String, String);

/// One thing that the spec says of a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Entry(pub(crate) Key, pub(crate) Part);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Part {
    Everyone,
    /// A member, by address.
    Member(String),
    /// A room, by name or address, as in the spec.
    Room(String),
    /// The group exists. It comes last, because only an empty group is removed.
    Itself,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Record {
    /// What the cluster may have because of the spec.
    pub(crate) listed: BTreeSet<Entry>,
    /// What a restore could bring back. The oldest comes first.
    removed: Vec<Entry>,
    /// The warning about similar names, for the reconciliations that do not read the groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) similar: Option<String>,
}

/// The groups that the cluster has, of those that the spec or the record names.
#[derive(Debug, Default)]
pub(crate) struct Actual {
    pub(crate) groups: BTreeMap<Key, GroupDetails>,
    /// Whether the cluster records sources. Otherwise the fields for them are refused.
    pub(crate) has_sources: bool,
}

/// The entries of the spec. That of a room may have a title.
pub(crate) fn desired(spec: &XmppClusterSpec) -> BTreeMap<Entry, Option<String>> {
    let mut all = BTreeMap::new();
    for group in &spec.groups {
        let domain = group.domain.as_ref().unwrap_or(&spec.domain);
        let entry = |part| Entry((domain.clone(), group.name.clone()), part);
        let members = group.members.iter().map(|it| {
            if it.contains('@') {
                Part::Member(it.clone())
            } else {
                Part::Member(format!("{it}@{domain}"))
            }
        });

        let parts = members
            .chain(group.everyone.then_some(Part::Everyone))
            .chain([Part::Itself]);
        all.extend(parts.map(|it| (entry(it), None)));
        all.extend(
            group
                .rooms
                .iter()
                .map(|it| (entry(Part::Room(it.name.clone())), it.title.clone())),
        );
    }
    all
}

/// Names the groups that the spec lists more than once.
pub(crate) fn duplicates(spec: &XmppClusterSpec) -> Option<String> {
    let mut seen = BTreeSet::new();
    let mut repeated = Vec::new();
    for (index, group) in spec.groups.iter().enumerate() {
        let name = &group.name;
        if !seen.insert((group.domain.as_ref().unwrap_or(&spec.domain), name)) {
            repeated.push(format!("spec.groups[{index}] repeats the group {name}"));
        }
    }

    let advice =
        "the members of all its entries share all their rooms; combine or rename the entries";
    (!repeated.is_empty()).then(|| format!("{}: {advice}", repeated.join(", ")))
}

impl Entry {
    /// The entry's place in the spec, for messages.
    pub(crate) fn field(&self) -> String {
        format!("spec.groups[{}]", self.0.1)
    }
}

impl Actual {
    /// The request that adds or removes an entry.
    pub(crate) fn request(&self, Entry(key, part): &Entry, adds: bool) -> Request {
        let domain = Some(key.0.clone());
        let name = key.1.clone();
        let mut change = GroupChange::default();
        match (part.clone(), adds) {
            (Part::Everyone, _) => change.everyone = Some(adds),
            (Part::Member(user), true) => change.add_members.push(user),
            (Part::Member(user), false) => change.remove_members.push(user),
            (Part::Room(room), true) => change.add_rooms.push(room),
            (Part::Room(room), false) => change.remove_rooms.push(room),
            (Part::Itself, false) if self.is_unused(key) => {
                return Request::RemoveGroup { name, domain };
            }
            (Part::Itself, _) => change.listed = self.has_sources.then_some(adds),
        }

        Request::SetGroup(Box::new(GroupChange {
            name,
            domain,
            manifest: self.has_sources,
            ..change
        }))
    }

    /// Whether the cluster has an entry, and knows that it comes from the manifest.
    pub(crate) fn has(&self, entry: &Entry) -> bool {
        self.groups
            .get(&entry.0)
            .is_some_and(|actual| match &entry.1 {
                Part::Everyone => actual.group.everyone,
                Part::Member(_) => self.member(entry).is_some_and(|it| {
                    !self.has_sources || it.sources.contains(&MembershipSource::Manifest)
                }),
                Part::Room(_) => self.room(entry).is_some(),
                Part::Itself => !self.has_sources || actual.group.listed,
            })
    }

    /// The member of an entry, whatever has added it by name.
    pub(crate) fn member(&self, Entry(key, part): &Entry) -> Option<&GroupMember> {
        let Part::Member(user) = part else {
            return None;
        };
        let members = &self.groups.get(key)?.members;
        members.iter().find(|it| it.jid == *user && !it.automatic)
    }

    fn is_unused(&self, key: &Key) -> bool {
        self.groups
            .get(key)
            .is_some_and(|GroupDetails { group, members }| {
                !group.everyone && group.rooms.is_empty() && members.iter().all(|it| it.automatic)
            })
    }

    pub(crate) fn room(&self, Entry(key, part): &Entry) -> Option<&GroupRoom> {
        let Part::Room(name) = part else { return None };
        self.groups
            .get(key)?
            .group
            .rooms
            .iter()
            .find(|it| it.name == *name || it.jid == *name)
    }

    /// Whether an entry that the spec no longer has must be removed from the cluster.
    pub(crate) fn must_remove<'a>(
        &self,
        entry: &Entry,
        mut desired: impl Iterator<Item = &'a Entry>,
    ) -> bool {
        match &entry.1 {
            Part::Everyone => self.has(entry),
            Part::Member(_) => self
                .member(entry)
                .is_some_and(|it| self.has_sources || !it.directory),
            // The spec may have changed from the room's name to its address.
            Part::Room(_) => {
                self.has(entry)
                    && desired.all(|it| it.0 != entry.0 || self.room(it) != self.room(entry))
            }
            Part::Itself => self.is_unused(&entry.0) || self.has_sources && self.has(entry),
        }
    }

    /// Says who lacks something because of a limit. If `gives_all_rooms` is set, the limit of
    /// contacts in the group of all users does not count, because a large company could never
    /// resolve that.
    pub(crate) fn shortage(&self, gives_all_rooms: bool) -> Option<String> {
        self.groups.values().find_map(|GroupDetails { group, members }| {
            let name = &group.name;
            let is_short = group.left_out > 0 && !gives_all_rooms || members.iter().any(|it| !it.missing_rooms.is_empty());
            is_short.then(|| format!(
                "spec.groups[{name}]: the group or one of its rooms has no space for all users; see `kubectl xmpp group show`"
            ))
        })
    }
}

impl Record {
    pub(crate) fn forget(&mut self, entry: &Entry) {
        self.removed.retain(|it| it != entry);
        self.removed.extend(self.listed.take(entry));
        self.removed
            .drain(..self.removed.len().saturating_sub(MAX_REMOVED_ENTRIES));
    }

    /// The cluster's state has gone back to the time of the record `stored`.
    pub(crate) fn rewind(&mut self, stored: Self) {
        // An administrator may have added again what was removed before that time.
        self.removed.retain(|it| !stored.removed.contains(it));
        self.listed.extend(self.removed.drain(..));
        self.listed.extend(stored.listed);
        self.removed = stored.removed;
    }
}
