//! The archives of cleared rooms, below level 11, until the leader erases them. Nobody reads them.

use serde::{Deserialize, Serialize};

use super::{THIS, numbered, of_room};
use crate::jid::{BareJid, Jid};
use crate::modules::store::{self, Change, Collection, RowId};
use crate::router::{ChecksumHasher, ChecksumInput, ConfigureError, Effects, Router};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) struct Detached {
    pub(in crate::modules) room: Jid,
    /// The last row that was searched.
    pub(in crate::modules) after: Option<RowId>,
}

impl ChecksumInput for Detached {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.after.map_or(0, |it| it.tag));
    }
}

/// Whether the messages of a collection count as erased, although a store still has them.
pub fn is_detached(router: &Router, collection: Collection) -> bool {
    router.state(THIS).detached.contains_key(&collection.number)
}

pub(in crate::modules) fn detached(
    router: &Router,
) -> impl Iterator<Item = (Collection, &Detached)> {
    let all = router.state(THIS).detached.iter();
    all.filter_map(|(number, it)| Some((numbered(*number)?, it)))
}

/// Takes its archive from a room. The next message begins a new one.
pub(in crate::modules) fn detach_room(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if let Some(collection) = of_room(cx, room) {
        cx.change_state(THIS, |it| it.rooms.remove(room.as_str()));
        let (room, after) = (room.to_jid(), None);
        set(cx, collection.number, Some(Detached { room, after }));
    }
}

/// Moves the position of the search, or erases the archive if there is no `next` one. Returns the
/// room.
pub(in crate::modules) fn advance_detached(
    cx: &mut Effects<'_>,
    number: u64,
    after: Option<RowId>,
    next: Option<RowId>,
) -> Result<Jid, ConfigureError> {
    let found = detached(cx).find(|(of, it)| of.number == number && it.after == after);
    let (collection, found) = found.ok_or(ConfigureError::Changed)?;
    let room = found.room.clone();

    let rest = next.map(|_| Detached {
        room: room.clone(),
        after: next,
    });
    set(cx, number, rest);
    if next.is_none() {
        store::append(cx, Change::EraseAll(collection));
    }
    Ok(room)
}

fn set(cx: &mut Effects<'_>, number: u64, detached: Option<Detached>) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        let all = it.detached.get_mut(level)?;
        match detached {
            Some(detached) => all.insert(number, detached),
            None => all.remove(&number),
        }
    });
}
