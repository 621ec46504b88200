//! Findings about what chat apps depend on: one certificate on all members, and push.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::{AppServerStatus, NodeStatus, PushObstacle, PushRefusal};

use crate::code::Code;
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::setup::allow_push;
use crate::steps::plugin;

pub(super) fn unshared_certificate(status: &NodeStatus) -> Option<Finding> {
    let mut all = status.private_certificates.iter();
    let found = all.find(|it| it.per_member && !status.peers.is_empty())?;

    let finding = Finding::new(
        Code::CertificateNotShared,
        Severity::Notice,
        format!("domain {}", found.domain),
        "each member presents its own certificate, so an app that does not trust the CA stops at \
         a warning after a failover",
    );
    let fix = Fix::either(
        "run `xmpp cluster share-certificate` on the member that most apps have connected to",
        "set spec.tls of XmppCluster <cluster>",
    );
    Some(
        finding
            .with_evidence_line("no shared certificate is in use")
            .with_fix(fix),
    )
}

/// One finding for each app server that phones cannot use.
pub fn push_findings(status: &NodeStatus) -> Vec<Finding> {
    let Some(push) = &status.push else {
        return Vec::new();
    };
    let is_allowed = |it: &&AppServerStatus| {
        push.refusals
            .iter()
            .all(|refusal| refusal.app_server != it.domain)
    };
    let failing = push
        .app_servers
        .iter()
        .filter(is_allowed)
        .filter_map(failing);
    let refused = push.refusals.iter().map(|it| refused(status, it));
    refused.chain(failing).collect()
}

fn failing(server: &AppServerStatus) -> Option<Finding> {
    let last = server.failing.as_ref()?;
    let (domain, error) = (&server.domain, last.error.as_deref()?);
    let what = format!(
        "the last {} push notifications through {domain} have failed with {error}",
        server.failed_in_a_row
    );
    let fix = match error {
        "unreachable" | "no-answer" | "remote-server-not-found" | "remote-server-timeout" => {
            Fix::new("check that the app server runs; if it is at another server, run ")
                .and(plugin(&format!("federation test {}", word(domain))))
        }
        _ => Fix::new("report the error to the operator of the app server"),
    };

    let object = format!("app server {domain}");
    let finding = Finding::new(Code::PushFails, Severity::Warning, object, what);
    let finding = finding.with_evidence_line(format!("the last one {last}"));
    Some(
        finding.with_fix(
            fix.then("verify it with ")
                .and(plugin("user test-push <user>")),
        ),
    )
}

fn refused(status: &NodeStatus, refusal: &PushRefusal) -> Finding {
    let PushRefusal {
        domain,
        app_server,
        count,
        at,
        ..
    } = refusal;
    let (cause, fix) = cause_and_fix(status, refusal);
    // Blocking a domain is a decision, not an omission.
    let severity = match refusal.cause {
        PushObstacle::Blocked => Severity::Notice,
        _ => Severity::Warning,
    };

    let object = format!("app server {app_server} for {domain}");
    let what = format!(
        "users of {domain} get no push notifications through {app_server}, because {cause}"
    );
    Finding::new(Code::PushRefused, severity, object, what)
        .with_evidence_line(format!(
            "refused {count} time(s), last at {} UTC",
            at.shown()
        ))
        .with_fix(fix.then("apps register again at their next login"))
}

fn cause_and_fix(status: &NodeStatus, refusal: &PushRefusal) -> (&'static str, Fix) {
    let domain = &refusal.domain;
    let server = &refusal.app_server;
    let is_restricted = status
        .push
        .iter()
        .any(|it| it.restricted_domains.contains(domain));

    match refusal.cause {
        PushObstacle::FederationOff => ("federation is off", allow_push(status, domain)),
        PushObstacle::NotListed if is_restricted => {
            ("it is not on the allow list", allow_push(status, domain))
        }
        PushObstacle::NotListed => (
            "the app server's address is not a plain domain",
            Fix::either(
                format!(
                    "if you trust that server, run `xmpp federation set {domain} --mode list \
                     --push --allow {server}`",
                    domain = word(domain),
                    server = word(server)
                ),
                format!(
                    "if you trust that server, give {domain} the mode List with push in \
                     spec.federation of XmppCluster <cluster>, and allow {server}"
                ),
            ),
        ),
        PushObstacle::Blocked => (
            "that domain is blocked",
            Fix::new("to allow it, ")
                .and(Fix::either(
                    "run ",
                    "remove it from spec.federation.blocked, or run ",
                ))
                .and(plugin(&format!("federation unblock {}", word(server)))),
        ),
        PushObstacle::NoBridge => (
            "no bridge has that address",
            Fix::either(
                "add the app server with `xmpp callbridge add <name>`",
                "add the app server to spec.bridges of XmppCluster <cluster>",
            )
            .then("if it is at another server, ")
            .and(allow_push(status, domain)),
        ),
        PushObstacle::Other => (
            "the settings do not allow it",
            Fix::new("check them with ").and(plugin("federation show")),
        ),
    }
}
