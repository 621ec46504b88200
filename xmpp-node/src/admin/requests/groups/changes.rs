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
use xmpp_core::modules::shared_roster::{self, GROUPS, MEMBERS, Membership, Source, Sources};
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{
    AdminError, Consequences, ErrorCode, Group, GroupChange, MembershipsChanged, Warning,
};
use xmpp_node_api::shell::word;
use xmpp_replication::consensus::ConsensusError;

use super::of_field;
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::trial::Trial;
use crate::node::Node;

/// How long a request waits for its change to reach all users. After that, it continues unattended.
const SETTLING: Duration = Duration::from_secs(3);

impl Node {
    pub(in crate::admin::requests) async fn set_group(
        &self,
        wanted: &GroupChange,
    ) -> Result<MembershipsChanged, AdminError> {
        let change = self.group_change(wanted)?;
        let source = if wanted.manifest {
            Source::Manifest
        } else {
            Source::Hand
        };
        let added = self
            .named_members("add_members", &change.domain, &wanted.add_members)
            .await?;
        let removed = self
            .named_members("remove_members", &change.domain, &wanted.remove_members)
            .await?;

        // Those who leave must not get the new rooms, nor those who come the former ones.
        let mut commands = Vec::new();
        let mut leaving = 0;
        let mut joining = 0_usize;
        for user in &removed {
            if let Some((command, leaves)) = self.removal(&change, user, source)? {
                commands.push(command);
                leaving += usize::from(leaves);
            }
        }
        commands.push(Command::Put(change.clone()));
        for user in &added {
            let joins = self.held_sources(user, &change.name).is_empty();
            if joins || !removed.contains(user) {
                commands.extend(self.addition(user, &change.name, source)?);
                joining += usize::from(joins);
            }
        }

        if !self.will_have_everyone(&change) {
            let growth = joining.saturating_sub(leaving);
            self.require_capacity("add_members", &change.domain, &change.name, growth)?;
        }
        commands.extend(wanted.listed.map(|is_listed| Command::SetListed {
            domain: change.domain.clone(),
            name: change.name.clone(),
            is_listed,
        }));

        let mut former: Vec<&Jid> = removed.difference(&added).collect();
        former.retain(|it| !self.held_sources(it, &change.name).is_empty());

        let mut warnings = self.warnings_before(&change);
        if !wanted.manifest {
            warnings.extend(self.restored_by_operator(&change.name, former.iter().copied()));
        }
        let watch = self.watch_group(&change, added.union(&removed));

        self.close_for_group(&change.add_rooms).await?;
        for command in commands {
            self.change_group(command).await?;
        }
        self.await_groups().await;

        let named = former.iter().map(|it| (it.as_str(), change.name.as_str()));
        let kept = self.kept_memberships(&change.domain, named);

        let mut consequences = self.access_changes(watch).await;
        consequences.warn(warnings);
        consequences.warn(change.add_rooms.iter().filter_map(|it| self.stays_open(it)));
        Ok(MembershipsChanged { kept, consequences })
    }

    pub(in crate::admin::requests) async fn remove_group(
        &self,
        name: &str,
        domain: Option<&str>,
    ) -> Result<Consequences, AdminError> {
        let details = self.show_group(name, domain)?;
        let mut members = BTreeSet::new();
        for member in details.members.iter().filter(|it| !it.automatic) {
            if member.is_kept_by_directory() {
                return Err(set_by_directory("name", &member.jid, name));
            }
            members.insert(normalised("name", &member.jid)?);
        }

        let Group { domain, name, .. } = details.group;
        let restored = self.restored_by_operator(&name, &members);
        let change = Change {
            remove_rooms: self.read(|it| groups::rooms_of(it, &domain, &name)),
            add_rooms: Vec::new(),
            everyone: None,
            domain: domain.clone(),
            name: name.clone(),
        };
        let watch = self.watch_group(&change, &members);

        for user in members {
            self.change_group(self.revocation(user, &name, Source::ALL.into()))
                .await?;
        }
        self.change_group(Command::Remove { domain, name }).await?;
        self.await_groups().await;

        let mut consequences = self.access_changes(watch).await;
        consequences.warn(restored);
        Ok(consequences)
    }

