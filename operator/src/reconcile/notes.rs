//! Reads and writes the notes that steps keep as JSON in the cluster's record. They have no
//! secrets, and outlast the resource.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::{ReconcileContext, Reconciler, Result};
use crate::api::to_json;

impl ReconcileContext<'_> {
    /// A note as it was when the reconciliation began; `None` if it is missing or cannot be read.
    pub(super) fn noted<T: DeserializeOwned>(&self, key: &str) -> Option<T> {
        serde_json::from_str(self.observed.recorded(self.cluster, key)?).ok()
    }
}

impl Reconciler {
    /// *Writes.* Sets a note, or removes it.
    pub(super) async fn write_note(
        &self,
        ctx: &ReconcileContext<'_>,
        key: &str,
        value: Option<&(impl Serialize + Sync)>,
    ) -> Result<()> {
        let names = &ctx.cluster.names;
        if let Some(map) = ctx.observed.object("ConfigMap", &names.record()) {
            let what = ("ConfigMap", names.namespace.as_str(), map.name());
            let patch = json!({ "data": { key: value.map(|it| to_json(it).to_string()) } });
            self.access.patch(what, map.uid(), patch).await?;
        }
        Ok(())
    }
}
