//! The phase *write*: brings the objects and the replicated state in line with the spec, and then
//! takes the step of the plan.
//!
//! Only *apply* writes a StatefulSet, except that *retain* corrects its owners, and *clean up*
//! deletes one whose template of PVCs is outdated. The steps *label* and *finish* always run. The
//! others depend on the cluster:
//!
//! | If | Then the phase |
//! |---|---|
//! | the spec is unreadable or was pruned (`prepare::gaps`) | only renews certificates that expire soon, and keeps a copy isolated |
//! | `spec.paused` is true | only renews certificates, and corrects the CA in Secrets |
//! | a new cluster waits for the decision about a drill | only ends outdated and stuck Jobs |
//! | the objects cannot be built | applies only the Secrets, and skips the deletions of *clean up* and the backups |
//! | the members are too old for the spec, or stop for their joint restart | does the same, but also applies the StatefulSet |
//! | the objects have just changed, or the operator defers to a second one | skips *take* |

pub(super) mod backups;
pub(super) mod bridges;
mod disruption;
pub(super) mod erasure;
pub(super) mod integrations;
pub(super) mod objects;
mod proxy;
pub(super) mod route;
pub(super) mod settings;
pub(super) mod signals;
mod step;

use self::objects::conflicts::defers_to_other_operator;
use self::objects::volumes;
use super::{Done, ReconcileContext, Reconciler, Result};
use crate::model::condition::table::is_about_update;
use crate::model::{Plan, Step, Waiting};

impl Reconciler {
    /// The steps from *label* to *take*. Returns the plan with what has become of it.
    pub(super) async fn write(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: Plan,
        done: &mut Done,
    ) -> Result<Plan> {
        done.note(self.label_pods(ctx).await)?;

        let cluster = ctx.cluster;
        let secrets = &ctx.observed.secrets;
        let mut secrets = ctx.keyring.renewed(cluster, secrets, ctx.now)?;
        crate::build::metadata::decorate(cluster, &mut secrets);
        if let Some(gap) = &cluster.spec.gap {
            return self.hold(ctx, gap, &secrets, plan, done).await;
        }
        if cluster.spec.paused {
            self.update_lock.release(cluster);
            done.note(self.renew_certificates(ctx, &secrets).await)?;
            done.note(self.correct_trust(ctx).await)?;
            return Ok(plan);
        }

        if ctx.awaits_decision() {
            done.note(self.end_jobs(ctx).await)?;
            return Ok(plan);
        }

        done.note(self.withdraw_host_names(ctx).await)?;
        let mut built = self.build(ctx, &plan, secrets);
        let (revisions, problem) = Box::pin(self.revise(ctx, &mut built.objects, done)).await?;
        done.lagging = revisions.lagging(&ctx.view);
        let plan = match problem {
            Some(_) => plan.after_failed_update(),
            None => plan,
        };
        built.refused = built
            .refused
            .or_else(|| problem.map(|it| (it.reason.to_owned(), it.message)));
        volumes::note_claim_template(ctx, &mut built.objects);
        signals::add(ctx, &mut built.objects);
        let plan = match built.stops_members {
            true => joint_restart(ctx),
            false => plan,
        };

        self.reconcile_retention(ctx, done).await?;
        self.apply_templates(ctx, done).await?;
        done.applied = if built.complete {
            self.apply_with_node_ports(ctx, &mut built.objects, done)
                .await?
        } else {
            self.apply(ctx, &built.objects).await?
        };
        let refusal = done.applied.refusals.first().cloned();
        done.refused = done.refused.take().or(refusal);

        // An incomplete list lacks objects that are still needed, so nothing is deleted then.
        if built.complete {
            // A new StatefulSet is created only if everything that its pods mount is accepted.
            let is_accepted = done.applied.refusals.is_empty();
            if is_accepted && done.note(self.renew_claims(ctx, &built).await)? == Some(true) {
                done.applied.changed = true;
                done.applied.affects_pods = true;
            }
            done.note(self.delete_unneeded(ctx, &built.objects, &revisions).await)?;
        }
        done.update = built.update;

        done.note(self.correct_trust(ctx).await)?;
        done.note(self.correct_application_urls(ctx).await)?;
        done.volumes = self.grow_volumes(ctx).await?;

        // The refusal of an object does not prolong a hold on logins.
        let refused_object = done.refused.take();
        let bridges = self.reconcile_bridges(ctx, done).await;
        done.bridges = done.note(bridges)?.unwrap_or_default();
        self.reconcile_settings(ctx, done).await?;
        let followed = self.follow_hold(ctx, done).await;
        done.note(followed)?;
        done.refused = refused_object.or_else(|| done.refused.take());

        if built.complete {
            let refusal = done.note(self.reconcile_backups(ctx).await)?;
            done.backups = refusal.unwrap_or_default();
        }
        done.integrations = self.reconcile_integrations(ctx).await?;
        done.proxy = self.reconcile_proxy(ctx).await?;
        done.refused = done.refused.take().or(built.refused);

        if done.applied.changed {
            // The plan was based on the objects before this change, so its step waits. A new
            // operator may update objects although the spec is unchanged, which must not make
            // `Ready` false.
            let is_upkeep = ctx.spec_was_seen() && !done.applied.affects_pods;
            return Ok(match plan.step {
                Step::Rest if is_upkeep => plan,
                _ => plan.after_changes(),
            });
        }
        // If two operators manage the cluster, only one of them takes steps.
        if defers_to_other_operator(cluster, &done.applied.conflicts) {
            return Ok(plan);
        }

        // A refused return to the working revision is the more urgent news.
        let failed_update = done.refused.take_if(|it| is_about_update(&it.0));
        let taken = done.note(self.take_step(ctx, plan.clone()).await);
        done.refused = done.refused.take().or(failed_update);
        let taken = taken?;
        let (plan, step) = taken.unwrap_or((plan, false));
        done.step = step;
        Ok(plan)
    }
}

/// The plan while members that are too old stop.
fn joint_restart(ctx: &ReconcileContext<'_>) -> Plan {
    let mut why = "the members are too old for a rolling update, so they all stop and then start \
                   together"
        .to_owned();
    if let Some(pod) = ctx.view.releases.of_pods.keys().next() {
        why = format!("{why}; {pod} has not stopped yet");
    }

    Plan {
        replicas: 0,
        step: Step::Wait(Waiting::JointRestart),
        why: why.into(),
    }
}
