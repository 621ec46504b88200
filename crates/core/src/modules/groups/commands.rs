//! An administrator changes a group. Commands name what they add and remove, so concurrent ones do
//! not undo each other.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::directory::{self, DirectoryGroup};
use super::{
    MAX_GROUPS, MAX_ROOMS, THIS, adoption, claims, everyone, flags, identity, rename, rooms_of,
};
use crate::jid::Jid;
use crate::module::{Event, Fact};
use crate::modules::shared_roster::{self, MAX_GROUPS_PER_USER, Source, Sources};
use crate::modules::{accounts, muc};
use crate::router::{Budget, ConfigureError, Effects, Level, Router, levels};

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Creates or changes a group, wholly or not at all. It fails with [`ConfigureError::Exists`]
    /// if another group has all users, and with [`ConfigureError::Unknown`] unless each new
    /// room [is suitable](is_suitable).
    Put(Change),
    /// Removes the settings of a group. Members who were added by name stay in it.
    Remove {
        /// The domain of its members.
        domain: String,
        /// The group's name.
        name: String,
    },
    /// Adds a user to a group of its domain, or removes it.
    SetMember {
        /// The bare JID of the user.
        user: Jid,
        /// The name of the group.
        group: String,
        /// Whether the user is a member from now on.
        is_member: bool,
    },
    /// Adds a source to a membership.
    Grant {
        /// The bare JID of the user.
        user: Jid,
        /// The name of the group.
        group: String,
        /// The new source. [`Source::Manifest`] replaces [`Source::Earlier`].
        source: Source,
    },
    /// Removes sources from a membership, which ends with the last one.
    Revoke {
        /// The bare JID of the user.
        user: Jid,
        /// The name of the group.
        group: String,
        /// The sources that end.
        sources: Sources,
    },
    /// Replaces the memberships that directories have given a user. Full groups are left out.
    Sync {
        /// The bare JID of the user.
        user: Jid,
        /// The kind of the directory.
        source: Source,
        /// The display name. `None` keeps it.
        name: Option<String>,
        /// The user's groups in the directory. `None` keeps them.
        groups: Option<Vec<DirectoryGroup>>,
    },
    /// Says who has set the [earlier](Source::Earlier) memberships of a directory's users.
    Adopt {
        /// The domain of the directory.
        domain: String,
        /// The kind of the directory, or `None` if it sets no groups.
        source: Option<Source>,
    },
    /// Renames a group. It fails with [`ConfigureError::Exists`] if the name is taken, and with
    /// [`ConfigureError::Changed`] if a manifest lists the group, or LDAP has yet to report its ID.
    Rename {
        /// The domain of its members.
        domain: String,
        /// The group's present name.
        name: String,
        /// The group's name from now on.
        new_name: String,
    },
    /// Records whether a manifest lists a group that has settings.
    SetListed {
        /// The domain of its members.
        domain: String,
        /// The group's name.
        name: String,
        /// Whether the group is listed from now on.
        is_listed: bool,
    },
    /// Records where a login through an app has had the claim with the groups.
    NoteClaim(claims::App, claims::Delivery),
    /// Records that an issuer has sent a flag.
    NoteFlag(flags::Flag),
}

levels!(Command {
    Put | Remove | SetMember => Level::GROUP_ROOMS,
    Grant | Revoke | Sync | Adopt | Rename | SetListed => Level::GROUP_SOURCES,
    NoteClaim => Level::GROUP_CLAIMS,
    NoteFlag => Level::ISSUER_FLAGS,
});

/// What an administrator wants of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The domain of its members.
    pub domain: String,
    /// The group's name.
    pub name: String,
    /// Whether the group has all users of the domain. `None` keeps the setting.
    pub everyone: Option<bool>,
    /// The rooms that it gets.
    pub add_rooms: Vec<Jid>,
    /// The rooms that it loses.
    pub remove_rooms: Vec<Jid>,
}

/// Whether a group or an invitation can have a room: it exists, is persistent, and is not Jitsi's.
pub fn is_suitable(router: &Router, room: &Jid) -> bool {
    let found = room.entity().and_then(|it| muc::find_room(router, it));
    room.is_bare()
        && found.is_some_and(|it| it.settings.persistent)
        && !router.holds(Fact::Conferences(room.domain()))
}

