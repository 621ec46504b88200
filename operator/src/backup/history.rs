//! What became of the Jobs that make and restore backups: conditions, and the status of the last backup. Pure.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use super::objects::BACKUP;
use super::{BackupJobs, missing};
use crate::api::Object;
use crate::crd::status::BackupStatus;
use crate::keyring::Secrets;
use crate::members::pod_diagnosis;
use crate::model::Verdict;
use crate::model::cluster::Cluster;

/// Longest output of a command that is passed on, in characters.
const LONGEST: usize = 800;
/// How long a Job may be without a running pod.
const START_TIMEOUT: SignedDuration = SignedDuration::from_hours(1);
/// Annotation of a Job: why its pod did not start. Kubernetes deletes that pod when the Job fails.
const NOT_STARTED: &str = "xmppcluster.dev/not-started";

/// How a Job ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct End {
    /// When, in RFC 3339.
    pub(super) at: String,
    pub(super) succeeded: bool,
}

/// *Pure.* The last backup, and the conditions about backups, if the spec asks for any. `refused` is why the API server did not take the
/// CronJob or the claim.
#[must_use]
pub fn conclude(
    cluster: &Cluster,
    found: &BackupJobs,
    secrets: &Secrets,
    refused: Option<&(&'static str, String)>,
    now: Timestamp,
) -> Option<(BackupStatus, Verdict)> {
    let backup = cluster.spec.backup.as_ref()?;
    let jobs = found.jobs.iter().filter(|job| is(job, BACKUP));
    let mut ended: Vec<(&Object, End)> = jobs.filter_map(|job| Some((job, end(job)?))).collect();
    ended.sort_by(|(_, a), (_, b)| a.at.cmp(&b.at));
    let last = ended.last();
    let scheduled = found.schedule.as_ref();
    let scheduled = scheduled.and_then(|one| one.0["status"]["lastSuccessfulTime"].as_str());
    let by_hand = ended.iter().rfind(|(_, end)| end.succeeded);
    let success = scheduled.max(by_hand.map(|(_, end)| &*end.at));
    let status = BackupStatus {
        last_time: last.map(|(_, end)| end.at.clone()),
        last_result: last.map(|(_, end)| {
            let result = if end.succeeded { "Succeeded" } else { "Failed" };
            result.to_owned()
        }),
        last_success_time: success.map(str::to_owned),
    };
    let told = |holds, reason: &str, message| Verdict {
        kind: "BackupsReady",
        holds,
        reason: reason.to_owned(),
        message,
    };
    let since = match success {
        Some(time) => format!("the last successful backup finished at {time}"),
        None => "there is no backup yet".to_owned(),
    };
    let condition = match (
        refused
            .cloned()
            .or_else(|| missing(backup.named(), secrets)),
        last,
    ) {
        (Some((reason, message)), _) => told(Some(false), reason, message),
        (None, Some((job, end))) if !end.succeeded => {
            let why = words(job, &found.pods, now);
            let message = format!("Job {} failed: {why}; {since}", job.name());
            told(Some(false), "BackupFailed", message)
        }
        (None, Some((job, _))) => {
            let message = match said(job, &found.pods) {
                Some(report) => format!("{since}: {report}"),
                None => since,
            };
            told(Some(true), "BackedUp", message)
        }
        (None, None) if success.is_some() => told(Some(true), "BackedUp", since),
        (None, None) => {
            let message = format!("{since}; the schedule is {:?}", backup.schedule);
            told(None, "NotYet", message)
        }
    };
    Some((status, condition))
}

/// *Pure.* The patch that makes a Job fail if it has had no running pod for [`START_TIMEOUT`]. It would block all later backups.
#[must_use]
pub fn unstarted(job: &Object, pods: &[Pod], now: Timestamp) -> Option<Value> {
    if end(job).is_some()
        || job.0["spec"]["activeDeadlineSeconds"].is_number()
        || job.0["spec"]["suspend"] == true
    {
        return None;
    }
    let mut since: Timestamp = job.0["status"]["startTime"].as_str()?.parse().ok()?;
    if let Some(pod) = newest(job, pods) {
        since = pod.metadata.creation_timestamp.as_ref()?.0;
        let status = pod.status.as_ref()?;
        let ended = || {
            status
                .container_statuses
                .as_ref()?
                .first()?
                .state
                .as_ref()?
                .terminated
                .as_ref()?
                .finished_at
                .as_ref()
        };
        match status.phase.as_deref()? {
            "Pending" => {}
            // The next attempt begins within minutes, unless no pod can be created.
            "Failed" => since = ended()?.0,
            _ => return None,
        }
    } else if job.0["status"]["active"].is_number() || job.0["status"]["failed"].is_number() {
        // A pod may have run until a moment ago.
        return None;
    }
    let cause = trouble(job, pods, now)
        .unwrap_or_else(|| format!("`kubectl describe job {}` shows why", job.name()));
    (now.duration_since(since) >= START_TIMEOUT).then(|| {
        json!({
            "metadata": { "annotations": { NOT_STARTED: format!("its pod did not start within an hour: {cause}") } },
            "spec": { "activeDeadlineSeconds": 1 },
        })
    })
}

/// Whether a Job is for this.
pub(super) fn is(job: &Object, component: &str) -> bool {
    job.0["metadata"]["labels"]["app.kubernetes.io/component"] == component
}

/// How a Job ended, if it did.
pub(super) fn end(job: &Object) -> Option<End> {
    let conditions = job.0["status"]["conditions"].as_array()?;
    let of = |kind: &str| {
        let is = |one: &&Value| one["type"] == kind && one["status"] == "True";
        conditions.iter().find(is)
    };
    let (condition, succeeded) = match (of("Complete"), of("Failed")) {
        (Some(complete), _) => (complete, true),
        (None, failed) => (failed?, false),
    };
    let at = condition["lastTransitionTime"].as_str();
    Some(End {
        at: at.unwrap_or_default().to_owned(),
        succeeded,
    })
}

/// Why a Job failed, or does not get on: the last words of its newest pod, or the trouble of that pod, or what Kubernetes says.
pub(super) fn words(job: &Object, pods: &[Pod], now: Timestamp) -> String {
    if let Some(cause) = job.0["metadata"]["annotations"][NOT_STARTED].as_str() {
        return cause.to_owned();
    }
    let kubernetes = || {
        let conditions = job.0["status"]["conditions"].as_array()?;
        let failed = conditions.iter().find(|one| one["type"] == "Failed")?;
        Some(failed["message"].as_str()?.to_owned())
    };
    said(job, pods)
        .or_else(|| trouble(job, pods, now))
        .or_else(kubernetes)
        .unwrap_or_else(|| "its pod has not reported an error yet".to_owned())
}

fn trouble(job: &Object, pods: &[Pod], now: Timestamp) -> Option<String> {
    let trouble = pod_diagnosis::of_pod(newest(job, pods)?, None, &[], true, now)?;
    Some(format!("{}: {}", trouble.reason, trouble.message))
}

/// The termination message of the newest pod of a Job, in one line: the error of its command, or its report about the backup.
pub(super) fn said(job: &Object, pods: &[Pod]) -> Option<String> {
    let status = newest(job, pods)?.status.as_ref()?;
    let container = status.container_statuses.as_ref()?.first()?;
    let ended = container.state.as_ref()?.terminated.as_ref()?;
    // Progress, then `Error: ..`, and in the next line `Fix: ..`.
    let lines: Vec<&str> = ended.message.as_deref()?.lines().map(str::trim).collect();
    let error = lines.iter().rposition(|it| it.starts_with("Error: "));
    let text = lines[error.unwrap_or(0)..]
        .join(" ")
        .trim()
        .chars()
        .take(LONGEST)
        .collect();
    Some(text).filter(|text: &String| !text.is_empty())
}

fn newest<'a>(job: &Object, pods: &'a [Pod]) -> Option<&'a Pod> {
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
