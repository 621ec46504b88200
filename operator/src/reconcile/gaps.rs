//! Holds a cluster whose spec has a [`Gap`]: it is paused, and its status says why.

use jiff::Timestamp;
use serde_json::json;
use tracing::warn;
use xmpp_node_api::status::NodeStatus;

use super::{Done, ReconcileContext, Reconciler, Result};
use crate::api::Object;
use crate::crd::{ACCEPT_PRUNED, Gap, NEWER_FIELDS, XmppCluster, accepts_pruned, newer_fields};
use crate::model::Plan;
use crate::model::cluster::Cluster;

impl Reconciler {
    /// *Writes.* Takes the place of all writing steps.
    pub(super) async fn hold(
        &self,
        ctx: &ReconcileContext<'_>,
        gap: &Gap,
        renewed: &[Object],
        mut plan: Plan,
        done: &mut Done,
    ) -> Result<Plan> {
        self.update_lock.release(ctx.cluster);
        done.refused = Some((gap.reason.to_owned(), gap.message.clone()));
        plan.why.clone_from(&gap.message);

        // A new certificate lacks the names that the missing fields ask for, so it is a last
        // resort.
        let mut nodes = ctx.view.pods.iter().filter_map(|it| it.node.as_ref());
        if nodes.any(|it| expires_soon(it, ctx.now)) {
            done.note(self.renew_certificates(ctx, renewed).await)?;
        }
        Ok(plan)
    }

    /// *Writes.* Updates the traces by which pruned fields are found. Those of fields that the
    /// owner has given up must not hold the next generation.
    pub(super) async fn trace_fields(
        &self,
        resource: &XmppCluster,
        cluster: &Cluster,
    ) -> Result<()> {
        let meta = &resource.metadata;
        let metadata = if accepts_pruned(meta) {
            json!({
                "resourceVersion": meta.resource_version,
                "annotations": { ACCEPT_PRUNED: null, NEWER_FIELDS: null },
                "managedFields": meta.managed_fields,
            })
        } else if cluster.spec.gap.is_none()
            && meta.managed_fields.is_some()
            && let list = newer_fields(resource)
            && list.as_ref() != cluster.annotations.get(NEWER_FIELDS)
        {
            json!({ "annotations": { NEWER_FIELDS: list } })
        } else {
            return Ok(());
        };

        let names = &cluster.names;
        let what = ("XmppCluster", names.namespace.as_str(), names.cluster());
        match self
            .access
            .patch(what, &cluster.uid, json!({ "metadata": metadata }))
            .await
        {
            // A policy that protects the resource must not stop its reconciliation.
            Err(error) if error.is_refusal() => warn!(%error, "cannot annotate the XmppCluster"),
            other => other?,
        }
        Ok(())
    }
}

fn expires_soon(node: &NodeStatus, now: Timestamp) -> bool {
    let end = node
        .certificate
        .not_after
        .min(node.peer_certificate.not_after);
    i64::try_from(end.unix_ms()).is_ok_and(|end| end - now.as_millisecond() < SOON_MS)
}

/// Seven days.
const SOON_MS: i64 = 7 * 86_400_000;
