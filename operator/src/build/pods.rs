//! Builds the StatefulSet of the members and their PodDisruptionBudgets.
//!
//! `podManagementPolicy` is `Parallel`, since members need each other to become ready: after an
//! outage of all, they must start together. `updateStrategy` is `OnDelete`, since only
//! [`crate::plan`] knows which pod may be restarted. The template contains nothing that changes
//! while members run; they read changed certificates from their volumes by themselves.

use serde_json::{Value, json};

use super::Inputs;
use super::template::merge_pod;
use crate::api::quantity;
use crate::crd::{PullPolicy, TemplateMetadata};
use crate::model::cluster::Cluster;
use crate::model::names::{
    ADMIN_PORT, BUDGETED, CONTAINER, DISRUPTION, EVICTABLE, METRICS_PORT, PEER_PORT, SERVES_WEB,
    SERVING,
};
use crate::model::origin::Origin;

/// Directory of a member's state.
pub(super) const DATA_DIR: &str = "/var/lib/xmpp";
/// Directory of its configuration.
pub(super) const CONFIG_DIR: &str = "/etc/xmpp/config";
/// Directory of the certificate for bridges and clients.
pub(super) const CERTIFICATE_DIR: &str = "/etc/xmpp/certificate";
/// Directory of its internal certificate.
pub(super) const NODE_CERTIFICATE_DIR: &str = "/etc/xmpp/node-certificates";
/// Directory of the keys for tokens and relays.
pub(super) const CLIENT_KEYS_DIR: &str = "/etc/xmpp/client-keys";
/// Annotation of a pod: the hash of the configuration with which it was started.
const CONFIGURATION: &str = "xmppcluster.dev/configuration";
/// User id of the process. Any id other than root's would do.
const USER: i64 = 65532;
/// Grace period before the process is killed: three times `timing.stop_timeout`, which is 10 s.
pub(super) const GRACE_SECONDS: i64 = 30;

/// The template of the members' claims, as far as the spec decides about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClaimTemplate {
    /// Requested size.
    pub size: String,
    /// Storage class; `None` means the default one.
    pub class: Option<String>,
    /// The owner's labels and annotations.
    pub metadata: TemplateMetadata,
}

/// The two PodDisruptionBudgets of [`crate::plan::disruption`]. No pod matches both: Kubernetes
/// answers its eviction with an error that `kubectl drain` does not retry.
///
/// `minAvailable` is a number, so that a member counts as missing while its pod is in the other
/// budget or does not exist. With `IfHealthyBudget`, a pod that is not ready is evicted only while
/// all others are: without a majority, each one that runs is needed.
pub(super) fn disruption_budgets(cluster: &Cluster, replicas: i32) -> [Value; 2] {
    let budget = |name: &str, (limit, count): (&str, i32), operator: &str, values: &[&str]| {
        json!({
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": cluster.owned_meta(name),
            "spec": {
                limit: count,
                "unhealthyPodEvictionPolicy": "IfHealthyBudget",
                "selector": {
                    "matchLabels": cluster.names.selector(),
                    "matchExpressions": [{ "key": DISRUPTION, "operator": operator, "values": values }],
                },
            },
        })
    };
    let names = &cluster.names;
    let others = (replicas - 1).max(0);
    [
        budget(
            &names.protected(),
            ("maxUnavailable", 0),
            "NotIn",
            &[BUDGETED, EVICTABLE],
        ),
        budget(names.cluster(), ("minAvailable", others), "In", &[BUDGETED]),
    ]
}

/// The StatefulSet.
///
/// # Errors
/// An addition to the pods is refused.
pub(super) fn stateful_set(
    cluster: &Cluster,
    inputs: &Inputs,
    configuration: &str,
) -> anyhow::Result<Value> {
    let names = &cluster.names;
    Ok(json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": cluster.owned_meta(names.cluster()),
        "spec": {
            "replicas": inputs.replicas,
            "serviceName": names.governing(),
            "podManagementPolicy": "Parallel",
            "updateStrategy": { "type": "OnDelete" },
            // Anybody may scale or delete a StatefulSet. Volumes belong to the XmppCluster, and
            // only the plan knows which may go.
            "persistentVolumeClaimRetentionPolicy": { "whenDeleted": "Retain", "whenScaled": "Retain" },
            "selector": { "matchLabels": names.selector() },
            "template": template(cluster, inputs, configuration)?,
            "volumeClaimTemplates": [claim(cluster, inputs)],
        },
    }))
}

