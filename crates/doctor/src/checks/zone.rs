//! Writes DNS records as lines for a zone file.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::NodeStatus;

use crate::facts::{Facts, Found, Service, Srv};
use crate::fix::Fix;
use crate::observe::{Target, listening, targets};
use crate::records::TTL;

/// A corrected record keeps a time to live of up to one day.
const LONGEST_TTL: u32 = 86_400;

/// A record as DNS has it.
pub(super) fn seen(owner: &str, record: &Srv) -> String {
    let Srv {
        priority,
        weight,
        port,
        target,
        ttl,
    } = record;
    format!("{owner}. {ttl} IN SRV {priority} {weight} {port} {target}.")
}

/// The corrected record, with the right owner.
pub(super) fn corrected(owner: &str, record: &Srv) -> String {
    let ttl = match record.ttl {
        0 => TTL,
        ttl => ttl.min(LONGEST_TTL),
    };
    seen(
        owner,
        &Srv {
            ttl,
            ..record.clone()
        },
    )
}

/// An address record.
pub(super) fn address(host: &str, addresses: &[std::net::IpAddr]) -> String {
    if addresses.is_empty() {
        return format!("{host}. {TTL} IN A <the address of that node>");
    }
    let lines: Vec<String> = addresses
        .iter()
        .map(|address| {
            let kind = if address.is_ipv4() { "A" } else { "AAAA" };
            format!("{host}. {TTL} IN {kind} {address}")
        })
        .collect();
    lines.join("\n")
}

/// The records that a service needs, one for each known node.
pub(super) fn wanted(facts: &Facts, service: Service) -> Fix {
    if !super::floating::addresses(facts).is_empty() {
        return super::floating::publish();
    }

    let known = targets(facts);
    if !known.is_empty() {
        return leading_to(facts, service, &known);
    }
    let domain = facts.domain.as_deref().unwrap_or_default();
    let (priority, weight) = service.usual_order();
    let record = Srv {
        priority,
        weight,
        port: service.default_port(),
        target: format!("<node>.{domain}"),
        ttl: TTL,
    };
    let owner = facts.owner(service);
    by_kubernetes(&owner).map_or_else(|| publish(seen(&owner, &record)), Fix::new)
}

/// The records that lead to a service at these nodes, with missing address records.
pub(super) fn leading_to(facts: &Facts, service: Service, nodes: &[Target<'_>]) -> Fix {
    let owner = facts.owner(service);
    if let Some(fix) = by_kubernetes(&owner) {
        return Fix::new(fix);
    }
    let (priority, weight) = service.usual_order();
    let mut lines = Vec::new();
    for node in nodes {
        let port = node.status.and_then(|status| port(status, service));
        let record = Srv {
            priority,
            weight,
            port: port.unwrap_or_else(|| default_port(facts, service)),
            target: node.host.clone(),
            ttl: TTL,
        };
        lines.push(seen(&owner, &record));
        let hosts = facts.resolvers.iter().flat_map(|resolver| &resolver.hosts);
        let mut hosts = hosts.filter(|host| host.name == node.host);
        if hosts.any(|host| host.addresses == Found::None) {
            lines.push(address(&node.host, node.ip.as_slice()));
        }
    }
    lines.sort();
    lines.dedup();
    publish(lines.join("\n"))
}

/// The fix that publishes these records. The names and ports of pods are of no use outside
/// Kubernetes, so there the operator's records replace them.
pub(super) fn publish(records: String) -> Fix {
    Fix::either(
        records,
        "programs in Kubernetes find the members through the Service <cluster>; for external \
         programs, set spec.expose of XmppCluster <cluster>, and publish the records from \
         status.dns.zone",
    )
}

/// The fix for names of Kubernetes Services, whose records cannot be edited: they exist for each
/// ready pod.
fn by_kubernetes(owner: &str) -> Option<String> {
    let [_, _, service, namespace, "svc", ..] = owner.split('.').collect::<Vec<_>>()[..] else {
        return None;
    };
    Some(format!(
        "list the endpoints of the Service with `kubectl get endpointslices -n {namespace} -l \
         kubernetes.io/service-name={service}`; if there are none, run `kubectl xmpp doctor -n \
         {namespace}` to find the cause",
        service = word(service)
    ))
}

/// The port of a service at a node.
pub(super) fn port(status: &NodeStatus, service: Service) -> Option<u16> {
    let listening = listening(status).into_iter();
    let mut of_service = listening.filter(|(known, _)| *known == service);
    of_service.next().map(|(_, at)| at.port())
}

/// The port of a service at any node, or the default port.
fn default_port(facts: &Facts, service: Service) -> u16 {
    let mut reported = facts.statuses().filter_map(|status| port(status, service));
    reported.next().unwrap_or_else(|| service.default_port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_corrected_record_has_the_right_owner_and_a_usual_time_to_live() {
        let record = Srv {
            priority: 1,
            weight: 2,
            port: 5223,
            target: "xmpp1.example.test".to_owned(),
            ttl: 0,
        };
        assert_eq!(
            corrected("_xmpp-component._tcp.example.test", &record),
            "_xmpp-component._tcp.example.test. 3600 IN SRV 1 2 5223 xmpp1.example.test."
        );
        assert_eq!(
            address("a.test", &["::1".parse().expect("an address")]),
            "a.test. 3600 IN AAAA ::1"
        );
    }
}
