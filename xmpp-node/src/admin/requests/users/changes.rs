//! Requests that disable and enable a user, end a session, or change a user's display name and
//! groups.

use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::groups;
use xmpp_core::modules::shared_roster::{self, MAX_GROUPS_PER_USER, Membership, Source};
use xmpp_core::router::{Command, ConfigureError, Level, Router};
use xmpp_node_api::admin::{AdminError, MembershipsChanged};
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use super::lists::{show_user, unknown_user};
use crate::admin::requests::access::changes::{Affected, access_changes, watch};
use crate::admin::requests::groups::changes::leave_other_groups;
use crate::admin::requests::groups::sources::kept_memberships;
use crate::admin::requests::groups::warnings::of_memberships;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::Writer;

pub(crate) async fn disable_user(state: &Writer, name: &str) -> Result<(), AdminError> {
    let user = jid("name", &show_user(state, name).await?.jid)?;
    change_user(
        state,
        name,
        accounts::Command::Disable(user, DisabledBy::Administrator).into(),
    )
    .await
}

pub(crate) async fn enable_user(state: &Writer, name: &str) -> Result<(), AdminError> {
    let user = jid("name", &show_user(state, name).await?.jid)?;
    change_user(state, name, accounts::Command::Enable(user).into()).await
}

pub(crate) async fn end_session(
    state: &Writer,
    name: &str,
    resource: &str,
) -> Result<(), AdminError> {
    let user = show_user(state, name).await?;
    let client = jid("resource", &format!("{}/{resource}", user.jid))?;
    let command = accounts::Command::EndSession(client).into();
    // The session may have ended already, perhaps by this request.
    state.propose_unless_gone(&command).await
}

pub(crate) async fn set_user(
    state: &Writer,
    name: &str,
    display_name: Option<String>,
    groups: Option<Vec<String>>,
    caller: Option<&Application>,
) -> Result<MembershipsChanged, AdminError> {
    let user = show_user(state, name).await?;
    let before = user.groups;
    let new = membership(
        &display_name.unwrap_or(user.display_name),
        groups.clone().unwrap_or_else(|| before.clone()),
    )?;
    let user = jid("name", &user.jid)?;

    let listed = groups.as_deref();
    let warnings = of_memberships(&state.router(), user.domain(), listed.unwrap_or_default());
    let affected = listed.map(|listed| affected(&state.router(), &user, listed));
    let watch = watch(state, affected.unwrap_or_default(), caller);

    // Repeating the present groups could restore one that a directory has just ended.
    let has_sources = state.router().level() >= Level::GROUP_SOURCES;
    let command = if groups.is_none() && has_sources {
        Command::from(groups::Command::Sync {
            user: user.clone(),
            source: Source::Hand,
            name: Some(new.name),
            groups: None,
        })
    } else {
        shared_roster::Command::Set(user.clone(), new).into()
    };
    change_user(state, name, command).await?;

    let Some(listed) = groups else {
        return Ok(MembershipsChanged::default());
    };
    leave_other_groups(state, &user, &listed).await?;

    let omitted = before.iter().filter(|it| !listed.contains(it));
    let omitted = omitted.map(|it| (user.as_str(), it.as_str()));
    let kept = kept_memberships(state, user.domain(), omitted);

    let mut consequences = access_changes(state, watch).await;
    consequences.warn(warnings);
    Ok(MembershipsChanged { kept, consequences })
}

async fn change_user(state: &Writer, name: &str, command: Command<'_>) -> Result<(), AdminError> {
    match state.propose(&command).await {
        Err(Refused(ConfigureError::Unknown)) => Err(unknown_user(state, name).await),
        Err(Refused(ConfigureError::Full)) => {
            let text = format!(
                "groups: a group already has the maximum of {MAX_GROUP_MEMBERS} members, the user would be in more than {MAX_GROUPS_PER_USER} groups with those of the directory, or the budget for shared groups is exhausted"
            );
            Err(AdminError::conflict(text)
                .at_limit()
                .with_fix(managed::either(
                    "split the group, or raise the budget with `xmpp cluster limits`",
                    "split the group, or raise spec.limits.budgets.shared_roster of \
                     XmppCluster <cluster>",
                )))
        }
        other => Ok(other?),
    }
}

/// The rooms of the groups that a user has, or is to have.
fn affected(router: &Router, user: &Jid, listed: &[String]) -> Affected {
    let common = user
        .entity()
        .and_then(|it| groups::common_group(router, it));
    let names = shared_roster::groups_of(router, user.as_str()).chain(listed);
    let names = names.map(String::as_str).chain(common);
    let rooms = names.flat_map(|it| groups::rooms_of(router, user.domain(), it));

    Affected {
        rooms: rooms.map(|it| it.to_string()).collect(),
        named: [user.to_string()].into(),
        removed: listed
            .is_empty()
            .then(|| user.to_string())
            .into_iter()
            .collect(),
        ..Affected::default()
    }
}

fn jid(field: &str, text: &str) -> Result<Jid, AdminError> {
    Jid::parse(text).map_err(|error| AdminError::invalid(format!("{field}: {error}")))
}

pub(super) fn membership(name: &str, groups: Vec<String>) -> Result<Membership, AdminError> {
    let invalid = |field: &str, rule: &str| AdminError::invalid(format!("{field}: {rule}"));
    Membership::new(name, []).map_err(|_| {
        invalid(
            "display_name",
            "must have at most 1023 bytes, and no control characters",
        )
    })?;
    if let Some(group) = groups
        .iter()
        .find(|it| Membership::new("", [(*it).clone()]).is_err())
    {
        let rule = format!("{group:?} must have 1 to 1023 bytes, and no control characters");
        return Err(invalid("groups", &rule));
    }
    Membership::new(name, groups).map_err(|rule| invalid("groups", rule))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_names_the_display_name_or_the_groups() {
        let many: Vec<String> = (0..17).map(|it| it.to_string()).collect();
        for (name, groups, field) in [
            ("Ann\u{7}", Vec::new(), "display_name: "),
            (
                "Ann",
                vec!["a".to_owned(), String::new()],
                "groups: \"\" must",
            ),
            ("Ann", many, "groups: "),
        ] {
            let error = membership(name, groups).expect_err("out of bounds");
            assert!(error.message.starts_with(field), "{error}");
        }
    }
}
