//! Checks each SRV record: its TTL, its target and its port.

use std::net::IpAddr;

use super::{object, severity};
use crate::checks::zone;
use crate::code::Code;
use crate::facts::{Facts, Found, Host, Reach, Resolver, Service, Srv};
use crate::finding::{Finding, Severity};
use crate::observe::{addresses, records, targets};

pub(super) fn of_records(
    facts: &Facts,
    resolver: &Resolver,
    service: Service,
    domain: &str,
) -> Vec<Finding> {
    let mut found = Vec::new();
    let right = facts.owner(service);
    for record in records(resolver, &right) {
        found.extend(ttl(&right, record));
        let host = resolver.hosts.iter().find(|it| it.name == record.target);
        let Some(host) = host else { continue };
        found.extend(alias(&right, record, host));
        found.extend(no_address(facts, service, domain, record, host));
        found.extend(wrong_port(facts, service, record));
    }
    found
}

fn ttl(right: &str, record: &Srv) -> Option<Finding> {
    const WEEK: u32 = 604_800;
    let effect = match record.ttl {
        0 => "answers are not cached, so every connection attempt depends on the DNS server",
        ttl if ttl > WEEK => "resolvers may keep using an outdated record until the TTL expires",
        _ => return None,
    };
    let what = format!("the TTL is {} s: {effect}", record.ttl);
    let finding = Finding::new(Code::SrvTtl, Severity::Notice, object(right), what);
    Some(
        finding
            .with_evidence_line(zone::seen(right, record))
            .with_fix(zone::corrected(right, record)),
    )
}

fn alias(right: &str, record: &Srv, host: &Host) -> Option<Finding> {
    let alias = host.alias.as_ref()?;
    let what = format!(
        "the target {} is an alias, which RFC 2782 forbids: many programs do not follow it",
        host.name
    );
    let target = alias.clone();
    let corrected = Srv {
        target,
        ..record.clone()
    };
    Some(
        Finding::new(Code::SrvTargetAlias, Severity::Warning, object(right), what)
            .with_evidence_line(zone::seen(right, record))
            .with_evidence_line(format!("{}. IN CNAME {alias}.", host.name))
            .with_fix(zone::corrected(right, &corrected)),
    )
}

fn no_address(
    facts: &Facts,
    service: Service,
    domain: &str,
    record: &Srv,
    host: &Host,
) -> Option<Finding> {
    if host.addresses != Found::None {
        return None;
    }
    let right = facts.owner(service);
    let name = &host.name;
    let doubled = name.strip_suffix(&format!(".{domain}"));
    let doubled = doubled.filter(|front| front.ends_with(domain));
    let literal: Option<IpAddr> = name.parse().ok();
    let (hint, fix) = match (doubled, literal) {
        (Some(front), _) => {
            let target = front.to_owned();
            let corrected = Srv {
                target,
                ..record.clone()
            };
            (
                ": the target has no trailing dot in the zone file, so the domain was appended to \
                 it",
                zone::corrected(&right, &corrected).into(),
            )
        }
        (None, Some(_)) => (
            ": an SRV target must be a host name, not an IP address",
            zone::wanted(facts, service),
        ),
        (None, None) => {
            let targets = targets(facts);
            let known = targets.iter().find(|target| target.host == *name);
            let known = known.and_then(|target| target.ip);
            ("", zone::address(name, known.as_slice()).into())
        }
    };
    let what = format!("No DNS A or AAAA records for {name}{hint}");
    // If one of several targets is missing, the others still work.
    let finding = Finding::new(
        Code::SrvTargetNoAddress,
        severity(facts, service),
        format!("record {name} A"),
        what,
    );
    Some(
        finding
            .with_evidence_line(zone::seen(&right, record))
            .with_fix(fix),
    )
}

/// Finds records with the wrong port, where another port of the host has the service.
fn wrong_port(facts: &Facts, service: Service, record: &Srv) -> Option<Finding> {
    let hosts = addresses(facts, &record.target);
    let tried: Vec<_> = hosts
        .iter()
        .filter_map(|ip| facts.port((*ip, record.port).into(), service))
        .collect();
    let served = |reach: &Reach| matches!(reach, Reach::Served { .. });
    if tried.is_empty() || tried.iter().any(|port| served(&port.reach)) {
        return None;
    }
    let instead = facts.ports.iter().find(|port| {
        port.service == service && hosts.contains(&port.address.ip()) && served(&port.reach)
    })?;
    let right = facts.owner(service);
    let what = format!(
        "port {} of {} is the wrong port for {}; the correct port is {}",
        record.port,
        record.target,
        service.shown(),
        instead.address.port()
    );
    let corrected = Srv {
        port: instead.address.port(),
        ..record.clone()
    };
    let evidence = tried.iter().map(|port| match &port.reach {
        Reach::Closed(reason) | Reach::Odd(reason) => format!("{}: {reason}", port.address),
        Reach::Served { .. } => format!("{}: answers", port.address),
    });
    let finding = Finding::new(
        Code::SrvWrongPort,
        severity(facts, service),
        object(&right),
        what,
    );
    Some(
        finding
            .with_evidence_line(zone::seen(&right, record))
            .with_evidence(evidence)
            .with_fix(zone::publish(zone::corrected(&right, &corrected))),
    )
}
