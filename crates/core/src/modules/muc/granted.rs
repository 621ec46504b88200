//! Members whom a group or an administrator has added.
//!
//! A membership that a group has given is marked, and only a marked one ends with the group.
//! Setting the affiliation in any other way removes the mark, except in [`change_by_client`].

use super::admin::change_affiliation;
use super::guards::is_banned;
use super::lists::check_space_for_affiliation;
use super::remote::is_shut_out;
use super::rights::{is_excluded, is_no_sender};
use super::{Affiliation, Room, RoomChange, THIS, change_room, find_room, shares};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

impl Room {
    /// Whether a bare JID is a member only because of a group.
    pub fn is_group_member(&self, address: &str) -> bool {
        self.extras.by_group.contains_key(address)
    }

    /// Whether all local members get a bookmark. If that was never set, only those do whom an
    /// administrator adds while the room is private.
    pub fn bookmark(&self) -> Option<bool> {
        *self.extras.bookmark
    }
}

/// Whether a ban or the room's service keeps a user out, even as a member. A closed domain does not
/// count, because it ends no membership.
pub(in crate::modules) fn is_shut_to(
    router: &Router,
    room: BareJid<'_>,
    user: BareJid<'_>,
) -> bool {
    let user = user.to_jid();
    is_banned(router, room, &user) || is_no_sender(router, &user, room)
}

/// Makes a user without an affiliation a member, if there is space. Returns whether it has done so.
pub(in crate::modules) fn try_add_member(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    user: BareJid<'_>,
) -> bool {
    let address = user.as_str();
    let member = Affiliation::Member;
    let is_added = may_become_member(cx, room, user)
        && check_space_for_affiliation(cx, room, address, member).is_ok();

    if is_added {
        change(cx, room, address, member);
    }
    is_added
}

fn may_become_member(router: &Router, room: BareJid<'_>, user: BareJid<'_>) -> bool {
    router.state(THIS).affiliation(room, user.as_str()) == Affiliation::None
        && !is_shut_to(router, room, user)
}

fn has_space_for_group_member(cx: &Effects<'_>, room: BareJid<'_>, address: &str) -> bool {
    match cx.level() >= Level::COMMON_ROOMS {
        true => shares::claim_kept(cx, room).is_ok(),
        false => check_space_for_affiliation(cx, room, address, Affiliation::Member).is_ok(),
    }
}

/// Gives or takes the membership that comes from a group. Any other affiliation stays.
pub(in crate::modules) fn set_group_member(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    user: BareJid<'_>,
    is_member: bool,
) {
    if is_member {
        if may_become_member(cx, room, user) && has_space_for_group_member(cx, room, user.as_str())
        {
            change(cx, room, user.as_str(), Affiliation::Member);
            mark(cx, room, user.as_str());
        }
    } else if find_room(cx, room).is_some_and(|it| it.is_group_member(user.as_str())) {
        change(cx, room, user.as_str(), Affiliation::None);
    }
}

/// Changes an affiliation for an admin or owner. Apps set `member` to demote, to lift a ban, and
/// when they send a whole list back. None of that must let a membership outlast the group.
pub(super) fn change_by_client(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    address: &str,
    new: Affiliation,
    why: (&str, &str),
) {
    let old = cx.state(THIS).affiliation(room, address);
    let was_marked = find_room(cx, room).is_some_and(|it| it.is_group_member(address));
    change_affiliation(cx, room, address, new, why);
    if new != Affiliation::Member {
        return;
    }

    let returns_to_group = cx.level() >= Level::DEMOTED_GROUP_MEMBERS
        && old != new
        && BareJid::of(address).is_some_and(|user| cx.holds(Fact::GroupMember { room, user }));
    if was_marked || returns_to_group {
        mark(cx, room, address);
    }
}

fn change(cx: &mut Effects<'_>, room: BareJid<'_>, address: &str, new: Affiliation) {
    change_affiliation(cx, room, address, new, ("", ""));

    let told = cx.state(THIS).size_of_room(room);
    cx.add_work(told);
}

pub(super) fn mark(cx: &mut Effects<'_>, room: BareJid<'_>, member: &str) {
    let level = cx.level();
    change_room(cx, room, |room| {
        if let Some(members) = room.extras.by_group.get_mut(level) {
            members.insert(member, ());
        }
    });
}

/// The users who get a membership of their own by a change of this room.
pub(super) fn newcomers(room: Option<&Room>, change: &RoomChange) -> Vec<Jid> {
    let has_own = |address: &str| {
        room.is_some_and(|it| {
            it.affiliations.get(address) >= Some(&Affiliation::Member)
                && !it.is_group_member(address)
        })
    };

    change
        .affiliations
        .iter()
        .filter(|(address, new)| *new >= Affiliation::Member && !has_own(address))
        .filter_map(|(address, _)| Jid::from_normalized(address).ok())
        .filter(|it| it.local().is_some())
        .collect()
}

/// Completes an administrator's change: sets [`Room::bookmark`], and tells the [`newcomers`].
pub(super) fn welcome(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    mut newcomers: Vec<Jid>,
    bookmark: Option<bool>,
) {
    let level = cx.level();
    if level < Level::GROUP_ROOMS || cx.holds(Fact::Conferences(name.domain())) {
        return;
    }

    let present = find_room(cx, name).and_then(Room::bookmark);
    let sets_bookmark = bookmark.is_some() && bookmark != present;
    let tells = change_room(cx, name, |room| {
        if let Some(stored) = room.extras.bookmark.get_mut(level) {
            *stored = bookmark.or(*stored);
        }
        let settings = &room.settings;
        room.bookmark()
            .unwrap_or(settings.members_only && !settings.public && settings.shows_addresses)
    });
    if tells != Some(true) {
        newcomers.clear();
    }

    let (local, others): (Vec<Jid>, Vec<Jid>) = newcomers
        .into_iter()
        .partition(|it| cx.is_local(it.domain()));
    for other in others {
        invite(cx, name, &other);
    }
    cx.emit(Event::RoomAdministered {
        room: name,
        newcomers: &local,
        sets_bookmark,
    });
}

/// Invites a member whose bookmarks are elsewhere (XEP-0045, 7.8.2, and XEP-0249).
fn invite(cx: &mut Effects<'_>, name: BareJid<'_>, to: &Jid) {
    let may_enter = !is_shut_out(cx, name.domain(), to) && !is_excluded(cx, to, name);
    let Some(room) = find_room(cx, name).filter(|_| may_enter) else {
        return;
    };

    let password = Some(&room.settings.password).filter(|it| !it.is_empty());
    let mediated = element("invite").attr("from", name).empty()
        + password
            .map(|it| element("password").text(it))
            .unwrap_or_default();
    let direct = element("x")
        .ns(ns::CONFERENCE)
        .attr("jid", name)
        .attr_if("password", password);
    let payload = element("x").ns(ns::MUC_USER).child(mediated)
        + direct.empty()
        + element("body").text(format!("You are now a member of the room {name}"));

    let attributes = [("from", name.as_str()), ("to", to.as_str())];
    cx.send_to(
        to,
        &RoutedStanza::made(Kind::Message, &attributes, &payload),
    );
}
