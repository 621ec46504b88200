//! The conditions `BackupsReady` and `BackupsVerified`, and the status of the last backup. Pure.
//!
//! A known cause is reported at once. Whatever else stops the Jobs, the last success becomes too
//! old for the schedule.

use jiff::{SignedDuration, Timestamp};
use xmpp_node_api::shell::word;

use super::history::{End, end, failure_message, has_component, termination_message};
use super::objects::{BACKUP, VERIFY};
use super::schedule::Schedule;
use super::stuck::{obstacle, without_object_name};
use super::{BackupJobs, Refusals, missing};
use crate::api::Object;
use crate::crd::status::BackupStatus;
use crate::keyring::Secrets;
use crate::model::cluster::Cluster;
use crate::model::{Problem, Verdict};

/// More than the time between two reconciliations of a cluster at rest.
const NEAR_WINDOW: SignedDuration = SignedDuration::from_mins(6);

/// The words for one kind of scheduled Job.
struct Task {
    component: &'static str,
    condition: &'static str,
    noun: &'static str,
    field: &'static str,
    succeeded: &'static str,
    failed: &'static str,
    overdue: &'static str,
}

const BACKING_UP: Task = Task {
    component: BACKUP,
    condition: "BackupsReady",
    noun: "backup",
    field: "spec.backup.schedule",
    succeeded: "BackedUp",
    failed: "BackupFailed",
    overdue: "BackupOverdue",
};
const VERIFYING: Task = Task {
    component: VERIFY,
    condition: "BackupsVerified",
    noun: "verification",
    field: "spec.backup.verify.schedule",
    succeeded: "Verified",
    failed: "VerificationFailed",
    overdue: "VerificationOverdue",
};

/// *Pure.* The status and the conditions, if the spec asks for backups. `before` is the previous
/// status, which remembers a success when its Job and CronJob are gone.
pub fn conclude(
    cluster: &Cluster,
    found: &BackupJobs,
    secrets: &Secrets,
    refused: &Refusals,
    before: Option<&BackupStatus>,
    now: Timestamp,
) -> Option<(BackupStatus, Vec<Verdict>)> {
    let backup = cluster.spec.backup.as_ref()?;
    let before = before.cloned().unwrap_or_default();

    let runs = Runs::new(&BACKING_UP, cluster, found, before.last_success_time, now);
    let problem = refused
        .backup
        .clone()
        .or_else(|| missing(backup.named(), secrets));
    let mut verdicts = vec![runs.verdict(problem, &backup.schedule)];
    let last = runs.last.as_ref().map(|it| &it.1);
    let mut status = BackupStatus {
        last_time: last.map(|it| it.at.clone()),
        last_result: last.map(|it| if it.succeeded { "Succeeded" } else { "Failed" }.to_owned()),
        deadline: runs.deadline().map(|it| it.to_string()),
        last_success_time: runs.success,
        last_verified_time: None,
    };

    if let Some(verify) = &backup.verify {
        let runs = Runs::new(&VERIFYING, cluster, found, before.last_verified_time, now);
        let problem = refused
            .verify
            .clone()
            .or_else(|| missing(backup.identity().into_iter(), secrets));
        verdicts.push(runs.verdict(problem, &verify.schedule));
        status.last_verified_time = runs.success;
    }
    Some((status, verdicts))
}

/// *Pure.* Whether time or an event may soon change a condition. Neither causes a reconciliation.
pub fn may_change(found: &BackupJobs, status: Option<&BackupStatus>, now: Timestamp) -> bool {
    let deadline = status.and_then(|it| it.deadline.as_ref()?.parse::<Timestamp>().ok());
    found.jobs.iter().any(|it| end(it).is_none())
        || deadline.is_some_and(|it| it >= now && it.duration_since(now) < NEAR_WINDOW)
}

/// The Jobs of one task.
struct Runs<'a> {
    task: &'a Task,
    found: &'a BackupJobs,
    /// `None` while the cluster is hibernated, since no run is expected.
    cron_job: Option<&'a Object>,
    /// The Job that ended last.
    last: Option<(&'a Object, End)>,
    /// The time of the last success, in RFC 3339.
    success: Option<String>,
    now: Timestamp,
}

