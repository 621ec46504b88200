//! Findings about keys of a node's configuration file that the cluster overrides.

use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::finding::{Finding, Severity};

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    status.overridden.iter().map(|it| {
        // Somebody may believe that the file keeps strangers out.
        let severity = match it.key.as_str() {
            "clients.anonymous" | "clients.token" => Severity::Warning,
            _ => Severity::Notice,
        };
        let fix = format!(
            "to change the cluster-wide value: {}\nto keep the cluster-wide value: remove {} from the configuration file, and \
             restart the node",
            it.fix, it.key
        );
        let subject = format!("node {}", status.name);
        Finding::new(Code::KeyOverridden, severity, subject, it.to_string()).mended_by(fix)
    })
}
