//! Brings the labels and annotations of existing Secrets and claims in line with their templates.

use crate::api::Object;
use crate::build::metadata::correction;
use crate::model::names::{MANAGER, Names};
use crate::reconcile::{Done, ReconcileContext, ReconcileError, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Patches the Secrets and claims that differ from their templates.
    pub(in crate::reconcile) async fn apply_templates(
        &self,
        ctx: &ReconcileContext<'_>,
        done: &mut Done,
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        let observed = &ctx.observed;
        let claims = observed.claims.iter().chain(&ctx.backup_jobs.claim);
        let objects = observed.objects.values().chain(claims);

        for object in objects {
            if is_generated(names, object)
                && let Some(patch) = correction(ctx.cluster, object)
            {
                let kind = object.kind();
                let what = (kind, names.namespace.as_str(), object.name());
                let patched = self.access.patch(what, object.uid(), patch).await;
                done.note(patched.map_err(ReconcileError::Api))?;
            }
        }
        Ok(())
    }
}

/// Whether the object was created for the cluster. A copy has the labels too, but another name.
fn is_generated(names: &Names, object: &Object) -> bool {
    let manager = object.label("app.kubernetes.io/managed-by");
    let suffix = object.name().strip_prefix(names.cluster());
    names.ordinal_of_claim(object.name()).is_some()
        || (manager == Some(MANAGER) && suffix.is_some_and(|it| it.starts_with('-')))
}
