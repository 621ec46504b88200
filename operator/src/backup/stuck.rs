//! Finds Jobs that cannot start or cannot end. Pure.
//!
//! A CronJob starts no Job while another one is unfinished, so the operator stops these. It sets a
//! deadline that has passed, which keeps the Job, with the cause in an annotation.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use xmpp_node_api::shell::word;

use super::BackupJobs;
use super::history::{
    MAX_OUTPUT_CHARS, NOT_STARTED, RESULT, SUCCEEDED, condition, diagnose_pod, end, exit,
    failure_message, newest, start_time, termination_message,
};
use super::objects::REVISION;
use super::schedule::Schedule;
use crate::api::Object;
use crate::build::parts::{StringMap, string_map};
use crate::model::cluster::Cluster;

/// How long a Job may be without a running pod.
const START_TIMEOUT: SignedDuration = SignedDuration::from_hours(1);
/// How long a pod normally takes at most to start or to terminate, even if a Node is added first.
const USUAL_DELAY: SignedDuration = SignedDuration::from_mins(5);
/// How long other containers may run after the command has ended.
const SIDECAR_DELAY: SignedDuration = SignedDuration::from_secs(30);
const DEFAULT_TIMEOUT_MINUTES: i32 = 720;
/// The `activeDeadlineSeconds` that stops a Job, because it has already passed.
const PASSED_DEADLINE_SECONDS: i64 = 1;

/// What ends a stuck Job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// This patch makes it fail.
    Patch(Value),
    /// The Job cannot even fail, because its pod does not terminate.
    Delete,
}

/// Why a Job has no running pod.
pub(super) struct Obstacle {
    pub(super) cause: String,
    /// The cause is more than the usual delay of a new pod.
    pub(super) is_problem: bool,
}

/// What to do about a Job, if it is stuck.
pub fn remedy(
    cluster: &Cluster,
    job: &Object,
    found: &BackupJobs,
    now: Timestamp,
) -> Option<Remedy> {
    let is_finished = ["Complete", "Failed"]
        .iter()
        .any(|it| condition(job, it).is_some());
    if is_finished || job.job_spec().and_then(|it| it.suspend) == Some(true) {
        return None;
    }
    if let Some(failing) = condition(job, "FailureTarget") {
        let since = failing.last_transition_time.as_ref()?.0;
        return (now.duration_since(since) >= USUAL_DELAY).then_some(Remedy::Delete);
    }
    let deadline = job.job_spec().and_then(|it| it.active_deadline_seconds);
    let is_stopped_already = deadline == Some(PASSED_DEADLINE_SECONDS);
    if is_stopped_already {
        return None;
    }

    let annotations = unstarted(job, found, now)
        .or_else(|| outlived(job, &found.pods, now))
        .or_else(|| timed_out(cluster, job, found, now))?;
    Some(Remedy::Patch(json!({
        "metadata": { "annotations": annotations },
        "spec": { "activeDeadlineSeconds": PASSED_DEADLINE_SECONDS },
    })))
}

/// Since when an unfinished Job has been without a running pod.
pub(super) fn waiting_since(job: &Object, pods: &[Pod]) -> Option<Timestamp> {
    let started = start_time(job).filter(|_| end(job).is_none())?;
    let Some(pod) = newest(job, pods) else {
        return Some(started);
    };

    let created = pod.metadata.creation_timestamp.as_ref()?.0;
    match phase(pod)? {
        "Pending" => Some(created),
        // The next attempt begins within minutes, unless no pod can be created.
        "Failed" => Some(exit_time(pod).unwrap_or(created)),
        _ => None,
    }
}

/// The name of a Job's pod, if that is pending.
pub(super) fn pending<'a>(job: &Object, pods: &'a [Pod]) -> Option<&'a str> {
    let pod = newest(job, pods).filter(|it| phase(it) == Some("Pending"))?;
    pod.metadata.name.as_deref()
}

/// Why a Job has no running pod, if Kubernetes says so.
pub(super) fn obstacle(job: &Object, found: &BackupJobs, now: Timestamp) -> Option<Obstacle> {
    let since = waiting_since(job, &found.pods)?;
    // Earlier events concern another attempt, or another Job of the same name.
    let event = found.events.get(job.name()).filter(|it| it.at >= since);

    if newest(job, &found.pods).and_then(phase) == Some("Pending") {
        let event_text = event.map(|it| without_object_name(&it.note));
        let cause = diagnose_pod(job, &found.pods, now).or(event_text)?;
        return Some(Obstacle {
            cause,
            is_problem: now.duration_since(since) >= USUAL_DELAY,
        });
    }

    let refusal = without_object_name(&event.filter(|it| it.reason == "FailedCreate")?.note);
    Some(Obstacle {
        cause: format!(
            "its pod is refused: {refusal}: adapt spec.jobTemplate, or the quota or policy"
        ),
        is_problem: true,
    })
}

