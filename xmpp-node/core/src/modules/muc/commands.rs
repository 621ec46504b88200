//! An administrator creates, changes or destroys a room, without a client.

use serde::{Deserialize, Serialize};

use super::admin::change_affiliation;
use super::join::put_new_room;
use super::owner::{configure_room, destroy_room, end_rooms};
use super::{
    AFFILIATION_BYTES, AFFILIATIONS, Affiliation, Muc, ROOMS, Room, RoomService, RoomSettings,
    THIS, find_room,
};
use crate::jid::Jid;
use crate::router::{ConfigureError, Effects, Level, ModuleCommand};
use crate::xml::element;

/// What an administrator wants of a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomChange {
    /// The settings that the room must have at present; `None` if the room must be new.
    pub expected: Option<RoomSettings>,
    /// Its settings from now on.
    pub settings: RoomSettings,
    /// Normalised bare addresses, and their affiliations from now on. Others keep theirs.
    pub affiliations: Vec<(String, Affiliation)>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Creates or changes a room.
    Put {
        /// The localpart of the room's JID.
        room: String,
        /// What the room gets.
        change: RoomChange,
    },
}

impl From<Command> for crate::router::Command<'static> {
    fn from(command: Command) -> Self {
        ModuleCommand::wrap::<Muc>(&command)
    }
}

/// Says where the rooms are from now on. All rooms end if that changes.
pub(crate) fn serve(
    cx: &mut Effects<'_>,
    mut service: Option<RoomService>,
) -> Result<(), ConfigureError> {
    if cx.level() < Level::ROOMS {
        return Err(ConfigureError::LevelTooLow);
    }
    let domain = service.as_ref().map(|service| service.domain.as_str());
    if domain.is_some_and(|domain| domain == cx.domain() || cx.bridge(domain).is_some()) {
        return Err(ConfigureError::Exists);
    }
    if cx.state(THIS).domain() != domain {
        end_rooms(cx);
    } else if let Some((new, old)) = service.as_mut().zip(cx.state(THIS).service.as_ref()) {
        // Occupant ids stay the same as long as the domain does.
        new.salt = old.salt;
    }
    cx.change_state(THIS, |rooms| rooms.service = service);
    Ok(())
}

/// Makes the whole change, or nothing. Occupants are told as if an owner had made it.
pub(super) fn put_room(
    cx: &mut Effects<'_>,
    localpart: &str,
    change: &RoomChange,
) -> Result<(), ConfigureError> {
    let jid = cx.state(THIS).jid_named(localpart);
    let name = jid
        .as_ref()
        .and_then(Jid::entity)
        .ok_or(ConfigureError::Unknown)?;
    let mut after = match (find_room(cx, name), &change.expected) {
        (None, None) if cx.state(THIS).len() >= ROOMS => return Err(ConfigureError::Full),
        (None, None) => Room::default(),
        (None, Some(_)) => return Err(ConfigureError::Unknown),
        (Some(_), None) => return Err(ConfigureError::Exists),
        (Some(room), Some(expected)) if room.settings == *expected => Room {
            settings: expected.clone(),
            affiliations: room.affiliations.clone(),
            ..Room::default()
        },
        (Some(_), Some(_)) => return Err(ConfigureError::Changed),
    };
    let before = change.expected.as_ref().map_or(0, |_| after.bytes());
    let old = std::mem::replace(&mut after.settings, change.settings.clone());
    for (address, new) in &change.affiliations {
        after.affiliate(address, *new);
    }
    let too_many =
        after.affiliations.len() > AFFILIATIONS || after.affiliations.bytes() > AFFILIATION_BYTES;
    if after.bytes() > before && (too_many || cx.budget(THIS).is_full()) {
        return Err(ConfigureError::Full);
    }
    if change.expected.is_none() {
        put_new_room(cx, name);
    }
    // New members must not be removed when the room becomes members-only.
    for (address, new) in &change.affiliations {
        if cx.state(THIS).affiliation(name, address) != *new && !cx.state(THIS).owns_all(address) {
            change_affiliation(cx, name, address, *new, ("", ""));
        }
    }
    configure_room(cx, name, &old, change.settings.clone());
    Ok(())
}

/// Destroys a room.
pub(crate) fn destroy(cx: &mut Effects<'_>, localpart: &str) -> Result<(), ConfigureError> {
    let jid = cx.state(THIS).jid_named(localpart);
    let room = jid
        .as_ref()
        .and_then(Jid::entity)
        .filter(|it| find_room(cx, *it).is_some());
    destroy_room(
        cx,
        room.ok_or(ConfigureError::Unknown)?,
        element("destroy").empty(),
    );
    Ok(())
}
