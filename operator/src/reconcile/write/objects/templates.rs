//! Brings the labels and annotations of the objects that are not applied in line with the spec.

use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::api::{Object, covers, to_json};
use crate::build::metadata::correction;
use crate::model::names::{MANAGER, Names};
use crate::reconcile::{Done, ReconcileContext, ReconcileError, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Patches the Secrets, the claims and the record, if they differ from the spec.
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
        done.note(self.update_pod_metadata(ctx).await)?;
        Ok(())
    }

    /// *Writes.* Gives outdated pods the common entries of their template. A policy that requires
    /// one would otherwise refuse the changes by which the rolling update drains them.
    async fn update_pod_metadata(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let common = ctx.cluster.spec.common_metadata.as_ref();
        let Some((common, set)) = common.zip(ctx.observed.stateful_set(ctx.cluster)) else {
            return Ok(());
        };

        let template = &set.raw_pod_template()["metadata"];
        let mut desired = json!({});
        for (field, entries) in [
            ("labels", &common.labels),
            ("annotations", &common.annotations),
        ] {
            for key in entries.keys() {
                if let value @ Value::String(_) = &template[field][key] {
                    desired[field][key] = value.clone();
                }
            }
        }

        let namespace = &ctx.cluster.names.namespace;
        for pod in &ctx.observed.pods {
            let name = pod.name_any();
            let is_due = ctx.view.restarts_wait.is_none()
                && (ctx.view.named(&name)).is_some_and(|it| it.outdated && !it.terminating);
            if is_due && !covers(&desired, &to_json(&pod.metadata)) {
                let mut metadata = desired.clone();
                metadata["uid"] = pod.uid().into();
                self.access.patch_pod(namespace, &name, metadata).await?;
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
