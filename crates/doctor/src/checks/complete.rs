//! Checks whether the records of the domain lead to every member and to no other server. New
//! members are easily forgotten, and another system may use the same domain.

use std::net::IpAddr;

use super::zone;
use crate::code::Code;
use crate::facts::{Facts, Port, Reach, Service, Srv};
use crate::finding::{Finding, Severity};
use crate::observe::{Target, addresses, records, targets};

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    Service::PUBLIC
        .into_iter()
        .filter_map(|service| incomplete(facts, service))
        .chain(foreign(facts))
        .collect()
}

/// Finds a server that has neither the address nor a certificate of any member.
fn foreign(facts: &Facts) -> Vec<Finding> {
    let members = targets(facts);
    let floating = super::floating::addresses(facts);
    let is_member =
        |ip: IpAddr| floating.contains(&ip) || members.iter().any(|node| node.ip == Some(ip));
    let leaf = |port: &Port| match &port.reach {
        Reach::Served { chain, .. } => Some(chain.first()?.serial.clone()),
        Reach::Closed(_) | Reach::Odd(_) => None,
    };
    // The addresses of some members are unknown.
    if members.is_empty() || members.iter().any(|node| node.ip.is_none()) {
        return Vec::new();
    }
    let own = facts
        .ports
        .iter()
        .filter(|port| is_member(port.address.ip()));
    let mut own: Vec<String> = own.filter_map(leaf).collect();
    own.extend(
        facts
            .statuses()
            .map(|status| status.certificate.serial.clone()),
    );
    let strangers = facts.ports.iter().filter(|port| {
        let named = !port.of.is_empty() && !is_member(port.address.ip());
        named && leaf(port).is_some_and(|serial| !own.contains(&serial))
    });
    let found = strangers.map(|port| {
        let owner = facts.owner(port.service);
        let of = port.of.join(", ");
        let shown = port.service.shown();
        let what = format!("DNS directs {shown} to {of}, which serves the domain but is not a member of this cluster");
        let object = format!("record {owner} SRV");
        let finding = Finding::new(Code::ForeignServer, Severity::Warning, object, what);
        let resolvers = facts.resolvers.iter();
        let records = resolvers.flat_map(|resolver| records(resolver, &owner));
        let mut lines: Vec<String> = records
            .filter(|record| port.of.contains(&record.target))
            .map(|record| zone::seen(&owner, record))
            .collect();
        lines.dedup();
        let line = format!("{} presents a certificate that does not belong to any member", port.address);
        finding.with_evidence_line(line).with_fix(format!(
            "use a different domain for one of the two systems; if the other server is obsolete, remove its \
             DNS record:\n{}",
            lines.join("\n")
        ))
    });
    found.collect()
}

fn incomplete(facts: &Facts, service: Service) -> Option<Finding> {
    let owner = facts.owner(service);
    let resolvers = facts.resolvers.iter();
    let records: Vec<&Srv> = resolvers
        .flat_map(|resolver| records(resolver, &owner))
        .collect();
    let led_to: Vec<IpAddr> = records
        .iter()
        .flat_map(|record| addresses(facts, &record.target))
        .collect();
    let is_led_to = |node: &Target<'_>| {
        let by_name = |record: &&Srv| {
            record.target == node.host || record.target.split('.').next() == Some(node.node)
        };
        records.iter().any(by_name) || node.ip.is_some_and(|ip| led_to.contains(&ip))
    };
    let serves = |node: &Target<'_>| {
        let says = |status| zone::port(status, service).is_some();
        node.status.is_none_or(says)
    };
    let (there, missing): (Vec<_>, Vec<_>) = targets(facts)
        .into_iter()
        .filter(serves)
        .partition(is_led_to);
    // If no record leads to a known member, they lead to a load balancer.
    if there.is_empty() || missing.is_empty() {
        return None;
    }
    let names: Vec<&str> = missing.iter().map(|node| node.node).collect();
    let what = format!(
        "no SRV record points to {}, so connections cannot fail over to every member",
        names.join(", ")
    );
    let severity = match service {
        _ if facts.is_unused(service) => Severity::Notice,
        Service::Component => Severity::Warning,
        Service::Client | Service::ClientDirect | Service::Browser | Service::Peer => {
            Severity::Notice
        }
    };
    let object = format!("record {owner} SRV");
    let finding = Finding::new(Code::SrvIncomplete, severity, object, what);
    let mut hosts: Vec<&str> = records
        .iter()
        .map(|record| record.target.as_str())
        .collect();
    hosts.sort_unstable();
    hosts.dedup();
    Some(
        finding
            .with_evidence_line(format!("the records point to {}", hosts.join(", ")))
            .with_fix(zone::leading_to(facts, service, &missing)),
    )
}
