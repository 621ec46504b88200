//! Asks DNS servers for the SRV records of a domain and their targets. If records are missing, it
//! also tries likely misspellings.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use futures::future::join_all;
use hickory_resolver::proto::rr::{Name, RData, Record, RecordType};
use tokio::time::timeout;
use xmpp_net::dns::{self, resolver};

use crate::facts::{Found, Host, Lookup, Resolver, SERVER_LABELS, Service, Srv};

/// The longest wait for one answer.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest wait of one attempt. A server that has to ask others may take longer; the next
/// attempt then finds the answer there.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The most records and targets; a cluster has at most 32 members.
const MAX_RECORDS: usize = 32;

/// Asks one DNS server, or those of the system, for the records of the public services at `owners`,
/// for their targets, and for the further `hosts`.
pub(super) async fn ask(
    server: Option<SocketAddr>,
    domain: &str,
    owners: &[String; Service::PUBLIC.len()],
    hosts: &[String],
) -> Resolver {
    let name = server.map_or_else(|| "the system's".to_owned(), |server| server.to_string());
    let resolver = match resolver(server, ATTEMPT_TIMEOUT) {
        Ok(resolver) => resolver,
        Err(error) => {
            let found = Found::Failed(error.to_string());
            let services = owners.iter().cloned().map(|owner| Lookup {
                owner,
                found: found.clone(),
            });
            return Resolver {
                name,
                services: services.collect(),
                hosts: Vec::new(),
            };
        }
    };
    let wanted = owners.iter().cloned();
    let mut services = join_all(wanted.map(|owner| srv(&resolver, owner))).await;
    let missing = Service::PUBLIC.iter().zip(&services);
    let missing = missing.filter(|(_, lookup)| lookup.found == Found::None);
    let below = |service: &Service, owner: &str| {
        let front = format!("{}.", service.label());
        owner.strip_prefix(&front).unwrap_or(domain).to_owned()
    };
    let misspelt: BTreeSet<String> = missing
        .flat_map(|(service, lookup)| misspellings(*service, &below(service, &lookup.owner)))
        .collect();
    let misspelt = misspelt.into_iter().map(|owner| srv(&resolver, owner));
    let misspelt = join_all(misspelt).await;
    services.extend(
        misspelt
            .into_iter()
            .filter(|lookup| matches!(lookup.found, Found::Some(_))),
    );
    let targets: BTreeSet<&str> = services
        .iter()
        .filter_map(|lookup| match &lookup.found {
            Found::Some(records) => Some(records),
            Found::None | Found::Failed(_) => None,
        })
        .flatten()
        .map(|record| record.target.as_str())
        .filter(|target| !target.is_empty())
        .chain(hosts.iter().map(String::as_str))
        .collect();
    let targets = targets.into_iter().take(2 * MAX_RECORDS);
    let hosts = join_all(targets.map(|target| host(&resolver, target))).await;
    Resolver {
        name,
        services,
        hosts,
    }
}

/// The SRV records for remote servers of these names, and the addresses of the names and of the
/// targets.
pub(super) async fn of_servers(
    server: Option<SocketAddr>,
    names: &[&str],
) -> (Vec<Lookup>, Vec<Host>) {
    // `ask` reports the error.
    let Ok(resolver) = resolver(server, ATTEMPT_TIMEOUT) else {
        return (Vec::new(), Vec::new());
    };
    let owners = names
        .iter()
        .flat_map(|name| SERVER_LABELS.map(|label| format!("{label}._tcp.{name}")));
    let services = join_all(owners.map(|owner| srv(&resolver, owner))).await;
    let mut targets: BTreeSet<&str> = names.iter().copied().collect();
    for lookup in &services {
        if let Found::Some(records) = &lookup.found {
            targets.extend(
                records
                    .iter()
                    .map(|it| &*it.target)
                    .filter(|it| !it.is_empty()),
            );
        }
    }
    let targets = targets.into_iter().take(2 * MAX_RECORDS);
    let hosts = join_all(targets.map(|target| host(&resolver, target))).await;
    (services, hosts)
}

