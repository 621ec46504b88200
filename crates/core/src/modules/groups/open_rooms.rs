//! The rooms that seem to be meant for their members or groups, but admit everybody.

use std::collections::BTreeSet;

use super::THIS;
use crate::jid::BareJid;
use crate::modules::muc;
use crate::router::Router;

/// Whether a room has members or groups, admits everybody, and nobody is known to want that.
pub fn is_open_with_members(router: &Router, room: BareJid<'_>) -> bool {
    let has_group = || router.state(THIS).links.has(room.as_str());
    let is_open = muc::find_room(router, room)
        .is_some_and(|it| it.is_open_with_members() || it.is_open_by_default() && has_group());
    // Participants enter a conference by its link.
    is_open && !router.is_conference_service(room.domain())
}

/// Up to `limit` rooms that [are open with members](is_open_with_members).
pub fn open_rooms(router: &Router, limit: usize) -> BTreeSet<&str> {
    let links = router.state(THIS).links.pairs();
    let of_groups = links.filter_map(|(room, _)| BareJid::of(room));
    let all = muc::open_with_members(router).chain(of_groups);
    let open = all.filter(|it| is_open_with_members(router, *it));
    open.take(limit).map(BareJid::as_str).collect()
}
