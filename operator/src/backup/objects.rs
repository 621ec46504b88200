//! Builds the CronJobs that make and verify backups, the Jobs that inspect and restore one, and the
//! claim of a volume for them. Pure.
//!
//! A Job has no deadline, since its time grows with the data. The command ends by itself when it
//! makes no progress, and [`super::stuck`] ends a Job that hangs for another reason.
//!
//! A Job has the members' image, which may be too old for an option. So some are passed in
//! variables.

use anyhow::bail;
use k8s_openapi::api::batch::v1::{CronJob, CronJobSpec, Job, JobSpec, JobTemplateSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::ObjectMeta;
use serde_json::from_value;
use xmpp_backup::age::Recipient;

use super::pod::PodBuilder;
use super::template::add_metadata;
use crate::api::{Object, hash};
use crate::build::parts::{self, string_map};
use crate::crd::{BackupSpec, Named, PostgresqlSpec, RestoreSpec};
use crate::model::cluster::Cluster;
use crate::model::names::NOT_PRUNED;

/// Annotation of a scheduled Job: the hash of its pod template.
pub(super) const REVISION: &str = "xmppcluster.dev/job-revision";

/// Component in the labels of Jobs that verify backups.
pub const VERIFY: &str = "verify";
/// Component in the labels of Jobs that make backups.
pub const BACKUP: &str = "backup";
/// Component in the labels of Jobs that restore a backup.
pub const RESTORE: &str = "restore";
/// Component in the labels of Jobs that read which cluster made a backup. Their pods have
/// [`RESTORE`], because policies must give them the same access.
pub const INSPECT: &str = "inspect";

/// Further attempts after a failed one. Kubernetes waits 10 s before the first of them, and then
/// twice as long each time.
const MAX_RETRIES: i32 = 3;
/// Time after which a Job that restores is removed. If it failed, the operator then makes another
/// one.
const JOB_LIFETIME_SECONDS: i32 = 300;

const DATABASE_DIR: &str = "/etc/xmpp/database";
const DATABASE_CA_DIR: &str = "/etc/xmpp/database-ca";

/// *Pure.* The CronJob that makes backups.
///
/// # Errors
/// A recipient or `spec.jobTemplate` is refused. The message names the field.
pub fn schedule(cluster: &Cluster, backup: &BackupSpec) -> anyhow::Result<Object> {
    let names = &cluster.names;
    let pod = writing(cluster, backup, &names.service_host())?;
    cron_job(cluster, &names.backup(), BACKUP, &backup.schedule, pod)
}

/// *Pure.* A Job for the cluster with this `id`, as `kubectl create job --from` makes it. A
/// suspended CronJob has none.
pub(crate) fn first_run(cron_job: &Object, id: &str) -> Option<Object> {
    let spec = cron_job
        .cron_job_spec()
        .filter(|it| it.suspend != Some(true))?;
    let template = spec.job_template.clone();
    let owner = OwnerReference {
        api_version: "batch/v1".to_owned(),
        kind: "CronJob".to_owned(),
        name: cron_job.name().to_owned(),
        uid: cron_job.uid().to_owned(),
        controller: Some(true),
        block_owner_deletion: None,
    };

    Some(Object::new(&Job {
        metadata: ObjectMeta {
            name: Some(format!("{}-{id:.8}", cron_job.name())),
            namespace: Some(cron_job.namespace().to_owned()),
            owner_references: Some(vec![owner]),
            ..template.metadata?
        },
        spec: template.spec,
        status: None,
    }))
}

/// The pod that makes a backup of the members at `host`.
pub(super) fn writing<'a>(
    cluster: &'a Cluster,
    backup: &BackupSpec,
    host: &str,
) -> anyhow::Result<PodBuilder<'a>> {
    for (index, recipient) in backup.recipients.iter().enumerate() {
        if let Err(problem) = recipient.parse::<Recipient>() {
            bail!("spec.backup.recipients[{index}] {problem}");
        }
    }

    let mut pod = PodBuilder::connecting_to(cluster, host);
    // The operator knows the schedule, so it judges the age, and the members need not.
    pod.variable("XMPP_BACKUP_MAX_AGE", "off");
    pod.args(["backup"]);
    pod.location(backup.s3.as_ref(), backup_claim(cluster, backup), None);
    if backup.keep != Some(BackupSpec::KEEP_ALL) {
        pod.args(["--keep", &backup.keep.unwrap_or(14).to_string()]);
    }
    if backup.incremental == Some(true) {
        pod.variable("XMPP_BACKUP_INCREMENTAL", "true");
    }
    if let Some(days) = backup.full_every_days {
        pod.variable("XMPP_BACKUP_FULL_EVERY", &days.to_string());
    }
    for recipient in &backup.recipients {
        pod.args(["--recipient", recipient]);
    }
    if let Some(given) = &backup.passphrase_ref {
        pod.encryption_option("--passphrase-file", Named::secret("", given));
    }
    if cluster.spec.tls_secret().is_none() {
        pod.authority();
    }

    Ok(pod)
}

