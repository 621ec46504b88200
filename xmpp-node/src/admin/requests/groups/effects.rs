//! The consequences of the requests that change a group.

use xmpp_core::jid::Jid;
use xmpp_core::modules::groups::{self, Change};
use xmpp_core::modules::shared_roster::{self, Source};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{Addresses, GroupDetails, MembershipSource, RoomChanged, Warning};
use xmpp_node_api::shell::word;

use super::warnings::{names_in, of_twins};
use crate::admin::requests::access::changes::{Affected, Watch, watch};
use crate::admin::requests::rooms::privacy::{is_open, is_undecided};
use crate::admin::requests::rooms::show_room;
use crate::admin::requests::state::Reader;

/// Watches the rooms of a group for the `named` users and, if its rooms change, its members.
pub(super) fn watch_group<'a>(
    state: &Reader,
    change: &Change,
    named: impl IntoIterator<Item = &'a Jid>,
) -> Watch {
    let Change { domain, name, .. } = change;
    let mut affected = Affected::default();
    affected.named.extend(named.into_iter().map(Jid::to_string));

    {
        let router = &state.router();
        let mut rooms = [&change.add_rooms[..], &change.remove_rooms].concat();
        let changes_members = change.everyone.is_some() || !affected.named.is_empty();
        affected.has_backlog = change.everyone.is_some() || !rooms.is_empty();
        if !rooms.is_empty() {
            affected
                .named
                .extend(shared_roster::members_of(router, domain, name).cloned());
        }
        if changes_members {
            rooms.extend(groups::rooms_of(router, domain, name));
        }
        affected.rooms.extend(rooms.iter().map(Jid::to_string));
    }
    watch(state, affected, None)
}

/// The warnings about the name of a new group, and about the rooms that a group gets.
pub(super) fn warnings_before(router: &Router, change: &Change) -> Vec<Warning> {
    let Change { domain, name, .. } = change;
    let mut all = Vec::new();
    if !groups::exists(router, domain, name) {
        all.extend(of_twins(name, names_in(router, domain)));
    }

    for room in change.add_rooms.iter().map(Jid::as_str) {
        if let Ok(details) = show_room(router, room, None) {
            let effects = RoomChanged {
                private: is_undecided(router, room),
                ..RoomChanged::taking_over(&details, |_| false)
            };
            all.extend(effects.warnings(room));
        }
    }
    all
}

/// The warning about a room that a group has got, if it still admits everybody.
pub(super) fn stays_open(router: &Router, room: &Jid) -> Option<Warning> {
    let jid = room.entity()?;
    // A user's room is open by that user's choice, which the administrator may not know.
    let is_users = router.room_creator(room.as_str()).is_some() && is_open(router, room.as_str());
    (is_users || groups::is_open_with_members(router, jid)).then(|| {
        Warning::new(
            format!("{room} is open, so users outside the group can read it"),
            format!("run `xmpp room set {room} --private`", room = word(room)),
        )
    })
}

/// The warning about those who are to leave a group, but whom the manifest has added.
pub(super) fn restored_by_operator<'a>(
    router: &Router,
    group: &str,
    leaving: impl IntoIterator<Item = &'a Jid>,
) -> Option<Warning> {
    let mut listed = Addresses::default();
    for user in leaving.into_iter().map(Jid::as_str) {
        if shared_roster::sources(router, user, group).contains(&Source::Manifest) {
            listed.push(user);
        }
    }

    let text = format!("the manifest has added {listed}, and the operator restores what it lists");
    (listed.count > 0).then(|| Warning::new(text, "also edit spec.groups"))
}

pub(super) fn warnings_of_renaming(
    router: &Router,
    details: &GroupDetails,
    new_name: &str,
) -> Vec<Warning> {
    let group = &details.group;
    let others = names_in(router, &group.domain).filter(|it| *it != group.name);
    let twins = of_twins(new_name, others);

    let mut sources = details.members.iter().flat_map(|it| &it.sources);
    let imported = sources.any(|it| *it == MembershipSource::Import).then(|| {
        Warning::new(
            "the group has members from an import, and a repeated import does not remove them while its source has the old name",
            "rename the group in the source too",
        )
    });
    twins.into_iter().chain(imported).collect()
}
