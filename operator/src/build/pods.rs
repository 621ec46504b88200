//! Builds the StatefulSet of the members and their PodDisruptionBudgets.
//!
//! `podManagementPolicy` is `Parallel`, since members need each other to become ready: after an
//! outage of all, they must start together. `updateStrategy` is `OnDelete`, since only
//! [`crate::plan`] knows which pod may be restarted. The template contains nothing that changes
//! while members run; they read changed certificates from their volumes by themselves.

use k8s_openapi::api::apps::v1::{
    StatefulSet, StatefulSetPersistentVolumeClaimRetentionPolicy, StatefulSetSpec,
    StatefulSetUpdateStrategy,
};
use k8s_openapi::api::core::v1::{
    Affinity, Capabilities, Container, EnvVar, PersistentVolumeClaim, PodAffinityTerm,
    PodAntiAffinity, PodSecurityContext, PodSpec, ResourceRequirements, SeccompProfile,
    SecurityContext, TopologySpreadConstraint, Volume, WeightedPodAffinityTerm,
};
use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{
    LabelSelector, LabelSelectorRequirement, OwnerReference,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use kube::api::ObjectMeta;
use serde_json::{Value, json};
use xmpp_node_api::wire_text::MANAGED_BY_PREFIX;

use super::parts::{
    self, config_map_volume, container_port, env, env_from_field, http_probe, mount, quantities,
    read_only_mount, secret_volume, selector, string_map, strings,
};
use super::template::merge_pod;
use super::{Inputs, TRUSTED_CA};
use crate::api::{Object, quantity};
use crate::crd::{PullPolicy, TemplateMetadata};
use crate::model::cluster::Cluster;
use crate::model::names::{
    ADMIN_PORT, BUDGETED, CONTAINER, DISRUPTION, EVICTABLE, MANAGED_BY_VARIABLE, METRICS_PORT,
    Names, PEER_PORT, SERVES_WEB, SERVING,
};
use crate::model::origin::{DRILL_VARIABLE, Origin};

/// Name of the volume with a member's state.
pub(super) const DATA_VOLUME: &str = "data";
/// Directory of a member's state.
pub(super) const DATA_DIR: &str = "/var/lib/xmpp";
/// Name of the volume with its configuration.
pub const CONFIG_VOLUME: &str = "config";
/// Directory of its configuration.
pub(super) const CONFIG_DIR: &str = "/etc/xmpp/config";
/// Directory of the certificate for bridges and clients.
pub(super) const CERTIFICATE_DIR: &str = "/etc/xmpp/certificate";
/// Directory of its internal certificate.
pub(super) const NODE_CERTIFICATE_DIR: &str = "/etc/xmpp/node-certificates";
/// Directory of the keys for tokens and relays.
pub(super) const CLIENT_KEYS_DIR: &str = "/etc/xmpp/client-keys";
/// Annotation of a pod: the hash of the configuration with which it was started.
pub const CONFIGURATION: &str = "xmppcluster.dev/configuration";
/// User id of the process. Any id other than root's would do.
const USER_ID: i64 = 65532;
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
pub(super) fn disruption_budgets(cluster: &Cluster, replicas: i32) -> [Object; 2] {
    let names = &cluster.names;
    let selecting = |operator: &str, values: &[&str]| PodDisruptionBudgetSpec {
        unhealthy_pod_eviction_policy: Some("IfHealthyBudget".to_owned()),
        selector: Some(LabelSelector {
            match_labels: Some(names.selector()),
            match_expressions: Some(vec![LabelSelectorRequirement {
                key: DISRUPTION.to_owned(),
                operator: operator.to_owned(),
                values: Some(strings(values)),
            }]),
        }),
        ..Default::default()
    };
    let budget = |name: &str, spec| {
        Object::new(&PodDisruptionBudget {
            metadata: cluster.owned_meta(name),
            spec: Some(spec),
            status: None,
        })
    };

    let protected = PodDisruptionBudgetSpec {
        max_unavailable: Some(IntOrString::Int(0)),
        ..selecting("NotIn", &[BUDGETED, EVICTABLE])
    };
    let budgeted = PodDisruptionBudgetSpec {
        min_available: Some(IntOrString::Int((replicas - 1).max(0))),
        ..selecting("In", &[BUDGETED])
    };
    [
        budget(&names.protected(), protected),
        budget(names.cluster(), budgeted),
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
) -> anyhow::Result<Object> {
    let names = &cluster.names;
    // Anybody may scale or delete a StatefulSet. Volumes belong to the XmppCluster, and only the
    // plan knows which may go.
    let retention = StatefulSetPersistentVolumeClaimRetentionPolicy {
        when_deleted: Some("Retain".to_owned()),
        when_scaled: Some("Retain".to_owned()),
    };
    let of_spec = || super::volumes::template(cluster, &[]);
    let claims = inputs.claims.clone().unwrap_or_else(of_spec);
    let spec = StatefulSetSpec {
        replicas: Some(inputs.replicas),
        service_name: Some(names.governing()),
        pod_management_policy: Some("Parallel".to_owned()),
        update_strategy: Some(StatefulSetUpdateStrategy {
            type_: Some("OnDelete".to_owned()),
            rolling_update: None,
        }),
        persistent_volume_claim_retention_policy: Some(retention),
        selector: selector(names.selector()),
        volume_claim_templates: Some(vec![claim(cluster, claims)]),
        ..Default::default()
    };

    let mut set = Object::new(&StatefulSet {
        metadata: cluster.owned_meta(names.cluster()),
        spec: Some(spec),
        status: None,
    });
    set.set_raw_pod_template(template(cluster, inputs, configuration)?);
    Ok(set)
}

/// The pod of this name, as the controller of the StatefulSet would create it.
pub fn pod_of(set: &Object, names: &Names, name: &str) -> Object {
    let ordinal = names.ordinal(name).unwrap_or_default();
    let template = set.raw_pod_template();

    let mut spec = template["spec"].clone();
    spec["hostname"] = name.into();
    spec["subdomain"] = names.governing().into();
    let claim = json!({ "claimName": names.claim(ordinal) });
    if let Some(volumes) = spec["volumes"].as_array_mut() {
        volumes.push(json!({ "name": DATA_VOLUME, "persistentVolumeClaim": claim }));
    }

    let given = set
        .stateful_set_spec()
        .map(|it| it.template.metadata.clone());
    let mut metadata = ObjectMeta {
        name: Some(name.to_owned()),
        namespace: Some(names.namespace.clone()),
        owner_references: Some(vec![OwnerReference {
            api_version: "apps/v1".to_owned(),
            kind: "StatefulSet".to_owned(),
            name: set.name().to_owned(),
            uid: set.uid().to_owned(),
            controller: Some(true),
            block_owner_deletion: None,
        }]),
        ..given.flatten().unwrap_or_default()
    };
    metadata.labels.get_or_insert_default().extend(string_map(&[
        ("statefulset.kubernetes.io/pod-name", name),
        ("apps.kubernetes.io/pod-index", &ordinal.to_string()),
    ]));
    Object::third_party("Pod", metadata, &spec)
}

/// The template of claims in the StatefulSet.
pub fn claim(cluster: &Cluster, template: ClaimTemplate) -> PersistentVolumeClaim {
    let mut metadata = ObjectMeta {
        name: Some(DATA_VOLUME.to_owned()),
        labels: Some(cluster.names.selector()),
        ..Default::default()
    };
    super::metadata::add(&mut metadata, &template.metadata);
    parts::claim(metadata, &template.size, template.class)
}

/// The template of the pods, with the owner's additions.
pub(super) fn template(
    cluster: &Cluster,
    inputs: &Inputs,
    configuration: &str,
) -> anyhow::Result<Value> {
    if let Some(problem) = cluster.spec.resources_problem() {
        anyhow::bail!(problem);
    }

    let names = &cluster.names;
    let mut labels = names.labels();
    labels.insert(SERVING.to_owned(), "true".to_owned());
    let mut annotations = string_map(&[
        // A node reads its configuration only when it starts, so a changed one makes the pod
        // outdated.
        (CONFIGURATION, configuration),
        ("kubectl.kubernetes.io/default-container", CONTAINER),
    ]);
    if cluster.spec.web.is_some() {
        annotations.insert(SERVES_WEB.to_owned(), "true".to_owned());
    }
    let metadata = ObjectMeta {
        labels: Some(labels),
        annotations: Some(annotations),
        ..Default::default()
    };

    let spread = |key: &str| TopologySpreadConstraint {
        max_skew: 1,
        topology_key: key.to_owned(),
        when_unsatisfiable: "ScheduleAnyway".to_owned(),
        label_selector: Some(selector(names.selector())),
        ..Default::default()
    };
    let spec = PodSpec {
        automount_service_account_token: Some(false),
        enable_service_links: Some(false),
        termination_grace_period_seconds: Some(GRACE_SECONDS),
        security_context: Some(pod_security(cluster)),
        topology_spread_constraints: Some(vec![
            spread("kubernetes.io/hostname"),
            spread("topology.kubernetes.io/zone"),
        ]),
        // The scheduler ignores both constraints on Nodes that have no zone, as is usual outside
        // clouds.
        affinity: Some(prefer_separate_nodes(cluster)),
        containers: vec![container(cluster, inputs)],
        volumes: Some(volumes(cluster, inputs)),
        ..Default::default()
    };
    merge_pod(cluster, metadata, &spec)
}

fn prefer_separate_nodes(cluster: &Cluster) -> Affinity {
    let term = WeightedPodAffinityTerm {
        weight: 100,
        pod_affinity_term: PodAffinityTerm {
            topology_key: "kubernetes.io/hostname".to_owned(),
            label_selector: Some(selector(cluster.names.selector())),
            ..Default::default()
        },
    };
    Affinity {
        pod_anti_affinity: Some(PodAntiAffinity {
            preferred_during_scheduling_ignored_during_execution: Some(vec![term]),
            ..Default::default()
        }),
        ..Default::default()
    }
}

fn volumes(cluster: &Cluster, inputs: &Inputs) -> Vec<Volume> {
    let names = &cluster.names;
    let mut volumes = vec![
        config_map_volume(CONFIG_VOLUME, &names.config(), None),
        secret_volume("certificate", &names.certificate(), None),
        secret_volume("node-certificates", &names.node_certificates(), None),
    ];
    if needs_client_keys(cluster) {
        let name = inputs
            .client_keys
            .clone()
            .unwrap_or_else(|| names.client_keys());
        volumes.push(secret_volume("client-keys", &name, None));
    }
    volumes
}

/// Whether members need a Secret for tokens or relays.
fn needs_client_keys(cluster: &Cluster) -> bool {
    let mut relays = cluster.spec.relays().iter();
    cluster.spec.token().is_some() || relays.any(|relay| relay.secret_name.is_some())
}

fn container(cluster: &Cluster, inputs: &Inputs) -> Container {
    let file = format!("{CONFIG_DIR}/$(POD_NAME).toml");
    let mut arguments = vec!["--config".to_owned(), file];
    arguments.extend(cluster.origin.iter().flat_map(Origin::arguments));

    let manager = format!("{MANAGED_BY_PREFIX}{}", cluster.names.resource());
    let mut variables = vec![
        env_from_field("POD_NAME", "metadata.name", None),
        // The `xmpp` command line in the pod reads these two.
        env("XMPP_NODE", &format!("{DATA_DIR}/node")),
        env(MANAGED_BY_VARIABLE, &manager),
    ];
    variables.extend(cluster.drill_of().map(|it| env(DRILL_VARIABLE, it)));
    if cluster.spec.trusted_ca.is_some() {
        variables.extend(trusting(&format!("{CONFIG_DIR}/{TRUSTED_CA}")));
    }

    let mut ports = cluster.public_ports();
    ports.extend([
        ("xmpp-peer", PEER_PORT),
        ("admin", ADMIN_PORT),
        ("metrics", METRICS_PORT),
    ]);
    let ports = ports.iter().map(|&(name, port)| container_port(name, port));

    let mut mounts = vec![
        mount(DATA_VOLUME, DATA_DIR),
        read_only_mount(CONFIG_VOLUME, CONFIG_DIR),
        read_only_mount("certificate", CERTIFICATE_DIR),
        read_only_mount("node-certificates", NODE_CERTIFICATE_DIR),
    ];
    if needs_client_keys(cluster) {
        mounts.push(read_only_mount("client-keys", CLIENT_KEYS_DIR));
    }

    Container {
        name: CONTAINER.to_owned(),
        image: Some(cluster.image().to_owned()),
        image_pull_policy: Some(pull_policy(cluster).to_owned()),
        // The status shows the last output of a node that has failed.
        termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
        args: Some(arguments),
        env: Some(variables),
        ports: Some(ports.collect()),
        startup_probe: Some(http_probe("metrics", "/livez", 1, 60)),
        liveness_probe: Some(http_probe("metrics", "/livez", 5, 6)),
        readiness_probe: Some(http_probe("metrics", "/readyz", 1, 2)),
        resources: Some(resources(cluster, inputs)),
        security_context: Some(container_security()),
        volume_mounts: Some(mounts),
        ..Default::default()
    }
}

/// The variables with which a program trusts the CAs in `file`. The first alone would replace the
/// image's public CAs.
pub(crate) fn trusting(file: &str) -> [EnvVar; 2] {
    [
        env("SSL_CERT_FILE", file),
        env("SSL_CERT_DIR", "/etc/ssl/certs"),
    ]
}

pub(crate) const fn pull_policy(cluster: &Cluster) -> &'static str {
    match cluster.spec.image_pull_policy {
        Some(PullPolicy::Always) => "Always",
        Some(PullPolicy::Never) => "Never",
        Some(PullPolicy::IfNotPresent) | None => "IfNotPresent",
    }
}

/// Security context of every pod.
pub fn pod_security(cluster: &Cluster) -> PodSecurityContext {
    let id = (!cluster.settings.assigns_users).then_some(USER_ID);
    PodSecurityContext {
        run_as_non_root: Some(true),
        run_as_user: id,
        run_as_group: id,
        fs_group: id,
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        seccomp_profile: Some(SeccompProfile {
            type_: "RuntimeDefault".to_owned(),
            localhost_profile: None,
        }),
        ..Default::default()
    }
}

/// Security context of every container.
pub fn container_security() -> SecurityContext {
    SecurityContext {
        allow_privilege_escalation: Some(false),
        read_only_root_filesystem: Some(true),
        capabilities: Some(Capabilities {
            drop: Some(strings(&["ALL"])),
            add: None,
        }),
        ..Default::default()
    }
}

fn resources(cluster: &Cluster, inputs: &Inputs) -> ResourceRequirements {
    let asked = cluster.spec.resources.clone().unwrap_or_default();
    let requests = asked.requests.unwrap_or_default();
    let limits = asked.limits.unwrap_or_default();

    // Kubernetes refuses a request above the limit.
    let request = |asked: Option<String>, default: &str, limit: Option<&str>| {
        let lower = limit.filter(|limit| quantity(limit) < quantity(default));
        asked.unwrap_or_else(|| lower.unwrap_or(default).to_owned())
    };
    let default_cpu = cluster.spec.default_cpu_request();
    let default_memory = cluster.spec.default_memory_request(inputs.memory);
    let cpu = request(requests.cpu, &default_cpu, limits.cpu.as_deref());
    let memory = request(requests.memory, &default_memory, limits.memory.as_deref());

    // There is no CPU limit by default: a member that is throttled would miss heartbeats.
    let memory_limit = cluster.spec.memory_limit(inputs.memory);
    let mut all_limits = vec![("memory", memory_limit.as_str())];
    all_limits.extend(limits.cpu.as_deref().map(|it| ("cpu", it)));

    let mut resources = ResourceRequirements {
        requests: Some(quantities(&[("cpu", &cpu), ("memory", &memory)])),
        limits: Some(quantities(&all_limits)),
        claims: None,
    };
    if let Some(asked) = &cluster.spec.resources {
        asked.add_to(&mut resources);
    }
    resources
}
