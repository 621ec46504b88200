//! What a room stores besides the types that released commands carry: its archive switch,
//! its other switches, the reasons of its bans, the members that await a review, and what
//! `granted` and `defaults` need.
//!
//! Bounds: the reasons of a room have [`MAX_ALL_REASONS_BYTES`]. A further ban takes effect without
//! one.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::counted::cost;
use super::defaults::OpenIntent;
use super::guards::MAX_REASON_BYTES;
use super::owner::announce_settings;
use super::{Affiliation, Counted, Role, Room, THIS, change_room, find_room, shares};
use crate::jid::BareJid;
use crate::router::{Added, Effects, Level};

/// A change of what [`RoomChange`](super::RoomChange) cannot carry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomExtras {
    /// Whether the room stores new messages. `None` keeps the setting.
    pub archived: Option<bool>,
    /// Reasons by the bare JIDs of outcasts. An empty one is removed, and other bans keep theirs.
    pub ban_reasons: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Extras {
    pub(super) unarchived: Added<{ Level::ROOM_ARCHIVE_SWITCH.0 }, bool>,
    /// The reasons of bans, by bare JID.
    ban_reasons: Added<{ Level::BAN_REASONS.0 }, Counted<String>>,
    /// The members who may have made themselves members: see `self_registered`.
    pub(super) unreviewed: Added<{ Level::REGISTRATION_FOR_MEMBERS.0 }, Counted<()>>,
    /// The members who are members only because of a group.
    pub(super) by_group: Added<{ Level::GROUP_ROOMS.0 }, Counted<()>>,
    /// See [`Room::bookmark`].
    pub(super) bookmark: Added<{ Level::GROUP_ROOMS.0 }, Option<bool>>,
    pub(super) read_only: Added<{ Level::READ_ONLY_ROOMS.0 }, bool>,
    pub(super) open_intent: Added<{ Level::ROOM_OPENNESS.0 }, OpenIntent>,
    /// One bit for each [`Switch`](super::Switch) that is on, except for `read_only`.
    pub(super) switches: Added<{ Level::ROOM_SWITCHES.0 }, u32>,
}

impl Extras {
    /// The marks of members are not counted, so that raising the level exceeds no budget.
    pub(super) fn bytes(&self) -> u64 {
        self.ban_reasons.bytes()
    }

    /// The checksum, which is 0 for the default.
    pub(super) fn checksum(&self) -> u64 {
        (u64::from(*self.unarchived) << 2)
            ^ (u64::from(*self.read_only) << 5)
            ^ ((*self.open_intent as u64) << 6)
            ^ (u64::from(*self.switches) << 8)
            ^ self.ban_reasons.checksum()
            ^ self.unreviewed.checksum()
            ^ self.by_group.checksum().rotate_left(1)
            ^ (*self.bookmark).map_or(0, |it| 8_u64 << u8::from(it))
    }

    /// Drops what was noted about the former affiliation of an address.
    pub(super) fn follow(&mut self, address: &str, new: Affiliation) {
        // Removing is right at any level, because the lists are empty below their own.
        if let Some(members) = self.unreviewed.get_mut(Level::NEWEST) {
            members.remove(address);
        }
        if let Some(members) = self.by_group.get_mut(Level::NEWEST) {
            members.remove(address);
        }
        if new != Affiliation::Outcast
            && let Some(reasons) = self.ban_reasons.get_mut(Level::NEWEST)
        {
            reasons.remove(address);
        }
    }
}

impl Room {
    /// Whether new messages enter its history and, if the cluster has archives, its archive.
    pub fn is_archived(&self) -> bool {
        !*self.extras.unarchived
    }

    /// The role with which somebody of this affiliation enters.
    pub(super) fn first_role(&self, affiliation: Affiliation) -> Role {
        match affiliation.first_role(self.settings.moderated) {
            Role::Participant if self.is_read_only() => Role::Visitor,
            role => role,
        }
    }

    /// The reasons of its bans, by bare JID.
    pub fn ban_reasons(&self) -> &BTreeMap<String, String> {
        &self.extras.ban_reasons
    }
}

/// Changes a room, if it exists, and tells its occupants of a new setting.
pub(in crate::modules) fn set_extras(cx: &mut Effects<'_>, room: BareJid<'_>, new: &RoomExtras) {
    for (address, reason) in &new.ban_reasons {
        set_ban_reason(cx, room, address, reason);
    }
    if new.archived.is_some_and(|it| set_archived(cx, room, it)) {
        announce_settings(cx, room, &[104]);
    }
}

/// Returns whether the setting has changed.
pub(super) fn set_archived(cx: &mut Effects<'_>, room: BareJid<'_>, is_archived: bool) -> bool {
    let level = cx.level();
    let was_archived = change_room(cx, room, |room| {
        let unarchived = room.extras.unarchived.get_mut(level)?;
        Some(!std::mem::replace(unarchived, !is_archived))
    });
    was_archived.flatten() == Some(!is_archived)
}

/// Replaces the reason of a ban, as far as there is space.
pub(super) fn set_ban_reason(cx: &mut Effects<'_>, room: BareJid<'_>, address: &str, reason: &str) {
    let level = cx.level();
    let root = cx.state(THIS).root(room).to_jid();
    let root = root.entity().unwrap_or(room);
    let affiliation = find_room(cx, root).and_then(|it| it.affiliations.get(address));
    if level < Level::BAN_REASONS || affiliation != Some(&Affiliation::Outcast) {
        return;
    }

    let reason = reason[..reason.floor_char_boundary(MAX_REASON_BYTES)].to_owned();
    let is_kept = !reason.is_empty() && shares::claim_kept(cx, root).is_ok();
    change_room(cx, root, |room| {
        if let Some(reasons) = room.extras.ban_reasons.get_mut(level) {
            reasons.remove(address);
            if is_kept && reasons.bytes() + cost(address, &reason) <= MAX_ALL_REASONS_BYTES {
                reasons.insert(address, reason);
            }
        }
    });
}

/// The ban list must fit into one answer.
const MAX_ALL_REASONS_BYTES: u64 = 64 << 10;