/// *Pure.* The CronJob that verifies the newest backup of the cluster with this `id`.
///
/// # Errors
/// `spec.jobTemplate` is refused.
pub fn verification(
    cluster: &Cluster,
    backup: &BackupSpec,
    schedule: &str,
    id: &str,
) -> anyhow::Result<Object> {
    let mut pod = PodBuilder::new(cluster);
    pod.args(["backup", "verify"]);
    pod.variable("XMPP_BACKUP_VERIFY_NEWEST", "true");
    // A volume that is attached read-only could not be shared with a backup on the same Node.
    pod.location(backup.s3.as_ref(), backup_claim(cluster, backup), None);
    pod.args(["--cluster", id]);

    if let Some(given) = &backup.passphrase_ref {
        pod.encryption_option("--passphrase-file", Named::secret("", given));
    }
    if let Some(identity) = backup.identity() {
        pod.encryption_option("--identity", identity);
    }

    cron_job(cluster, &cluster.names.verify(), VERIFY, schedule, pod)
}

fn cron_job(
    cluster: &Cluster,
    name: &str,
    component: &str,
    schedule: &str,
    pod: PodBuilder<'_>,
) -> anyhow::Result<Object> {
    let labels = cluster.names.backup_labels(component);
    let template = pod.template(component)?;
    let mut of_job = ObjectMeta {
        labels: Some(labels),
        annotations: Some(string_map(&[(REVISION, &hash(&template))])),
        ..Default::default()
    };
    add_metadata(cluster, &mut of_job)?;

    let zone = cluster
        .spec
        .backup
        .as_ref()
        .and_then(|it| it.time_zone.as_deref());
    let spec = CronJobSpec {
        schedule: schedule.to_owned(),
        time_zone: Some(zone.unwrap_or("Etc/UTC").to_owned()),
        concurrency_policy: Some("Forbid".to_owned()),
        successful_jobs_history_limit: Some(1),
        failed_jobs_history_limit: Some(1),
        // A hibernated cluster has no member to ask, and its data does not change.
        suspend: cluster.spec.hibernated.then_some(true),
        job_template: JobTemplateSpec {
            metadata: Some(of_job),
            spec: Some(JobSpec {
                backoff_limit: Some(MAX_RETRIES),
                template: from_value(template)?,
                ..JobSpec::default()
            }),
        },
        ..CronJobSpec::default()
    };

    let cron_job = CronJob {
        metadata: metadata(cluster, name, component)?,
        spec: Some(spec),
        status: None,
    };
    Ok(Object::new(&cron_job))
}

pub(super) fn metadata(
    cluster: &Cluster,
    name: &str,
    component: &str,
) -> anyhow::Result<ObjectMeta> {
    let mut metadata = cluster.owned_meta(name);
    metadata.labels = Some(cluster.names.backup_labels(component));
    add_metadata(cluster, &mut metadata)?;
    Ok(metadata)
}

