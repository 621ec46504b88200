//! Builds the pod of a Job. Pure.

use serde_json::{Value, json};

use super::template;
use crate::build::{container_security, pod_security};
use crate::crd::{Named, PullPolicy, S3Spec};
use crate::model::cluster::Cluster;
use crate::model::names::ADMIN_PORT;

/// The container that runs the command.
pub(super) const CONTAINER: &str = "xmpp";

const CERTIFICATE_DIR: &str = "/etc/xmpp/certificate";
const AUTHORITY_DIR: &str = "/etc/xmpp/public-ca";
const SEAL_DIR: &str = "/etc/xmpp/seal";
const CA_DIR: &str = "/etc/xmpp/store-ca";
const BACKUPS_DIR: &str = "/backups";

/// The pod of a Job, whose one container runs `xmpp`.
pub(super) struct Pod<'a> {
    cluster: &'a Cluster,
    arguments: Vec<String>,
    env: Vec<Value>,
    volumes: Vec<Value>,
    mounts: Vec<Value>,
}

impl<'a> Pod<'a> {
    pub(super) fn new(cluster: &'a Cluster) -> Self {
        Self {
            cluster,
            arguments: Vec::new(),
            env: vec![
                // A backup passes through it on its way to a bucket, and the state of a chain at a
                // restore.
                json!({ "name": "TMPDIR", "value": "/tmp" }),
                // The conditions show which backup the command wrote or read, and its warnings.
                json!({ "name": "XMPP_BACKUP_REPORT", "value": "/dev/termination-log" }),
                json!({ "name": "XMPP_BACKUP_PROGRESS", "value": "true" }),
            ],
            volumes: vec![json!({ "name": "tmp", "emptyDir": {} })],
            mounts: vec![json!({ "name": "tmp", "mountPath": "/tmp" })],
        }
    }

    /// A pod whose command connects to the members at this host name.
    pub(super) fn asking(cluster: &'a Cluster, host: &str) -> Self {
        let mut pod = Self::new(cluster);

        // A copy of the Job in another namespace must not reach this cluster.
        let namespace = format!(".{}.svc.", cluster.names.namespace);
        let member = host.replacen(&namespace, ".$(POD_NAMESPACE).svc.", 1);
        pod.env.push(json!({
            "name": "POD_NAMESPACE",
            "valueFrom": { "fieldRef": { "apiVersion": "v1", "fieldPath": "metadata.namespace" } },
        }));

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

    pub(super) fn words<const N: usize>(&mut self, words: [&str; N]) {
        self.arguments.extend(words.map(str::to_owned));
    }

    pub(super) fn variable(&mut self, name: &str, value: &str) {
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
    pub(super) fn file(&mut self, volume: &str, named: Named<'_>, dir: &str) -> String {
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
    pub(super) fn authority(&mut self) {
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
    pub(super) fn seal(&mut self, option: &str, named: Named<'_>) {
        let file = self.file("seal", named, SEAL_DIR);
        self.words([option, &file]);
    }

    /// The place of backups, or of the one with this name: a bucket, or a claim and whether it is
    /// only read.
    pub(super) fn place(
        &mut self,
        s3: Option<&S3Spec>,
        claim: Option<(String, bool)>,
        name: Option<&str>,
    ) {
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

    /// Fails if `spec.jobTemplate` is refused.
    pub(super) fn template(self, component: &str) -> anyhow::Result<Value> {
        let cluster = self.cluster;
        let pull = cluster.spec.image_pull_policy;
        let template = json!({
            "metadata": { "labels": cluster.names.backup_labels(component) },
            "spec": {
                "restartPolicy": "Never",
                "automountServiceAccountToken": false,
                "enableServiceLinks": false,
                "securityContext": pod_security(cluster),
                "containers": [{
                    "name": CONTAINER,
                    "image": cluster.image(),
                    "imagePullPolicy": pull.unwrap_or(PullPolicy::IfNotPresent),
                    "command": ["/bin/xmpp"],
                    "args": self.arguments,
                    "env": self.env,
                    // What the command says when it fails is shown in the status.
                    "terminationMessagePolicy": "FallbackToLogsOnError",
                    "resources": template::resources(&cluster.spec),
                    "securityContext": container_security(),
                    "volumeMounts": self.mounts,
                }],
                "volumes": self.volumes,
            },
        });
        template::customized(&cluster.spec, template)
    }
}
