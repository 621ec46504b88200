//! The writes by which a cluster [goes back to a backup](crate::backup::going_back).

use jiff::Timestamp;
use xmpp_node_api::admin::Request;

use super::{ReconcileContext, Reconciler, Result};
use crate::api::Object;
use crate::backup::drill::{self, LINEAGE, Original};
use crate::backup::going_back::{
    Action, BACKUP_DUE, Note, PHASE, Progress, Scheduled, WENT_BACK, confirmed, correction, pinned,
    progress,
};
use crate::backup::{BackupJobs, objects};
use crate::crd::{BackupSpec, XmppCluster};
use crate::members::view::View;
use crate::model::Step;
use crate::model::cluster::Cluster;
use crate::observe::{Observed, observe};

impl Reconciler {
    /// *Reads.* The cluster with the backup to which it is going back, and its objects. The
    /// manifest may no longer name the Secrets of that backup.
    pub(super) async fn observe_pinned(&self, cluster: &Cluster) -> Result<(Cluster, Observed)> {
        let observed = observe(&self.access, cluster).await?;
        let Some(cluster) = pinned(cluster, &observed) else {
            return Ok((cluster.clone(), observed));
        };

        let observed = observe(&self.access, &cluster).await?;
        Ok((cluster, observed))
    }

    /// *Reads.* How far the cluster has gone back.
    pub(super) async fn judge_going_back(
        &self,
        resource: &XmppCluster,
        cluster: &Cluster,
        observed: &Observed,
        jobs: &BackupJobs,
        view: &View,
    ) -> Result<Progress> {
        let source = resource.spec.restore_from.as_ref();
        if let Some(next) = correction(cluster, source, observed, view) {
            return Ok(next);
        }

        let asked = view.record.id().and_then(|id| confirmed(cluster, id)?.ok());
        let mut original = Original::Absent;
        if let Some(restore) = asked.filter(|_| !cluster.is_isolated()) {
            let neighbors = self.neighbors(cluster).await?;
            let own = observed.recorded(cluster, LINEAGE);
            let maker = restore.name.as_deref().and_then(drill::maker);
            let namespace = &cluster.names.namespace;
            original = drill::original(namespace, &restore, own, &neighbors, maker);
        }
        Ok(progress(
            cluster,
            observed,
            jobs,
            view,
            original,
            Timestamp::now(),
        ))
    }

    /// *Writes.* Takes the step [`Step::GoBack`].
    pub(super) async fn go_back(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let namespace = &ctx.cluster.names.namespace;
        match &ctx.going_back.action {
            Some(Action::Start(job)) => self.access.create(job).await?,
            Some(Action::Save(job)) => match self.access.create(job).await {
                Err(error) if error.is_refusal() || ctx.view.failures.persist(&Step::GoBack) => {
                    let why = format!("the present state cannot be backed up: {error}");
                    self.note_phase(ctx, Some(Note::Refused(why))).await?;
                }
                other => other?,
            },
            Some(Action::Discard(job)) => {
                self.access
                    .delete("Job", namespace, job.name(), job.uid())
                    .await?;
            }
            Some(Action::Close) => {
                self.note_phase(ctx, Some(Note::Closed(None))).await?;
                drain(ctx, true).await?;
                let since = Some(Timestamp::now());
                self.note_phase(ctx, Some(Note::Closed(since))).await?;
            }
            Some(Action::Reopen) => {
                self.note_phase(ctx, Some(Note::Closed(None))).await?;
                drain(ctx, false).await?;
                let mut pods = ctx.view.pods.iter();
                if pods.all(|it| !it.running || it.node.is_some()) {
                    self.note_phase(ctx, None).await?;
                }
            }
            Some(Action::Serve) => drain(ctx, false).await?,
            Some(Action::Decide(decision)) => {
                let note = Note::Decided(decision.clone());
                self.note_phase(ctx, Some(note)).await?;
            }
            Some(Action::Finish(decision)) => {
                self.write_note(ctx, WENT_BACK, Some(decision)).await?;
                self.write_note(ctx, BACKUP_DUE, Some(&true)).await?;
                self.note_phase(ctx, None).await?;
            }
            None => {}
        }
        Ok(())
    }

    /// *Writes.* A paused cluster takes no steps, but it must keep serving. And a step for the last
    /// notes would make `Ready` false once more.
    pub(super) async fn go_back_without_step(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        match (&ctx.going_back.action, ctx.cluster.spec.paused) {
            (Some(Action::Reopen), true) | (Some(Action::Finish(_)), false) => {
                self.go_back(ctx).await
            }
            _ => Ok(()),
        }
    }

    async fn note_phase(&self, ctx: &ReconcileContext<'_>, note: Option<Note>) -> Result<()> {
        self.write_note(ctx, PHASE, note.as_ref()).await
    }
}

async fn drain(ctx: &ReconcileContext<'_>, on: bool) -> Result<()> {
    for pod in &ctx.view.pods {
        if pod.node.as_ref().is_some_and(|it| it.draining != on) {
            ctx.ask(&pod.name, &Request::Drain { on }).await?;
        }
    }
    Ok(())
}

/// *Pure.* The CronJob for backups, which must not delete the one to which the cluster goes back.
pub(super) fn schedule(ctx: &ReconcileContext<'_>, backup: &BackupSpec) -> anyhow::Result<Object> {
    let cluster = ctx.cluster.with_image(ctx.revisions.image_after_failure());
    let scheduled = ctx.going_back.scheduled;
    if scheduled == Scheduled::AsUsual {
        return objects::schedule(&cluster, backup);
    }

    // Somebody may also start a Job from a suspended CronJob.
    let mut backup = backup.clone();
    backup.keep = Some(BackupSpec::KEEP_ALL);
    let mut cluster = cluster.into_owned();
    cluster.spec.hibernated |= scheduled == Scheduled::Suspended;
    objects::schedule(&cluster, &backup)
}
