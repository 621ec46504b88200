//! Holds a cluster whose spec has a [`Gap`]: it is paused, and its status says why.

use jiff::Timestamp;
use serde_json::json;
use tracing::warn;
use xmpp_net::issue::Facts;

use crate::api::Object;
use crate::crd::{ACCEPT_PRUNED, Gap, NEWER_FIELDS, XmppCluster, accepts_pruned, newer_fields};
use crate::keyring::Data;
use crate::model::Plan;
use crate::model::cluster::Cluster;
use crate::reconcile::{Done, ReconcileContext, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Takes the place of all writing steps.
    pub(in crate::reconcile) async fn hold(
        &self,
        ctx: &ReconcileContext<'_>,
        gap: &Gap,
        renewed: &[Object],
        mut plan: Plan,
        done: &mut Done,
    ) -> Result<Plan> {
        self.update_lock.release(ctx.cluster);
        done.refused = Some((gap.reason.to_owned(), gap.message.clone()));
        plan.why = gap.message.clone().into();

        // No missing field could let a copy keep its original's host names and backups.
        if ctx.cluster.is_isolated() {
            done.note(self.withdraw_host_names(ctx).await)?;
            done.integrations = self.reconcile_integrations(ctx).await?;
            if ctx.cluster.spec.backup.is_none() {
                done.note(self.reconcile_backups(ctx).await)?;
            }
        }

        // A new certificate lacks the names that the missing fields ask for, so it is a last
        // resort.
        let held = &ctx.observed.secrets.own;
        let mut due = renewed.to_vec();
        due.retain(|it| {
            held.get(it.name())
                .is_some_and(|it| expires_soon(it, ctx.now))
        });
        done.note(self.renew_certificates(ctx, &due).await)?;
        Ok(plan)
    }

    /// *Writes.* Updates the traces by which pruned fields are found. Those of fields that the
    /// owner has given up must not hold the next generation.
    pub(in crate::reconcile) async fn trace_fields(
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
            Err(error) if error.is_refusal() => {
                warn!(%error, "cannot annotate the XmppCluster")
            }
            other => other?,
        }
        Ok(())
    }
}

/// Whether any certificate whose key is in the Secret is near its end, or unusable.
fn expires_soon(secret: &Data, now: Timestamp) -> bool {
    let mut names = secret.keys().filter_map(|it| it.strip_suffix(".key"));
    names.any(|name| {
        let facts = secret.get(&format!("{name}.crt")).and_then(Facts::read);
        facts.is_none_or(|it| it.not_after.as_millisecond() - now.as_millisecond() < SOON_MS)
    })
}

/// Seven days.
const SOON_MS: i64 = 7 * 86_400_000;
