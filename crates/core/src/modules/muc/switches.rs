//! The switches that only single rooms have, and that are off by default.
//!
//! Commands, imports and merges carry them as a list, and the programs take their levels and names
//! from here. So a new switch needs no new command: see "Adding a switch to rooms" in
//! CONTRIBUTING.md.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::owner::announce_settings;
use super::rights::Review;
use super::{Room, change_room, find_room};
use crate::jid::BareJid;
use crate::router::{Effects, Level, Leveled, levels};

/// A switch of a room. Its position is stored, so new ones are added at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Switch {
    /// All but admins and owners enter as visitors. Owners cannot change that.
    ReadOnly,
    /// While the room is read-only, its visitors can react to messages (XEP-0444).
    ReadOnlyReactions,
}

levels!(Switch {
    ReadOnly => Level::READ_ONLY_ROOMS,
    ReadOnlyReactions => Level::READ_ONLY_REACTIONS,
});

/// What programs need to know of a [`Switch`].
#[derive(Debug, Clone, Copy)]
pub struct SwitchInfo {
    /// The switch's field in the admin API. With hyphens, it is also its option in the command
    /// line and its attribute in exports.
    pub name: &'static str,
    /// The switch's label in forms.
    pub label: &'static str,
    /// What the switch brings, as a plural, for messages such as "... require cluster level 9".
    pub feature: &'static str,
    /// Whether switching it on takes a right away. Otherwise it grants one.
    pub restricts: bool,
}

impl Switch {
    /// All switches.
    pub const ALL: [Self; 2] = [Self::ReadOnly, Self::ReadOnlyReactions];

    /// The switch's names and its effect on rights.
    pub const fn info(self) -> SwitchInfo {
        match self {
            Self::ReadOnly => SwitchInfo {
                name: "read_only",
                label: "Read-only (only owners and admins write)",
                feature: "read-only rooms",
                restricts: true,
            },
            Self::ReadOnlyReactions => SwitchInfo {
                name: "read_only_reactions",
                label: "Allow reactions while the room is read-only",
                feature: "reactions in read-only rooms",
                restricts: false,
            },
        }
    }

    const fn bit(self) -> u32 {
        1 << self as u32
    }
}

/// Whether each of some switches is on. The others keep their values.
pub type Switches = BTreeMap<Switch, bool>;

impl Leveled for Switches {
    fn level(&self) -> Level {
        self.keys()
            .map(Switch::level)
            .fold(Level::ROOM_SWITCHES, Ord::max)
    }
}

impl Room {
    /// Whether a switch is on.
    pub fn is_on(&self, switch: Switch) -> bool {
        match switch == Switch::ReadOnly {
            true => *self.extras.read_only,
            false => *self.extras.switches & switch.bit() != 0,
        }
    }

    /// Whether [`Switch::ReadOnly`] is on.
    pub fn is_read_only(&self) -> bool {
        self.is_on(Switch::ReadOnly)
    }

    /// Whether the room's visitors can react to messages.
    pub(super) fn admits_reactions(&self) -> bool {
        self.is_read_only() && self.is_on(Switch::ReadOnlyReactions)
    }
}

/// Changes a switch, if the room exists, and tells its occupants.
pub(in crate::modules) fn set_switch(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    switch: Switch,
    is_on: bool,
) {
    if find_room(cx, room).is_none_or(|it| it.is_on(switch) == is_on) {
        return;
    }

    let mut review = Review::begin(cx, room, |_| true);
    // The voice that moderators have given so far must not outlast the change.
    if switch == Switch::ReadOnly && is_on {
        review.overrule_moderators(cx);
    }

    let level = cx.level();
    change_room(cx, room, |room| match switch == Switch::ReadOnly {
        true => room.extras.read_only.get_mut(level).map(|it| *it = is_on),
        false => room
            .extras
            .switches
            .get_mut(level)
            .map(|it| *it ^= switch.bit()),
    });
    review.finish(cx, None, ("", ""));
    announce_settings(cx, room, &[104]);
}
