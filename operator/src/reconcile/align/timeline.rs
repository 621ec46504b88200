//! The step *align*: makes the operator's [records] fit the data, before
//! any step acts on them.
//!
//! | Finding | Response |
//! |---|---|
//! | Kubernetes has lost its records, or has older ones | imports those of the data |
//! | the [state has gone back in time](crate::settings::timeline) | merges both copies |
//! | the data lacks changes, for example after the level has risen | stores them |
//! | neither has records, after a restore | leaves the decision to the owner: see `adoption` |

mod adoption;
mod import;

use xmpp_node_api::admin::call;
use xmpp_node_api::status::NodeStatus;
use xmpp_rules::Level;

pub(in crate::reconcile) use self::adoption::condition;
use crate::api::to_json;
use crate::model::{Plan, Record, Step};
use crate::reconcile::write::settings::{hash, level};
use crate::reconcile::{Done, ReconcileContext, ReconcileError, Reconciler, Result};
use crate::settings::records::{self, Records, TIMELINE};
use crate::settings::timeline::Mark;

/// What a reconciliation knows about its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::reconcile) enum RecordState {
    /// The records were not compared with the data.
    Unchecked,
    /// The records do not fit the data.
    Outdated,
    /// The records fit the data, which has no current copy of them.
    Local,
    /// The data has the same records.
    Replicated,
}

impl ReconcileContext<'_> {
    /// Whether the data may have records that are not imported yet. Nothing that depends on who
    /// owns what may be decided until they are.
    pub(in crate::reconcile) fn awaits_records(&self) -> bool {
        if self.records != RecordState::Unchecked {
            return self.records == RecordState::Outdated;
        }

        let noted = self.noted(TIMELINE);
        match &self.view.record {
            Record::Lost => true,
            Record::New(_) => self.cluster.spec.restore_from.is_some() || noted.is_some(),
            Record::Started(id) => noted.is_none_or(|it| it.cluster != *id),
        }
    }
}

impl Reconciler {
    /// *Writes.* Runs the step. Returns whether the reconciliation must begin again, because it has
    /// read records that are now replaced.
    pub(in crate::reconcile) async fn align_records(
        &self,
        ctx: &mut ReconcileContext<'_>,
        plan: &Plan,
        done: &mut Done,
    ) -> Result<bool> {
        let mut state = RecordState::Unchecked;
        let result = Box::pin(self.align(ctx, plan, &mut state)).await;
        ctx.records = state;

        // A leader that fails here may need the repair that the plan has for it.
        match result {
            Err(error) if error.is_refusal() => {
                let refused = (error.reason().to_owned(), error.to_string());
                done.refused.get_or_insert(refused);
            }
            // No watch reports that it answers again.
            Err(ReconcileError::Member { .. }) => done.settings.changed = true,
            other => return other,
        }
        Ok(false)
    }

    /// Keeps `state` current, so that it is also right after a failure.
    async fn align(
        &self,
        ctx: &ReconcileContext<'_>,
        plan: &Plan,
        state: &mut RecordState,
    ) -> Result<bool> {
        let noted = ctx.noted(TIMELINE);

        // The record of users can outlast that of the cluster.
        let begins = matches!(ctx.view.record, Record::New(_))
            && noted.is_none()
            && ctx.user_record().is_some_and(|it| !it.users.is_empty());
        if begins || matches!(plan.step, Step::Recover { .. }) {
            if noted != Some(Mark::default()) {
                self.write_note(ctx, TIMELINE, Some(&Mark::default()))
                    .await?;
            }
            return Ok(false);
        }

        // A draining leader is never ready, but its changes belong in the backup that may follow.
        let has_mark = |it: &NodeStatus| {
            noted
                .as_ref()
                .is_some_and(|at| !at.is_lost_at(&mark(ctx, it)))
        };
        let is_current = |it: &NodeStatus| knows_its_log(it) || (it.draining && has_mark(it));
        let is_started = matches!(ctx.view.record, Record::Started(_));
        let Some(leader) = ctx.view.leader().filter(|it| is_started && is_current(it)) else {
            return Ok(false);
        };
        let now = mark(ctx, leader);
        let is_lost = noted.as_ref().is_some_and(|it| it.is_lost_at(&now));
        if is_lost {
            *state = RecordState::Outdated;
        }

        let mut local = ctx.local_records();
        let can_store = level(leader) >= Level::OPERATOR_RECORDS.0;
        let seen = |it: &Records| Some(hash(&(it, &leader.configuration_digest)));
        let stored = if !can_store {
            Records::new()
        } else if !is_lost && self.memory.of(ctx.cluster, |it| it.records) == seen(&local) {
            local.clone()
        } else {
            ctx.stored_records(&leader.name).await?
        };

        *state = RecordState::Outdated;
        if self.import(ctx, &local, &stored, &now).await? {
            return Ok(true);
        }
        *state = RecordState::Local;
        if self.adopt(ctx).await? {
            return Ok(true);
        }

        let lacks_volume = |noted: &Mark| {
            let mut all = now.volumes.iter();
            all.any(|(member, claim)| noted.volumes.get(member) != Some(claim))
        };
        if noted.as_ref().is_none_or(lacks_volume) {
            self.write_note(ctx, TIMELINE, Some(&now)).await?;
            local.insert(TIMELINE.key().to_owned(), to_json(&now).to_string());
        }

        if can_store {
            store_changes(ctx, &leader.name, &local, &stored).await?;
            self.memory.of(ctx.cluster, |it| it.records = seen(&local));
            *state = RecordState::Replicated;
        }
        Ok(false)
    }

    /// *Writes.* Moves the mark behind the changes that this reconciliation has made.
    pub(in crate::reconcile) async fn mark_changes(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        // Otherwise the old mark was not compared with this state.
        let is_checked = ctx.records != RecordState::Unchecked;
        let Some(leader) = ctx.started_leader().filter(|_| is_checked) else {
            return Ok(());
        };
        let leader = ctx.request(&leader.name, call::Status {}).await?;
        self.write_note(ctx, TIMELINE, Some(&mark(ctx, &leader)))
            .await?;

        Ok(())
    }
}

/// *Writes.* Records of other names stay, since a later release may have stored them.
async fn store_changes(
    ctx: &ReconcileContext<'_>,
    leader: &str,
    local: &Records,
    stored: &Records,
) -> Result<()> {
    let names: Vec<_> = records::names().collect();
    for name in names {
        let value = local.get(name);
        if value != stored.get(name) {
            ctx.store_record(leader, name, value.map(String::as_str))
                .await?;
        }
    }
    Ok(())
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
