//! The finding about a restored cluster that has not taken over from its original.

use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

pub(super) fn finding(status: &NodeStatus) -> Option<Finding> {
    let held = status.awaits_takeover?;
    let deletions = held.deletions.unwrap_or(0);
    let has_events = held.webhooks && status.webhooks.iter().any(|it| it.oldest.is_some());
    let severity = match deletions > 0 || has_events {
        true => Severity::Warning,
        false => Severity::Notice,
    };

    let cluster = status.cluster_id.as_deref().unwrap_or("without id");
    let object = format!("cluster {cluster}");
    let waiting = (deletions > 0)
        .then(|| format!("erased files are still in the bucket; waiting deletions: {deletions}"));
    let fix = Fix::either(
        "if the original is permanently gone, run `xmpp cluster take-over`",
        "the operator ends this unless the cluster is isolated: see the condition Isolated",
    );
    let finding = Finding::new(Code::TakeoverAwaited, severity, object, held.described());
    Some(finding.with_evidence(waiting).with_fix(fix))
}
