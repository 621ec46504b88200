//! The limits that the group of all users, or the room of a group, has reached.

use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use crate::code::Code;
use crate::finding::{Finding, Severity};

/// One finding for each full group, each full room and each cut list in a status.
pub fn findings(status: &NodeStatus) -> Vec<Finding> {
    let level = status.level.as_ref();
    let gives_rooms = level.is_some_and(|it| it.current >= Level::COMMON_ROOMS.0);

    let groups = status.full_groups.iter();
    groups
        .map(|(domain, name)| full_group(domain, name, gives_rooms))
        .chain(status.full_rooms.iter().map(|it| full_room(it)))
        .chain(status.cut_rooms.iter().map(|it| cut_list(it)))
        .collect()
}

fn full_group(domain: &str, name: &str, gives_rooms: bool) -> Finding {
    // A large company stays at this limit, and must be able to have no warnings.
    let (severity, effect, fix) = match gives_rooms {
        true => (
            Severity::Notice,
            "its rooms, but not its contacts",
            "share contacts in smaller groups, such as departments, and turn on the user search of the domain",
        ),
        false => (
            Severity::Warning,
            "neither its rooms nor its contacts",
            "complete the upgrade: from cluster level 8 on, all users get the rooms",
        ),
    };

    let object = format!("group {name} of {domain}");
    let what = format!(
        "the {object} has the maximum of {MAX_GROUP_MEMBERS} shared contacts, so further users get {effect}"
    );
    Finding::new(Code::GroupFull, severity, object, what).with_fix(fix)
}

fn full_room(room: &str) -> Finding {
    let what = format!(
        "the room {room} has its maximum number of occupants, so further users cannot join until others leave"
    );
    Finding::new(
        Code::RoomFull,
        Severity::Warning,
        format!("room {room}"),
        what,
    )
    .with_fix("raise the room's maximum if it is below 1000, or give departments their own rooms")
}

fn cut_list(room: &str) -> Finding {
    let what = format!(
        "apps get only a part of the member list of the room {room}, so they cannot encrypt for all its members"
    );
    Finding::new(
        Code::MemberListCut,
        Severity::Notice,
        format!("room {room}"),
        what,
    )
    .with_fix("use no end-to-end encryption in this room, or give departments their own rooms")
}
