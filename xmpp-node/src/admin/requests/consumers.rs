//! Requests that show who uses the shared resources, and list or destroy the rooms of one creator.
//! Any member fulfils them.

use futures::future::join_all;
use xmpp_base::system;
use xmpp_core::router::{Command, ConfigureError, GUESTS, Level, Router};
use xmpp_node_api::admin::{AdminError, Consumer, TopConsumers, Unit};
use xmpp_replication::meter::Meter;

use super::deletion::not_found;
use super::rooms::normalised;
use super::state::ProposalError::Refused;
use super::state::Writer;

const DEFAULT_LIMIT: u32 = 5;
/// The name of all anonymous users in the API. Unlike [`GUESTS`], it needs no quotes in a shell.
const SHOWN_GUESTS: &str = "guests";
/// The rooms that are destroyed concurrently. Each has a command of its own, so that no command
/// takes long.
const MAX_ROOMS_AT_ONCE: usize = 16;

pub(super) fn top_consumers(
    router: &Router,
    meter: &Meter,
    limit: Option<u32>,
) -> Vec<TopConsumers> {
    let limit = limit.unwrap_or(DEFAULT_LIMIT) as usize;
    let cpu = meter.top(limit).into_iter();
    let cpu = cpu.map(|(name, time)| (name, u64::try_from(time.as_micros()).unwrap_or(u64::MAX)));
    let budgets = router.top_users(limit, system::now().unix_ms());
    let consumer = |(name, used): (String, u64)| Consumer {
        name: if name == GUESTS {
            SHOWN_GUESTS.to_owned()
        } else {
            name
        },
        used,
    };
    let shown = |(resource, users): (&str, Vec<_>)| TopConsumers {
        resource: resource.to_owned(),
        unit: match resource {
            "cpu" => Unit::Microseconds,
            "rooms" | "users" | "groups" | "invitations" => Unit::Count,
            _ => Unit::Bytes,
        },
        consumers: users.into_iter().map(consumer).collect(),
    };
    [("cpu", cpu.collect())]
        .into_iter()
        .chain(budgets)
        .map(shown)
        .collect()
}

/// The addresses of the rooms of a creator, who may have been removed. It is an error if there
/// are none.
pub(super) fn created_rooms(router: &Router, creator: &str) -> Result<Vec<String>, AdminError> {
    let rooms = router.rooms_created_by(&stored_name(creator)?);
    non_empty(creator, rooms.iter().map(ToString::to_string).collect())
}

fn stored_name(creator: &str) -> Result<String, AdminError> {
    Ok(match creator {
        SHOWN_GUESTS => GUESTS.to_owned(),
        address => normalised("creator", address)?.to_string(),
    })
}

pub(super) async fn destroy_created_rooms(
    state: &Writer,
    creator: &str,
) -> Result<Vec<String>, AdminError> {
    let mut destroyed = Vec::new();
    let created = created_rooms(&state.router(), creator)?;
    // Lower levels do not record creators, and only guess them from the owners.
    state.require_level(Level::ROOM_CREATORS)?;
    let name = stored_name(creator)?;
    for batch in created.chunks(MAX_ROOMS_AT_ONCE) {
        // A room may have ended since, and somebody else may have taken its name.
        let is_theirs = |room: &&String| state.router().room_creator(room) == Some(name.as_str());
        let rooms: Vec<&String> = batch.iter().filter(is_theirs).collect();
        let commands: Vec<_> = rooms
            .iter()
            .map(|room| Command::DestroyRoom { room })
            .collect();
        let results = join_all(commands.iter().map(|it| state.propose(it))).await;
        for (room, result) in rooms.into_iter().zip(results) {
            match result {
                Ok(()) => destroyed.push(room.clone()),
                Err(Refused(ConfigureError::Unknown)) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    non_empty(creator, destroyed)
}

fn non_empty(creator: &str, rooms: Vec<String>) -> Result<Vec<String>, AdminError> {
    match rooms.is_empty() {
        false => Ok(rooms),
        true => Err(not_found(
            format!("creator: no room was created by {creator}"),
            "specify the complete address; `xmpp abuse top` shows who created the most rooms",
        )),
    }
}
