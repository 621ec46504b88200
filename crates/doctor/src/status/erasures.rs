//! The finding about data that will be erased when its grace period ends.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::plugin;

pub(super) fn finding(status: &NodeStatus) -> Option<Finding> {
    let erasures = status.erasures.as_ref()?;
    let first = erasures.next.first()?;
    let others = match erasures.count.saturating_sub(1) {
        0 => String::new(),
        more => format!(", and {more} more erasures are pending"),
    };
    let what = format!(
        "{} will be erased at {}{others}",
        first.target.described(),
        first.due.shown()
    );
    let cluster = status.cluster_id.as_deref().unwrap_or("without id");
    let each = erasures.next.iter().map(|it| {
        let since = it.since.shown();
        let due = it.due.shown();
        format!(
            "{}: pending since {since}, to be erased at {due}",
            it.target
        )
    });
    let target = &first.target;
    let fix = Fix::either(
        format!(
            "to keep the data, revert the change to the manifest, or run `xmpp erasure cancel \
             {target}` if you do not use the operator",
            target = word(target)
        ),
        "to keep the data, revert the change to XmppCluster <cluster> or its Secrets",
    )
    .below("to erase the data now, run ")
    .and(plugin(&format!("erasure now {}", word(target))));
    let finding = Finding::new(
        Code::ErasurePending,
        Severity::Warning,
        format!("cluster {cluster}"),
        what,
    );
    Some(Finding {
        since: Some(first.since),
        ..finding.with_evidence(each).with_fix(fix)
    })
}
