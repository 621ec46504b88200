//! Indices that let the status, the metrics and service discovery avoid visiting all rooms. They
//! follow from the rooms, so a snapshot does not contain them.

use std::collections::BTreeMap;

use super::Room;
use crate::jid::BareJid;
use crate::jid_map::JidMap;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Overview {
    /// The public rooms, each with [`Room::locked`].
    public: JidMap<bool>,
    /// See [`Room::is_open_with_members`].
    open_with_members: JidMap<()>,
    /// The number of rooms by the number of their occupants.
    sizes: BTreeMap<usize, usize>,
}

/// What the overview knows of one room.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Summary {
    is_public: bool,
    is_locked: bool,
    is_open_with_members: bool,
    occupants: usize,
}

impl Summary {
    pub(super) fn of(room: &Room) -> Self {
        Self {
            is_public: room.settings.public,
            is_locked: room.locked,
            is_open_with_members: room.is_open_with_members(),
            occupants: room.occupants.len(),
        }
    }
}

impl Overview {
    /// Follows a change of a room. `None` stands for a room that does not exist.
    pub(super) fn update(&mut self, room: BareJid<'_>, old: Option<Summary>, new: Option<Summary>) {
        if old == new {
            return;
        }

        let [was_listed, is_listed] =
            [old, new].map(|it| it.filter(|it| it.is_public).map(|it| it.is_locked));
        if was_listed != is_listed {
            self.public.remove(room);
            if let Some(is_locked) = is_listed {
                self.public.insert(room, is_locked);
            }
        }

        match [old, new].map(|it| it.is_some_and(|it| it.is_open_with_members)) {
            [false, true] => self.open_with_members.insert(room, ()),
            [true, false] => _ = self.open_with_members.remove(room),
            _ => {}
        }

        if let Some(old) = old
            && let Some(count @ 2..) = self.sizes.remove(&old.occupants)
        {
            self.sizes.insert(old.occupants, count - 1);
        }
        if let Some(new) = new {
            *self.sizes.entry(new.occupants).or_default() += 1;
        }
    }

    /// The public rooms at a domain in order, each with [`Room::locked`].
    pub(super) fn public_at(
        &self,
        domain: &str,
    ) -> impl Iterator<Item = (BareJid<'_>, &bool)> + use<'_> {
        self.public.at(domain)
    }

    pub(super) fn open_with_members(&self) -> impl Iterator<Item = BareJid<'_>> {
        self.open_with_members.iter().map(|(room, ())| room)
    }

    /// The number of occupants of all rooms.
    pub(super) fn occupants(&self) -> usize {
        self.sizes.iter().map(|(size, rooms)| size * rooms).sum()
    }

    /// The number of occupants of the largest room.
    pub(super) fn largest(&self) -> usize {
        self.sizes.last_key_value().map_or(0, |(size, _)| *size)
    }
}