    pub(in crate::admin::requests) async fn rename_group(
        &self,
        name: &str,
        domain: Option<&str>,
        new_name: &str,
    ) -> Result<Vec<Warning>, AdminError> {
        check_name("new_name", new_name)?;
        let details = self.show_group(name, domain)?;
        if name == new_name {
            return Ok(Vec::new());
        }
        let warnings = self.warnings_of_renaming(&details, new_name);
        let group = details.group;

        // No manifest applies to a cluster that was restored on hosts.
        if group.listed && managed::resource().is_empty() {
            self.change_group(Command::SetListed {
                domain: group.domain.clone(),
                name: group.name.clone(),
                is_listed: false,
            })
            .await?;
        }

        let command = Command::Rename {
            domain: group.domain,
            name: group.name,
            new_name: new_name.to_owned(),
        };
        match self
            .configure_at_level(&command.into(), Level::GROUP_SOURCES)
            .await
        {
            Ok(()) => {
                self.await_groups().await;
                Ok(warnings)
            }
            Err(ConsensusError::Refused(ConfigureError::Exists)) => Err(conflict(
                format!("new_name: the group {new_name} already exists"),
                "choose another name, or remove that group first",
            )),
            Err(ConsensusError::Refused(ConfigureError::Changed)) if !group.listed => {
                Err(conflict(
                    format!(
                        "name: the directory has not reported the ID of {name} since the upgrade"
                    ),
                    "try again after the next synchronisation; `xmpp doctor` reports if that fails",
                ))
            }
            Err(ConsensusError::Refused(ConfigureError::Changed)) => Err(conflict(
                format!("name: the manifest lists the group {name}, and would create it again"),
                "add the new name to spec.groups, move the other members, and then delete the old entry",
            )),
            Err(error) => Err(self.level_failure(error, Level::GROUP_SOURCES)),
        }
    }

