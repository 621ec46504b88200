//! The settings that restrict a domain. An export has them, and an import compares them with the
//! cluster's.
//!
//! An import does not change them itself, because a manifest may own them. It proposes them for a
//! domain that must be added, and reports a difference for any other. Each is named like its
//! option.

use std::collections::BTreeMap;

use xmpp_admin::connection::AdminClient;
use xmpp_migrate::{DomainKind, Names, Restrictions, Source};
use xmpp_node_api::admin::{DomainStatus, ReachMode, RoomService, call};
use xmpp_node_api::shell::word;
use xmpp_rules::pubsub;

use super::report::Step;
use crate::commands::room;
use crate::{Failure, managed};

/// The options that a proposal may have. `passwords` needs another login method first.
const PROPOSED: [&str; 9] = [
    "reach",
    "reach-also",
    "resources",
    "search",
    "self-removal",
    "multi-use-invitations",
    "creator",
    "sender",
    "fixed",
];
const DIFFERS: &str =
    "settings of domains that differ from the source, which an import does not change";

/// The restrictions of each domain of users, rooms and pubsub nodes in a cluster.
pub(super) async fn of_cluster(
    client: &AdminClient,
) -> Result<BTreeMap<String, Restrictions>, Failure> {
    let domains = client.request(call::ListDomains {}).await?;
    let services = room::services(client).await?.services;
    let creators = crate::commands::pubsub::settings(client).await?.creators;

    let mut all = BTreeMap::new();
    for domain in domains {
        let of_nodes = named([("pubsub-creator", creators.clone())]);
        all.insert(pubsub::address(&domain.name), of_nodes);
        all.insert(domain.name.clone(), of_domain(domain));
    }
    for service in services {
        all.insert(service.domain.clone(), of_room_service(service));
    }
    Ok(all)
}

/// The step that restricts a new domain as in the source.
pub(super) fn proposal(source: &Source, domain: &str, kind: DomainKind) -> Option<Step> {
    let mut wanted = source.restrictions().get(domain)?.clone();
    wanted.retain(|name, _| PROPOSED.contains(&name.as_str()));
    let options = Some(options(&wanted)).filter(|it| !it.is_empty())?;

    let (command, field) = match kind {
        DomainKind::Users => ("domain", "spec.domains"),
        DomainKind::Rooms => ("room service", "spec.rooms or spec.roomServices"),
    };
    Some(Step {
        why: format!("{domain} has these settings in the source"),
        fix: managed::either(
            format!("xmpp {command} set {domain} {options}"),
            format!("give {domain} in {field} of XmppCluster <cluster> the fields for {options}"),
        ),
    })
}

/// The settings of the source that a served domain lacks. A source says nothing about a setting
/// that has its default, so that is no difference.
pub(super) async fn differences(client: &AdminClient, source: &Source) -> Result<Names, Failure> {
    let mut differences = Names::default();
    if source.restrictions().is_empty() {
        return Ok(differences);
    }

    let present = of_cluster(client).await?;
    for (domain, wanted) in source.restrictions() {
        let Some(here) = present.get(domain) else {
            continue;
        };
        let mut lacking = wanted.clone();
        lacking.retain(|name, values| here.get(name) != Some(&*values));
        if !lacking.is_empty() {
            differences.add(DIFFERS, &format!("{domain} had {}", options(&lacking)));
        }
    }
    Ok(differences)
}

fn of_domain(domain: DomainStatus) -> Restrictions {
    let only = |is_set: bool, value: &str| Vec::from_iter(is_set.then(|| value.to_owned()));
    let reach = match domain.reach.unwrap_or_default() {
        ReachMode::All => Vec::new(),
        ReachMode::Domain => vec!["domain".to_owned()],
        ReachMode::Contacts => vec!["contacts".to_owned()],
    };
    let resources = domain.resources.map(|it| it.to_string());
    let allowed = domain.self_service;

    named([
        ("reach", reach),
        ("reach-also", domain.reach_also),
        ("passwords", only(!domain.passwords, "false")),
        ("resources", Vec::from_iter(resources)),
        ("search", only(allowed.search, "true")),
        ("self-removal", only(allowed.self_removal, "true")),
        (
            "multi-use-invitations",
            only(allowed.multi_use_invitations, "true"),
        ),
    ])
}

fn of_room_service(service: RoomService) -> Restrictions {
    named([
        ("creator", service.creators),
        ("sender", service.senders),
        ("fixed", service.fixed),
    ])
}

fn named<const COUNT: usize>(all: [(&str, Vec<String>); COUNT]) -> Restrictions {
    let mut restrictions = Restrictions::new();
    for (name, mut values) in all.into_iter().filter(|it| !it.1.is_empty()) {
        values.sort();
        restrictions.insert(name.to_owned(), values);
    }
    restrictions
}

/// Somebody will paste them into a shell, and the values come from a file.
fn options(restrictions: &Restrictions) -> String {
    let mut words = Vec::new();
    for (name, values) in restrictions {
        words.extend(
            values
                .iter()
                .map(|it| format!("--{}={}", word(name), word(it))),
        );
    }
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_cannot_leave_its_option() {
        let values = ["a@b.test", "x'; reboot #"].map(str::to_owned).to_vec();
        assert_eq!(
            options(&named([("reach-also", values), ("sender", Vec::new())])),
            r##"--reach-also=a@b.test --reach-also="x'; reboot #""##
        );
    }
}
