//! Builds the Services of `spec.expose`: one for each member, and one for clients.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{ServicePort, ServiceSpec};

use super::parts::service_port;
use super::services::service;
use crate::api::Object;
use crate::crd::{Expose, NodePort};
use crate::model::cluster::Cluster;
use crate::model::names::SERVING;

/// The external Services of a cluster with this many members.
pub(super) fn services(cluster: &Cluster, replicas: i32) -> Vec<Object> {
    let all = (0..replicas).filter_map(|ordinal| of_member(cluster, ordinal));
    all.chain(for_clients(cluster))
        .filter(|it| !it.ports.is_empty())
        .map(|it| it.build(cluster))
        .collect()
}

/// What the spec says about one external Service.
struct External {
    name: String,
    /// The only pod that it leads to.
    pod: Option<String>,
    kind: Expose,
    annotations: BTreeMap<String, String>,
    ports: Vec<(&'static str, u16)>,
    node_ports: BTreeMap<String, NodePort>,
    class: Option<String>,
    source_ranges: Vec<String>,
}

fn of_member(cluster: &Cluster, ordinal: i32) -> Option<External> {
    let all = cluster.spec.expose.clone()?;
    let own = cluster.spec.exposed_member(ordinal).cloned();
    let own = own.unwrap_or_default();

    Some(External {
        name: cluster.names.outside(ordinal),
        pod: Some(cluster.names.pod(ordinal)),
        kind: all.kind,
        annotations: all.annotations.into_iter().chain(own.annotations).collect(),
        ports: cluster.member_service_ports(),
        node_ports: own.node_ports,
        class: all.load_balancer_class,
        source_ranges: all.load_balancer_source_ranges,
    })
}

fn for_clients(cluster: &Cluster) -> Option<External> {
    let asked = cluster.spec.client_service()?.clone();

    Some(External {
        name: cluster.names.client_service(),
        pod: None,
        kind: asked.kind,
        annotations: asked.annotations,
        ports: cluster.client_service_ports(),
        node_ports: asked.node_ports,
        class: asked.load_balancer_class,
        source_ranges: asked.load_balancer_source_ranges,
    })
}

impl External {
    fn build(self, cluster: &Cluster) -> Object {
        let mut selector = cluster.names.selector();
        selector.insert(SERVING.to_owned(), "true".to_owned());
        if let Some(pod) = self.pod {
            selector.insert("statefulset.kubernetes.io/pod-name".to_owned(), pod);
        }

        let is_internal = self.kind == Expose::ClusterIp;
        let ports = self.ports.iter().map(|&(name, number)| ServicePort {
            node_port: self
                .node_ports
                .get(name)
                .map(|it| it.0)
                .filter(|_| !is_internal),
            ..service_port(name, number)
        });
        let mut spec = ServiceSpec {
            type_: Some("NodePort".to_owned()),
            // Members limit connections by address, so they must see the peer's own.
            external_traffic_policy: Some("Local".to_owned()),
            selector: Some(selector),
            ports: Some(ports.collect()),
            ..ServiceSpec::default()
        };
        if is_internal {
            spec.type_ = Some("ClusterIP".to_owned());
            spec.external_traffic_policy = None;
        } else if self.kind == Expose::LoadBalancer {
            spec.type_ = Some("LoadBalancer".to_owned());
            spec.load_balancer_class = self.class;
            spec.load_balancer_source_ranges = Some(self.source_ranges).filter(|it| !it.is_empty());
        }

        let mut metadata = cluster.owned_meta(&self.name);
        if !self.annotations.is_empty() {
            metadata.annotations = Some(self.annotations);
        }
        service(cluster, metadata, spec)
    }
}
