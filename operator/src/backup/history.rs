//! Reads from a Job and its pods how it ended, and what its command said. Pure.

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::batch::v1::JobCondition;
use k8s_openapi::api::core::v1::{ContainerStateTerminated, Pod};
use xmpp_node_api::wire_text::ERROR_PREFIX;

use crate::api::Object;
use crate::members::pod_diagnosis;
use crate::model::names::JOB_CONTAINER;

/// Longest output of a command that is passed on, in characters.
pub(super) const MAX_OUTPUT_CHARS: usize = 800;
/// Annotation of a Job: why its pod did not start. Kubernetes deletes that pod when the Job fails.
pub(super) const NOT_STARTED: &str = "xmppcluster.dev/not-started";
/// Annotation of a Job that the operator stopped after its pod had started: its result in words.
pub(super) const RESULT: &str = "xmppcluster.dev/result";
/// Annotation of a Job that the operator stopped: when its command succeeded.
pub(super) const SUCCEEDED: &str = "xmppcluster.dev/succeeded";

/// How a Job ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct End {
    /// When, in RFC 3339.
    pub(super) at: String,
    pub(super) succeeded: bool,
}

/// Whether a Job or CronJob has this component label.
pub(super) fn has_component(job: &Object, component: &str) -> bool {
    job.label("app.kubernetes.io/component") == Some(component)
}

/// When a Job was started.
pub(super) fn start_time(job: &Object) -> Option<Timestamp> {
    Some(job.job_status()?.start_time.as_ref()?.0)
}

/// A condition of a Job, if it is true.
pub(super) fn condition<'a>(job: &'a Object, kind: &str) -> Option<&'a JobCondition> {
    let conditions = job.job_status()?.conditions.as_ref()?;
    conditions
        .iter()
        .find(|it| it.type_ == kind && it.status == "True")
}

/// How the work of a Job ended, if it did.
pub(super) fn end(job: &Object) -> Option<End> {
    if let Some(at) = job.annotation(SUCCEEDED) {
        return Some(End {
            at: at.to_owned(),
            succeeded: true,
        });
    }

    let of = |kind: &str| condition(job, kind);
    let (condition, succeeded) = match (of("Complete"), of("Failed")) {
        (Some(complete), _) => (complete, true),
        (None, failed) => (failed?, false),
    };
    let at = condition.last_transition_time.as_ref();
    Some(End {
        at: at.map(|it| it.0.to_string()).unwrap_or_default(),
        succeeded,
    })
}

/// Why a Job failed, or makes no progress: the termination message of its newest pod, or the
/// diagnosis of that pod, or what Kubernetes says.
pub(super) fn failure_message(job: &Object, pods: &[Pod], now: Timestamp) -> String {
    if let Some(cause) = job.annotation(NOT_STARTED) {
        return cause.to_owned();
    }
    let kubernetes = || {
        let conditions = job.job_status()?.conditions.as_ref()?;
        let failed = conditions.iter().find(|one| one.type_ == "Failed")?;
        failed.message.clone()
    };
    termination_message(job, pods)
        .or_else(|| diagnose_pod(job, pods, now))
        .or_else(kubernetes)
        .unwrap_or_else(|| "its pod has not reported an error yet".to_owned())
}

/// What the status of the newest pod of a Job says is wrong.
pub(super) fn diagnose_pod(job: &Object, pods: &[Pod], now: Timestamp) -> Option<String> {
    let diagnose_pod = pod_diagnosis::of_pod(newest(job, pods)?, None, &[], true, now)?;
    Some(format!("{}: {}", diagnose_pod.reason, diagnose_pod.message))
}

/// The termination message of the newest pod of a Job, in one line: the error of its command, or
/// its report about the backup.
pub(super) fn termination_message(job: &Object, pods: &[Pod]) -> Option<String> {
    if let Some(result) = job.annotation(RESULT) {
        return Some(result.to_owned());
    }
    let ended = exit(newest(job, pods)?)?;
    if ended.reason.as_deref() == Some("OOMKilled") {
        return Some(
            "its container ran out of memory: raise spec.jobTemplate.resources.limits.memory"
                .to_owned(),
        );
    }

    // Progress, then `Error: ..`, and in the next line `Fix: ..`.
    let lines: Vec<&str> = ended.message.as_deref()?.lines().map(str::trim).collect();
    let error = lines.iter().rposition(|it| it.starts_with(ERROR_PREFIX));
    let text = lines[error.unwrap_or(0)..]
        .join(" ")
        .trim()
        .chars()
        .take(MAX_OUTPUT_CHARS)
        .collect();
    Some(text).filter(|text: &String| !text.is_empty())
}

/// How the command in a pod ended. Other programs may have added containers.
pub(super) fn exit(pod: &Pod) -> Option<&ContainerStateTerminated> {
    let containers = pod.status.as_ref()?.container_statuses.as_ref()?;
    let command = containers.iter().find(|it| it.name == JOB_CONTAINER)?;
    command.state.as_ref()?.terminated.as_ref()
}

/// The pod of a Job's last attempt.
pub(super) fn newest<'a>(job: &Object, pods: &'a [Pod]) -> Option<&'a Pod> {
    let of_job = |pod: &&Pod| {
        let label = |labels: &BTreeMap<String, String>| {
            let named = labels.get("batch.kubernetes.io/job-name");
            named.is_some_and(|name| name == job.name())
        };
        pod.metadata.labels.as_ref().is_some_and(label)
    };
    pods.iter()
        .filter(of_job)
        .max_by_key(|pod| pod.metadata.creation_timestamp.as_ref().map(|time| time.0))
}
