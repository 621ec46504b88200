//! Finds the addresses that Kubernetes has given the Services of `spec.expose`.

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
            found.extend(self.external(&service, &pod, given, self.node_address(&pod)));
        }

        let Some(asked) = spec.client_service() else {
            return found;
        };
        let service = names.client_service();
        if asked.kind == Expose::NodePort && asked.host.is_none() {
            // Only the Nodes that run a member answer at this port.
            for ordinal in 0..spec.replicas {
                let node = self.node_address(&names.pod(ordinal));
                found.extend(self.external(&service, &format!("{service}-{ordinal}"), None, node));
            }
        } else {
            found.extend(self.external(&service, &service, asked.host.as_deref(), None));
        }
        found
    }

    /// The address of a Service: the `given` one, or else that of its load balancer or of `node`.
    fn external(
        &self,
        service: &str,
        label: &str,
        given: Option<&str>,
        node: Option<&str>,
    ) -> Option<ExternalAddress> {
        let service = self.object("Service", service)?;
        let spec = service.service_spec()?;
        let is_on_node = spec.type_.as_deref() == Some("NodePort");
        let host = if is_on_node {
            node
        } else {
            load_balancer_address(service)
        };

        let ports = spec.ports.iter().flatten().filter_map(|it| {
            let number = if is_on_node { it.node_port? } else { it.port };
            Some((it.name.clone()?, u16::try_from(number).ok()?))
        });
        let address = ExternalAddress {
            pod: label.to_owned(),
            host: given.or(host)?.to_owned(),
            ports: ports.collect(),
        };
        Some(address).filter(|it| !it.ports.is_empty())
    }

    fn node_address(&self, pod: &str) -> Option<&str> {
        let mut pods = self.pods.iter();
        let pod = pods.find(|it| it.metadata.name.as_deref() == Some(pod))?;
        pod.status.as_ref()?.host_ip.as_deref()
    }
}

fn load_balancer_address(service: &Object) -> Option<&str> {
    let balancer = service.service_status()?.load_balancer.as_ref()?;
    let first = balancer.ingress.as_ref()?.first()?;
    first.hostname.as_deref().or(first.ip.as_deref())
}
