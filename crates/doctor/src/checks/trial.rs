//! Reports the step in which a bridge fails, for each server.

use xmpp_node_api::shell::word;
use xmpp_protocol::error::StreamCondition;

use super::zone;
use crate::code::Code;
use crate::facts::{Attempt, Facts, Outcome, Service, Trial};
use crate::finding::{Finding, Severity};
use crate::fix::Fix;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let Some(trial) = &facts.trial else {
        return Vec::new();
    };
    let bridge = &trial.bridge;
    let object = format!("bridge {bridge}");
    let domain = facts.domain.as_deref().unwrap_or_default();
    if trial.attempts.is_empty() {
        let owner = facts.owner(Service::Component);
        let what = format!("{bridge} cannot find a server: No DNS A or AAAA records for {owner}");
        let finding = Finding::new(Code::SrvMissing, Severity::Fault, object, what);
        let fix = zone::wanted(facts, Service::Component);
        return vec![finding.with_evidence_line("step: resolving").with_fix(fix)];
    }
    let judged = trial.attempts.iter().filter_map(|attempt| {
        let (code, step, what, fix) = judge(&attempt.outcome, bridge, domain)?;
        let finding = Finding::new(code, Severity::Fault, &*object, what);
        Some(
            finding
                .with_evidence_line(line(attempt, step))
                .with_fix(fix),
        )
    });
    judged.chain(no_failover(trial, &object)).collect()
}

/// Warns of a single server, without failover.
fn no_failover(trial: &Trial, object: &str) -> Option<Finding> {
    let attempt = trial.attempts.first().filter(|_| trial.given == 1)?;
    let bridge = &trial.bridge;
    let server = &attempt.server;
    let what = format!("{bridge} is configured with only one server, so it cannot fail over");
    let finding = Finding::new(Code::NoFailover, Severity::Notice, object, what);
    Some(finding.with_evidence_line(format!("--server {server}")).with_fix(
        "leave the bridge's server address blank so that it uses DNS, or configure several server \
         addresses",
    ))
}

fn line(attempt: &Attempt, step: &str) -> String {
    let at = match attempt.address {
        Some(address) => format!("{} ({address})", attempt.server),
        None => attempt.server.clone(),
    };
    let reported = match &attempt.outcome {
        Outcome::NotConnected(reason)
        | Outcome::NotTls(reason)
        | Outcome::NotSecured(reason)
        | Outcome::NotOpened(_, reason) => reason.clone(),
        Outcome::Refused(condition) => condition.as_str().to_owned(),
        Outcome::Accepted => "well".to_owned(),
    };
    format!("{at}: step {step}: {reported}")
}

/// The code, the failed step, the fault and the fix.
fn judge(
    outcome: &Outcome,
    bridge: &str,
    domain: &str,
) -> Option<(Code, &'static str, String, Fix)> {
    let (code, step, what, fix) = match outcome {
        Outcome::Accepted => return None,
        Outcome::NotConnected(_) => (
            Code::PortUnreachable,
            "connecting",
            format!("{bridge} cannot connect to one or more servers"),
            Fix::new("start the node at that address, or allow this machine to reach its port"),
        ),
        Outcome::NotTls(_) => (
            Code::WrongService,
            "TLS",
            format!("{bridge} is directed to a port without direct TLS, such as the client port"),
            Fix::new(format!("point {bridge} to the node's component port"))
                .and(Fix::either(" (`component.listen`)", ""))
                .and(format!(
                    ", which is usually {}",
                    Service::Component.default_port()
                )),
        ),
        Outcome::NotSecured(_) => (
            Code::TlsFailed,
            "TLS",
            format!("{bridge} would reject the server's certificate"),
            Fix::new(format!(
                "install a certificate that is valid for {domain} on the node, and configure \
                 {bridge} to trust its CA (--trust for xmpp doctor, --ca for callbridge)"
            )),
        ),
        Outcome::NotOpened(Some(StreamCondition::HostUnknown), _) => (
            Code::StreamRefused,
            "stream",
            format!("the server does not serve {bridge}.{domain}"),
            Fix::new("configure the bridge with the domain of the nodes ")
                .and(Fix::either("(`xmpp.domain`)", "(spec.domain)"))
                .then(format!("the bridge currently uses {domain}")),
        ),
        Outcome::NotOpened(Some(StreamCondition::SystemShutdown), _) => (
            Code::StreamRefused,
            "stream",
            "the server redirects bridges because it is shutting down or has no quorum".to_owned(),
            Fix::either(
                "run `xmpp cluster status` on that node to see which members are unreachable",
                "run `kubectl xmpp status <cluster>` to see which members are unreachable",
            ),
        ),
        Outcome::NotOpened(..) => (
            Code::StreamRefused,
            "stream",
            "the server rejected the component stream".to_owned(),
            Fix::new("check that xmpp-node listens at that address, and check its log"),
        ),
        Outcome::Refused(StreamCondition::PolicyViolation) => (
            Code::TooManyFailures,
            "handshake",
            format!("{bridge} is rate limited: too many attempts from this machine failed"),
            Fix::new("correct the secrets of the bridges on this machine, then wait 30 seconds"),
        ),
        Outcome::Refused(_) => (
            Code::SecretRefused,
            "handshake",
            format!("the server rejected the secret for {bridge}"),
            Fix::either(
                format!(
                    "put the secret that `xmpp callbridge list --reveal` shows for {bridge} into \
                     the secret file; if the bridge is not listed, run `xmpp callbridge add \
                     {bridge}`",
                    bridge = word(bridge)
                ),
                format!(
                    "put the secret that `kubectl xmpp bridge secret <cluster> {bridge} --reveal` \
                     shows into the secret file; if the bridge does not exist, add it to \
                     spec.bridges of XmppCluster <cluster>",
                    bridge = word(bridge)
                ),
            ),
        ),
    };
    Some((code, step, what, fix))
}
