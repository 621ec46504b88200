//! The step *reconcile*, for the limits and budgets that the spec names: sends the change of [`crate::settings::limits`] to the leader.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use xmpp_core::modules::sizing::Size;
use xmpp_node_api::admin::{Request, call};
use xmpp_node_api::status::NodeStatus;

use super::domains::{LEVEL, level, needs_level, refusal, refused};
use super::{ReconcileContext, Reconciler, Result};
use crate::api::NewEvent;
use crate::model::Verdict;
use crate::settings::domains::Fault;
use crate::settings::limits::{self, Former, Values};

/// Key of the cluster's record: the [`Former`] values.
const NOTE: &str = "limits";

/// The limits after this step.
#[derive(Default)]
pub(super) struct LimitsResult {
    /// The condition, if the spec names a limit of the cluster.
    pub(super) told: Option<Verdict>,
    /// A limit was changed.
    pub(super) changed: bool,
}

impl Reconciler {
    /// *Writes.* Brings limits and budgets in line with the spec. Their former values are noted first.
    pub(super) async fn reconcile_limits(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<LimitsResult> {
        let spec = &ctx.cluster.spec;
        let wanted = limits::wanted(spec);
        let former: Former = ctx.noted(NOTE).unwrap_or_default();
        if wanted.is_empty() && former.is_empty() && !ctx.manages_size() {
            return Ok(LimitsResult::default());
        }
        let result = |holds, (reason, message): Fault, changed| LimitsResult {
            told: Some(Verdict {
                kind: "LimitsReady",
                holds,
                reason: reason.to_owned(),
                message,
            }),
            changed,
        };
        let Some(leader) = ctx.started_leader() else {
            let message = "the cluster has no leader".to_owned();
            return Ok(result(None, ("NoQuorum", message), false));
        };
        // Such a cluster does not show its limits. It has those of the spec if it was initialised with them.
        if level(leader) < LEVEL {
            return Ok(result(None, needs_level("spec.limits", leader), false));
        }
        // The defaults of the other limits depend on the size, so they wait for the next reconciliation if it has changed.
        let done = match self.set_size(ctx, leader).await? {
            Ok(true) => Ok(true),
            sized => {
                let others = self.set_limits(ctx, leader, &wanted, &former).await?;
                sized.and(others)
            }
        };
        Ok(match done {
            Err(fault) => result(Some(false), fault, false),
            Ok(changed) => match limits::memory_fault(&ctx.memory_limit(), &wanted) {
                Some(message) => result(Some(false), ("MemoryLimitLow", message), changed),
                None => {
                    let advice = ctx.volume_advice().unwrap_or_default();
                    let message =
                        format!("the limits and budgets in the spec are in effect{advice}");
                    result(Some(true), ("Applied", message), changed)
                }
            },
        })
    }

    /// Returns whether a limit was changed, or why none can be.
    async fn set_limits(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
        wanted: &Values,
        former: &Former,
    ) -> Result<Result<bool, Fault>> {
        let mut hasher = DefaultHasher::new();
        (wanted, former, &leader.configuration_digest).hash(&mut hasher);
        let hash = Some(hasher.finish());
        if self.memory.of(ctx.cluster, |it| it.reconciled_limits) == hash {
            return Ok(Ok(false));
        }
        let held = ctx.request(&leader.name, call::ShowLimits {}).await?;
        if let Some(why) = limits::memory_fault(&ctx.memory_limit(), wanted)
            && limits::takes_more_memory(wanted, &held)
        {
            let message = format!("{why}; until this is fixed, the limits are not updated");
            return Ok(Err(("ExceedsMemory", message)));
        }
        let size = leader
            .size
            .map_or(Size::MINIMUM, |it| Size::new(it.expected_users));
        let mut noted = limits::with_new(former, wanted, &held, size);
        if noted != *former {
            self.write_note(ctx, NOTE, Some(&noted)).await?;
        }
        let Some(change) = limits::change(wanted, &noted, &held, size) else {
            self.forget_limits(ctx, &mut noted, wanted).await?;
            self.memory
                .of(ctx.cluster, |it| it.reconciled_limits = hash);
            return Ok(Ok(false));
        };
        if let Some(error) = refusal(ctx, leader, &Request::SetLimits(change)).await? {
            return Ok(Err(refused("spec.limits", &error)));
        }
        self.forget_limits(ctx, &mut noted, wanted).await?;
        let event = NewEvent {
            warning: false,
            reason: "LimitsChanged".to_owned(),
            subject: String::new(),
            note: "applied the limits and budgets in the spec".to_owned(),
        };
        self.access.publish(ctx.resource, event).await;
        Ok(Ok(true))
    }

    /// Drops the former values of the limits that the spec no longer names.
    async fn forget_limits(
        &self,
        ctx: &ReconcileContext<'_>,
        noted: &mut Former,
        wanted: &Values,
    ) -> Result<()> {
        let before = noted.len();
        noted.retain(|key, _| wanted.contains_key(key));
        if noted.len() < before {
            let left = Some(&*noted).filter(|it| !it.is_empty());
            self.write_note(ctx, NOTE, left).await?;
        }
        Ok(())
    }
}
