//! The users and rooms whose names most apps cannot use.

use xmpp_core::router::Router;
use xmpp_node_api::status::UnusableName;

/// Those that are confused with another name come first.
pub(super) fn unusable(router: &Router) -> Vec<UnusableName> {
    let users = router.irregular_users().map(|it| (it, false));
    let rooms = router.irregular_rooms().map(|it| (it, true));
    let mut names: Vec<_> = users.take(EXAMINED).chain(rooms.take(EXAMINED)).collect();
    names.sort_by_key(|((_, other), _)| other.is_none());

    names
        .into_iter()
        .take(SHOWN)
        .map(|((jid, other), room)| UnusableName {
            jid: jid.to_string(),
            room,
            confused_with: other.map(|it| it.to_string()),
        })
        .collect()
}

/// Stanzas wait while the status is computed, and any user can create rooms with such names.
const EXAMINED: usize = 1000;
const SHOWN: usize = 20;
