//! Reports the step in which a bridge fails, for each server.

use xmpp_core::error::StreamCondition;

use super::zone;
use crate::code::Code;
use crate::facts::{Attempt, Facts, Outcome, Service, Trial};
use crate::finding::{Finding, Severity};

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let Some(trial) = &facts.trial else {
        return Vec::new();
    };
    let bridge = &trial.bridge;
    let object = format!("bridge {bridge}");
    let domain = facts.domain.as_deref().unwrap_or_default();
    if trial.attempts.is_empty() {
        let owner = facts.owner(Service::Component);
        let what = format!("{bridge} finds no server: No DNS A or AAAA records for {owner}");
        let finding = Finding::new(Code::SrvMissing, Severity::Fault, object, what);
        let fix = zone::wanted(facts, Service::Component);
        return vec![finding.seen("step: resolving").mended_by(fix)];
    }
    let judged = trial.attempts.iter().filter_map(|attempt| {
        let (code, step, what, fix) = judge(&attempt.outcome, bridge, domain)?;
        let finding = Finding::new(code, Severity::Fault, &*object, what);
        Some(finding.seen(line(attempt, step)).mended_by(fix))
    });
    judged.chain(no_failover(trial, &object)).collect()
}

/// Warns of a single server, without failover.
fn no_failover(trial: &Trial, object: &str) -> Option<Finding> {
    let attempt = trial.attempts.first().filter(|_| trial.given == 1)?;
    let (bridge, server) = (&trial.bridge, &attempt.server);
    let what = format!("{bridge} is told one server, so it goes nowhere else when that fails");
    let finding = Finding::new(Code::NoFailover, Severity::Notice, object, what);
    Some(finding.seen(format!("--server {server}")).mended_by(
        "leave the server address of the bridge blank, so that it asks DNS; or give it the addresses of several",
    ))
}

fn line(attempt: &Attempt, step: &str) -> String {
    let at = match attempt.address {
        Some(address) => format!("{} ({address})", attempt.server),
        None => attempt.server.clone(),
    };
    let said = match &attempt.outcome {
        Outcome::NotConnected(reason)
        | Outcome::NotTls(reason)
        | Outcome::NotSecured(reason)
        | Outcome::NotOpened(_, reason) => reason.clone(),
        Outcome::Refused(condition) => condition.as_str().to_owned(),
        Outcome::Accepted => "well".to_owned(),
    };
    format!("{at}: step {step}: {said}")
}

/// The code, the failed step, the fault and the fix.
fn judge(
    outcome: &Outcome,
    bridge: &str,
    domain: &str,
) -> Option<(Code, &'static str, String, String)> {
    let (code, step, what, fix) = match outcome {
        Outcome::Accepted => return None,
        Outcome::NotConnected(_) => (
            Code::PortUnreachable,
            "connecting",
            format!("{bridge} cannot connect to every server"),
            "start the node there, or open its port to this machine".to_owned(),
        ),
        Outcome::NotTls(_) => (
            Code::WrongService,
            "TLS",
            format!("{bridge} is sent to a port where nobody speaks TLS, such as that of clients"),
            format!(
                "have {bridge} go to the port for components, `component.listen` of the node, which is usually {}",
                Service::Component.usual_port()
            ),
        ),
        Outcome::NotSecured(_) => (
            Code::TlsFailed,
            "TLS",
            format!("{bridge} would refuse the server's certificate"),
            format!(
                "give the node a certificate that is valid for {domain}, and {bridge} the CA that issued it (--trust here, --ca of callbridge)"
            ),
        ),
        Outcome::NotOpened(Some(StreamCondition::HostUnknown), _) => (
            Code::StreamRefused,
            "stream",
            format!("the server does not serve {bridge}.{domain}"),
            format!(
                "give the bridge the domain that the nodes have (`xmpp.domain`); it says {domain} now"
            ),
        ),
        Outcome::NotOpened(Some(StreamCondition::SystemShutdown), _) => (
            Code::StreamRefused,
            "stream",
            "the server sends bridges elsewhere: it stops, or has no quorum".to_owned(),
            "xmpp cluster status on that node says who is missing".to_owned(),
        ),
        Outcome::NotOpened(..) => (
            Code::StreamRefused,
            "stream",
            "the server rejected the component stream".to_owned(),
            "see that xmpp-node listens there, and its log".to_owned(),
        ),
        Outcome::Refused(StreamCondition::PolicyViolation) => (
            Code::TooManyFailures,
            "handshake",
            format!("{bridge} has to wait: too many attempts from this machine failed"),
            "mend the secrets of what connects from here, then wait half a minute".to_owned(),
        ),
        Outcome::Refused(_) => (
            Code::SecretRefused,
            "handshake",
            format!("the secret that was tried for {bridge} is refused"),
            format!(
                "put the secret that `xmpp callbridge list --reveal` shows for {bridge} into the file; if it shows none: \
                 xmpp callbridge add {bridge}"
            ),
        ),
    };
    Some((code, step, what, fix))
}
