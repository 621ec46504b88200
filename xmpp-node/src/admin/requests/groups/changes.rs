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
use xmpp_core::modules::shared_roster::{self, MAX_GROUPS_PER_USER, Membership, Source, Sources};
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{
    AdminError, Consequences, Group, GroupChange, MembershipsChanged, Warning,
};
use xmpp_node_api::shell::word;
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use super::effects::{
    restored_by_operator, stays_open, warnings_before, warnings_of_renaming, watch_group,
};
use super::sources::{group_authority, kept_memberships};
use super::{group_domain, of_field, show_group};
use crate::admin::requests::access::changes::access_changes;
use crate::admin::requests::rooms::privacy::close_for_members;
use crate::admin::requests::rooms::{known_room, normalised};
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::{Reader, Writer};
use crate::admin::requests::users::lists::show_user;

/// How long a request waits for its change to reach all users. After that, it continues unattended.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) async fn set_group(
    state: &Writer,
    wanted: &GroupChange,
) -> Result<MembershipsChanged, AdminError> {
    let change = group_change(state, wanted)?;
    let source = if wanted.manifest {
        Source::Manifest
    } else {
        Source::Hand
    };
    let added = named_members(state, "add_members", &change.domain, &wanted.add_members).await?;
    let removed = named_members(
        state,
        "remove_members",
        &change.domain,
        &wanted.remove_members,
    )
    .await?;

    // Leaving members must not get the new rooms, nor new members the former ones.
    let mut commands = Vec::new();
    let mut leaving = 0;
    let mut joining = 0_usize;
    for user in &removed {
        if let Some((command, leaves)) = removal(state, &change, user, source)? {
            commands.push(command);
            leaving += usize::from(leaves);
        }
    }
    let (before_additions, after_additions) = steps_of(&state.router(), &change);
    commands.push(Command::Put(before_additions));
    for user in &added {
        let joins = held_sources(&state.router(), user, &change.name).is_empty();
        if joins || !removed.contains(user) {
            commands.extend(addition(state, user, &change.name, source)?);
            joining += usize::from(joins);
        }
    }
    commands.extend(after_additions.map(Command::Put));

    if !will_have_everyone(&state.router(), &change) {
        let growth = joining.saturating_sub(leaving);
        require_capacity(
            &state.router(),
            "add_members",
            &change.domain,
            &change.name,
            growth,
        )?;
    }
    commands.extend(wanted.listed.map(|is_listed| Command::SetListed {
        domain: change.domain.clone(),
        name: change.name.clone(),
        is_listed,
    }));

    let mut former: Vec<&Jid> = removed.difference(&added).collect();
    former.retain(|it| !held_sources(&state.router(), it, &change.name).is_empty());

    let mut warnings = warnings_before(&state.router(), &change);
    if !wanted.manifest {
        warnings.extend(restored_by_operator(
            &state.router(),
            &change.name,
            former.iter().copied(),
        ));
    }
    let watch = watch_group(state, &change, added.union(&removed));

    close_for_members(state, &change.add_rooms).await?;
    for command in commands {
        change_group(state, command).await?;
    }
    await_groups(state).await;

    let named = former.iter().map(|it| (it.as_str(), change.name.as_str()));
    let kept = kept_memberships(state, &change.domain, named);

    let mut consequences = access_changes(state, watch).await;
    consequences.warn(warnings);
    consequences.warn(
        change
            .add_rooms
            .iter()
            .filter_map(|it| stays_open(&state.router(), it)),
    );
    Ok(MembershipsChanged { kept, consequences })
}

pub(crate) async fn remove_group(
    state: &Writer,
    name: &str,
    domain: Option<&str>,
) -> Result<Consequences, AdminError> {
    let details = show_group(state, name, domain)?;
    let mut members = BTreeSet::new();
    for member in details.members.iter().filter(|it| !it.automatic) {
        if member.is_kept_by_directory() {
            return Err(set_by_directory("name", &member.jid, name));
        }
        members.insert(normalised("name", &member.jid)?);
    }

    let Group { domain, name, .. } = details.group;
    let restored = restored_by_operator(&state.router(), &name, &members);
    let change = Change {
        remove_rooms: groups::rooms_of(&state.router(), &domain, &name),
        add_rooms: Vec::new(),
        everyone: None,
        domain: domain.clone(),
        name: name.clone(),
    };
    let watch = watch_group(state, &change, &members);

    for user in members {
        let command = revocation(&state.router(), user, &name, Source::ALL.into());
        change_group(state, command).await?;
    }
    change_group(state, Command::Remove { domain, name }).await?;
    await_groups(state).await;

    let mut consequences = access_changes(state, watch).await;
    consequences.warn(restored);
    Ok(consequences)
}

