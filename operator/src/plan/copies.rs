//! Decides what a restored copy waits for before its members start. Pure.

use k8s_openapi::api::core::v1::{Pod, PodSpec};
use xmpp_node_api::wire_text::MANAGED_BY_PREFIX;

use super::update;
use crate::api::Object;
use crate::model::cluster::Cluster;
use crate::model::names::MANAGED_BY_VARIABLE;
use crate::model::origin::{COPY_OPTION, DRILL_VARIABLE, ISOLATED_OPTION, Origin};
use crate::model::release::Release;
use crate::model::{Record, Waiting};
use crate::observe::{self, Observed};

/// *Pure.* What holds the members of a copy back, with an explanation.
pub fn obstacle(cluster: &Cluster, observed: &Observed) -> Option<(Waiting, String)> {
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
    let image = update::image(template);
    let prefix = format!("this copy of XmppCluster {original} is stopped and keeps its data");
    if let Some(step) = needed_step(cluster, origin, image) {
        return Some((Waiting::Copy, format!("{prefix}: {step}")));
    }

    if is_copied(template) || !copied.is_empty() {
        let why = format!("replacing the pods that were restored from XmppCluster {original}");
        return Some((Waiting::Separation, why));
    }

    // Not every tag names a release. The pods stay, because they are the only evidence.
    let is_too_old = observed.pods.iter().any(|it| refuses_option(it, image));
    is_too_old.then(|| (Waiting::Pods, format!("{prefix}: {}", update_advice(image))))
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

    let image = cluster.image();
    let needed = match cluster.spec.postgresql() {
        Some(_) => Release::DRILLS,
        None => Release::COPIES,
    };
    let too_old = format!(
        "members with the image {image} cannot run this drill in isolation: set spec.image to \
         release {needed} or later. {}",
        origin.advice(&cluster.names)
    );
    if Release::of_image(image).is_some_and(|it| it < needed) {
        return Some((Waiting::Copy, too_old));
    }
    if observed.pods.iter().any(|it| refuses_option(it, image)) {
        return Some((Waiting::RestoreFailed, too_old));
    }

    let pods = observed.pods.iter().map(|it| it.spec.as_ref());
    let mut specs = pods.chain(observed.stateful_set(cluster).map(Object::pod_spec));
    let why = "replacing the pods with isolated ones before the backup is restored";
    specs
        .any(|it| variable(it, DRILL_VARIABLE).is_none())
        .then(|| (Waiting::Separation, why.to_owned()))
}

/// What the owner has to do before the copy can start.
fn needed_step(cluster: &Cluster, origin: &Origin, image: &str) -> Option<String> {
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

    let is_too_old = Release::of_image(image).is_some_and(|it| it < Release::COPIES);
    is_too_old.then(|| update_advice(image))
}

fn update_advice(image: &str) -> String {
    format!(
        "members with the image {image} would contact the original: approve the update in the \
         condition UpdateAvailable, or set spec.image to release {} or later",
        Release::COPIES
    )
}

fn is_initializing(pod: &Pod) -> bool {
    let first = pod.spec.as_ref().and_then(|it| it.init_containers.as_ref());
    let status = pod.status.iter();
    let mut conditions = status.flat_map(|it| it.conditions.iter().flatten());

    first.is_some_and(|it| !it.is_empty())
        && pod.metadata.deletion_timestamp.is_none()
        && !conditions.any(|it| it.type_ == "Initialized" && it.status == "True")
}

/// Whether the pod has this image, whose node does not know the options for copies.
fn refuses_option(pod: &Pod, image: &str) -> bool {
    let last = observe::container(pod).and_then(|it| it.last_state.as_ref());
    let output = last.and_then(|it| it.terminated.as_ref()?.message.as_ref());
    output.is_some_and(|it| it.contains(COPY_OPTION) || it.contains(ISOLATED_OPTION))
        && update::image(pod.spec.as_ref()) == image
}
