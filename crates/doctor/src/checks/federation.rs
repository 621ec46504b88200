//! Checks the DNS records by which remote servers find the cluster, and reports the trial of a
//! remote domain.

use std::net::IpAddr;

use xmpp_node_api::admin::FederationMode;
use xmpp_node_api::status::{FederatedName, FederationPort};

use super::zone;
use crate::code::Code;
use crate::facts::{Facts, Found, SERVER_LABELS, Srv};
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::observe::listening;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let mut found = Vec::new();
    for name in facts.federated_names() {
        let lookups = SERVER_LABELS.map(|label| {
            let owner = format!("{label}._tcp.{}", name.name);
            facts
                .federation
                .services
                .iter()
                .find(|it| it.owner == owner)
        });
        if lookups
            .iter()
            .all(|it| it.is_some_and(|it| it.found == Found::None))
        {
            found.push(missing(facts, name));
        }
        for (label, lookup) in SERVER_LABELS.into_iter().zip(lookups) {
            if let Some(lookup) = lookup
                && let Found::Some(records) = &lookup.found
            {
                let records = records.iter();
                found.extend(records.filter_map(|it| record(facts, label, &lookup.owner, it)));
            }
        }
    }
    found.extend(facts.federation.trial.as_ref().map(|trial| match trial {
        Ok(trial) => crate::federation::trial(trial),
        Err(error) => {
            let what = "the federation test could not be run";
            Finding::new(Code::FederationTrial, Severity::Fault, "federation", what)
                .with_evidence_line(error)
                .with_fix("run the command on a member, or use an administrator's certificate")
        }
    }));
    found
}

fn publish() -> Fix {
    Fix::new("publish the _xmpp-server and _xmpps-server records from ").and(Fix::either(
        "`xmpp cluster dns`",
        "status.dns.zone of XmppCluster <cluster> (they require spec.expose)",
    ))
}

fn addresses<'a>(facts: &'a Facts, host: &str) -> Option<&'a Found<Vec<IpAddr>>> {
    let mut hosts = facts.federation.hosts.iter();
    hosts.find(|it| it.name == host).map(|it| &it.addresses)
}

/// Without SRV records, remote servers connect to port 5269 of the name itself.
fn missing(facts: &Facts, of: &FederatedName) -> Finding {
    let name = &of.name;
    let is_member = |ip: &IpAddr| {
        facts.statuses().any(|status| {
            let mut hosts = status
                .peers
                .iter()
                .map(|it| &it.address)
                .chain([&status.address]);
            hosts.any(|it| it.host() == ip.to_string() || it.host() == name)
        })
    };
    let (severity, what) = match addresses(facts, name) {
        Some(Found::Some(ips)) if ips.iter().any(is_member) => (
            Severity::Notice,
            format!(
                "{name} has no SRV records for remote servers, so they use only port 5269 of its \
                 own addresses"
            ),
        ),
        // The listed servers may have fixed addresses.
        _ if of.mode == FederationMode::List => (
            Severity::Notice,
            format!("{name} has no SRV records for remote servers, so they need a fixed address"),
        ),
        _ => (
            Severity::Warning,
            format!(
                "{name} has no SRV records for remote servers, so they may not find the cluster"
            ),
        ),
    };
    let object = format!("record _xmpp-server._tcp.{name} SRV");
    Finding::new(Code::SrvMissing, severity, object, what)
        .with_evidence_line("neither _xmpp-server nor _xmpps-server exists")
        .with_fix(publish())
}