fn claim(cluster: &Cluster, inputs: &Inputs) -> Value {
    let asked = || crate::build::volumes::template(&cluster.spec, &[]);
    let ClaimTemplate {
        size,
        class,
        metadata,
    } = inputs.claims.clone().unwrap_or_else(asked);
    let mut claim = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": { "name": "data", "labels": cluster.names.selector() },
        "spec": {
            "accessModes": ["ReadWriteOnce"],
            "resources": { "requests": { "storage": size } },
        },
    });
    if let Some(class) = class {
        claim["spec"]["storageClassName"] = class.into();
    }
    super::metadata::add(&mut claim["metadata"], &metadata);
    claim
}

/// The template of the pods, with the owner's additions.
pub(super) fn template(
    cluster: &Cluster,
    inputs: &Inputs,
    configuration: &str,
) -> anyhow::Result<Value> {
    let names = &cluster.names;
    let mut labels = names.labels();
    labels.insert(SERVING.to_owned(), "true".to_owned());
    let spread = |key: &str| {
        json!({
            "maxSkew": 1,
            "topologyKey": key,
            "whenUnsatisfiable": "ScheduleAnyway",
            "labelSelector": { "matchLabels": names.selector() },
        })
    };
    let mut template = json!({
        "metadata": { "labels": labels, "annotations": {
            // A node reads its configuration only when it starts, so a changed one makes the pod
            // outdated.
            CONFIGURATION: configuration,
            "kubectl.kubernetes.io/default-container": CONTAINER,
        } },
        "spec": {
            "automountServiceAccountToken": false,
            "enableServiceLinks": false,
            "terminationGracePeriodSeconds": GRACE_SECONDS,
            "securityContext": pod_security(cluster),
            "topologySpreadConstraints": [
                spread("kubernetes.io/hostname"),
                spread("topology.kubernetes.io/zone"),
            ],
            // The scheduler ignores both constraints on machines that have no zone, as is usual
            // outside clouds.
            "affinity": { "podAntiAffinity": { "preferredDuringSchedulingIgnoredDuringExecution": [{
                "weight": 100,
                "podAffinityTerm": {
                    "topologyKey": "kubernetes.io/hostname",
                    "labelSelector": { "matchLabels": names.selector() },
                },
            }] } },
            "containers": [container(cluster, inputs)],
            "volumes": [
                { "name": "config", "configMap": { "name": names.config() } },
                {
                    "name": "certificate",
                    "secret": {
                        "secretName": names.certificate(),
                        "defaultMode": 0o440,
                    },
                },
                {
                    "name": "node-certificates",
                    "secret": { "secretName": names.node_certificates(), "defaultMode": 0o440 },
                },
            ],
        },
    });
    if needs_client_keys(cluster) {
        let volume = json!({
            "name": "client-keys",
            "secret": { "secretName": names.client_keys(), "defaultMode": 0o440 },
        });
        let mount =
            json!({ "name": "client-keys", "mountPath": CLIENT_KEYS_DIR, "readOnly": true });
        let spec = &mut template["spec"];
        push(&mut spec["volumes"], volume);
        push(&mut spec["containers"][0]["volumeMounts"], mount);
    }
    if cluster.spec.web.is_some() {
        template["metadata"]["annotations"][SERVES_WEB] = "true".into();
    }
    merge_pod(cluster, template)
}

/// Whether members need a Secret for tokens or relays.
fn needs_client_keys(cluster: &Cluster) -> bool {
    let mut relays = cluster.spec.relays().iter();
    cluster.spec.token().is_some() || relays.any(|relay| relay.secret_name.is_some())
}

fn push(list: &mut Value, item: Value) {
    if let Some(list) = list.as_array_mut() {
        list.push(item);
    }
}

