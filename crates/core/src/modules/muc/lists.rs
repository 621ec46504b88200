//! The limits on the affiliations of a room.
//!
//! Bans and other affiliations are two lists, so neither can use up the space of the other. The
//! members from groups are in neither: the number of users and the budget bound them. Below
//! [`Level::COMMON_ROOMS`], all affiliations are in one list.
//!
//! Bounds: a list has [`MAX_AFFILIATIONS`] entries of [`MAX_AFFILIATION_BYTES`] together.

use super::counted::cost;
use super::{Affiliation, MAX_AFFILIATION_BYTES, MAX_AFFILIATIONS, Room, THIS, find_room, shares};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::router::{Effects, Level, Router};

/// The size of a list.
#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    pub(super) entries: usize,
    pub(super) bytes: u64,
}

impl Size {
    /// The size after one part of the list has been replaced with another.
    const fn replacing(self, old: Self, new: Self) -> Self {
        Self {
            entries: (self.entries + new.entries).saturating_sub(old.entries),
            bytes: (self.bytes + new.bytes).saturating_sub(old.bytes),
        }
    }

    fn is_exceeded(self) -> bool {
        self.entries > MAX_AFFILIATIONS || self.bytes > MAX_AFFILIATION_BYTES
    }
}

impl Router {
    /// Whether a room, which need not exist yet, would have too many affiliations with these.
    pub fn exceeds_affiliations(&self, name: &str, changes: &[(String, Affiliation)]) -> bool {
        let level = self.level();
        let empty = Room::default();
        let room = self.room(name).unwrap_or(&empty);

        let addresses = changes.iter().map(|(address, _)| address);
        let before = room.excerpt(addresses.filter(|it| room.is_limited(level, it)));
        let mut after = before.clone();
        for (address, new) in changes {
            after.affiliate(address, *new);
        }

        // One request of a client can overfill a list, which must not block other changes.
        LISTS.into_iter().any(|list| {
            let [before, after] = [&before, &after].map(|it| it.list_size(level, list));
            let is_checked = after.bytes > before.bytes || level < Level::COMMON_ROOMS;
            is_checked
                && room
                    .list_size(level, list)
                    .replacing(before, after)
                    .is_exceeded()
        })
    }
}

impl Room {
    /// A room with nothing but the affiliations of these addresses, on which their change can be
    /// measured.
    pub(super) fn excerpt<'a>(&self, addresses: impl Iterator<Item = &'a String>) -> Self {
        let entries = addresses.filter_map(|it| Some((it.clone(), *self.affiliations.get(it)?)));
        Self {
            affiliations: entries.collect(),
            ..Self::default()
        }
    }

    pub(super) fn has_too_many_affiliations(&self, level: Level) -> bool {
        LISTS
            .into_iter()
            .any(|it| self.list_size(level, it).is_exceeded())
    }

    /// The size of the list to which an affiliation belongs.
    pub(super) fn list_size(&self, level: Level, of: Affiliation) -> Size {
        let all = Size {
            entries: self.affiliations.len(),
            bytes: self.affiliations.bytes(),
        };
        if level < Level::COMMON_ROOMS {
            return all;
        }

        let mut bans = Size::default();
        for (address, ban) in self.affiliations.iter().filter(|(_, it)| is_ban(**it)) {
            bans.entries += 1;
            bans.bytes += cost(address, ban);
        }
        if is_ban(of) {
            return bans;
        }

        let by_group = &self.extras.by_group;
        Size {
            entries: all.entries.saturating_sub(bans.entries + by_group.len()),
            bytes: all.bytes.saturating_sub(bans.bytes + by_group.bytes()),
        }
    }

    /// The addresses with an affiliation, for one answer. It includes [`MAX_AFFILIATION_BYTES`] of
    /// the members from groups, because many apps ask at each join.
    pub(super) fn listed(&self, level: Level, wanted: Affiliation) -> Vec<&String> {
        let mut space = MAX_AFFILIATION_BYTES;
        let mut listed = Vec::new();
        for (address, _) in self.affiliations.iter().filter(|(_, it)| **it == wanted) {
            if self.is_limited(level, address) {
                listed.push(address);
            } else if space > 0 {
                space = space.saturating_sub(cost(address, &wanted));
                listed.push(address);
            }
        }
        listed
    }

    /// Whether [`Self::listed`] leaves members out.
    pub(in crate::modules) fn has_cut_list(&self, level: Level) -> bool {
        let by_group = &self.extras.by_group;
        let last = by_group.keys().next_back().map_or(0, |it| cost(it, &()));
        level >= Level::COMMON_ROOMS && by_group.bytes() - last >= MAX_AFFILIATION_BYTES
    }

    fn is_limited(&self, level: Level, address: &str) -> bool {
        level < Level::COMMON_ROOMS || !self.is_group_member(address)
    }
}

/// Whether a room can remember this affiliation of an address.
pub(super) fn check_space_for_affiliation(
    cx: &Effects<'_>,
    room: BareJid<'_>,
    address: &str,
    new: Affiliation,
) -> Result<(), StanzaCondition> {
    let level = cx.level();
    let root = cx.state(THIS).root(room);
    let Some(room) = find_room(cx, root).filter(|_| new != Affiliation::None) else {
        return Ok(());
    };

    let old = room.affiliations.get(address).copied();
    let enters_list = old.is_none_or(|old| {
        level >= Level::COMMON_ROOMS
            && old != new
            && (is_ban(old) != is_ban(new) || room.is_group_member(address))
    });
    if enters_list {
        let size = room.list_size(level, new);
        if size.entries >= MAX_AFFILIATIONS || size.bytes >= MAX_AFFILIATION_BYTES {
            return Err(
                cx.exceeds(match is_ban(new) && level >= Level::COMMON_ROOMS {
                    true => {
                        "The room has the maximum number or size of bans. Lift some, or ban domains"
                    }
                    false => "The room has the maximum number or size of affiliations",
                }),
            );
        }
    }

    match (old, new) {
        (Some(_), _) => Ok(()),
        (None, Affiliation::Outcast) => shares::claim_ban(cx, root),
        (None, _) => shares::claim_kept(cx, root),
    }
}

fn is_ban(affiliation: Affiliation) -> bool {
    affiliation == Affiliation::Outcast
}

/// One affiliation of each list.
const LISTS: [Affiliation; 2] = [Affiliation::Outcast, Affiliation::Member];
