//! Builds the CronJob that makes backups, the Job that restores one, and the claim of a volume for them. Pure.
//!
//! A Job has no deadline, since its time grows with the data. The command ends by itself when it makes no progress, and
//! [`super::unstarted`] ends a Job whose pod cannot start.
//!
//! What older releases do not know is passed in variables: they ignore those, and would refuse options.

use serde_json::{Value, json};

use crate::api::hash;
use crate::build::{container_security, pod_security};
use crate::crd::{BackupSpec, Named, PostgresqlSpec, PullPolicy, RestoreSpec, S3Spec};
use crate::model::cluster::Cluster;
use crate::model::names::{ADMIN_PORT, NOT_PRUNED};

/// Component in the labels of Jobs that make backups.
pub const BACKUP: &str = "backup";
/// Component in the labels of Jobs that restore a backup.
pub const RESTORE: &str = "restore";

/// Further attempts after a failed one. Kubernetes waits 10 s before the first of them, and then twice as long each time.
const RETRIES: i32 = 3;
/// Time after which a Job that restores is removed. If it failed, the operator then makes another one.
const FORGET_SECONDS: i32 = 300;

/// Fields of `podTemplate.spec` that concern all pods of the cluster, not only its members.
const SHARED: [&str; 5] = [
    "imagePullSecrets",
    "nodeSelector",
    "priorityClassName",
    "serviceAccountName",
    "tolerations",
];

const CERTIFICATE_DIR: &str = "/etc/xmpp/certificate";
const AUTHORITY_DIR: &str = "/etc/xmpp/public-ca";
const SEAL_DIR: &str = "/etc/xmpp/seal";
const CA_DIR: &str = "/etc/xmpp/store-ca";
const DATABASE_DIR: &str = "/etc/xmpp/database";
const DATABASE_CA_DIR: &str = "/etc/xmpp/database-ca";
const BACKUPS_DIR: &str = "/backups";

/// *Pure.* The CronJob, if the spec asks for backups.
#[must_use]
pub fn schedule(cluster: &Cluster) -> Option<Value> {
    let backup = cluster.spec.backup.as_ref()?;
    let labels = cluster.names.backup_labels(BACKUP);
    let mut pod = Pod::new(cluster, &cluster.names.service_host());
    pod.words(["backup"]);
    pod.place(backup.s3.as_ref(), backup_claim(cluster, backup), None);
    pod.words(["--keep", &backup.keep.unwrap_or(14).to_string()]);
    if backup.incremental == Some(true) {
        pod.variable("XMPP_BACKUP_INCREMENTAL", "true");
    }
    if let Some(days) = backup.full_every_days {
        pod.variable("XMPP_BACKUP_FULL_EVERY", &days.to_string());
    }
    for recipient in &backup.recipients {
        pod.words(["--recipient", recipient]);
    }
    if let Some(given) = &backup.passphrase_ref {
        pod.seal("--passphrase-file", Named::secret("", given));
    }
    if cluster.spec.tls_secret().is_none() {
        pod.authority();
    }
    let mut meta = cluster.owned_meta(&cluster.names.backup());
    meta["labels"] = json!(labels);
    let mut schedule = json!({
        "apiVersion": "batch/v1",
        "kind": "CronJob",
        "metadata": meta,
        "spec": {
            "schedule": backup.schedule,
            "timeZone": backup.time_zone.as_deref().unwrap_or("Etc/UTC"),
            "concurrencyPolicy": "Forbid",
            "successfulJobsHistoryLimit": 1,
            "failedJobsHistoryLimit": 1,
            "jobTemplate": {
                "metadata": { "labels": labels },
                "spec": {
                    "backoffLimit": RETRIES,
                    "template": pod.template(BACKUP),
                },
            },
        },
    });
    if cluster.spec.hibernated {
        // Nobody would answer, and nothing changes.
        schedule["spec"]["suspend"] = true.into();
    }
    Some(schedule)
}

