//! An administrator creates, changes or destroys a room, without a client.

use serde::{Deserialize, Serialize};

use super::{AFFILIATION_BYTES, AFFILIATIONS, ROOMS};
use crate::router::{Affiliation, ConfigureError, Context, Level, Room, RoomSettings, Router};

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

impl Router {
    /// Makes the whole change, or nothing. Occupants are told as if an owner had made it.
    pub(in crate::router) fn put_room(
        &mut self,
        name: &str,
        change: &RoomChange,
        context: &mut Context<'_>,
    ) -> Result<(), ConfigureError> {
        if self.level < Level::INTEROP {
            return Err(ConfigureError::LevelTooLow);
        }
        let mut after = match (self.room(name), &change.expected) {
            _ if self.rooms.service.is_none() => return Err(ConfigureError::Unknown),
            (None, None) if self.rooms.map.len() >= ROOMS => return Err(ConfigureError::Full),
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
        let too_many = after.affiliations.len() > AFFILIATIONS
            || after.affiliations.bytes() > AFFILIATION_BYTES;
        if after.bytes() > before && (too_many || self.is_full()) {
            return Err(ConfigureError::Full);
        }
        if change.expected.is_none() {
            self.put_new_room(name, context);
        }
        // New members must not be removed when the room becomes members-only.
        for (address, new) in &change.affiliations {
            if self.affiliation(name, address) != *new && !self.rooms.owns_all(address) {
                self.change_affiliation(name, address, *new, ("", ""), context);
            }
        }
        self.configure_room(name, &old, change.settings.clone(), context);
        Ok(())
    }

    /// Destroys a room.
    pub(in crate::router) fn remove_room(
        &mut self,
        room: &str,
        context: &mut Context<'_>,
    ) -> Result<(), ConfigureError> {
        if !self.rooms.map.contains_key(room) {
            return Err(ConfigureError::Unknown);
        }
        self.destroy_room(room, "", context);
        Ok(())
    }
}
