//! Finds the groups that have rooms, but get no members from the directory.

use xmpp_core::modules::groups;
use xmpp_core::modules::shared_roster::Source;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{DirectoryFault, VacantGroup};

use super::{Directory, fault};

impl Directory {
    /// Those that have left the directory come first.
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
        found.truncate(REPORTED);
        found
    }

    /// Warns that these settings would empty groups, because only LDAP knows the IDs of LDAP.
    pub(crate) fn stranded_groups(&self, router: &Router) -> Option<DirectoryFault> {
        let is_ldap = self.source() == Source::Ldap;
        let mut names = self.groups_with_rooms(router);
        names.retain(|name| {
            groups::identity(router, &self.domain, name)
                .is_some_and(|it| (it.source == Source::Ldap) != is_ldap)
                && !groups::is_abandoned(router, &self.domain, name)
        });

        (self.shares_groups && !names.is_empty()).then(|| {
            fault(
                "shared_groups",
                format!(
                    "the members of these groups of the previous directory will lose their rooms: {}",
                    names.join(", ")
                ),
                "give the rooms to the groups of the new directory",
            )
        })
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

/// The most groups in a report.
const REPORTED: usize = 100;
