//! Checks the DNS records of the domain.

mod srv;

use self::srv::of_records;
use super::zone;
use crate::code::Code;
use crate::facts::{Facts, Found, Lookup, Resolver, Service, Srv};
use crate::finding::{Finding, Severity};
use crate::fix::Fix;
use crate::observe::https_name;

pub(super) fn findings(facts: &Facts) -> Vec<Finding> {
    let Some(domain) = &facts.domain else {
        return Vec::new();
    };
    let mut found: Vec<Finding> = facts.resolvers.iter().filter_map(unanswered).collect();
    for service in Service::PUBLIC {
        found.extend(facts.resolvers.iter().flat_map(|resolver| {
            let mut found = absent(facts, resolver, service);
            found.extend(of_records(facts, resolver, service, domain));
            found
        }));
        found.extend(differing(facts, service));
    }
    found.extend(https_name_missing(facts));
    found
}

fn https_name_missing(facts: &Facts) -> Option<Finding> {
    let name = https_name(facts)?;
    let resolver = facts.resolvers.iter().find(|resolver| {
        let mut hosts = resolver.hosts.iter();
        hosts.any(|host| host.name == name && host.addresses == Found::None)
    })?;

    let what = format!(
        "{name} has no address, so links to invitations, files, hooks and the web client do not work"
    );
    let finding = Finding::new(
        Code::HttpsNameMissing,
        Severity::Warning,
        format!("record {name}"),
        what,
    );
    let evidence = format!("{} returned no A or AAAA record", server(resolver));
    Some(finding.with_evidence_line(evidence).with_fix(Fix::either(
        format!("publish the records for {name} that `xmpp cluster dns` prints, or point that name to your proxy"),
        format!("point {name} to the address of the Ingress or Gateway of XmppCluster <cluster>"),
    )))
}

fn object(owner: &str) -> String {
    format!("record {owner} SRV")
}

/// The DNS server, as the subject of a sentence.
fn server(resolver: &Resolver) -> String {
    match resolver.name.parse::<std::net::SocketAddr>() {
        Ok(at) => format!("the DNS server {at}"),
        Err(_) => "the system's DNS server".to_owned(),
    }
}

/// Whether the nodes offer the service; `None` if no node answered.
fn is_served(facts: &Facts, service: Service) -> Option<bool> {
    let mut known = facts
        .statuses()
        .filter(|status| status.serves.is_some())
        .map(|status| zone::port(status, service).is_some())
        .peekable();
    known.peek()?;
    Some(known.any(|served| served))
}

/// The severity of a service that clients or bridges cannot find.
fn severity(facts: &Facts, service: Service) -> Severity {
    match (service, is_served(facts, service)) {
        _ if facts.is_unused(service) => Severity::Notice,
        (Service::Component, _) => Severity::Fault,
        (Service::Client, Some(true)) => Severity::Warning,
        // Clients without this record use STARTTLS.
        _ => Severity::Notice,
    }
}

fn unanswered(resolver: &Resolver) -> Option<Finding> {
    let failed = |lookup: &Lookup| match &lookup.found {
        Found::Failed(reason) => Some(format!("{}: {reason}", lookup.owner)),
        Found::Some(_) | Found::None => None,
    };
    let mut failed: Vec<String> = resolver.services.iter().filter_map(failed).collect();
    let hosts = resolver.hosts.iter();
    failed.extend(hosts.filter_map(|host| match &host.addresses {
        Found::Failed(reason) => Some(format!("{}: {reason}", host.name)),
        Found::Some(_) | Found::None => None,
    }));
    if failed.is_empty() {
        return None;
    }
    let name = &resolver.name;
    let what = format!("{} does not answer", server(resolver));
    let finding = Finding::new(
        Code::DnsUnanswered,
        Severity::Fault,
        format!("resolver {name}"),
        what,
    );
    Some(finding.with_evidence(failed).with_fix(
        "start the DNS server, or allow UDP and TCP traffic to it; to query another server, use \
         --dns IP:PORT",
    ))
}

/// Finds services without a record, or with a record that denies the service.
fn absent(facts: &Facts, resolver: &Resolver, service: Service) -> Vec<Finding> {
    let owner = facts.owner(service);
    let Some(lookup) = resolver.services.iter().find(|it| it.owner == owner) else {
        return Vec::new();
    };
    match &lookup.found {
        Found::Failed(_) => Vec::new(),
        Found::None => missing(facts, resolver, service),
        Found::Some(all) if all.iter().any(|record| record.target.is_empty()) => {
            no_service(facts, service, all)
        }
        Found::Some(_) => Vec::new(),
    }
}

