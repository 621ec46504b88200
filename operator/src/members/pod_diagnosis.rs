//! Explains from a pod's status why the pod does not run or is not ready: a reason in one word, and
//! a message that names the object to correct. Pure.
//!
//! The text stays the same as long as the cause lasts. The kubelet's own messages alternate or
//! contain counters; they are brought into one form here, since every difference would be another
//! write of the status.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{
    ContainerState, ContainerStateTerminated, ContainerStatus, Pod as KubePod, PodStatus,
};

use kube::ResourceExt as _;
use xmpp_node_api::shell::word;

use crate::api::{Object, SeenEvent};
use crate::build::volumes;
use crate::members::view::Containers;
use crate::model::Diagnosis;
use crate::model::names::REPLACE;
use crate::observe;

/// Longest message of Kubernetes or of a container that is passed on, in characters.
const MAX_MESSAGE_CHARS: usize = 500;
/// Time that a node has to answer after its container has started.
const STARTUP_TIMEOUT: SignedDuration = SignedDuration::from_secs(30);
/// A pod that still exists so long after the end of its grace period does not terminate by itself.
const TERMINATION_TIMEOUT: SignedDuration = SignedDuration::from_secs(60);
/// A crash counts for this long. The kubelet waits at most five minutes between restarts; this is
/// twice that.
const CRASH_WINDOW: SignedDuration = SignedDuration::from_secs(600);

/// The diagnosis of a pod, if it has a problem. `claim` is its PVC, `events` are the events about
/// that PVC, and `answers` tells whether its node answers.
pub fn of_pod(
    pod: &KubePod,
    claim: Option<&Object>,
    events: &[SeenEvent],
    answers: bool,
    now: Timestamp,
) -> Option<Diagnosis> {
    let status = pod.status.as_ref()?;
    if pod.metadata.deletion_timestamp.is_some() {
        // The containers of a deleted pod are expected to exit, so only a pod that lingers or an
        // unreachable Node is reported.
        let lost = !answers && machine_is_silent(status);
        return overdue(pod, now).or_else(|| silent(pod, now).filter(|_| lost));
    }
    unscheduled(pod, claim, events)
        .or_else(|| container(observe::container(pod)?, now))
        .or_else(|| other_container(status, now))
        .or_else(|| silent(pod, now).filter(|_| !answers))
}

/// Why the StatefulSet's controller cannot create a pod, according to its events.
pub fn of_creation(events: &[SeenEvent], pods: &[KubePod]) -> Option<Diagnosis> {
    // Events outlast their cause, and a later one may be missing because they are rate limited.
    let is_resolved = |event: &SeenEvent| {
        let mut names = pods.iter().filter_map(|it| it.metadata.name.as_ref());
        names.any(|name| event.note.contains(&format!("Pod {name} ")))
    };
    let mut events = events.iter();
    let failed = events.find(|it| it.reason == "FailedCreate" && !is_resolved(it))?;
    Some(diagnosis("FailedCreate", short(&failed.note)))
}

/// A Secret or ConfigMap that a pending pod mounts does not exist. Only its `events` say so.
pub fn of_mounts(pod: &KubePod, events: &[SeenEvent]) -> Option<Diagnosis> {
    // A former pod had the same name.
    let created = pod.metadata.creation_timestamp.as_ref()?.0;
    let mut own = events.iter().filter(|it| it.at >= created);
    let failed = own.find(|it| it.reason == "FailedMount" && it.note.ends_with("not found"))?;
    Some(diagnosis("FailedMount", short(&failed.note)))
}

/// Whether the containers of a pod fail.
pub fn of_containers(pod: &KubePod) -> Containers {
    let state = |status: &ContainerStatus| {
        let state = status.state.as_ref()?;
        let reason = state.waiting.as_ref().and_then(|it| it.reason.as_deref());
        let has_crashed = state.terminated.as_ref().is_some_and(failed);
        Some(match reason {
            None if has_crashed && status.restart_count > 0 => Containers::Failing,
            None if has_crashed => Containers::Crashed,
            None | Some("ContainerCreating" | "PodInitializing") => Containers::Sound,
            Some(_) => Containers::Failing,
        })
    };
    let states = containers(pod).filter_map(state);
    states.max().unwrap_or(Containers::Sound)
}

/// The most restarts of any container of a pod, and the time since the last one.
pub fn of_restarts(pod: &KubePod, now: Timestamp) -> (u32, Option<Duration>) {
    let restarted = || containers(pod).filter(|it| it.restart_count > 0);
    let started = |status: &ContainerStatus| {
        let state = status.state.as_ref()?;
        let time = match (&state.running, &state.terminated) {
            (Some(running), _) => &running.started_at,
            // An init container has done its work.
            (_, Some(ended)) if !failed(ended) => &ended.finished_at,
            _ => return None,
        };
        Some(time.as_ref()?.0)
    };

    let max = restarted().map(|it| it.restart_count.unsigned_abs()).max();
    let last = restarted().map(|it| started(it).unwrap_or(now)).max();
    (max.unwrap_or(0), last.map(|it| elapsed(it, now)))
}

