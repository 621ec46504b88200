//! Begins a new cluster with the backup that `spec.restoreFrom` names. Pure.
//!
//! The restore takes the place of the step *Initialize*, so it concerns only a cluster of which no
//! member was ever initialised. The Job gives the restored cluster the id that the operator has
//! recorded; when a member reports that id, the cluster has been started. Once it has data,
//! `restoreFrom` changes nothing any more, and the condition `Restored` says so.

use jiff::Timestamp;

use super::history::{end, exit, failure_message, has_component, termination_message};
use super::objects::{self, INSPECT, RESTORE};
use super::stuck::obstacle;
use super::{BackupJobs, drill, missing};
use crate::api::Object;
use crate::crd::{PostgresqlSpec, RestoreSpec};
use crate::keyring::Secrets;
use crate::model::Verdict;
use crate::model::cluster::Cluster;
use crate::model::{Plan, Record, Restoring, Step, Waiting};

/// Key of the cluster's record: `true` if the cluster was initialized from a backup.
pub const RESTORED: &str = "restored";

/// The message of the condition `Restored` has the report of the Job between these two.
const BEGAN: &str = "the cluster was initialized from a backup";
const NO_EFFECT: &str = "; spec.restoreFrom has no further effect";

/// What the Job of [`objects::inspection`] does, after its name.
pub(crate) const INSPECTING: &str = "is checking whether the backup belongs to a running cluster";

/// *Pure.* How far the restoration is, if the spec asks for one and the cluster has no data.
pub fn progress(
    cluster: &Cluster,
    found: &BackupJobs,
    secrets: &Secrets,
    record: &Record,
    now: Timestamp,
) -> Option<Restoring> {
    let restore = cluster.spec.restore_from.as_ref()?;
    let Record::New(id) = record else {
        return None;
    };

    let database = cluster
        .spec
        .postgresql()
        .map(PostgresqlSpec::named)
        .into_iter();
    let database = database.flat_map(|(url, ca)| std::iter::once(url).chain(ca));
    if let Some(problem) = missing(restore.named().chain(database), secrets) {
        return Some(Restoring::Failed(problem.message));
    }

    let desired = match objects::restore(cluster, restore, id) {
        Ok(job) => job,
        Err(error) => return Some(Restoring::Failed(format!("{error:#}"))),
    };
    let mut jobs = found.jobs.iter();
    let Some(job) = jobs.find(|job| desired.name() == job.name()) else {
        return Some(Restoring::Due);
    };
    Some(state(job, found, now))
}

fn state(job: &Object, found: &BackupJobs, now: Timestamp) -> Restoring {
    let name = job.name();
    if let Some(obstacle) = obstacle(job, found, now) {
        let message = format!("Job {name} has not started: {}", obstacle.cause);
        return if obstacle.is_problem {
            Restoring::Failed(format!("spec.restoreFrom: {message}"))
        } else {
            Restoring::Running(message)
        };
    }

    match end(job) {
        None => {
            let failed = job
                .job_status()
                .and_then(|it| it.failed)
                .unwrap_or_default();
            let last = match failed {
                0 => String::new(),
                _ => {
                    // The next attempt may be running already.
                    let mut ended = found.pods.clone();
                    ended.retain(|it| exit(it).is_some_and(|it| it.exit_code != 0));
                    let why = failure_message(job, &ended, now);
                    format!("; the last attempt failed: {why}")
                }
            };
            let work = if has_component(job, INSPECT) {
                INSPECTING
            } else {
                "is restoring the backup"
            };
            Restoring::Running(format!("Job {name} {work}{last}"))
        }
        Some(end) if end.succeeded => {
            Restoring::Running(format!("Job {name} has restored the backup"))
        }
        Some(_) => {
            let why = failure_message(job, &found.pods, now);
            Restoring::Failed(format!(
                "spec.restoreFrom: Job {name} failed: {why}; spec.restoreFrom.name selects a \
                 specific backup; the Job is retried after five minutes, or immediately when the \
                 spec changes"
            ))
        }
    }
}

