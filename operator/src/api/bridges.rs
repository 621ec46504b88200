//! Requests about `XmppBridge`s, and the cache of those that the operator watches.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{ListParams, Patch, PatchParams};
use kube::runtime::reflector::Store;
use kube::{Api, Resource as _};
use serde_json::json;

use super::error::failed;
use super::events::of_bridge;
use super::{Access, ApiError};
use crate::crd::{PeerSelector, Tolerant, XmppBridge, XmppBridgeStatus};
use crate::model::names::MANAGER;

/// The watched `XmppBridge`s, by namespace; `*` stands for all. The cache may be behind, so it
/// never decides who has access.
#[derive(Clone, Default)]
pub struct BridgeCache(pub Vec<(String, Store<XmppBridge>)>);

impl BridgeCache {
    /// Whether the operator was told to serve the `XmppBridge`s of a namespace.
    pub fn watches(&self, namespace: &str) -> bool {
        self.0.iter().any(|(it, _)| it == "*" || it == namespace)
    }

    /// All resources.
    pub fn all(&self) -> Vec<Arc<XmppBridge>> {
        self.0.iter().flat_map(|(_, store)| store.state()).collect()
    }
}

/// The namespaces that an operator with a selector serves. It watches the `XmppBridge`s of all.
#[derive(Clone, Debug)]
pub struct BridgeScope {
    /// The namespaces that it serves whatever their labels are.
    pub listed: Vec<String>,
    /// Selects the others.
    pub selector: PeerSelector,
}

impl BridgeScope {
    /// Whether the operator serves a namespace with these labels.
    pub fn includes(&self, namespace: &str, labels: &BTreeMap<String, String>) -> bool {
        self.listed.iter().any(|it| it == "*" || it == namespace) || self.selector.matches(labels)
    }
}

impl Access {
    /// Reads the `XmppBridge`s of a namespace from the API server's quorum.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn bridges(&self, namespace: &str) -> Result<Vec<XmppBridge>, ApiError> {
        self.right("xmppcluster.dev", "xmppbridges", "list");
        let api: Api<Tolerant<XmppBridge>> = Api::namespaced(self.client.clone(), namespace);
        let found = api.list(&ListParams::default()).await;
        let found = found.map_err(failed("list", "XmppBridges in", namespace))?;
        Ok(found.into_iter().map(|it| it.0).collect())
    }

    /// The labels of a namespace; `None` if it is deleted or terminating.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn namespace_labels(
        &self,
        name: &str,
    ) -> Result<Option<BTreeMap<String, String>>, ApiError> {
        self.right("", "namespaces", "get");
        let api: Api<Namespace> = Api::all(self.client.clone());
        let found = api.get_opt(name).await;
        let found = found.map_err(failed("get", "Namespace", name))?;

        let active = found.filter(|it| it.metadata.deletion_timestamp.is_none());
        Ok(active.map(|it| it.metadata.labels.unwrap_or_default()))
    }

    /// Writes the status of an `XmppBridge`, and an event for each change that matters.
    ///
    /// # Errors
    /// [`ApiError`]; if the resource has changed since it was read, it is a race.
    pub async fn write_bridge_status(
        &self,
        bridge: &XmppBridge,
        status: &XmppBridgeStatus,
    ) -> Result<(), ApiError> {
        self.right("xmppcluster.dev", "xmppbridges/status", "patch");
        let (namespace, name) = bridge.key();
        let api: Api<Tolerant<XmppBridge>> = Api::namespaced(self.client.clone(), namespace);
        let patch = json!({
            "apiVersion": XmppBridge::api_version(&()),
            "kind": XmppBridge::kind(&()),
            "metadata": { "resourceVersion": bridge.metadata.resource_version },
            "status": status,
        });

        let params = PatchParams::apply(&format!("{MANAGER}-status")).force();
        self.metrics.written();
        let patched = api.patch_status(name, &params, &Patch::Apply(&patch)).await;
        patched.map_err(failed("patch", "XmppBridge", name))?;

        for event in of_bridge(bridge.status.as_ref(), status) {
            self.publish(bridge, event).await;
        }
        Ok(())
    }
}
