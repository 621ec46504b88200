//! Which sources of a membership a request can end, and which of them a directory has abandoned.

use xmpp_core::modules::shared_roster::{self, Source, Sources};
use xmpp_core::modules::{accounts, groups};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::{Directory, KeptMembership, MembershipSource};
pub(super) use xmpp_transfer::groups::source_name as shown;

use crate::admin::requests::state::Reader;
use crate::auth::domains::Domains;

/// A domain, and what its directory has to say about groups.
pub(in crate::admin::requests) struct Authority<'a> {
    domain: &'a str,
    /// The directory, if it sets groups.
    directory: Option<Source>,
    /// Whether the settings of the domain are known. Those of a suspended one are not.
    is_served: bool,
}

pub(crate) fn group_authority<'a>(
    domains: &Domains,
    router: &Router,
    domain: &'a str,
) -> Authority<'a> {
    let served = domains.get(router, domain);
    let is_served = served.is_some();
    let directory = served.and_then(|it| match it.settings.directory.as_ref()? {
        Directory::Ldap(ldap) => ldap.shared_groups.is_some().then_some(Source::Ldap),
        Directory::Oidc(oidc) => (!oidc.shared_groups.is_empty()).then_some(Source::Oidc),
        Directory::Hook(_) => Some(Source::Hook),
    });
    Authority {
        domain,
        directory,
        is_served,
    }
}

/// The memberships among `named` that stay, or that the directory will restore.
pub(crate) fn kept_memberships<'a>(
    state: &Reader,
    domain: &str,
    named: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Vec<KeptMembership> {
    let authority = group_authority(state.domains(), &state.router(), domain);

    let kept = |router: &Router, (user, group): (&str, &str)| {
        let everyone = groups::everyone(router, domain) == Some(group);
        let stays = everyone
            || !shared_roster::sources(router, user, group).is_empty()
            || authority.keeps(router, user, group);
        stays.then(|| KeptMembership {
            user: user.to_owned(),
            group: group.to_owned(),
            everyone,
            sources: authority.shown_sources(router, user, group),
        })
    };
    let router = state.router();
    named
        .into_iter()
        .filter_map(|it| kept(&router, it))
        .collect()
}

impl Authority<'_> {
    /// The directory, if it sets the groups of this user.
    fn directory_of(&self, router: &Router, user: &str) -> Option<Source> {
        let account = accounts::account(router, user);
        self.directory
            .filter(|_| account.is_some_and(|it| it.subject.is_some()))
    }

    /// Whether LDAP or an issuer has given a user this source. A hook decides at each login.
    fn owns(&self, router: &Router, user: &str, source: Source) -> bool {
        let is_unadopted = source == Source::Earlier
            && (router.level() < Level::GROUP_SOURCES
                || groups::awaits_adoption(router, self.domain));
        self.directory_of(router, user)
            .is_some_and(|it| it != Source::Hook && (it == source || is_unadopted))
    }

    /// Whether the directory sets this membership. Without a record of sources, it replaces all
    /// groups of its users.
    pub(super) fn sets(&self, router: &Router, user: &str, group: &str) -> bool {
        if router.level() < Level::GROUP_SOURCES {
            return self.owns(router, user, Source::Earlier);
        }

        let held = shared_roster::sources(router, user, group);
        held.into_iter().any(|it| self.owns(router, user, it))
    }

    /// Whether the directory would undo the end of this membership.
    pub(super) fn keeps(&self, router: &Router, user: &str, group: &str) -> bool {
        self.synchronises() && self.sets(router, user, group)
    }

    /// An issuer is asked only at a login, and many omit the claim when a user has left the last
    /// group. So administrators must be able to end what it has given.
    fn synchronises(&self) -> bool {
        self.directory == Some(Source::Ldap)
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
        held.retain(|it| match by {
            Source::Hand => !(self.synchronises() && self.owns(router, user, *it)),
            _ => is_of_manifest(*it) && !self.owns(router, user, *it),
        });
        held
    }

    /// Why a user is in a group. Empty while the cluster records no sources.
    pub(in crate::admin::requests) fn shown_sources(
        &self,
        router: &Router,
        user: &str,
        group: &str,
    ) -> Vec<MembershipSource> {
        if router.level() < Level::GROUP_SOURCES {
            return Vec::new();
        }

        let held = shared_roster::sources(router, user, group).into_iter();
        let mut all: Vec<_> = held
            .map(|it| match self.is_former(router, user, it) {
                true => MembershipSource::FormerDirectory,
                false => shown(it),
            })
            .collect();
        all.dedup();
        all
    }

    /// The number of members who have nothing but a former directory as their source.
    pub(super) fn former_members(&self, router: &Router, group: &str) -> u64 {
        let is_left = |user: &&String| {
            let held = shared_roster::sources(router, user, group);
            !held.is_empty() && held.iter().all(|it| self.is_former(router, user, *it))
        };
        shared_roster::members_of(router, self.domain, group)
            .filter(is_left)
            .count() as u64
    }

    fn is_former(&self, router: &Router, user: &str, source: Source) -> bool {
        self.is_served && source.is_directory() && self.directory_of(router, user) != Some(source)
    }
}