fn missing(facts: &Facts, resolver: &Resolver, service: Service) -> Vec<Finding> {
    let is_off = service != Service::Component && is_served(facts, service) == Some(false);
    if is_off || facts.is_unused(service) {
        return Vec::new();
    }
    let right = facts.owner(service);
    let misspelt: Vec<(&str, &Srv)> = resolver
        .services
        .iter()
        .filter(|lookup| is_misspelling(facts, &lookup.owner, service))
        .filter_map(|lookup| match &lookup.found {
            Found::Some(records) => Some(records.iter().map(|one| (lookup.owner.as_str(), one))),
            Found::None | Found::Failed(_) => None,
        })
        .flatten()
        .filter(|(_, record)| !record.target.is_empty())
        .collect();
    // Clients without a record for direct TLS use STARTTLS on the other port.
    if misspelt.is_empty() && service == Service::ClientDirect {
        return Vec::new();
    }
    let Some((wrong, _)) = misspelt.first() else {
        let (severity, what) = if facts.is_pod_view {
            let users = service.shown();
            let what =
                format!("{right} has no SRV record, which only {users} outside Kubernetes need");
            (Severity::Notice, what)
        } else {
            // Bridges log these words, so administrators search for them.
            let what = format!("No DNS A or AAAA records for {right}: it has no SRV record");
            (severity(facts, service), what)
        };
        let finding = Finding::new(Code::SrvMissing, severity, object(&right), what)
            .with_evidence_line(format!(
                "{} returned no record for that name",
                server(resolver)
            ))
            .with_fix(zone::wanted(facts, service));
        return vec![finding];
    };
    let severity = severity(facts, service);
    let what = format!(
        "No DNS A or AAAA records for {right}: the SRV record is at {wrong}, which is the wrong \
         name for {}",
        service.shown()
    );
    // The port of another service would be wrong in this record too.
    let foreign = wrong.starts_with("_xmpp-server.");
    let fix = match foreign {
        true => zone::wanted(facts, service),
        false => {
            let corrected = misspelt
                .iter()
                .map(|(_, record)| zone::corrected(&right, record));
            zone::publish(corrected.collect::<Vec<_>>().join("\n"))
        }
    };
    let finding = Finding::new(Code::SrvWrongLabel, severity, object(&right), what)
        .with_evidence(misspelt.iter().map(|(at, record)| zone::seen(at, record)))
        .with_fix(fix);
    vec![finding]
}

/// Whether a found name is a misspelling of the service's record.
fn is_misspelling(facts: &Facts, found: &str, service: Service) -> bool {
    let is_right = |service: &Service| facts.owner(*service) == found;
    let is_for_servers =
        found.starts_with("_xmpp-server.") && facts.federated_names().next().is_some();
    if Service::PUBLIC.iter().any(is_right) || is_for_servers {
        return false;
    }
    let plain = |text: &str| text.replace(['_', '-'], "");
    let word = match service {
        Service::Component => "component",
        Service::Client => "xmppclient",
        Service::ClientDirect => "xmppsclient",
        Service::Browser | Service::Peer => return false,
    };
    let other = service != Service::ClientDirect
        && (found.starts_with("_jabber.") || found.starts_with("_xmpp-server."));
    let jabber = service == Service::Client && plain(found).starts_with("jabberclient");
    plain(found).contains(word) || jabber || other
}

fn no_service(facts: &Facts, service: Service, all: &[Srv]) -> Vec<Finding> {
    let served = is_served(facts, service);
    let alone = all.iter().all(|record| record.target.is_empty());
    if alone && service != Service::Component && served != Some(true) {
        return Vec::new();
    }
    let right = facts.owner(service);
    let what = match alone {
        true => format!("the SRV record at {right} marks the service as unavailable"),
        false => format!(
            "one SRV record at {right} marks the service as unavailable, but others point to \
             servers"
        ),
    };
    let seen = all.iter().filter(|record| record.target.is_empty());
    let others: Vec<&Srv> = all
        .iter()
        .filter(|record| !record.target.is_empty())
        .collect();
    let seen = seen.map(|it| {
        format!(
            "{right}. {} IN SRV {} {} {} .",
            it.ttl, it.priority, it.weight, it.port
        )
    });
    let fix = match others.is_empty() {
        true => zone::wanted(facts, service),
        false => Fix::new("remove the record with the target `.`"),
    };
    let severity = if alone {
        severity(facts, service)
    } else {
        Severity::Warning
    };
    let finding = Finding::new(Code::SrvNoService, severity, object(&right), what);
    vec![finding.with_evidence(seen).with_fix(fix)]
}

fn differing(facts: &Facts, service: Service) -> Option<Finding> {
    let right = facts.owner(service);
    // Caches decrease the time to live, so it is ignored.
    let answer = |resolver: &Resolver| -> Option<Vec<Srv>> {
        let lookup = resolver.services.iter().find(|it| it.owner == right)?;
        let mut found = match &lookup.found {
            Found::Some(records) => records.clone(),
            Found::None => Vec::new(),
            Found::Failed(_) => return None,
        };
        found.iter_mut().for_each(|record| record.ttl = 0);
        found.sort();
        Some(found)
    };
    let answers: Vec<(&str, Vec<Srv>)> = facts
        .resolvers
        .iter()
        .filter_map(|resolver| Some((resolver.name.as_str(), answer(resolver)?)))
        .collect();
    if answers.iter().all(|(_, one)| *one == answers[0].1) {
        return None;
    }
    let line = |(name, records): &(&str, Vec<Srv>)| {
        let text = |it: &Srv| format!("{} {} {} {}.", it.priority, it.weight, it.port, it.target);
        let records: Vec<String> = records.iter().map(text).collect();
        match records.is_empty() {
            true => format!("{name}: no record"),
            false => format!("{name}: {}", records.join(", ")),
        }
    };
    let finding = Finding::new(
        Code::DnsDiffers,
        Severity::Warning,
        object(&right),
        format!("DNS servers return different records for {right}"),
    );
    Some(
        finding.with_evidence(answers.iter().map(line)).with_fix(
            Fix::new(
                "publish the same records on all servers (increase the zone's serial number, or \
                 wait for caches to expire):",
            )
            .below(zone::wanted(facts, service)),
        ),
    )
}
