//! Finds the addresses that Kubernetes has given the Services of `spec.expose`.

use std::net::IpAddr;

use super::Observed;
use crate::api::Object;
use crate::crd::Expose;
use crate::model::ExternalAddress;
use crate::model::cluster::Cluster;

impl Observed {
    /// The addresses at which programs outside the Kubernetes network reach the members.
    pub fn outside(&self, cluster: &Cluster) -> Vec<ExternalAddress> {
        let names = &cluster.names;
        let spec = &cluster.spec;
        let mut found = Vec::new();
        for ordinal in 0..spec.replicas {
            let pod = names.pod(ordinal);
            let service = names.outside(ordinal);
            let given = spec
                .exposed_member(ordinal)
                .and_then(|it| it.host.as_deref());
            found.extend(self.external(&service, &pod, given, &self.node_addresses(&pod)));
        }

        let Some(asked) = spec.client_service() else {
            return found;
        };
        let service = names.client_service();
        if asked.kind == Expose::NodePort && asked.host.is_none() {
            // Only the Nodes that run a member answer at this port.
            for ordinal in 0..spec.replicas {
                let node = self.node_addresses(&names.pod(ordinal));
                found.extend(self.external(&service, &format!("{service}-{ordinal}"), None, &node));
            }
        } else {
            found.extend(self.external(&service, &service, asked.host.as_deref(), &[]));
        }
        found
    }

    /// The address of a Service: the `given` one, or else that of its load balancer or of `node`.
    fn external(
        &self,
        service: &str,
        label: &str,
        given: Option<&str>,
        node: &[&str],
    ) -> Option<ExternalAddress> {
        let service = self.object("Service", service)?;
        let spec = service.service_spec()?;
        let is_on_node = spec.type_.as_deref() == Some("NodePort");
        let is_dual_stack = spec.ip_families.as_ref().is_some_and(|it| it.len() > 1);
        let hosts = match given {
            Some(given) => vec![given],
            None if !is_on_node => load_balancer_addresses(service),
            None if is_dual_stack => node.to_vec(),
            None => of_family(node, spec.ip_families.iter().flatten().next()),
        };

        let ports = spec.ports.iter().flatten().filter_map(|it| {
            let number = if is_on_node { it.node_port? } else { it.port };
            Some((it.name.clone()?, u16::try_from(number).ok()?))
        });
        let address = ExternalAddress {
            pod: label.to_owned(),
            host: (*hosts.first()?).to_owned(),
            other_family: other_family(&hosts),
            ports: ports.collect(),
        };
        Some(address).filter(|it| !it.ports.is_empty())
    }

    /// The addresses of a pod's Node, the primary one first.
    fn node_addresses(&self, pod: &str) -> Vec<&str> {
        let mut pods = self.pods.iter();
        let pod = pods.find(|it| it.metadata.name.as_deref() == Some(pod));
        let Some(status) = pod.and_then(|it| it.status.as_ref()) else {
            return Vec::new();
        };

        let all = status.host_ips.iter().flatten().map(|it| it.ip.as_str());
        status.host_ip.as_deref().into_iter().chain(all).collect()
    }
}

fn load_balancer_addresses(service: &Object) -> Vec<&str> {
    let balancer = service
        .service_status()
        .and_then(|it| it.load_balancer.as_ref());
    let points = balancer
        .and_then(|it| it.ingress.as_ref())
        .into_iter()
        .flatten();
    points
        .filter_map(|it| it.hostname.as_deref().or(it.ip.as_deref()))
        .collect()
}

/// The addresses at which the NodePorts of a single-stack Service are open.
fn of_family<'a>(addresses: &[&'a str], family: Option<&String>) -> Vec<&'a str> {
    let is_ipv6 = family.is_some_and(|it| it == "IPv6");
    let mut addresses = addresses.iter().copied();
    let found = addresses.find(|it| family.is_none() || it.contains(':') == is_ipv6);
    found.into_iter().collect()
}

/// The first address whose IP family differs from that of the first one.
fn other_family(hosts: &[&str]) -> Option<IpAddr> {
    let first: IpAddr = hosts.first()?.parse().ok()?;
    let mut all = hosts.iter().filter_map(|it| it.parse::<IpAddr>().ok());
    all.find(|it| it.is_ipv4() != first.is_ipv4())
}
