//! The operator's only client of the API server. The table [`RIGHTS`] lists every permission that
//! it uses, and each call checks its own.
//!
//! A test compares [`RIGHTS`] with the Role of the chart. In debug builds, a call that is missing
//! from the table panics.

use std::collections::BTreeMap;

use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{
    ApiResource, DeleteParams, DynamicObject, ListParams, ObjectMeta, Patch, PatchParams,
    PostParams, Preconditions, PropagationPolicy,
};
use kube::core::GroupVersionKind;
use kube::runtime::events::{Recorder, Reporter};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use serde_json::{Value, json};

use crate::crd::released::{RELEASES, Schema};
use crate::crd::{Tolerant, XmppCluster, XmppClusterStatus};
use crate::metrics::Metrics;
use crate::model::names::MANAGER;

mod admission;
mod bridges;
mod clusters;
mod drift;
mod error;
mod events;
pub mod needs;
mod object;
mod pods;
mod rights;

pub use self::bridges::{BridgeCache, BridgeScope};
pub use self::drift::{Path, covers, difference, drift, hash};
pub use self::error::ApiError;
use self::error::failed;
pub use self::events::{NewEvent, SeenEvent, seen_event};
pub use self::object::{Object, to_json};
pub use self::rights::{BRIDGE_RIGHTS, KINDS, NODE_RIGHTS, OWN_RIGHTS, RIGHTS, Right};
pub use crate::model::quantity;

/// Annotation of an object: its hash when it was applied last. It changes when a field is removed,
/// which a comparison of the remaining fields would miss.
const APPLIED: &str = "xmppcluster.dev/applied";

/// The client of the API server.
#[derive(Clone)]
pub struct Access {
    client: Client,
    recorder: Recorder,
    metrics: Metrics,
}

impl Access {
    /// Uses the given client; `instance` is the name of this replica in events.
    pub fn new(client: Client, instance: String, metrics: Metrics) -> Self {
        let reporter = Reporter {
            controller: MANAGER.to_owned(),
            instance: Some(instance),
        };
        Self {
            recorder: Recorder::new(client.clone(), reporter),
            client,
            metrics,
        }
    }

