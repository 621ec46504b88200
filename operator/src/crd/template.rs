//! The parts of the spec by which an owner adds to the cluster's objects. `crate::build` merges and
//! checks them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use super::XmppClusterSpec;
use crate::model::names::{CONTAINER, JOB_CONTAINER};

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

impl PodTemplate {
    /// Where a container of this template may get the URL of a proxy.
    pub fn proxy_sources(&self, container: &str) -> Vec<ProxySource<'_>> {
        let mut containers = self.spec.iter().flat_map(|it| items(it, "containers"));
        let Some(container) = containers.find(|it| it["name"] == container) else {
            return Vec::new();
        };

        let mut sources = Vec::new();
        for variable in items(container, "env") {
            if ProxySource::VARIABLES
                .iter()
                .any(|it| variable["name"] == *it)
            {
                let from = &variable["valueFrom"];
                let key = |kind, field| {
                    ProxySource::key(kind, &from[field], from[field]["key"].as_str()?)
                };
                sources.extend(variable["value"].as_str().map(ProxySource::Value));
                sources.extend(key("Secret", "secretKeyRef"));
                sources.extend(key("ConfigMap", "configMapKeyRef"));
            }
        }
        for from in items(container, "envFrom") {
            let prefix = from["prefix"].as_str().unwrap_or_default();
            for key in ProxySource::VARIABLES
                .into_iter()
                .filter_map(|it| it.strip_prefix(prefix))
            {
                sources.extend(ProxySource::key("Secret", &from["secretRef"], key));
                sources.extend(ProxySource::key("ConfigMap", &from["configMapRef"], key));
            }
        }
        sources
    }
}

fn items<'a>(object: &'a Value, list: &str) -> &'a [Value] {
    object[list].as_array().map_or(&[], Vec::as_slice)
}

/// Where a container gets the URL of a proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxySource<'a> {
    /// The template has the URL.
    Value(&'a str),
    /// An object may have it.
    Key {
        /// `Secret` or `ConfigMap`.
        kind: &'static str,
        /// The name of the object.
        name: &'a str,
        /// The key in the object.
        key: &'a str,
    },
}

impl<'a> ProxySource<'a> {
    /// The environment variables that name a proxy.
    pub const VARIABLES: [&'static str; 6] = [
        "HTTPS_PROXY",
        "https_proxy",
        "HTTP_PROXY",
        "http_proxy",
        "ALL_PROXY",
        "all_proxy",
    ];

    fn key(kind: &'static str, reference: &'a Value, key: &'a str) -> Option<Self> {
        // The schema does not check this name, and the operator puts it into the path of a request.
        let is_plain = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit();
        let name = reference["name"].as_str()?;
        let is_valid =
            name.starts_with(is_plain) && name.chars().all(|it| is_plain(it) || "-.".contains(it));
        is_valid.then_some(Self::Key { kind, name, key })
    }
}

impl XmppClusterSpec {
    /// The owner's additions to the pods of Jobs.
    pub fn job_pod_template(&self) -> Option<&PodTemplate> {
        self.job_template.as_ref()?.pod_template.as_ref()
    }

    /// The objects of a kind that may name a proxy, which a NetworkPolicy has to allow.
    pub(super) fn given_for_proxies(&self, desired: &'static str) -> impl Iterator<Item = &str> {
        let of_members = self.pod_template.iter().map(|it| (it, CONTAINER));
        let of_jobs = self.job_pod_template().map(|it| (it, JOB_CONTAINER));
        of_members
            .chain(of_jobs)
            .flat_map(|(template, container)| template.proxy_sources(container))
            .filter_map(move |it| match it {
                ProxySource::Key { kind, name, .. } => (kind == desired).then_some(name),
                ProxySource::Value(_) => None,
            })
    }
}

/// Additions to the cluster's Services.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ServiceTemplate {
    /// Labels and annotations of all Services.
    pub metadata: Option<TemplateMetadata>,
    /// The IP families of all Services, except for that of the proxy for Jitsi.
    pub spec: Option<ServiceFamilies>,
}

/// The IP families of a Service.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ServiceFamilies {
    /// `SingleStack`, `PreferDualStack` or `RequireDualStack`. Default `SingleStack`.
    #[schemars(
        length(max = 16),
        regex(pattern = "^(SingleStack|PreferDualStack|RequireDualStack)$")
    )]
    pub ip_family_policy: Option<String>,
    /// `IPv4`, `IPv6` or both. Kubernetes cannot change the first one in an existing Service.
    /// Default: those of the Kubernetes cluster.
    #[schemars(
        length(min = 1, max = 2),
        inner(length(max = 4), regex(pattern = "^IPv[46]$"))
    )]
    pub ip_families: Option<Vec<String>>,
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
