//! Finds what has expired in rooms and queues, and the archives of cleared rooms. The leader runs
//! the queries. Has no side effects.
//!
//! Bound: a command has the rows of one page.

use super::{Command, Searched, THIS, first_of_room, first_queued};
use crate::jid::{BareJid, Jid};
use crate::modules::offline::{self, Backlog};
use crate::modules::retraction;
use crate::modules::store::{Collection, Page, Query, Row, RowId};
use crate::modules::{archive, clock, muc};
use crate::router::Router;

/// Changes when another sweep is due: each hour, and with the settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Round {
    hour: u64,
    settings: u64,
    archive_days: Option<u32>,
}

impl Round {
    /// The present one; `None` while nothing may be erased by age.
    pub fn of(router: &Router) -> Option<Self> {
        Some(Self {
            hour: clock::state(router).trusted()? / HOUR,
            settings: router.state(THIS).settings_checksum(),
            archive_days: archive::settings(router).days,
        })
    }
}

/// The place of a pass over the rooms that have a retention, and then over the users' queues.
/// Another pass visits the archives of cleared rooms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sweep {
    /// The pass is at this room.
    Room(Jid),
    /// The pass is at the queue of this user.
    Queue(Jid),
    /// The pass is at this detached archive.
    Cleared(Collection),
}

impl Sweep {
    /// The first place; `None` if nothing can expire.
    pub fn begin(router: &Router) -> Option<Self> {
        Self::room_after(router, "")
    }

    /// The first place of the other pass; `None` if no room is being cleared.
    pub fn begin_clearing(router: &Router) -> Option<Self> {
        Self::cleared_after(router, 0)
    }

    /// The following place; `None` at the end.
    pub fn next(&self, router: &Router) -> Option<Self> {
        match self {
            Self::Room(room) => Self::room_after(router, room.as_str()),
            Self::Queue(user) => Self::queue_after(router, user.as_str()),
            Self::Cleared(collection) => Self::cleared_after(router, collection.number),
        }
    }

    /// The query for the oldest rows of this place, if it has any in the store.
    pub fn query(&self, router: &Router) -> Option<Query> {
        match self {
            Self::Room(room) => {
                let room = room.entity()?;
                Some(Query {
                    times: 0..=first_of_room(router, room)?.checked_sub(1)?,
                    ..Query::of(archive::transfer::collection(router, room)?)
                })
            }
            Self::Queue(user) => Some(Query {
                limit: QUEUED_ROWS,
                ..router.user(user.as_str())?.offline_backlog().query()?
            }),
            Self::Cleared(_) => None,
        }
    }

    /// The command that erases what has expired in memory, and in a page that was read with this
    /// cursor. `None` if this place is done.
    pub fn command(&self, router: &Router, cursor: u64, page: &Page) -> Option<Command> {
        match self {
            Self::Room(jid) => {
                let room = jid.entity()?;
                let first = first_of_room(router, room)?;
                let rows: Vec<_> = page.rows.iter().map(|it| it.id).collect();
                let has_expired = !rows.is_empty()
                    || muc::has_history_before(router, room, first)
                    || retraction::has_queued_before(router, room, first);
                has_expired.then(|| Command::ExpireRoom(jid.clone(), rows))
            }
            Self::Queue(jid) => {
                let user = jid.entity()?;
                let first = first_queued(router)?;
                let is_old = |row: &&Row| {
                    Backlog::item(row).is_some_and(|it| offline::is_older(&it, user, first))
                };
                let heads: Vec<_> = page.rows.iter().filter(is_old).map(Backlog::head).collect();

                let mut queue = router.account(user)?.offline.items();
                let has_expired = !heads.is_empty()
                    || queue.any(|it| offline::is_older(it, user, first))
                    || retraction::has_queued_before(router, user, first);
                has_expired.then(|| Command::ExpireQueued(jid.clone(), cursor, heads))
            }
            Self::Cleared(collection) => Some(Command::AdvanceClearing(Searched {
                collection: collection.number,
                after: searched_up_to(router, *collection)?,
                ..Searched::default()
            })),
        }
    }

    fn room_after(router: &Router, after: &str) -> Option<Self> {
        let mut rooms = router.state(THIS).rooms.after(after);
        match rooms.find_map(|(room, _)| BareJid::of(room)) {
            Some(room) => Some(Self::Room(room.to_jid())),
            None => Self::queue_after(router, ""),
        }
    }

    fn queue_after(router: &Router, after: &str) -> Option<Self> {
        let first = first_queued(router)?;
        let (user, _) = router.users_after(after).find(|(user, it)| {
            it.has_offline_messages() || retraction::has_queued_before(router, *user, first)
        })?;
        Some(Self::Queue(user.to_jid()))
    }

    fn cleared_after(router: &Router, number: u64) -> Option<Self> {
        let all = archive::detached(router).map(|(of, _)| of);
        all.filter(|it| it.number > number).min().map(Self::Cleared)
    }
}

/// The last row that was searched, if the archive is still detached.
fn searched_up_to(router: &Router, collection: Collection) -> Option<Option<RowId>> {
    let mut all = archive::detached(router);
    all.find(|(of, _)| *of == collection)
        .map(|(_, it)| it.after)
}

const HOUR: u64 = 3_600_000;
/// The oldest messages of a queue come first. Most hours find none, so a short page is enough.
const QUEUED_ROWS: u32 = 64;