pub(crate) async fn rename_group(
    state: &Writer,
    name: &str,
    domain: Option<&str>,
    new_name: &str,
) -> Result<Vec<Warning>, AdminError> {
    check_name("new_name", new_name)?;
    let details = show_group(state, name, domain)?;
    if name == new_name {
        return Ok(Vec::new());
    }
    let warnings = warnings_of_renaming(&state.router(), &details, new_name);
    let group = details.group;

    // No manifest applies to a cluster that was restored on hosts.
    if group.listed && managed::resource().is_empty() {
        change_group(
            state,
            Command::SetListed {
                domain: group.domain.clone(),
                name: group.name.clone(),
                is_listed: false,
            },
        )
        .await?;
    }

    let command = Command::Rename {
        domain: group.domain,
        name: group.name,
        new_name: new_name.to_owned(),
    };
    match state.propose(&command.into()).await {
        Ok(()) => {
            await_groups(state).await;
            Ok(warnings)
        }
        Err(Refused(ConfigureError::Exists)) => Err(conflict(
            format!("new_name: the group {new_name} already exists"),
            "choose another name, or remove that group first",
        )),
        Err(Refused(ConfigureError::Changed)) if !group.listed => Err(conflict(
            format!("name: the directory has not reported the ID of {name} since the upgrade"),
            "try again after the next synchronisation; `xmpp doctor` reports if that fails",
        )),
        Err(Refused(ConfigureError::Changed)) => Err(conflict(
            format!("name: the manifest lists the group {name}, and would create it again"),
            "add the new name to spec.groups, move the other members, and then delete the old entry",
        )),
        Err(error) => Err(error.into()),
    }
}

/// Ends a user's memberships outside `kept` that no directory would restore, but that have one
/// as their source: an issuer, a hook, or a former directory.
pub(crate) async fn leave_other_groups(
    state: &Writer,
    user: &Jid,
    kept: &[String],
) -> Result<(), AdminError> {
    let authority = group_authority(state.domains(), &state.router(), user.domain());
    let held = shared_roster::grants(&state.router(), user.as_str());

    for group in held.keys().filter(|it| !kept.contains(it)) {
        let sources = authority.revocable(&state.router(), user.as_str(), group, Source::Hand);
        if sources.iter().copied().any(Source::is_directory) {
            let command = revocation(&state.router(), user.clone(), group, sources);
            change_group(state, command).await?;
        }
    }
    Ok(())
}

