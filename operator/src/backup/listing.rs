//! The Jobs that list backups, and what the names of backups say. Pure.
//!
//! Only a pod can read a volume, or use the identity that a bucket requires.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use k8s_openapi::api::batch::v1::{Job, JobSpec};
use k8s_openapi::api::core::v1::Pod;
use serde::Serialize;

use super::history::{diagnose_pod, exit, failure_message, newest};
use super::objects::metadata;
use super::pod::PodBuilder;
use crate::api::Object;
use crate::crd::S3Spec;
use crate::model::cluster::Cluster;

const COMPONENT: &str = "list";
/// How long a Job may take. Kubernetes removes it even if the plugin is interrupted.
pub const TIMEOUT_SECONDS: u16 = 120;

/// A volume or bucket with backups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location<'a> {
    /// The name of a claim, and whether other Jobs mount it read-only.
    Claim(String, bool),
    /// A bucket.
    Bucket(&'a S3Spec),
}

/// One backup.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Backup {
    /// The backup's name, as in `spec.restoreFrom.name`.
    pub name: String,
    /// [`Location::name`].
    pub location: String,
    /// When the backup was created.
    pub created: Timestamp,
    /// The cluster that has created it.
    pub cluster_id: String,
    /// Whether the backup needs earlier backups.
    pub incremental: bool,
    /// Whether all the earlier backups that it needs exist.
    pub complete: bool,
}

/// *Pure.* The locations of `spec.backup` and `spec.restoreFrom`.
pub fn locations(cluster: &Cluster) -> Vec<Location<'_>> {
    let mut all = Vec::new();
    if let Some(backup) = &cluster.spec.backup {
        let claim = backup.volume.as_ref().map(|it| it.claim_name.clone());
        let claim = claim.map(|it| it.unwrap_or_else(|| cluster.names.backups_claim()));
        all.extend(claim.map(|it| Location::Claim(it, false)));
        all.extend(backup.s3.as_ref().map(Location::Bucket));
    }
    if let Some(restore) = &cluster.spec.restore_from {
        let claim = restore.volume.as_ref().map(|it| it.claim_name.clone());
        all.extend(claim.map(|it| Location::Claim(it, true)));
        all.extend(restore.s3.as_ref().map(Location::Bucket));
    }

    all.dedup_by_key(|it| it.name());
    all
}

impl Location<'_> {
    /// The name of the location, such as `pvc/xmpp-backups` or `s3://backups/xmpp`.
    pub fn name(&self) -> String {
        match self {
            Self::Claim(claim, _) => format!("pvc/{claim}"),
            Self::Bucket(s3) => {
                let mut name = format!("s3://{}", s3.bucket);
                name.extend(s3.prefix.iter().map(|it| format!("/{it}")));
                name.extend(s3.endpoint.iter().map(|it| format!(" at {it}")));
                name
            }
        }
    }

    /// *Pure.* The Job that prints the names of the backups. It gets no key.
    ///
    /// # Errors
    /// `spec.jobTemplate` is refused.
    pub fn job(&self, cluster: &Cluster, now: Timestamp) -> anyhow::Result<Object> {
        let mut pod = PodBuilder::new(cluster);
        pod.args(["backup", "list"]);
        match self {
            Self::Claim(name, read_only) => {
                pod.location(None, Some((name.clone(), *read_only)), None)
            }
            Self::Bucket(s3) => pod.location(Some(s3), None, None),
        }

        let name = format!("{}-list-{:x}", cluster.names.cluster, now.as_millisecond());
        let mut job = Object::new(&Job {
            metadata: metadata(cluster, &name, COMPONENT)?,
            spec: Some(JobSpec {
                backoff_limit: Some(0),
                active_deadline_seconds: Some(i64::from(TIMEOUT_SECONDS) + 30),
                ttl_seconds_after_finished: Some(60),
                ..JobSpec::default()
            }),
            status: None,
        });
        job.set_raw_pod_template(pod.template(COMPONENT)?);
        Ok(job)
    }

    /// *Pure.* The backups in the output of the Job, newest first.
    pub fn backups(&self, output: &str) -> Vec<Backup> {
        let mut named: Vec<_> = output.lines().filter_map(|it| self.backup(it)).collect();
        named.sort_by_key(|it| it.0.created);

        let mut all: Vec<Backup> = Vec::new();
        for (mut backup, parent) in named {
            backup.complete |= all.iter().any(|it| {
                Some(it.created) == parent && it.cluster_id == backup.cluster_id && it.complete
            });
            all.push(backup);
        }
        all.reverse();
        all
    }

    /// Reads `xmpp-<time>-<cluster id>[.after-<time of the parent>].backup`.
    fn backup(&self, name: &str) -> Option<(Backup, Option<Timestamp>)> {
        let time = |text: &str| {
            let time = DateTime::strptime("%Y%m%dT%H%M%SZ", text).ok()?;
            Offset::UTC.to_timestamp(time).ok()
        };
        let stem = name.strip_prefix("xmpp-")?.strip_suffix(".backup")?;
        let (created, rest) = stem.split_once('-')?;
        let (id, parent) = match rest.rsplit_once(".after-") {
            Some((id, parent)) => (id, Some(time(parent)?)),
            None => (rest, None),
        };

        let backup = Backup {
            name: name.to_owned(),
            location: self.name(),
            created: time(created)?,
            cluster_id: id.to_owned(),
            incremental: parent.is_some(),
            complete: parent.is_none(),
        };
        Some((backup, parent))
    }
}

