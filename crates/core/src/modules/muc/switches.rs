//! How a room stores and changes its [`Switch`]es.

use std::collections::BTreeMap;

use xmpp_rules::switch::Switch;

use super::owner::announce_settings;
use super::rights::Review;
use super::{Room, change_room, find_room};
use crate::jid::BareJid;
use crate::router::{Effects, Level, Leveled};

/// Whether each of some switches is on. The others keep their values.
pub type Switches = BTreeMap<Switch, bool>;

impl Leveled for Switches {
    fn level(&self) -> Level {
        self.keys()
            .map(|it| it.level())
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
