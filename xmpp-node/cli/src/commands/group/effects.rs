//! Says what a change of a group has done to its members.

use xmpp_node_api::admin::{
    Group, GroupChange, GroupDetails, GroupMember, MembershipSource, RoomAccess,
};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::say;

use crate::access::{Watch, abridged, domain_of};
use crate::commands::user;
use crate::terminal::inline;

/// What a command is meant to take away.
pub(super) struct Removal {
    group: Group,
    members: Vec<GroupMember>,
    /// The addresses of the members who leave.
    users: Vec<String>,
    /// Whether the group stops having all users.
    ends_everyone: bool,
    watch: Watch,
}

impl Removal {
    pub(super) async fn of_group(client: &AdminClient, before: GroupDetails) -> Self {
        let change = GroupChange {
            remove_rooms: before.group.rooms.iter().map(|it| it.jid.clone()).collect(),
            ..GroupChange::default()
        };
        Self::of_change(client, before, &change).await
    }

    pub(super) async fn of_change(
        client: &AdminClient,
        before: GroupDetails,
        change: &GroupChange,
    ) -> Self {
        let GroupDetails { group, members } = before;
        let address = |name: &String| match name.contains('@') {
            true => user::normal(name),
            false => user::normal(&format!("{name}@{}", group.domain)),
        };
        let users: Vec<String> = change.remove_members.iter().filter_map(address).collect();
        let ends_everyone = group.everyone && change.everyone == Some(false);

        let mut watch = Watch::default();
        for room in &change.remove_rooms {
            watch.add(client, None, Some(room)).await;
        }
        for room in &group.rooms {
            if ends_everyone || users.len() > 1 {
                watch.add(client, None, Some(&room.jid)).await;
            } else if let Some(user) = users.first() {
                watch.add(client, Some(user), Some(&room.jid)).await;
            }
        }

        Self {
            group,
            members,
            users,
            ends_everyone,
            watch,
        }
    }

    /// `now` is the group after the command, or the default if it is gone.
    pub(super) async fn report(self, client: &AdminClient, now: &GroupDetails) {
        let Self {
            group,
            members,
            users,
            ends_everyone,
            watch,
        } = self;
        for member in now.members.iter().filter(|it| users.contains(&it.jid)) {
            warn_of_staying(&group.name, member);
        }

        let returning = members.iter().filter(|old| {
            old.sources.contains(&MembershipSource::Manifest)
                && now.members.iter().all(|it| it.jid != old.jid)
        });
        let returning = abridged(returning.map(|it| it.jid.as_str()));
        if !returning.is_empty() {
            say(format_args!(
                "Warning: the manifest has added {returning}, and the operator restores what it lists\nFix: also edit spec.groups\n"
            ));
        }

        let was_to_end = |old: &RoomAccess| {
            let had_it = domain_of(&old.user) == group.domain
                && old.groups.iter().any(|it| it.name == group.name);
            had_it
                && (ends_everyone
                    || users.contains(&old.user)
                    || now.group.rooms.iter().all(|it| it.jid != old.room))
        };
        watch.report(client, was_to_end).await;
    }
}

fn warn_of_staying(group: &str, member: &GroupMember) {
    let (why, fix) = match member.automatic {
        true => (
            "all users".to_owned(),
            "disable the user, or ban the user from the group's rooms",
        ),
        false => (
            super::sources(member),
            "also remove the member in the directory",
        ),
    };
    say(format_args!(
        "Warning: {} stays in the group {} ({why})\nFix: {fix}\n",
        inline(&member.jid),
        inline(group)
    ));
}
