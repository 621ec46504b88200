//! Sends `spec.expectedUsers` to the leader, which refuses it until all members have enough memory.

use xmpp_node_api::admin::Request;
use xmpp_rules::Level;

use super::Run;
use super::field::Field;
use crate::build::volumes;
use crate::model::quantity;
use crate::reconcile::{ReconcileContext, Result};
use crate::settings::limits;
use crate::settings::records::SIZED;

impl ReconcileContext<'_> {
    /// Whether the spec sets the size of the cluster, or has set it and must restore the default.
    pub(super) fn manages_size(&self) -> bool {
        self.cluster.spec.expected_users.is_some() || self.noted(SIZED).is_some()
    }

    /// Why the size in the spec must change neither the pods nor the cluster.
    pub(in crate::reconcile) fn size_problem(&self) -> Option<String> {
        let statuses = self.view.statuses().into_iter();
        let actual = statuses.filter_map(|it| it.size).max_by_key(|it| it.users);
        limits::size_problem(&self.cluster.spec, actual, self.manages_size())
    }

    /// Advice for volumes that are smaller than those of a new cluster with this spec.
    pub(super) fn volume_advice(&self) -> Option<String> {
        let spec = &self.cluster.spec;
        let new = volumes::new_size(spec, &[]);
        let real = volumes::with_real_size(spec, &self.observed.claims);
        let is_smaller = quantity(real.volume_size()) < quantity(&new);
        let is_derived = spec.recommended_volume().as_ref() == Some(&new);
        (is_derived && is_smaller && !self.observed.claims.is_empty()).then(|| {
            format!("; existing volumes are not resized automatically, so to fit spec.expectedUsers, set spec.storage.size to {new}")
        })
    }
}

/// *Writes.* Gives the cluster the size in the spec.
pub(super) async fn apply(run: &mut Run<'_>) -> Result<()> {
    let ctx = run.ctx;
    if !ctx.manages_size() {
        return Ok(());
    }
    if let Some(message) = ctx.size_problem() {
        return run.fail("InvalidSpec", message);
    }

    let mut is_noted = ctx.noted(SIZED).is_some();
    let field = Field {
        name: "spec.expectedUsers",
        level: Level::SIZING,
        desired: Some(ctx.cluster.spec.expected_users()),
        actual: Some(run.leader.size.and_then(|it| it.expected_users)),
        is_noted,
    };
    let request = |expected_users| Request::SetSize { expected_users };
    run.own(
        field,
        (SIZED, &mut is_noted),
        |it, is_ours| *it = is_ours,
        request,
    )
    .await?;

    if run.changed {
        let advice = ctx.volume_advice().unwrap_or_default();
        run.event(
            "LimitsChanged",
            format!("applied spec.expectedUsers{advice}"),
        );
    }
    Ok(())
}