/// For how long a pod has not been ready.
pub fn unready_for(pod: &KubePod, now: Timestamp) -> Duration {
    let status = pod.status.iter();
    let mut conditions = status.flat_map(|it| it.conditions.iter().flatten());
    let since = match conditions.find(|it| it.type_ == "Ready") {
        Some(ready) if ready.status == "True" => &None,
        Some(ready) => &ready.last_transition_time,
        None => &pod.metadata.creation_timestamp,
    };
    elapsed(since.as_ref().map_or(now, |it| it.0), now)
}

/// The clock of a Node may be ahead.
fn elapsed(since: Timestamp, now: Timestamp) -> Duration {
    now.duration_since(since).try_into().unwrap_or_default()
}

fn containers(pod: &KubePod) -> impl Iterator<Item = &ContainerStatus> {
    let status = pod.status.iter();
    let lists = status.flat_map(|it| [&it.init_container_statuses, &it.container_statuses]);
    lists.flatten().flatten()
}

fn diagnosis(reason: &str, message: String) -> Diagnosis {
    Diagnosis {
        reason: reason.to_owned(),
        message,
    }
}

fn short(text: &str) -> String {
    text.trim().chars().take(MAX_MESSAGE_CHARS).collect()
}

fn machine(pod: &KubePod) -> &str {
    let spec = pod.spec.as_ref();
    spec.and_then(|spec| spec.node_name.as_deref())
        .unwrap_or("its machine")
}

/// Kubernetes takes `Ready` from the pods of a Node that does not report, and leaves the rest of
/// their status. A kubelet would give a reason.
fn machine_is_silent(status: &PodStatus) -> bool {
    let mut conditions = status.conditions.iter().flatten();
    conditions.any(|one| one.type_ == "Ready" && one.status == "False" && one.reason.is_none())
}

/// A pod that should have terminated. Its deletion timestamp is the end of the grace period.
fn overdue(pod: &KubePod, now: Timestamp) -> Option<Diagnosis> {
    let end = pod.metadata.deletion_timestamp.as_ref()?.0;
    (now.duration_since(end) >= TERMINATION_TIMEOUT).then(|| {
        let machine = machine(pod);
        diagnosis(
            "StuckTerminating",
            format!(
                "the pod should have terminated at {end}, but {machine} has not confirmed this: bring \
                 {machine} back online; if the machine is permanently lost, delete its Node, or add the \
                 taint node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
            ),
        )
    })
}

fn unscheduled(pod: &KubePod, claim: Option<&Object>, events: &[SeenEvent]) -> Option<Diagnosis> {
    let mut conditions = pod.status.as_ref()?.conditions.iter().flatten();
    let found = conditions.find(|one| one.type_ == "PodScheduled" && one.status == "False")?;
    if let Some(diagnosis) = claim.and_then(|claim| unbound(claim, events)) {
        return Some(diagnosis);
    }
    let reason = found.reason.as_deref().unwrap_or("Unschedulable");
    let mut message = short(found.message.as_deref().unwrap_or_default());

    // Each release of the scheduler has other words for a volume that is tied to a Node.
    let is_bound = claim.and_then(volumes::phase) == Some("Bound");
    if is_bound && message.to_lowercase().contains("volume") {
        message = format!(
            "{message} Its volume is tied to a Node: let that Node take the pod, or give the member \
             a new volume with `kubectl annotate pod {} -n {} {REPLACE}=volume`",
            word(pod.name_any()),
            word(pod.namespace().unwrap_or_default())
        );
    }
    Some(diagnosis(reason, message))
}

/// Why a PVC has no volume.
fn unbound(claim: &Object, events: &[SeenEvent]) -> Option<Diagnosis> {
    let phase = volumes::phase(claim);
    let name = claim.name();
    if phase == Some("Lost") {
        let message = format!(
            "the volume of claim {name} no longer exists: restore the volume, or delete the \
             claim and the pod so that the member rejoins with an empty volume"
        );
        return Some(diagnosis("VolumeLost", message));
    }
    if phase == Some("Bound") {
        return None;
    }

    let message = match (volumes::class(claim), events.first()) {
        (None | Some(""), _) => format!(
            "claim {name} cannot be bound: it has no storage class, and the Kubernetes cluster has no \
             default class: mark a class as the default (this also applies to existing claims), or set \
             spec.storage.storageClassName"
        ),
        (Some(class), Some(warning)) => format!(
            "claim {name} cannot be bound to a volume of storage class {class}: {}: correct or create the \
             class {class}, or correct spec.storage.storageClassName",
            short(&warning.note)
        ),
        (Some(_), None) => return None,
    };
    Some(diagnosis("VolumePending", message))
}