/// *Pure.* Once the command of the Job has ended: the pod with its output, or its error.
pub fn outcome(job: &Object, pods: &[Pod], now: Timestamp) -> Option<Result<String, String>> {
    let pod = newest(job, pods)?;
    Some(match exit(pod)?.exit_code {
        0 => Ok(pod.metadata.name.clone()?),
        _ => Err(failure_message(job, pods, now)),
    })
}

/// *Pure.* Why the pod of the Job does not run, if its status says so.
pub fn delay(job: &Object, pods: &[Pod], now: Timestamp) -> Option<String> {
    diagnose_pod(job, pods, now)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::build::tests::cluster;

    #[test]
    fn a_backup_is_complete_only_with_its_whole_chain() {
        let expected = [
            (
                "xmpp-20261226T030000Z-b.after-20261222T030000Z.backup",
                false,
            ),
            (
                "xmpp-20261225T030000Z-a.after-20261224T030000Z.backup",
                false,
            ),
            (
                "xmpp-20261224T030000Z-a.after-20261223T030000Z.backup",
                false,
            ),
            (
                "xmpp-20261222T030000Z-a.after-20261221T030000Z.backup",
                true,
            ),
            ("xmpp-20261221T030000Z-a.backup", true),
        ];
        let output = expected.map(|it| it.0).join("\n") + "\nWarning: no name\n";
        let found = Location::Claim("old".to_owned(), true).backups(&output);

        let judged: Vec<_> = found.iter().map(|it| (&*it.name, it.complete)).collect();
        assert_eq!(judged, expected);
        assert_eq!(json!(found[4])["created"], "2026-12-21T03:00:00Z");
    }

    #[test]
    fn each_location_is_listed_once_and_without_the_key() {
        let mut cluster = cluster("small");
        let key = json!({ "name": "the-passphrase" });
        let backup =
            json!({ "schedule": "@daily", "volume": { "size": "1Gi" }, "passphraseRef": key });
        cluster.spec.backup = serde_json::from_value(backup).ok();

        for (source, count, argument) in [
            (
                json!({ "volume": { "claimName": "xmpp-backups" } }),
                1,
                "/backups",
            ),
            (
                json!({ "s3": { "bucket": "b", "prefix": "p" } }),
                2,
                "s3://b/p",
            ),
        ] {
            cluster.spec.restore_from = serde_json::from_value(source).ok();
            let all = locations(&cluster);
            assert_eq!(all.len(), count);

            let job = all[count - 1]
                .job(&cluster, Timestamp::UNIX_EPOCH)
                .expect("a Job");
            let pod = &job.raw_pod_template()["spec"];
            assert_eq!(
                pod["containers"][0]["args"],
                json!(["backup", "list", argument])
            );
            assert!(!pod.to_string().contains("the-passphrase"));
        }
    }
}
