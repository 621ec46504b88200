//! Builds the Jobs of going back, and reads their results. Pure.

use anyhow::Result;
use jiff::Timestamp;
use k8s_openapi::api::batch::v1::{Job, JobSpec};
use xmpp_node_api::shell::word;

use crate::api::{Object, hash, to_json};
use crate::backup::BackupJobs;
use crate::backup::history::{end, failure_message, termination_message};
use crate::backup::objects::{add_key, add_source, metadata, writing};
use crate::backup::pod::PodBuilder;
use crate::backup::stuck::obstacle;
use crate::crd::{BackupSpec, PostgresqlSpec, RestoreSpec};
use crate::model::cluster::Cluster;

/// The component in the labels of the Jobs of going back.
pub(super) const COMPONENT: &str = "go-back";
/// Further attempts after a failed one. They are few, because the members may not be serving.
const MAX_RETRIES: i32 = 2;

/// The Jobs for one cluster id.
pub(super) struct Jobs<'a> {
    cluster: Cluster,
    id: &'a str,
}

impl<'a> Jobs<'a> {
    pub(super) fn new(cluster: &Cluster, id: &'a str, image: &str) -> Self {
        let mut cluster = cluster.clone();
        cluster.spec.image = Some(image.to_owned());
        Self { cluster, id }
    }

    /// Reads the whole backup, and checks its domain and level, and the database.
    pub(super) fn check(&self, restore: &RestoreSpec, max_level: u16) -> Result<Object> {
        let mut pod = self.replacing("check-restore");
        add_source(&mut pod, restore);
        add_key(&mut pod, restore);
        pod.args(["--domain", &self.cluster.spec.domain]);
        pod.args(["--max-level", &max_level.to_string()]);
        self.job("check", pod)
    }

    /// Writes a full backup of `member`, and deletes none. The Service has no drained members.
    pub(super) fn save(&self, backup: &BackupSpec, member: &str) -> Result<Object> {
        let backup = BackupSpec {
            keep: Some(BackupSpec::KEEP_ALL),
            incremental: None,
            full_every_days: None,
            ..backup.clone()
        };
        let at = |host: &str| self.job("save", writing(&self.cluster, &backup, host)?);

        // An election must not give it another name.
        let mut job = at(&self.cluster.names.host(member))?;
        job.meta_mut().name = Some(at("")?.name().to_owned());
        Ok(job)
    }

    /// Deletes the cluster's rows from PostgreSQL, since a restore needs an empty database.
    pub(super) fn clear(&self) -> Result<Object> {
        self.job("clear", self.replacing("clear-database"))
    }

    fn replacing(&self, command: &str) -> PodBuilder<'_> {
        let mut pod = PodBuilder::new(&self.cluster);
        pod.args(["backup", command, "--replaces", self.id]);

        if let Some((url, ca)) = self.cluster.spec.postgresql().map(PostgresqlSpec::named) {
            let file = pod.file("database", url, "/etc/xmpp/database");
            pod.args(["--postgresql-url-file", &file]);
            if let Some(ca) = ca {
                let file = pod.file("database-ca", ca, "/etc/xmpp/database-ca");
                pod.args(["--postgresql-ca-file", &file]);
            }
        }
        pod
    }

    /// Other inputs give it another name, so that no earlier result counts for them.
    fn job(&self, task: &str, pod: PodBuilder<'_>) -> Result<Object> {
        let template = pod.template(COMPONENT)?;
        let inputs = hash(&to_json(&(&self.cluster.uid, self.id, &template)));
        let name = format!("{}-{task}-{}", self.cluster.names.cluster, &inputs[..8]);

        let mut job = Object::new(&Job {
            metadata: metadata(&self.cluster, &name, COMPONENT)?,
            spec: Some(JobSpec {
                backoff_limit: Some(MAX_RETRIES),
                ..JobSpec::default()
            }),
            status: None,
        });
        job.set_raw_pod_template(template);
        Ok(job)
    }
}

/// Why a Job has failed, or cannot start.
pub(super) fn failure(job: &Object, found: &BackupJobs, now: Timestamp) -> Option<String> {
    let name = job.name();
    if let Some(obstacle) = obstacle(job, found, now).filter(|it| it.is_problem) {
        return Some(format!("Job {name} has not started: {}", obstacle.cause));
    }

    end(job).filter(|it| !it.succeeded)?;
    let why = failure_message(job, &found.pods, now);
    Some(format!("Job {name} failed: {why}; {}", retry(job)))
}

/// How the owner repeats the steps from this Job on.
pub(super) fn retry(job: &Object) -> String {
    let (name, namespace) = (job.name(), job.namespace());
    format!(
        "to try again, run `kubectl delete job {name} -n {namespace}`",
        name = word(name)
    )
}

/// The name of the backup that a Job has written. Its report begins with the path.
pub(super) fn written(job: &Object, found: &BackupJobs) -> Option<String> {
    let report = termination_message(job, &found.pods)?;
    let (_, name) = report.split(',').next()?.rsplit_once('/')?;
    Some(name.to_owned())
}
