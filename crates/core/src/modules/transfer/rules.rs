//! Reads rules that an import compares with those of its source. Has no side effects.

use super::{PepNode, Text};
use crate::jid::BareJid;
use crate::modules::muc::{self, RoomExtras};
use crate::modules::pep;
use crate::router::Router;

/// What a room has beside its [`RoomData`](super::RoomData). The archive switch is given only if it
/// is off.
pub fn room_extras(router: &Router, room: BareJid<'_>) -> RoomExtras {
    muc::find_room(router, room).map_or_else(RoomExtras::default, |it| RoomExtras {
        archived: (!it.is_archived()).then_some(false),
        ban_reasons: it.ban_reasons().clone(),
    })
}

/// The PEP nodes of a user, without their items.
pub fn node_rules(router: &Router, user: BareJid<'_>) -> Vec<PepNode> {
    let without_items = |it: PepNode<Text>| {
        Some(PepNode {
            name: it.name,
            config: it.config,
            affiliations: it.affiliations,
            subscribers: it.subscribers,
            items: Vec::new(),
        })
    };

    let all = pep::transfer::export(router, user, &[], |_| None, without_items);
    all.into_iter().flatten().collect()
}
