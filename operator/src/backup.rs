//! Backups of a cluster, and its way back when volumes are lost. Pure, but for [`observe`] and [`recovery::ask`].
//!
//! | Module | Contains |
//! |---|---|
//! | [`objects`] | *pure*: the CronJob that makes backups, the Job that restores one, and the claim for them |
//! | `history` | *pure*: what became of these Jobs, as conditions and status |
//! | [`restoring`] | *pure*: how a new cluster begins with a backup |
//! | [`recovery`] | how a cluster goes on that has lost a majority for good |
//!
//! The Jobs run `xmpp backup` and `xmpp restore` of the members' image. They ask the members with a certificate of the role `backup`,
//! which otherwise may only read. **No backup replaces a state**: a Job restores only if no member was ever initialised, and a node with
//! data refuses it in any case.

mod history;
pub mod objects;
pub mod recovery;
pub mod restoring;

use k8s_openapi::api::core::v1::Pod;

use crate::api::{Access, ApiError, Object};
use crate::crd::Named;
use crate::keyring::Secrets;
use crate::model::cluster::Cluster;

pub use self::history::{conclude, unstarted};

/// The objects that make and restore backups.
#[derive(Clone, Debug, Default)]
pub struct BackupJobs {
    /// The CronJob that makes backups.
    pub schedule: Option<Object>,
    /// All Jobs for backups, also those that somebody made by hand from the CronJob.
    pub jobs: Vec<Object>,
    /// Their pods.
    pub pods: Vec<Pod>,
    /// The claim that the operator created for backups.
    pub claim: Option<Object>,
}

/// *Reads.* Reads the objects that make and restore backups. For a cluster without backups that is one request, which may fail: the
/// operator may lack a right that it has only needed since there are backups.
///
/// # Errors
/// [`ApiError`].
pub async fn observe(access: &Access, cluster: &Cluster) -> Result<BackupJobs, ApiError> {
    let namespace = cluster.names.namespace.as_str();
    let labels = cluster.names.backup_selector_text();
    let schedules = access.list("CronJob", namespace, &labels).await;
    if !cluster.spec.uses_backups() {
        return Ok(BackupJobs {
            schedule: schedules.unwrap_or_default().pop(),
            ..BackupJobs::default()
        });
    }
    let (jobs, pods) = tokio::try_join!(
        access.list("Job", namespace, &labels),
        access.pods(namespace, &labels),
    )?;
    let claim = match objects::claim(cluster) {
        Some(_) => {
            let name = cluster.names.backups_claim();
            access
                .find("PersistentVolumeClaim", namespace, &name)
                .await?
        }
        None => None,
    };
    Ok(BackupJobs {
        schedule: schedules?.pop(),
        jobs,
        pods,
        claim,
    })
}

/// A fault of what the spec names: a reason in one word, and a message with field, object and remedy.
fn missing<'a>(
    named: impl Iterator<Item = Named<'a>>,
    secrets: &Secrets,
) -> Option<(&'static str, String)> {
    for Named {
        field,
        kind,
        name,
        key,
    } in named
    {
        let given = match kind {
            "Secret" => &secrets.given,
            _ => &secrets.maps,
        };
        let reason = match kind {
            "Secret" => "SecretMissing",
            _ => "ConfigMapMissing",
        };
        let what = match given.get(name).and_then(Option::as_ref) {
            None => "does not exist: create it".to_owned(),
            Some(data) if data.get(key).is_none_or(Vec::is_empty) => {
                format!("has no key {key}: add it")
            }
            Some(_) => continue,
        };
        return Some((reason, format!("spec.{field}: {kind} {name} {what}")));
    }
    None
}

#[cfg(test)]
mod tests;
