//! The finding about a restored cluster that has not taken over from its original.

use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

pub(super) fn finding(status: &NodeStatus) -> Option<Finding> {
    let held = status.awaits_takeover.as_ref()?;
    let waiting = held.waiting().into_iter();
    let droppable = waiting.map(|(text, work)| format!("{text}; `{}` drops this", work.command()));
    let deletions = held
        .deletions
        .filter(|it| *it > 0)
        .map(|count| format!("erased files are still in the bucket; waiting deletions: {count}"));
    let evidence: Vec<String> = deletions.into_iter().chain(droppable).collect();
    let has_events = held.webhooks && status.webhooks.iter().any(|it| it.oldest.is_some());
    let severity = match evidence.is_empty() && !has_events {
        true => Severity::Notice,
        false => Severity::Warning,
    };

    let cluster = status.cluster_id.as_deref().unwrap_or("without id");
    let object = format!("cluster {cluster}");
    let fix = Fix::either(
        "if the original is permanently gone, run `xmpp cluster take-over`",
        "the operator ends this unless the cluster is isolated: see the condition Isolated",
    );
    let finding = Finding::new(Code::TakeoverAwaited, severity, object, held.described());
    Some(finding.with_evidence(evidence).with_fix(fix))
}
