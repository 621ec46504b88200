//! The resource `XmppBridge`, and the part of an `XmppCluster` that says who may use it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::status::{conditions, unobserved};
use super::{BridgeLimitsSpec, ObjectTemplate, PeerSelector, SecretKeyRef, XmppClusterSpec};

/// A bridge (XMPP component) that an application requests from an XmppCluster. Its address is
/// `<name>.<domain of the cluster>`. The operator writes its connection settings to the Secret
/// `<name>-xmpp-bridge` in the same namespace.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[kube(
    group = "xmppcluster.dev",
    version = "v1alpha1",
    kind = "XmppBridge",
    namespaced,
    doc = "A bridge (XMPP component) that an application requests from an XmppCluster.",
    status = "XmppBridgeStatus",
    shortname = "xmb",
    category = "xmpp",
    printcolumn(name = "Address", type_ = "string", json_path = ".status.address"),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(
        name = "Connected",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Connected\")].status"
    ),
    printcolumn(
        name = "Reason",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message"
    ),
    validation = Rule::new("self.metadata.name.size() <= 40").message("metadata.name must have at most 40 characters, because it is the name of the bridge"),
    validation = Rule::new("!self.metadata.name.contains('.')").message("metadata.name must not contain '.': the operator appends the cluster's domain")
)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct XmppBridgeSpec {
    /// The XmppCluster to connect to. Its `spec.bridgeResources` must allow
    /// the namespace of this resource. Cannot be changed later.
    #[x_kube(validation = Rule::new("self == oldSelf").message("clusterRef is immutable: delete the XmppBridge and create it again"))]
    pub cluster_ref: ClusterRef,

    /// An existing Secret in this namespace that contains the bridge's shared secret. It must have
    /// the label `xmppcluster.dev/xmpp-bridge` with the name of this resource. By default, the
    /// operator generates a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<SecretKeyRef>,

    /// Customizes the Secret `<name>-xmpp-bridge`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_template: Option<ObjectTemplate>,

    /// Limits for this bridge. The cluster-wide limits also apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<BridgeLimitsSpec>,

    /// Allows up to 16 replicas of the bridge to connect at the same time. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,

    /// What remains when this resource is deleted. `Retain` keeps the Secret, and reserves the
    /// name for this namespace during the cluster's grace period. `Delete` deletes the Secret
    /// and releases the name. With either policy, the bridge loses access at once.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,

    /// What the spec lacks, if it was stored under the CRD of another release.
    #[serde(skip)]
    pub gap: Option<super::Gap>,
}

/// A reference to an XmppCluster.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct ClusterRef {
    /// Name of the XmppCluster.
    #[schemars(length(min = 1, max = 40), regex(pattern = DNS_LABEL))]
    pub name: String,
    /// Namespace of the XmppCluster. Default: the namespace of this resource.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = DNS_LABEL))]
    pub namespace: Option<String>,
}

/// What remains when an XmppBridge is deleted.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DeletionPolicy {
    /// The Secret is kept, and the name is reserved during the grace period.
    #[default]
    Retain,
    /// The Secret is deleted, and the name is released.
    Delete,
}

/// The state of the bridge.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("default" = unobserved(NOT_SERVED)))]
pub struct XmppBridgeStatus {
    /// The generation of the spec that this status describes.
    pub observed_generation: Option<i64>,
    /// `Ready` says whether the bridge may connect, and `Connected` whether it has.
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,
    /// The XMPP address of the bridge.
    pub address: Option<String>,
    /// Name of the Secret with the connection settings, the shared secret and the CA.
    pub secret_name: Option<String>,
    /// Number of connections of a shared bridge.
    pub connections: Option<i32>,
    /// Start time of the current secret rotation. The cluster accepts both the old and the new
    /// secret for ten minutes.
    pub rotating_since: Option<String>,
}

/// The namespaces that may add bridges with XmppBridge resources.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct BridgeResourcesSpec {
    /// The namespaces whose XmppBridges the cluster accepts. The operator's Helm value
    /// `bridgeNamespaces` or `bridgeNamespaceSelector` must include them.
    /// Removing a namespace disconnects its bridges at once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 63), regex(pattern = DNS_LABEL)))]
    pub allowed_namespaces: Vec<String>,

    /// Also accepts the XmppBridges of namespaces with matching labels. An empty selector matches
    /// all namespaces. If a namespace stops matching, its bridges are disconnected at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = Rule::new("!has(self.matchExpressions) || self.matchExpressions.all(it, (it.operator in ['In', 'NotIn']) == (has(it.values) && size(it.values) > 0))").message("In and NotIn need values, and Exists and DoesNotExist must have none"))]
    pub namespace_selector: Option<PeerSelector>,

    /// Bridge names that only one namespace may use. A name that is or was in `spec.bridges` needs
    /// an assignment, and then moves to the XmppBridge together with its secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub assignments: Vec<BridgeAssignment>,
}

/// A bridge name that only one namespace may use.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
pub struct BridgeAssignment {
    /// Name of the bridge.
    #[schemars(length(min = 1, max = 40), regex(pattern = DNS_LABEL))]
    pub name: String,
    /// The namespace that may use the name, if the cluster accepts its XmppBridges.
    #[schemars(length(min = 1, max = 63), regex(pattern = DNS_LABEL))]
    pub namespace: String,
}

/// An XmppBridge that did not get its name.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(default)]
pub struct RefusedBridge {
    /// Namespace of the XmppBridge.
    pub namespace: String,
    /// Name of the XmppBridge.
    pub name: String,
    /// Why it is refused, and what to do.
    pub message: String,
}

impl XmppBridge {
    /// The namespace and the name of the resource.
    pub fn key(&self) -> (&str, &str) {
        let namespace = self.metadata.namespace.as_deref().unwrap_or_default();
        (namespace, self.metadata.name.as_deref().unwrap_or_default())
    }

    /// The namespace and the name of its cluster.
    pub fn cluster(&self) -> (&str, &str) {
        let cluster = &self.spec.cluster_ref;
        let own = self.key().0;
        (cluster.namespace.as_deref().unwrap_or(own), &cluster.name)
    }
}

impl XmppClusterSpec {
    /// The namespaces that `allowedNamespaces` lists.
    pub fn bridge_namespaces(&self) -> impl Iterator<Item = &str> {
        let asked = self.bridge_resources.iter();
        asked
            .flat_map(|it| &it.allowed_namespaces)
            .map(String::as_str)
    }

    /// Selects further namespaces.
    pub fn bridge_selector(&self) -> Option<&PeerSelector> {
        self.bridge_resources.as_ref()?.namespace_selector.as_ref()
    }

    /// Whether a namespace is listed. A reconciliation first adds the selected ones to the list.
    pub fn allows_bridges_of(&self, namespace: &str) -> bool {
        self.bridge_namespaces().any(|it| it == namespace)
    }

    /// The namespace to which a bridge's name is assigned.
    pub fn assignee(&self, bridge: &str) -> Option<&str> {
        let mut all = self.bridge_resources.as_ref()?.assignments.iter();
        Some(&all.find(|it| it.name == bridge)?.namespace)
    }
}

const DNS_LABEL: &str = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$";
const NOT_SERVED: &str = "no operator has observed this resource: check clusterRef, that the \
    XmppCluster is ready, and that the operator's Helm value bridgeNamespaces includes this namespace. \
    If the namespace was created or recreated after the operator's last `helm upgrade`, the \
    operator has no Role in it: ask its owner to run `helm upgrade`, or to set the Helm value \
    bridgeNamespaceSelector, which also serves new namespaces";
