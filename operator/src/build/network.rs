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
//!
//! Hosts and ports come from the text of a URL as it was given. A parser would normalise or refuse
//! some URLs that earlier releases accepted, and an upgrade would then change their rules.

use std::collections::BTreeSet;

use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicy, NetworkPolicyEgressRule, NetworkPolicyIngressRule, NetworkPolicyPeer,
    NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;

use super::parts::{StringMap, selector, string_map, strings};
use crate::api::Object;
use crate::crd::{Peer, PeerSelector, RemoteAddressSpec};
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
pub(super) fn policy(cluster: &Cluster, outgoing: &BTreeSet<u16>) -> Object {
    let names = &cluster.names;
    let members = vec![pods(names.selector())];
    let mut administrators = vec![NetworkPolicyPeer {
        namespace_selector: Some(namespace(&cluster.settings.namespace)),
        ..pods(string_map(&[("app.kubernetes.io/name", "xmpp-operator")]))
    }];
    if cluster.spec.uses_backups() {
        administrators.push(pods(string_map(&[
            ("app.kubernetes.io/name", BACKUP),
            ("app.kubernetes.io/instance", names.cluster()),
        ])));
    }

    let mut ingress = public_rules(cluster);
    ingress.push(ingress_rule(vec![port(PEER_PORT)], Some(members.clone())));
    ingress.push(ingress_rule(vec![port(ADMIN_PORT)], Some(administrators)));
    ingress.extend(from_jitsi_proxy(cluster));

    let mut egress = vec![
        egress_rule(vec![port(PEER_PORT)], Some(members)),
        egress_rule(dns_ports(), None),
    ];
    let urls = cluster.spec.key_urls().chain(cluster.spec.directory_urls());
    let urls = urls.chain(cluster.spec.webhooks().map(|it| it.url.as_str()));
    let of_urls: BTreeSet<u16> = urls.filter_map(port_of).collect();
    for &number in of_urls.union(outgoing) {
        egress.push(egress_rule(vec![port(number)], None));
    }
    egress.extend(to_webhook_services(cluster));
    egress.extend(to_other_servers(cluster));

    let metadata = cluster.owned_meta(names.cluster());
    policy_for(metadata, names.selector(), ingress, egress)
}

/// A policy that allows the pods with these labels only these connections.
pub(super) fn policy_for(
    metadata: ObjectMeta,
    labels: StringMap,
    ingress: Vec<NetworkPolicyIngressRule>,
    egress: Vec<NetworkPolicyEgressRule>,
) -> Object {
    let spec = Some(NetworkPolicySpec {
        pod_selector: Some(selector(labels)),
        policy_types: Some(strings(&["Ingress", "Egress"])),
        ingress: Some(ingress),
        egress: Some(egress),
    });
    Object::new(&NetworkPolicy { metadata, spec })
}

