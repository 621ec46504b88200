//! Requests that shorten or clear the history of one room.

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::retention::{self, Command};
use xmpp_core::modules::store::Content;
use xmpp_core::modules::{archive, erasure};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{AdminError, ErasureTarget, RoomErasure, Warning};

use super::{known_room, unknown_room};
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::Writer;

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

pub(crate) async fn set_room_retention(
    state: &Writer,
    name: &str,
    days: Option<u32>,
) -> Result<Vec<Warning>, AdminError> {
    let room = room_address(&state.router(), name)?;
    // The default needs no level.
    if days.is_some() || state.router().level() >= Level::ROOM_RETENTION {
        change_history(state, name, Command::SetRoom(room, days)).await?;
    }

    let shorter = cluster_days(&state.router()).filter(|it| days.is_none_or(|own| own > *it));
    let warning = |days| {
        let erased = ErasureTarget::Archive { days }.described();
        let text = format!("the cluster's retention still erases {erased}, also in this room");
        Warning { text, fix: None }
    };
    Ok(shorter.map(warning).into_iter().collect())
}

/// The days after which the messages of a room are erased or hidden.
pub(super) fn kept_days(router: &Router, room: BareJid<'_>) -> Option<u32> {
    let own = retention::room_days(router, room);
    own.into_iter().chain(cluster_days(router)).min()
}

fn cluster_days(router: &Router) -> Option<u32> {
    erasure::pending_retention(router, Content::Messages).or_else(|| archive::settings(router).days)
}

pub(crate) async fn clear_room(state: &Writer, name: &str) -> Result<(), AdminError> {
    let room = room_address(&state.router(), name)?;
    change_history(state, name, Command::Clear(room)).await
}

fn room_address(router: &Router, name: &str) -> Result<Jid, AdminError> {
    let known = known_room(router, name)?;
    let jid = router.room_jid(&known);
    jid.ok_or_else(|| unknown_room(router, name))
}

async fn change_history(state: &Writer, name: &str, command: Command) -> Result<(), AdminError> {
    let done = state.propose(&command.into()).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Unknown) => unknown_room(&state.router(), name),
        error => error.into(),
    })
}
