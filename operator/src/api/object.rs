//! A Kubernetes object of any kind, as the operator has built it or as the API server has it.
//!
//! Code builds and reads objects with the types of k8s-openapi, but an [`Object`] also keeps its
//! JSON. Those types drop the fields of newer Kubernetes releases, and rewrite a user's overlay:
//! `cpu: 1` becomes `"1"`, and `null` vanishes. That would change hashes, and so restart pods.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::apps::v1::{DaemonSetStatus, StatefulSetSpec, StatefulSetStatus};
use k8s_openapi::api::batch::v1::{CronJobSpec, CronJobStatus, JobSpec, JobStatus};
use k8s_openapi::api::core::v1::{
    PersistentVolumeClaimSpec, PersistentVolumeClaimStatus, PodSpec, ServiceSpec, ServiceStatus,
};
use k8s_openapi::api::networking::v1::IngressStatus;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::{DynamicObject, ObjectMeta, TypeMeta};
use kube::{Resource, ResourceExt as _};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::KINDS;

/// An object of any kind. The accessors for one kind return `None` for all others.
#[derive(Clone)]
pub struct Object {
    dynamic: DynamicObject,
    /// Parsed again whenever `dynamic.data` changes.
    typed: Arc<TypedFields>,
}

/// The fields that the operator reads. Only those of the object's kind are set.
#[derive(Default)]
struct TypedFields {
    config_map_data: Option<BTreeMap<String, String>>,
    secret_data: Option<BTreeMap<String, ByteString>>,
    service_spec: Option<ServiceSpec>,
    service_status: Option<ServiceStatus>,
    claim_spec: Option<PersistentVolumeClaimSpec>,
    claim_status: Option<PersistentVolumeClaimStatus>,
    stateful_set_spec: Option<StatefulSetSpec>,
    stateful_set_status: Option<StatefulSetStatus>,
    job_spec: Option<JobSpec>,
    job_status: Option<JobStatus>,
    cron_job_spec: Option<CronJobSpec>,
    cron_job_status: Option<CronJobStatus>,
    daemon_set_status: Option<DaemonSetStatus>,
    ingress_status: Option<IngressStatus>,
}

impl Object {
    /// An object that the operator has built.
    pub fn new<K: Resource<DynamicType = ()> + Serialize>(object: &K) -> Self {
        Self::from_parts(&K::kind(&()), object.meta().clone(), to_json(object))
    }

    /// An object of one of the [`KINDS`] whose spec has no type here.
    pub fn third_party(kind: &str, metadata: ObjectMeta, spec: &Value) -> Self {
        Self::from_parts(kind, metadata, json!({ "spec": spec }))
    }

    /// An object from the API server. The caller names its kind, which the items of a list lack.
    pub fn received(kind: &str, object: DynamicObject) -> Self {
        Self::from_parts(kind, object.metadata, object.data)
    }

    fn from_parts(kind: &str, metadata: ObjectMeta, mut data: Value) -> Self {
        // A `DynamicObject` has these in its other fields.
        if let Some(fields) = data.as_object_mut() {
            for name in ["apiVersion", "kind", "metadata"] {
                fields.remove(name);
            }
        }

        let types = Some(TypeMeta {
            api_version: api_version(kind),
            kind: kind.to_owned(),
        });
        let dynamic = DynamicObject {
            types,
            metadata,
            data,
        };
        Self {
            typed: TypedFields::parse(&dynamic),
            dynamic,
        }
    }

    /// The object with all its fields, including those that have no type here.
    pub const fn dynamic(&self) -> &DynamicObject {
        &self.dynamic
    }

    /// The whole object as JSON.
    pub fn to_json(&self) -> Value {
        to_json(&self.dynamic)
    }

    /// The object's kind.
    pub fn kind(&self) -> &str {
        kind(&self.dynamic)
    }

    /// The object's metadata.
    pub const fn meta(&self) -> &ObjectMeta {
        &self.dynamic.metadata
    }