/// The text of an event without the name of the refused object, which differs in each attempt.
pub(super) fn without_object_name(note: &str) -> String {
    let note = note.trim_start_matches("(combined from similar events): ");
    let mut causes = ["\" is forbidden: ", "\" is invalid: "]
        .into_iter()
        .filter_map(|it| note.split_once(it));
    let cause = causes.next().map_or(note, |it| it.1);
    cause.chars().take(MAX_OUTPUT_CHARS).collect()
}

/// The annotations for a Job whose pod does not start.
fn unstarted(job: &Object, found: &BackupJobs, now: Timestamp) -> Option<StringMap> {
    let waited = now.duration_since(waiting_since(job, &found.pods)?);
    let cause = obstacle(job, found, now).map(|it| it.cause);
    let had_pod = job
        .job_status()
        .is_some_and(|it| it.active.is_some() || it.failed.is_some());
    let has_exited = newest(job, &found.pods).is_some_and(|it| exit(it).is_some());
    let has_lost_pod = had_pod && !has_exited && pending(job, &found.pods).is_none();
    if has_lost_pod && cause.is_none() {
        // The pod left no exit time, so it may have run until a moment ago, whatever `waited` says.
        // And nothing is known to hinder the next pod.
        return None;
    }

    // The template of a Job is immutable, so a correction reaches only the next one.
    let is_outdated = found
        .cron_job_of(job)
        .is_some_and(|it| next_revision(it) != job.annotation(REVISION));
    let limit = if waited >= START_TIMEOUT {
        "within an hour"
    } else if waited >= USUAL_DELAY && blocks_next(job, found, now) {
        "before the next run"
    } else if cause.is_some() && is_outdated {
        "before the spec changed"
    } else {
        return None;
    };

    let cause =
        cause.unwrap_or_else(|| format!("`kubectl describe job {}` shows why", word(job.name())));
    let message = format!("its pod did not start {limit}: {cause}");
    Some(string_map(&[(NOT_STARTED, &message)]))
}

/// The annotations for a Job whose command has ended, while another container keeps its pod
/// running.
fn outlived(job: &Object, pods: &[Pod], now: Timestamp) -> Option<StringMap> {
    let pod = newest(job, pods).filter(|it| phase(it) == Some("Running"))?;
    let ended = exit_time(pod).filter(|it| now.duration_since(*it) >= SIDECAR_DELAY)?;

    let warning = "warning: the Job was stopped, because a sidecar kept running: turn its \
                   injection off in spec.jobTemplate.metadata, or use native sidecars";
    if exit(pod)?.exit_code != 0 {
        let result = format!("{}; {warning}", failure_message(job, pods, now));
        return Some(string_map(&[(RESULT, &result)]));
    }

    let result = termination_message(job, pods)
        .map_or_else(|| warning.to_owned(), |it| format!("{it}; {warning}"));
    Some(string_map(&[
        (RESULT, &result),
        (SUCCEEDED, &ended.to_string()),
    ]))
}

/// The annotations for a Job that has run for too long, whatever the cause.
fn timed_out(
    cluster: &Cluster,
    job: &Object,
    found: &BackupJobs,
    now: Timestamp,
) -> Option<StringMap> {
    let minutes = cluster
        .spec
        .backup
        .as_ref()?
        .timeout_minutes
        .unwrap_or(DEFAULT_TIMEOUT_MINUTES);
    let age = now.duration_since(start_time(job)?);

    let result = format!(
        "it ran for more than {minutes} minute(s) and blocked the next run: if it needs more time, \
         raise spec.backup.timeoutMinutes"
    );
    (age.as_mins() >= i64::from(minutes) && blocks_next(job, found, now))
        .then(|| string_map(&[(RESULT, &result)]))
}

/// The [`REVISION`] that the next Job of a CronJob gets.
fn next_revision(cron_job: &Object) -> Option<&str> {
    let metadata = cron_job.cron_job_spec()?.job_template.metadata.as_ref()?;
    Some(metadata.annotations.as_ref()?.get(REVISION)?)
}

fn blocks_next(job: &Object, found: &BackupJobs, now: Timestamp) -> bool {
    let schedule = found.cron_job_of(job).and_then(Schedule::of);
    let next = schedule.and_then(|it| it.next(start_time(job)?));
    next.is_some_and(|it| it <= now)
}

fn phase(pod: &Pod) -> Option<&str> {
    pod.status.as_ref()?.phase.as_deref()
}

fn exit_time(pod: &Pod) -> Option<Timestamp> {
    Some(exit(pod)?.finished_at.as_ref()?.0)
}
