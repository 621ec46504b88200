//! What the steps need to know about [erasures](crate::settings::erasure), and their condition.

use std::collections::BTreeSet;

use xmpp_node_api::admin::{ErasureTarget, PendingErasure, call};
use xmpp_node_api::status::NodeStatus;

use super::settings::level;
use crate::model::Verdict;
use crate::reconcile::{Done, ReconcileContext, Result};
use crate::settings::erasure::{self, Policy};

/// The targets whose erasure is pending.
pub(super) type Pending = BTreeSet<ErasureTarget>;

impl ReconcileContext<'_> {
    pub(super) fn erasure_policy(&self, leader: &NodeStatus) -> Policy {
        Policy::new(&self.cluster.spec, level(leader))
    }

    /// *Reads.* The pending erasures. The leader is asked only if its status does not name all of
    /// them.
    pub(super) async fn pending_erasures(&self, leader: &NodeStatus) -> Result<Pending> {
        let targets = |all: &[PendingErasure]| all.iter().map(|it| it.target.clone()).collect();
        Ok(match &leader.erasures {
            Some(status) if status.count == status.next.len() as u64 => targets(&status.next),
            Some(_) => targets(&self.request(&leader.name, call::ListErasures {}).await?),
            None => Pending::new(),
        })
    }
}

/// *Pure.* The condition `ErasurePending`. Without a leader it stays as it is, since the deadlines
/// do.
pub(in crate::reconcile) fn condition(ctx: &ReconcileContext<'_>, done: &Done) -> Option<Verdict> {
    let Some(leader) = ctx.started_leader() else {
        let mut all = ctx.resource.status.iter().flat_map(|it| &it.conditions);
        let old = all.find(|it| it.type_ == erasure::CONDITION)?;
        return Some(Verdict {
            kind: erasure::CONDITION,
            holds: Some(old.status == "True"),
            reason: old.reason.clone(),
            message: old.message.clone(),
        });
    };
    Some(erasure::condition(
        &ctx.cluster.names,
        level(leader),
        leader.erasures.as_ref(),
        &done.settings.held_back,
    ))
}
