//! The step *reconcile*, for `spec.expectedUsers`: sends it to the leader, which refuses it until all members have enough memory.

use xmpp_core::router::Level;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::NodeStatus;

use super::domains::{level, refusal, refused};
use super::{ReconcileContext, Reconciler, Result};
use crate::api::{NewEvent, quantity};
use crate::build::volumes;
use crate::settings::domains::Fault;
use crate::settings::limits;

/// Key of the cluster's record. It is present while the size of the cluster comes from the spec.
const NOTE: &str = "sized";

impl ReconcileContext<'_> {
    /// Whether the spec sets the size of the cluster, or has set it and must restore the default.
    pub(super) fn manages_size(&self) -> bool {
        self.cluster.spec.expected_users.is_some() || self.noted::<bool>(NOTE).is_some()
    }

    /// Why the size in the spec must change neither the pods nor the cluster.
    pub(super) fn size_fault(&self) -> Option<String> {
        let statuses = self.view.statuses().into_iter();
        let held = statuses.filter_map(|it| it.size).max_by_key(|it| it.users);
        limits::size_fault(&self.cluster.spec, held, self.manages_size())
    }

    /// Advice for volumes that are smaller than those of a new cluster with this spec.
    pub(super) fn volume_advice(&self) -> Option<String> {
        let spec = &self.cluster.spec;
        let new = volumes::template(spec, &[]).size;
        let real = volumes::with_real_size(spec, &self.observed.claims);
        let is_smaller = quantity(real.volume_size()) < quantity(&new);
        let is_derived = spec.recommended_volume().as_ref() == Some(&new);
        (is_derived && is_smaller && !self.observed.claims.is_empty()).then(|| {
            format!("; existing volumes are not resized automatically, so to fit spec.expectedUsers, set spec.storage.size to {new}")
        })
    }
}

impl Reconciler {
    /// *Writes.* Gives the cluster the size in the spec. Returns whether it has changed, or why it cannot.
    pub(super) async fn set_size(
        &self,
        ctx: &ReconcileContext<'_>,
        leader: &NodeStatus,
    ) -> Result<Result<bool, Fault>> {
        if !ctx.manages_size() {
            return Ok(Ok(false));
        }
        if let Some(message) = ctx.size_fault() {
            return Ok(Err(("InvalidSpec", message)));
        }
        let expected_users = ctx.cluster.spec.expected_users();
        if expected_users.is_some() && leader.size.is_none() {
            let message = format!(
                "spec.expectedUsers: requires cluster level {} (release 0.4.0), but the cluster is at level {}: see `xmpp cluster level`",
                Level::SIZING,
                level(leader)
            );
            return Ok(Err(("WaitsForLevel", message)));
        }
        if ctx.noted::<bool>(NOTE).is_none() {
            self.write_note(ctx, NOTE, Some(&true)).await?;
        }
        if leader.size.and_then(|it| it.expected_users) == expected_users {
            if expected_users.is_none() {
                self.write_note(ctx, NOTE, None::<&bool>).await?;
            }
            return Ok(Ok(false));
        }
        if let Some(error) = refusal(ctx, leader, &Request::SetSize { expected_users }).await? {
            return Ok(Err(refused("spec.expectedUsers", &error)));
        }
        let event = NewEvent {
            warning: false,
            reason: "LimitsChanged".to_owned(),
            subject: String::new(),
            note: format!(
                "applied spec.expectedUsers{}",
                ctx.volume_advice().unwrap_or_default()
            ),
        };
        self.access.publish(ctx.resource, event).await;
        Ok(Ok(true))
    }
}
