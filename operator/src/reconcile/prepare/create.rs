//! The step *create*: creates the objects that are written only once.

use jiff::Timestamp;

use crate::api::{ApiError, Object};
use crate::backup::restoring::RESTORED;
use crate::build::metadata::decorate;
use crate::build::parts::{config_map, string_map};
use crate::keyring;
use crate::keyring::restored::{self, Awaited, Stage};
use crate::model::Record;
use crate::model::cluster::Cluster;
use crate::model::names::{APPLICATION, BRIDGE, CLUSTER_ID};
use crate::observe::Observed;
use crate::plan::origin::HOME;
use crate::reconcile::{Done, ReconcileError, Reconciler, Result};

impl Reconciler {
    /// *Writes.* Creates what is missing of the cluster's record, its CAs and the bridges' secrets.
    /// Returns whether something was created; the reconciliation then ends, so that the next
    /// one reads the new objects. The cluster can do without the secret of a bridge
    /// or an application, so a refusal of that is only noted.
    pub(in crate::reconcile) async fn create_missing(
        &self,
        cluster: &Cluster,
        observed: &Observed,
        now: Timestamp,
        done: &mut Done,
    ) -> Result<bool> {
        if cluster.spec.paused {
            return Ok(false);
        }

        let mut missing = keyring::missing(cluster, &observed.secrets, now)?;
        if observed.record(cluster).is_none() {
            // A resource that was restored without its data knows the cluster that it had, which
            // must not start empty in silence.
            let former = cluster.annotations.get(CLUSTER_ID);
            let record = match former.filter(|id| is_id(id)) {
                Some(id) if !self.has_copied_id(cluster, id).await? => {
                    record(cluster, id, true, false)
                }
                _ => record(cluster, &keyring::cluster_id()?, false, false),
            };
            missing.insert(0, record);
        }

        let begins = self.await_restore(cluster, observed).await?;
        if begins || restored::is_awaited(cluster, &observed.secrets) {
            missing.retain(|it| !restored::is_restorable(cluster, it));
        }

        let mut created = begins;
        for object in missing {
            let is_optional = object.label(BRIDGE).is_some() || object.label(APPLICATION).is_some();
            let result = self.create_once(cluster, object).await;
            created |= result.is_ok();

            if is_optional {
                done.note(result)?;
            } else {
                result?;
            }
        }
        Ok(created)
    }

    /// *Writes.* Creates an object that was not among those of the cluster.
    pub(in crate::reconcile) async fn create_once(
        &self,
        cluster: &Cluster,
        mut object: Object,
    ) -> Result<()> {
        decorate(cluster, [&mut object]);
        let result = match self.access.create(&object).await {
            // The object belongs to somebody else, so the next reconciliation would fail in the
            // same way.
            Err(error) if error.reason() == "Conflict" => Err(ApiError::Taken {
                kind: object.kind().to_owned(),
                name: object.name().to_owned(),
            }),
            other => other,
        };
        result.map_err(ReconcileError::Api)
    }

    /// *Writes.* Notes that the missing Secrets were lost, and are to be [`restored`]. This
    /// precedes all other objects, whose existence hides the loss. Returns whether it has
    /// written.
    async fn await_restore(&self, cluster: &Cluster, observed: &Observed) -> Result<bool> {
        let secrets = &observed.secrets;
        let record = observed.record(cluster);
        let is_lost = record.is_none() || secrets.own.is_empty();
        if cluster.spec.restore_from.is_none() || !is_lost || restored::is_awaited(cluster, secrets)
        {
            return Ok(false);
        }

        let stage = Stage::Awaited(Awaited {
            survivors: secrets.own.keys().cloned().collect(),
            former_id: match record {
                Some(Record::Started(id)) => Some(id),
                _ => None,
            },
        });

        let names = &cluster.names;
        match observed.object("Secret", &names.restored_secrets()) {
            Some(earlier) => {
                let what = ("Secret", names.namespace.as_str(), earlier.name());
                self.access
                    .patch(what, earlier.uid(), stage.patch())
                    .await?;
            }
            None => self.create_once(cluster, stage.secret(cluster)).await?,
        }
        Ok(true)
    }
}

fn is_id(text: &str) -> bool {
    text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// The ConfigMap that records the cluster's id and domain, whether the cluster was started, and
/// whether it began with a backup.
pub(in crate::reconcile) fn record(
    cluster: &Cluster,
    id: &str,
    started: bool,
    restored: bool,
) -> Object {
    let mut data = string_map(&[
        (Record::ID_KEY, id),
        (Record::STARTED_KEY, &started.to_string()),
        (Record::DOMAIN_KEY, &cluster.spec.domain),
        (HOME, &cluster.names.resource()),
    ]);
    if restored {
        data.insert(RESTORED.to_owned(), "true".to_owned());
    }

    let mut record = config_map(cluster.retained_meta(&cluster.names.record()), data);
    decorate(cluster, [&mut record]);
    record
}