/// *Pure.* The Job that lets the empty member `pod` begin the cluster of this `id` with the backup
/// that the spec names. Another spec gives it another name.
///
/// # Errors
/// `spec.jobTemplate` is refused.
pub fn restore(cluster: &Cluster, restore: &RestoreSpec, id: &str) -> anyhow::Result<Object> {
    let names = &cluster.names;
    let mut pod = PodBuilder::connecting_to(cluster, &names.host(&names.pod(0)));
    pod.args(["restore"]);
    add_source(&mut pod, restore);
    pod.args(["--id", id]);
    pod.variable("XMPP_RESTORE_BY_OPERATOR", "true");
    add_key(&mut pod, restore);

    if let Some((url, ca)) = cluster.spec.postgresql().map(PostgresqlSpec::named) {
        let file = pod.file("database", url, DATABASE_DIR);
        pod.variable("XMPP_RESTORE_POSTGRESQL_URL_FILE", &file);
        if let Some(ca) = ca {
            let file = pod.file("database-ca", ca, DATABASE_CA_DIR);
            pod.variable("XMPP_RESTORE_POSTGRESQL_CA_FILE", &file);
        }
    }

    single_job(cluster, &names.restore(), RESTORE, pod)
}

/// *Pure.* The Job that reports which cluster made the backup that the cluster of this `id` is
/// about to restore. It only reads, and has no access to members.
///
/// # Errors
/// `spec.jobTemplate` is refused.
pub fn inspection(cluster: &Cluster, restore: &RestoreSpec, id: &str) -> anyhow::Result<Object> {
    let mut pod = PodBuilder::new(cluster);
    pod.args(["backup", "verify"]);
    pod.variable("XMPP_BACKUP_VERIFY_NEWEST", "true");
    pod.variable("XMPP_BACKUP_IDENTIFY", "true");
    // The id gives the Job of a later restore another name.
    pod.variable("XMPP_RESTORE_ID", id);
    add_source(&mut pod, restore);
    add_key(&mut pod, restore);

    single_job(cluster, &cluster.names.inspect(), INSPECT, pod)
}

pub(super) fn add_source(pod: &mut PodBuilder<'_>, restore: &RestoreSpec) {
    let claim = restore.volume.as_ref().map(|volume| &*volume.claim_name);
    let claim = claim.map(|claim| (claim.to_owned(), true));
    pod.location(restore.s3.as_ref(), claim, restore.name.as_deref());
}

pub(super) fn add_key(pod: &mut PodBuilder<'_>, restore: &RestoreSpec) {
    if let Some(given) = &restore.identity_ref {
        pod.encryption_option("--identity", Named::secret("", given));
    }
    if let Some(given) = &restore.passphrase_ref {
        pod.encryption_option("--passphrase-file", Named::secret("", given));
    }
}

fn single_job(
    cluster: &Cluster,
    prefix: &str,
    component: &str,
    pod: PodBuilder<'_>,
) -> anyhow::Result<Object> {
    let template = pod.template(RESTORE)?;
    let name = format!("{prefix}-{}", &hash(&template)[..8]);
    let mut job = Object::new(&Job {
        metadata: metadata(cluster, &name, component)?,
        spec: Some(JobSpec {
            backoff_limit: Some(MAX_RETRIES),
            ttl_seconds_after_finished: Some(JOB_LIFETIME_SECONDS),
            ..Default::default()
        }),
        status: None,
    });
    job.set_raw_pod_template(template);
    Ok(job)
}

/// *Pure.* The claim of a new volume for backups, if the spec asks for one. It has no owner, so it
/// outlives the cluster.
pub fn claim(cluster: &Cluster) -> Option<Object> {
    let volume = cluster.spec.backup.as_ref()?.volume.as_ref()?;
    let size = volume.size.as_deref()?;
    let class = volume.storage_class_name.clone();

    let metadata = ObjectMeta {
        name: Some(cluster.names.backups_claim()),
        namespace: Some(cluster.names.namespace.clone()),
        labels: Some(cluster.names.backup_labels(BACKUP)),
        annotations: Some(string_map(&[NOT_PRUNED])),
        ..Default::default()
    };
    Some(Object::new(&parts::claim(metadata, size, class)))
}

/// The name of the claim for backups, and whether it is mounted read-only.
fn backup_claim(cluster: &Cluster, backup: &BackupSpec) -> Option<(String, bool)> {
    let volume = backup.volume.as_ref()?;
    let named = volume.claim_name.clone();
    Some((
        named.unwrap_or_else(|| cluster.names.backups_claim()),
        false,
    ))
}
