//! The step *take*: takes the one step of the plan, by the members' admin API or at the API server.

use jiff::Timestamp;
use tracing::info;
use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{ErrorCode, Member, Request, Response, call};

use super::backups::is_restored;
use crate::api::NewEvent;
use crate::backup::objects;
use crate::keyring;
use crate::model::{Plan, Step, Waiting};
use crate::reconcile::prepare::create::record;
use crate::reconcile::{ReconcileContext, ReconcileError, Reconciler, Result};

/// What became of a step.
enum Taken {
    Yes,
    /// There was nothing to do.
    No,
    /// The leader does not allow it now, for this reason.
    NotNow(String),
}

impl Reconciler {
    /// *Writes.* Takes the plan's step. Returns the plan with what has become of it, and whether
    /// the next reconciliation should follow soon.
    pub(super) async fn take_step(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: Plan,
    ) -> Result<(Plan, bool)> {
        let cluster = &ctx.cluster.names.cluster;
        let step = plan.step.name();
        let taken = self.perform(ctx, &plan.step).await;
        self.memory.of(ctx.cluster, |memory| match taken {
            Ok(_) => memory.failures.passed(&plan.step),
            Err(_) => memory.failures.failed(&plan.step),
        });

        match taken {
            Ok(Taken::No) => Ok((plan, false)),
            Ok(Taken::NotNow(why)) => {
                let step = Step::Wait(Waiting::Members);
                Ok((
                    Plan {
                        step,
                        why: why.into(),
                        ..plan
                    },
                    false,
                ))
            }
            Ok(Taken::Yes) => {
                let namespace = &ctx.cluster.names.namespace;
                info!(
                    cluster,
                    namespace,
                    step,
                    why = &*plan.why,
                    "completed a reconciliation step"
                );
                self.metrics.stepped(step);
                let event = NewEvent {
                    warning: false,
                    reason: step.to_owned(),
                    subject: plan.step.pod().unwrap_or_default().to_owned(),
                    note: plan.why.to_string(),
                };
                self.access.publish(ctx.resource, event).await;
                Ok((plan, true))
            }
            // The next reconciliation tries again. Meanwhile the status names the obstacle.
            Err(error @ ReconcileError::Member { .. }) if error.is_race() => {
                info!(
                    cluster,
                    step,
                    %error,
                    "the step did not complete and will be retried"
                );
                let mut why = format!("{} (last attempt: {error})", plan.why);
                if matches!(plan.step, Step::Join { .. }) && ctx.view.failures.persist(&plan.step) {
                    why = format!(
                        "{why}; if the DNS domain of Kubernetes is not {}, correct clusterDomain \
                         in the operator's chart, and then see the condition UpdateAvailable",
                        ctx.cluster.names.zone
                    );
                }
                Ok((
                    Plan {
                        why: why.into(),
                        ..plan
                    },
                    true,
                ))
            }
            Err(error) => Err(error),
        }
    }

