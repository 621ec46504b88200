//! What users get without asking: the rooms of their groups, the group of all users, and bookmarks.
//!
//! `shared_roster` has the members of groups, whoever has set them. So all of this also applies to
//! the groups of a directory or an import.
//!
//! | Module | Contents |
//! |---|---|
//! | `state` | the settings of groups, what each user was given, and the backlog; no side effects |
//! | `commands` | an administrator changes a group |
//! | `rename` | a group gets another name |
//! | `directory` | a directory sets its memberships of a user |
//! | `claims` | which apps of an issuer deliver groups |
//! | `open_rooms` | the rooms that have members or groups, but admit everybody |
//! | `identity` | the ID that a group has in a directory |
//! | `adoption` | a directory takes over its memberships after the upgrade |
//! | `everyone` | who is in the group of all users |
//! | `common` | the rooms of that group, which have no limit of members |
//! | `facts` | what rooms ask about groups |
//! | `seats` | the membership and the bookmark of one user for one room |
//! | `welcome` | what an invitation gives a new user |
//!
//! The rooms of a group become real affiliations and bookmarks. They are marked, and only marked
//! ones end with the group.
//!
//! A change only notes in the *backlog* whom it may concern. Each entry is then compared with the
//! present settings, so the order of changes does not matter. One command works off a limited part
//! of the backlog, and ticks continue.
//!
//! Bounds: [`MAX_GROUPS`] groups have settings, and each has [`MAX_ROOMS`] rooms. Memberships and
//! bookmarks count towards the budgets of rooms and PEP.

mod adoption;
pub mod claims;
mod commands;
mod common;
mod directory;
mod everyone;
mod facts;
pub mod flags;
mod identity;
mod open_rooms;
mod rename;
mod seats;
mod state;
mod welcome;

use std::collections::BTreeSet;

pub use self::adoption::awaits_adoption;
pub(super) use self::commands::put;
pub use self::commands::{Change, Command, is_suitable};
pub use self::common::{common_group, cut_rooms, full_groups, full_rooms, users_of};
pub use self::directory::{DirectoryGroup, is_prepared, is_synced};
pub use self::everyone::{eligible_users, everyone};
pub(super) use self::identity::identify;
pub use self::identity::{Identity, by_id, identity, is_abandoned};
pub use self::open_rooms::{is_open_with_members, open_rooms};
pub use self::seats::unserved;
use self::state::{State, key};
pub use self::welcome::Welcome;
use super::muc::{self, RoomEvent};
use super::shared_roster;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Module};
use crate::router::{ConfigureError, Digest, Effects, Level, Router};

/// The most groups that administrators have created or changed.
pub const MAX_GROUPS: usize = 10_000;
/// The most rooms of a group, and of an invitation.
pub const MAX_ROOMS: usize = 16;
/// After this much [work](Effects::add_work), the next tick continues.
const TICK_WORK: usize = 10_000;
/// The work of one entry of the backlog, without the stanzas that others get.
const ENTRY_WORK: usize = 40;

#[derive(Clone, Copy)]
pub(crate) struct Groups(());

const THIS: Groups = Groups(());

/// The domain and the name of each group that has settings or members.
pub fn names(router: &Router) -> BTreeSet<(&str, &str)> {
    router
        .state(THIS)
        .defined
        .pairs()
        .chain(shared_roster::names(router))
        .collect()
}

/// The domain of each group that counts towards [`MAX_GROUPS`].
pub(crate) fn domains(router: &Router) -> impl Iterator<Item = &str> {
    router.state(THIS).defined.pairs().map(|(domain, _)| domain)
}

/// Whether a group has settings or members.
pub fn exists(router: &Router, domain: &str, name: &str) -> bool {
    router.state(THIS).defined.get(domain, name).is_some()
        || shared_roster::members_of(router, domain, name)
            .next()
            .is_some()
}

/// Whether a manifest lists a group. It does so by name, so such a group is never renamed.
pub fn is_listed(router: &Router, domain: &str, name: &str) -> bool {
    router.state(THIS).listed.get(domain, name).is_some()
}

