//! Findings about keys of a node's configuration file that the cluster overrides.

use xmpp_node_api::status::{NodeStatus, OverriddenKey};

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::ANY_POD;

pub(super) fn findings(status: &NodeStatus) -> impl Iterator<Item = Finding> {
    status.overridden.iter().map(|it| {
        // Somebody may believe that the file keeps strangers out.
        let severity = match it.key.as_str() {
            "clients.anonymous" | "clients.token" => Severity::Warning,
            _ => Severity::Notice,
        };
        let subject = node_object(&status.name);
        Finding::new(Code::KeyOverridden, severity, subject, it.to_string()).with_fix(fix(it))
    })
}

fn fix(overridden: &OverriddenKey) -> Fix {
    let OverriddenKey {
        key, cluster, fix, ..
    } = overridden;
    let change = match key.as_str() {
        "relay" => "remove spec.jitsi.relays".to_owned(),
        _ => format!("kubectl exec {ANY_POD} -- {fix}"),
    };

    // The operator writes the limits into the file even if the manifest omits them.
    let keep = match key.as_str() {
        "clients.anonymous" => format!("set spec.clients.anonymous.enabled to {cluster}"),
        "clients.token" => "remove spec.clients.token".to_owned(),
        "relay" => "remove spec.clients.relays".to_owned(),
        _ => format!("set spec.config.{key} to {cluster}"),
    };

    Fix::new("to change the cluster-wide value: ")
        .and(Fix::either(fix, change))
        .below("to keep the cluster-wide value: ")
        .and(Fix::either(
            format!("remove {key} from the configuration file, and restart the node"),
            format!("{keep} in XmppCluster <cluster>"),
        ))
}
