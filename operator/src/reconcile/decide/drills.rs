//! The step *decide*: records whether a restore is a drill, before any member gets the backup.
//!
//! Until then a new cluster has no pods, Services, routes or CronJobs. A cluster that already has
//! them keeps its role meanwhile. Only another restore into empty members is decided anew.

use serde_json::json;

use crate::api::{hash, to_json};
use crate::backup::drill::{self, DECIDED, LINEAGE, Neighbor, OWN_IDS, Original, RAN_AS_DRILL};
use crate::backup::restoring::{self, INSPECTING};
use crate::backup::{BackupJobs, objects};
use crate::build::parts::{StringMap, string_map};
use crate::build::{Destinations, jobs_policy};
use crate::crd::RestoreSpec;
use crate::members::view::{Pod, View};
use crate::model::cluster::Cluster;
use crate::model::names::Names;
use crate::model::{Record, Restoring, Waiting};
use crate::observe::Observed;
use crate::plan::origin::{DRILL_OF, ORIGINAL, TAKEN_OVER};
use crate::reconcile::{ReconcileContext, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Records the decision, or notes in `view` what it waits for. Returns whether the
    /// reconciliation has to begin again.
    pub(in crate::reconcile) async fn decide_drill(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        jobs: &BackupJobs,
        view: &mut View,
    ) -> Result<bool> {
        let Some((restore, id)) = undecided(cluster, observed, &view.record) else {
            return Ok(false);
        };
        if view.restoring == Some(Restoring::Due) {
            let why = "waiting for the previous restore to end";
            view.restoring = Some(Restoring::Running(why.to_owned()));
        }

        // An earlier restore may have succeeded, and the role of a cluster with data never changes.
        let is_empty = has_no_members(cluster, observed) || view.pod(0).is_some_and(Pod::is_empty);
        let is_idle = cluster.spec.paused || cluster.spec.hibernated;
        if is_idle || !is_empty || restoring::is_under_way(cluster, jobs) {
            return Ok(false);
        }

        let namespace = &cluster.names.namespace;
        let neighbors = self.neighbors(cluster).await?;
        let own = observed.recorded(cluster, LINEAGE);
        let find =
            |maker: Option<&str>| drill::original(namespace, restore, own, &neighbors, maker);

        let mut original = find(restore.name.as_deref().and_then(drill::maker));
        if original == Original::Unknown {
            // No other object is applied before the decision, and the Job may need this one.
            let outgoing = Destinations::of_jobs(cluster, &observed.secrets);
            if let Some(policy) = jobs_policy(cluster, &outgoing) {
                let found = observed.object(policy.kind(), policy.name());
                self.access.apply(&policy, found).await?;
            }

            match self.inspect(cluster, observed, jobs, restore, id).await? {
                Ok(maker) => original = find(Some(&maker)),
                Err(waits) => {
                    view.copy_waits = Some(waits);
                    return Ok(false);
                }
            }
        }

        self.record_decision(cluster, observed, restore, id, &original)
            .await?;
        Ok(true)
    }

    /// *Reads.* Whether a new resource is a drill whose annotation with the cluster `id` was merely
    /// copied, as with the output of `kubectl get`.
    pub(in crate::reconcile) async fn has_copied_id(
        &self,
        cluster: &Cluster,
        id: &str,
    ) -> Result<bool> {
        let Some(restore) = &cluster.spec.restore_from else {
            return Ok(false);
        };
        Ok(restore.isolated == Some(true)
            || self
                .neighbors(cluster)
                .await?
                .iter()
                .any(|it| it.has_id(id)))
    }

    pub(in crate::reconcile) async fn neighbors(&self, cluster: &Cluster) -> Result<Vec<Neighbor>> {
        let mut all = Vec::new();
        for namespace in &self.namespaces {
            all.extend(self.access.clusters(namespace.as_deref()).await?);
        }
        all.retain(|it| drill::is_neighbor(cluster, it));

        let mut neighbors = Vec::new();
        for resource in all {
            let names = Names {
                cluster: resource.name().to_owned(),
                namespace: resource.namespace().to_owned(),
                zone: cluster.names.zone.clone(),
            };
            let name = names.record();
            let record = self
                .access
                .find("ConfigMap", &names.namespace, &name)
                .await?;
            if let Some(record) = record.or_else(|| drill::record_from_status(&resource)) {
                neighbors.push(Neighbor {
                    names,
                    resource,
                    record,
                });
            }
        }
        Ok(neighbors)
    }

    /// Lets a Job read the cluster id in the backup. Returns that id, or what to wait for.
    async fn inspect(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        jobs: &BackupJobs,
        restore: &RestoreSpec,
        id: &str,
    ) -> Result<Result<String, (Waiting, String)>> {
        let job = match objects::inspection(cluster, restore, id) {
            Ok(job) => job,
            Err(error) => return Ok(Err((Waiting::RestoreFailed, format!("{error:#}")))),
        };

        let now = jiff::Timestamp::now();
        let name = job.name();
        Ok(
            match restoring::inspection(restore, name, jobs, &observed.secrets, now) {
                Ok(maker) => Ok(maker),
                Err(Restoring::Failed(why)) => Err((Waiting::RestoreFailed, why)),
                Err(Restoring::Running(why)) => Err((Waiting::Restore, why)),
                Err(Restoring::Due) => {
                    self.access.create(&job).await?;
                    Err((Waiting::Restore, format!("Job {name} {INSPECTING}")))
                }
            },
        )
    }

    async fn record_decision(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        restore: &RestoreSpec,
        id: &str,
        original: &Original,
    ) -> Result<()> {
        let names = &cluster.names;
        let Some(record) = observed.object("ConfigMap", &names.record()) else {
            return Ok(());
        };

        let before = record.text(DRILL_OF);
        let drill_of = match original {
            Original::Runs(original) => Some(original.as_str()),
            _ if restore.isolated == Some(true) => before.or(Some(id)),
            // Once a drill has run, only a take-over ends its isolation.
            _ => before.filter(|_| record.text(RAN_AS_DRILL).is_some()),
        };

        let is_isolated_copy = cluster.is_isolated() && cluster.drill_of().is_none();
        let mut data = json!({});
        if drill_of != before && !is_isolated_copy {
            data = json!({ DRILL_OF: drill_of, ORIGINAL: drill_of, TAKEN_OVER: null });
        }
        data[DECIDED] = subject(restore, id).into();

        let what = ("ConfigMap", names.namespace.as_str(), record.name());
        let patch = json!({ "data": data });
        Ok(self.access.patch(what, record.uid(), patch).await?)
    }
}

