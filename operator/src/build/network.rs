//! Builds the NetworkPolicy of the members' pods.
//!
//! Incoming connections are allowed to the ports for bridges, clients and metrics from everywhere,
//! to the peer port from other members, to the admin port from the operator and from Jobs for
//! backups, and to the port for Jitsi's web server from its proxy. Outgoing connections are allowed
//! to other members, to DNS, and to the ports of the URLs of token keys, directories, webhooks, the
//! database and the bucket. With federation, other servers may connect from everywhere, and members
//! may connect to them. `spec.networkPolicy` replaces "everywhere" by lists of peers.
//!
//! The policy has an effect only if the network plugin enforces policies. The two internal ports
//! require mutual TLS in any case.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::crd::{Peer, RemoteAddressSpec};
use crate::model::cluster::Cluster;
use crate::model::names::{
    ADMIN_PORT, BACKUP, CLIENT_PORTS, COMPONENT_PORT_NAME, METRICS_PORT, PEER_PORT, SERVER_PORTS,
};
use crate::model::network;

/// Ports of name servers. Policies apply to the ports of pods, which are not 53 everywhere:
/// OpenShift's listen on 5353, Gardener's on 8053.
const DNS_PORTS: [u16; 3] = [53, 5353, 8053];

/// The private, shared and link-local networks of IPv4, in which pods, Nodes and the metadata
/// services of clouds are.
const PRIVATE: [&str; 5] = [
    "10.0.0.0/8",
    "100.64.0.0/10",
    "169.254.0.0/16",
    "172.16.0.0/12",
    "192.168.0.0/16",
];

/// The NetworkPolicy.
pub(super) fn policy(cluster: &Cluster, outgoing: &BTreeSet<u16>) -> Value {
    let members = json!([{ "podSelector": { "matchLabels": cluster.names.selector() } }]);
    let mut administrators = vec![json!({
        "namespaceSelector": {
            "matchLabels": { "kubernetes.io/metadata.name": cluster.settings.namespace },
        },
        "podSelector": { "matchLabels": { "app.kubernetes.io/name": "xmpp-operator" } },
    })];
    if cluster.spec.uses_backups() {
        administrators.push(json!({ "podSelector": { "matchLabels": {
            "app.kubernetes.io/name": BACKUP,
            "app.kubernetes.io/instance": cluster.names.cluster(),
        } } }));
    }

    let mut ingress = public_rules(cluster);
    ingress.extend([
        json!({ "ports": [port(PEER_PORT)], "from": members }),
        json!({ "ports": [port(ADMIN_PORT)], "from": administrators }),
    ]);
    ingress.extend(from_jitsi_proxy(cluster));

    let mut egress = vec![
        json!({ "ports": [port(PEER_PORT)], "to": members }),
        json!({ "ports": dns_ports() }),
    ];
    let urls = cluster.spec.key_urls().chain(cluster.spec.directory_urls());
    let urls = urls.chain(cluster.spec.webhooks().map(|it| it.url.as_str()));
    let of_urls: BTreeSet<u16> = urls.filter_map(port_of).collect();
    egress.extend(
        (&of_urls | outgoing)
            .into_iter()
            .map(|number| json!({ "ports": [port(number)] })),
    );
    egress.extend(to_webhook_services(cluster));
    egress.extend(to_other_servers(cluster));
    json!({
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": cluster.owned_meta(cluster.names.cluster()),
        "spec": {
            "podSelector": { "matchLabels": cluster.names.selector() },
            "policyTypes": ["Ingress", "Egress"],
            "ingress": ingress,
            "egress": egress,
        },
    })
}

/// The rules for the ports whose peers the owner chooses.
fn public_rules(cluster: &Cluster) -> Vec<Value> {
    let asked = cluster.spec.network_policy.clone().unwrap_or_default();
    let ports = cluster.service_ports().into_iter().map(|(name, number)| {
        let peers = match name {
            COMPONENT_PORT_NAME => &asked.bridge_peers,
            _ if SERVER_PORTS.iter().any(|it| it.0 == name) => &asked.server_peers,
            _ => &asked.client_peers,
        };
        (number, peers.as_deref())
    });

    let mut all = rules(&ports.collect::<Vec<_>>());
    all.extend(rules(&[(METRICS_PORT, asked.metrics_peers.as_deref())]));
    all
}

/// The ingress rules that open each port to its peers, or to all sources if it has no list.
pub(super) fn rules(ports: &[(u16, Option<&[Peer]>)]) -> Vec<Value> {
    let groups = ports.chunk_by(|a, b| a.1 == b.1);
    let rules = groups.filter_map(|group| {
        let ports: Vec<Value> = group.iter().map(|it| port(it.0)).collect();
        match group.first()?.1 {
            None => Some(json!({ "ports": ports })),
            // Kubernetes reads an empty `from` as all sources.
            Some([]) => None,
            Some(peers) => Some(json!({ "ports": ports, "from": peers })),
        }
    });
    rules.collect()
}

