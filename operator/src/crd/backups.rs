//! The parts of the spec that concern backups: where they are, what seals them, and what opens
//! them.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{
    CaRef, PodTemplate, PostgresqlSpec, ResourcesSpec, SecretKeyRef, SecretRef, TemplateMetadata,
    XmppClusterSpec,
};

const CRON: &str =
    r"^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[^\s=]+( +[^\s=]+){4})$";

/// Scheduled backups. Set exactly one of `volume` and `s3` as the destination. Backups are always
/// encrypted, either with the public keys in `recipients` or with a passphrase.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.volume) != has(self.s3)").message("backup must have exactly one of volume and s3"),
    validation = Rule::new("has(self.recipients) != has(self.passphraseRef)").message("backup must have exactly one of recipients and passphraseRef: a backup is always encrypted")
)]
pub struct BackupSpec {
    /// Backup schedule in cron format: minute, hour, day of the month, month, day of the week. For
    /// example, `0 3 *
    /// * *` runs daily at 03:00.
    #[schemars(length(min = 1, max = 100), regex(pattern = CRON))]
    pub schedule: String,
    /// Time zone of the schedule, such as `Europe/Oslo`. Default `Etc/UTC`.
    #[schemars(length(min = 1, max = 100), regex(pattern = r"^[A-Za-z0-9_+/-]+$"))]
    pub time_zone: Option<String>,
    /// Number of backups to keep. Older backups of the same cluster are deleted, unless a retained
    /// incremental backup depends on them. Default 14.
    #[schemars(range(min = 1, max = 1_000))]
    pub keep: Option<i32>,
    /// Enables incremental backups, which contain only the changes since the previous backup.
    /// Restoring one requires the preceding full backup and all incremental backups in
    /// between. Recommended if `spec.chat` is set. Default false.
    pub incremental: Option<bool>,
    /// Number of days between full backups when `incremental` is true. Incremental backups can
    /// extend the time that erased data remains in backups by up to this number of days.
    /// Default 7.
    #[schemars(range(min = 1, max = 365))]
    pub full_every_days: Option<i32>,
    /// Public keys used to encrypt backups, as printed by `xmpp backup key`. Decrypting a backup
    /// requires one of the matching private keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 8),
        inner(length(max = 100), regex(pattern = r"^age1[a-z0-9]+$"))
    )]
    pub recipients: Vec<String>,
    /// A Secret that contains the passphrase used to encrypt backups. Keep a copy of the
    /// passphrase outside this Kubernetes cluster.
    pub passphrase_ref: Option<SecretKeyRef>,
    /// The volume in which backups are stored.
    pub volume: Option<BackupVolume>,
    /// The S3 bucket in which backups are stored.
    pub s3: Option<S3Spec>,
    /// Minutes after which a running backup or verification is stopped, if the next one is due.
    /// Default 720.
    #[schemars(range(min = 1, max = 43_200))]
    pub timeout_minutes: Option<i32>,
    /// Regularly reads the newest backup and all files that it needs. The condition
    /// `BackupsVerified` has the result. Disabled by default.
    pub verify: Option<VerifySpec>,
}

/// Scheduled verification of the newest backup.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VerifySpec {
    /// Verification schedule in cron format, in the time zone of the backups.
    #[schemars(length(min = 1, max = 100), regex(pattern = CRON))]
    pub schedule: String,
    /// A Secret with the private key of one of the `recipients`, to test decryption too. Without
    /// it, only the checksums are verified. Not used with `passphraseRef`, because those
    /// backups are always decrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_ref: Option<SecretKeyRef>,
}

/// Customizations of all Jobs.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct JobTemplate {
    /// Labels and annotations of the CronJobs, the Jobs and their pods.
    pub metadata: Option<TemplateMetadata>,
    /// CPU and memory of a Job. By default, it requests `100m` and `64Mi`, and is limited to `1Gi`
    /// and to the CPU limit of the members. A passphrase needs 256 MiB of memory.
    pub resources: Option<ResourcesSpec>,
    /// Further customizations of the pods, merged like `spec.podTemplate`. The container is named
    /// `xmpp`.
    pub pod_template: Option<PodTemplate>,
}

