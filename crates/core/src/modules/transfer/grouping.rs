//! The groups of a user or a room in the exports of this server.
//!
//! An export has no record for a group. Each member and each room describes it instead, so records
//! can be imported in any order, and one by one.

use serde::{Deserialize, Serialize};

use crate::jid::BareJid;
use crate::modules::groups::{self, Change, Identity};
use crate::modules::muc;
use crate::modules::shared_roster::{
    self, Grants, MAX_GROUPS_PER_USER, Membership, Source, Sources,
};
use crate::router::{ConfigureError, Effects, Router};

/// A group without its members and rooms.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    /// The domain of its members.
    pub domain: String,
    /// The group's name.
    pub name: String,
    /// Whether the group has all users of the domain.
    pub has_everyone: bool,
    /// The group of a directory that it stands for.
    pub identity: Option<Identity>,
}

/// The display name and the groups of a user.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserGroups {
    /// Empty if the user has none.
    pub name: String,
    /// Each group with the sources of the membership. That of all users needs none.
    pub groups: Vec<(Group, Sources)>,
}

/// What groups have to do with a room.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomGroups {
    /// The groups that have the room.
    pub groups: Vec<Group>,
    /// The users who are members only because of a group. An import omits them and their
    /// affiliations, which the groups give again.
    pub members: Vec<String>,
    /// See [`muc::Room::bookmark`].
    pub bookmark: Option<bool>,
}

impl Group {
    fn of(router: &Router, domain: &str, name: &str) -> Self {
        Self {
            domain: domain.to_owned(),
            name: name.to_owned(),
            has_everyone: groups::everyone(router, domain) == Some(name),
            identity: groups::identity(router, domain, name).cloned(),
        }
    }

    /// This group under its name in this cluster. That of a directory is found by its ID, and never
    /// merges with another one, here or among its `neighbours` in the record.
    fn localised<'a>(
        &self,
        router: &Router,
        neighbours: &(impl Iterator<Item = &'a Self> + Clone),
    ) -> Self {
        let mut local = self.clone();
        let Some(identity) = &self.identity else {
            return local;
        };
        let domain = self.domain.as_str();
        if let Some(known) = groups::by_id(router, domain, &identity.id) {
            known.clone_into(&mut local.name);
            return local;
        }

        let mut is_taken = groups::identity(router, domain, &self.name).is_some()
            || !groups::is_prepared(router, domain, &self.name);
        let mut number = 1;
        while is_taken {
            number += 1;
            local.name = format!("{} ({number})", self.name);
            is_taken = groups::exists(router, domain, &local.name)
                || neighbours.clone().any(|it| it.name == local.name);
        }
        local
    }

    /// Only a new group gets all users, because an existing one may have private rooms.
    pub(in crate::modules) fn may_get_everyone(&self, router: &Router) -> bool {
        self.has_everyone
            && groups::everyone(router, &self.domain).is_none()
            && !groups::exists(router, &self.domain, &self.name)
    }

    /// Whether the group's name means a directory's group here, but not in the source.
    pub(in crate::modules) fn is_taken_by_directory(&self, router: &Router) -> bool {
        self.identity.is_none() && groups::identity(router, &self.domain, &self.name).is_some()
    }

    /// Whether a directory or all users would get its rooms here, but not in the source.
    pub(in crate::modules) fn is_wider_here(&self, router: &Router) -> bool {
        self.is_taken_by_directory(router)
            || !self.has_everyone
                && groups::everyone(router, &self.domain) == Some(self.name.as_str())
    }

    pub(in crate::modules) fn set_everyone(
        &self,
        cx: &mut Effects<'_>,
        has_everyone: bool,
    ) -> Result<(), ConfigureError> {
        let mut change = self.change();
        change.everyone = Some(has_everyone);
        groups::put(cx, &change)
    }

    pub(in crate::modules) fn add_room(
        &self,
        cx: &mut Effects<'_>,
        room: BareJid<'_>,
    ) -> Result<(), ConfigureError> {
        let mut change = self.change();
        change.everyone = self.may_get_everyone(cx).then_some(true);
        change.add_rooms.push(room.to_jid());

        groups::put(cx, &change)?;
        self.identify(cx)
    }

    pub(in crate::modules) fn remove_room(
        &self,
        cx: &mut Effects<'_>,
        room: BareJid<'_>,
    ) -> Result<(), ConfigureError> {
        let mut change = self.change();
        change.remove_rooms.push(room.to_jid());
        groups::put(cx, &change)
    }

    fn change(&self) -> Change {
        Change {
            domain: self.domain.clone(),
            name: self.name.clone(),
            ..Change::default()
        }
    }

    fn identify(&self, cx: &mut Effects<'_>) -> Result<(), ConfigureError> {
        match &self.identity {
            Some(identity) if groups::by_id(cx, &self.domain, &identity.id).is_none() => {
                groups::identify(cx, &self.domain, &self.name, identity.clone())
            }
            _ => Ok(()),
        }
    }
}

