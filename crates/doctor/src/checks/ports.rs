//! Finds closed ports, and ports with another service.

use xmpp_node_api::shell::word;

use super::zone;
use crate::code::Code;
use crate::facts::{Facts, Port, Reach, Service};
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::observe::{Target, records, targets};
use crate::records::FLOATING;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let wanted = facts.ports.iter().filter(|port| !port.of.is_empty());
    wanted
        .filter(|port| !explained(facts, port))
        .filter_map(|port| finding(facts, port))
        .collect()
}

/// Whether another finding explains the port, as for a record with the wrong port.
fn explained(facts: &Facts, port: &Port) -> bool {
    let by_node = |name: &String| facts.statuses().any(|status| status.name == *name);
    let instead = |other: &Port| {
        other.service == port.service
            && other.address.ip() == port.address.ip()
            && matches!(other.reach, Reach::Served { .. })
    };
    !port.of.iter().any(by_node) && facts.ports.iter().any(instead)
}

/// Whether the port is that of a member which is not ready, and so turns clients away.
fn turns_away(facts: &Facts, port: &Port) -> bool {
    let is_for_users = port.service != Service::Peer;
    let mut unready = facts.statuses().flat_map(|status| {
        let peers = status.peers.iter();
        let peers = peers.filter(|it| it.health.as_ref().is_some_and(|it| !it.ready.ok));
        let own = (!status.ready.ok).then_some(&status.name);
        peers.map(|it| &it.name).chain(own)
    });
    is_for_users && unready.any(|name| port.of.contains(name))
}

/// Whether the port is closed on purpose. Only a node's own status says so for certain.
fn refuses(facts: &Facts, port: &Port) -> bool {
    let mut own = facts.statuses().filter(|it| port.of.contains(&it.name));
    turns_away(facts, port) && own.next().is_none_or(|it| it.refuses_connections)
}

/// How to open a port, depending on the node behind it.
fn opened(facts: &Facts, port: &Port) -> Fix {
    let at = port.address;
    let ip = at.ip();
    let number = at.port();
    if super::floating::addresses(facts).contains(&ip) {
        return Fix::new(format!(
            "check that keepalived has assigned {ip} to a member, and open TCP port {number} to it in firewalls"
        ));
    }

    let runs = facts
        .statuses()
        .any(|status| port.of.contains(&status.name));
    // The service is available at another address of the same host.
    let elsewhere = facts.ports.iter().any(|other| {
        other.service == port.service
            && other.of.iter().any(|name| port.of.contains(name))
            && matches!(other.reach, Reach::Served { .. })
    });
    if elsewhere {
        let key = port.service.key();
        return Fix::either(
            format!(
                "configure the node to listen on that address too (`{key} = \"[::]:{number}\"` in \
                 its node.toml, then `xmpp disable` and `xmpp enable`)"
            ),
            "check that the Services of spec.expose and the NetworkPolicies cover that address",
        )
        .and(format!(", or remove the DNS record for {ip}"));
    }
    let open = Fix::either(
        format!("open TCP port {number} to {ip} in firewalls and network policies"),
        format!(
            "open TCP port {number} to {ip} in firewalls and in the NetworkPolicies of the \
             namespace; for external access, also check spec.expose of XmppCluster <cluster>"
        ),
    );
    if runs {
        return open;
    }
    let is_member = |node: &Target<'_>| node.ip == Some(ip) || port.of.contains(&node.host);
    let members = targets(facts);
    // The node answers at the address that the other members use, so the address in DNS is
    // outdated.
    let moved = |node: &&Target<'_>| {
        let here = node
            .ip
            .filter(|other| *other != ip && port.of.contains(&node.host));
        let served = |other| {
            facts
                .port((other, number).into(), port.service)
                .map(|it| &it.reach)
        };
        matches!(here.and_then(served), Some(Reach::Served { .. }))
    };
    if let Some(node) = members.iter().find(moved) {
        let right = zone::address(&node.host, node.ip.as_slice());
        return Fix::new(format!(
            "{} has a different address; replace the record for {ip} with:\n{right}",
            node.node
        ));
    }
    if members.is_empty() || members.iter().any(is_member) {
        return Fix::either(
            "start the node that should listen there, or ",
            "check the members with `kubectl xmpp status <cluster>`, or ",
        )
        .and(open);
    }
    let owner = facts.owner(port.service);
    let resolvers = facts.resolvers.iter();
    let records = resolvers.flat_map(|resolver| records(resolver, &owner));
    let stale = records.filter(|record| record.port == number && port.of.contains(&record.target));
    let mut stale: Vec<String> = stale.map(|record| zone::seen(&owner, record)).collect();
    stale.dedup();
    let remove = format!("remove this record\n{}", stale.join("\n"));

    // Backups do not contain the floating addresses, so after a restore only DNS knows them.
    let floating = format!("{FLOATING}.{}", facts.domain.as_deref().unwrap_or_default());
    if port.of.contains(&floating) {
        return Fix::either(
            format!("no member has that floating address: run `xmpp cluster keepalived {ip}` on each member, or ", ip = word(ip)),
            "no member has that address: ",
        )
        .and(remove);
    }
    Fix::new(format!("no member has that address: {remove}"))
}