/// A backup volume. Set `claimName` to use an existing volume, or `size` to create one.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.claimName) != has(self.size)").message("a volume for backups must have exactly one of claimName and size"),
    validation = Rule::new("!has(self.storageClassName) || has(self.size)").message("storageClassName applies only to a new volume and requires size")
)]
pub struct BackupVolume {
    /// Name of a PersistentVolumeClaim in the same namespace.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub claim_name: Option<String>,
    /// Size of a new volume. The operator creates the claim `<cluster>-backups` and expands it
    /// when you increase this value. The operator never deletes the volume.
    #[serde(default)]
    #[serde(deserialize_with = "super::forms::optional_text")]
    #[schemars(schema_with = "super::forms::optional_bytes")]
    pub size: Option<String>,
    /// Storage class of a new volume. Default: the default class of the Kubernetes cluster.
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
}

/// A bucket in Amazon S3 or an S3-compatible service.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct S3Spec {
    /// Name of the bucket, which must exist.
    #[schemars(length(min = 1, max = 255), regex(pattern = r"^[A-Za-z0-9._-]+$"))]
    pub bucket: String,
    /// Prefix of the object keys in the bucket, such as `xmpp/calls`. Default: none.
    #[schemars(
        length(min = 1, max = 512),
        regex(pattern = r"^[A-Za-z0-9._=-]+(/[A-Za-z0-9._=-]+)*$")
    )]
    pub prefix: Option<String>,
    /// URL of the S3 endpoint, such as `https://s3.example.test:9000`. Default: the AWS endpoint.
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^https?://[^\s@]+$"))]
    pub endpoint: Option<String>,
    /// Region of the bucket. Default `us-east-1`.
    #[schemars(length(min = 1, max = 100), regex(pattern = r"^[A-Za-z0-9_-]+$"))]
    pub region: Option<String>,
    /// A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. In
    /// `chat.upload.s3`, this field is required. In `backup.s3` and `restoreFrom.s3`, it is
    /// optional and defaults to the workload identity of the service account in
    /// `podTemplate.spec.serviceAccountName`. A Secret for backups may also contain
    /// `AWS_SESSION_TOKEN`.
    #[serde(default, skip_serializing_if = "SecretRef::is_absent")]
    pub credentials_ref: SecretRef,
    /// The CA used to verify the certificate of the S3 endpoint. Default: the standard public CAs.
    pub ca: Option<CaRef>,
    /// Up to 16 additional environment variables for the `xmpp backup` command. Examples:
    /// `HTTPS_PROXY`, `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`. Do not put secrets here.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub env: BTreeMap<String, String>,
}

/// A backup from which to initialize a cluster. Set exactly one of `volume` and `s3` as the source.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.volume) != has(self.s3)").message("restoreFrom must have exactly one of volume and s3"),
    validation = Rule::new("has(self.identityRef) != has(self.passphraseRef)").message("restoreFrom must have exactly one of identityRef and passphraseRef to decrypt the backup")
)]
pub struct RestoreSpec {
    /// Name of the backup, such as `xmpp-20261221T030000Z-0123456789abcdef.backup`. Default: the
    /// newest one.
    #[schemars(
        length(min = 1, max = 255),
        regex(pattern = r"^[A-Za-z0-9_][A-Za-z0-9._-]*\.backup$")
    )]
    pub name: Option<String>,
    /// A Secret that contains the private key for decrypting the backup. This is the key that
    /// `xmpp backup key` generated.
    pub identity_ref: Option<SecretKeyRef>,
    /// A Secret that contains the passphrase for decrypting the backup.
    pub passphrase_ref: Option<SecretKeyRef>,
    /// Restore as an isolated drill, even if the operator cannot see the original, as in another
    /// Kubernetes cluster. A restore beside its running original is always isolated. The
    /// annotation `xmppcluster.dev/take-over` ends the isolation. Default: false.
    pub isolated: Option<bool>,
    /// The volume that contains the backup.
    pub volume: Option<ClaimRef>,
    /// The S3 bucket that contains the backup.
    pub s3: Option<S3Spec>,
}

/// A PersistentVolumeClaim in the same namespace.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClaimRef {
    /// Name of the PersistentVolumeClaim.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub claim_name: String,
}

