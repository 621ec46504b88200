//! Findings about modules that will soon refuse to store more.

use xmpp_node_api::status::{LimitUsage, NodeStatus};

use crate::code::Code;
use crate::finding::{Finding, Severity};

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    let nearly_full = status
        .budgets
        .iter()
        // The journal has a finding of its own.
        .filter(|it| Some(*it) != status.journal())
        .filter(|it| it.used >= it.most / 5 * 4);
    nearly_full.map(|LimitUsage { name, used, most }| {
        let what =
            "the budget is nearly or wholly used; beyond it, clients get resource-constraint";
        Finding::new(
            Code::BudgetNearlyFull,
            Severity::Warning,
            format!("module {name}"),
            what,
        )
        .seen(format!("{used} of {most} bytes"))
        .mended_by(format!(
            "if the nodes have the memory: xmpp cluster limits --budget {name}=SIZE"
        ))
    })
}
