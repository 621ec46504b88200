//! An administrator changes a group. Commands name what they add and remove, so concurrent ones do
//! not undo each other.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{MAX_GROUPS, MAX_ROOMS, THIS, everyone, rooms_of};
use crate::jid::Jid;
use crate::module::Fact;
use crate::modules::shared_roster::{self, GROUPS};
use crate::modules::{accounts, muc};
use crate::router::{ConfigureError, Effects, Router};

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
        /// Its name.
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
}

/// What an administrator wants of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The domain of its members.
    pub domain: String,
    /// Its name.
    pub name: String,
    /// Whether it has all users of the domain. `None` keeps the setting.
    pub everyone: Option<bool>,
    /// The rooms that it gets.
    pub add_rooms: Vec<Jid>,
    /// The rooms that it loses.
    pub remove_rooms: Vec<Jid>,
}

/// Whether a group or an invitation can have a room: it exists, is persistent, and is not Jitsi's.
#[must_use]
pub fn is_suitable(router: &Router, room: &Jid) -> bool {
    let found = room.entity().and_then(|it| muc::find_room(router, it));
    room.is_bare()
        && found.is_some_and(|it| it.settings.persistent)
        && !router.holds(Fact::Conferences(room.domain()))
}

pub(super) fn execute(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
    match command {
        Command::Put(change) => put(cx, &change),
        Command::Remove { domain, name } => {
            everyone::set(cx, &domain, &name, false)?;
            cx.change_state(THIS, |it| it.define(&domain, &name, None));
            Ok(())
        }
        Command::SetMember {
            user,
            group,
            is_member,
        } => set_member(cx, &user, &group, is_member),
    }
}

pub(super) fn put(cx: &mut Effects<'_>, change: &Change) -> Result<(), ConfigureError> {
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

    if let Some(has_everyone) = change.everyone {
        everyone::set(cx, domain, name, has_everyone)?;
    }
    cx.change_state(THIS, |it| it.define(domain, name, Some(rooms)));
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

    if is_member && others.groups.len() >= GROUPS {
        return Err(ConfigureError::Full);
    }
    shared_roster::set(cx, user, others.with(is_member.then_some(group)))
}