impl UserGroups {
    /// The groups that a user has in this cluster.
    pub fn of(router: &Router, user: BareJid<'_>) -> Self {
        let mut grants = shared_roster::grants(router, user.as_str());
        if let Some(everyone) = groups::everyone(router, user.domain()) {
            grants.entry(everyone.to_owned()).or_default();
        }

        let membership = shared_roster::membership(router, user.as_str());
        Self {
            name: membership.map(|it| it.name.clone()).unwrap_or_default(),
            groups: grants
                .into_iter()
                .map(|(name, sources)| (Group::of(router, user.domain(), &name), sources))
                .collect(),
        }
    }

    /// The groups of a server that knows only the names of groups.
    pub fn imported(domain: &str, membership: &Membership) -> Self {
        let groups = membership.groups.iter().map(|name| {
            let group = Group {
                domain: domain.to_owned(),
                name: name.clone(),
                ..Group::default()
            };
            (group, Sources::from([Source::Import]))
        });

        Self {
            name: membership.name.clone(),
            groups: groups.collect(),
        }
    }

    /// The membership, without the sources.
    pub(in crate::modules) fn membership(&self) -> Membership {
        Membership {
            name: self.name.clone(),
            groups: self.grants().into_keys().collect(),
        }
    }

    pub(in crate::modules) fn grants(&self) -> Grants {
        let named = self.groups.iter().filter(|it| !it.1.is_empty());
        named
            .map(|(group, sources)| (group.name.clone(), sources.clone()))
            .collect()
    }

    pub(in crate::modules) fn everyone(&self) -> Option<&Group> {
        let mut all = self.groups.iter().map(|it| &it.0);
        all.find(|it| it.has_everyone)
    }

    /// These groups, with the names that they have in this cluster.
    pub(in crate::modules) fn localised(&self, router: &Router) -> Self {
        let neighbours = self.groups.iter().map(|it| &it.0);
        let mut local = self.clone();
        for (group, _) in &mut local.groups {
            *group = group.localised(router, &neighbours);
        }
        local
    }

    /// Gives a user this `name` and those `grants` that fit, and fails if there are others. New
    /// groups get the identities that they have in `self`.
    pub(in crate::modules) fn store(
        &self,
        cx: &mut Effects<'_>,
        user: BareJid<'_>,
        name: &str,
        grants: Grants,
    ) -> Result<(), ConfigureError> {
        let old = shared_roster::grants(cx, user.as_str());
        let (kept, new): (Grants, Grants) = grants
            .into_iter()
            .filter(|it| !it.1.is_empty())
            .partition(|it| old.contains_key(&it.0));
        let wanted = kept.len() + new.len();

        let mut all = kept.clone();
        let fitting = new
            .into_iter()
            .filter(|it| shared_roster::has_capacity(cx, user.as_str(), &it.0));
        all.extend(fitting.take(MAX_GROUPS_PER_USER.saturating_sub(kept.len())));

        if let Err(error) = shared_roster::set_grants(cx, user, name.to_owned(), all.clone()) {
            // A lack of space must not keep a membership from ending.
            shared_roster::set_grants(cx, user, name.to_owned(), kept)?;
            return Err(error);
        }
        for (group, _) in self.groups.iter().filter(|it| all.contains_key(&it.0.name)) {
            group.identify(cx)?;
        }
        (all.len() == wanted)
            .then_some(())
            .ok_or(ConfigureError::Full)
    }

    /// Adds to what a user has.
    pub(super) fn add(
        &self,
        cx: &mut Effects<'_>,
        user: BareJid<'_>,
    ) -> Result<(), ConfigureError> {
        let new = self.localised(cx);
        if let Some(group) = new.everyone().filter(|it| it.may_get_everyone(cx)) {
            group.set_everyone(cx, true)?;
        }

        let mut grants = shared_roster::grants(cx, user.as_str());
        for (group, sources) in new.grants() {
            grants.entry(group).or_default().extend(sources);
        }
        new.store(cx, user, &new.name, grants)
    }
}

impl RoomGroups {
    /// The groups that a room has in this cluster.
    pub fn of(router: &Router, name: BareJid<'_>) -> Self {
        let Some(room) = muc::find_room(router, name) else {
            return Self::default();
        };

        let linked = groups::of_room(router, name.as_str()).into_iter();
        let affiliated = room.affiliations.keys();
        Self {
            groups: linked
                .map(|(domain, name)| Group::of(router, domain, name))
                .collect(),
            members: affiliated
                .filter(|it| room.is_group_member(it))
                .cloned()
                .collect(),
            bookmark: room.bookmark(),
        }
    }

    /// The groups under the names that they have in this cluster.
    pub(in crate::modules) fn localised(&self, router: &Router) -> Vec<Group> {
        let all = self.groups.iter();
        all.map(|it| it.localised(router, &self.groups.iter()))
            .collect()
    }

    /// Completes a room that was just imported.
    pub(super) fn add(
        &self,
        cx: &mut Effects<'_>,
        room: BareJid<'_>,
    ) -> Result<(), ConfigureError> {
        muc::transfer::set_bookmark(cx, room, self.bookmark);

        let mut done = Ok(());
        for group in self.localised(cx) {
            if !group.is_wider_here(cx) {
                done = group.add_room(cx, room).and(done);
            }
        }
        done
    }
}
