//! Derives from the known facts what to test next: admin ports of members, ports of nodes and SRV
//! records, servers of a bridge.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use tokio::net::lookup_host;
use tokio::time::timeout;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::status::NodeStatus;

use super::dns::retain_routable;
use super::records;
use crate::facts::{Facts, Found, Service, Srv};
use crate::records::https_host;

/// A port to test.
pub(super) struct ProbeTarget {
    pub(super) address: SocketAddr,
    pub(super) service: Service,
    /// Names of the nodes and SRV targets with this port; empty for a guess.
    pub(super) of: Vec<String>,
}

/// The longest wait for the address of a host.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Admin ports of the members that the nodes name, and of the hosts in DNS, except for nodes that
/// have answered.
pub(super) fn admin_ports(facts: &Facts) -> Vec<HostPort> {
    let port = |status: &NodeStatus| Some(status.serves.as_ref()?.admin?.port());
    let port = facts
        .statuses()
        .find_map(port)
        .unwrap_or(DEFAULT_ADMIN_PORT);
    let answered: Vec<_> = facts.statuses().map(|status| status.id).collect();
    let members = facts.statuses().flat_map(|status| &status.peers);
    let members = members.filter(|peer| !answered.contains(&peer.id));
    let mut found: Vec<HostPort> = members.map(|peer| peer.address.with_port(port)).collect();
    let own: Vec<&str> = facts
        .statuses()
        .map(|status| status.address.host())
        .collect();
    let is_member = |ip: &IpAddr| {
        let mut peers = facts.statuses().flat_map(|status| &status.peers);
        let host = ip.to_string();
        let is_floating_address = facts
            .statuses()
            .any(|it| it.floating_addresses().contains(ip));
        is_floating_address
            || own.contains(&host.as_str())
            || peers.any(|peer| peer.address.host() == host)
    };
    for (target, host) in hosts(facts) {
        // A member with both IP versions is asked at the address that it advertises.
        let mut others = addresses(facts, &target).into_iter();
        let known =
            is_member(&host) || others.any(|it| it.is_ipv4() != host.is_ipv4() && is_member(&it));
        if let Ok(at) = HostPort::new(&host.to_string(), port)
            && !known
        {
            found.push(at);
        }
    }
    found.sort();
    found.dedup();
    found.retain(|at| facts.nodes.iter().all(|node| node.at != at.to_string()));
    found
}

/// The addresses of the targets of all services, each with its target.
fn hosts(facts: &Facts) -> Vec<(String, IpAddr)> {
    let mut found = Vec::new();
    for resolver in &facts.resolvers {
        for service in Service::PUBLIC {
            for record in records(resolver, &facts.owner(service)) {
                let of_target = addresses(facts, &record.target);
                found.extend(of_target.into_iter().map(|ip| (record.target.clone(), ip)));
            }
        }
    }
    found.sort();
    found.dedup();
    found
}

/// All addresses of a host, from any DNS server.
pub(crate) fn addresses(facts: &Facts, name: &str) -> Vec<IpAddr> {
    let hosts = facts.resolvers.iter().flat_map(|resolver| &resolver.hosts);
    let mut found: Vec<IpAddr> = hosts
        .filter(|host| host.name == name)
        .filter_map(|host| match &host.addresses {
            Found::Some(addresses) => Some(addresses.clone()),
            Found::None | Found::Failed(_) => None,
        })
        .flatten()
        .collect();
    found.sort_unstable();
    found.dedup();
    found
}

/// All ports in the nodes' status and in SRV records. For each address in a record, also the other
/// ports where the service might be.
pub(super) async fn ports(facts: &Facts) -> Vec<ProbeTarget> {
    let mut probes: BTreeMap<(SocketAddr, Service), Vec<String>> = BTreeMap::new();
    let mut guesses: Vec<(Service, u16)> = Service::PUBLIC
        .map(|service| (service, service.default_port()))
        .into();
    let found = facts
        .statuses()
        .map(|status| look_up(status.address.host()));
    for (status, own) in facts.statuses().zip(join_all(found).await) {
        for (service, listen) in listening(status) {
            guesses.push((service, listen.port()));
            // A node that listens on all addresses is tested at the address that other nodes use.
            let at = match listen.ip().is_unspecified() {
                true => own.as_slice(),
                false => &[listen.ip()],
            };
            for ip in at {
                let address = SocketAddr::new(*ip, listen.port());
                let of = probes.entry((address, service)).or_default();
                of.push(status.name.clone());
            }
        }
    }
    for resolver in &facts.resolvers {
        for service in Service::PUBLIC {
            for record in records(resolver, &facts.owner(service)) {
                for ip in addresses(facts, &record.target) {
                    let at = (SocketAddr::new(ip, record.port), service);
                    probes.entry(at).or_default().push(record.target.clone());
                    for (_, port) in guesses.iter().filter(|(of, _)| *of == service) {
                        probes
                            .entry((SocketAddr::new(ip, *port), service))
                            .or_default();
                    }
                }
            }
        }
    }
    // Members with a wrong address in DNS are also tested at their real one.
    let members = targets(facts);
    for ip in members.iter().filter_map(|node| node.ip) {
        for (service, port) in &guesses {
            probes
                .entry((SocketAddr::new(ip, *port), *service))
                .or_default();
        }
    }
    let probes = probes.into_iter().map(|((address, service), mut of)| {
        of.sort();
        of.dedup();
        ProbeTarget {
            address,
            service,
            of,
        }
    });
    probes.collect()
}

