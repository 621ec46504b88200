//! Requests that show groups. Any member fulfils them.

mod changes;

use xmpp_core::jid::Jid;
use xmpp_core::modules::shared_roster::{self, MEMBERS};
use xmpp_core::modules::{accounts, groups};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    AdminError, Directory, ErrorCode, Group, GroupDetails, GroupMember, GroupRoom,
};
use xmpp_node_client::nearest::instead;

use crate::node::Node;

impl Node {
    pub(super) fn list_groups(&self) -> Vec<Group> {
        let router = self.streams.applied.router();
        let names = groups::names(&router);
        names
            .into_iter()
            .map(|(domain, name)| summary(&router, domain, name))
            .collect()
    }

    pub(super) fn show_group(
        &self,
        name: &str,
        domain: Option<&str>,
    ) -> Result<GroupDetails, AdminError> {
        let domain = self.group_domain(domain)?;
        let has_directory = self.directory_sets_groups(&domain);
        let router = self.streams.applied.router();
        if !groups::exists(&router, &domain, name) {
            let all = groups::names(&router).into_iter();
            let known = all.filter(|it| it.0 == domain).map(|it| it.1);
            let text = format!("name: there is no group {name} in {domain}");
            return Err(AdminError::new(ErrorCode::NotFound, text).with_fix(instead(
                name,
                known,
                "xmpp group list",
            )));
        }

        let group = summary(&router, &domain, name);
        let member = |jid: &String| {
            let own = shared_roster::membership(&router, jid)
                .cloned()
                .unwrap_or_default();
            let missing = group
                .rooms
                .iter()
                .filter(|it| groups::unserved(&router, &it.jid, jid));
            GroupMember {
                jid: jid.clone(),
                automatic: own.groups.iter().all(|it| it != name),
                display_name: own.name,
                directory: has_directory
                    && accounts::account(&router, jid).is_some_and(|it| it.subject.is_some()),
                missing_rooms: missing.map(|it| it.jid.clone()).collect(),
            }
        };
        let members = shared_roster::members_of(&router, &domain, name)
            .map(member)
            .collect();
        Ok(GroupDetails { group, members })
    }

    fn group_domain(&self, typed: Option<&str>) -> Result<String, AdminError> {
        let domain = self.local_domain(typed.unwrap_or(&self.settings.domain));
        Ok(domain.map_err(|it| of_field("domain", it))?.to_string())
    }

    /// Whether the directory would undo a change of its users' groups. A hook decides at each
    /// login.
    fn directory_sets_groups(&self, domain: &str) -> bool {
        let served = self
            .streams
            .domains
            .get(&self.streams.applied.router(), domain);
        served.is_some_and(|it| match &it.settings.directory {
            Some(Directory::Ldap(ldap)) => ldap.shared_groups.is_some(),
            Some(Directory::Oidc(oidc)) => !oidc.shared_groups.is_empty(),
            Some(Directory::Hook(_)) | None => false,
        })
    }
}

fn summary(router: &Router, domain: &str, name: &str) -> Group {
    let everyone = groups::everyone(router, domain) == Some(name);
    let size = shared_roster::members_of(router, domain, name).len();
    let left_out = match everyone && size >= MEMBERS {
        true => groups::eligible_users(router, domain)
            .filter(|it| !shared_roster::has_room(router, it, name))
            .count(),
        false => 0,
    };

    let room = |jid: &Jid| {
        let is_default = router
            .room_service()
            .is_some_and(|it| it.domain == jid.domain());
        let name = jid
            .local()
            .filter(|_| is_default)
            .unwrap_or_else(|| jid.as_str());
        GroupRoom {
            name: name.to_owned(),
            jid: jid.to_string(),
            title: router
                .room(name)
                .map(|it| it.settings.name.clone())
                .unwrap_or_default(),
        }
    };
    Group {
        name: name.to_owned(),
        domain: domain.to_owned(),
        everyone,
        size: size as u64,
        left_out: left_out as u64,
        rooms: groups::rooms_of(router, domain, name)
            .iter()
            .map(room)
            .collect(),
    }
}

/// Makes the error of a look-up name the field of this request.
fn of_field(field: &str, mut error: AdminError) -> AdminError {
    if let Some(rest) = error.message.strip_prefix("name: ") {
        error.message = format!("{field}: {rest}");
    }
    error
}
