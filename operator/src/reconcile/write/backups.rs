//! The step *reconcile*, for backups: their CronJobs, the claim for them, and Jobs that are no
//! longer needed or are stuck.
//!
//! A schedule or storage class that the API server refuses concerns backups alone, so it does not
//! end the reconciliation.

use crate::api::{ApiError, Object};
use crate::backup::going_back::{BACKUP_DUE, Scheduled, without_appendix};
use crate::backup::objects::{self, BACKUP, VERIFY};
use crate::backup::stuck::{Remedy, remedy};
use crate::backup::{Refusals, conclude, may_change, restoring};
use crate::build::metadata::decorate;
use crate::crd::status::BackupStatus;
use crate::model::{Plan, Problem};
use crate::reconcile::{ReconcileContext, Reconciler, Result, going_back};
use crate::report::BackupFindings;

impl Reconciler {
    /// *Writes.* Brings the objects for backups in line with the spec. Returns what was refused.
    pub(in crate::reconcile) async fn reconcile_backups(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<Refusals> {
        let cluster = ctx.cluster;
        let found = &ctx.backup_jobs;
        let mut refused = self.end_jobs(ctx).await?;
        if let Some(mut claim) = objects::claim(cluster).filter(|_| found.claim.is_none()) {
            decorate(cluster, [&mut claim]);
            refused = refused.or(refusal(self.access.create(&claim).await)?);
        }

        let backup = cluster.spec.backup.as_ref();
        let backup = backup.filter(|_| !ctx.may_be_drill() || found.cron_job(BACKUP).is_some());
        let schedule = backup.map(|it| going_back::schedule(ctx, it));
        // Before the first backup, a verification would fail.
        let has_backup = previous(ctx).is_some_and(|it| it.last_success_time.is_some());
        let verification = backup
            .filter(|_| has_backup || found.cron_job(VERIFY).is_some())
            .and_then(|it| {
                let verify = it.verify.as_ref()?;
                let id = ctx.view.record.id()?;
                let cluster = cluster.with_image(ctx.revisions.image_after_failure());
                Some(objects::verification(&cluster, it, &verify.schedule, id))
            });

        refused = refused.or(self.start_due_backup(ctx).await?);
        Ok(Refusals {
            backup: refused.or(self.write_cron_job(ctx, BACKUP, schedule).await?),
            verify: self.write_cron_job(ctx, VERIFY, verification).await?,
        })
    }

    /// A cluster that has gone back has a new id, so verifications fail until it has a backup.
    async fn start_due_backup(&self, ctx: &ReconcileContext<'_>) -> Result<Option<Problem>> {
        let is_due = ctx.noted(BACKUP_DUE) == Some(true)
            && ctx.going_back.scheduled == Scheduled::AsUsual
            && ctx.started_leader().is_some()
            && ctx.view.pods.iter().any(|it| it.ready && it.serving);
        let cron_job = ctx.backup_jobs.cron_job(BACKUP).filter(|_| is_due);
        let Some(job) = cron_job.and_then(|it| objects::first_run(it, ctx.view.record.id()?))
        else {
            return Ok(None);
        };

        let exists = ctx
            .backup_jobs
            .jobs
            .iter()
            .any(|it| it.name() == job.name());
        if !exists && let Some(refused) = refusal(self.access.create(&job).await)? {
            return Ok(Some(refused));
        }
        self.write_note(ctx, BACKUP_DUE, None).await?;
        Ok(None)
    }

    /// Ends the Jobs that are outdated or stuck.
    pub(super) async fn end_jobs(&self, ctx: &ReconcileContext<'_>) -> Result<Option<Problem>> {
        let cluster = ctx.cluster;
        let found = &ctx.backup_jobs;
        let namespace = &cluster.names.namespace;
        let mut outdated = restoring::outdated(cluster, found, &ctx.view.record);
        outdated.extend(&ctx.going_back.leftovers);

        let mut refused = None;
        for job in &found.jobs {
            let name = job.name();
            let uid = job.uid();
            let remedy = if outdated.iter().any(|it| it.name() == name) {
                Some(Remedy::Delete)
            } else {
                remedy(cluster, job, found, ctx.now)
            };
            match remedy {
                Some(Remedy::Patch(patch)) => {
                    let patched = self
                        .access
                        .patch(("Job", namespace, name), uid, patch)
                        .await;
                    refused = refused.or(refusal(patched)?);
                }
                Some(Remedy::Delete) => self.access.delete("Job", namespace, name, uid).await?,
                None => {}
            }
        }
        Ok(refused)
    }

    /// Applies or deletes a CronJob. After a mistake in the spec, the previous one keeps running.
    async fn write_cron_job(
        &self,
        ctx: &ReconcileContext<'_>,
        component: &str,
        desired: Option<anyhow::Result<Object>>,
    ) -> Result<Option<Problem>> {
        // A resumed CronJob starts the missed Job at once, which would fail without members.
        let is_waking = |old: &Object| {
            old.cron_job_spec().and_then(|it| it.suspend) == Some(true)
                && !ctx.cluster.spec.hibernated
                && !ctx.view.pods.iter().any(|it| it.ready)
        };

        match (desired, ctx.backup_jobs.cron_job(component)) {
            (Some(Ok(_)), Some(old)) if is_waking(old) => Ok(None),
            (Some(Ok(desired)), old) => {
                Ok(refusal(self.access.apply(&desired, old).await.map(drop))?)
            }
            (Some(Err(error)), _) => Ok(Some(Problem::new("InvalidSpec", format!("{error:#}")))),
            (None, Some(old)) => {
                let namespace = &ctx.cluster.names.namespace;
                self.access
                    .delete("CronJob", namespace, old.name(), old.uid())
                    .await?;
                Ok(None)
            }
            (None, None) => Ok(None),
        }
    }
}

fn previous<'a>(ctx: &ReconcileContext<'a>) -> Option<&'a BackupStatus> {
    ctx.resource.status.as_ref()?.backup.as_ref()
}