/// The diagnosis of a container that `spec.podTemplate` or another program has added.
fn other_container(status: &PodStatus, now: Timestamp) -> Option<Diagnosis> {
    let first = status.init_container_statuses.iter().flatten();
    let mut all = first.chain(status.container_statuses.iter().flatten());
    all.find_map(|one| {
        let diagnosis = container(one, now)?;
        let message = format!("container {}: {}", one.name, diagnosis.message);
        Some(Diagnosis {
            message,
            ..diagnosis
        })
    })
}

fn container(status: &ContainerStatus, now: Timestamp) -> Option<Diagnosis> {
    let state = status.state.as_ref()?;
    if let Some(waiting) = &state.waiting {
        let reason = waiting.reason.as_deref().unwrap_or_default();
        let text = waiting.message.as_deref().unwrap_or_default();
        return match reason {
            // Every container passes through these states when it starts.
            "" | "ContainerCreating" | "PodInitializing" => crashed(status, now),
            // The kubelet alternates between the two.
            "ErrImagePull" | "ImagePullBackOff" => Some(diagnosis(
                "ImagePullBackOff",
                format!(
                    "image {} cannot be pulled: {}: correct spec.image, or check access to the registry",
                    status.image,
                    pull_failure(text)
                ),
            )),
            "CrashLoopBackOff" => {
                let last = status.last_state.as_ref();
                let ended = last.and_then(|last| last.terminated.as_ref());
                Some(ended.map_or_else(|| diagnosis(reason, short(text)), crash))
            }
            other => Some(diagnosis(other, short(text))),
        };
    }

    if let Some(ended) = &state.terminated {
        return failed(ended).then(|| crash(ended));
    }
    // A container that was restarted and is not ready may be about to crash again.
    (!status.ready).then(|| crashed(status, now)).flatten()
}

/// The cause alone, without the prefix that the kubelet adds while it waits for its next attempt.
fn pull_failure(text: &str) -> String {
    let cause = text
        .strip_prefix("Back-off pulling image ")
        .and_then(|rest| rest.split_once(": "))
        .map_or(text, |(_, cause)| cause);
    let cause = cause.strip_prefix("ErrImagePull: ").unwrap_or(cause);
    short(cause)
}

fn crashed(status: &ContainerStatus, now: Timestamp) -> Option<Diagnosis> {
    let last: &ContainerState = status.last_state.as_ref()?;
    let ended = last.terminated.as_ref()?;
    let finished = ended.finished_at.as_ref()?.0;
    (failed(ended) && now.duration_since(finished) < CRASH_WINDOW).then(|| crash(ended))
}

/// A program that was asked to stop ends with the exit code 0.
const fn failed(ended: &ContainerStateTerminated) -> bool {
    ended.exit_code != 0
}

fn crash(ended: &ContainerStateTerminated) -> Diagnosis {
    if ended.reason.as_deref() == Some("OOMKilled") {
        return diagnosis(
            "OOMKilled",
            "the container used more memory than spec.resources.limits.memory: raise that limit, \
             or lower spec.limits"
                .to_owned(),
        );
    }

    let output = ended.message.as_deref().unwrap_or_default();
    let message = if output.trim().is_empty() {
        format!(
            "the container terminated with exit code {} and no message: see `kubectl logs \
             --previous`",
            ended.exit_code
        )
    } else {
        // The last line names the cause. Times in the lines before it would make each crash look
        // like a new one.
        let last = output.trim().lines().next_back().unwrap_or_default();
        format!(
            "the container terminated with exit code {}: {}",
            ended.exit_code,
            short(last)
        )
    };
    diagnosis("CrashLoopBackOff", message)
}

fn silent(pod: &KubePod, now: Timestamp) -> Option<Diagnosis> {
    let running = observe::container(pod)?.state.as_ref()?.running.as_ref()?;
    let since = running.started_at.as_ref()?.0;
    (now.duration_since(since) >= STARTUP_TIMEOUT).then(|| {
        diagnosis(
            "NotAnswering",
            format!(
                "its container has been running since {since} and does not answer: check its log, and check \
                 that {} is up and reachable. If the member halted at a Raft entry that it cannot apply, its \
                 log shows the step for `kubectl exec -it <pod> -- xmpp cluster skip`",
                machine(pod)
            ),
        )
    })
}

#[cfg(test)]
mod tests;
