//! The part of the spec that concerns the members' volumes.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::XmppClusterSpec;

/// A member's volume.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StorageSpec {
    /// Size of each volume, at least `64Mi`. Volumes can be expanded if the storage class allows
    /// it, but cannot shrink. The `VolumesReady` condition reports a pending or failed resize.
    /// Default `1Gi`, or `10Gi` if `chat` is set. If `expectedUsers` is set, the default for a
    /// new cluster is large enough for one year of message history.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    #[x_kube(validation = Rule::new("quantity(string(self)).compareTo(quantity('64Mi')) >= 0").message("storage.size must be at least 64Mi"))]
    pub size: Option<String>,
    /// Storage class for new volumes. Existing volumes keep their class until you replace them.
    /// Default: the default class of the Kubernetes cluster.
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
    /// Whether to keep (`Retain`) or delete (`Delete`) the volumes, CAs and cluster ID when this
    /// XmppCluster is deleted. Default `Retain`.
    pub when_deleted: Option<Retention>,
}

/// Whether the cluster's data is kept when the XmppCluster is deleted.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Retention {
    /// The data is kept. A new XmppCluster with the same name reuses it.
    #[default]
    Retain,
    /// The data is deleted.
    Delete,
}

impl XmppClusterSpec {
    /// Size of a member's volume.
    pub fn volume_size(&self) -> &str {
        let size = self
            .storage
            .as_ref()
            .and_then(|storage| storage.size.as_deref());
        let usual = if self.chat.is_some() { "10Gi" } else { "1Gi" };
        size.unwrap_or(usual)
    }

    /// Whether the cluster's data is kept when the resource is deleted.
    pub fn retention(&self) -> Retention {
        let asked = self
            .storage
            .as_ref()
            .and_then(|storage| storage.when_deleted);
        asked.unwrap_or_default()
    }
}
