//! The switches that only single rooms have, and that are off by default.
//!
//! Commands, imports and merges carry them as a list, and the programs take their levels and names
//! from here. So a new switch needs no new command: see "Adding a switch to rooms" in
//! CONTRIBUTING.md.

use serde::{Deserialize, Serialize};

use crate::Level;

/// A switch of a room. Its position is stored, so new ones are added at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Switch {
    /// All but admins and owners enter as visitors. Owners cannot change that.
    ReadOnly,
    /// While the room is read-only, its visitors can react to messages (XEP-0444).
    ReadOnlyReactions,
}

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

    /// The lowest level at which rooms have the switch.
    pub const fn level(self) -> Level {
        match self {
            Self::ReadOnly => Level::READ_ONLY_ROOMS,
            Self::ReadOnlyReactions => Level::READ_ONLY_REACTIONS,
        }
    }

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

    /// The switch's bit in a room's stored switches.
    pub const fn bit(self) -> u32 {
        1 << self as u32
    }
}
