//! The step *label*: assigns each pod to the PodDisruptionBudget that [`crate::plan::disruption`]
//! has chosen.

use crate::model::names::DISRUPTION;
use crate::plan::disruption::label;
use crate::reconcile::{ReconcileContext, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Corrects the labels. Removals come first, so that the budget never counts too many
    /// pods.
    pub(super) async fn label_pods(&self, ctx: &ReconcileContext<'_>) -> Result<()> {
        let names = &ctx.cluster.names;
        let mut changes = Vec::new();
        for found in &ctx.observed.pods {
            let meta = &found.metadata;
            let pod = meta.name.as_ref().and_then(|name| ctx.view.named(name));
            let Some(pod) = pod.filter(|pod| !pod.terminating) else {
                continue;
            };

            let present = meta.labels.as_ref().and_then(|it| it.get(DISRUPTION));
            let desired = label(names, &ctx.view, pod);
            if present.map(String::as_str) != desired {
                changes.push((desired, pod));
            }
        }

        changes.sort_by_key(|(desired, _)| *desired);
        for (desired, pod) in changes {
            let label = (DISRUPTION, desired);
            self.access
                .label_pod(&names.namespace, &pod.name, &pod.uid, label)
                .await?;
        }
        Ok(())
    }
}
