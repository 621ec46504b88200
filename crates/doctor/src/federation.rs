//! Findings about federation that need no I/O: from a node's status, and from the trial of a remote
//! domain.

use xmpp_node_api::admin::{FederationMode, FederationTrial, TrialStep};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::{
    ClientRefusal, ClientRefusalCause, FederatedName, FederationLink, FederationStatus, SpentQuota,
};
use xmpp_node_api::time::Timestamp;

use crate::code::Code;
use crate::finding::{Finding, Severity, node_object};
use crate::fix::Fix;
use crate::steps::plugin;

/// A link that has failed for less than this is only a notice, because remote servers restart.
const STUCK_MS: u64 = 60_000;

/// The findings in the federation status of `node`.
pub fn findings(node: &str, status: &FederationStatus, now: Timestamp) -> Vec<Finding> {
    let mut found: Vec<Finding> = ports(node, status).into_iter().collect();
    let names = status.names.iter();
    found.extend(names.filter_map(|it| certificate(node, it, status)));
    found.extend(status.failing.iter().map(|it| link(it, now)));
    let mut names = status.names.iter();
    if let Some(open) = names.find(|it| it.mode == FederationMode::Open)
        && !status.has_abuse_address
    {
        let domain = &open.domain;
        let what = "no abuse address is published, so other servers may block this one without \
            notice";
        let finding = Finding::new(
            Code::AbuseAddressMissing,
            Severity::Warning,
            "federation",
            what,
        )
        .with_evidence_line(format!("{domain} federates with all servers"))
        .with_fix(Fix::either(
            format!(
                "xmpp cluster contacts --set abuse=mailto:abuse@{domain}",
                domain = word(domain)
            ),
            "set spec.federation.abuseAddress of XmppCluster <cluster>",
        ));
        found.push(finding);
    }
    found.extend(status.refusals.iter().filter_map(refusal));
    found.extend(status.spent_quotas.iter().map(quota));
    if status.spam_reports > 0 {
        let what = "users have reported spam or abuse";
        let finding = Finding::new(Code::SpamReported, Severity::Notice, "federation", what)
            .with_evidence_line(format!("reports: {}", status.spam_reports))
            .with_fix(Fix::new("review the reports with ").and(plugin("federation reports")));
        found.push(finding);
    }
    found
}

fn ports(node: &str, status: &FederationStatus) -> Option<Finding> {
    let all = status.ports.iter();
    let closed = all.filter_map(|it| Some(format!("{}: {}", it.address, it.failure()?)));
    let closed: Vec<String> = closed.collect();
    (!closed.is_empty()).then(|| {
        let what = format!("{node} cannot open a port for remote servers");
        Finding::new(
            Code::FederationPortClosed,
            Severity::Fault,
            node_object(node),
            what,
        )
        .with_evidence(closed)
        .with_fix(Fix::either(
            "stop the program that uses the port, and the node opens it within seconds; to use \
             other ports, set federation.listen and federation.direct_listen in node.toml and \
             restart the node",
            format!(
                "check that no other container of the pod {node} uses the ports 5269 and 5270; the \
                 node opens a free port within seconds"
            ),
        ))
    })
}

fn certificate(node: &str, of: &FederatedName, status: &FederationStatus) -> Option<Finding> {
    let FederatedName { name, domain, .. } = of;
    let related = status.names.iter().filter(|it| it.domain == *domain);
    let names = related.map(|it| &*it.name).collect::<Vec<_>>().join(", ");
    let install = Fix::either(
        format!(
            "get a certificate for {names} from a public CA with `xmpp acme enable`, or install \
             one with `xmpp domain set {domain} --certificate-file <file> --key-file <file>`",
            domain = word(domain)
        ),
        format!(
            "get a certificate for {names} from a public CA with spec.tls.issuerRef of XmppCluster \
             <cluster>, or name the Secret of such a certificate in spec.tls.secretRef or in the \
             domain's entry of spec.domains"
        ),
    );
    let object = format!("domain {name}");
    if of.lacks_certificate {
        let what = format!("no certificate is valid for {name}, so remote servers reject it");
        let finding = Finding::new(Code::FederationNameMissing, Severity::Fault, object, what);
        return Some(
            finding
                .with_evidence_line(format!("checked on {node}"))
                .with_fix(install),
        );
    }
    of.private_ca.then(|| {
        let what = format!(
            "the certificate of {name} is not from a public CA, so only servers that trust its CA \
             accept it"
        );
        let (severity, fix) = match of.mode {
            FederationMode::List => (
                Severity::Notice,
                Fix::new("give the CA certificate to the administrators of the listed domains")
                    .then("otherwise, ")
                    .and(install),
            ),
            _ => (Severity::Warning, install),
        };
        Finding::new(Code::FederationPrivateCa, severity, object, what)
            .with_evidence_line(format!("the system CAs of {node} do not trust it"))
            .with_fix(fix)
    })
}

