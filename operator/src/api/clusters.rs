//! Reads `XmppCluster`s from the API server instead of from the watch.

use kube::Api;
use kube::api::{ApiResource, DynamicObject, ListParams};

use super::error::failed;
use super::{Access, ApiError, Object};
use crate::crd::{Tolerant, XmppCluster};

impl Access {
    /// The cluster as it is stored now, unless it was deleted.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn cluster(
        &self,
        namespace: &str,
        name: &str,
    ) -> Result<Option<XmppCluster>, ApiError> {
        // The operator may list clusters, but not get one.
        self.right("xmppcluster.dev", "xmppclusters", "list");
        let api: Api<Tolerant<XmppCluster>> = Api::namespaced(self.client.clone(), namespace);
        let named = ListParams::default().fields(&format!("metadata.name={name}"));

        let found = api.list(&named).await;
        let found = found.map_err(failed("list", "XmppCluster", name))?;
        Ok(found.into_iter().next().map(|it| it.0))
    }

    /// The clusters of a namespace, or of all. They are plain data, so the list includes those that
    /// this release cannot read.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn clusters(&self, namespace: Option<&str>) -> Result<Vec<Object>, ApiError> {
        self.right("xmppcluster.dev", "xmppclusters", "list");
        let resource = ApiResource::erase::<XmppCluster>(&());
        let api: Api<DynamicObject> = match namespace {
            Some(namespace) => Api::namespaced_with(self.client.clone(), namespace, &resource),
            None => Api::all_with(self.client.clone(), &resource),
        };

        let kind = "XmppCluster";
        let items = match api.list(&ListParams::default()).await {
            // The operator's Role is deleted with its namespace.
            Err(kube::Error::Api(status)) if status.code == 403 && namespace.is_some() => {
                Vec::new()
            }
            found => found.map_err(failed("list", kind, ""))?.items,
        };
        Ok(items
            .into_iter()
            .map(|it| Object::received(kind, it))
            .collect())
    }
}