/// The refusal in the answer to a write. Any other error ends the reconciliation.
fn refusal(answer: Result<(), ApiError>) -> Result<Option<Problem>, ApiError> {
    match answer {
        Ok(()) => Ok(None),
        Err(error) if error.is_refusal() => Ok(Some(Problem::new(
            error.reason(),
            format!("spec.backup: {error}"),
        ))),
        Err(error) => Err(error),
    }
}

/// Whether the cluster's record says that it began with a backup.
pub(in crate::reconcile) fn is_restored(ctx: &ReconcileContext<'_>) -> bool {
    ctx.observed.recorded(ctx.cluster, restoring::RESTORED) == Some("true")
}

/// *Pure.* What there is to say about backups.
pub(in crate::reconcile) fn backup_findings(
    ctx: &ReconcileContext<'_>,
    plan: &Plan,
    refused: &Refusals,
) -> BackupFindings {
    let cluster = ctx.cluster;
    let backup = conclude(
        cluster,
        &ctx.backup_jobs,
        &ctx.observed.secrets,
        refused,
        previous(ctx),
        ctx.now,
    );
    let (last, verdicts) = backup.unzip();

    let mut before = ctx.resource.status.iter().flat_map(|it| &it.conditions);
    let before = before.find(|condition| condition.type_ == "Restored");
    let report = restoring::report(
        &ctx.backup_jobs,
        before.map(|it| without_appendix(&it.message)),
    );
    let restored = restoring::condition(
        cluster,
        &ctx.view.record,
        is_restored(ctx),
        report.as_deref(),
        plan,
    );
    let restored = ctx
        .going_back
        .condition(cluster, &ctx.observed, restored, plan);

    BackupFindings {
        may_change: may_change(&ctx.backup_jobs, last.as_ref(), ctx.now),
        last: last.filter(|last| *last != BackupStatus::default()),
        conditions: verdicts.into_iter().flatten().chain(restored).collect(),
    }
}
