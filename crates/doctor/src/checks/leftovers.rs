//! Findings about what commands of earlier releases have written, and those of this release do not.
//!
//! Each makes an upgraded cluster differ from a new one. An administrator may have chosen the same
//! on purpose, so all are notices.

use xmpp_node_api::admin::{WebAccount, WebRole};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use crate::code::Code;
use crate::facts::Facts;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::steps::command;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let accounts = facts.web_accounts.iter();
    let accounts = accounts.filter_map(|(node, account)| web_account(node, account));
    let timeouts = facts.statuses().filter_map(detach_timeout);
    timeouts.chain(accounts).collect()
}

/// `xmpp jitsi listen` of release 0.3.0 set this key, and opened the port for plain HTTP.
fn detach_timeout(status: &NodeStatus) -> Option<Finding> {
    let has_http = status.serves.as_ref()?.http.is_some();
    if !has_http || status.timing?.client_detach_timeout_ms != Some(JITSI_TIMEOUT_MS) {
        return None;
    }

    let what = "chat clients can resume their sessions for only 60 s instead of 10 minutes";
    let evidence = format!(
        "node {}: clients.detach_timeout is 60s, as release 0.3.0 set it for Jitsi",
        status.name
    );
    let fix = Fix::new(
        "Jitsi's clients now have 60 s by default, so unless you want it for all clients, remove ",
    )
    .and(Fix::either(
        "detach_timeout from the section [clients] of node.toml, and restart one member at a time",
        "spec.clients.detachTimeoutSeconds from XmppCluster <cluster>",
    ));
    let code = Code::LeftoverDetachTimeout;
    let object = "key clients.detach_timeout";
    let finding = Finding::new(code, Severity::Notice, object, what);
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

/// Before release 0.4.0, `xmpp init` and `xmpp web` wrote accounts only into the file of one node.
fn web_account(node: &str, account: &WebAccount) -> Option<Finding> {
    if account.replicated {
        return None;
    }

    let name = &account.name;
    let role = match account.role {
        WebRole::ReadOnly => "read-only",
        WebRole::Admin => "admin",
    };
    let what = format!("the web account {name} is not replicated, and backups do not include it");
    let fix = Fix::new("to move it into the cluster with its password, run ")
        .and(command(
            node,
            &format!("web set {} --role {}", word(name), word(role)),
        ))
        .and(Fix::either(" on a node that has the account", ""));
    let code = Code::LeftoverWebAccount;
    let object = format!("web account {name}");
    let finding = Finding::new(code, Severity::Notice, object, what);
    let evidence = format!("node {node}: the account is only in this node's password file");
    Some(finding.with_evidence_line(evidence).with_fix(fix))
}

/// The timeout that release 0.3.0 wrote.
const JITSI_TIMEOUT_MS: u64 = 60_000;

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::{ServiceStatus, TimingStatus};
    use xmpp_node_api::testing::sample;

    use super::*;

    #[test]
    fn only_the_timeout_that_release_0_3_wrote_is_a_leftover() {
        for (timeout_ms, has_http, is_found) in [
            (Some(60_000), true, true),
            (Some(60_000), false, false),
            (Some(90_000), true, false),
            (None, true, false),
        ] {
            let mut status = sample(1);
            let address = ([127, 0, 0, 1], 5280).into();
            status.serves = Some(ServiceStatus {
                domain: "example.test".to_owned(),
                component: address,
                client: None,
                client_direct: None,
                peer: address,
                admin: None,
                http: has_http.then_some(address),
                metrics: None,
            });
            status.timing = Some(TimingStatus {
                client_detach_timeout_ms: timeout_ms,
                ..TimingStatus::default()
            });
            let found = detach_timeout(&status);
            assert_eq!(found.is_some(), is_found, "{timeout_ms:?}, {has_http}");
        }
    }
}