    /// Reads the objects of a kind that have these labels, from the API server's quorum and not
    /// from a cache.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn list(
        &self,
        kind: &str,
        namespace: &str,
        labels: &str,
    ) -> Result<Vec<Object>, ApiError> {
        let api = self.api(kind, namespace, "list");
        let found = api.list(&ListParams::default().labels(labels)).await;
        let list = found.map_err(failed("list", kind, labels))?;
        let items = list.items.into_iter();
        Ok(items.map(|it| Object::received(kind, it)).collect())
    }

    /// Reads one object, if it and its kind exist.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn find(
        &self,
        kind: &str,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Object>, ApiError> {
        let found = self.api(kind, namespace, "get").get(name).await;
        match found.map_err(failed("get", kind, name)) {
            Ok(found) => Ok(Some(Object::received(kind, found))),
            Err(error) if error.is_missing() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Creates an object that is never overwritten later.
    ///
    /// # Errors
    /// [`ApiError`]; if the object exists already, it is a race.
    pub async fn create(&self, object: &Object) -> Result<(), ApiError> {
        let (kind, namespace, name) = identify(object);
        let params = PostParams {
            // The field manager differs from that of `apply`, which therefore never removes one of
            // these fields.
            field_manager: Some(format!("{MANAGER}-create")),
            ..PostParams::default()
        };
        let api = self.api(kind, namespace, "create");
        self.metrics.written();
        api.create(&params, object.dynamic())
            .await
            .map_err(failed("create", kind, name))?;
        Ok(())
    }

    /// Brings an object into the wanted state by server-side apply, and returns whether that has
    /// changed it: the API server answers with an unchanged object if others see to it that
    /// nothing changes. `found` is the object as this reconciliation has read it.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn apply(&self, desired: &Object, found: Option<&Object>) -> Result<bool, ApiError> {
        if found.is_some_and(|found| is_applied(desired, found)) {
            return Ok(false);
        }

        let (kind, namespace, name) = identify(desired);
        if found.is_none() && self.find(kind, namespace, name).await?.is_some() {
            // The object is not one of the cluster's, or was created only now. The next
            // reconciliation finds out.
            return Err(ApiError::Taken {
                kind: kind.to_owned(),
                name: name.to_owned(),
            });
        }

        let mut annotated = desired.clone();
        annotated.annotate(APPLIED, &hash(&desired.to_json()));
        let patch = annotated.to_json();

        let api = self.api(kind, namespace, "patch");
        let params = PatchParams::apply(MANAGER).force();
        self.metrics.written();
        let patched = api.patch(name, &params, &Patch::Apply(&patch)).await;
        let patched = patched.map_err(failed("patch", kind, name))?;

        let version = patched.metadata.resource_version.as_deref();
        let same = |found: &Object| found.meta().resource_version.as_deref() == version;
        let changed = !found.is_some_and(same);
        tracing::info!(namespace, kind, name, changed, "object written");
        Ok(changed)
    }

    /// Changes the object with this unique id by a JSON merge patch: lists are replaced as a whole,
    /// and `null` removes a field.
    ///
    /// # Errors
    /// [`ApiError`]; if there is another object of that name now, it is a race.
    pub async fn patch(
        &self,
        (kind, namespace, name): (&str, &str, &str),
        uid: &str,
        mut patch: Value,
    ) -> Result<(), ApiError> {
        patch["metadata"]["uid"] = uid.into();
        let api = self.api(kind, namespace, "patch");
        self.metrics.written();
        let patched = api
            .patch(name, &PatchParams::default(), &Patch::Merge(&patch))
            .await;
        patched.map_err(failed("patch", kind, name))?;
        Ok(())
    }

    /// Sets the requested size of a claim.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn grow_claim(
        &self,
        namespace: &str,
        name: &str,
        size: &str,
    ) -> Result<(), ApiError> {
        let kind = "PersistentVolumeClaim";
        let patch = json!({ "spec": { "resources": { "requests": { "storage": size } } } });
        let api = self.api(kind, namespace, "patch");
        self.metrics.written();
        let patched = api
            .patch(name, &PatchParams::default(), &Patch::Merge(&patch))
            .await;
        patched.map_err(failed("patch", kind, name))?;
        Ok(())
    }

    /// Deletes the object with this unique id, and no other one of the same name.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn delete(
        &self,
        kind: &str,
        namespace: &str,
        name: &str,
        uid: &str,
    ) -> Result<(), ApiError> {
        self.delete_with((kind, namespace, name), &exactly(uid, None))
            .await
    }

    /// Deletes a claim, unless it has changed since it was read: it may have got a volume.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn delete_claim(&self, namespace: &str, claim: &Object) -> Result<(), ApiError> {
        let version = claim.meta().resource_version.as_deref();
        let params = exactly(claim.uid(), version.map(str::to_owned));
        self.delete_with(("PersistentVolumeClaim", namespace, claim.name()), &params)
            .await
    }

    /// Deletes a StatefulSet and leaves its pods running.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn orphan(&self, namespace: &str, set: &Object) -> Result<(), ApiError> {
        let params = DeleteParams {
            propagation_policy: Some(PropagationPolicy::Orphan),
            ..exactly(set.uid(), None)
        };
        self.delete_with(("StatefulSet", namespace, set.name()), &params)
            .await
    }

    async fn delete_with(
        &self,
        (kind, namespace, name): (&str, &str, &str),
        params: &DeleteParams,
    ) -> Result<(), ApiError> {
        let api = self.api(kind, namespace, "delete");
        self.metrics.written();
        api.delete(name, params)
            .await
            .map_err(failed("delete", kind, name))?;
        Ok(())
    }

    /// Writes the status of an `XmppCluster`.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn write_status(
        &self,
        namespace: &str,
        name: &str,
        status: &XmppClusterStatus,
    ) -> Result<(), ApiError> {
        self.right("xmppcluster.dev", "xmppclusters/status", "patch");
        let api: Api<Tolerant<XmppCluster>> = Api::namespaced(self.client.clone(), namespace);
        let mut patch = json!({
            "apiVersion": XmppCluster::api_version(&()),
            "kind": XmppCluster::kind(&()),
            "status": status,
        });
        let params = PatchParams::apply(&format!("{MANAGER}-status")).force();
        self.metrics.written();
        let mut patched = api.patch_status(name, &params, &Patch::Apply(&patch)).await;

        // Under an older CRD, a newer field fails the whole request. The conditions must arrive.
        for release in RELEASES {
            if patched.as_ref().is_err_and(error::is_undeclared_field) {
                Schema::of(release).fit("XmppCluster", "status", &mut patch["status"]);
                patched = api.patch_status(name, &params, &Patch::Apply(&patch)).await;
            }
        }
        patched.map_err(failed("patch", "XmppCluster", name))?;
        Ok(())
    }

    /// The Leases of a namespace, for the election.
    pub fn leases(&self, namespace: &str) -> Api<Lease> {
        Api::namespaced(self.client.clone(), namespace)
    }

    fn api(&self, kind: &str, namespace: &str, verb: &str) -> Api<DynamicObject> {
        let known = KINDS.iter().find(|(name, ..)| *name == kind);
        let (kind, group, version, plural) = known.expect("only kinds of the table are asked for");
        self.right(group, plural, verb);
        let gvk = GroupVersionKind::gvk(group, version, kind);
        let resource = ApiResource::from_gvk_with_plural(&gvk, plural);
        Api::namespaced_with(self.client.clone(), namespace, &resource)
    }

    fn right(&self, group: &str, resource: &str, verb: &str) {
        debug_assert!(
            RIGHTS
                .iter()
                .chain(BRIDGE_RIGHTS)
                .chain(NODE_RIGHTS)
                .any(|(g, r, verbs)| *g == group && *r == resource && verbs.contains(&verb)),
            "no permission to {verb} {resource}"
        );
        self.metrics.requested(verb);
    }
}