/// A key of a Secret or ConfigMap that the spec names for backups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Named<'a> {
    /// The field that names it.
    pub field: &'static str,
    /// `Secret` or `ConfigMap`.
    pub kind: &'static str,
    /// Name of the object.
    pub name: &'a str,
    /// The key.
    pub key: &'a str,
}

impl XmppClusterSpec {
    /// The objects of a kind that the spec names for backups.
    pub(super) fn given_for_backups(&self, desired: &'static str) -> impl Iterator<Item = &str> {
        let backup = self.backup.iter().flat_map(BackupSpec::named);
        let restore = self.restore_from.iter().flat_map(RestoreSpec::named);
        let identity = self.backup.iter().filter_map(BackupSpec::identity);
        let named = backup.chain(identity).chain(restore);
        named.filter_map(move |named| (named.kind == desired).then_some(named.name))
    }

    /// Whether Jobs connect to the members, to make backups or to restore one.
    pub const fn uses_backups(&self) -> bool {
        self.backup.is_some() || self.restore_from.is_some()
    }
}

impl<'a> Named<'a> {
    /// The key that a [`CaRef`] names.
    pub fn ca(field: &'static str, given: &'a CaRef) -> Self {
        let (kind, name, key) = given.source();
        Self {
            field,
            kind,
            name,
            key,
        }
    }

    /// The key that a [`SecretKeyRef`] names.
    pub fn secret(field: &'static str, given: &'a SecretKeyRef) -> Self {
        Self {
            field,
            kind: "Secret",
            name: &given.name,
            key: given.key.as_deref().unwrap_or("secret"),
        }
    }
}

impl BackupSpec {
    /// The value of `keep` with which the operator prevents deletions. A manifest cannot have it.
    pub const KEEP_ALL: i32 = 0;

    /// The private key with which backups are verified.
    pub fn identity(&self) -> Option<Named<'_>> {
        let given = self.verify.as_ref()?.identity_ref.as_ref()?;
        self.passphrase_ref
            .is_none()
            .then(|| Named::secret("backup.verify.identityRef", given))
    }

    /// Everything that the spec names for it.
    pub fn named(&self) -> impl Iterator<Item = Named<'_>> {
        let passphrase = self.passphrase_ref.iter();
        passphrase
            .map(|given| Named::secret("backup.passphraseRef", given))
            .chain(
                self.s3
                    .iter()
                    .flat_map(|s3| s3.named("backup.s3.credentialsRef", "backup.s3.ca")),
            )
    }
}

impl RestoreSpec {
    /// Everything that the spec names for it.
    pub fn named(&self) -> impl Iterator<Item = Named<'_>> {
        let identity = self.identity_ref.iter();
        let passphrase = self.passphrase_ref.iter();
        identity
            .map(|given| Named::secret("restoreFrom.identityRef", given))
            .chain(passphrase.map(|given| Named::secret("restoreFrom.passphraseRef", given)))
            .chain(
                self.s3
                    .iter()
                    .flat_map(|s3| s3.named("restoreFrom.s3.credentialsRef", "restoreFrom.s3.ca")),
            )
    }
}

impl PostgresqlSpec {
    /// The connection URL, and the CA if there is one.
    pub fn named(&self) -> (Named<'_>, Option<Named<'_>>) {
        let url = Named {
            field: "chat.postgresql.secretName",
            kind: "Secret",
            name: &self.secret_name,
            key: self.key.as_deref().unwrap_or("uri"),
        };
        (
            url,
            self.ca
                .as_ref()
                .map(|it| Named::ca("chat.postgresql.ca", it)),
        )
    }
}

impl S3Spec {
    /// The keys that a Secret with credentials must have.
    pub const CREDENTIALS: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];

    fn named(
        &self,
        credentials: &'static str,
        ca: &'static str,
    ) -> impl Iterator<Item = Named<'_>> {
        let secret = Self::CREDENTIALS.map(|key| Named {
            field: credentials,
            kind: "Secret",
            name: &self.credentials_ref.name,
            key,
        });
        let ca = self.ca.iter().map(move |given| Named::ca(ca, given));
        let is_named = !self.credentials_ref.is_absent();
        secret.into_iter().filter(move |_| is_named).chain(ca)
    }
}