fn container(cluster: &Cluster, inputs: &Inputs) -> Value {
    let names = &cluster.names;
    let probe = |path: &str, period: i32, failures: i32| {
        json!({
            "httpGet": { "path": path, "port": "metrics" },
            "periodSeconds": period,
            "timeoutSeconds": 2,
            "failureThreshold": failures,
        })
    };
    let port = |name: &str, number: u16| json!({ "name": name, "containerPort": number, "protocol": "TCP" });
    let mut ports: Vec<Value> = cluster
        .public_ports()
        .into_iter()
        .map(|(name, number)| port(name, number))
        .collect();
    ports.extend([
        port("xmpp-peer", PEER_PORT),
        port("admin", ADMIN_PORT),
        port("metrics", METRICS_PORT),
    ]);
    let mount =
        |name: &str, path: &str| json!({ "name": name, "mountPath": path, "readOnly": true });
    let file = format!("{CONFIG_DIR}/$(POD_NAME).toml");
    let mut arguments = vec!["--config".to_owned(), file];
    arguments.extend(cluster.origin.iter().flat_map(Origin::arguments));

    json!({
        "name": CONTAINER,
        "image": cluster.image(),
        "imagePullPolicy": pull_policy(cluster),
        // The last words of a node that stops are shown in the status.
        "terminationMessagePolicy": "FallbackToLogsOnError",
        "args": arguments,
        "env": [
            { "name": "POD_NAME", "valueFrom": { "fieldRef": { "fieldPath": "metadata.name" } } },
            // The `xmpp` command line in the pod reads these two: the node's directory, and who
            // manages the node.
            { "name": "XMPP_NODE", "value": format!("{DATA_DIR}/node") },
            { "name": "XMPP_MANAGED_BY", "value": format!("XmppCluster {}/{}", names.namespace, names.cluster()) },
        ],
        "ports": ports,
        "startupProbe": probe("/livez", 1, 60),
        "livenessProbe": probe("/livez", 5, 6),
        "readinessProbe": probe("/readyz", 1, 2),
        "resources": resources(cluster, inputs),
        "securityContext": container_security(),
        "volumeMounts": [
            { "name": "data", "mountPath": DATA_DIR },
            mount("config", CONFIG_DIR),
            mount("certificate", CERTIFICATE_DIR),
            mount("node-certificates", NODE_CERTIFICATE_DIR),
        ],
    })
}

pub(super) const fn pull_policy(cluster: &Cluster) -> &'static str {
    match cluster.spec.image_pull_policy {
        Some(PullPolicy::Always) => "Always",
        Some(PullPolicy::Never) => "Never",
        Some(PullPolicy::IfNotPresent) | None => "IfNotPresent",
    }
}

/// Security context of every pod.
pub fn pod_security(cluster: &Cluster) -> Value {
    let mut context = json!({
        "runAsNonRoot": true,
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": { "type": "RuntimeDefault" },
    });
    if !cluster.settings.assigns_users {
        for id in ["runAsUser", "runAsGroup", "fsGroup"] {
            context[id] = USER.into();
        }
    }
    context
}

/// Security context of every container.
pub fn container_security() -> Value {
    json!({
        "allowPrivilegeEscalation": false,
        "readOnlyRootFilesystem": true,
        "capabilities": { "drop": ["ALL"] },
    })
}

fn resources(cluster: &Cluster, inputs: &Inputs) -> Value {
    let asked = cluster.spec.resources.clone().unwrap_or_default();
    let requests = asked.requests.unwrap_or_default();
    let limits = asked.limits.unwrap_or_default();
    // Kubernetes refuses a request above the limit.
    let request = |asked: Option<String>, default: &str, limit: Option<&str>| {
        let lower = limit.filter(|limit| quantity(limit) < quantity(default));
        asked.unwrap_or_else(|| lower.unwrap_or(default).to_owned())
    };
    let mut resources = json!({
        "requests": {
            "cpu": request(requests.cpu, &cluster.spec.default_cpu_request(), limits.cpu.as_deref()),
            "memory": request(requests.memory, &cluster.spec.default_memory_request(inputs.memory), limits.memory.as_deref()),
        },
        "limits": { "memory": cluster.spec.memory_limit(inputs.memory) },
    });
    // There is no CPU limit by default: a member that is throttled would miss heartbeats.
    if let Some(cpu) = limits.cpu {
        resources["limits"]["cpu"] = cpu.into();
    }
    resources
}
