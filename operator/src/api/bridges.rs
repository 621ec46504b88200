//! Requests about `XmppBridge`s, and the cache of those that the operator watches.

use std::sync::Arc;

use k8s_openapi::api::core::v1::Namespace;
use kube::api::{ListParams, Patch, PatchParams};
use kube::runtime::reflector::Store;
use kube::{Api, Resource as _};
use serde_json::json;

use super::error::failed;
use super::{Access, ApiError};
use crate::crd::{XmppBridge, XmppBridgeStatus};
use crate::model::names::MANAGER;

/// The watched `XmppBridge`s, by namespace; `*` stands for all. The cache may be behind, so it
/// never decides who has access.
#[derive(Clone, Default)]
pub struct BridgeCache(pub Vec<(String, Store<XmppBridge>)>);

impl BridgeCache {
    /// Whether the operator was told to serve the `XmppBridge`s of a namespace.
    #[must_use]
    pub fn watches(&self, namespace: &str) -> bool {
        self.0.iter().any(|(it, _)| it == "*" || it == namespace)
    }

    /// All resources.
    #[must_use]
    pub fn all(&self) -> Vec<Arc<XmppBridge>> {
        self.0.iter().flat_map(|(_, store)| store.state()).collect()
    }
}

impl Access {
    /// Reads the `XmppBridge`s of a namespace from the API server's quorum.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn bridges(&self, namespace: &str) -> Result<Vec<XmppBridge>, ApiError> {
        self.right("xmppcluster.dev", "xmppbridges", "list");
        let api: Api<XmppBridge> = Api::namespaced(self.client.clone(), namespace);
        let found = api.list(&ListParams::default()).await;
        Ok(found
            .map_err(failed("list", "XmppBridges in", namespace))?
            .items)
    }

    /// Whether a namespace is known to be deleted or terminating.
    pub async fn is_namespace_gone(&self, name: &str) -> bool {
        self.right("", "namespaces", "get");
        let api: Api<Namespace> = Api::all(self.client.clone());
        let found = api.get_opt(name).await;
        found.is_ok_and(|it| it.is_none_or(|it| it.metadata.deletion_timestamp.is_some()))
    }

    /// Writes the status of an `XmppBridge`.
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
        let api: Api<XmppBridge> = Api::namespaced(self.client.clone(), namespace);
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
        Ok(())
    }
}
