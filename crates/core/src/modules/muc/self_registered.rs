//! Lets owners and administrators review the members who may have made themselves members.
//!
//! Below [`Level::REGISTRATION_FOR_MEMBERS`], registering a nick grants membership, and nothing
//! records who has granted one. So each member who has a reserved nick when that level begins is
//! marked, until somebody sets that member's affiliation.

use std::collections::BTreeSet;

use super::admin::MAX_CHANGES;
use super::settings::values_of;
use super::{Affiliation, Room, THIS, change_room};
use crate::data_form::Field;
use crate::jid::{BareJid, Jid};
use crate::router::{Effects, Level};
use crate::tag::Child;

impl Room {
    /// The bare JIDs of the members who may have become members by registering a nick, and whom
    /// nobody has confirmed.
    pub fn self_registered(&self, level: Level) -> BTreeSet<&String> {
        match level >= Level::REGISTRATION_FOR_MEMBERS {
            true => self.extras.unreviewed.keys().collect(),
            false => self.members_with_nicks().collect(),
        }
    }

    fn members_with_nicks(&self) -> impl Iterator<Item = &String> {
        let all = self.reserved_nicks.values();
        all.filter(|it| self.affiliations.get(*it) == Some(&Affiliation::Member))
    }
}

/// Marks the members of all rooms, when the level begins.
pub(super) fn mark_all(cx: &mut Effects<'_>) {
    let rooms: Vec<(Jid, Vec<String>)> = cx
        .state(THIS)
        .iter()
        .map(|(jid, room)| (jid.to_jid(), room.members_with_nicks().cloned().collect()))
        .collect();

    for (room, members) in rooms {
        if let Some(room) = room.entity() {
            members.iter().for_each(|it| mark(cx, room, it));
        }
    }
}

pub(super) fn mark(cx: &mut Effects<'_>, room: BareJid<'_>, member: &str) {
    let level = cx.level();
    change_room(cx, room, |room| {
        if let Some(members) = room.extras.unreviewed.get_mut(level) {
            members.insert(member, ());
        }
    });
}

/// The fields of the owners' form, if any member is marked. They offer as many members as one
/// request may change.
pub(super) fn fields(room: &Room) -> impl Iterator<Item = Field> {
    let shown = DECISIONS
        .into_iter()
        .filter(|_| !room.extras.unreviewed.is_empty());
    shown.map(|(var, label, _)| {
        let members = room.extras.unreviewed.keys().take(MAX_CHANGES);
        Field::new(var, "list-multi", label).options(members.map(|it| (it, it)))
    })
}

/// The affiliations that an owner has chosen in a submitted form. Removal takes precedence.
pub(super) fn decisions(room: &Room, form: &Child<'_>) -> Vec<(String, Affiliation)> {
    let chosen =
        DECISIONS.map(|(var, _, new)| (values_of(form, var).collect::<BTreeSet<_>>(), new));
    let decided = room.extras.unreviewed.keys().filter_map(|member| {
        let (_, new) = chosen
            .iter()
            .find(|(members, _)| members.contains(member))?;
        Some((member.clone(), *new))
    });
    decided.take(MAX_CHANGES).collect()
}

/// The name and the label of each field, and the affiliation of the members that it selects.
const DECISIONS: [(&str, &str, Affiliation); 2] = [
    (
        "x-self-registered-remove",
        "Members Who May Have Added Themselves: Select to Remove",
        Affiliation::None,
    ),
    (
        "x-self-registered-keep",
        "Members Who May Have Added Themselves: Select to Keep",
        Affiliation::Member,
    ),
];
