//! Builds the pod of a Job. Pure.

use k8s_openapi::api::core::v1::{
    Container, EmptyDirVolumeSource, EnvVar, EnvVarSource, KeyToPath,
    PersistentVolumeClaimVolumeSource, PodSpec, SecretKeySelector, Volume, VolumeMount,
};
use kube::api::ObjectMeta;
use serde_json::Value;
use xmpp_node_api::wire_text::MANAGED_BY_PREFIX;

use super::template;
use crate::build::parts::{
    config_map_volume, env, env_from_field, mount, read_only_mount, secret_volume, strings,
};
use crate::build::{container_security, pod_security, pull_policy, trusting};
use crate::crd::{Named, S3Spec};
use crate::model::cluster::Cluster;
use crate::model::names::{ADMIN_PORT, JOB_CONTAINER, MANAGED_BY_VARIABLE};

const CERTIFICATE_DIR: &str = "/etc/xmpp/certificate";
const AUTHORITY_DIR: &str = "/etc/xmpp/public-ca";
const SEAL_DIR: &str = "/etc/xmpp/seal";
const CA_DIR: &str = "/etc/xmpp/store-ca";
const TRUSTED_DIR: &str = "/etc/xmpp/trusted-ca";
const BACKUPS_DIR: &str = "/backups";

/// The pod of a Job, whose one container runs `xmpp`.
pub(super) struct PodBuilder<'a> {
    cluster: &'a Cluster,
    arguments: Vec<String>,
    env: Vec<EnvVar>,
    volumes: Vec<Volume>,
    mounts: Vec<VolumeMount>,
}

impl<'a> PodBuilder<'a> {
    pub(super) fn new(cluster: &'a Cluster) -> Self {
        let manager = format!("{MANAGED_BY_PREFIX}{}", cluster.names.resource());
        Self {
            cluster,
            arguments: Vec::new(),
            env: vec![
                // A backup passes through it on its way to a bucket, and the state of a chain at a
                // restore.
                env("TMPDIR", "/tmp"),
                // The conditions show which backup the command wrote or read, and its warnings.
                env("XMPP_BACKUP_REPORT", "/dev/termination-log"),
                env("XMPP_BACKUP_PROGRESS", "true"),
                // The command words its advice for Kubernetes.
                env(MANAGED_BY_VARIABLE, &manager),
            ],
            volumes: vec![Volume {
                name: "tmp".to_owned(),
                empty_dir: Some(EmptyDirVolumeSource::default()),
                ..Default::default()
            }],
            mounts: vec![mount("tmp", "/tmp")],
        }
    }

    /// A pod whose command connects to the members at this host name.
    pub(super) fn connecting_to(cluster: &'a Cluster, host: &str) -> Self {
        let mut pod = Self::new(cluster);

        // A copy of the Job in another namespace must not reach this cluster.
        let namespace = format!(".{}.svc.", cluster.names.namespace);
        let member = host.replacen(&namespace, ".$(POD_NAMESPACE).svc.", 1);
        let variable = env_from_field("POD_NAMESPACE", "metadata.namespace", Some("v1"));
        pod.env.push(variable);

        let secret = cluster.names.backup_certificate();
        pod.mount(secret_volume("certificate", &secret, None), CERTIFICATE_DIR);
        pod.args(["--admin", &format!("{member}:{ADMIN_PORT}")]);
        for (option, file) in [
            ("--certificate", "tls.crt"),
            ("--key", "tls.key"),
            ("--ca", "ca.crt"),
        ] {
            pod.args([option, &format!("{CERTIFICATE_DIR}/{file}")]);
        }
        pod
    }

    pub(super) fn args<const N: usize>(&mut self, args: [&str; N]) {
        self.arguments.extend(args.map(str::to_owned));
    }

    pub(super) fn variable(&mut self, name: &str, value: &str) {
        self.env.push(env(name, value));
    }

    /// Mounts a volume that is only read.
    fn mount(&mut self, volume: Volume, path: &str) {
        self.mounts.push(read_only_mount(&volume.name, path));
        self.volumes.push(volume);
    }

    /// Mounts one key of a Secret or ConfigMap as a file in `dir`, and returns its path.
    pub(super) fn file(&mut self, volume: &str, named: Named<'_>, dir: &str) -> String {
        let items = Some(vec![KeyToPath {
            key: named.key.to_owned(),
            path: "file".to_owned(),
            mode: None,
        }]);
        let volume = match named.kind {
            "Secret" => secret_volume(volume, named.name, items),
            _ => config_map_volume(volume, named.name, items),
        };
        self.mount(volume, dir);
        format!("{dir}/file")
    }

