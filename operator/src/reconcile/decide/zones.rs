//! Finds the zones of the members' pods, for the condition `MembersSpread`.
//!
//! Kubernetes 1.35 and later copy the zone into a label of the pod. Before that, only the Node has
//! it, and the operator may lack the permission to read Nodes. Then the zone stays unknown.

use std::collections::BTreeMap;

use kube::ResourceExt as _;

use crate::members::view::View;
use crate::model::cluster::Cluster;
use crate::model::names::ZONE;
use crate::observe::Observed;
use crate::reconcile::Reconciler;

/// The zones by the unique ids of pods. A pod never moves, so its Node is read once.
pub(in crate::reconcile) type Zones = BTreeMap<String, Option<String>>;

impl Reconciler {
    /// *Reads.* Adds the zones of the scheduled pods to the view.
    pub(in crate::reconcile) async fn find_zones(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        view: &mut View,
    ) {
        let mut before = self.memory.of(cluster, |it| std::mem::take(&mut it.zones));
        let mut zones = Zones::new();
        for pod in &mut view.pods {
            let Some(node) = &pod.machine else { continue };
            let found = observed.pods.iter().find(|it| it.name_any() == pod.name);
            let labelled = found.and_then(|it| it.labels().get(ZONE));

            pod.zone = match (labelled, before.remove(&pod.uid)) {
                (Some(zone), _) => Some(zone.clone()),
                (None, Some(known)) => known,
                (None, None) if !cluster.settings.reads_nodes => None,
                (None, None) => match self.access.zone_of(node).await {
                    Ok(zone) => zone,
                    Err(error) => {
                        tracing::debug!(%error, "the zone of a member is unknown");
                        continue;
                    }
                },
            };
            zones.insert(pod.uid.clone(), pod.zone.clone());
        }
        self.memory.of(cluster, |it| it.zones = zones);
    }
}
