//! Builds the NetworkPolicies of the members' pods and of the Jobs.
//!
//! Incoming connections are allowed to the ports for bridges, clients and metrics from everywhere,
//! to the peer port from other members, to the admin port from the operator and from Jobs for
//! backups, and to the port for Jitsi's web server from its proxy. Outgoing connections are allowed
//! to other members, to DNS, and to [what the manifest names](super::outgoing). With federation,
//! other servers may connect from everywhere, and members may connect to them. `spec.networkPolicy`
//! replaces "everywhere" by lists of peers, and adds rules.
//!
//! A policy has an effect only if the network plugin enforces policies. The two internal ports
//! require mutual TLS in any case.

use std::collections::BTreeSet;

use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicy, NetworkPolicyEgressRule, NetworkPolicyIngressRule, NetworkPolicyPeer,
    NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;

use super::outgoing::Destinations;
use super::parts::{StringMap, selector, string_map, strings};
use crate::api::Object;
use crate::crd::{EgressRule, IngressRule, Peer, PeerSelector, RemoteAddressSpec, RulePort};
use crate::model::cluster::Cluster;
use crate::model::names::{
    ADMIN_PORT, CLIENT_PORTS, COMPONENT_PORT_NAME, METRICS_PORT, PEER_PORT, SERVER_PORTS,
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

/// The NetworkPolicy of the members.
pub(super) fn policy(cluster: &Cluster, outgoing: &Destinations) -> Object {
    let names = &cluster.names;
    let asked = cluster.spec.network_policy.clone().unwrap_or_default();
    let members = vec![pods(names.selector())];
    let mut administrators = vec![NetworkPolicyPeer {
        namespace_selector: Some(namespace(&cluster.settings.namespace)),
        ..pods(string_map(&[("app.kubernetes.io/name", "xmpp-operator")]))
    }];
    if cluster.spec.uses_backups() {
        administrators.push(pods(names.jobs_selector()));
    }

    let mut ingress = public_rules(cluster);
    ingress.push(ingress_rule(vec![port(PEER_PORT)], Some(members.clone())));
    ingress.push(ingress_rule(vec![port(ADMIN_PORT)], Some(administrators)));
    ingress.extend(from_jitsi_proxy(cluster));
    ingress.extend(asked.ingress.iter().map(given_ingress));

    let mut egress = vec![
        egress_rule(vec![port(PEER_PORT)], Some(members)),
        egress_rule(dns_ports(), None),
    ];
    egress.extend(to_destinations(outgoing));
    egress.extend(to_other_servers(cluster));
    egress.extend(asked.egress.iter().map(given_egress));

    let metadata = cluster.owned_meta(names.cluster());
    policy_for(metadata, names.selector(), ingress, egress)
}

/// *Pure.* The NetworkPolicy of the Jobs, if the cluster has any.
///
/// By default it allows all egress, since a workload identity connects to addresses that no
/// manifest names. It has no part for ingress, because Jobs listen on no port, and what applies to
/// the owner's sidecars must not change.
pub fn jobs_policy(cluster: &Cluster, outgoing: &Destinations) -> Option<Object> {
    if !cluster.spec.has_network_policy() || !cluster.spec.uses_backups() {
        return None;
    }

    let names = &cluster.names;
    let egress = match cluster.spec.job_egress() {
        None => vec![NetworkPolicyEgressRule::default()],
        Some(given) => {
            let mut egress = vec![
                egress_rule(vec![port(ADMIN_PORT)], Some(vec![pods(names.selector())])),
                egress_rule(dns_ports(), None),
            ];
            egress.extend(to_destinations(outgoing));
            egress.extend(given.iter().map(given_egress));
            egress
        }
    };

    let mut policy = Object::new(&NetworkPolicy {
        metadata: cluster.owned_meta(&names.jobs_policy()),
        spec: Some(NetworkPolicySpec {
            pod_selector: Some(selector(names.jobs_selector())),
            policy_types: Some(strings(&["Egress"])),
            ingress: None,
            egress: Some(egress),
        }),
    });
    super::metadata::decorate(cluster, [&mut policy]);
    Some(policy)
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

fn to_destinations(outgoing: &Destinations) -> impl Iterator<Item = NetworkPolicyEgressRule> {
    let to_port = |number: &u16| egress_rule(vec![port(*number)], None);
    let to_namespace = |name: &String| {
        let peer = NetworkPolicyPeer {
            namespace_selector: Some(namespace(name)),
            ..Default::default()
        };
        egress_rule(vec![any_tcp_port()], Some(vec![peer]))
    };

    let ports = outgoing.ports.iter().map(to_port);
    ports.chain(outgoing.namespaces.iter().map(to_namespace))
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

fn given_ingress(given: &IngressRule) -> NetworkPolicyIngressRule {
    NetworkPolicyIngressRule {
        from: unless_empty(&given.from, peer),
        ports: unless_empty(&given.ports, given_port),
    }
}

fn given_egress(given: &EgressRule) -> NetworkPolicyEgressRule {
    NetworkPolicyEgressRule {
        to: unless_empty(&given.to, peer),
        ports: unless_empty(&given.ports, given_port),
    }
}

fn given_port(given: &RulePort) -> NetworkPolicyPort {
    NetworkPolicyPort {
        protocol: given.protocol.clone(),
        port: given.port.clone(),
        end_port: given.end_port,
    }
}

fn unless_empty<T, U>(given: &[T], convert: fn(&T) -> U) -> Option<Vec<U>> {
    (!given.is_empty()).then(|| given.iter().map(convert).collect())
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