impl<'a> Runs<'a> {
    fn new(
        task: &'a Task,
        cluster: &Cluster,
        found: &'a BackupJobs,
        before: Option<String>,
        now: Timestamp,
    ) -> Self {
        let jobs = found
            .jobs
            .iter()
            .filter(|it| has_component(it, task.component));
        let mut ended: Vec<_> = jobs.filter_map(|it| Some((it, end(it)?))).collect();
        ended.sort_by(|(_, a), (_, b)| a.at.cmp(&b.at));

        let cron_job = found.cron_job(task.component);
        let scheduled = cron_job.and_then(|it| it.cron_job_status()?.last_successful_time.as_ref());
        let scheduled = scheduled.map(|it| it.0.to_string());
        let seen = ended
            .iter()
            .rfind(|it| it.1.succeeded)
            .map(|it| it.1.at.clone());
        let success = scheduled.max(seen).max(before);

        // A failure no longer counts after a success, even if the Job of that was deleted.
        let last = ended
            .pop()
            .filter(|(_, end)| end.succeeded || Some(&end.at) >= success.as_ref());
        Self {
            task,
            found,
            cron_job: cron_job.filter(|_| !cluster.spec.hibernated),
            last,
            success,
            now,
        }
    }

    fn deadline(&self) -> Option<Timestamp> {
        let cron_job = self.cron_job?;
        let since = match &self.success {
            Some(success) => success.parse().ok()?,
            None => cron_job.created()?,
        };
        Schedule::of(cron_job)?.deadline(since)
    }

    fn verdict(&self, problem: Option<Problem>, schedule: &str) -> Verdict {
        let verdict = |holds, reason: &str, message| Verdict {
            kind: self.task.condition,
            holds,
            reason: reason.to_owned(),
            message,
        };
        if let Some(problem) = problem {
            return verdict(Some(false), problem.reason, problem.message);
        }

        let noun = self.task.noun;
        let mut message = match &self.success {
            Some(time) => format!("the last successful {noun} finished at {time}"),
            None => format!("there is no {noun} yet"),
        };
        let waiting = self
            .waiting(false)
            .map(|it| format!("; {it}"))
            .unwrap_or_default();
        if let Some(problem) = self.problem() {
            let problem = problem.then(&(message + &waiting));
            return verdict(Some(false), problem.reason, problem.message);
        }
        if self.success.is_none() {
            return verdict(
                None,
                "NotYet",
                format!("{message}; the schedule is {schedule:?}{waiting}"),
            );
        }

        let report = self
            .last
            .as_ref()
            .and_then(|it| termination_message(it.0, &self.found.pods));
        message.extend(report.map(|it| format!(": {it}")));
        verdict(Some(true), self.task.succeeded, message + &waiting)
    }

    /// The most specific problem.
    fn problem(&self) -> Option<Problem> {
        if let Some(problem) = self.waiting(true) {
            return Some(Problem::new("JobNotStarted", problem));
        }
        if let Some((job, _)) = self.last.as_ref().filter(|it| !it.1.succeeded) {
            let why = failure_message(job, &self.found.pods, self.now);
            return Some(Problem::new(
                self.task.failed,
                format!("Job {} failed: {why}", job.name()),
            ));
        }

        let cron_job = self.cron_job?;
        let name = cron_job.name();
        if let Some(event) = self.found.events.get(name) {
            return Some(Problem::new(
                "JobNotStarted",
                format!(
                    "CronJob {name} cannot create a Job: {}",
                    without_object_name(&event.note)
                ),
            ));
        }
        if Schedule::of(cron_job)
            .and_then(|it| it.next(self.now))
            .is_none()
        {
            return Some(Problem::new(
                "InvalidSpec",
                format!("{} has no next run: correct it", self.task.field),
            ));
        }

        let deadline = self.deadline().filter(|it| self.now > *it)?;
        let cause = match self.unfinished().next() {
            Some(job) => format!(
                "Job {0} has not finished: see `kubectl describe job {0}`",
                word(job.name())
            ),
            None if cron_job.cron_job_spec().and_then(|it| it.suspend) == Some(true) => {
                format!("CronJob {name} is suspended: remove its field spec.suspend")
            }
            None => format!(
                "no Job is running: see `kubectl describe cronjob {name}`",
                name = word(name)
            ),
        };
        Some(Problem::new(
            self.task.overdue,
            format!("a {} was due by {deadline}, and {cause}", self.task.noun),
        ))
    }

    /// Why a Job has no running pod, either as a problem or as a delay that is still usual.
    fn waiting(&self, is_problem: bool) -> Option<String> {
        self.unfinished().find_map(|job| {
            let obstacle =
                obstacle(job, self.found, self.now).filter(|it| it.is_problem == is_problem)?;
            Some(format!(
                "Job {} has not started: {}",
                job.name(),
                obstacle.cause
            ))
        })
    }

    fn unfinished(&self) -> impl Iterator<Item = &'a Object> {
        let component = self.task.component;
        self.found
            .jobs
            .iter()
            .filter(move |it| has_component(it, component) && end(it).is_none())
    }
}