    /// The object's metadata, for changes.
    pub const fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.dynamic.metadata
    }

    /// The object's name.
    pub fn name(&self) -> &str {
        self.meta().name.as_deref().unwrap_or_default()
    }

    /// The object's namespace.
    pub fn namespace(&self) -> &str {
        self.meta().namespace.as_deref().unwrap_or_default()
    }

    /// The object's unique id.
    pub fn uid(&self) -> &str {
        self.meta().uid.as_deref().unwrap_or_default()
    }

    /// The value of a label.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.dynamic.labels().get(key).map(String::as_str)
    }

    /// The value of an annotation.
    pub fn annotation(&self, key: &str) -> Option<&str> {
        self.dynamic.annotations().get(key).map(String::as_str)
    }

    /// Sets an annotation.
    pub fn annotate(&mut self, key: &str, value: &str) {
        let annotations = self.dynamic.annotations_mut();
        annotations.insert(key.to_owned(), value.to_owned());
    }

    /// The object's owners.
    pub fn owners(&self) -> &[OwnerReference] {
        self.dynamic.owner_references()
    }

    /// When the object was created.
    pub fn created(&self) -> Option<Timestamp> {
        Some(self.dynamic.creation_timestamp()?.0)
    }

    /// Whether the object was deleted, but still exists.
    pub const fn is_terminating(&self) -> bool {
        self.meta().deletion_timestamp.is_some()
    }

    /// The data of a ConfigMap.
    pub fn config_map_data(&self) -> Option<&BTreeMap<String, String>> {
        self.typed.config_map_data.as_ref()
    }

    /// The value of one key of a ConfigMap.
    pub fn text(&self, key: &str) -> Option<&str> {
        self.config_map_data()?.get(key).map(String::as_str)
    }

    /// The data of a Secret.
    pub fn secret_data(&self) -> Option<&BTreeMap<String, ByteString>> {
        self.typed.secret_data.as_ref()
    }

    /// The spec of a Service.
    pub fn service_spec(&self) -> Option<&ServiceSpec> {
        self.typed.service_spec.as_ref()
    }

    /// The status of a Service.
    pub fn service_status(&self) -> Option<&ServiceStatus> {
        self.typed.service_status.as_ref()
    }

    /// The spec of a PersistentVolumeClaim.
    pub fn claim_spec(&self) -> Option<&PersistentVolumeClaimSpec> {
        self.typed.claim_spec.as_ref()
    }

    /// The status of a PersistentVolumeClaim.
    pub fn claim_status(&self) -> Option<&PersistentVolumeClaimStatus> {
        self.typed.claim_status.as_ref()
    }

    /// The spec of a StatefulSet.
    pub fn stateful_set_spec(&self) -> Option<&StatefulSetSpec> {
        self.typed.stateful_set_spec.as_ref()
    }

    /// The status of a StatefulSet.
    pub fn stateful_set_status(&self) -> Option<&StatefulSetStatus> {
        self.typed.stateful_set_status.as_ref()
    }

    /// The spec of a Job.
    pub fn job_spec(&self) -> Option<&JobSpec> {
        self.typed.job_spec.as_ref()
    }

    /// The status of a Job.
    pub fn job_status(&self) -> Option<&JobStatus> {
        self.typed.job_status.as_ref()
    }

    /// The spec of a CronJob.
    pub fn cron_job_spec(&self) -> Option<&CronJobSpec> {
        self.typed.cron_job_spec.as_ref()
    }

    /// The status of a CronJob.
    pub fn cron_job_status(&self) -> Option<&CronJobStatus> {
        self.typed.cron_job_status.as_ref()
    }

    /// The status of a DaemonSet.
    pub fn daemon_set_status(&self) -> Option<&DaemonSetStatus> {
        self.typed.daemon_set_status.as_ref()
    }

    /// The status of an Ingress.
    pub fn ingress_status(&self) -> Option<&IngressStatus> {
        self.typed.ingress_status.as_ref()
    }

    /// The number of pods that a StatefulSet should have.
    pub fn replicas(&self) -> Option<i32> {
        self.stateful_set_spec()?.replicas
    }

    /// The spec in the pod template of a StatefulSet.
    pub fn pod_spec(&self) -> Option<&PodSpec> {
        self.stateful_set_spec()?.template.spec.as_ref()
    }

    /// The pod template of a StatefulSet, DaemonSet or Job, with the user's overlay as it was
    /// written.
    pub fn raw_pod_template(&self) -> &Value {
        &self.dynamic.data["spec"]["template"]
    }

    /// Replaces the [`Self::raw_pod_template`].
    pub fn set_raw_pod_template(&mut self, template: Value) {
        self.dynamic.data["spec"]["template"] = template;
        self.typed = TypedFields::parse(&self.dynamic);
    }

    /// Sets a key of a ConfigMap or Secret, in the form of its manifest.
    pub fn set_data(&mut self, key: &str, value: Value) {
        self.dynamic.data["data"][key] = value;
        self.typed = TypedFields::parse(&self.dynamic);
    }

    /// Replaces the template of claims of a StatefulSet.
    pub fn set_claim_template(&mut self, claim: Value) {
        self.dynamic.data["spec"]["volumeClaimTemplates"] = json!([claim]);
        self.typed = TypedFields::parse(&self.dynamic);
    }

    /// Sets the number of replicas of a StatefulSet.
    pub fn set_replicas(&mut self, replicas: i32) {
        self.dynamic.data["spec"]["replicas"] = replicas.into();
        self.typed = TypedFields::parse(&self.dynamic);
    }
}

