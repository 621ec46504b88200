//! Builds the Services for connections within Kubernetes, and the DNS records of all Services.

use k8s_openapi::api::core::v1::{ServicePort, ServiceSpec};
use kube::api::ObjectMeta;
use xmpp_node_api::status::FederationPort;

use super::parts::{self, service_port, string_map};
use crate::api::Object;
use crate::model::ExternalAddress;
use crate::model::cluster::Cluster;
use crate::model::names::{
    ADMIN_PORT, METRICS_PORT, PEER_PORT, SERVER_PORTS, SERVING, WEB_SOCKET_PORT_NAME,
};

/// The governing Service, which gives each pod a DNS name. It includes pods that are not ready,
/// since members must find each other to become ready.
pub(super) fn governing(cluster: &Cluster) -> Object {
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        publish_not_ready_addresses: Some(true),
        selector: Some(cluster.names.selector()),
        ports: Some(vec![
            service_port("xmpp-peer", PEER_PORT),
            service_port("admin", ADMIN_PORT),
            service_port("metrics", METRICS_PORT),
        ]),
        ..Default::default()
    };
    service(
        cluster,
        cluster.owned_meta(&cluster.names.governing()),
        spec,
    )
}

/// The Service that bridges look up: DNS has SRV records of its ready members. It is headless,
/// since a bridge chooses a member itself, and must reach another one with its second choice.
pub(super) fn clients(cluster: &Cluster) -> Object {
    let mut selector = cluster.names.selector();
    selector.insert(SERVING.to_owned(), "true".to_owned());
    let spec = ServiceSpec {
        cluster_ip: Some("None".to_owned()),
        selector: Some(selector),
        ports: Some(public_ports(cluster)),
        ..Default::default()
    };
    service(cluster, cluster.owned_meta(cluster.names.cluster()), spec)
}

/// The Service for proxies in front of the port for browsers. It has a cluster IP, because some
/// proxies cannot use a headless Service.
pub(super) fn web_socket(cluster: &Cluster) -> Option<Object> {
    let asked = cluster.spec.web_socket()?;
    let name = cluster.names.web_socket();
    let mut selector = cluster.names.selector();
    selector.insert(SERVING.to_owned(), "true".to_owned());

    let mut meta = cluster.owned_meta(&name);
    if asked.ingress.is_some() && !asked.plain_http {
        // Traefik reads these from the Service, and the manual has the ServersTransport.
        let transport = format!("{}-{name}@kubernetescrd", cluster.names.namespace);
        meta.annotations = Some(string_map(&[
            (
                "traefik.ingress.kubernetes.io/service.serversscheme",
                "https",
            ),
            (
                "traefik.ingress.kubernetes.io/service.serverstransport",
                &transport,
            ),
        ]));
    }

    let mut port = service_port(WEB_SOCKET_PORT_NAME, asked.port());
    let usual = if asked.plain_http {
        "kubernetes.io/ws"
    } else {
        "kubernetes.io/wss"
    };
    port.app_protocol = Some(asked.app_protocol.as_deref().unwrap_or(usual).to_owned());

    let spec = ServiceSpec {
        selector: Some(selector),
        ports: Some(vec![port]),
        ..Default::default()
    };
    Some(service(cluster, meta, spec))
}

/// A Service of the members, with the IP families of `spec.serviceTemplate`.
pub(super) fn service(cluster: &Cluster, metadata: ObjectMeta, mut spec: ServiceSpec) -> Object {
    let template = cluster.spec.service_template.as_ref();
    if let Some(given) = template.and_then(|it| it.spec.clone()) {
        spec.ip_family_policy = given.ip_family_policy;
        spec.ip_families = given.ip_families;
    }
    parts::service(metadata, spec)
}

/// Lines for the DNS zone of the XMPP domain: SRV records with the members' external addresses, or
/// aliases of the Service's records if the cluster is not exposed.
pub fn zone_lines(cluster: &Cluster, outside: &[ExternalAddress]) -> Vec<String> {
    let domain = &cluster.spec.domain;
    let record = |name: &str, port: &'static str| (format!("_{port}._tcp.{name}."), port);
    let own = cluster.srv_ports().into_iter();
    let mut records: Vec<_> = own.map(|(port, _)| record(domain, port)).collect();
    for name in cluster.spec.federated_names() {
        records.extend(cluster.server_ports().iter().map(|it| record(&name, it.0)));
    }

    if !records.iter().any(|(_, port)| cluster.exposes(port)) {
        let line = |(owner, port): &(String, &str)| {
            format!("{owner} 60 IN CNAME {}.", cluster.names.srv_of(port))
        };
        return records.iter().map(line).collect();
    }

    let mut lines = Vec::new();
    for member in outside {
        let target = match member.host.parse::<std::net::IpAddr>() {
            Err(_) => member.host.trim_end_matches('.').to_owned(),
            Ok(ip) => {
                let target = format!("{}.{domain}", member.pod);
                for ip in [ip].into_iter().chain(member.other_family) {
                    let kind = if ip.is_ipv4() { "A" } else { "AAAA" };
                    lines.push(format!("{target}. 60 IN {kind} {ip}"));
                }
                target
            }
        };

        for (owner, port) in &records {
            if let Some(number) = member.port(port) {
                let priority = match SERVER_PORTS.map(|(name, _)| name == *port) {
                    [false, false] => 10,
                    [_, direct_tls] => FederationPort::srv_priority(direct_tls),
                };
                lines.push(format!(
                    "{owner} 60 IN SRV {priority} 10 {number} {target}."
                ));
            }
        }
    }
    lines
}

fn public_ports(cluster: &Cluster) -> Vec<ServicePort> {
    let ports = cluster.service_ports().into_iter();
    ports
        .map(|(name, number)| service_port(name, number))
        .collect()
}
