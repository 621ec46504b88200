//! The findings in each node's status, and nodes that did not answer.
//!
//! Certificates are checked by the time of most clocks, since a node with a wrong clock considers
//! valid ones expired.

use xmpp_node_api::status::NodeRole;
use xmpp_node_api::wire_text;

use crate::code::Code;
use crate::facts::Facts;
use crate::finding::{Finding, Severity, node_object};
use crate::status;

use super::clocks;
use crate::fix::Fix;
use crate::steps::PLAN;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let several = facts.statuses().count() > 1;
    let mut found: Vec<Finding> = unreachable(facts);
    // Other checks cover these, with the statuses of all nodes.
    let elsewhere = [Code::MemberUnreachable, Code::CertificateExpiry].map(Code::text);
    for known in facts.statuses() {
        let reported = status::findings(known, known.now.unwrap_or(facts.now));
        let reported = reported
            .into_iter()
            .filter(|it| !elsewhere.contains(&&*it.code));
        // A node without a cluster beside an existing one has another finding. Its own advice would
        // begin a second cluster.
        let alone = known.role == NodeRole::Uninitialized
            && facts
                .statuses()
                .any(|other| other.role != NodeRole::Uninitialized);
        let reported = reported.filter(|it| !alone || it.code != Code::NotReady.text());
        // A node that was asked speaks for itself.
        let asked = |object: &str| facts.statuses().any(|it| object == node_object(&it.name));
        let reported =
            reported.filter(|it| it.code != Code::MemberNotReady.text() || !asked(&it.object));
        for mut finding in reported.chain(status::expiry(known, clocks::now(facts))) {
            if several {
                let name = &known.name;
                let lines = finding
                    .evidence
                    .iter()
                    .map(|line| format!("{name}: {line}"));
                finding.evidence = lines.collect();
            }
            found.push(finding);
        }
    }
    found
}

fn unreachable(facts: &Facts) -> Vec<Finding> {
    let silent = facts
        .nodes
        .iter()
        .filter_map(|node| Some((node, node.reported.as_ref().err()?)));
    silent
        .filter(|(_, reason)| !clocks::is_validity_error(reason))
        .filter_map(|(node, reason)| {
            let at = &node.at;
            if node.named {
                let what = format!("the node at {at} does not answer");
                let object = node_object(at);
                let finding = Finding::new(Code::NodeUnreachable, Severity::Fault, object, what);
                let fix = match reason.contains("Permission denied") {
                    true => Fix::either(
                        "only root and the user that runs the node can access the admin socket, so \
                         run `sudo xmpp doctor`",
                        "only root and the user that runs the node can access the admin socket, so \
                         run the command in the container xmpp-node",
                    ),
                    false if reason.contains(wire_text::NODE_HALTED) => Fix::new(
                        "on one halted member, run `xmpp cluster skip` with the step shown in the \
                         error",
                    ),
                    false => Fix::either(
                        "start the node (`xmpp enable` or `xmpp-node --config FILE`), or correct \
                         --socket, --node or --admin; if the node has exited, its log shows why",
                        format!(
                            "{PLAN}; if the node has exited, `kubectl logs --previous <pod>` shows \
                             why"
                        ),
                    ),
                };
                return Some(finding.with_evidence_line(reason).with_fix(fix));
            }
            let host = at.rsplit_once(':').map_or(at.as_str(), |(host, _)| host);
            let mut members = facts.statuses().flat_map(|status| &status.peers);
            let member = members
                .find(|peer| at.as_str() == peer.address.with_port(port(at)).to_string())
                .filter(|peer| peer.reachable)?;
            let what = format!(
                "{} was not queried directly: its status is reported by peers",
                member.name
            );
            let object = node_object(&member.name);
            let finding = Finding::new(Code::NotAsked, Severity::Notice, object, what);
            // `xmpp init` and `xmpp join` open no admin port.
            let mut served = facts.statuses().filter_map(|it| it.serves.as_ref());
            let on_hosts = match served.any(|it| it.admin.is_none()) {
                true => "run `xmpp doctor` on that node too".to_owned(),
                false => format!(
                    "allow this machine to reach the node's admin port ({host}), or run `xmpp \
                     doctor` on that node"
                ),
            };
            Some(finding.with_evidence_line(reason).with_fix(Fix::either(
                on_hosts,
                "run `kubectl xmpp doctor <cluster>`, which queries every member",
            )))
        })
        .collect()
}

fn port(at: &str) -> u16 {
    let port = at.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    port.unwrap_or(0)
}
