//! Converts groups and the sources of their memberships between the state and the admin API.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::groups::Identity;
use xmpp_core::modules::shared_roster::{Membership, Source};
use xmpp_core::modules::transfer::{Group, UserGroups};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::MembershipSource;
use xmpp_node_api::admin::transfer::{GroupData, GroupIdentity};

/// What an export says about the groups of a user besides their names. Unlike `None`, an empty
/// list ends what an earlier export has said.
pub fn details(router: &Router, user: BareJid<'_>) -> Option<Vec<GroupData>> {
    if router.level() < Level::GROUP_SOURCES {
        return None;
    }

    let is_plain = |it: &Source| matches!(it, Source::Earlier | Source::Import);

    let all = UserGroups::of(router, user).groups.into_iter();
    let details: Vec<_> = all
        .filter(|(group, sources)| {
            group.has_everyone || group.identity.is_some() || !sources.iter().all(is_plain)
        })
        .map(|(group, sources)| GroupData {
            domain: String::new(),
            sources: sources.into_iter().map(source_name).collect(),
            ..exported(group)
        })
        .collect();
    Some(details)
}

/// A source as the admin API has it.
pub const fn source_name(source: Source) -> MembershipSource {
    match source {
        Source::Earlier => MembershipSource::Earlier,
        Source::Hand => MembershipSource::Hand,
        Source::Manifest => MembershipSource::Manifest,
        Source::Invitation => MembershipSource::Invitation,
        Source::Ldap => MembershipSource::Ldap,
        Source::Oidc => MembershipSource::Oidc,
        Source::Hook => MembershipSource::Hook,
        Source::Import => MembershipSource::Import,
    }
}

/// A membership whose source is not known belongs to the import.
pub(crate) const fn imported_source(source: MembershipSource) -> Source {
    match source {
        MembershipSource::Hand => Source::Hand,
        MembershipSource::Manifest => Source::Manifest,
        MembershipSource::Invitation => Source::Invitation,
        MembershipSource::Ldap => Source::Ldap,
        MembershipSource::Oidc => Source::Oidc,
        MembershipSource::Hook => Source::Hook,
        _ => Source::Import,
    }
}

pub(crate) fn exported(group: Group) -> GroupData {
    GroupData {
        name: group.name,
        domain: group.domain,
        sources: Vec::new(),
        everyone: group.has_everyone,
        directory: group.identity.map(|it| GroupIdentity {
            source: source_name(it.source),
            id: it.id,
            label: it.label,
            renamed: it.is_renamed,
        }),
    }
}

pub(crate) fn imported(domain: &str, given: &GroupData) -> Result<Group, &'static str> {
    let identity = given.directory.as_ref().map(|it| Identity {
        source: imported_source(it.source),
        id: it.id.clone(),
        label: it.label.clone(),
        is_renamed: it.renamed,
    });

    Membership::new("", [given.name.clone()])?;
    if identity.as_ref().is_some_and(|it| {
        !it.source.is_directory()
            || it.id.is_empty()
            || it.id.len() + it.label.len() > MAX_IDENTITY_BYTES
    }) {
        return Err("a group has an invalid directory ID");
    }

    Ok(Group {
        domain: domain.to_owned(),
        name: given.name.clone(),
        has_everyone: given.everyone,
        identity,
    })
}

const MAX_IDENTITY_BYTES: usize = 4096;
