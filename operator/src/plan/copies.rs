//! Decides what a restored copy waits for before its members start. Pure.

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec};
use xmpp_node_api::wire_text::MANAGED_BY_PREFIX;

use super::update;
use crate::api::Object;
use crate::members::view::View;
use crate::model::cluster::Cluster;
use crate::model::names::MANAGED_BY_VARIABLE;
use crate::model::origin::{COPY_OPTION, DRILL_VARIABLE, ISOLATED_OPTION, Origin};
use crate::model::{Record, Waiting};
use crate::observe::Observed;

/// *Pure.* What holds the members of a copy back, with an explanation.
pub fn obstacle(cluster: &Cluster, observed: &Observed, view: &View) -> Option<(Waiting, String)> {
    let origin = cluster.origin.as_ref()?;
    if origin.is_drill {
        return drill_obstacle(cluster, origin, observed);
    }

    let original = &origin.original;
    let here = cluster.names.resource();
    let is_copied = |pod: Option<&PodSpec>| made_for(pod).is_some_and(|it| it != here);
    let pods = observed.pods.iter();
    let copied: Vec<&Pod> = pods.filter(|it| is_copied(it.spec.as_ref())).collect();

    // Velero's file system restore writes into the volume of a pod that an init container holds.
    if let Some(pod) = copied.iter().find(|it| is_initializing(it)) {
        let why = format!(
            "{} was restored from XmppCluster {original}, and its init containers may still be \
             restoring its volume: if no restore is in progress, delete the pod",
            pod.metadata.name.as_deref().unwrap_or_default()
        );
        return Some((Waiting::Pods, why));
    }

    let set = observed.stateful_set(cluster);
    let template = set.and_then(Object::pod_spec);
    let prefix = format!("this copy of XmppCluster {original} is stopped and keeps its data");
    if let Some(step) = needed_step(cluster, origin) {
        return Some((Waiting::Copy, format!("{prefix}: {step}")));
    }

    // Members that are too old keep their configuration, which may be that of the original.
    if let Some(too_old) = &view.releases.too_old
        && (is_copied(template) || !is_configured_as_copy(cluster, observed, template))
    {
        let why = format!(
            "{prefix}: {too_old}: approve the update in the condition UpdateAvailable, or set \
             spec.image to such a release"
        );
        return Some((Waiting::Copy, why));
    }

    let why = format!("replacing the pods that were restored from XmppCluster {original}");
    (is_copied(template) || !copied.is_empty()).then_some((Waiting::Separation, why))
}

/// *Pure.* The `XmppCluster` for which a pod or a template was built, as `<namespace>/<name>`.
pub fn made_for(pod: Option<&PodSpec>) -> Option<&str> {
    variable(pod, MANAGED_BY_VARIABLE)?.strip_prefix(MANAGED_BY_PREFIX)
}

/// *Pure.* Whether the cluster has taken over, but a pod still runs in isolation.
pub(crate) fn is_taking_over(cluster: &Cluster, observed: &Observed) -> bool {
    let nodes = observed
        .pods
        .iter()
        .filter_map(|it| update::container(it.spec.as_ref()));
    let mut arguments = nodes.flat_map(|it| it.args.iter().flatten());
    !cluster.is_isolated() && arguments.any(|it| it == ISOLATED_OPTION)
}

/// *Pure.* A variable of the node in a pod or a template.
pub(super) fn variable<'a>(pod: Option<&'a PodSpec>, name: &str) -> Option<&'a str> {
    let mut variables = update::container(pod)?.env.iter().flatten();
    variables.find(|it| it.name == name)?.value.as_deref()
}

/// Holds the restore of a drill back until only isolated members can receive the backup.
fn drill_obstacle(
    cluster: &Cluster,
    origin: &Origin,
    observed: &Observed,
) -> Option<(Waiting, String)> {
    if origin.has_taken_over || !matches!(observed.record(cluster), Some(Record::New(_))) {
        return None;
    }

    let pods = observed.pods.iter().map(|it| it.spec.as_ref());
    let mut specs = pods.chain(observed.stateful_set(cluster).map(Object::pod_spec));
    let why = "replacing the pods with isolated ones before the backup is restored";
    specs
        .any(|it| variable(it, DRILL_VARIABLE).is_none())
        .then(|| (Waiting::Separation, why.to_owned()))
}

/// What the owner has to do before the copy can start.
fn needed_step(cluster: &Cluster, origin: &Origin) -> Option<String> {
    let name = origin.original.rsplit('/').next().unwrap_or_default();
    if name != cluster.names.cluster {
        return Some(format!(
            "members cannot be renamed, so restore the volumes for an XmppCluster named {name}, in \
             any namespace"
        ));
    }

    let advice = origin.advice(&cluster.names);
    if cluster.is_isolated() && cluster.spec.postgresql().is_some() {
        return Some(format!(
            "its members would write to the original's database (spec.chat.postgresql). For a \
             drill, restore a backup into a new XmppCluster and database with spec.restoreFrom. \
             {advice}"
        ));
    }
    if cluster.is_isolated() && cluster.spec.upload().is_some_and(|it| it.s3.is_some()) {
        return Some(format!(
            "its members would delete files in the original's bucket. For a drill without those \
             files, remove spec.chat.upload.s3. {advice}"
        ));
    }
    None
}

/// Whether the members' files name their own addresses, and their template the original.
fn is_configured_as_copy(
    cluster: &Cluster,
    observed: &Observed,
    template: Option<&PodSpec>,
) -> bool {
    let names = &cluster.names;
    let pod = names.pod(0);
    let files = observed.object("ConfigMap", &names.config());
    let file = files.and_then(|it| it.text(&format!("{pod}.toml")));

    let has_option = |node: &Container| {
        node.args
            .iter()
            .flatten()
            .any(|it| it.starts_with(COPY_OPTION))
    };
    file.is_some_and(|it| it.contains(&names.host(&pod)))
        && update::container(template).is_none_or(has_option)
}

fn is_initializing(pod: &Pod) -> bool {
    let first = pod.spec.as_ref().and_then(|it| it.init_containers.as_ref());
    let status = pod.status.iter();
    let mut conditions = status.flat_map(|it| it.conditions.iter().flatten());

    first.is_some_and(|it| !it.is_empty())
        && pod.metadata.deletion_timestamp.is_none()
        && !conditions.any(|it| it.type_ == "Initialized" && it.status == "True")
}
