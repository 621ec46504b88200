//! The step *settle* of a pass, for backups: the CronJob that makes them, the claim for them, and Jobs that are no longer needed.
//!
//! A schedule or storage class that the API server refuses concerns backups alone, so it does not end the pass.

use super::{Pass, PassError, Reconciler};
use crate::api::ApiError;
use crate::backup::{conclude, objects, restoring};
use crate::crd::status::BackupStatus;
use crate::plan::Plan;
use crate::report::Copies;

/// Why the API server did not take an object: a reason in one word, and a message.
pub(super) type Refusal = (&'static str, String);

impl Reconciler {
    /// *Writes.* Brings the objects for backups in line with the spec. Returns what the API server refused.
    pub(super) async fn settle_backups(
        &self,
        pass: &Pass<'_>,
    ) -> Result<Option<Refusal>, PassError> {
        let (cluster, found) = (pass.cluster, &pass.copying);
        let namespace = &cluster.names.namespace;
        for job in restoring::outdated(cluster, found, &pass.view.record) {
            self.access
                .delete("Job", namespace, job.name(), job.uid())
                .await?;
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
        let mut refused = None;
        if let Some(claim) = claim {
            refused = refusal(self.access.create(&claim).await)?;
        }
        let applied = self.access.apply(&schedule, found.schedule.as_ref()).await;
        Ok(refused.or(refusal(applied.map(drop))?))
    }
}

/// The refusal in the answer to a write. Any other error ends the pass.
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
pub(super) fn is_restored(pass: &Pass<'_>) -> bool {
    let name = pass.cluster.names.record();
    let record = pass.observed.object("ConfigMap", &name);
    record.is_some_and(|record| record.0["data"][restoring::RESTORED] == "true")
}

/// *Pure.* What there is to say about backups.
pub(super) fn copies(pass: &Pass<'_>, plan: &Plan, refused: Option<&Refusal>) -> Copies {
    let cluster = pass.cluster;
    let backup = conclude(
        cluster,
        &pass.copying,
        &pass.observed.secrets,
        refused,
        pass.now,
    );
    let (last, told) = backup.unzip();
    let mut before = pass.resource.status.iter().flat_map(|it| &it.conditions);
    let before = before.find(|condition| condition.type_ == "Restored");
    let report = restoring::report(&pass.copying, before.map(|it| &*it.message));
    let restored = restoring::told(
        cluster,
        &pass.view.record,
        is_restored(pass),
        report.as_deref(),
        &plan.why,
    );
    Copies {
        last: last.filter(|last| *last != BackupStatus::default()),
        told: told.into_iter().chain(restored).collect(),
    }
}