/// Every public port meets scanners, so causes before a server has named itself are left out.
fn refusal(refusal: &ClientRefusal) -> Option<Finding> {
    use ClientRefusalCause::{Limit, ServerCertificate, ServerPolicy, ServerStream};
    let (severity, fix) = match refusal.cause {
        Limit => (
            Severity::Warning,
            Fix::either(
                "raise the reported limit in the section [federation] of node.toml, and restart \
                 the node",
                "raise the reported limit in spec.config.federation of XmppCluster <cluster>",
            ),
        ),
        ServerCertificate | ServerPolicy | ServerStream => (
            Severity::Notice,
            Fix::new("if that server should be accepted, run ")
                .and(plugin("federation test"))
                .and(" with its domain"),
        ),
        _ => return None,
    };
    let ClientRefusal {
        cause,
        detail,
        from,
        count,
        at,
        ..
    } = refusal;
    let what = format!("remote servers are rejected: {detail}");
    let finding = Finding::new(
        Code::ServersRefused,
        severity,
        format!("cause {}", cause.as_str()),
        what,
    )
    .with_evidence_line(format!(
        "rejections: {count}, most recently from {from} at {}",
        at.shown()
    ))
    .with_fix(fix);
    Some(Finding {
        since: Some(refusal.since),
        ..finding
    })
}

fn quota(quota: &SpentQuota) -> Finding {
    let SpentQuota { used, limit, .. } = quota;
    let kind = if quota.contacts {
        "contacts"
    } else {
        "strangers"
    };
    let senders = match &quota.name {
        None => format!("{kind} at all remote servers"),
        Some(domain) if domain.starts_with("*.") && !domain.contains('@') => {
            format!("{kind} at {domain}")
        }
        Some(jid) => format!("the remote contact {jid}"),
    };
    let what = format!(
        "the daily storage quota of {senders} is used up, so messages are refused until 00:00 UTC"
    );

    let fix = Fix::new("if a domain sends only spam, free its part of the quota with ")
        .and(plugin("federation block <domain>"))
        .then("if the messages are wanted, raise the quota with ")
        .and(Fix::either(
            "`xmpp chat set --archive-daily-bytes <size>`",
            "spec.chat.archiveDailySize of XmppCluster <cluster>",
        ));
    let object = format!("quota of {senders}");
    Finding::new(Code::FederationQuotaSpent, Severity::Warning, object, what)
        .with_evidence_line(format!("stored today: {used} of {limit} bytes"))
        .with_evidence_line(format!("largest senders: {}", quota.largest.join(", ")))
        .with_fix(fix)
}

fn link(link: &FederationLink, now: Timestamp) -> Finding {
    let FederationLink { local, remote, .. } = link;
    let since = link.failing_since;
    let severity =
        match since.is_some_and(|it| now.unix_ms().saturating_sub(it.unix_ms()) < STUCK_MS) {
            true => Severity::Notice,
            false => Severity::Warning,
        };
    let what = format!("stanzas from {local} to {remote} are queued, because the link fails");
    let object = format!("link {local} to {remote}");
    let finding = Finding::new(Code::FederationLinkFailing, severity, object, what)
        .with_evidence_line(format!(
            "queued stanzas: {}, failed attempts: {}",
            link.queue.stanzas, link.failures
        ))
        .with_evidence(link.last_error.clone())
        .with_fix(Fix::new("to find the cause, run ").and(plugin(&format!(
            "federation test {} --from {}",
            word(remote),
            word(local)
        ))));
    Finding { since, ..finding }
}

/// The result of a trial: a fault that names the failed step, or a notice that all steps succeeded.
pub fn trial(trial: &FederationTrial) -> Finding {
    let FederationTrial {
        node,
        local,
        remote,
        steps,
    } = trial;
    let object = format!("link {local} to {remote}");
    let seen = steps.iter().map(|it| {
        let result = if it.ok { "ok" } else { "FAILED" };
        let separator = if it.detail.is_empty() { "" } else { ": " };
        format!(
            "{}: {result}{separator}{}",
            it.step.name(),
            it.detail.replace('\n', " ")
        )
    });
    let Some(failed) = steps.iter().find(|it| !it.ok) else {
        let what = format!(
            "federation between {local} and {remote} works in both directions, tested from {node}"
        );
        return Finding::new(Code::FederationTrial, Severity::Notice, object, what)
            .with_evidence(seen);
    };
    let what = match failed.step {
        TrialStep::Incoming => {
            format!("{local} reaches {remote}, but {remote} does not reach {local}")
        }
        step => format!(
            "{local} does not reach {remote} from {node}: the step {} failed",
            step.name()
        ),
    };
    Finding::new(Code::FederationTrial, Severity::Fault, object, what)
        .with_evidence(seen)
        .with_fix(fix(failed.step, trial))
}

