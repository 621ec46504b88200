//! The step *reconcile*, for backups: the CronJob that makes them, the claim for them, and Jobs that are no longer needed or cannot start.
//!
//! A schedule or storage class that the API server refuses concerns backups alone, so it does not end the reconciliation.

use super::{ReconcileContext, Reconciler, Result};
use crate::api::ApiError;
use crate::backup::{conclude, objects, restoring, unstarted};
use crate::crd::status::BackupStatus;
use crate::model::Plan;
use crate::report::BackupFindings;

/// Why the API server did not take an object: a reason in one word, and a message.
pub(super) type Refusal = (&'static str, String);

impl Reconciler {
    /// *Writes.* Brings the objects for backups in line with the spec. Returns what the API server refused.
    pub(super) async fn reconcile_backups(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<Option<Refusal>> {
        let (cluster, found) = (ctx.cluster, &ctx.backup_jobs);
        let namespace = &cluster.names.namespace;
        for job in restoring::outdated(cluster, found, &ctx.view.record) {
            self.access
                .delete("Job", namespace, job.name(), job.uid())
                .await?;
        }
        let mut refused = None;
        for job in &found.jobs {
            if let Some(patch) = unstarted(job, &found.pods, ctx.now) {
                let patched = self
                    .access
                    .patch(("Job", namespace, job.name()), job.uid(), patch)
                    .await;
                refused = refused.or(refusal(patched)?);
            }
        }
        let Some(schedule) = objects::schedule(cluster) else {
            if let Some(old) = &found.schedule {
                self.access
                    .delete("CronJob", namespace, old.name(), old.uid())
                    .await?;
            }
            return Ok(None);
        };
        let claim = objects::claim(cluster).filter(|_| found.claim.is_none());
        if let Some(claim) = claim {
            refused = refused.or(refusal(self.access.create(&claim).await)?);
        }
        let applied = self.access.apply(&schedule, found.schedule.as_ref()).await;
        Ok(refused.or(refusal(applied.map(drop))?))
    }
}

/// The refusal in the answer to a write. Any other error ends the reconciliation.
fn refusal(answer: Result<(), ApiError>) -> Result<Option<Refusal>, ApiError> {
    match answer {
        Ok(()) => Ok(None),
        Err(error) if error.is_refusal() => {
            Ok(Some((error.reason(), format!("spec.backup: {error}"))))
        }
        Err(error) => Err(error),
    }
}

/// Whether the cluster's record says that it began with a backup.
pub(super) fn is_restored(ctx: &ReconcileContext<'_>) -> bool {
    let name = ctx.cluster.names.record();
    let record = ctx.observed.object("ConfigMap", &name);
    record.is_some_and(|record| record.0["data"][restoring::RESTORED] == "true")
}

/// *Pure.* What there is to say about backups.
pub(super) fn backup_findings(
    ctx: &ReconcileContext<'_>,
    plan: &Plan,
    refused: Option<&Refusal>,
) -> BackupFindings {
    let cluster = ctx.cluster;
    let backup = conclude(
        cluster,
        &ctx.backup_jobs,
        &ctx.observed.secrets,
        refused,
        ctx.now,
    );
    let (last, told) = backup.unzip();
    let mut before = ctx.resource.status.iter().flat_map(|it| &it.conditions);
    let before = before.find(|condition| condition.type_ == "Restored");
    let report = restoring::report(&ctx.backup_jobs, before.map(|it| &*it.message));
    let restored = restoring::told(
        cluster,
        &ctx.view.record,
        is_restored(ctx),
        report.as_deref(),
        &plan.why,
    );
    BackupFindings {
        last: last.filter(|last| *last != BackupStatus::default()),
        told: told.into_iter().chain(restored).collect(),
    }
}
