//! Finds entries of `spec.groups` that were probably meant for another group.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_core::similar::fold;
use xmpp_node_api::admin::Group;

use super::groups::Key;

/// Names the first listed group that people would take for another of the cluster's groups.
pub(crate) fn warning(listed: &BTreeSet<Key>, all: &[Group]) -> Option<String> {
    let mut alike: BTreeMap<_, Vec<&String>> = BTreeMap::new();
    for group in all {
        let key = (&group.domain, fold(&group.name));
        alike.entry(key).or_default().push(&group.name);
    }

    listed.iter().find_map(|(domain, name)| {
        let other = alike.get(&(domain, fold(name)))?.iter().find(|it| **it != name)?;
        Some(format!(
            "spec.groups: {name:?} is a separate group from {other:?}, although the names differ only in case, \
             spaces or Unicode form; use the same name, or rename one group"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_group_of_the_same_domain_counts() {
        let listed = BTreeSet::from([("a.test".to_owned(), "sales".to_owned())]);
        let all = [
            ("a.test", "sales"),
            ("b.test", "SALES"),
            ("a.test", "Sales"),
        ]
        .map(|(domain, name)| Group {
            domain: domain.to_owned(),
            name: name.to_owned(),
            ..Group::default()
        });

        assert_eq!(warning(&listed, &all[..2]), None);
        assert!(warning(&listed, &all).is_some_and(|it| it.contains("from \"Sales\"")));
    }
}