/// *Pure.* The cluster id that the inspecting Job `name` has found in the backup, or else its
/// progress.
pub(crate) fn inspection(
    restore: &RestoreSpec,
    name: &str,
    found: &BackupJobs,
    secrets: &Secrets,
    now: Timestamp,
) -> Result<String, Restoring> {
    if let Some(problem) = missing(restore.named(), secrets) {
        return Err(Restoring::Failed(problem.message));
    }
    let mut jobs = found.jobs.iter();
    let job = jobs.find(|it| it.name() == name).ok_or(Restoring::Due)?;
    if !end(job).is_some_and(|it| it.succeeded) {
        return Err(state(job, found, now));
    }

    let report = termination_message(job, &found.pods).unwrap_or_default();
    drill::maker(&report).map(str::to_owned).ok_or_else(|| {
        Restoring::Failed(format!(
            "spec.restoreFrom: another XmppCluster serves this domain, and Job {name} has not \
             reported which cluster made the backup: set spec.restoreFrom.name to a file name with \
             the cluster ID"
        ))
    })
}

/// *Pure.* Whether a Job may have given a member data, or may still do so. Its pod outlasts a
/// deleted Job for a moment.
pub(crate) fn is_under_way(cluster: &Cluster, found: &BackupJobs) -> bool {
    let prefix = format!("{}-", cluster.names.restore());
    let mut jobs = found.jobs.iter().filter(|it| has_component(it, RESTORE));
    let mut pods = found.pods.iter().filter(|it| {
        let phase = it.status.as_ref().and_then(|it| it.phase.as_deref());
        phase == Some("Running") && exit(it).is_none()
    });

    jobs.any(|it| end(it).is_none_or(|it| it.succeeded))
        || pods.any(|it| it.metadata.name.iter().any(|it| it.starts_with(&prefix)))
}

/// *Pure.* Jobs that restore something else than what the spec names now, or that are no longer
/// needed.
pub fn outdated<'a>(cluster: &Cluster, found: &'a BackupJobs, record: &Record) -> Vec<&'a Object> {
    let restore = cluster.spec.restore_from.as_ref();
    let desired = restore.zip(record.id());
    let desired = desired.into_iter().flat_map(|(restore, id)| {
        [
            objects::restore(cluster, restore, id),
            objects::inspection(cluster, restore, id),
        ]
    });
    // A mistake in the template must not end a restore that is running.
    let Ok(desired) = desired.collect::<anyhow::Result<Vec<_>>>() else {
        return Vec::new();
    };

    let jobs = found.jobs.iter();
    jobs.filter(|job| has_component(job, RESTORE) || has_component(job, INSPECT))
        .filter(|job| desired.iter().all(|it| it.name() != job.name()))
        .collect()
}

/// *Pure.* Which backup was restored, and what is in it. The Job is removed after some minutes;
/// from then on, this is taken from the message that the condition `Restored` had `before`.
pub fn report(found: &BackupJobs, before: Option<&str>) -> Option<String> {
    let succeeded = |job: &&Object| end(job).is_some_and(|end| end.succeeded);
    let mut jobs = found.jobs.iter().filter(|job| has_component(job, RESTORE));
    let fresh = jobs
        .find(succeeded)
        .and_then(|job| termination_message(job, &found.pods));
    fresh.or_else(|| {
        let report = before?.strip_prefix(BEGAN)?.strip_suffix(NO_EFFECT)?;
        report.strip_prefix(": ").map(str::to_owned)
    })
}

/// *Pure.* The condition `Restored`, if the spec names a backup. `restored` tells whether the
/// cluster's record says that it began with one, and `report` with which.
pub fn condition(
    cluster: &Cluster,
    record: &Record,
    restored: bool,
    report: Option<&str>,
    plan: &Plan,
) -> Option<Verdict> {
    cluster.spec.restore_from.as_ref()?;
    // The record outlives the volumes, and describes their data until the loss is confirmed.
    let has_lost_data = matches!(
        plan.step,
        Step::Wait(Waiting::Confirmation) | Step::StartAnew
    );
    let waiting = (None, "Waiting", plan.why.to_string());
    let (holds, reason, message) = match (record, restored) {
        (Record::New(_) | Record::Lost, _) => waiting,
        (Record::Started(_), _) if has_lost_data => waiting,
        (Record::Started(_), true) => (
            Some(true),
            "Restored",
            match report {
                Some(report) => format!("{BEGAN}: {report}{NO_EFFECT}"),
                None => format!("{BEGAN}{NO_EFFECT}"),
            },
        ),
        (Record::Started(id), false) => (
            Some(false),
            "HasData",
            format!(
                "spec.restoreFrom has no effect: cluster {id} has data, and a restore never overwrites data"
            ),
        ),
    };
    Some(Verdict {
        kind: "Restored",
        holds,
        reason: reason.to_owned(),
        message,
    })
}