/// The rules for the ports whose peers the owner chooses.
fn public_rules(cluster: &Cluster) -> Vec<NetworkPolicyIngressRule> {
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
pub(super) fn rules(ports: &[(u16, Option<&[Peer]>)]) -> Vec<NetworkPolicyIngressRule> {
    let groups = ports.chunk_by(|a, b| a.1 == b.1);
    let rules = groups.filter_map(|group| {
        let ports = group.iter().map(|it| port(it.0)).collect();
        match group.first()?.1 {
            None => Some(ingress_rule(ports, None)),
            // Kubernetes reads an empty `from` as all sources.
            Some([]) => None,
            Some(peers) => Some(ingress_rule(ports, Some(peers.iter().map(peer).collect()))),
        }
    });
    rules.collect()
}

/// The proxy for Jitsi keeps its connections and health checks, whichever peers the owner lists.
fn from_jitsi_proxy(cluster: &Cluster) -> Option<NetworkPolicyIngressRule> {
    let mut ports = vec![port(cluster.jitsi_port()?)];
    if cluster.spec.network_policy.is_some() {
        ports.extend([CLIENT_PORTS[0].1, METRICS_PORT].map(port));
    }

    let proxies = pods(cluster.names.proxy_selector());
    Some(ingress_rule(ports, Some(vec![proxies])))
}

/// A policy applies to the target port of a Service, which the URL does not tell and the operator
/// may not read. So members may reach the pods in the Service's namespace.
fn to_webhook_services(cluster: &Cluster) -> Vec<NetworkPolicyEgressRule> {
    let webhooks = cluster.spec.webhooks();
    let namespaces: BTreeSet<&str> = webhooks
        .filter_map(|it| namespace_of(cluster, &it.url))
        .collect();

    let rule = |name| {
        let peer = NetworkPolicyPeer {
            namespace_selector: Some(namespace(name)),
            ..Default::default()
        };
        egress_rule(vec![any_tcp_port()], Some(vec![peer]))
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
fn to_other_servers(cluster: &Cluster) -> Vec<NetworkPolicyEgressRule> {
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

    let block = |cidr: &str, except| NetworkPolicyPeer {
        ip_block: Some(IPBlock {
            cidr: cidr.to_owned(),
            except,
        }),
        ..Default::default()
    };
    let mut blocks = vec![
        block("0.0.0.0/0", Some(strings(&PRIVATE))),
        block("2000::/3", None),
    ];
    let allowed = asked.allowed_networks.iter().filter_map(|it| network(it));
    blocks.extend(allowed.map(|it| block(&it, None)));

    vec![
        egress_rule(ports.into_iter().map(port).collect(), None),
        egress_rule(vec![any_tcp_port()], Some(blocks)),
    ]
}

/// Without a list of peers, the rule allows all sources.
pub(super) const fn ingress_rule(
    ports: Vec<NetworkPolicyPort>,
    from: Option<Vec<NetworkPolicyPeer>>,
) -> NetworkPolicyIngressRule {
    NetworkPolicyIngressRule {
        ports: Some(ports),
        from,
    }
}

/// Without a list of peers, the rule allows all destinations.
pub(super) const fn egress_rule(
    ports: Vec<NetworkPolicyPort>,
    to: Option<Vec<NetworkPolicyPeer>>,
) -> NetworkPolicyEgressRule {
    NetworkPolicyEgressRule {
        ports: Some(ports),
        to,
    }
}

/// The pods with these labels in the policy's namespace.
pub(super) fn pods(labels: StringMap) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        pod_selector: Some(selector(labels)),
        ..Default::default()
    }
}

fn namespace(name: &str) -> LabelSelector {
    selector(string_map(&[("kubernetes.io/metadata.name", name)]))
}

/// A peer of the spec, without its empty lists.
fn peer(given: &Peer) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        pod_selector: given.pod_selector.as_ref().map(peer_selector),
        namespace_selector: given.namespace_selector.as_ref().map(peer_selector),
        ip_block: given.ip_block.as_ref().map(|block| IPBlock {
            cidr: block.cidr.clone(),
            except: (!block.except.is_empty()).then(|| block.except.clone()),
        }),
    }
}

fn peer_selector(given: &PeerSelector) -> LabelSelector {
    let PeerSelector {
        match_labels,
        match_expressions,
    } = given;
    let requirements = match_expressions.iter().map(|it| LabelSelectorRequirement {
        key: it.key.clone(),
        operator: it.operator.clone(),
        values: (!it.values.is_empty()).then(|| it.values.clone()),
    });
    LabelSelector {
        match_labels: (!match_labels.is_empty()).then(|| match_labels.clone()),
        match_expressions: (!match_expressions.is_empty()).then(|| requirements.collect()),
    }
}

pub(super) fn dns_ports() -> Vec<NetworkPolicyPort> {
    let udp = |number| NetworkPolicyPort {
        protocol: Some("UDP".to_owned()),
        ..port(number)
    };
    DNS_PORTS
        .into_iter()
        .flat_map(|it| [port(it), udp(it)])
        .collect()
}

pub(super) fn port(number: u16) -> NetworkPolicyPort {
    NetworkPolicyPort {
        port: Some(IntOrString::Int(number.into())),
        ..any_tcp_port()
    }
}

fn any_tcp_port() -> NetworkPolicyPort {
    NetworkPolicyPort {
        protocol: Some("TCP".to_owned()),
        ..Default::default()
    }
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
