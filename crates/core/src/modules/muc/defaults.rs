//! What a room becomes if nobody has chosen: a room for certain people is private, and a private
//! room keeps its history.

use serde::{Deserialize, Serialize};

use super::owner::configure_room;
use super::{Affiliation, Room, RoomSettings, THIS, change_room, find_room, shares};
use crate::jid::{BareJid, Jid};
use crate::module::Fact;
use crate::router::{Effects, Level, Party, Router};

/// Whether somebody has chosen that a room which is not members-only admits everybody.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum OpenIntent {
    /// The room may be open on purpose, as may any room from before [`Level::ROOM_OPENNESS`].
    #[default]
    Unknown,
    /// An administrator has created it without saying. Nodes make it private with its first member
    /// or group.
    Undecided,
    /// The room's creator, an owner or an administrator has decided.
    Chosen,
}

impl Room {
    /// Whether the room is open, and would become private with its first member or group.
    pub fn is_undecided(&self) -> bool {
        *self.extras.open_intent == OpenIntent::Undecided && self.is_for_everybody()
    }

    /// Whether the room admits everybody, and nobody is known to want that.
    pub(in crate::modules) fn is_open_by_default(&self) -> bool {
        *self.extras.open_intent != OpenIntent::Chosen
            && self.settings.persistent
            && self.is_for_everybody()
    }

    /// Whether the room has members, but [is open by default](Self::is_open_by_default).
    pub(in crate::modules) fn is_open_with_members(&self) -> bool {
        let mut affiliations = self.affiliations.values();
        self.is_open_by_default() && affiliations.any(|it| *it == Affiliation::Member)
    }

    /// A moderated room has members for another purpose: they are its speakers.
    fn is_for_everybody(&self) -> bool {
        let settings = &self.settings;
        !settings.members_only && !settings.moderated && settings.password.is_empty()
    }
}

impl Router {
    /// Whether the rooms at this domain are Jitsi's.
    pub fn is_conference_service(&self, domain: &str) -> bool {
        self.holds(Fact::Conferences(domain))
    }
}

/// The rooms that [are open with members](Room::is_open_with_members).
pub(in crate::modules) fn open_with_members(router: &Router) -> impl Iterator<Item = BareJid<'_>> {
    router.state(THIS).overview.open_with_members()
}

pub(super) fn set_open_intent(cx: &mut Effects<'_>, room: BareJid<'_>, new: OpenIntent) {
    let level = cx.level();
    change_room(cx, room, |room| {
        if let Some(stored) = room.extras.open_intent.get_mut(level) {
            *stored = new;
        }
    });
}

/// An owner has submitted a form that leaves a room open. Apps repeat all fields, so that is no
/// certain choice, but enough to keep an administrator from closing the room by accident.
pub(super) fn note_form_of_owner(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if find_room(cx, room).is_some_and(Room::is_undecided) {
        set_open_intent(cx, room, OpenIntent::Unknown);
    }
}

/// An owner or admin has given a room a member. If that is undecided, it becomes private, as it
/// does for an administrator.
pub(super) fn close_for_member(cx: &mut Effects<'_>, name: BareJid<'_>, actor: &str) {
    let undecided = find_room(cx, name).filter(|it| it.is_undecided());
    let Some(room) = undecided.filter(|_| cx.level() >= Level::MEMBERS_FROM_APPS) else {
        return;
    };

    let old = room.settings.clone();
    let new = RoomSettings {
        members_only: true,
        public: false,
        shows_addresses: true,
        open_invitations: false,
        ..old.clone()
    };
    configure_room(cx, name, &old, new, actor);
}

/// Whether a room becomes persistent when it becomes members-only. Guests cannot have such rooms,
/// and programs count on their rooms to end.
pub(super) fn lasts_if_members_only(router: &Router, room: BareJid<'_>) -> bool {
    let is_of_person = match shares::creator(router, room) {
        Party::Guests => false,
        // A room service may name a user as its creator.
        Party::Service(name) => BareJid::of(name).is_some(),
        _ => true,
    };
    let service = router.state(THIS).service_at(room.domain());

    router.level() >= Level::LASTING_MEMBER_ROOMS
        && is_of_person
        && !router.is_conference_service(room.domain())
        && service.is_some_and(|it| !it.fixes("persistentroom"))
}

/// Makes a members-only room persistent, without telling its occupants.
pub(super) fn keep_if_members_only(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let is_due =
        find_room(cx, room).is_some_and(|it| it.settings.members_only && !it.settings.persistent);
    if is_due && lasts_if_members_only(cx, room) {
        change_room(cx, room, |room| room.settings.persistent = true);
    }
}

/// Applies [`keep_if_members_only`] to all rooms from before [`Level::LASTING_MEMBER_ROOMS`].
pub(super) fn keep_members_only_rooms(cx: &mut Effects<'_>) {
    let all = cx.state(THIS).iter();
    let temporary = all.filter(|(_, it)| !it.settings.persistent);
    let rooms: Vec<Jid> = temporary.map(|(jid, _)| jid.to_jid()).collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        keep_if_members_only(cx, room);
    }
}

/// Whether an administrator, an import or an application has created a room.
pub(in crate::modules) fn is_made_by_administrator(router: &Router, room: BareJid<'_>) -> bool {
    matches!(
        shares::creator(router, room),
        Party::Server | Party::Domain(_)
    )
}
