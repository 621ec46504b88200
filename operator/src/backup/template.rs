//! Applies `spec.jobTemplate` to the pod of a Job, after what it inherits from the members. Pure.

use anyhow::bail;
use k8s_openapi::api::core::v1::{PodSpec, ResourceRequirements};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::api::ObjectMeta;
use serde_json::Value;

use crate::api::to_json;
use crate::build::metadata::add_common;
use crate::build::{merge_metadata, merge_overlay, own_service_account_alias, raw_template};
use crate::crd::XmppClusterSpec;
use crate::model::cluster::Cluster;
use crate::model::names::JOB_CONTAINER;
use crate::model::quantity;

const POD_FIELD: &str = "spec.jobTemplate.podTemplate";

/// Fields of `podTemplate.spec` that concern all pods of the cluster, not only its members.
const SHARED: [&str; 5] = [
    "imagePullSecrets",
    "nodeSelector",
    "priorityClassName",
    "serviceAccountName",
    "tolerations",
];

/// Adds the owner's labels and annotations to the metadata of a CronJob or Job.
pub(super) fn add_metadata(cluster: &Cluster, metadata: &mut ObjectMeta) -> anyhow::Result<()> {
    let template = cluster.spec.job_template.as_ref();
    let given = template.and_then(|it| it.metadata.as_ref());
    merge_metadata(metadata, given, "spec.jobTemplate")?;
    add_common(cluster, metadata);
    Ok(())
}

/// The template of a pod with all additions.
pub(super) fn customized(
    cluster: &Cluster,
    mut metadata: ObjectMeta,
    pod: &PodSpec,
) -> anyhow::Result<Value> {
    let spec = &cluster.spec;
    if let Some(problem) = spec.job_resources_problem() {
        bail!(problem);
    }

    let mut pod = to_json(pod);
    let members = spec.pod_template.clone().unwrap_or_default();
    for field in SHARED {
        if let Some(value) = members.spec.as_ref().and_then(|it| it.get(field)) {
            pod[field] = value.clone();
        }
    }

    let given = spec.job_template.clone().unwrap_or_default();
    let mut merged = pod.clone();
    let overlay = given.pod_template.as_ref();
    merge_overlay(&mut metadata, &mut merged, overlay, POD_FIELD)?;
    check(&pod, &merged)?;

    // Other metadata of the members could make a Service select the pod, or add a sidecar.
    let mut inherited = members.metadata.unwrap_or_default();
    inherited
        .labels
        .retain(|key, value| declines_sidecar(key, value));
    inherited
        .annotations
        .retain(|key, value| declines_sidecar(key, value));

    // The more specific value wins.
    for added in [given.metadata.unwrap_or_default(), inherited] {
        for (ours, entries) in [
            (&mut metadata.labels, added.labels),
            (&mut metadata.annotations, added.annotations),
        ] {
            for (key, value) in entries {
                ours.get_or_insert_default().entry(key).or_insert(value);
            }
        }
    }
    add_common(cluster, &mut metadata);

    let mut template = raw_template(&metadata, &merged);
    own_service_account_alias(&mut template);
    Ok(template)
}

/// The resources of the container. A default gives way, so that no request exceeds its limit.
pub(super) fn resources(spec: &XmppClusterSpec) -> ResourceRequirements {
    let given = spec
        .job_template
        .as_ref()
        .and_then(|it| it.resources.clone())
        .unwrap_or_default();
    let requests = given.requests.clone().unwrap_or_default();
    let limits = given.limits.clone().unwrap_or_default();
    // A quota that requires a CPU limit of the members requires one of every pod.
    let members = spec
        .resources
        .as_ref()
        .and_then(|it| it.limits.as_ref()?.cpu.as_deref());

    let mut resources = ResourceRequirements::default();
    for (name, request, limit, default_request, default_limit) in [
        ("cpu", requests.cpu, limits.cpu, "100m", members),
        // A passphrase takes 256 MiB for a moment.
        (
            "memory",
            requests.memory,
            limits.memory,
            "64Mi",
            Some("1Gi"),
        ),
    ] {
        let request = request.as_deref();
        let limit = limit.as_deref();
        let raised = default_limit.map(|default| {
            request
                .filter(|it| quantity(it) > quantity(default))
                .unwrap_or(default)
        });
        let limit = limit.or(raised);
        let lowered = limit.filter(|it| quantity(it) < quantity(default_request));
        let request = request.or(lowered).unwrap_or(default_request);

        let entry = |value: &str| (name.to_owned(), Quantity(value.to_owned()));
        resources
            .requests
            .get_or_insert_default()
            .extend([entry(request)]);
        resources
            .limits
            .get_or_insert_default()
            .extend(limit.map(entry));
    }
    given.add_to(&mut resources);
    resources
}

/// Whether a label or annotation declines a service mesh's sidecar, as `sidecar.istio.io/inject:
/// "false"` and `linkerd.io/inject: disabled` do.
fn declines_sidecar(key: &str, value: &str) -> bool {
    key.contains("inject") && matches!(value, "false" | "disabled")
}

/// Refuses changes after which a Job could succeed without doing its work, or never fail.
fn check(ours: &Value, merged: &Value) -> anyhow::Result<()> {
    if merged["restartPolicy"] != ours["restartPolicy"] {
        bail!("{POD_FIELD}.spec.restartPolicy: managed by the operator: remove it");
    }

    let ours = &ours["containers"][0];
    let merged = &merged["containers"][0];
    for field in ["command", "args"] {
        if merged[field] != ours[field] {
            bail!(
                "{POD_FIELD}.spec.containers[{JOB_CONTAINER}].{field}: managed by the operator: remove it"
            );
        }
    }
    Ok(())
}
