//! Requests that shorten or clear the history of one room.

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::retention::{self, Command};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{AdminError, RoomErasure};
use xmpp_replication::consensus::ConsensusError;

use crate::node::Node;

pub(super) fn erased(router: &Router, room: BareJid<'_>) -> Option<RoomErasure> {
    let running = retention::is_erasing(router, room);
    let counts = retention::erased(router, room).or_else(|| running.then(Default::default))?;
    Some(RoomErasure {
        running,
        searched: counts.searched,
        deleted_files: counts.deleted_files,
        kept_files: counts.kept_files,
    })
}

impl Node {
    pub(in crate::admin::requests) async fn set_room_retention(
        &self,
        name: &str,
        days: Option<u32>,
    ) -> Result<(), AdminError> {
        let room = self.room_address(name)?;
        // The default needs no level.
        if days.is_none() && self.streams.applied.router().level() < Level::ROOM_RETENTION {
            return Ok(());
        }
        self.change_history(name, Command::SetRoom(room, days))
            .await
    }

    pub(in crate::admin::requests) async fn clear_room(
        &self,
        name: &str,
    ) -> Result<(), AdminError> {
        let room = self.room_address(name)?;
        self.change_history(name, Command::Clear(room)).await
    }

    fn room_address(&self, name: &str) -> Result<Jid, AdminError> {
        let known = self.known_room(name)?;
        let jid = self.streams.applied.router().room_jid(&known);
        jid.ok_or_else(|| self.unknown_room(name))
    }

    async fn change_history(&self, name: &str, command: Command) -> Result<(), AdminError> {
        let needed = Level::ROOM_RETENTION;
        let done = self.configure_at_level(&command.into(), needed).await;
        done.map_err(|error| match error {
            ConsensusError::Refused(ConfigureError::Unknown) => self.unknown_room(name),
            error => self.level_failure(error, needed),
        })
    }
}