/// The proxy for Jitsi keeps its connections and health checks, whichever peers the owner lists.
fn from_jitsi_proxy(cluster: &Cluster) -> Option<Value> {
    let mut ports = vec![port(cluster.jitsi_port()?)];
    if cluster.spec.network_policy.is_some() {
        ports.extend([CLIENT_PORTS[0].1, METRICS_PORT].map(port));
    }

    let proxies = json!({ "podSelector": { "matchLabels": cluster.names.proxy_selector() } });
    Some(json!({ "ports": ports, "from": [proxies] }))
}

/// A policy applies to the target port of a Service, which the URL does not tell and the operator
/// may not read. So members may reach the pods in the Service's namespace.
fn to_webhook_services(cluster: &Cluster) -> Vec<Value> {
    let webhooks = cluster.spec.webhooks();
    let namespaces: BTreeSet<&str> = webhooks
        .filter_map(|it| namespace_of(cluster, &it.url))
        .collect();

    let rule = |name| {
        let selector = json!({ "matchLabels": { "kubernetes.io/metadata.name": name } });
        json!({ "ports": [{ "protocol": "TCP" }], "to": [{ "namespaceSelector": selector }] })
    };
    namespaces.into_iter().map(rule).collect()
}

/// The namespace of the Service that a URL names.
fn namespace_of<'a>(cluster: &'a Cluster, url: &'a str) -> Option<&'a str> {
    let host = url
        .split_once("://")?
        .1
        .split([':', '/', '?', '#'])
        .next()?;
    let host = host.trim_end_matches('.');
    let zone = format!(".{}", cluster.names.zone);
    let labels: Vec<&str> = host
        .strip_suffix(&zone)
        .unwrap_or(host)
        .split('.')
        .collect();

    // A value that is no label would make the API server refuse the whole policy.
    let is_label = |it: &str| {
        let is_plain = it
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || it == b'-');
        is_plain && (1..64).contains(&it.len()) && it.trim_matches('-') == it
    };
    match labels[..] {
        [service] if is_label(service) && service != "localhost" => Some(&cluster.names.namespace),
        [_, .., namespace, "svc"] if is_label(namespace) => Some(namespace),
        _ => None,
    }
}

/// An SRV record may name any port. Some network plugins never match a pod by its address, so the
/// usual ports have a rule without one.
fn to_other_servers(cluster: &Cluster) -> Vec<Value> {
    let usual = cluster.server_ports();
    let Some(asked) = cluster
        .spec
        .federation
        .as_ref()
        .filter(|_| !usual.is_empty())
    else {
        return Vec::new();
    };
    let mut ports: BTreeSet<u16> = usual.iter().map(|it| it.1).collect();
    ports.extend(asked.addresses.iter().map(RemoteAddressSpec::port));
    let mut blocks = vec![
        json!({ "cidr": "0.0.0.0/0", "except": PRIVATE }),
        json!({ "cidr": "2000::/3" }),
    ];
    let allowed = asked.allowed_networks.iter().filter_map(|it| network(it));
    blocks.extend(allowed.map(|it| json!({ "cidr": it })));
    let blocks: Vec<Value> = blocks.iter().map(|it| json!({ "ipBlock": it })).collect();
    let ports: Vec<Value> = ports.into_iter().map(port).collect();
    vec![
        json!({ "ports": ports }),
        json!({ "ports": [{ "protocol": "TCP" }], "to": blocks }),
    ]
}

pub(super) fn dns_ports() -> Vec<Value> {
    let both = |number| [port(number), json!({ "protocol": "UDP", "port": number })];
    DNS_PORTS.into_iter().flat_map(both).collect()
}

pub(super) fn port(number: u16) -> Value {
    json!({ "protocol": "TCP", "port": number })
}

/// The port of a URL of HTTP or LDAP, with or without TLS.
pub(crate) fn port_of(url: &str) -> Option<u16> {
    let (scheme, rest) = url.split_once("://")?;
    let authority = rest.split(['/', '?', '#']).next()?;
    match authority
        .rsplit_once(':')
        .filter(|_| !authority.ends_with(']'))
    {
        Some((_, given)) => given.parse().ok().filter(|port| *port != 0),
        None => Some(match scheme {
            "https" => 443,
            "ldap" => 389,
            "ldaps" => 636,
            _ => 80,
        }),
    }
}
