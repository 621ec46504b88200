//! What rooms ask about groups.

use super::seats::is_for_announcements;
use super::{THIS, is_in_group_of};
use crate::jid::BareJid;
use crate::module::Fact;
use crate::modules::{muc, shared_roster};
use crate::router::Router;

#[inline]
pub(super) fn holds(router: &Router, fact: Fact<'_>) -> bool {
    match fact {
        Fact::GroupMember { room, user } => {
            is_in_group_of(router, room, user)
                && muc::find_room(router, room).is_some_and(|it| !is_for_announcements(it))
        }
        Fact::ColleagueName {
            room,
            nick,
            address,
        } => names_colleague(router, room, nick, address),
        Fact::KnowsDomain(user) => super::common_group(router, user).is_some(),
        _ => false,
    }
}

fn names_colleague(router: &Router, room: BareJid<'_>, nick: &str, address: &str) -> bool {
    // Anybody can choose a name at another server.
    let sender = BareJid::of(address).filter(|it| router.is_local(it.domain()));
    if sender.is_some_and(|it| is_name_of(router, nick, it)) {
        return false;
    }

    let holders = router.state(THIS).holders.of(room.as_str());
    holders
        .filter_map(|(user, ())| BareJid::of(user))
        .any(|it| is_name_of(router, nick, it) && is_in_group_of(router, room, it))
}

/// Only the case of ASCII is ignored, because members may have different Unicode tables.
fn is_name_of(router: &Router, nick: &str, user: BareJid<'_>) -> bool {
    nick.eq_ignore_ascii_case(user.local())
        || shared_roster::membership(router, user.as_str())
            .is_some_and(|it| nick.eq_ignore_ascii_case(&it.name))
}
