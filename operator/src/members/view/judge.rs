//! Judges the state of a cluster's members, from their pods and from their own answers. Pure.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod as KubePod;

use super::{Containers, Pod, Releases, View, Volume};
use crate::api::Object;
use crate::members::Answers;
use crate::members::pod_diagnosis;
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::{CLUSTER_ID, DRAINING_SINCE, MAX_MEMBERS, REPLACE, SERVING, START_EMPTY};
use crate::observe::{Observed, is_past, is_ready, is_running};

/// *Pure.* Puts together what a reconciliation has read about the members.
pub fn judge(cluster: &Cluster, observed: &Observed, answers: &Answers, now: Timestamp) -> View {
    let set = observed.stateful_set(cluster);
    let replicas = set.and_then(Object::replicas);
    let revision = set.and_then(current_revision);
    let mut record = observed.record(cluster).unwrap_or_default();
    let confirmed = cluster.annotations.get(START_EMPTY).map(String::as_str);

    let pods = observed.pods.iter();
    let mut pods: Vec<Pod> = pods
        .filter_map(|found| pod(cluster, observed, found, revision, answers, now))
        .collect();
    pods.sort_by_key(|pod| pod.ordinal);

    // Restored claims without labels look like a new cluster until their members answer.
    let is_other = |pod: &Pod| pod.cluster_id().is_some_and(|id| Some(id) != record.id());
    let is_copy = cluster.origin.as_ref().is_some_and(|it| !it.is_drill);
    if is_copy && matches!(record, Record::New(_)) && pods.iter().any(is_other) {
        record = Record::Lost;
    }

    View {
        desired: cluster.spec.replicas,
        replicas: replicas.unwrap_or(0),
        unobserved: set.is_some() && revision.is_none(),
        revision: revision.map(str::to_owned),
        paused: cluster.spec.paused,
        hibernated: cluster.spec.hibernated,
        start_empty: confirmed.is_some() && confirmed == record.id(),
        record,
        noted_id: cluster.annotations.get(CLUSTER_ID).cloned(),
        releases: Releases::judge(cluster, observed, &pods, now),
        volumes: volumes(cluster, observed),
        creation_diagnosis: pod_diagnosis::of_creation(
            observed.events_of("StatefulSet", cluster.names.cluster()),
            &observed.pods,
        ),
        pods,
        ..View::default()
    }
}

fn volumes(cluster: &Cluster, observed: &Observed) -> Vec<Volume> {
    let claims = observed.claims.iter();
    let lasting = claims.filter(|claim| !claim.is_terminating());
    let mut volumes: Vec<Volume> = lasting
        .filter_map(|claim| {
            let ordinal = cluster.names.ordinal_of_claim(claim.name())?;
            (ordinal < MAX_MEMBERS).then(|| Volume {
                ordinal,
                claim: claim.name().to_owned(),
                uid: claim.uid().to_owned(),
            })
        })
        .collect();
    volumes.sort_by_key(|volume| volume.ordinal);
    volumes
}

fn pod(
    cluster: &Cluster,
    observed: &Observed,
    found: &KubePod,
    revision: Option<&str>,
    answers: &Answers,
    now: Timestamp,
) -> Option<Pod> {
    let meta = &found.metadata;
    let name = meta.name.clone()?;
    let ordinal = cluster.names.ordinal(&name)?;
    let label = |key: &str| meta.labels.as_ref()?.get(key);
    let annotation = |key: &str| meta.annotations.as_ref()?.get(key);

    let created = meta.creation_timestamp.as_ref();
    let own_revision = label("controller-revision-hash");
    let serving = label(SERVING).is_some_and(|value| value == "true");
    let draining: Option<Timestamp> = annotation(DRAINING_SINCE).and_then(|at| at.parse().ok());

    let claim = cluster.names.claim(ordinal);
    let events = observed.events_of("PersistentVolumeClaim", &claim);
    let claim = observed.claims.iter().find(|found| found.name() == claim);
    let claim_deleted = claim.is_some_and(Object::is_terminating);

    let unmounted = pod_diagnosis::of_mounts(found, observed.events_of("Pod", &name));
    let answer = answers.get(&name);
    let rescued = annotation(REPLACE).is_some_and(|value| value == "rescued");
    let answered = answer.is_some_and(Result::is_ok);
    // A member that was told to drain is not ready, which is no sign of another crash.
    let is_closed =
        meta.deletion_timestamp.is_none() && matches!(answer, Some(Ok(node)) if node.draining);

    let (restarts, since_restart) = pod_diagnosis::of_restarts(found, now);

    Some(Pod {
        ordinal,
        uid: meta.uid.clone().unwrap_or_default(),
        machine: found.spec.as_ref().and_then(|spec| spec.node_name.clone()),
        zone: None,
        age: created.map_or_else(Default::default, |it| {
            now.duration_since(it.0).unsigned_abs()
        }),
        revision: own_revision.cloned(),
        outdated: revision
            .zip(own_revision)
            .is_some_and(|(desired, own)| desired != own),
        terminating: meta.deletion_timestamp.is_some(),
        serving,
        // Without the annotation, somebody else removed the label, and the operator does not wait.
        drained: !serving && draining.is_none_or(|since| is_past(since, cluster.spec.drain(), now)),
        running: is_running(found),
        containers: match unmounted {
            Some(_) => Containers::Failing,
            None => pod_diagnosis::of_containers(found),
        },
        restarts,
        since_restart,
        unready_for: pod_diagnosis::unready_for(found, now),
        ready: is_ready(found),
        rescued,
        replace: claim_deleted
            || rescued
            || annotation(REPLACE).is_some_and(|value| value == "volume"),
        claim_deleted,
        diagnosis: pod_diagnosis::of_pod(found, claim, events, answered, now)
            .or(unmounted)
            .filter(|_| !is_closed),
        node: answer.and_then(|answer| answer.as_ref().ok().cloned()),
        silence: answer.and_then(|answer| answer.as_ref().err().cloned()),
        name,
    })
}

/// The revision that pods should have. It is unknown until the StatefulSet's controller has
/// observed the latest template.
fn current_revision(set: &Object) -> Option<&str> {
    let status = set.stateful_set_status()?;
    let is_observed = status.observed_generation == set.meta().generation;
    status.update_revision.as_deref().filter(|_| is_observed)
}
