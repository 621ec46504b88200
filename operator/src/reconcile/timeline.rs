//! The step *rewind*: corrects the operator's records when the [state has gone back in
//! time](crate::settings::timeline).
//!
//! The steps that follow then set each password again, and remove again what the operator had
//! removed.

use xmpp_node_api::admin::call;
use xmpp_node_api::status::NodeStatus;

use super::memory::Remembered;
use super::{ReconcileContext, Reconciler, Result};
use crate::api::NewEvent;
use crate::keyring;
use crate::model::{Plan, Record, Step};
use crate::settings::timeline::Mark;

/// Key of the cluster's record: the [`Mark`] of the operator's last change.
const NOTE: &str = "timeline";

impl Reconciler {
    /// *Writes.* Rewinds the records if they are ahead of the state, and returns whether it has.
    /// The mark is written last.
    pub(super) async fn rewind(&self, ctx: &ReconcileContext<'_>, plan: &Plan) -> Result<bool> {
        let noted: Option<Mark> = ctx.noted(NOTE);
        let users = keyring::user_record(ctx.cluster, &ctx.observed.secrets).ok();
        let users = users.filter(|it| !it.users.is_empty());

        // The record of users can outlast that of the cluster.
        let begins = matches!(ctx.view.record, Record::New(_)) && users.is_some();
        if begins || matches!(plan.step, Step::Recover { .. }) {
            if noted != Some(Mark::default()) {
                self.write_note(ctx, NOTE, Some(&Mark::default())).await?;
            }
            return Ok(false);
        }

        let Some(leader) = ctx.started_leader().filter(|it| knows_its_log(it)) else {
            return Ok(false);
        };
        let now = mark(ctx, leader);
        let is_lost = noted.as_ref().is_some_and(|it| it.is_lost_at(&now));

        if is_lost {
            if let Some(mut users) = users {
                users.rewind();
                self.write_users(ctx, &users).await?;
            }
            self.rewind_domains(ctx).await?;
            self.rewind_grants(ctx).await?;
            self.rewind_web(ctx).await?;
            self.rewind_groups(ctx).await?;
            self.memory.of(ctx.cluster, Remembered::forget_state);

            let event = NewEvent {
                warning: false,
                reason: "StateRewound".to_owned(),
                subject: String::new(),
                note: "the cluster's data was rolled back to an earlier state: the operator is reapplying passwords and removals from the spec"
                    .to_owned(),
            };
            self.access.publish(ctx.resource, event).await;
        }

        let lacks_volume = |noted: &Mark| {
            let mut all = now.volumes.iter();
            all.any(|(member, claim)| noted.volumes.get(member) != Some(claim))
        };
        if is_lost || noted.as_ref().is_none_or(lacks_volume) {
            self.write_note(ctx, NOTE, Some(&now)).await?;
        }
        Ok(is_lost)
    }

    /// *Writes.* Moves the mark behind the changes that this reconciliation has made.
    pub(super) async fn mark_changes(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        // Otherwise the old mark was not compared with this state.
        let Some(leader) = ctx.started_leader().filter(|it| knows_its_log(it)) else {
            return Ok(());
        };
        let leader = ctx.request(&leader.name, call::Status {}).await?;
        self.write_note(ctx, NOTE, Some(&mark(ctx, &leader)))
            .await?;

        Ok(())
    }
}

/// A leader that has just started does not know yet how much of its log is committed.
const fn knows_its_log(leader: &NodeStatus) -> bool {
    leader.ready.ok && leader.committed > 0
}

fn mark(ctx: &ReconcileContext<'_>, leader: &NodeStatus) -> Mark {
    let volumes = ctx.view.volumes.iter().filter_map(|volume| {
        let node = ctx.view.pod(volume.ordinal)?.node.as_ref()?;
        Some((node.id.to_string(), volume.uid.clone()))
    });
    Mark {
        cluster: leader.cluster_id.clone().unwrap_or_default(),
        index: leader.committed,
        volumes: volumes.collect(),
    }
}
