//! Requests about members' pods: list and label them, take them out of the Services, delete them.

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Node, Pod};
use kube::api::{ListParams, Patch, PatchParams};
use kube::{Api, Resource as _};
use serde_json::{Value, json};

use super::error::failed;
use super::{Access, ApiError, exactly};
use crate::model::names::{DRAINING_SINCE, SERVING, ZONE};

impl Access {
    /// Reads the pods that have these labels, from the API server's quorum and not from a cache.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn pods(&self, namespace: &str, labels: &str) -> Result<Vec<Pod>, ApiError> {
        self.right("", "pods", "list");
        let api: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        let found = api.list(&ListParams::default().labels(labels)).await;
        Ok(found.map_err(failed("list", "Pod", labels))?.items)
    }

    /// Takes the pod with this unique id out of the Services that bridges look up, and notes the
    /// time `since`. Without a time, the pod is put back.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn drain_pod(
        &self,
        namespace: &str,
        name: &str,
        uid: &str,
        since: Option<Timestamp>,
    ) -> Result<(), ApiError> {
        let serving = since.is_none().then_some("true");
        let metadata = json!({
            "uid": uid,
            "labels": { SERVING: serving },
            "annotations": { DRAINING_SINCE: since.map(|since| since.to_string()) },
        });
        self.patch_pod(namespace, name, metadata).await
    }

    /// Sets or removes a label of the pod with this unique id.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn label_pod(
        &self,
        namespace: &str,
        name: &str,
        uid: &str,
        (key, value): (&str, Option<&str>),
    ) -> Result<(), ApiError> {
        let metadata = json!({ "uid": uid, "labels": { key: value } });
        self.patch_pod(namespace, name, metadata).await
    }

    /// Has the kubelet refresh the mounted Secrets of a pod, which it otherwise does about once a
    /// minute. Any change of the pod has that effect; this makes at most one in ten seconds.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn refresh_mounts(
        &self,
        namespace: &str,
        name: &str,
        uid: &str,
        now: Timestamp,
    ) -> Result<(), ApiError> {
        let period = (now.as_second() / 10).to_string();
        let metadata =
            json!({ "uid": uid, "annotations": { "xmppcluster.dev/refreshed": period } });
        self.patch_pod(namespace, name, metadata).await
    }

    /// Changes the metadata of a pod by a JSON merge patch.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn patch_pod(
        &self,
        namespace: &str,
        name: &str,
        metadata: Value,
    ) -> Result<(), ApiError> {
        self.right("", "pods", "patch");
        let patch = json!({ "metadata": metadata });
        let api: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        self.metrics.written();
        let patched = api
            .patch(name, &PatchParams::default(), &Patch::Merge(&patch))
            .await;
        patched.map_err(failed("patch", "Pod", name))?;
        Ok(())
    }

    /// Reads the zone of a pod's Node, if it has one.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn zone_of(&self, node: &str) -> Result<Option<String>, ApiError> {
        self.right("", "nodes", "get");
        let api: Api<Node> = Api::all(self.client.clone());
        let found = api
            .get_metadata(node)
            .await
            .map_err(failed("get", "Node", node))?;
        Ok(found.metadata.labels.and_then(|mut it| it.remove(ZONE)))
    }

    /// Deletes the pod with this unique id, if it does not change between the two requests that
    /// this takes.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn delete_pod(&self, namespace: &str, name: &str, uid: &str) -> Result<(), ApiError> {
        self.right("", "pods", "get");
        self.right("", "pods", "delete");
        let api: Api<Pod> = Api::namespaced(self.client.clone(), namespace);
        let live = api.get(name).await.map_err(failed("get", "Pod", name))?;
        let params = exactly(uid, live.meta().resource_version.clone());
        self.metrics.written();
        api.delete(name, &params)
            .await
            .map_err(failed("delete", "Pod", name))?;
        Ok(())
    }
}