/// Whether the object is as it was applied with exactly this content.
pub fn is_applied(desired: &Object, found: &Object) -> bool {
    let desired = desired.to_json();
    drift::is_applied(&desired, found, APPLIED, &hash(&desired))
}

impl Object {
    /// An object from the API server without what that has added, so that it can be applied again.
    #[must_use]
    pub fn to_wanted(&self) -> Self {
        let found = self.meta().clone();
        let mut desired = self.dynamic().clone();
        desired.metadata = ObjectMeta {
            name: found.name,
            namespace: found.namespace,
            labels: found.labels,
            annotations: found.annotations,
            owner_references: found.owner_references,
            ..ObjectMeta::default()
        };
        desired.annotations_mut().remove(APPLIED);
        desired.data.as_object_mut().map(|it| it.remove("status"));
        Self::received(self.kind(), desired)
    }
}

fn exactly(uid: &str, resource_version: Option<String>) -> DeleteParams {
    DeleteParams {
        preconditions: Some(Preconditions {
            uid: Some(uid.to_owned()),
            resource_version,
        }),
        // The pods of a Job would stay otherwise.
        propagation_policy: Some(PropagationPolicy::Background),
        ..DeleteParams::default()
    }
}

fn identify(object: &Object) -> (&str, &str, &str) {
    (object.kind(), object.namespace(), object.name())
}

/// Objects by kind and name.
pub type Objects = BTreeMap<(String, String), Object>;

#[cfg(test)]
mod tests;
