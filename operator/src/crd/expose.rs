//! The part of the spec that says how bridges and clients outside the Kubernetes network reach the
//! members.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::XmppClusterSpec;
use super::network::CIDR;

/// The name of a port that can be exposed.
const PORT: &str =
    "^(xmpp-component|xmpp-client|xmpps-client|xmpp-websocket|xmpp-server|xmpps-server)$";
/// A DNS name or an IP address.
const HOST: &str = r"^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$";
const KNOWN_PORTS: &str = "self.all(name, name in ['xmpp-component', 'xmpp-client', 'xmpps-client', \
                           'xmpp-websocket', 'xmpp-server', 'xmpps-server'])";
const NO_IGNORED_RANGES: &str = "!(self.type in ['nodePort', 'NodePort', 'ClusterIP']) || \
                                 !has(self.loadBalancerSourceRanges) || \
                                 size(self.loadBalancerSourceRanges) == 0";

/// How bridges, clients and other servers outside the cluster's network reach the members.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new(NO_IGNORED_RANGES).message("loadBalancerSourceRanges would not protect a NodePort or ClusterIP: set type to LoadBalancer, or use spec.networkPolicy"))]
pub struct ExposeSpec {
    /// Type of the Services that are created, one for each member. With `None`, only
    /// `clientService` is created. `ClusterIP` is for your own TCP proxy, whose address you set in
    /// `members[].host`.
    #[serde(rename = "type")]
    #[schemars(schema_with = "super::forms::service_type")]
    pub kind: Expose,
    /// Annotations for the per-member Services, at most 16. Use them to configure a cloud load
    /// balancer, for example.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub annotations: BTreeMap<String, String>,
    /// Per-member settings in order of pod ordinal, starting at 0. At most 7 entries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 7))]
    pub members: Vec<ExposedMember>,
    /// Creates a DNSEndpoint so that ExternalDNS publishes the records in `status.dns.zone`.
    /// Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dns_endpoint: bool,
    /// The ports of the per-member Services: `xmpp-component`, `xmpp-client`, `xmpps-client`,
    /// `xmpp-websocket`, `xmpp-server` or `xmpps-server`. A port is exposed only while its feature
    /// is enabled. Default: all ports that `clientService` does not have.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 6), inner(length(max = 15), regex(pattern = PORT)))]
    pub ports: Vec<String>,
    /// The load balancer implementation. Kubernetes cannot change it in an existing Service.
    /// Default: that of the cloud provider.
    #[schemars(length(min = 1, max = 317))]
    pub load_balancer_class: Option<String>,
    /// The networks that may connect through the load balancer, such as `192.0.2.0/24`. Default:
    /// all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 4, max = 49), regex(pattern = CIDR)))]
    pub load_balancer_source_ranges: Vec<String>,
    /// One Service, `<cluster>-clients`, that leads to all members. It inherits no settings from
    /// the per-member Services. Disabled by default.
    pub client_service: Option<ClientService>,
}

/// One external Service that leads to all members.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new(NO_IGNORED_RANGES).message("loadBalancerSourceRanges would not protect a NodePort or ClusterIP: set type to LoadBalancer, or use spec.networkPolicy"))]
pub struct ClientService {
    /// Type of the Service.
    #[serde(rename = "type")]
    #[schemars(schema_with = "super::forms::service_type")]
    pub kind: Expose,
    /// DNS name or IP address of the Service in `status.dns.zone`. Default: the address of the
    /// load balancer, or the internal addresses of the members' Kubernetes nodes.
    #[schemars(length(min = 1, max = 253), regex(pattern = HOST))]
    pub host: Option<String>,
    /// Annotations for the Service, at most 16.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub annotations: BTreeMap<String, String>,
    /// The ports of the Service, named as in `expose.ports`. Default: those for clients and other
    /// servers, and `xmpp-websocket` unless it uses plain HTTP.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 6), inner(length(max = 15), regex(pattern = PORT)))]
    pub ports: Vec<String>,
    /// Fixed NodePorts by port name, such as `xmpp-client: 30222`. Kubernetes chooses the others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 6))]
    #[x_kube(validation = Rule::new(KNOWN_PORTS).message("the keys of nodePorts must be xmpp-component, xmpp-client, xmpps-client, xmpp-websocket, xmpp-server or xmpps-server"))]
    pub node_ports: BTreeMap<String, NodePort>,
    /// The load balancer implementation. Kubernetes cannot change it in an existing Service.
    /// Default: that of the cloud provider.
    #[schemars(length(min = 1, max = 317))]
    pub load_balancer_class: Option<String>,
    /// The networks that may connect through the load balancer, such as `192.0.2.0/24`. Default:
    /// all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 4, max = 49), regex(pattern = CIDR)))]
    pub load_balancer_source_ranges: Vec<String>,
}

/// A port of the Kubernetes nodes.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodePort(#[schemars(range(min = 1, max = 65_535))] pub i32);

/// External access settings for one member.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ExposedMember {
    /// DNS name or IP address that external bridges use to reach this member. Default: the address
    /// of the load balancer, or the internal address of the pod's Kubernetes node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = HOST))]
    pub host: Option<String>,
    /// Annotations for this member's Service, at most 16. The Service also gets the annotations in
    /// `expose.annotations`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub annotations: BTreeMap<String, String>,
    /// Fixed NodePorts by port name, such as `xmpp-client: 30222`. Kubernetes chooses the others.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 6))]
    #[x_kube(validation = Rule::new(KNOWN_PORTS).message("the keys of nodePorts must be xmpp-component, xmpp-client, xmpps-client, xmpp-websocket, xmpp-server or xmpps-server"))]
    pub node_ports: BTreeMap<String, NodePort>,
}

/// Type of an external Service.
#[derive(Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub enum Expose {
    /// No Service is created.
    #[serde(alias = "None")]
    None,
    /// The Service has an address only within Kubernetes, to which the owner's proxy forwards.
    #[serde(rename = "ClusterIP")]
    ClusterIp,
    /// The member is exposed on a port of its Kubernetes node. The address is shown in
    /// `status.members`.
    #[serde(alias = "NodePort")]
    NodePort,
    /// The member is reached through a load balancer.
    #[serde(alias = "LoadBalancer")]
    LoadBalancer,
}

impl XmppClusterSpec {
    /// How members are reached from outside.
    pub fn exposed(&self) -> Expose {
        self.expose
            .as_ref()
            .map_or(Expose::None, |expose| expose.kind)
    }

    /// Whether ExternalDNS is to publish the members' records.
    pub fn publishes_dns(&self) -> bool {
        let asked = self.expose.as_ref().is_some_and(|one| one.dns_endpoint);
        asked && (self.exposed() != Expose::None || self.client_service().is_some())
    }

    /// The external Service that leads to all members, if it is enabled.
    pub fn client_service(&self) -> Option<&ClientService> {
        let asked = self.expose.as_ref()?.client_service.as_ref();
        asked.filter(|it| it.kind != Expose::None)
    }

    /// How the member of that ordinal is reached from outside, if it has settings of its own.
    pub fn exposed_member(&self, ordinal: i32) -> Option<&ExposedMember> {
        let members = &self.expose.as_ref()?.members;
        members.get(usize::try_from(ordinal).ok()?)
    }
}
