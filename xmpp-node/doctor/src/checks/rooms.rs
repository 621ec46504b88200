//! Findings about the lists of room services, and about full groups and rooms.

use crate::code::Code;
use crate::facts::Facts;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::full_groups;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let newest = facts.statuses().max_by_key(|it| it.applied);
    let listed = newest.into_iter().flat_map(|it| &it.removed_users_listed);
    let full = newest.into_iter().flat_map(full_groups::findings);
    listed.map(|user| removed_user(user)).chain(full).collect()
}

fn removed_user(user: &str) -> Finding {
    let what = format!(
        "a room service lists the removed user {user}, so the next user of that name gets the same rights"
    );
    let fix = Fix::either(
        "find the address with `xmpp room service list`, and replace that list with `xmpp room service set`; an empty list of \
         creators or senders admits everybody",
        "delete the address from spec.rooms, spec.roomServices or spec.jitsi of XmppCluster <cluster>; an empty list of creators \
         or senders admits everybody",
    );
    Finding::new(
        Code::RemovedUserListed,
        Severity::Warning,
        format!("user {user}"),
        what,
    )
    .with_fix(fix)
}