    /// Ends a user's memberships outside `kept` that no directory would restore, but that have one
    /// as their source: an issuer, a hook, or a former directory.
    pub(in crate::admin::requests) async fn leave_other_groups(
        &self,
        user: &Jid,
        kept: &[String],
    ) -> Result<(), AdminError> {
        let authority = self.group_authority(&self.streams.applied.router(), user.domain());
        let held = self.read(|it| shared_roster::grants(it, user.as_str()));

        for group in held.keys().filter(|it| !kept.contains(it)) {
            let sources =
                self.read(|it| authority.revocable(it, user.as_str(), group, Source::Hand));
            if sources.iter().copied().any(Source::is_directory) {
                self.change_group(self.revocation(user.clone(), group, sources))
                    .await?;
            }
        }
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
                format!(
                    "choose another room, or run `xmpp room set {room} --persistent`",
                    room = word(room)
                ),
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
        check_name("name", &wanted.name)?;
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
            None if router.level() < Level::COMMON_ROOMS
                && groups::eligible_users(&router, domain)
                    .nth(MEMBERS)
                    .is_some() =>
            {
                let text = format!(
                    "everyone: {domain} has more than {MEMBERS} users, which is the most for a group"
                );
                return Err(conflict(
                    text,
                    "complete the upgrade of the cluster, or use smaller groups",
                ));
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

    /// The JIDs of these users, who must belong to the domain.
    async fn named_members(
        &self,
        field: &str,
        domain: &str,
        names: &[String],
    ) -> Result<BTreeSet<Jid>, AdminError> {
        let mut users = BTreeSet::new();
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

            if jid.domain() != domain {
                return Err(conflict(
                    format!("{field}: {jid} is not a user of {domain}"),
                    "create a group in that user's domain; it can have the same rooms",
                ));
            }
            users.insert(jid);
        }
        Ok(users)
    }

    fn held_sources(&self, user: &Jid, group: &str) -> Sources {
        shared_roster::sources(&self.streams.applied.router(), user.as_str(), group)
    }

    /// The command that adds a member, if one is needed.
    fn addition(
        &self,
        user: &Jid,
        group: &str,
        source: Source,
    ) -> Result<Option<Command>, AdminError> {
        let held = self.held_sources(user, group);
        let router = self.streams.applied.router();
        let authority = self.group_authority(&router, user.domain());
        if held.is_empty() && shared_roster::grants(&router, user.as_str()).len() >= GROUPS {
            let text = format!("add_members: {user} is already in the maximum of {GROUPS} groups");
            return Err(conflict(text, "remove the user from another group first"));
        }

        let user = user.clone();
        let group = group.to_owned();
        if router.level() >= Level::GROUP_SOURCES {
            Ok((!held.contains(&source)).then_some(Command::Grant {
                user,
                group,
                source,
            }))
        } else if !held.is_empty() {
            Ok(None)
        } else if authority.sets(&router, user.as_str(), &group) {
            Err(set_by_directory("add_members", user.as_str(), &group))
        } else {
            Ok(Some(Command::SetMember {
                user,
                group,
                is_member: true,
            }))
        }
    }

    /// The command that removes a member, if one is needed, and whether it ends the last source.
    fn removal(
        &self,
        change: &Change,
        user: &Jid,
        by: Source,
    ) -> Result<Option<(Command, bool)>, AdminError> {
        let Change { domain, name, .. } = change;
        let held = self.held_sources(user, name);
        if held.is_empty() && self.will_have_everyone(change) {
            return Err(conflict(
                format!("remove_members: the group {name} has all users of {domain}"),
                "disable the user, or ban the user from the group's rooms",
            ));
        }

        let authority = self.group_authority(&self.streams.applied.router(), domain);
        let ending = authority.revocable(&self.streams.applied.router(), user.as_str(), name, by);
        if !ending.is_empty() {
            let leaves = ending == held;
            Ok(Some((self.revocation(user.clone(), name, ending), leaves)))
        } else if held.is_empty() || by == Source::Manifest {
            Ok(None)
        } else {
            Err(set_by_directory("remove_members", user.as_str(), name))
        }
    }

    fn revocation(&self, user: Jid, group: &str, sources: Sources) -> Command {
        let group = group.to_owned();
        if self.streams.applied.router().level() >= Level::GROUP_SOURCES {
            Command::Revoke {
                user,
                group,
                sources,
            }
        } else {
            Command::SetMember {
                user,
                group,
                is_member: false,
            }
        }
    }

    async fn change_group(&self, command: Command) -> Result<(), AdminError> {
        let level = command.level();
        match self.configure_at_level(&command.into(), level).await {
            Err(ConsensusError::Refused(ConfigureError::Full)) => Err(conflict(
                format!(
                    "one of these limits has been reached: {MAX_GROUPS} groups, {MEMBERS} members of a group, or the budget for shared groups"
                ),
                managed::either(
                    "remove unused groups, or raise the budget with `xmpp cluster limits`",
                    "remove unused groups, or raise spec.limits.budgets.shared_roster of XmppCluster <cluster>",
                ),
            )),
            other => other.map_err(|error| self.level_failure(error, level)),
        }
    }

    async fn await_groups(&self) {
        if Trial::current().is_some() {
            return;
        }

        let is_settled = || groups::is_settled(&self.streams.applied.router());
        let settled = async {
            while !is_settled() {
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(SETTLING, settled).await.ok();
    }
}

fn check_name(field: &str, name: &str) -> Result<(), AdminError> {
    if Membership::new("", [name.to_owned()]).is_err() {
        let text = format!("{field}: must have at most 1023 bytes, and no control characters");
        return Err(AdminError::new(ErrorCode::Invalid, text));
    }
    Ok(())
}

fn set_by_directory(field: &str, user: &str, group: &str) -> AdminError {
    conflict(
        format!(
            "{field}: the directory sets the groups of {user}, and would undo this change of the group {group}"
        ),
        "change the members in the directory; the rooms of its groups can be changed here",
    )
}

fn conflict(text: String, fix: impl Into<String>) -> AdminError {
    AdminError::new(ErrorCode::Conflict, text).with_fix(fix)
}
