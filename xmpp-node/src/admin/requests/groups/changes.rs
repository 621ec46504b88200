//! Requests that change groups.
//!
//! A request is checked as a whole first. Then each member gets a command of its own, since one new
//! member can already mean thousands of stanzas. If a request is interrupted, repeating it
//! completes it.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_core::modules::groups::{self, Change, Command, MAX_GROUPS, MAX_ROOMS};
use xmpp_core::modules::shared_roster::{self, GROUPS, MEMBERS, Membership};
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ErrorCode, GroupChange};
use xmpp_replication::consensus::ConsensusError;

use super::of_field;
use crate::admin::requests::rooms::normalised;
use crate::node::Node;

/// How long a request waits for its change to reach all users. After that, it continues unattended.
const SETTLING: Duration = Duration::from_secs(3);

impl Node {
    pub(in crate::admin::requests) async fn set_group(
        &self,
        wanted: &GroupChange,
    ) -> Result<(), AdminError> {
        let change = self.group_change(wanted)?;
        let added = self
            .changed_members(&change, &wanted.add_members, true)
            .await?;
        let removed = self
            .changed_members(&change, &wanted.remove_members, false)
            .await?;
        if !self.will_have_everyone(&change) {
            let growth = added.len().saturating_sub(removed.len());
            self.require_capacity("add_members", &change.domain, &change.name, growth)?;
        }

        // Those who leave must not get the new rooms, nor those who come the former ones.
        self.set_group_members(&wanted.name, removed, false).await?;
        self.change_group(Command::Put(change)).await?;
        self.set_group_members(&wanted.name, added, true).await?;
        self.await_groups().await;
        Ok(())
    }

    pub(in crate::admin::requests) async fn remove_group(
        &self,
        name: &str,
        domain: Option<&str>,
    ) -> Result<(), AdminError> {
        let details = self.show_group(name, domain)?;
        let mut members = BTreeSet::new();
        for member in details.members.iter().filter(|it| !it.automatic) {
            if member.directory {
                return Err(set_by_directory("name", &member.jid));
            }
            members.insert(normalised("name", &member.jid)?);
        }

        self.set_group_members(name, members, false).await?;
        self.change_group(Command::Remove {
            domain: details.group.domain,
            name: details.group.name,
        })
        .await?;
        self.await_groups().await;
        Ok(())
    }

    /// The JIDs of rooms that a group or an invitation can have.
    pub(in crate::admin::requests) fn suitable_rooms(
        &self,
        field: &str,
        names: &[String],
    ) -> Result<Vec<Jid>, AdminError> {
        let rooms = self.existing_rooms(field, names)?;
        let router = self.streams.applied.router();
        if let Some(room) = rooms.iter().find(|it| !groups::is_suitable(&router, it)) {
            return Err(conflict(
                format!("{field}: {room} is a temporary room or a conference of Jitsi"),
                format!("choose another room, or run `xmpp room set {room} --persistent`"),
            ));
        }
        Ok(rooms)
    }

    /// Refuses rooms whose service admits no user of a domain.
    pub(in crate::admin::requests) fn require_admitted(
        &self,
        field: &str,
        rooms: &[Jid],
        domain: &str,
    ) -> Result<(), AdminError> {
        let router = self.streams.applied.router();
        let is_closed = |room: &&Jid| {
            router.room_service_at(room.domain()).is_some_and(|it| {
                let senders = &it.policy.senders;
                !senders.is_empty()
                    && senders
                        .iter()
                        .all(|it| it.rsplit('@').next() != Some(domain))
            })
        };

        rooms.iter().find(is_closed).map_or(Ok(()), |room| {
            Err(conflict(
                format!("{field}: the service of {room} admits no users of {domain}"),
                managed::either(
                    "choose another room, or change the senders with `xmpp room service set`",
                    "choose another room, or change the senders in spec.roomServices of XmppCluster <cluster>",
                ),
            ))
        })
    }

    /// Checks that a group can take so many more members.
    pub(in crate::admin::requests) fn require_capacity(
        &self,
        field: &str,
        domain: &str,
        group: &str,
        more: usize,
    ) -> Result<(), AdminError> {
        let size = shared_roster::members_of(&self.streams.applied.router(), domain, group).len();
        if size + more > MEMBERS {
            let text =
                format!("{field}: the group {group} has {size} members, and can have {MEMBERS}");
            return Err(conflict(text, "split the group").at_limit());
        }
        Ok(())
    }

    fn existing_rooms(&self, field: &str, names: &[String]) -> Result<Vec<Jid>, AdminError> {
        let mut rooms = Vec::new();
        for name in names {
            let name = self.known_room(name).map_err(|it| of_field(field, it))?;
            rooms.extend(self.streams.applied.router().room_jid(&name));
        }
        Ok(rooms)
    }

