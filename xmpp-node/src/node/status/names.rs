//! The users and rooms that the status names: those that most apps cannot use, and open rooms with
//! members.

use xmpp_core::modules::groups;
use xmpp_core::router::{Level, Router};
use xmpp_node_api::status::UnusableName;

/// The names that most apps cannot use. Those that are confused with another name come first.
pub(super) fn unusable(router: &Router) -> Vec<UnusableName> {
    let users = router.irregular_users().map(|it| (it, false));
    let rooms = router.irregular_rooms().map(|it| (it, true));
    let mut names: Vec<_> = users
        .take(MAX_EXAMINED_NAMES)
        .chain(rooms.take(MAX_EXAMINED_NAMES))
        .collect();
    names.sort_by_key(|((_, other), _)| other.is_none());

    names
        .into_iter()
        .take(MAX_SHOWN_NAMES)
        .map(|((jid, other), room)| UnusableName {
            jid: jid.to_string(),
            room,
            confused_with: other.map(|it| it.to_string()),
        })
        .collect()
}

/// Below that level, an administrator could not say that a room is open on purpose.
pub(super) fn open_rooms(router: &Router) -> Vec<String> {
    if router.level() < Level::ROOM_OPENNESS {
        return Vec::new();
    }
    let rooms = groups::open_rooms(router, MAX_SHOWN_NAMES);
    rooms.into_iter().map(str::to_owned).collect()
}

/// Stanzas wait while the status is computed, and any user can create rooms with such names.
const MAX_EXAMINED_NAMES: usize = 1000;
const MAX_SHOWN_NAMES: usize = 20;
