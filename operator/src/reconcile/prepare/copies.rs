//! The step *separate*: makes a restored copy a cluster of its own.
//!
//! A copy gets its own internal CA, so that its certificates are worthless at the original.
//! [`crate::plan::copies`] then replaces its pods.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use crate::build::parts::config_map;
use crate::crd::XmppCluster;
use crate::model::Verdict;
use crate::model::cluster::Cluster;
use crate::model::names::MAX_MEMBERS;
use crate::observe::Observed;
use crate::plan::origin::{DRILL_OF, HOME, ORIGINAL, TAKEN_OVER, former_home};
use crate::reconcile::{ReconcileContext, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Records the cluster's home and origin, and discards an inherited internal CA.
    /// Returns whether the reconciliation has to begin again.
    pub(in crate::reconcile) async fn separate(
        &self,
        resource: &XmppCluster,
        cluster: &Cluster,
        observed: &Observed,
    ) -> Result<bool> {
        let names = &cluster.names;
        let Some(origin) = &cluster.origin else {
            return Ok(false);
        };
        if cluster.spec.paused || observed.record(cluster).is_none() {
            return Ok(false);
        }

        let original = || origin.original.clone();
        let is_copy = !origin.is_drill || !origin.has_taken_over;
        let data = BTreeMap::from([
            (HOME, Some(names.resource())),
            (ORIGINAL, is_copy.then(original)),
            (DRILL_OF, origin.is_drill.then(original)),
            (TAKEN_OVER, Some(origin.has_taken_over.to_string())),
        ]);
        if data
            .iter()
            .all(|(key, value)| observed.recorded(cluster, key) == value.as_deref())
        {
            return Ok(false);
        }

        // This comes first, because the new record no longer tells that the CA is inherited.
        // Members' certificates go too, or the copy would trust both CAs for a while.
        for name in [names.node_certificates(), names.internal_ca()] {
            if former_home(resource, cluster, observed).is_some()
                && let Some(secret) = observed.object("Secret", &name)
            {
                self.access
                    .delete("Secret", &names.namespace, &name, secret.uid())
                    .await?;
            }
        }

        // Restored Services may hold the original's ports and addresses.
        let external = (0..MAX_MEMBERS).map(|it| names.outside(it));
        let external: Vec<String> = external.chain([names.client_service()]).collect();
        for name in &external {
            if cluster.is_isolated()
                && let Some(service) = observed.object("Service", name)
            {
                self.access
                    .delete("Service", &names.namespace, name, service.uid())
                    .await?;
            }
        }

        match observed.object("ConfigMap", &names.record()) {
            Some(map) => {
                let what = ("ConfigMap", names.namespace.as_str(), map.name());
                let patch = json!({ "data": data });
                self.access.patch(what, map.uid(), patch).await?;
            }
            None => {
                let data = data.into_iter();
                let data = data.filter_map(|(key, value)| Some((key.to_owned(), value?)));
                let map = config_map(cluster.retained_meta(&names.record()), data.collect());
                self.create_once(cluster, map).await?;
            }
        }
        Ok(true)
    }

    /// *Writes.* Removes the annotations for ExternalDNS from the Services of an isolated copy. The
    /// step *apply* cannot, since they belong to the field manager of the restore.
    pub(in crate::reconcile) async fn withdraw_host_names(
        &self,
        ctx: &ReconcileContext<'_>,
    ) -> Result<()> {
        let objects = ctx.observed.objects.values();
        for service in objects.filter(|it| it.kind() == "Service") {
            let found = service.meta().annotations.as_ref();
            let keys = found.into_iter().flat_map(BTreeMap::keys);
            let keys = keys.filter(|key| ctx.cluster.withholds_annotation(key));
            let removed: Map<_, _> = keys.map(|key| (key.clone(), Value::Null)).collect();

            if !removed.is_empty() {
                let what = ("Service", &*ctx.cluster.names.namespace, service.name());
                let patch = json!({ "metadata": { "annotations": removed } });
                self.access.patch(what, service.uid(), patch).await?;
            }
        }
        Ok(())
    }
}

/// *Pure.* The condition `Isolated` of a copy, and `BackupsReady` if that stops its backups.
pub(in crate::reconcile) fn conditions(ctx: &ReconcileContext<'_>) -> Vec<Verdict> {
    let Some(origin) = &ctx.cluster.origin else {
        return Vec::new();
    };
    let names = &ctx.cluster.names;

    let mut conditions = vec![origin.verdict(names)];
    if ctx.resource.spec.backup.is_some() && ctx.cluster.spec.backup.is_none() {
        conditions.push(Verdict {
            kind: "BackupsReady",
            holds: Some(false),
            reason: "Isolated".to_owned(),
            message: format!(
                "this copy makes no backups, because spec.backup may name the location of its \
                 original's backups. For a drill, remove spec.backup. {}",
                origin.advice(names)
            ),
        });
    }
    conditions
}
