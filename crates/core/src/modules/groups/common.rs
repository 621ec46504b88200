//! The rooms of the group of all users, which also those get for whom its contacts have no space.

use std::collections::BTreeSet;

use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use super::everyone::{eligible_users, everyone, is_eligible};
use super::{THIS, is_registered, note_room, rooms_of, settle_rooms};
use crate::jid::{BareJid, Jid};
use crate::modules::muc::{self, Affiliation};
use crate::modules::shared_roster;
use crate::router::{Effects, Level, Router};

/// The name of the group of all users, if it gives this user its rooms without naming the user.
pub fn common_group<'a>(router: &'a Router, user: BareJid<'_>) -> Option<&'a str> {
    match router.level() >= Level::COMMON_ROOMS {
        true => everyone(router, user.domain()).filter(|_| is_eligible(router, user)),
        false => shared_roster::automatic(router, user.as_str()).map(String::as_str),
    }
}

/// The bare JIDs of all who get the rooms of a group.
pub fn users_of(router: &Router, domain: &str, name: &str) -> BTreeSet<String> {
    let members = shared_roster::members_of(router, domain, name).cloned();
    match router.level() >= Level::COMMON_ROOMS && everyone(router, domain) == Some(name) {
        true => members.chain(eligible_users(router, domain)).collect(),
        false => members.collect(),
    }
}

/// The domain and the name of each group of all users that can share no further contacts.
pub fn full_groups(router: &Router) -> impl Iterator<Item = (&str, &str)> {
    all(router).filter(move |(domain, name)| {
        shared_roster::members_of(router, domain, name).len() >= MAX_GROUP_MEMBERS
    })
}

/// The rooms of groups of all users that have their maximum number of occupants.
pub fn full_rooms(router: &Router) -> BTreeSet<Jid> {
    let mut rooms = all_rooms(router);
    rooms.retain(|jid| {
        let room = jid.entity().and_then(|it| muc::find_room(router, it));
        room.is_some_and(|it| !it.has_place_for(Affiliation::Member))
    });
    rooms
}

/// The rooms of groups whose lists of members are too long for the answer to an app.
pub fn cut_rooms(router: &Router) -> BTreeSet<&str> {
    let linked = router.state(THIS).links.pairs().map(|(room, _)| room);
    linked
        .filter(|jid| {
            let room = BareJid::of(jid).and_then(|it| muc::find_room(router, it));
            room.is_some_and(|it| it.has_cut_list(router.level()))
        })
        .collect()
}

/// Gives or takes the rooms of a user who has no place among the contacts.
pub(super) fn settle(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.level() >= Level::COMMON_ROOMS
        && let Some(name) = everyone(cx, user.domain())
        && is_registered(cx, user)
        && shared_roster::automatic(cx, user.as_str()).is_none()
    {
        let rooms = BTreeSet::from_iter(rooms_of(cx, user.domain(), name));
        settle_rooms(cx, user, &rooms);
    }
}

/// Gives the rooms to those whom earlier levels have left out.
pub(super) fn level_raised(cx: &mut Effects<'_>) {
    if cx.level() == Level::COMMON_ROOMS {
        for room in all_rooms(cx).iter().filter_map(Jid::entity) {
            note_room(cx, room);
        }
    }
}

fn all(router: &Router) -> impl Iterator<Item = (&str, &str)> {
    let groups = router.state(THIS).everyone.iter();
    groups.map(|(domain, name)| (domain.as_str(), name.as_str()))
}

fn all_rooms(router: &Router) -> BTreeSet<Jid> {
    all(router)
        .flat_map(|(domain, name)| rooms_of(router, domain, name))
        .collect()
}