    fn group_change(&self, wanted: &GroupChange) -> Result<Change, AdminError> {
        if Membership::new("", [wanted.name.clone()]).is_err() {
            let text = "name: must have at most 1023 bytes, and no control characters";
            return Err(AdminError::new(ErrorCode::Invalid, text));
        }
        let change = Change {
            domain: self.group_domain(wanted.domain.as_deref())?,
            name: wanted.name.clone(),
            everyone: wanted.everyone,
            add_rooms: self.suitable_rooms("add_rooms", &wanted.add_rooms)?,
            remove_rooms: self.existing_rooms("remove_rooms", &wanted.remove_rooms)?,
        };
        self.require_admitted("add_rooms", &change.add_rooms, &change.domain)?;

        let Change { domain, name, .. } = &change;
        let router = self.streams.applied.router();
        let mut rooms = groups::rooms_of(&router, domain, name);
        rooms.retain(|it| !change.remove_rooms.contains(it));
        if BTreeSet::from_iter(rooms.iter().chain(&change.add_rooms)).len() > MAX_ROOMS {
            let text = format!("add_rooms: a group can have {MAX_ROOMS} rooms");
            return Err(conflict(text, "remove another room from the group first"));
        }

        match groups::everyone(&router, domain) {
            _ if change.everyone != Some(true) => {}
            Some(other) if other != name => {
                let text = format!("everyone: the group {other} already has all users of {domain}");
                return Err(conflict(text, "use that group, or remove it first"));
            }
            None if groups::eligible_users(&router, domain)
                .nth(MEMBERS)
                .is_some() =>
            {
                let text = format!(
                    "everyone: {domain} has more than {MEMBERS} users, which is the most for a group"
                );
                return Err(conflict(text, "use smaller groups, such as departments"));
            }
            _ => {}
        }
        Ok(change)
    }

    fn will_have_everyone(&self, change: &Change) -> bool {
        let router = self.streams.applied.router();
        let has_everyone = groups::everyone(&router, &change.domain) == Some(change.name.as_str());
        change.everyone.unwrap_or(has_everyone)
    }

    /// Those of these users who really join, or really leave.
    async fn changed_members(
        &self,
        change: &Change,
        names: &[String],
        joins: bool,
    ) -> Result<BTreeSet<Jid>, AdminError> {
        let field = if joins {
            "add_members"
        } else {
            "remove_members"
        };
        let Change {
            domain,
            name: group,
            ..
        } = change;

        let mut changed = BTreeSet::new();
        for name in names {
            let address = if name.contains('@') {
                name.clone()
            } else {
                format!("{name}@{domain}")
            };
            let user = self
                .show_user(&address)
                .await
                .map_err(|it| of_field(field, it))?;
            let jid = normalised(field, &user.jid)?;
            let is_listed = user.groups.contains(group);

            if jid.domain() != domain {
                let text = format!("{field}: {jid} is not a user of {domain}");
                return Err(conflict(
                    text,
                    "create a group in that user's domain; it can have the same rooms",
                ));
            } else if !joins && !is_listed && self.will_have_everyone(change) {
                let text = format!("{field}: the group {group} has all users of {domain}");
                return Err(conflict(
                    text,
                    "disable the user, or ban the user from the group's rooms",
                ));
            } else if is_listed == joins {
                continue;
            } else if user.directory && self.directory_sets_groups(domain) {
                return Err(set_by_directory(field, &user.jid));
            } else if joins && user.groups.len() >= GROUPS {
                let text = format!("{field}: {jid} is already in the maximum of {GROUPS} groups");
                return Err(conflict(text, "remove the user from another group first"));
            }
            changed.insert(jid);
        }
        Ok(changed)
    }

    async fn set_group_members(
        &self,
        group: &str,
        users: BTreeSet<Jid>,
        is_member: bool,
    ) -> Result<(), AdminError> {
        for user in users {
            let group = group.to_owned();
            self.change_group(Command::SetMember {
                user,
                group,
                is_member,
            })
            .await?;
        }
        Ok(())
    }

    async fn change_group(&self, command: Command) -> Result<(), AdminError> {
        match self
            .configure_at_level(&command.into(), Level::GROUP_ROOMS)
            .await
        {
            Err(ConsensusError::Refused(ConfigureError::Full)) => Err(conflict(
                format!(
                    "one of these limits has been reached: {MAX_GROUPS} groups, {MEMBERS} members of a group, or the budget for shared groups"
                ),
                managed::either(
                    "remove unused groups, or raise the budget with `xmpp cluster limits`",
                    "remove unused groups, or raise spec.limits.budgets.shared_roster of XmppCluster <cluster>",
                ),
            )),
            other => other.map_err(|error| self.level_failure(error, Level::GROUP_ROOMS)),
        }
    }

    async fn await_groups(&self) {
        let is_settled = || groups::is_settled(&self.streams.applied.router());
        let settled = async {
            while !is_settled() {
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(SETTLING, settled).await.ok();
    }
}

fn set_by_directory(field: &str, user: &str) -> AdminError {
    conflict(
        format!("{field}: the directory sets the groups of {user}, and would undo this change"),
        "change the members in the directory; the rooms of its groups can be changed here",
    )
}

fn conflict(text: String, fix: impl Into<String>) -> AdminError {
    AdminError::new(ErrorCode::Conflict, text).with_fix(fix)
}
