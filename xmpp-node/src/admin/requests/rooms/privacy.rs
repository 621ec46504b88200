//! Makes a room private that is meant for certain people, unless a request says otherwise.

use xmpp_core::jid::Jid;
use xmpp_core::modules::muc;
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{AdminError, AffiliationName, Affiliations, RoomSettings};

use super::changes::put_room;
use crate::admin::requests::state::Writer;

/// Whether a room becomes private with its first member or group.
pub(crate) fn is_undecided(router: &Router, room: &str) -> bool {
    router.room(room).is_some_and(muc::Room::is_undecided)
}

/// Whether everybody can read a room.
pub(crate) fn is_open(router: &Router, room: &str) -> bool {
    let settings = router.room(room).map(|it| &it.settings);
    settings.is_some_and(|it| !it.members_only && it.password.is_empty())
}

/// Whether the room with this name is one of Jitsi's, or would be.
pub(super) fn is_conference(router: &Router, room: &str) -> bool {
    let jid = router.room_jid(room);
    jid.is_some_and(|it| router.is_conference_service(it.domain()))
}

/// Records that a room is open on purpose.
pub(super) async fn keep_open(state: &Writer, room: &str) -> Result<(), AdminError> {
    if state.router().level() < Level::ROOM_OPENNESS {
        return Ok(());
    }
    let command = muc::Command::KeepOpen(room.to_owned()).into();
    Ok(state.propose(&command).await?)
}

/// Makes those of the rooms of a group or an invitation private that are undecided.
pub(crate) async fn close_for_members(state: &Writer, rooms: &[Jid]) -> Result<(), AdminError> {
    let mut settings = RoomSettings::default();
    default_to_private(&mut settings);

    for room in rooms
        .iter()
        .filter(|it| is_undecided(&state.router(), it.as_str()))
    {
        put_room(
            state,
            room.as_str(),
            false,
            &settings,
            &Affiliations::new(),
            None,
        )
        .await?;
    }
    Ok(())
}

/// Whether a request names members, and does not say who may enter. The members of a
/// moderated room are those who may speak to the others.
pub(super) fn is_for_members(settings: &RoomSettings, affiliations: &Affiliations) -> bool {
    settings.members_only.is_none()
        && settings.moderated != Some(true)
        && affiliations
            .values()
            .any(|it| *it == AffiliationName::Member)
}

/// Whether a request says that everybody may enter, or lists a room without closing it.
pub(super) fn is_for_everybody(settings: &RoomSettings) -> bool {
    match settings.members_only {
        Some(is_closed) => !is_closed,
        None => settings.public == Some(true),
    }
}

/// Makes a room private as far as the request leaves that open, whatever its service's defaults.
pub(super) fn default_to_private(settings: &mut RoomSettings) {
    settings.public.get_or_insert(false);

    // An open room must not show the addresses of its occupants to everybody.
    if *settings.members_only.get_or_insert(true) {
        settings.non_anonymous.get_or_insert(true);
        settings.allow_invites.get_or_insert(false);
    }
}