/// The JIDs of the rooms of a group, sorted.
pub fn rooms_of(router: &Router, domain: &str, name: &str) -> Vec<Jid> {
    let rooms = router.state(THIS).defined.get(domain, name);
    rooms.into_iter().flat_map(|it| &it.0).cloned().collect()
}

/// The domain and the name of each group that has the room with this JID.
pub fn of_room<'a>(router: &'a Router, room: &str) -> Vec<(&'a str, &'a str)> {
    let groups = router.state(THIS).links.of(room);
    groups
        .filter_map(|(group, ())| group.split_once('/'))
        .collect()
}

/// Whether all changes have reached the users.
pub fn is_settled(router: &Router) -> bool {
    router.state(THIS).backlog.is_empty()
}

impl Module for Groups {
    const SINCE: Level = Level::GROUP_ROOMS;

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::UserCreated(user)
            | Event::AccountChanged(user)
            | Event::PasswordChanged(user)
            | Event::PasswordAssigned(user) => everyone::settle(cx, user),
            Event::GroupsChanged(user, groups) => follow_groups(cx, user, groups),
            Event::GroupEmptied(domain, name) => identity::forget_if_gone(cx, domain, name),
            Event::Bound(session) => seats::retry(cx, session),
            Event::ReachChanged(user) => {
                if let Some(session) = cx.sessions_of(user).pop() {
                    seats::retry(cx, session);
                }
            }
            Event::Affiliated(room, address) => follow_affiliation(cx, room, address),
            Event::RoomAdministered {
                room,
                newcomers,
                sets_bookmark,
            } => {
                if muc::find_room(cx, room).is_some_and(|it| it.bookmark().is_none()) {
                    for user in newcomers.iter().filter_map(Jid::entity) {
                        seats::add_personal(cx, room, user);
                    }
                }
                if sets_bookmark || cx.level() < Level::CONCERNED_SEATS {
                    note_room(cx, room);
                }
                if is_concerned(cx, room) {
                    advance(cx);
                }
            }
            Event::Room(room, RoomEvent::Configured { old, .. })
                if cx.level() < Level::CONCERNED_SEATS || seats::are_outdated(cx, room, old) =>
            {
                note_room(cx, room);
            }
            Event::ServiceListsChanging(room) => note_room(cx, room),
            // The next room of this name may be anybody's, and must not get the groups.
            Event::Room(room, RoomEvent::Ended) if is_concerned(cx, room) => {
                cx.change_state(THIS, |it| it.unlink(room));
            }
            Event::DomainChanged(domain) if !cx.is_local(domain) => {
                let level = cx.level();
                cx.change_state(THIS, |it| it.forget_domain(domain, level));
                identity::forget_domain(cx, domain);
                adoption::adopt(cx, domain, None);
            }
            Event::Tick => advance(cx),
            _ => {}
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        commands::execute(cx, command)?;
        advance(cx);
        Ok(())
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        cx.change_state(THIS, |it| it.move_user(user.as_str(), None));
        everyone::fill_free_places(cx, user.domain());
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        cx.change_state(THIS, |it| it.move_user(old.as_str(), Some(new.as_str())));
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        facts::holds(router, fact)
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Level::GROUP_SOURCES {
            adoption::mark_domains(cx);
        }
        common::level_raised(cx);
    }

    fn deadline(state: &State) -> Option<u64> {
        (!state.backlog.is_empty()).then_some(0)
    }

    fn digest_configuration(state: &State, digest: &mut Digest) {
        if state.settings_checksum() != 0 {
            digest.add(&state.settings_checksum());
        }
    }
}

