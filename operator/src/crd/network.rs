//! The part of the spec that narrows, extends or disables the NetworkPolicies.
//!
//! Rules and peers have the fields of Kubernetes' own types, with the bounds that a CRD needs.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::XmppClusterSpec;

/// A network of IPv4 or IPv6.
pub(super) const CIDR: &str = r"^[0-9a-fA-F:.]+/[0-9]{1,3}$";

/// Who may connect to the members, and where members and Jobs may connect.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NetworkPolicySpec {
    /// Set to false to delete the operator's NetworkPolicies, and use your own. Default true.
    pub enabled: Option<bool>,
    /// The sources that may connect to the port for bridges.
    /// An empty list allows none. Default: all.
    #[schemars(length(max = 32))]
    pub bridge_peers: Option<Vec<Peer>>,
    /// The sources that may connect to the ports for clients and browsers, including proxies.
    /// An empty list allows none. Default: all.
    #[schemars(length(max = 32))]
    pub client_peers: Option<Vec<Peer>>,
    /// The sources that may connect to the ports for federation.
    /// An empty list allows none. Default: all.
    #[schemars(length(max = 32))]
    pub server_peers: Option<Vec<Peer>>,
    /// The sources that may connect to the port for metrics.
    /// An empty list allows none. Default: all.
    #[schemars(length(max = 32))]
    pub metrics_peers: Option<Vec<Peer>>,
    /// Further ingress rules for the members' pods, for example for a sidecar.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub ingress: Vec<IngressRule>,
    /// Further egress rules for the members' pods, for example for the control plane of a service
    /// mesh.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub egress: Vec<EgressRule>,
    /// Limits the Jobs for backups to the members, DNS, what the spec names for them, and these
    /// rules. The list may be empty. Default: Jobs may connect to any destination.
    #[schemars(length(max = 32))]
    pub job_egress: Option<Vec<EgressRule>>,
}

/// Allowed incoming connections, as in the `ingress` list of a NetworkPolicy.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IngressRule {
    /// The sources. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub from: Vec<Peer>,
    /// The ports. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub ports: Vec<RulePort>,
}

/// Allowed outgoing connections, as in the `egress` list of a NetworkPolicy.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct EgressRule {
    /// The destinations. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub to: Vec<Peer>,
    /// The ports. For a Service, name its target port. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub ports: Vec<RulePort>,
}

/// A port or a range of ports.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RulePort {
    /// `TCP`, `UDP` or `SCTP`. Default `TCP`.
    #[schemars(length(max = 4), regex(pattern = "^(TCP|UDP|SCTP)$"))]
    pub protocol: Option<String>,
    /// The number or the name of a pod's port. Default: all.
    #[serde(default)]
    #[schemars(schema_with = "number_or_name")]
    pub port: Option<IntOrString>,
    /// The last port of a range that begins at `port`.
    #[schemars(range(min = 1, max = 65_535))]
    pub end_port: Option<i32>,
}

// `IntOrString` has no floating-point number, but lacks this trait.
impl Eq for RulePort {}

fn number_or_name(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "x-kubernetes-int-or-string": true,
        "minimum": 1,
        "maximum": 65_535,
        "maxLength": 15,
    })
}

/// The other end of a connection, as in the lists `from` and `to` of a NetworkPolicy.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))").message("a peer must have either an ipBlock, or at least one of podSelector and namespaceSelector"))]
pub struct Peer {
    /// Selects pods. Default: all pods of the selected namespaces.
    pub pod_selector: Option<PeerSelector>,
    /// Selects namespaces. Default: the cluster's namespace.
    pub namespace_selector: Option<PeerSelector>,
    /// Selects IP addresses.
    pub ip_block: Option<IpBlock>,
}

/// A label selector. An empty one selects everything.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PeerSelector {
    /// Labels that must all be present.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub match_labels: BTreeMap<String, String>,
    /// Requirements that must all be met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub match_expressions: Vec<PeerRequirement>,
}

/// A requirement for one label.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PeerRequirement {
    /// Key of the label.
    #[schemars(length(min = 1, max = 317))]
    pub key: String,
    /// `In`, `NotIn`, `Exists` or `DoesNotExist`.
    #[schemars(length(max = 12), regex(pattern = "^(In|NotIn|Exists|DoesNotExist)$"))]
    pub operator: String,
    /// The values for `In` and `NotIn`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 63)))]
    pub values: Vec<String>,
}

/// A range of IP addresses.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IpBlock {
    /// The network, such as `192.0.2.0/24`.
    #[schemars(length(min = 4, max = 49), regex(pattern = CIDR))]
    pub cidr: String,
    /// Excluded parts of that network.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 4, max = 49), regex(pattern = CIDR)))]
    pub except: Vec<String>,
}

impl PeerSelector {
    /// Whether it selects an object with these labels.
    pub fn matches(&self, labels: &BTreeMap<String, String>) -> bool {
        let is_met = |it: &PeerRequirement| {
            let value = labels.get(&it.key);
            match it.operator.as_str() {
                "In" => value.is_some_and(|value| it.values.contains(value)),
                "NotIn" => value.is_none_or(|value| !it.values.contains(value)),
                "Exists" => value.is_some(),
                "DoesNotExist" => value.is_none(),
                _ => false,
            }
        };

        let mut required = self.match_labels.iter();
        required.all(|(key, value)| labels.get(key) == Some(value))
            && self.match_expressions.iter().all(is_met)
    }
}

impl XmppClusterSpec {
    /// Whether the operator creates NetworkPolicies.
    pub fn has_network_policy(&self) -> bool {
        let asked = self.network_policy.as_ref();
        asked.and_then(|it| it.enabled).unwrap_or(true)
    }

    /// The owner's rules for Jobs, if their egress is limited.
    pub fn job_egress(&self) -> Option<&[EgressRule]> {
        self.network_policy.as_ref()?.job_egress.as_deref()
    }
}