/// *Pure.* The Job that lets the empty member `pod` begin the cluster of this `id` with the backup that the spec names. Another spec
/// gives it another name.
#[must_use]
pub fn restore(cluster: &Cluster, restore: &RestoreSpec, id: &str) -> Value {
    let names = &cluster.names;
    let mut pod = Pod::new(cluster, &names.host(&names.pod(0)));
    pod.words(["restore"]);
    let claim = restore.volume.as_ref().map(|volume| &*volume.claim_name);
    let claim = claim.map(|claim| (claim.to_owned(), true));
    pod.place(restore.s3.as_ref(), claim, restore.name.as_deref());
    pod.words(["--id", id]);
    if let Some(given) = &restore.identity_ref {
        pod.seal("--identity", Named::secret("", given));
    }
    if let Some(given) = &restore.passphrase_ref {
        pod.seal("--passphrase-file", Named::secret("", given));
    }
    if let Some((url, ca)) = cluster.spec.postgresql().map(PostgresqlSpec::named) {
        let file = pod.file("database", url, DATABASE_DIR);
        pod.variable("XMPP_RESTORE_POSTGRESQL_URL_FILE", &file);
        if let Some(ca) = ca {
            let file = pod.file("database-ca", ca, DATABASE_CA_DIR);
            pod.variable("XMPP_RESTORE_POSTGRESQL_CA_FILE", &file);
        }
    }
    let template = pod.template(RESTORE);
    let name = format!("{}-{}", names.restore(), &hash(&template)[..8]);
    let mut meta = cluster.owned_meta(&name);
    meta["labels"] = json!(names.backup_labels(RESTORE));
    json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": meta,
        "spec": {
            "backoffLimit": RETRIES,
            "ttlSecondsAfterFinished": FORGET_SECONDS,
            "template": template,
        },
    })
}

/// *Pure.* The claim of a new volume for backups, if the spec asks for one. It has no owner, so it outlives the cluster.
#[must_use]
pub fn claim(cluster: &Cluster) -> Option<Value> {
    let volume = cluster.spec.backup.as_ref()?.volume.as_ref()?;
    let size = volume.size.as_deref()?;
    let (key, value) = NOT_PRUNED;
    let mut claim = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {
            "name": cluster.names.backups_claim(),
            "namespace": cluster.names.namespace,
            "labels": cluster.names.backup_labels(BACKUP),
            "annotations": { key: value },
        },
        "spec": {
            "accessModes": ["ReadWriteOnce"],
            "resources": { "requests": { "storage": size } },
        },
    });
    if let Some(class) = &volume.storage_class_name {
        claim["spec"]["storageClassName"] = class.as_str().into();
    }
    Some(claim)
}

/// Name of the claim for backups, and that it is written to.
fn backup_claim(cluster: &Cluster, backup: &BackupSpec) -> Option<(String, bool)> {
    let volume = backup.volume.as_ref()?;
    let named = volume.claim_name.clone();
    Some((
        named.unwrap_or_else(|| cluster.names.backups_claim()),
        false,
    ))
}

/// The pod of a Job, whose one container runs `xmpp` against a member.
struct Pod<'a> {
    cluster: &'a Cluster,
    arguments: Vec<String>,
    env: Vec<Value>,
    volumes: Vec<Value>,
    mounts: Vec<Value>,
}

impl<'a> Pod<'a> {
    fn new(cluster: &'a Cluster, member: &str) -> Self {
        let mut pod = Self {
            cluster,
            arguments: Vec::new(),
            env: vec![
                // A backup passes through it on its way to a bucket, and the state of a chain at a restore.
                json!({ "name": "TMPDIR", "value": "/tmp" }),
                // The conditions show which backup the command wrote or read, and its warnings.
                json!({ "name": "XMPP_BACKUP_REPORT", "value": "/dev/termination-log" }),
                json!({ "name": "XMPP_BACKUP_PROGRESS", "value": "true" }),
            ],
            volumes: vec![json!({ "name": "tmp", "emptyDir": {} })],
            mounts: vec![json!({ "name": "tmp", "mountPath": "/tmp" })],
        };
        let certificate = json!({ "secret": {
            "secretName": cluster.names.backup_certificate(),
            "defaultMode": 0o440,
        } });
        pod.mount("certificate", certificate, CERTIFICATE_DIR);
        pod.words(["--admin", &format!("{member}:{ADMIN_PORT}")]);
        for (option, file) in [
            ("--certificate", "tls.crt"),
            ("--key", "tls.key"),
            ("--ca", "ca.crt"),
        ] {
            pod.words([option, &format!("{CERTIFICATE_DIR}/{file}")]);
        }
        pod
    }

    fn words<const N: usize>(&mut self, words: [&str; N]) {
        self.arguments.extend(words.map(str::to_owned));
    }

    fn variable(&mut self, name: &str, value: &str) {
        self.env.push(json!({ "name": name, "value": value }));
    }

    /// Mounts a volume that is only read.
    fn mount(&mut self, name: &str, mut volume: Value, path: &str) {
        volume["name"] = name.into();
        self.volumes.push(volume);
        self.mounts
            .push(json!({ "name": name, "mountPath": path, "readOnly": true }));
    }

    /// Mounts one key of a Secret or ConfigMap as the file `path`.
    fn file(&mut self, volume: &str, named: Named<'_>, dir: &str) -> String {
        let items = json!([{ "key": named.key, "path": "file" }]);
        let source = match named.kind {
            "Secret" => json!({ "secret": {
                "secretName": named.name, "items": items, "defaultMode": 0o440,
            } }),
            _ => json!({ "configMap": { "name": named.name, "items": items } }),
        };
        self.mount(volume, source, dir);
        format!("{dir}/file")
    }