/// The rooms of one user do not wait for the backlog, so access ends with the membership.
fn follow_groups(cx: &mut Effects<'_>, user: BareJid<'_>, groups: &[String]) {
    let defined = &cx.state(THIS).defined;
    if groups
        .iter()
        .all(|it| defined.get(user.domain(), it).is_none())
    {
        return;
    }
    cx.change_state(THIS, |it| it.revision += 1);

    let rooms = groups.iter().flat_map(|it| rooms_of(cx, user.domain(), it));
    let rooms: BTreeSet<Jid> = rooms.collect();
    settle_rooms(cx, user, &rooms);
}

fn settle_rooms(cx: &mut Effects<'_>, user: BareJid<'_>, rooms: &BTreeSet<Jid>) {
    for room in rooms.iter().filter_map(Jid::entity) {
        match cx.add_work(ENTRY_WORK) < 2 * TICK_WORK {
            true => seats::settle(cx, room, user),
            false => note_seat(cx, room, user.as_str()),
        }
    }
}

fn follow_affiliation(cx: &mut Effects<'_>, room: BareJid<'_>, address: &str) {
    if !address.contains('@') {
        // The ban of a domain covers its users.
        note_room(cx, room);
    } else if is_concerned(cx, room) {
        note_seat(cx, room, address);
    }
}

/// Whether anybody has, or should have, something for this room from this module.
fn is_concerned(router: &Router, room: BareJid<'_>) -> bool {
    let state = router.state(THIS);
    state.links.has(room.as_str())
        || state.holders.has(room.as_str())
        || muc::find_room(router, room).is_some_and(|it| it.bookmark() == Some(true))
}

/// Adds a room to the backlog if it [is concerned](is_concerned).
fn note_room(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if is_concerned(cx, room) {
        cx.change_state(THIS, |it| it.backlog.rooms.insert(room.to_string(), ()));
    }
}

fn note_seat(cx: &mut Effects<'_>, room: BareJid<'_>, user: &str) {
    if BareJid::of(user).is_some_and(|it| is_registered(cx, it)) {
        cx.change_state(THIS, |it| it.backlog.seats.insert(user, room.as_str(), ()));
    }
}

fn is_registered(router: &Router, user: BareJid<'_>) -> bool {
    router.account(user).is_some_and(|it| !it.is_temporary())
}

/// Works off a part of the backlog.
fn advance(cx: &mut Effects<'_>) {
    let limit = cx.add_work(0) + TICK_WORK;
    while !is_settled(cx) && cx.add_work(ENTRY_WORK) < limit {
        if let Some((user, room)) = cx.change_state(THIS, |it| it.backlog.seats.pop()) {
            if let Some((room, user)) = BareJid::of(&room).zip(BareJid::of(&user)) {
                seats::settle(cx, room, user);
            }
        } else if let Some(user) = cx.change_state(THIS, |it| it.backlog.pop_user()) {
            if let Some(user) = BareJid::of(&user) {
                everyone::settle(cx, user);
            }
        } else if let Some(room) = cx.change_state(THIS, |it| it.backlog.pop_room())
            && let Some(room) = BareJid::of(&room)
        {
            note_seats_of(cx, room);
        } else {
            rename::push_next(cx);
        }
    }
}

/// Adds all users to the backlog who have, or should have, something for a room.
fn note_seats_of(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let holders = cx.state(THIS).holders.of(room.as_str());
    let mut users: BTreeSet<String> = holders.map(|(user, ())| user.to_owned()).collect();
    for (domain, name) in of_room(cx, room.as_str()) {
        users.extend(users_of(cx, domain, name));
    }
    if let Some(found) = muc::find_room(cx, room) {
        users.extend(found.affiliations.keys().cloned());
    }

    cx.add_work(users.len());
    for user in users {
        note_seat(cx, room, &user);
    }
}

/// Whether one of a user's groups has a room.
fn is_in_group_of(router: &Router, room: BareJid<'_>, user: BareJid<'_>) -> bool {
    let links = &router.state(THIS).links;
    shared_roster::groups_of(router, user.as_str())
        .map(String::as_str)
        .chain(common_group(router, user))
        .any(|it| links.get(room.as_str(), &key(user.domain(), it)).is_some())
}
