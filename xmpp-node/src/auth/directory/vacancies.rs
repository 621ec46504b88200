//! Finds the groups that have rooms, but get no members from the directory.

use std::time::Duration;

use tokio::time::timeout;
use xmpp_core::modules::groups::{self, Identity};
use xmpp_core::modules::shared_roster::Source;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{DirectoryFault, VacantGroup};
use xmpp_replication::applied_state::AppliedState;

use super::{Directory, Kind, fault};

impl Directory {
    /// The groups that have rooms, but get no members from the directory. Those that have left the
    /// directory come first.
    pub(crate) fn vacant_groups(&self, router: &Router) -> Vec<VacantGroup> {
        let domain = self.domain.as_str();
        let vacant = |name: &str| {
            let has_left = groups::is_abandoned(router, domain, name);
            let is_open = self.shares_groups && groups::is_prepared(router, domain, name);
            let rooms = groups::rooms_of(router, domain, name);

            (has_left || is_open).then(|| VacantGroup {
                name: name.to_owned(),
                rooms: rooms.iter().map(ToString::to_string).collect(),
                has_left,
            })
        };

        let all = self.groups_with_rooms(router).into_iter();
        let mut found: Vec<_> = all.filter_map(vacant).collect();
        found.sort_by_key(|it| !it.has_left);
        found.truncate(MAX_REPORTED_GROUPS);
        found
    }

    /// Warns of the groups with rooms that these settings would empty. `is_reachable` is the result
    /// of their trial, so that a wrong bind password is not sent again.
    pub(crate) async fn stranded_groups(
        &self,
        applied: &AppliedState,
        is_reachable: bool,
    ) -> Option<DirectoryFault> {
        let mut lost = self.filled_groups(&applied.router());
        if lost.is_empty() || !self.shares_groups {
            return None;
        }

        match &self.kind {
            Kind::Ldap(_) if !is_reachable => return None,
            Kind::Ldap(ldap) => {
                let search = ldap.at_any_server(|it| async move { it.shared_group_ids().await });
                let ids = timeout(SEARCH_TIMEOUT, search).await.ok()?.ok()?;
                lost.retain(|(_, it)| !ids.contains(&it.id));
            }
            Kind::Oidc(oidc) => {
                lost.retain(|(_, it)| it.source == Source::Ldap || !oidc.shares(&it.id));
            }
            Kind::Hook(_) => lost.retain(|(_, it)| it.source == Source::Ldap),
        }

        let names: Vec<_> = lost.into_iter().map(|(name, _)| name).collect();
        (!names.is_empty()).then(|| {
            fault(
                "shared_groups",
                format!(
                    "these settings omit groups, whose members will lose their rooms: {}",
                    names.join(", ")
                ),
                "if you do not want that, share these groups again, or give their rooms to other groups",
            )
        })
    }

    /// The groups that have rooms, and members from a directory.
    fn filled_groups(&self, router: &Router) -> Vec<(String, Identity)> {
        let domain = &self.domain;
        self.groups_with_rooms(router)
            .into_iter()
            .filter(|it| !groups::is_abandoned(router, domain, it))
            .filter_map(|it| Some((it.to_owned(), groups::identity(router, domain, it)?.clone())))
            .collect()
    }

    fn groups_with_rooms<'a>(&self, router: &'a Router) -> Vec<&'a str> {
        groups::names(router)
            .into_iter()
            .filter(|(domain, _)| *domain == self.domain)
            .filter(|(domain, name)| !groups::rooms_of(router, domain, name).is_empty())
            .map(|(_, name)| name)
            .collect()
    }
}

/// How long the search for groups may prolong a trial.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(3);
/// The most groups in a report.
const MAX_REPORTED_GROUPS: usize = 100;
