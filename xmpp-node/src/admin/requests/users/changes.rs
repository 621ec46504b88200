//! Requests that disable and enable a user, end a session, or change a user's display name and
//! groups.

use xmpp_base::runtime::managed;
use xmpp_core::jid::Jid;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::groups;
use xmpp_core::modules::shared_roster::{self, GROUPS, MEMBERS, Membership, Source};
use xmpp_core::router::{Command, ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ErrorCode, MembershipsChanged};
use xmpp_replication::consensus::ConsensusError;

use crate::node::Node;

impl Node {
    pub(in crate::admin::requests) async fn disable_user(
        &self,
        name: &str,
    ) -> Result<(), AdminError> {
        let user = jid("name", &self.show_user(name).await?.jid)?;
        self.change_user(
            name,
            accounts::Command::Disable(user, DisabledBy::Administrator).into(),
        )
        .await
    }

    pub(in crate::admin::requests) async fn enable_user(
        &self,
        name: &str,
    ) -> Result<(), AdminError> {
        let user = jid("name", &self.show_user(name).await?.jid)?;
        self.change_user(name, accounts::Command::Enable(user).into())
            .await
    }

    pub(in crate::admin::requests) async fn end_session(
        &self,
        name: &str,
        resource: &str,
    ) -> Result<(), AdminError> {
        let user = self.show_user(name).await?;
        let client = jid("resource", &format!("{}/{resource}", user.jid))?;
        let command = accounts::Command::EndSession(client).into();
        match self.configure_at_level(&command, Level::ACCOUNTS).await {
            // The session has ended already, perhaps by this request.
            Err(ConsensusError::Refused(ConfigureError::Unknown)) => Ok(()),
            other => other.map_err(|error| self.level_failure(error, Level::ACCOUNTS)),
        }
    }

    pub(in crate::admin::requests) async fn set_user(
        &self,
        name: &str,
        display_name: Option<String>,
        groups: Option<Vec<String>>,
    ) -> Result<MembershipsChanged, AdminError> {
        let user = self.show_user(name).await?;
        let before = user.groups;
        let new = membership(
            &display_name.unwrap_or(user.display_name),
            groups.clone().unwrap_or_else(|| before.clone()),
        )?;
        let user = jid("name", &user.jid)?;

        // Repeating the present groups could restore one that a directory has just ended.
        let has_sources = self.streams.applied.router().level() >= Level::GROUP_SOURCES;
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
        self.change_user(name, command).await?;

        let Some(listed) = groups else {
            return Ok(MembershipsChanged::default());
        };
        self.leave_other_groups(&user, &listed).await?;

        let omitted = before.iter().filter(|it| !listed.contains(it));
        let omitted = omitted.map(|it| (user.as_str(), it.as_str()));
        let kept = self.kept_memberships(user.domain(), omitted);
        Ok(MembershipsChanged { kept })
    }

    async fn change_user(&self, name: &str, command: Command<'_>) -> Result<(), AdminError> {
        match self.configure_at_level(&command, Level::ACCOUNTS).await {
            Err(ConsensusError::Refused(ConfigureError::Unknown)) => {
                Err(self.unknown_user(name).await)
            }
            Err(ConsensusError::Refused(ConfigureError::Full)) => {
                let text = format!(
                    "groups: a group already has the maximum of {MEMBERS} members, the user would be in more than {GROUPS} groups with those of the directory, or the budget for shared groups is exhausted"
                );
                Err(AdminError::new(ErrorCode::Conflict, text)
                    .at_limit()
                    .with_fix(managed::either(
                        "split the group, or raise the budget with `xmpp cluster limits`",
                        "split the group, or raise spec.limits.budgets.shared_roster of \
                         XmppCluster <cluster>",
                    )))
            }
            other => other.map_err(|error| self.level_failure(error, Level::ACCOUNTS)),
        }
    }
}

fn jid(field: &str, text: &str) -> Result<Jid, AdminError> {
    Jid::parse(text)
        .map_err(|error| AdminError::new(ErrorCode::Invalid, format!("{field}: {error}")))
}

pub(super) fn membership(name: &str, groups: Vec<String>) -> Result<Membership, AdminError> {
    let invalid =
        |field: &str, rule: &str| AdminError::new(ErrorCode::Invalid, format!("{field}: {rule}"));
    Membership::new(name, []).map_err(|_| {
        invalid(
            "display_name",
            "must have at most 1023 bytes, and no control characters",
        )
    })?;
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
            ("Ann", vec![String::new()], "groups: "),
            ("Ann", many, "groups: "),
        ] {
            let error = membership(name, groups).expect_err("out of bounds");
            assert!(error.message.starts_with(field), "{error}");
        }
    }
}
