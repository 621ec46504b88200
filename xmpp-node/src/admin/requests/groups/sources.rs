//! Which sources of a membership a request can end.

use xmpp_core::modules::shared_roster::{self, Source, Sources};
use xmpp_core::modules::{accounts, groups};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{Directory, MembershipSource};
pub(super) use xmpp_transfer::groups::source_name as shown;

use crate::node::Node;

/// A domain, and what its directory has to say about groups.
pub(super) struct Authority<'a> {
    domain: &'a str,
    /// The directory, if it would undo the removal of a member. A hook decides at each login.
    directory: Option<Source>,
}

impl Node {
    pub(super) fn group_authority<'a>(&self, domain: &'a str) -> Authority<'a> {
        let served = self
            .streams
            .domains
            .get(&self.streams.applied.router(), domain);
        let directory = served.and_then(|it| match it.settings.directory.as_ref()? {
            Directory::Ldap(ldap) => ldap.shared_groups.is_some().then_some(Source::Ldap),
            Directory::Oidc(oidc) => (!oidc.shared_groups.is_empty()).then_some(Source::Oidc),
            Directory::Hook(_) => None,
        });
        Authority { domain, directory }
    }
}

impl Authority<'_> {
    /// Whether the directory would give a user this source again.
    fn restores(&self, router: &Router, user: &str, source: Source) -> bool {
        let is_unadopted = source == Source::Earlier
            && (router.level() < Level::GROUP_SOURCES
                || groups::awaits_adoption(router, self.domain));
        self.directory
            .is_some_and(|it| it == source || is_unadopted)
            && accounts::account(router, user).is_some_and(|it| it.subject.is_some())
    }

    /// Whether the directory would undo a change of this membership. Without a record of sources,
    /// it replaces all groups of its users.
    pub(super) fn sets(&self, router: &Router, user: &str, group: &str) -> bool {
        if router.level() < Level::GROUP_SOURCES {
            return self.restores(router, user, Source::Earlier);
        }

        let held = shared_roster::sources(router, user, group);
        held.into_iter().any(|it| self.restores(router, user, it))
    }

    /// The sources of a membership that end when an administrator or a manifest removes the member.
    pub(super) fn revocable(
        &self,
        router: &Router,
        user: &str,
        group: &str,
        by: Source,
    ) -> Sources {
        let is_of_manifest = |source| match source {
            Source::Manifest | Source::Earlier => true,
            // At the upgrade, a hook also gets the groups that it has never sent.
            Source::Hook => groups::identity(router, self.domain, group).is_none(),
            _ => false,
        };

        let mut held = shared_roster::sources(router, user, group);
        held.retain(|it| {
            !self.restores(router, user, *it) && (by == Source::Hand || is_of_manifest(*it))
        });
        held
    }
}

/// Why a user is in a group. Empty while the cluster records no sources.
pub(in crate::admin::requests) fn sources_of(
    router: &Router,
    user: &str,
    group: &str,
) -> Vec<MembershipSource> {
    if router.level() < Level::GROUP_SOURCES {
        return Vec::new();
    }

    let held = shared_roster::sources(router, user, group);
    held.into_iter().map(shown).collect()
}