/// The JIDs of rooms that a group or an invitation can have.
pub(crate) fn suitable_rooms(
    router: &Router,
    field: &str,
    names: &[String],
) -> Result<Vec<Jid>, AdminError> {
    let rooms = existing_rooms(router, field, names)?;
    if let Some(room) = rooms.iter().find(|it| !groups::is_suitable(router, it)) {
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
pub(crate) fn require_admitted(
    router: &Router,
    field: &str,
    rooms: &[Jid],
    domain: &str,
) -> Result<(), AdminError> {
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
pub(crate) fn require_capacity(
    router: &Router,
    field: &str,
    domain: &str,
    group: &str,
    more: usize,
) -> Result<(), AdminError> {
    let size = shared_roster::members_of(router, domain, group).len();
    if size + more > MAX_GROUP_MEMBERS {
        let text = format!(
            "{field}: the group {group} has {size} members, and can have {MAX_GROUP_MEMBERS}"
        );
        return Err(conflict(text, "split the group").at_limit());
    }
    Ok(())
}

fn existing_rooms(router: &Router, field: &str, names: &[String]) -> Result<Vec<Jid>, AdminError> {
    let mut rooms = Vec::new();
    for name in names {
        let name = known_room(router, name).map_err(|it| of_field(field, it))?;
        rooms.extend(router.room_jid(&name));
    }
    Ok(rooms)
}

fn group_change(state: &Reader, wanted: &GroupChange) -> Result<Change, AdminError> {
    check_name("name", &wanted.name)?;
    let domain = group_domain(state, wanted.domain.as_deref())?;
    let router = state.router();
    let change = Change {
        domain,
        name: wanted.name.clone(),
        everyone: wanted.everyone,
        add_rooms: suitable_rooms(&router, "add_rooms", &wanted.add_rooms)?,
        remove_rooms: existing_rooms(&router, "remove_rooms", &wanted.remove_rooms)?,
    };
    require_admitted(&router, "add_rooms", &change.add_rooms, &change.domain)?;

    let Change { domain, name, .. } = &change;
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
                .nth(MAX_GROUP_MEMBERS)
                .is_some() =>
        {
            let text = format!(
                "everyone: {domain} has more than {MAX_GROUP_MEMBERS} users, which is the most for a group"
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

/// The parts of a change that precede and follow its new members.
///
/// A group of all users must end after them, or they would be removed from its rooms in between.
/// Its new rooms wait too, because all users would get them.
fn steps_of(router: &Router, change: &Change) -> (Change, Option<Change>) {
    let has_everyone = groups::everyone(router, &change.domain) == Some(change.name.as_str());
    if !has_everyone || will_have_everyone(router, change) {
        return (change.clone(), None);
    }

    let mut removal = Change {
        everyone: None,
        add_rooms: Vec::new(),
        ..change.clone()
    };
    removal
        .remove_rooms
        .retain(|it| !change.add_rooms.contains(it));
    (removal, Some(change.clone()))
}

fn will_have_everyone(router: &Router, change: &Change) -> bool {
    let has_everyone = groups::everyone(router, &change.domain) == Some(change.name.as_str());
    change.everyone.unwrap_or(has_everyone)
}

/// The JIDs of these users, who must belong to the domain.
async fn named_members(
    state: &Reader,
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
        let user = show_user(state, &address)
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

fn held_sources(router: &Router, user: &Jid, group: &str) -> Sources {
    shared_roster::sources(router, user.as_str(), group)
}

/// The command that adds a member, if one is needed.
fn addition(
    state: &Reader,
    user: &Jid,
    group: &str,
    source: Source,
) -> Result<Option<Command>, AdminError> {
    let held = held_sources(&state.router(), user, group);
    let router = state.router();
    let authority = group_authority(state.domains(), &router, user.domain());
    if held.is_empty() && shared_roster::grants(&router, user.as_str()).len() >= MAX_GROUPS_PER_USER
    {
        let text = format!(
            "add_members: {user} is already in the maximum of {MAX_GROUPS_PER_USER} groups"
        );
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
    state: &Reader,
    change: &Change,
    user: &Jid,
    by: Source,
) -> Result<Option<(Command, bool)>, AdminError> {
    let Change { domain, name, .. } = change;
    let held = held_sources(&state.router(), user, name);
    if held.is_empty() && will_have_everyone(&state.router(), change) {
        return Err(conflict(
            format!("remove_members: the group {name} has all users of {domain}"),
            "disable the user, or ban the user from the group's rooms",
        ));
    }

    let authority = group_authority(state.domains(), &state.router(), domain);
    let ending = authority.revocable(&state.router(), user.as_str(), name, by);
    if !ending.is_empty() {
        let leaves = ending == held;
        Ok(Some((
            revocation(&state.router(), user.clone(), name, ending),
            leaves,
        )))
    } else if held.is_empty() || by == Source::Manifest {
        Ok(None)
    } else {
        Err(set_by_directory("remove_members", user.as_str(), name))
    }
}

fn revocation(router: &Router, user: Jid, group: &str, sources: Sources) -> Command {
    let group = group.to_owned();
    if router.level() >= Level::GROUP_SOURCES {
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

async fn change_group(state: &Writer, command: Command) -> Result<(), AdminError> {
    match state.propose(&command.into()).await {
        Err(Refused(ConfigureError::Full)) => Err(conflict(
            format!(
                "one of these limits has been reached: {MAX_GROUPS} groups, {MAX_GROUP_MEMBERS} members of a group, or the budget for shared groups"
            ),
            managed::either(
                "remove unused groups, or raise the budget with `xmpp cluster limits`",
                "remove unused groups, or raise spec.limits.budgets.shared_roster of XmppCluster <cluster>",
            ),
        )),
        other => Ok(other?),
    }
}

async fn await_groups(state: &Reader) {
    if state.is_trial() {
        return;
    }

    let is_settled = || groups::is_settled(&state.router());
    let settled = async {
        while !is_settled() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(SETTLING_TIMEOUT, settled).await.ok();
}

fn check_name(field: &str, name: &str) -> Result<(), AdminError> {
    if Membership::new("", [name.to_owned()]).is_err() {
        let text = format!("{field}: must have at most 1023 bytes, and no control characters");
        return Err(AdminError::invalid(text));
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
    AdminError::conflict(text).with_fix(fix)
}
