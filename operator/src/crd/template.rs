//! The parts of the spec by which an owner adds to the cluster's objects. `crate::build` merges and
//! checks them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

/// Pod customizations, applied to the generated pods as a strategic merge patch. Lists such as
/// `containers`, `env` and `volumes` are merged by name. Settings that would break a member are
/// rejected with an explanation.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PodTemplate {
    /// Labels and annotations of the pods.
    pub metadata: Option<TemplateMetadata>,
    /// Fields of a pod's `spec`, such as `affinity`, `tolerations`, `imagePullSecrets` or
    /// `containers`.
    #[serde(default)]
    #[schemars(schema_with = "pod_spec")]
    pub spec: Option<Value>,
}

/// Additional labels and annotations for the cluster's Services.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ServiceTemplate {
    /// Labels and annotations of all Services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<TemplateMetadata>,
}

/// Additions to all objects of one kind.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ObjectTemplate {
    /// Labels and annotations of the objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<TemplateMetadata>,
}

/// Labels and annotations, at most 32 of each.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TemplateMetadata {
    /// Additional labels. Labels set by the operator cannot be overridden.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub labels: BTreeMap<String, String>,
    /// Additional annotations. Annotations set by the operator cannot be overridden.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub annotations: BTreeMap<String, String>,
}

/// Kubernetes has the schema of a pod, which is many times as long as all the rest of this one.
fn pod_spec(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object",
        "description": "Fields of a pod's `spec`, such as `affinity`, `tolerations`, `imagePullSecrets` or `containers`.",
        "x-kubernetes-preserve-unknown-fields": true,
    })
}

/// The operator checks a node's configuration with the code of the node, whose rules no schema can
/// express.
pub(super) fn node_config(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "object",
        "x-kubernetes-preserve-unknown-fields": true,
    })
}