/// Common misspellings of the owner name.
fn misspellings(service: Service, domain: &str) -> Vec<String> {
    let (word, other) = match service {
        Service::Component => ("xmpp-component", "jabber-component"),
        Service::Client => ("xmpp-client", "jabber-client"),
        Service::ClientDirect | Service::Browser | Service::Peer => {
            ("xmpps-client", "jabbers-client")
        }
    };
    let under = word.replace('-', "_");
    let joined = word.replace('-', "");
    [
        format!("_{word}s._tcp"),
        format!("_{under}._tcp"),
        format!("_{joined}._tcp"),
        format!("{word}._tcp"),
        format!("_{word}.tcp"),
        format!("_{word}._udp"),
        format!("_{word}._tls"),
        format!("_{word}"),
        format!("_{other}._tcp"),
        "_jabber._tcp".to_owned(),
        "_xmpp-server._tcp".to_owned(),
        // This name results from a missing final dot in the zone file.
        format!("_{word}._tcp.{domain}"),
    ]
    .map(|label| format!("{label}.{domain}"))
    .into()
}

async fn srv(resolver: &dns::Resolver, owner: String) -> Lookup {
    let found = look_up(resolver, &owner, RecordType::SRV).await;
    let read = |records: Vec<Record>| {
        let records = records.into_iter().filter_map(|record| match record.data {
            RData::SRV(srv) => Some(Srv {
                priority: srv.priority,
                weight: srv.weight,
                port: srv.port,
                target: srv.target.to_utf8().trim_end_matches('.').to_owned(),
                ttl: record.ttl,
            }),
            _ => None,
        });
        let mut records: Vec<Srv> = records.take(MAX_RECORDS).collect();
        records.sort();
        records
    };
    Lookup {
        owner,
        found: whole(found, read),
    }
}

async fn host(resolver: &dns::Resolver, name: &str) -> Host {
    let kinds = [RecordType::A, RecordType::AAAA, RecordType::CNAME];
    let answers = join_all(kinds.map(|kind| look_up(resolver, name, kind))).await;
    let mut addresses: Vec<IpAddr> = Vec::new();
    let mut alias = None;
    let mut failed = None;
    for answer in answers {
        match answer {
            Found::Some(records) => {
                for record in records {
                    match record.data {
                        RData::A(address) => addresses.push(IpAddr::V4(*address)),
                        RData::AAAA(address) => addresses.push(IpAddr::V6(*address)),
                        RData::CNAME(target) => {
                            alias = alias.or_else(|| {
                                Some(target.0.to_utf8().trim_end_matches('.').to_owned())
                            });
                        }
                        _ => {}
                    }
                }
            }
            Found::None => {}
            Found::Failed(reason) => failed = Some(reason),
        }
    }
    addresses.sort_unstable();
    addresses.dedup();
    retain_routable(&mut addresses);
    addresses.truncate(MAX_RECORDS);
    Host {
        name: name.to_owned(),
        alias,
        addresses: match failed {
            Some(reason) if addresses.is_empty() => Found::Failed(reason),
            _ if addresses.is_empty() => Found::None,
            _ => Found::Some(addresses),
        },
    }
}

/// Removes addresses without a route from this machine, such as IPv6 addresses in an IPv4 network,
/// unless there are no others. Clients do the same.
pub(super) fn retain_routable(addresses: &mut Vec<IpAddr>) {
    let is_routable = |ip: &IpAddr| {
        let any: IpAddr = match ip {
            IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
            IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
        };
        // `connect` on a UDP socket sends nothing. It only looks for a route.
        let socket = UdpSocket::bind((any, 0));
        socket.is_ok_and(|socket| socket.connect((*ip, 9)).is_ok())
    };
    if addresses.iter().any(is_routable) {
        addresses.retain(is_routable);
    }
}

/// Converts the records of an answer. An answer without usable ones counts as none.
fn whole(found: Found<Vec<Record>>, read: impl FnOnce(Vec<Record>) -> Vec<Srv>) -> Found<Vec<Srv>> {
    match found {
        Found::Some(records) => match read(records) {
            records if records.is_empty() => Found::None,
            records => Found::Some(records),
        },
        Found::None => Found::None,
        Found::Failed(reason) => Found::Failed(reason),
    }
}

async fn look_up(resolver: &dns::Resolver, name: &str, kind: RecordType) -> Found<Vec<Record>> {
    let Ok(mut name) = Name::from_utf8(name) else {
        return Found::Failed(format!("{name:?} is not a domain name"));
    };
    name.set_fqdn(true);
    match timeout(LOOKUP_TIMEOUT, resolver.lookup(name, kind)).await {
        Ok(Ok(answer)) => Found::Some(answer.answers().to_vec()),
        Ok(Err(error)) if error.is_nx_domain() || error.is_no_records_found() => Found::None,
        Ok(Err(error)) => Found::Failed(error.to_string()),
        Err(_) => Found::Failed(format!("no answer within {} s", LOOKUP_TIMEOUT.as_secs())),
    }
}
