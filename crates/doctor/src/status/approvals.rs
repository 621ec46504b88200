//! The findings about approval hooks that fail or are slow.

use xmpp_node_api::admin::ApprovalStatus;
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

/// The delay of an approval that people notice in a conversation.
const SLOW_MS: u32 = 500;

pub(super) fn findings(status: &NodeStatus) -> Vec<Finding> {
    let all = status.approvals.iter();
    all.flat_map(|it| [failing(&status.name, it), slow(&status.name, it)])
        .flatten()
        .collect()
}

fn failing(member: &str, hook: &ApprovalStatus) -> Option<Finding> {
    let cause = hook.cause.as_ref()?;
    let name = &hook.application;
    let (severity, what) = match (hook.is_failing, hook.allows_on_failure) {
        (true, false) => (Severity::Fault, "fails, so messages are refused"),
        (true, true) => (Severity::Warning, "fails, so messages pass unchecked"),
        (false, false) => (
            Severity::Notice,
            "has failed, so some messages were refused",
        ),
        (false, true) => (
            Severity::Notice,
            "has failed, so some messages passed unchecked",
        ),
    };

    let ApprovalStatus {
        checks, failures, ..
    } = hook;
    let seen = format!("{failures} of the last {checks} checks on {member} have failed: {cause}");
    let fix = Fix::either(
        format!(
            "repair the hook or this member's route to it, or correct its URL with \
             `xmpp app set {name} --approve <url>`",
            name = word(name)
        ),
        "repair the hook, check that NetworkPolicies let the members reach it, or correct its URL \
         in spec.applications of XmppCluster <cluster>",
    );

    let subject = format!("application {name}");
    let what = format!("the approval hook {what}");
    let finding = Finding::new(Code::ApprovalFailing, severity, subject, what);
    Some(finding.with_evidence([seen]).with_fix(fix))
}

fn slow(member: &str, hook: &ApprovalStatus) -> Option<Finding> {
    let median = hook.median_ms.filter(|it| *it > SLOW_MS)?;
    let seen = format!("the median check on {member} takes {median} ms; after 2000 ms, it fails");
    let fix = Fix::new("make the hook answer before it does other work, or give it more replicas");

    let subject = format!("application {}", hook.application);
    let what = "the approval hook delays every message".to_owned();
    let finding = Finding::new(Code::ApprovalSlow, Severity::Warning, subject, what);
    Some(finding.with_evidence([seen]).with_fix(fix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_severity_follows_what_users_notice() {
        for (is_failing, allows_on_failure, severity) in [
            (true, false, Severity::Fault),
            (true, true, Severity::Warning),
            (false, false, Severity::Notice),
        ] {
            let hook = ApprovalStatus {
                is_failing,
                allows_on_failure,
                cause: Some("status 500".to_owned()),
                ..ApprovalStatus::default()
            };
            assert_eq!(failing("n1", &hook).map(|it| it.severity), Some(severity));
        }

        for (median, is_slow) in [(SLOW_MS, false), (SLOW_MS + 1, true)] {
            let hook = ApprovalStatus {
                median_ms: Some(median),
                ..ApprovalStatus::default()
            };
            assert!(failing("n1", &hook).is_none());
            assert_eq!(slow("n1", &hook).is_some(), is_slow);
        }
    }
}
