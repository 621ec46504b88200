//! Checks that the nodes agree on the settings that they must share.

use xmpp_node_api::status::NodeStatus;

use super::{by_cluster, cluster};
use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::status::divergence::replacement;

/// Finds different states at the same index. Members compare theirs only from time to time.
pub(super) fn differences(all: &[&NodeStatus]) -> Vec<Finding> {
    let found = by_cluster(all).into_iter().flat_map(|mut nodes| {
        nodes.retain(|node| node.divergence.is_none());
        nodes.sort_by_key(|node| node.applied);
        let comparable = nodes.chunk_by(|one, two| one.applied == two.applied);
        comparable.filter_map(difference).collect::<Vec<_>>()
    });
    found.collect()
}

/// Compares the digests of nodes at the same index.
fn difference(nodes: &[&NodeStatus]) -> Option<Finding> {
    type Digest = fn(&NodeStatus) -> &str;
    let kinds: [(Code, &str, Digest); 2] = [
        (Code::ConfigurationDiffers, "bridges or users", |node| {
            &node.configuration_digest
        }),
        (Code::StateDiffers, "states", |node| &node.digest),
    ];
    let (first, others) = nodes.split_first()?;
    let differs = |digest: Digest| others.iter().any(|node| digest(node) != digest(first));
    let (code, what, digest) = kinds.into_iter().find(|(_, _, digest)| differs(*digest))?;
    let same = |one: &NodeStatus| {
        let same = nodes.iter().filter(|node| digest(node) == digest(one));
        same.count()
    };
    let majority = nodes.iter().find(|node| 2 * same(node) > nodes.len());
    let report = Fix::new("report this as a bug, and attach the ").and(Fix::either(
        "`xmpp support-bundle` of each node",
        "archive from `kubectl xmpp report <cluster>`",
    ));
    let fix = match majority {
        // The states may differ by rule, and the odd node may be the first one that was upgraded.
        _ if nodes.iter().any(|node| node.version != first.version) => report.below(
            "do not remove a node: the nodes run different releases; upgrade all of them to the \
             same release, and check again",
        ),
        Some(majority) => {
            let wrong = nodes.iter().filter(|node| digest(node) != digest(majority));
            let address = majority.address.to_string();
            wrong
                .map(|node| replacement(&node.name, &address))
                .fold(report, Fix::below)
        }
        None => report
            .below("query more members to find out which one differs, then replace it: ")
            .and(replacement("<name>", "<a member>")),
    };

    let what = format!("nodes that applied the same log entries have different {what}");
    let line = |node: &&NodeStatus| format!("{}: {} at {}", node.name, digest(node), node.applied);
    let finding = Finding::new(code, Severity::Fault, cluster(first), what);
    let finding = finding.with_evidence(nodes.iter().map(line));
    Some(finding.with_fix(fix))
}