    /// Puts the CA that bridges and clients trust into the backup.
    fn authority(&mut self) {
        let secret = json!({ "secret": {
            "secretName": self.cluster.names.public_ca(),
            "defaultMode": 0o440,
        } });
        self.mount("public-ca", secret, AUTHORITY_DIR);
        for (name, file) in [
            ("XMPP_BACKUP_CA_CERTIFICATE", "ca.crt"),
            ("XMPP_BACKUP_CA_KEY", "ca.key"),
        ] {
            self.variable(name, &format!("{AUTHORITY_DIR}/{file}"));
        }
    }

    /// The option for what seals or opens a backup.
    fn seal(&mut self, option: &str, named: Named<'_>) {
        let file = self.file("seal", named, SEAL_DIR);
        self.words([option, &file]);
    }

    /// The place of backups, or of the one with this name: a bucket, or a claim and whether it is only read.
    fn place(&mut self, s3: Option<&S3Spec>, claim: Option<(String, bool)>, name: Option<&str>) {
        let folder = match (s3, claim) {
            (Some(s3), _) => self.store(s3),
            (None, Some((claim, read_only))) => {
                self.volumes.push(json!({
                    "name": "backups",
                    "persistentVolumeClaim": { "claimName": claim, "readOnly": read_only },
                }));
                self.mounts.push(json!({
                    "name": "backups", "mountPath": BACKUPS_DIR, "readOnly": read_only,
                }));
                BACKUPS_DIR.to_owned()
            }
            // The API server refuses a spec with neither.
            (None, None) => BACKUPS_DIR.to_owned(),
        };
        match name {
            Some(name) => self.words([&format!("{folder}/{name}")]),
            None => self.words([&folder]),
        }
    }

    /// The options and variables for a bucket. Returns the place in it.
    fn store(&mut self, s3: &S3Spec) -> String {
        let secret = |key: &str, optional: bool| {
            json!({ "name": key, "valueFrom": { "secretKeyRef": {
                "name": s3.credentials_ref.name, "key": key, "optional": optional,
            } } })
        };
        if !s3.credentials_ref.is_absent() {
            let needed = S3Spec::CREDENTIALS.map(|key| secret(key, false));
            self.env.extend(needed);
            self.env.push(secret("AWS_SESSION_TOKEN", true));
        }
        if let Some(ca) = &s3.ca {
            let file = self.file("store-ca", Named::ca("", ca), CA_DIR);
            self.variable("AWS_CA_BUNDLE", &file);
        }
        for (name, value) in &s3.env {
            // The API server refuses a name that occurs twice.
            self.env.retain(|known| known["name"] != **name);
            self.variable(name, value);
        }
        if let Some(endpoint) = &s3.endpoint {
            self.words(["--endpoint", endpoint]);
        }
        if let Some(region) = &s3.region {
            self.words(["--region", region]);
        }
        match &s3.prefix {
            Some(prefix) => format!("s3://{}/{prefix}", s3.bucket),
            None => format!("s3://{}", s3.bucket),
        }
    }

    fn template(self, component: &str) -> Value {
        let cluster = self.cluster;
        let given = cluster.spec.pod_template.as_ref();
        let given = given.and_then(|template| template.spec.as_ref());
        let pull = cluster.spec.image_pull_policy;
        let mut template = json!({
            "metadata": { "labels": cluster.names.backup_labels(component) },
            "spec": {
                "restartPolicy": "Never",
                "automountServiceAccountToken": false,
                "enableServiceLinks": false,
                "securityContext": pod_security(cluster),
                "containers": [{
                    "name": "xmpp",
                    "image": cluster.image(),
                    "imagePullPolicy": pull.unwrap_or(PullPolicy::IfNotPresent),
                    "command": ["/bin/xmpp"],
                    "args": self.arguments,
                    "env": self.env,
                    // What the command says when it fails is shown in the status.
                    "terminationMessagePolicy": "FallbackToLogsOnError",
                    // A passphrase takes 256 MiB for a moment.
                    "resources": {
                        "requests": { "cpu": "100m", "memory": "64Mi" },
                        "limits": { "memory": "1Gi" },
                    },
                    "securityContext": container_security(),
                    "volumeMounts": self.mounts,
                }],
                "volumes": self.volumes,
            },
        });
        for field in SHARED {
            if let Some(value) = given.and_then(|given| given.get(field)) {
                template["spec"][field] = value.clone();
            }
        }
        template
    }
}