    async fn perform(&self, ctx: &ReconcileContext<'_>, step: &Step) -> Result<Taken> {
        let names = &ctx.cluster.names;
        let namespace = names.namespace.as_str();
        let leader = ctx.view.group().map(|group| group.leader);
        let leader = leader.unwrap_or_default();

        match step {
            Step::Rest | Step::Wait(_) => return Ok(Taken::No),
            // The step *apply* lowers the StatefulSet's number of replicas.
            Step::Shrink => return Ok(Taken::No),
            Step::Initialize { pod } => {
                let cluster_id = ctx.view.record.id().unwrap_or_default().to_owned();
                let done = ctx.ask(pod, &Request::Initialize { cluster_id }).await;
                if !is_repeated(&done) {
                    done?;
                }
            }
            Step::Restore { .. } => {
                let restore = ctx.cluster.spec.restore_from.as_ref();
                let Some((restore, id)) = restore.zip(ctx.view.record.id()) else {
                    return Ok(Taken::No);
                };
                let Ok(job) = objects::restore(ctx.cluster, restore, id) else {
                    return Ok(Taken::No);
                };
                self.access.create(&job).await?;
            }
            Step::Recover { pod } => {
                ctx.ask(pod, &Request::Recover {}).await?;
            }
            Step::Record { id } => {
                self.write_record(ctx, id, true).await?;
            }
            Step::GoBack => self.go_back(ctx).await?,
            Step::StartAnew => {
                let id = keyring::cluster_id()?;
                self.write_record(ctx, &id, false).await?;
            }
            Step::Join { pod, through } => {
                let member = ctx.view.named(through);
                let Some(node) = member.and_then(|pod| pod.node.as_ref()) else {
                    return Ok(Taken::No);
                };
                let join = Request::Join {
                    address: node.address.clone(),
                    bridges: Vec::new(),
                };
                let done = ctx.ask(pod, &join).await;
                if !is_repeated(&done) {
                    done?;
                }
            }
            Step::Remove { id, .. } => {
                let member = Member::Id(*id);
                ctx.ask(&leader, &Request::RemoveMember { member }).await?;
            }
            Step::ChangeVoters { ids } => {
                let ids = ids.clone();
                ctx.ask(&leader, &Request::ChangeVoters { ids }).await?;
            }
            Step::Transfer { to } => {
                let to = Some(Member::Name(to.clone()));
                ctx.ask(&leader, &Request::TransferLeader { to }).await?;
            }
            Step::Drain { pod, uid } => {
                let since = Some(Timestamp::now());
                self.access.drain_pod(namespace, pod, uid, since).await?;
            }
            Step::Serve { pod, uid } => {
                self.access.drain_pod(namespace, pod, uid, None).await?;
            }
            Step::Restart { pod, uid, ask } => {
                if let Some(why) = self.check_restart(ctx, pod).await? {
                    return Ok(Taken::NotNow(why));
                }
                if *ask {
                    let name = pod.clone();
                    let decision = ctx.request(&leader, call::MayRestart { name }).await?;
                    if !decision.allowed {
                        return Ok(Taken::NotNow(format!(
                            "{pod} cannot be restarted now: {}",
                            decision.reason
                        )));
                    }
                }
                self.access.delete_pod(namespace, pod, uid).await?;
                self.await_trial(ctx, pod, uid).await;
            }
            Step::DeleteVolume { claim, uid, .. } => {
                self.access
                    .delete("PersistentVolumeClaim", namespace, claim, uid)
                    .await?;
            }
            Step::Replace { pod, uid } => {
                if let Some(why) = self.check_restart(ctx, pod).await? {
                    return Ok(Taken::NotNow(why));
                }
                let claim = names.claim(names.ordinal(pod).unwrap_or(-1));
                let mut claims = ctx.observed.claims.iter();
                if let Some(claim) = claims.find(|found| found.name() == claim) {
                    let kind = "PersistentVolumeClaim";
                    let name = claim.name();
                    self.access
                        .delete(kind, namespace, name, claim.uid())
                        .await?;
                }
                self.access.delete_pod(namespace, pod, uid).await?;
            }
        }
        Ok(Taken::Yes)
    }

    /// Writes the record of the cluster.
    pub(super) async fn write_record(
        &self,
        ctx: &ReconcileContext<'_>,
        id: &str,
        started: bool,
    ) -> Result<()> {
        // If the spec names a backup, nobody initialises a member, so the state comes from there.
        let restored = started && (is_restored(ctx) || ctx.view.restoring.is_some());
        let record = record(ctx.cluster, id, started, restored);
        let name = ctx.cluster.names.record();
        let found = ctx.observed.object("ConfigMap", &name);
        self.access.apply(&record, found).await?;
        Ok(())
    }
}

/// Whether the member has fulfilled the request before. The operator stopped then before it got the
/// answer.
fn is_repeated(done: &Result<Response>) -> bool {
    matches!(
        done,
        Err(ReconcileError::Member { error: ClientError::Refused(error), .. }) if error.code == ErrorCode::AlreadyInitialized
    )
}
