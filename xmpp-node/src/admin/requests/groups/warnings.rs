//! Warns of groups that were probably meant to be another. Refusing them would break scripts that
//! want both.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_core::modules::groups;
use xmpp_core::router::Router;
use xmpp_node_api::admin::Warning;
use xmpp_rules::similar::fold;

/// The warnings about the new ones among the groups that a request gives a user.
pub(in crate::admin::requests) fn of_memberships(
    router: &Router,
    domain: &str,
    names: &[String],
) -> Vec<Warning> {
    let new = names
        .iter()
        .filter(|it| !groups::exists(router, domain, it));
    let warning = |name: &String| {
        let others = names_in(router, domain).chain(names.iter().map(String::as_str));
        of_twins(name, others).unwrap_or_else(|| {
            Warning::new(
                format!(
                    "the change creates the group {name:?}, which has no rooms or other members"
                ),
                "check the spelling; `xmpp group list` shows the groups",
            )
        })
    };
    new.map(warning).collect()
}

/// The warning about each of these domains and names that reads like another of them.
pub(super) fn of_existing<'a>(
    all: &BTreeSet<(&'a str, &'a str)>,
) -> BTreeMap<(&'a str, &'a str), Warning> {
    let mut alike: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for &(domain, name) in all {
        alike.entry((domain, fold(name))).or_default().push(name);
    }

    let mut warnings = BTreeMap::new();
    for ((domain, _), names) in alike.into_iter().filter(|it| it.1.len() > 1) {
        for name in &names {
            let others = names.iter().copied().take(MAX_TWINS + 1);
            warnings.extend(of_twins(name, others).map(|it| ((domain, *name), it)));
        }
    }
    warnings
}

/// An earlier mistake must not hide the group that was meant, so this names several.
pub(super) fn of_twins<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<Warning> {
    let folded = fold(name);
    let twins: BTreeSet<&str> = known
        .filter(|it| *it != name && fold(it) == folded)
        .collect();
    let twins: Vec<String> = twins
        .iter()
        .take(MAX_TWINS)
        .map(|it| format!("{it:?}"))
        .collect();

    (!twins.is_empty()).then(|| {
        let twins = twins.join(" and ");
        Warning::new(
            format!("{name:?} is a separate group from {twins}, although the names differ only in case, spaces or Unicode form"),
            "use the same name, or rename one group",
        )
    })
}

pub(super) fn names_in<'a>(router: &'a Router, domain: &str) -> impl Iterator<Item = &'a str> {
    let all = groups::names(router).into_iter();
    all.filter(move |it| it.0 == domain).map(|it| it.1)
}

/// The most groups that one warning names.
const MAX_TWINS: usize = 5;