impl ReconcileContext<'_> {
    /// Whether the cluster may still turn out to be a drill.
    pub(in crate::reconcile) fn may_be_drill(&self) -> bool {
        undecided(self.cluster, &self.observed, &self.view.record).is_some()
    }

    /// Whether none of the cluster's objects may be built yet.
    pub(in crate::reconcile) fn awaits_decision(&self) -> bool {
        self.may_be_drill() && has_no_members(self.cluster, &self.observed)
    }

    /// What the record of a started cluster keeps for later decisions.
    pub(in crate::reconcile) fn lineage(&self) -> StringMap {
        let mut conditions = self.resource.status.iter().flat_map(|it| &it.conditions);
        let restored = conditions.find(|it| it.type_ == "Restored" && it.status == "True");
        let source = restored.and_then(|it| drill::maker(&it.message));

        let recorded = |key| self.observed.recorded(self.cluster, key);
        let known = |key| recorded(key).unwrap_or_default();
        let id = self.view.record.id();
        let lineage = drill::extended(known(LINEAGE), source.into_iter().chain(id));
        let own = drill::extended(known(OWN_IDS), id.into_iter());

        let mut data = string_map(&[(LINEAGE, &lineage), (OWN_IDS, &own)]);
        if recorded(DRILL_OF).is_some() {
            data.insert(RAN_AS_DRILL.to_owned(), "true".to_owned());
        }
        data
    }
}

/// The restore that needs a decision, and the id that it gives the cluster.
fn undecided<'a>(
    cluster: &'a Cluster,
    observed: &'a Observed,
    record: &Record,
) -> Option<(&'a RestoreSpec, &'a str)> {
    let restore = cluster.spec.restore_from.as_ref()?;
    let id = observed.recorded(cluster, Record::ID_KEY)?;
    let is_decided = observed.recorded(cluster, DECIDED) == Some(subject(restore, id).as_str());
    (matches!(record, Record::New(_)) && !is_decided).then_some((restore, id))
}

fn subject(restore: &RestoreSpec, id: &str) -> String {
    hash(&to_json(&(restore, id)))
}

fn has_no_members(cluster: &Cluster, observed: &Observed) -> bool {
    observed.stateful_set(cluster).is_none() && observed.claims.is_empty()
}
