//! The finding about a member that has too little memory for the size of the cluster.

use xmpp_node_api::status::NodeStatus;
use xmpp_rules::size::Size;

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;

/// Below this number of users, memory depends on traffic rather than on size.
const FEW_USERS: u32 = 1000;

pub(super) fn finding(status: &NodeStatus) -> Option<Finding> {
    let size = status.size?;
    let node = &status.name;
    let actual = u32::try_from(size.users).ok().filter(|it| *it > FEW_USERS);
    let users = size.expected_users.max(actual)?;
    let evidence = Size::new(Some(users)).validate_memory(size.memory_bytes?, node)?;
    let what = format!("{node} may run out of memory when all users are online");
    let finding = Finding::new(
        Code::MemoryTooLow,
        Severity::Warning,
        node_object(node),
        what,
    );
    let fix = Fix::either(
        "give the member more memory",
        "remove or raise spec.resources.limits.memory of XmppCluster <cluster>",
    )
    .then("if the expected number of users is too high, ")
    .and(Fix::either(
        "run `xmpp cluster limits --expected-users COUNT`",
        "lower spec.expectedUsers",
    ));
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::SizeStatus;
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn memory_is_compared_with_the_expected_or_actual_users_but_not_with_the_default() {
        for (expected_users, users, mib, is_found) in [
            (None, 50, 256, false),
            (None, 10_000, 512, true),
            (Some(50_000), 0, 1024, true),
            (Some(50_000), 0, 16_384, false),
        ] {
            let mut status = sample(2);
            status.size = Some(SizeStatus {
                expected_users,
                users,
                memory_bytes: Some(mib << 20),
                ..SizeStatus::default()
            });
            assert_eq!(finding(&status).is_some(), is_found, "{:?}", status.size);
        }
    }
}
