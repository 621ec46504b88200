//! Backups of a cluster, and its way back when volumes are lost. Pure, but for [`observe`] and
//! [`recovery::ask`].
//!
//! | Module | Contains |
//! |---|---|
//! | [`objects`], `pod`, `template` | *pure*: the CronJobs that make and verify backups, the Job that restores one, and the claim for them |
//! | `history`, [`stuck`] | *pure*: what became of these Jobs, and which of them must be stopped |
//! | `schedule`, `conditions` | *pure*: when a success is overdue; conditions and status |
//! | [`listing`] | *pure*: the Jobs of `kubectl xmpp backup list`, and what the names of backups say |
//! | [`restoring`] | *pure*: how a new cluster begins with a backup |
//! | `drill` | *pure*: whether a restore is a drill, and of which cluster |
//! | [`going_back`] | *pure*: how a cluster with data is emptied for a backup, after a confirmation |
//! | [`recovery`] | how a cluster goes on that has lost a majority for good |
//!
//! The Jobs run `xmpp backup` and `xmpp restore` of the members' image. They ask the members with a
//! certificate of the role `backup`, which otherwise may only read. **No backup replaces a state**:
//! a Job restores only if no member was ever initialised, and a node with data refuses it in any
//! case.

mod conditions;
pub(crate) mod drill;
pub mod going_back;
mod history;
pub mod listing;
pub mod objects;
mod pod;
pub mod recovery;
pub mod restoring;
mod schedule;
pub mod stuck;
mod template;

use std::collections::BTreeMap;

use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;

use crate::api::{Access, ApiError, Object, SeenEvent};
use crate::crd::Named;
use crate::keyring::Secrets;
use crate::model::Problem;
use crate::model::cluster::Cluster;

pub use self::conditions::{conclude, may_change};
use self::history::has_component;
use self::schedule::Schedule;

/// What the operator or the API server refused.
#[derive(Clone, Debug, Default)]
pub struct Refusals {
    /// The refusal of the objects that make backups.
    pub backup: Option<Problem>,
    /// The refusal of the CronJob that verifies backups.
    pub verify: Option<Problem>,
}

/// The objects that make and restore backups.
#[derive(Clone, Debug, Default)]
pub struct BackupJobs {
    /// The CronJobs that make and verify backups.
    pub cron_jobs: Vec<Object>,
    /// All Jobs for backups, also those that somebody made by hand from the CronJob.
    pub jobs: Vec<Object>,
    /// The pods of the Jobs.
    pub pods: Vec<Pod>,
    /// The claim that the operator created for backups.
    pub claim: Option<Object>,
    /// The newest warning of each Job without a running pod, and of each CronJob that cannot
    /// create its Job.
    pub events: BTreeMap<String, SeenEvent>,
}

impl BackupJobs {
    /// The CronJob of a component.
    pub fn cron_job(&self, component: &str) -> Option<&Object> {
        self.cron_jobs
            .iter()
            .find(|it| has_component(it, component))
    }

    fn cron_job_of(&self, job: &Object) -> Option<&Object> {
        self.cron_job(job.label("app.kubernetes.io/component")?)
    }

    /// *Reads.* Only events say why a pod or a Job was refused.
    async fn read_events(&mut self, access: &Access, namespace: &str) -> Result<(), ApiError> {
        for job in &self.jobs {
            if stuck::waiting_since(job, &self.pods).is_some() {
                let (kind, name) = stuck::pending(job, &self.pods)
                    .map_or_else(|| ("Job", job.name()), |pod| ("Pod", pod));
                let newest = access
                    .events(namespace, kind, name)
                    .await?
                    .into_iter()
                    .next();
                self.events
                    .extend(newest.map(|it| (job.name().to_owned(), it)));
            }
        }

        for cron_job in &self.cron_jobs {
            let last = cron_job
                .cron_job_status()
                .and_then(|it| Some(it.last_schedule_time.as_ref()?.0))
                .or_else(|| cron_job.created());
            let due = last.and_then(|it| Schedule::of(cron_job)?.next(it));
            if let Some(due) = due.filter(|it| *it < Timestamp::now()) {
                let events = access.events(namespace, "CronJob", cron_job.name()).await?;
                let refusal = events
                    .into_iter()
                    .find(|it| it.reason == "FailedCreate" && it.at >= due);
                self.events
                    .extend(refusal.map(|it| (cron_job.name().to_owned(), it)));
            }
        }
        Ok(())
    }
}

/// *Reads.* Reads the objects that make and restore backups. For a cluster without backups that is
/// one request, which may fail: the operator may lack a right that it has only needed since there
/// are backups.
///
/// # Errors
/// [`ApiError`].
pub async fn observe(access: &Access, cluster: &Cluster) -> Result<BackupJobs, ApiError> {
    let namespace = cluster.names.namespace.as_str();
    let labels = cluster.names.backup_selector_text();
    let schedules = access.list("CronJob", namespace, &labels).await;
    if !cluster.spec.uses_backups() {
        return Ok(BackupJobs {
            cron_jobs: schedules.unwrap_or_default(),
            ..BackupJobs::default()
        });
    }
    let (jobs, pods) = tokio::try_join!(
        access.list("Job", namespace, &labels),
        access.pods(namespace, &labels),
    )?;
    let claim = match objects::claim(cluster) {
        Some(_) => {
            let name = cluster.names.backups_claim();
            access
                .find("PersistentVolumeClaim", namespace, &name)
                .await?
        }
        None => None,
    };

    let mut found = BackupJobs {
        cron_jobs: schedules?,
        jobs,
        pods,
        claim,
        events: BTreeMap::new(),
    };
    found.read_events(access, namespace).await?;
    Ok(found)
}

/// A problem of what the spec names.
fn missing<'a>(named: impl Iterator<Item = Named<'a>>, secrets: &Secrets) -> Option<Problem> {
    for Named {
        field,
        kind,
        name,
        key,
    } in named
    {
        let given = match kind {
            "Secret" => &secrets.given,
            _ => &secrets.maps,
        };
        let reason = match kind {
            "Secret" => "SecretMissing",
            _ => "ConfigMapMissing",
        };
        let what = match given.get(name).and_then(Option::as_ref) {
            None => "does not exist: create it".to_owned(),
            Some(data) if data.get(key).is_none_or(Vec::is_empty) => {
                format!("has no key {key}: add it")
            }
            Some(_) => continue,
        };
        return Some(Problem::new(
            reason,
            format!("spec.{field}: {kind} {name} {what}"),
        ));
    }
    None
}

#[cfg(test)]
mod tests;