impl fmt::Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.dynamic.fmt(f)
    }
}

impl PartialEq for Object {
    fn eq(&self, other: &Self) -> bool {
        self.dynamic == other.dynamic
    }
}

impl TypedFields {
    fn parse(object: &DynamicObject) -> Arc<Self> {
        let mut typed = Self::default();
        match kind(object) {
            "ConfigMap" => typed.config_map_data = field(object, "data"),
            "Secret" => typed.secret_data = field(object, "data"),
            "Service" => {
                typed.service_spec = field(object, "spec");
                typed.service_status = field(object, "status");
            }
            "PersistentVolumeClaim" => {
                typed.claim_spec = field(object, "spec");
                typed.claim_status = field(object, "status");
            }
            "StatefulSet" => {
                typed.stateful_set_spec = field(object, "spec");
                typed.stateful_set_status = field(object, "status");
            }
            "Job" => {
                typed.job_spec = field(object, "spec");
                typed.job_status = field(object, "status");
            }
            "CronJob" => {
                typed.cron_job_spec = field(object, "spec");
                typed.cron_job_status = field(object, "status");
            }
            "DaemonSet" => typed.daemon_set_status = field(object, "status"),
            "Ingress" => typed.ingress_status = field(object, "status"),
            _ => {}
        }
        Arc::new(typed)
    }
}

/// A value as JSON, whose keys are sorted.
///
/// # Panics
/// The value has a map whose keys JSON cannot represent.
pub fn to_json(value: &impl Serialize) -> Value {
    serde_json::to_value(value).expect("the keys of all maps are text")
}

/// Parses a top-level field, and ignores the unknown fields in it. The API server has checked the
/// types of the known ones.
fn field<T: DeserializeOwned>(object: &DynamicObject, name: &str) -> Option<T> {
    // Parsing from a reference would compile a second parser for all types of a pod.
    let json = object.data.get(name).filter(|it| !it.is_null())?.clone();
    let parsed = serde_json::from_value(json).ok();
    if parsed.is_none() {
        // The error may quote a value of a Secret.
        tracing::warn!(
            kind = kind(object),
            name = object.name_any(),
            field = name,
            "ignoring a field that cannot be parsed"
        );
    }
    parsed
}

fn kind(object: &DynamicObject) -> &str {
    object.types.as_ref().map_or("", |it| &it.kind)
}

fn api_version(kind: &str) -> String {
    match KINDS.iter().find(|(name, ..)| *name == kind) {
        Some((_, "", version, _)) => (*version).to_owned(),
        Some((_, group, version, _)) => format!("{group}/{version}"),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Object {
        /// The object in a manifest that names its kind.
        pub(crate) fn from_json(json: Value) -> Self {
            let kind = json["kind"].as_str().unwrap_or_default().to_owned();
            Self::of_kind(&kind, json)
        }

        /// The object in a manifest that may lack its kind.
        pub(crate) fn of_kind(kind: &str, json: Value) -> Self {
            let metadata = json.get("metadata").cloned().unwrap_or_else(|| json!({}));
            Self::from_parts(
                kind,
                serde_json::from_value(metadata).expect("metadata"),
                json,
            )
        }

        /// Changes any field, as another client of the API server could.
        pub(crate) fn edit(&mut self, change: impl FnOnce(&mut Value)) {
            let mut json = self.to_json();
            change(&mut json);
            *self = Self::from_json(json);
        }
    }

    #[test]
    fn unknown_fields_and_the_form_of_an_overlay_are_kept() {
        let container =
            json!({ "name": "agent", "env": null, "resources": { "limits": { "cpu": 1 } } });
        let template = json!({ "spec": { "containers": [container], "newField": [] } });
        let json = json!({
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": { "name": "xmpp" },
            "spec": { "replicas": 3, "template": template },
            "status": { "replicas": "unreadable" },
        });

        let set = Object::from_json(json.clone());
        assert_eq!(set.replicas(), Some(3));
        assert_eq!(set.pod_spec().expect("read").containers[0].name, "agent");
        assert_eq!(*set.raw_pod_template(), template);
        assert_eq!(set.to_json(), json);
    }
}