    /// Puts the CA that bridges and clients trust into the backup.
    pub(super) fn authority(&mut self) {
        let secret = self.cluster.names.public_ca();
        self.mount(secret_volume("public-ca", &secret, None), AUTHORITY_DIR);
        for (name, file) in [
            ("XMPP_BACKUP_CA_CERTIFICATE", "ca.crt"),
            ("XMPP_BACKUP_CA_KEY", "ca.key"),
        ] {
            self.variable(name, &format!("{AUTHORITY_DIR}/{file}"));
        }
    }

    /// Adds an option that names the file with a passphrase or an identity.
    pub(super) fn encryption_option(&mut self, option: &str, named: Named<'_>) {
        let file = self.file("seal", named, SEAL_DIR);
        self.args([option, &file]);
    }

    /// Adds the location of all backups, or of the one with this name: a bucket, or a claim and
    /// whether it is only read.
    pub(super) fn location(
        &mut self,
        s3: Option<&S3Spec>,
        claim: Option<(String, bool)>,
        name: Option<&str>,
    ) {
        let folder = match (s3, claim) {
            (Some(s3), _) => self.bucket(s3),
            (None, Some((claim, read_only))) => {
                self.volumes.push(Volume {
                    name: "backups".to_owned(),
                    persistent_volume_claim: Some(PersistentVolumeClaimVolumeSource {
                        claim_name: claim,
                        read_only: Some(read_only),
                    }),
                    ..Default::default()
                });
                self.mounts.push(VolumeMount {
                    read_only: Some(read_only),
                    ..mount("backups", BACKUPS_DIR)
                });
                BACKUPS_DIR.to_owned()
            }
            // The API server refuses a spec with neither.
            (None, None) => BACKUPS_DIR.to_owned(),
        };

        match name {
            Some(name) => self.args([&format!("{folder}/{name}")]),
            None => self.args([&folder]),
        }
    }

    /// The options and variables for a bucket. Returns the URL of the backups.
    fn bucket(&mut self, s3: &S3Spec) -> String {
        let secret = |key: &str, optional: bool| EnvVar {
            name: key.to_owned(),
            value: None,
            value_from: Some(EnvVarSource {
                secret_key_ref: Some(SecretKeySelector {
                    name: s3.credentials_ref.name.clone(),
                    key: key.to_owned(),
                    optional: Some(optional),
                }),
                ..Default::default()
            }),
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
            self.env.retain(|known| known.name != *name);
            self.variable(name, value);
        }

        if let Some(endpoint) = &s3.endpoint {
            self.args(["--endpoint", endpoint]);
        }
        if let Some(region) = &s3.region {
            self.args(["--region", region]);
        }

        match &s3.prefix {
            Some(prefix) => format!("s3://{}/{prefix}", s3.bucket),
            None => format!("s3://{}", s3.bucket),
        }
    }

    /// Fails if `spec.jobTemplate` is refused.
    pub(super) fn template(mut self, component: &str) -> anyhow::Result<Value> {
        let cluster = self.cluster;
        if let Some(ca) = &cluster.spec.trusted_ca {
            let file = self.file("trusted-ca", Named::ca("trustedCA", ca), TRUSTED_DIR);
            for variable in trusting(&file) {
                let name = &variable.name;
                anyhow::ensure!(
                    self.env.iter().all(|known| known.name != *name),
                    "s3.env: {name} cannot be set together with spec.trustedCA: remove one of them"
                );
                self.env.push(variable);
            }
        }

        let container = Container {
            name: JOB_CONTAINER.to_owned(),
            image: Some(cluster.image().to_owned()),
            image_pull_policy: Some(pull_policy(cluster).to_owned()),
            command: Some(strings(&["/bin/xmpp"])),
            args: Some(self.arguments),
            env: Some(self.env),
            // The status shows the last output of a command that has failed.
            termination_message_policy: Some("FallbackToLogsOnError".to_owned()),
            resources: Some(template::resources(&cluster.spec)),
            security_context: Some(container_security()),
            volume_mounts: Some(self.mounts),
            ..Default::default()
        };

        let metadata = ObjectMeta {
            labels: Some(cluster.names.backup_labels(component)),
            ..Default::default()
        };
        let spec = PodSpec {
            restart_policy: Some("Never".to_owned()),
            automount_service_account_token: Some(false),
            enable_service_links: Some(false),
            security_context: Some(pod_security(cluster)),
            containers: vec![container],
            volumes: Some(self.volumes),
            ..Default::default()
        };
        template::customized(cluster, metadata, &spec)
    }
}
