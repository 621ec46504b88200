//! Findings about the lists of room services, about open rooms, and about full groups and rooms.

use crate::code::Code;
use crate::facts::Facts;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::full_groups;
use crate::steps::plugin;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let newest = facts.statuses().max_by_key(|it| it.applied);
    let listed = newest.into_iter().flat_map(|it| &it.removed_users_listed);
    let full = newest.into_iter().flat_map(full_groups::findings);
    let open = newest.and_then(|it| open_rooms(&it.open_rooms));
    let listed = listed.map(|user| removed_user(user));
    listed.chain(open).chain(full).collect()
}

/// A notice, because the rooms may be open on purpose.
fn open_rooms(rooms: &[String]) -> Option<Finding> {
    let object = format!("room {}", rooms.first()?);
    let what = "rooms with members or groups are open, so all users and guests can read them";
    let fix = Fix::new("to list all such rooms and make them private, run ")
        .and(plugin("room close"))
        .below("to keep one open, first run ")
        .and(plugin("room set <room> --members-only=false"));

    let finding = Finding::new(Code::RoomOpen, Severity::Notice, object, what);
    Some(finding.with_evidence(rooms.to_vec()).with_fix(fix))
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