/// Whether the doctor runs in a pod that may have no route to this port.
fn is_beyond_pod(facts: &Facts, port: &Port) -> bool {
    let own = facts.statuses().next();
    facts.is_pod_view
        && port.service != Service::Peer
        && own.is_some_and(|it| !port.of.contains(&it.name))
}

fn finding(facts: &Facts, port: &Port) -> Option<Finding> {
    let at = port.address;
    let shown = port.service.shown();
    let of = port.of.join(", ");
    let object = format!("port {at} of {of}");
    // Peers can use the other servers of this service.
    let elsewhere = facts
        .ports
        .iter()
        .any(|other| other.service == port.service && matches!(other.reach, Reach::Served { .. }));
    let severity = match (port.service, elsewhere) {
        _ if facts.is_unused(port.service) => Severity::Notice,
        (Service::Component | Service::Client, false) => Severity::Fault,
        _ => Severity::Warning,
    };
    match &port.reach {
        Reach::Served { .. } => None,
        Reach::Closed(_) if refuses(facts, port) => None,
        Reach::Closed(reason) if is_beyond_pod(facts, port) => {
            let what = format!(
                "the port for {shown} on {of} is unreachable from this pod, whose NetworkPolicy may \
                 block the test"
            );
            let finding = Finding::new(Code::PortUnreachable, Severity::Notice, object, what);
            let domain = facts.domain.as_deref().unwrap_or_default();
            let fix = format!(
                "run `xmpp doctor --domain {domain}` outside Kubernetes",
                domain = word(domain)
            );
            Some(
                finding
                    .with_evidence_line(format!("{at}: {reason}"))
                    .with_fix(fix),
            )
        }
        Reach::Closed(reason) => {
            let what = format!("the port for {shown} on {of} is unreachable from this machine");
            let finding = Finding::new(Code::PortUnreachable, severity, object, what);
            let finding = finding.with_evidence_line(format!("{at}: {reason}"));
            Some(finding.with_fix(opened(facts, port)))
        }
        Reach::Odd(_) if turns_away(facts, port) => None,
        Reach::Odd(reason) => {
            let what =
                format!("the port for {shown} on {of} is open, but does not respond as expected");
            let finding = Finding::new(Code::WrongService, severity, object, what);
            Some(
                finding
                    .with_evidence_line(format!("{at}: {reason}"))
                    .with_fix(format!(
                        "check which program listens on the port (`ss -ltnp 'sport = :{}'` on that \
                 machine); if the program is xmpp-node, check the node's domain and log",
                        at.port()
                    )),
            )
        }
    }
}