pub(super) fn execute(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
    let level = cx.level();
    match command {
        Command::Put(change) => put(cx, &change),
        Command::Remove { domain, name } => {
            everyone::set(cx, &domain, &name, false)?;
            cx.change_state(THIS, |it| it.define(&domain, &name, None));
            cx.change_state(THIS, |it| it.set_listed(&domain, &name, false, level));
            identity::forget_if_gone(cx, &domain, &name);
            cx.emit(Event::GroupRemoved(&domain, &name));
            Ok(())
        }
        Command::SetMember {
            user,
            group,
            is_member,
        } => set_member(cx, &user, &group, is_member),
        Command::Grant {
            user,
            group,
            source,
        } => change_sources(cx, &user, group, |held| {
            if source == Source::Manifest {
                held.remove(&Source::Earlier);
            }
            held.insert(source);
        }),
        Command::Revoke {
            user,
            group,
            sources,
        } => change_sources(cx, &user, group, |held| {
            held.retain(|it| !sources.contains(it))
        }),
        Command::Sync {
            user,
            source,
            name,
            groups,
        } => {
            let user = accounts::registered(cx, &user)?;
            directory::sync(cx, user, source, name, groups.as_deref())
        }
        Command::Adopt { domain, source } => {
            adoption::adopt(cx, &domain, source);
            Ok(())
        }
        Command::Rename {
            domain,
            name,
            new_name,
        } => rename::by_administrator(cx, &domain, &name, &new_name),
        Command::SetListed {
            domain,
            name,
            is_listed,
        } => {
            cx.change_state(THIS, |it| it.set_listed(&domain, &name, is_listed, level));
            Ok(())
        }
        Command::NoteClaim(app, delivery) => claims::record(cx, app, delivery),
        Command::NoteFlag(flag) => flags::record(cx, flag),
    }
}

pub(in crate::modules) fn put(cx: &mut Effects<'_>, change: &Change) -> Result<(), ConfigureError> {
    let Change { domain, name, .. } = change;
    if !cx.is_local(domain)
        || name.is_empty()
        || !change.add_rooms.iter().all(|it| is_suitable(cx, it))
    {
        return Err(ConfigureError::Unknown);
    }

    let mut rooms = BTreeSet::from_iter(rooms_of(cx, domain, name));
    rooms.retain(|it| !change.remove_rooms.contains(it));
    rooms.extend(change.add_rooms.iter().cloned());
    let defined = &cx.state(THIS).defined;
    if rooms.len() > MAX_ROOMS || defined.len() >= MAX_GROUPS && defined.get(domain, name).is_none()
    {
        return Err(ConfigureError::Full);
    }
    if defined.get(domain, name).is_none() {
        let budget = Budget {
            used: defined.len() as u64,
            limit: MAX_GROUPS as u64,
        };
        cx.claim_one("groups", budget, domain, || {
            defined.of(domain).count() as u64
        })?;
    }

    let had_everyone = everyone(cx, domain) == Some(name.as_str());
    let has_everyone = change.everyone.unwrap_or(had_everyone);
    everyone::set(cx, domain, name, has_everyone)?;

    // Users without a place among the contacts get or lose the rooms only through the backlog.
    if has_everyone != had_everyone || cx.level() < Level::CONCERNED_SEATS {
        for room in &rooms {
            cx.change_state(THIS, |it| it.backlog.rooms.insert(room.to_string(), ()));
        }
    }
    cx.change_state(THIS, |it| it.define(domain, name, Some(rooms)));
    Ok(())
}

fn change_sources(
    cx: &mut Effects<'_>,
    user: &Jid,
    group: String,
    change: impl FnOnce(&mut Sources),
) -> Result<(), ConfigureError> {
    let user = accounts::registered(cx, user)?;
    shared_roster::change_grants(cx, user, |all| change(all.entry(group).or_default()))?;

    // The operator must also notice a change after which the user is still a member.
    cx.change_state(THIS, |it| it.revision += 1);
    Ok(())
}

fn set_member(
    cx: &mut Effects<'_>,
    user: &Jid,
    group: &String,
    is_member: bool,
) -> Result<(), ConfigureError> {
    let user = accounts::registered(cx, user)?;
    let mut others = shared_roster::membership(cx, user.as_str())
        .cloned()
        .unwrap_or_default();
    others.groups.retain(|it| it != group);

    if is_member && others.groups.len() >= MAX_GROUPS_PER_USER {
        return Err(ConfigureError::Full);
    }
    shared_roster::set_by_hand(cx, user, others.with(is_member.then_some(group)))
}