/// A member with the values that DNS should have.
pub(crate) struct Target<'a> {
    /// Name of the node.
    pub(crate) node: &'a str,
    /// Name of its host.
    pub(crate) host: String,
    /// The member's IP address, if the other nodes use one.
    pub(crate) ip: Option<IpAddr>,
    /// The member's status, if it was asked.
    pub(crate) status: Option<&'a NodeStatus>,
}

/// All known members, without duplicates.
pub(crate) fn targets(facts: &Facts) -> Vec<Target<'_>> {
    let domain = facts.domain.as_deref().unwrap_or_default();
    let target = |node, address: &HostPort, status| {
        let host = address.host().trim_end_matches('.');
        let ip = host.parse().ok();
        let host = match ip.is_none() && host.contains('.') {
            true => host.to_owned(),
            // SRV targets need a complete name, but nodes may use a short one.
            false => format!("{node}.{domain}"),
        };
        Target {
            node,
            host,
            ip,
            status,
        }
    };
    let asked = facts
        .statuses()
        .map(|status| target(&status.name, &status.address, Some(status)));
    let mut found: Vec<Target<'_>> = asked.collect();
    for peer in facts.statuses().flat_map(|status| &status.peers) {
        if !found.iter().any(|known| known.node == peer.name) {
            found.push(target(&peer.name, &peer.address, None));
        }
    }
    found
}

/// The host name in the cluster's links, if it is in the domain. The DNS servers that are asked
/// need not know other zones, and on Kubernetes the name belongs to an Ingress.
pub(crate) fn https_name(facts: &Facts) -> Option<String> {
    let mut offers = facts.statuses().filter_map(|it| it.web_apps.as_ref());
    let url = offers.find_map(|it| it.client.as_ref()?.url.as_deref())?;
    let (name, _) = https_host(url)?;

    let labels = name.strip_suffix(facts.domain.as_deref()?)?;
    let is_in_domain = labels.is_empty() || labels.ends_with('.');
    (is_in_domain && !facts.is_pod_view).then_some(name)
}

/// The addresses in a node's status.
pub(crate) fn listening(status: &NodeStatus) -> Vec<(Service, SocketAddr)> {
    let Some(serves) = &status.serves else {
        return Vec::new();
    };
    [
        (Service::Component, Some(serves.component)),
        (Service::Client, serves.client),
        (Service::ClientDirect, serves.client_direct),
        (
            Service::Browser,
            status.web_apps.as_ref().and_then(|offer| offer.websocket),
        ),
        (Service::Peer, Some(serves.peer)),
    ]
    .into_iter()
    .filter_map(|(service, at)| Some((service, at?)))
    .collect()
}

/// Some addresses of a host from the system's resolver, without those that have no route from this
/// machine.
async fn look_up(host: &str) -> Vec<IpAddr> {
    let found = timeout(LOOKUP_TIMEOUT, lookup_host((host, 0))).await;
    let found = found.ok().and_then(Result::ok).into_iter().flatten();
    let mut found: Vec<IpAddr> = found.map(|at| at.ip()).take(4).collect();
    retain_routable(&mut found);
    found
}

/// The servers of a bridge: the given ones, or those of its SRV records by priority.
pub(super) async fn of_bridge(
    given: &[HostPort],
    facts: &Facts,
) -> Vec<(String, Option<SocketAddr>)> {
    let given = &given[..given.len().min(MAX_SERVERS)];
    let hosts = join_all(given.iter().map(|server| look_up(server.host()))).await;
    let mut found = Vec::new();
    for (server, ips) in given.iter().zip(hosts) {
        if ips.is_empty() {
            found.push((server.to_string(), None));
        }
        let at = |ip| (server.to_string(), Some(SocketAddr::new(ip, server.port())));
        found.extend(ips.into_iter().map(at));
    }
    if given.is_empty() {
        let owner = facts.owner(Service::Component);
        let mut all: Vec<&Srv> = facts
            .resolvers
            .iter()
            .flat_map(|resolver| records(resolver, &owner))
            .collect();
        all.sort();
        for record in all {
            let name = format!("{}:{}", record.target, record.port);
            let of_target = addresses(facts, &record.target);
            let at = of_target
                .into_iter()
                .map(|ip| (name.clone(), Some(SocketAddr::new(ip, record.port))));
            found.extend(at);
        }
    }
    let mut seen = Vec::new();
    found.retain(|(_, at)| {
        let new = at.is_none() || !seen.contains(at);
        seen.push(*at);
        new
    });
    found.truncate(MAX_SERVERS);
    found
}

/// The admin port of images and packages.
const DEFAULT_ADMIN_PORT: u16 = 8443;
/// The most servers for a trial handshake.
const MAX_SERVERS: usize = 32;