fn fix(step: TrialStep, trial: &FederationTrial) -> Fix {
    let FederationTrial {
        node,
        local,
        remote,
        ..
    } = trial;
    match step {
        TrialStep::Policy => Fix::new(format!("if {remote} is blocked, "))
            .and(Fix::either(
                "run `xmpp federation unblock` with the blocked domain",
                "remove the blocked domain from spec.federation.blocked, or run `kubectl xmpp \
                 federation unblock` with it",
            ))
            .then("if the mode excludes it, ")
            .and(Fix::either(
                format!(
                    "run `xmpp federation enable {local}` with `--mode open`, or with `--mode list \
                     --allow {remote}`",
                    local = word(local),
                    remote = word(remote)
                ),
                format!(
                    "set the mode of {local} in spec.federation to Open, or to List with {remote} \
                     in allow"
                ),
            )),
        TrialStep::Dns => Fix::new(format!(
            "check the spelling of {remote} and the DNS servers of {node}"
        ))
        .then(format!("if {remote} has no DNS records, "))
        .and(Fix::either(
            format!(
                "run `xmpp federation set --address {remote}=<host>:<port>`",
                remote = word(remote)
            ),
            "add its address to spec.federation.addresses",
        )),
        TrialStep::Address => {
            Fix::new(format!("if {remote} is in your own network, ")).and(Fix::either(
                "run `xmpp federation set --allow-network <network>`",
                "add that network to spec.federation.allowedNetworks",
            ))
        }
        TrialStep::Connect => Fix::new(format!(
            "allow outgoing TCP connections from {node} to that address; if the connection is \
             refused, tell the administrator of {remote}"
        )),
        TrialStep::Tls => Fix::new(format!(
            "ask the administrator of {remote} to check that the port serves {remote} to other \
             servers, with TLS 1.2 or later, and with a key of RSA (2048 to 8192 bits), Ed25519, \
             P-256 or P-384, or with TLS 1.3 also P-521"
        )),
        TrialStep::Certificate => Fix::new(format!(
            "if the certificate is not valid for {remote} or for today, ask its administrator to \
             replace it"
        ))
        .then(
            "otherwise, get the certificate and that of its CA, if it has one, from that \
             administrator, and ",
        )
        .and(Fix::either(
            format!(
                "run `xmpp federation set --trust {remote}=<file>`",
                remote = word(remote)
            ),
            format!("add them for {remote} to spec.federation.trusted"),
        )),
        TrialStep::Authentication => Fix::new(format!(
            "check that the certificate of {local} is from a CA that {remote} trusts, and that the \
             DNS records of {local} exist (`xmpp doctor` checks both); otherwise, ask the \
             administrator of {remote} whether {local} is blocked there"
        )),
        TrialStep::Incoming => Fix::new("publish the records from ")
            .and(Fix::either(
                "`xmpp cluster dns`",
                "status.dns.zone of XmppCluster <cluster> (they require spec.expose)",
            ))
            .and(format!(
                ", and allow incoming TCP connections to their ports on all members; check that \
                 {remote} trusts the certificate of {local}; `xmpp doctor` checks the records and \
                 the certificate. If all of that is correct, retry in five minutes: after a failed \
                 connection, ejabberd waits that long"
            )),
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::admin::TrialResult;
    use xmpp_node_api::status::{FederationPort, LinkState, QueueStatus};
    use xmpp_node_api::testing::NOW;

    use super::*;

    fn found(mode: FederationMode, change: impl FnOnce(&mut FederationStatus)) -> Vec<Finding> {
        let name = |name: &str| FederatedName {
            name: name.to_owned(),
            domain: "a.test".to_owned(),
            mode,
            ..FederatedName::default()
        };
        let mut status = FederationStatus {
            names: vec![name("a.test"), name("rooms.a.test")],
            has_abuse_address: true,
            ..FederationStatus::default()
        };
        change(&mut status);
        findings("xmpp1", &status, NOW)
    }

    fn kinds(found: &[Finding]) -> Vec<(&str, Severity)> {
        found.iter().map(|it| (&*it.code, it.severity)).collect()
    }

    #[test]
    fn a_closed_port_and_a_missing_name_are_faults() {
        assert_eq!(found(FederationMode::Open, |_| ()), []);
        let found = found(FederationMode::Open, |status| {
            status.names[1].lacks_certificate = true;
            status.ports.push(FederationPort {
                address: ([192, 0, 2, 1], 5269).into(),
                direct_tls: false,
                error: Some("in use".to_owned()),
            });
        });
        let codes = ["federation_port_closed", "federation_name_missing"];
        assert_eq!(kinds(&found), codes.map(|it| (it, Severity::Fault)));
        assert_eq!(found[0].evidence, ["192.0.2.1:5269: in use"]);
        assert!(
            found[1]
                .fix
                .on_hosts
                .contains("for a.test, rooms.a.test from")
        );
    }

    #[test]
    fn a_spent_quota_names_its_senders_and_a_step_for_each_platform() {
        for (contacts, name, senders) in [
            (false, None, "strangers at all remote servers"),
            (false, Some("*.b.test"), "strangers at *.b.test"),
            (true, Some("*.b.test"), "contacts at *.b.test"),
            (true, Some("eve@b.test"), "the remote contact eve@b.test"),
        ] {
            let found = found(FederationMode::Open, |status| {
                status.spent_quotas.push(SpentQuota {
                    contacts,
                    name: name.map(str::to_owned),
                    used: 99,
                    limit: 100,
                    largest: vec!["b.test".to_owned()],
                });
            });
            assert_eq!(
                kinds(&found),
                [("federation_quota_spent", Severity::Warning)]
            );
            assert_eq!(found[0].object, format!("quota of {senders}"));
            assert_eq!(found[0].evidence[1], "largest senders: b.test");
            assert!(found[0].fix.on_hosts.contains("`xmpp federation block"));
            assert!(
                found[0]
                    .fix
                    .on_kubernetes
                    .contains("spec.chat.archiveDailySize")
            );
        }
    }

    #[test]
    fn a_node_that_is_not_ready_and_a_scanner_are_no_findings() {
        let found = found(FederationMode::Open, |status| {
            status.ports.push(FederationPort {
                address: ([192, 0, 2, 1], 5269).into(),
                direct_tls: false,
                error: Some(FederationPort::NOT_READY.to_owned()),
            });
            let causes = [
                ClientRefusalCause::Tls,
                ClientRefusalCause::ServerCertificate,
            ];
            status.refusals.extend(causes.map(|cause| ClientRefusal {
                cause,
                detail: "why".to_owned(),
                from: "192.0.2.2".to_owned(),
                since: NOW,
                at: NOW,
                count: 1,
                logins: 0,
            }));
        });
        assert_eq!(kinds(&found), [("servers_refused", Severity::Notice)]);
    }

    #[test]
    fn an_allow_list_needs_neither_a_public_ca_nor_an_abuse_address() {
        let private = |status: &mut FederationStatus| {
            (status.names[0].private_ca, status.has_abuse_address) = (true, false);
        };
        let codes = ["federation_private_ca", "abuse_address_missing"];
        assert_eq!(
            kinds(&found(FederationMode::Open, private)),
            codes.map(|it| (it, Severity::Warning))
        );
        assert_eq!(
            kinds(&found(FederationMode::List, private)),
            [(codes[0], Severity::Notice)]
        );
    }

    #[test]
    fn a_failing_link_becomes_a_warning_after_a_minute() {
        for (ms, severity) in [(59_000, Severity::Notice), (60_000, Severity::Warning)] {
            let found = found(FederationMode::Open, |status| {
                status.failing.push(FederationLink {
                    local: "a.test".to_owned(),
                    remote: "b.test".to_owned(),
                    state: LinkState::Waiting,
                    node: None,
                    queue: QueueStatus::default(),
                    failures: 3,
                    last_error: Some("refused".to_owned()),
                    failing_since: Some(Timestamp::from_unix_ms(NOW.unix_ms() - ms)),
                    next_attempt: None,
                });
            });
            assert_eq!(kinds(&found), [("federation_link_failing", severity)]);
        }
    }

    #[test]
    fn a_trial_names_the_failed_step_and_remote_text_forges_no_line() {
        let with = |step, ok, detail: &str| {
            trial(&FederationTrial {
                node: "xmpp1".to_owned(),
                local: "a.test".to_owned(),
                remote: "b.test".to_owned(),
                steps: vec![TrialResult {
                    step,
                    ok,
                    detail: detail.to_owned(),
                }],
            })
        };
        assert_eq!(with(TrialStep::Tls, true, "").evidence, ["tls: ok"]);
        let of = |step, ok| with(step, ok, "no\ndns: ok");
        assert_eq!(of(TrialStep::Incoming, true).severity, Severity::Notice);
        assert!(
            of(TrialStep::Incoming, false)
                .what
                .ends_with("b.test does not reach a.test")
        );
        let failed = of(TrialStep::Certificate, false);
        assert_eq!(failed.evidence, ["certificate: FAILED: no dns: ok"]);
        assert!(
            failed.severity == Severity::Fault && failed.fix.on_hosts.contains("--trust b.test=")
        );
    }
}
