//! A *seat* is what one user was given for one room.
//!
//! A user has a bookmark while in a group of the room, or while a member of a room that gives
//! bookmarks. It is added once: the user may change or delete it. A bookmark that the user had
//! before is never touched.
//!
//! Bounds: besides the seats of groups, a user has [`MAX_RECENT_SEATS`] seats, and
//! [`MAX_WITHDRAWN_SEATS`] former seats, each with a bookmark of [`MAX_WITHDRAWN_BYTES`].

use serde::{Deserialize, Serialize};

use super::{THIS, is_in_group_of, is_registered, note_seat};
use crate::jid::{BareJid, Jid};
use crate::module::Fact;
use crate::modules::muc::{self, Affiliation, Room, RoomSettings};
use crate::modules::pep::provisioning::{bookmark, new_bookmark, put_bookmark, remove_bookmark};
use crate::modules::{blocking, reach};
use crate::router::{ChecksumHasher, ChecksumInput, Effects, Level, Router, SessionId, checksum};

/// Clients join these rooms automatically, and must still be able to join some others.
const MAX_RECENT_SEATS: usize = muc::MAX_ROOMS_PER_ADDRESS - 10;
/// The most bookmarks that one new seat removes. Earlier levels have given up to 2000.
const MAX_REMOVED_AT_ONCE: usize = 4;
const MAX_WITHDRAWN_SEATS: usize = 32;
const MAX_WITHDRAWN_BYTES: usize = 1024;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Seat {
    /// When the room was created, which tells it from a later one of the same name.
    room_created: u64,
    /// Whether an administrator has added or invited just this user.
    is_personal: bool,
    /// Whether there was no space for the membership or the bookmark.
    lacks_space: bool,
    bookmark: Bookmark,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Bookmark {
    #[default]
    NotGiven,
    /// The user already had one.
    Own,
    /// The bookmark was given, and has this checksum unless the user has changed it.
    Given(u64),
    /// The bookmark was removed. One that the user had changed is kept, in case that was a mistake.
    Withdrawn(Option<String>),
}

impl ChecksumInput for Seat {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

/// Whether a user lacks the membership or the bookmark of a room, because a limit was reached.
pub fn unserved(router: &Router, room: &str, user: &str) -> bool {
    router
        .state(THIS)
        .seats
        .get(user, room)
        .is_some_and(|it| it.lacks_space)
}

/// Tries again what has lacked space or was blocked, when a user logs in.
pub(super) fn retry(cx: &mut Effects<'_>, session: SessionId) {
    let seats = &cx.state(THIS).seats;
    let Some(client) = cx.jid_of(session).filter(|it| seats.has(it.bare_str())) else {
        return;
    };

    let lacking = seats
        .of(client.bare_str())
        .filter(|(_, it)| it.lacks_space || it.bookmark == Bookmark::NotGiven);
    let rooms: Vec<Jid> = lacking
        .filter_map(|(room, _)| Some(BareJid::of(room)?.to_jid()))
        .collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        note_seat(cx, room, client.bare_str());
    }
}

/// Whether anybody may read in a room, but only members may write. Groups and invitations give no
/// membership there.
pub(super) fn is_for_announcements(room: &Room) -> bool {
    room.settings.moderated && !room.settings.members_only
}

/// Whether the seats of a room depend on a setting that differs from these `old` ones.
pub(super) fn are_outdated(router: &Router, room: BareJid<'_>, old: &RoomSettings) -> bool {
    let basis = |it: &RoomSettings| (it.members_only, it.moderated, new_bookmark(it));
    muc::find_room(router, room).is_none_or(|it| basis(&it.settings) != basis(old))
}

/// Gives a user a bookmark for as long as the user is a member.
pub(super) fn add_personal(cx: &mut Effects<'_>, room: BareJid<'_>, user: BareJid<'_>) {
    cx.as_tenant(user.domain(), None, |cx| update(cx, room, user, true));
}

/// Brings the membership and the bookmark of a user in line with the settings.
pub(super) fn settle(cx: &mut Effects<'_>, room: BareJid<'_>, user: BareJid<'_>) {
    cx.as_tenant(user.domain(), None, |cx| update(cx, room, user, false));
}

/// Applications cause this too, often in a later command. So callers charge the domain.
fn update(cx: &mut Effects<'_>, room: BareJid<'_>, user: BareJid<'_>, is_personal: bool) {
    if !is_registered(cx, user) {
        return;
    }

    let is_in_group = is_in_group_of(cx, room, user) && !muc::is_shut_to(cx, room, user);
    let is_granted =
        is_in_group && muc::find_room(cx, room).is_some_and(|it| !is_for_announcements(it));
    muc::set_group_member(cx, room, user, is_granted);

    let created = muc::find_room(cx, room).map(|it| it.created);
    let mut old = cx
        .state(THIS)
        .seats
        .get(user.as_str(), room.as_str())
        .cloned();
    if let Some(of_ended_room) = old.take_if(|it| Some(it.room_created) != created) {
        withdraw(cx, room, user, of_ended_room.bookmark);
    }

    let new = created.and_then(|room_created| {
        let old = old.unwrap_or_default();
        let seat = Seat {
            room_created,
            is_personal: is_personal || old.is_personal,
            lacks_space: is_granted
                && muc::affiliation_of(cx, room, user.as_str()) < Affiliation::Member,
            bookmark: old.bookmark,
        };
        follow(cx, room, user, seat, is_in_group)
    });
    cx.change_state(THIS, |it| {
        it.set_seat(user.as_str(), room.as_str(), new);
        it.backlog.seats.remove(user.as_str(), room.as_str());
    });
}

/// Gives or withdraws the bookmark of an existing room. Returns what must be remembered.
fn follow(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    user: BareJid<'_>,
    mut seat: Seat,
    is_in_group: bool,
) -> Option<Seat> {
    let room = muc::find_room(cx, name)?;
    let is_due = match muc::affiliation_of(cx, name, user.as_str()) >= Affiliation::Member {
        true => is_in_group || seat.is_personal || room.bookmark() == Some(true),
        false => {
            is_in_group && !room.settings.members_only
                || seat.is_personal && is_for_announcements(room)
        }
    };
    if is_due && !muc::is_shut_to(cx, name, user) {
        let fresh = new_bookmark(&room.settings);
        let is_new = matches!(seat.bookmark, Bookmark::NotGiven | Bookmark::Withdrawn(_));
        if is_new && !is_in_group && cx.level() >= Level::RECENT_BOOKMARKS {
            make_space(cx, name, user);
        }
        if blocking::has_blocked(cx, user.as_str(), name.as_str())
            || reach::separates(cx, user.as_str(), name.as_str())
        {
            return Some(seat);
        }

        match give(cx, name, user, &seat.bookmark, &fresh) {
            Some(given) => seat.bookmark = given,
            None => seat.lacks_space = true,
        }
        return Some(seat);
    }

    let changed = withdraw(cx, name, user, seat.bookmark);
    let others = cx.state(THIS).seats.of(user.as_str());
    let others = others.filter(|(room, it)| {
        *room != name.as_str() && matches!(it.bookmark, Bookmark::Withdrawn(_))
    });
    let is_kept = (seat.is_personal || changed.is_some()) && others.count() < MAX_WITHDRAWN_SEATS;

    seat.bookmark = if is_kept {
        Bookmark::Withdrawn(changed)
    } else {
        Bookmark::NotGiven
    };
    (is_kept || seat.lacks_space).then_some(seat)
}

/// Forgets the seats that a `new` one pushes beyond [`MAX_RECENT_SEATS`]: first those without a
/// bookmark from the server, then those of the least recently active rooms. Memberships stay, and
/// so do bookmarks that the user has changed.
fn make_space(cx: &mut Effects<'_>, new: BareJid<'_>, user: BareJid<'_>) {
    let seats = &cx.state(THIS).seats;
    if seats.of(user.as_str()).nth(MAX_RECENT_SEATS - 1).is_none() {
        return;
    }

    let mut others = Vec::new();
    for (room, seat) in seats.of(user.as_str()) {
        let given = match seat.bookmark {
            Bookmark::Given(given) => Some(given),
            Bookmark::NotGiven | Bookmark::Own => None,
            Bookmark::Withdrawn(_) => continue,
        };
        if let Some(room) = BareJid::of(room)
            && room != new
            && !is_in_group_of(cx, room, user)
            // The backlog has yet to end the membership from a former group.
            && !muc::find_room(cx, room).is_some_and(|it| it.is_group_member(user.as_str()))
        {
            let activity = given.and_then(|_| cx.room_activity(room));
            others.push((activity, room.to_string(), given));
        }
    }
    cx.add_work(others.len());
    others.sort_unstable();
    others.truncate((others.len() + 1).saturating_sub(MAX_RECENT_SEATS));

    let mut removed = 0;
    for (_, room, given) in others {
        if given.is_some() && bookmark(cx, user, &room).map(|it| checksum(&it)) == given {
            remove_bookmark(cx, user, &room);
            removed += 1;
        }
        cx.change_state(THIS, |it| {
            it.set_seat(user.as_str(), &room, None);
            it.backlog.seats.remove(user.as_str(), &room);
        });

        if removed == MAX_REMOVED_AT_ONCE {
            break;
        }
    }
}

/// Returns `None` if there is no space.
fn give(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    user: BareJid<'_>,
    state: &Bookmark,
    fresh: &str,
) -> Option<Bookmark> {
    let present = bookmark(cx, user, room.as_str());
    let payload = match (state, present) {
        // The room has a new title or password.
        (Bookmark::Given(given), Some(present))
            if *given == checksum(&present) && present != fresh =>
        {
            fresh
        }
        (Bookmark::Given(_) | Bookmark::Own, _) => return Some(state.clone()),
        // The cluster that has exported the user had given it.
        (_, Some(present))
            if present == fresh
                && cx.level() >= Level::GROUP_SOURCES
                && cx.holds(Fact::Untouched(user)) =>
        {
            fresh
        }
        (_, Some(_)) => return Some(Bookmark::Own),
        (Bookmark::Withdrawn(Some(changed)), None) => changed.as_str(),
        (Bookmark::Withdrawn(None) | Bookmark::NotGiven, None) => fresh,
    };

    put_bookmark(cx, user, room.as_str(), payload)?;
    Some(Bookmark::Given(checksum(fresh)))
}

/// Removes a bookmark that was given. Returns it if the user had changed it.
fn withdraw(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    user: BareJid<'_>,
    state: Bookmark,
) -> Option<String> {
    match state {
        Bookmark::NotGiven | Bookmark::Own => None,
        Bookmark::Withdrawn(changed) => changed,
        Bookmark::Given(given) => {
            let present = bookmark(cx, user, room.as_str())?;
            remove_bookmark(cx, user, room.as_str());
            (checksum(&present) != given && present.len() <= MAX_WITHDRAWN_BYTES).then_some(present)
        }
    }
}