fn record(facts: &Facts, label: &str, owner: &str, record: &Srv) -> Option<Finding> {
    let fault = |code, what: String| {
        Finding::new(code, Severity::Fault, format!("record {owner} SRV"), what)
            .with_evidence_line(zone::seen(owner, record))
    };
    let Srv { target, port, .. } = record;
    if target.is_empty() {
        // Direct TLS is optional.
        let what =
            format!("the SRV record at {owner} tells remote servers that there is no service");
        return (label == "_xmpp-server")
            .then(|| fault(Code::SrvNoService, what).with_fix(publish()));
    }
    if serves_something_else(facts, label, *port) {
        let what =
            format!("the SRV record at {owner} points to port {port}, which has another protocol");
        return Some(fault(Code::SrvWrongPort, what).with_fix(publish()));
    }
    match addresses(facts, target)? {
        Found::Failed(_) => None,
        Found::None => {
            let what = format!("the target {target} of {owner} has no A or AAAA record");
            Some(fault(Code::SrvTargetNoAddress, what).with_fix(zone::address(target, &[])))
        }
        Found::Some(ips) => {
            let mut closed = facts.federation.closed.iter();
            let (address, error) =
                closed.find(|(it, _)| it.port() == *port && ips.contains(&it.ip()))?;
            let what = format!(
                "the port for remote servers at {address} is unreachable from this machine"
            );
            let finding = Finding::new(
                Code::PortUnreachable,
                Severity::Warning,
                format!("port {address}"),
                what,
            )
            .with_evidence_line(zone::seen(owner, record))
            .with_evidence_line(error)
            .with_fix(
                Fix::new(format!(
                    "allow TCP port {port} to {target} in the firewall, or correct the record"
                ))
                .and(Fix::either(
                    "",
                    "; also check the NetworkPolicies of the namespace, and spec.expose of \
                     XmppCluster <cluster>",
                )),
            );
            Some(finding)
        }
    }
}

/// A port that no node has may belong to a load balancer.
fn serves_something_else(facts: &Facts, label: &str, port: u16) -> bool {
    let federation = facts.statuses().filter_map(|it| it.federation.as_ref());
    let ports = federation.flat_map(|it| &it.ports);
    let own: Vec<&FederationPort> = ports.filter(|it| it.address.port() == port).collect();
    match own.is_empty() {
        true => facts
            .statuses()
            .flat_map(listening)
            .any(|(_, it)| it.port() == port),
        false => own.iter().all(|it| it.service() != label),
    }
}

#[cfg(test)]
mod tests {
    use xmpp_node_api::status::FederationStatus;
    use xmpp_node_api::testing::{NOW, sample};

    use super::*;
    use crate::facts::{Federation, Host, Lookup, Node};

    /// The codes for one `_xmpp-server` record with this target and port, or for none.
    fn codes(record: Option<(&str, u16)>) -> Vec<String> {
        let mut status = sample(1);
        let port = |(port, direct_tls): (u16, bool)| FederationPort {
            address: ([192, 0, 2, 1], port).into(),
            direct_tls,
            error: None,
        };
        status.federation = Some(Box::new(FederationStatus {
            names: vec![FederatedName {
                name: "a.test".to_owned(),
                mode: FederationMode::Open,
                ..FederatedName::default()
            }],
            ports: [(5269, false), (5270, true)].map(port).into(),
            ..FederationStatus::default()
        }));
        let srv = |(target, port): (&str, u16)| {
            Found::Some(vec![Srv {
                priority: 0,
                weight: 0,
                port,
                target: target.to_owned(),
                ttl: 60,
            }])
        };
        let lookup = |label, found| Lookup {
            owner: format!("{label}._tcp.a.test"),
            found,
        };
        let host = |name: &str, addresses| Host {
            name: name.to_owned(),
            alias: None,
            addresses,
        };
        let facts = Facts {
            nodes: vec![Node {
                at: String::new(),
                named: true,
                asked: NOW,
                took_ms: 0,
                reported: Ok(status),
            }],
            federation: Federation {
                services: vec![
                    lookup("_xmpp-server", record.map_or(Found::None, srv)),
                    lookup("_xmpps-server", Found::None),
                ],
                hosts: vec![
                    host("one.test", Found::Some(vec![[192, 0, 2, 1].into()])),
                    host("none.test", Found::None),
                ],
                closed: vec![(([192, 0, 2, 1], 9).into(), "refused".to_owned())],
                trial: None,
            },
            ..Facts::default()
        };
        findings(&facts).into_iter().map(|it| it.code).collect()
    }

    #[test]
    fn each_error_in_a_record_for_servers_has_its_finding() {
        for (record, expected) in [
            (Some(("one.test", 5269)), ""),
            (Some(("one.test", 443)), ""),
            (None, "srv_missing"),
            (Some(("", 0)), "srv_no_service"),
            (Some(("one.test", 5270)), "srv_wrong_port"),
            (Some(("none.test", 5269)), "srv_target_no_address"),
            (Some(("one.test", 9)), "port_unreachable"),
        ] {
            assert_eq!(codes(record).join(" "), expected, "{record:?}");
        }
    }
}
