//! Decides what `reach` and `reachAlso` in `spec.domains` ask of the leader. Pure.
//!
//! The operator opens only a domain that the spec has closed, or for which it says `All`. A further
//! domain whose whole entry was deleted stays closed, since its users may remain.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_node_api::admin::{DomainStatus, ReachMode};

use crate::crd::{DomainReach, XmppClusterSpec};
use crate::model::Problem;
use crate::settings::erasure::some_of;
use crate::settings::grants::{Grant, normal};

/// The domains that the spec has closed, each with the addresses that it lists.
pub(crate) type Closed = BTreeMap<String, BTreeMap<String, Grant>>;

/// What to do about one domain.
pub(crate) struct Plan {
    /// The domain's reach, and the further addresses that it reaches.
    pub(crate) desired: (ReachMode, Vec<String>),
    /// The domain's entry in [`Closed`] once it has that reach.
    pub(crate) listed: Option<BTreeMap<String, Grant>>,
}

impl Plan {
    /// `None` if the domain is left alone.
    pub(crate) fn new(
        spec: &XmppClusterSpec,
        actual: &DomainStatus,
        closed: &Closed,
    ) -> Option<Self> {
        let asked = spec.domains.iter().find(|it| it.name == actual.name);
        let known = closed.get(&actual.name);
        let reach = match asked.and_then(|it| it.reach) {
            None if known.is_none() || asked.is_none() && actual.name != spec.domain => {
                return None;
            }
            None | Some(DomainReach::All) => ReachMode::All,
            Some(DomainReach::Domain) => ReachMode::Domain,
            Some(DomainReach::Contacts) => ReachMode::Contacts,
        };

        let entries = asked.iter().flat_map(|it| &it.reach_also);
        let mut also: BTreeSet<String> = entries.map(|it| normal(it)).collect();

        // Members take a removed user or domain off the list, so that its next holder gains
        // nothing.
        let grant = |user: &String| match known.and_then(|it| it.get(user)) {
            Some(_) if actual.reach.is_some() && !actual.reach_also.contains(user) => {
                Grant::Withdrawn
            }
            former => former.copied().unwrap_or(Grant::InForce),
        };
        let listed: BTreeMap<_, _> = also.iter().map(|it| (it.clone(), grant(it))).collect();
        also.retain(|it| reach != ReachMode::All && listed.get(it) != Some(&Grant::Withdrawn));

        Some(Self {
            desired: (reach, Vec::from_iter(also)),
            listed: (reach != ReachMode::All || !listed.is_empty()).then_some(listed),
        })
    }

    /// Names the listed users that are not applied.
    pub(crate) fn problem(&self, field: &str) -> Option<Problem> {
        let all = self.listed.iter().flatten();
        let withdrawn = all.filter(|(_, it)| **it == Grant::Withdrawn);
        let users: Vec<String> = withdrawn.map(|(user, _)| user.clone()).collect();

        (!users.is_empty()).then(|| {
            let message = format!(
                "{field}.reachAlso: these addresses were removed, renamed or taken off the list by a \
                 command, so the domain does not reach them: {}. Delete them from the \
                 spec; to allow one anew, add it again in a later edit",
                some_of(users.iter().cloned(), users.len())
            );
            Problem::new("RemovedUserListed", message)
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_the_spec_opens_a_domain_and_a_removed_user_stays_unlisted() {
        let plain = json!([{ "name": "shop.test" }]);
        let open = json!([{ "name": "shop.test", "reach": "All" }]);
        let listing =
            json!([{ "name": "shop.test", "reach": "Domain", "reachAlso": ["Ann@a.test"] }]);

        // The closed domain, the entries, whether the spec has closed it, and the wanted reach.
        for (name, domains, is_ours, expected) in [
            ("shop.test", &plain, false, Value::Null),
            ("shop.test", &plain, true, json!("all")),
            ("shop.test", &open, false, json!("all")),
            ("shop.test", &json!([]), true, Value::Null),
            ("a.test", &json!([]), true, json!("all")),
            ("shop.test", &listing, false, json!("domain")),
            ("shop.test", &listing, true, json!("domain")),
        ] {
            let spec = json!({ "domain": "a.test", "domains": domains });
            let spec: XmppClusterSpec = serde_json::from_value(spec).expect("a spec");
            let actual = DomainStatus {
                name: name.to_owned(),
                reach: Some(ReachMode::Domain),
                ..DomainStatus::default()
            };
            let users = BTreeMap::from([("ann@a.test".to_owned(), Grant::InForce)]);
            let closed = Closed::from_iter(is_ours.then(|| (name.to_owned(), users)));

            let plan = Plan::new(&spec, &actual, &closed);
            let warns = plan.as_ref().is_some_and(|it| it.problem("").is_some());
            let reach = json!(plan.as_ref().map(|it| it.desired.0));
            assert_eq!(reach, expected, "{domains} {is_ours}");
            let reaches_ann = plan.is_some_and(|it| !it.desired.1.is_empty());
            assert_eq!(reaches_ann, !is_ours && *domains == listing);
            assert_eq!(warns, is_ours && *domains == listing);
        }
    }
}
