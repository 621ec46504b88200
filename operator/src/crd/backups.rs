//! The parts of the spec that concern backups: where they are, what seals them, and what opens them.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{CaRef, SecretKeyRef, SecretRef, XmppClusterSpec};

/// Backups on a schedule, in exactly one of `volume` and `s3`. They are always encrypted: for `recipients`, or with a passphrase.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.volume) != has(self.s3)").message("backup must have exactly one of volume and s3"),
    validation = Rule::new("has(self.recipients) != has(self.passphraseRef)").message("backup must have exactly one of recipients and passphraseRef: a backup is always encrypted")
)]
pub struct BackupSpec {
    /// When backups are made, as in a CronJob: minute, hour, day of the month, month, day of the week. `0 3 * * *` is three o'clock each
    /// night.
    #[schemars(
        length(min = 1, max = 100),
        regex(
            pattern = r"^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[^\s=]+( +[^\s=]+){4})$"
        )
    )]
    pub schedule: String,
    /// Time zone of the schedule, such as `Europe/Oslo`. Default `Etc/UTC`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 100), regex(pattern = r"^[A-Za-z0-9_+/-]+$"))]
    pub time_zone: Option<String>,
    /// Number of backups that are kept. Older ones of the same cluster are removed. Default 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000))]
    pub keep: Option<i32>,
    /// Public keys that backups are encrypted for, as `xmpp backup key` prints them. Any of the private keys opens them, and nobody else
    /// can read them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 8),
        inner(length(max = 100), regex(pattern = r"^age1[a-z0-9]+$"))
    )]
    pub recipients: Vec<String>,
    /// A Secret with the passphrase that opens the backups. Keep a copy of it outside this Kubernetes cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passphrase_ref: Option<SecretKeyRef>,
    /// A volume for the backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<BackupVolume>,
    /// A bucket for the backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub s3: Option<S3Spec>,
}

/// A volume for backups: one that exists (`claimName`), or a new one (`size`).
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.claimName) != has(self.size)").message("a volume for backups must have exactly one of claimName and size"),
    validation = Rule::new("!has(self.storageClassName) || has(self.size)").message("storageClassName is for a new volume, which needs a size")
)]
pub struct BackupVolume {
    /// Name of a PersistentVolumeClaim in the same namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub claim_name: Option<String>,
    /// Size of a new volume. The operator creates the claim `<cluster>-backups`, lets it grow with this field, and never deletes its volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        regex(pattern = r"^[0-9]+(\.[0-9]+)?(Ki|Mi|Gi|Ti|k|M|G|T)?$")
    )]
    pub size: Option<String>,
    /// Storage class of a new volume. Default: the default class of the Kubernetes cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub storage_class_name: Option<String>,
}

/// A bucket of an S3-compatible store.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct S3Spec {
    /// Name of the bucket, which must exist.
    #[schemars(length(min = 1, max = 255), regex(pattern = r"^[A-Za-z0-9._-]+$"))]
    pub bucket: String,
    /// Folder in the bucket, such as `xmpp/calls`. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 512),
        regex(pattern = r"^[A-Za-z0-9._=-]+(/[A-Za-z0-9._=-]+)*$")
    )]
    pub prefix: Option<String>,
    /// URL of the store, such as `https://s3.example.test:9000`. Default: that of AWS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^https?://[^\s@]+$"))]
    pub endpoint: Option<String>,
    /// Region of the bucket. Default `us-east-1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 100), regex(pattern = r"^[A-Za-z0-9_-]+$"))]
    pub region: Option<String>,
    /// A Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, and `AWS_SESSION_TOKEN` if a backup needs one. Default, only for
    /// backups: the identity that the cloud gives to the service account in `podTemplate.spec.serviceAccountName`.
    #[serde(default, skip_serializing_if = "SecretRef::is_absent")]
    pub credentials_ref: SecretRef,
    /// The CA of the store's certificate. Default: the usual public ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<CaRef>,
    /// Further variables for `xmpp backup`, at most 16, such as `HTTPS_PROXY` or `AWS_VIRTUAL_HOSTED_STYLE_REQUEST`. Not for secrets.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub env: BTreeMap<String, String>,
}

/// A backup with which a cluster begins, from exactly one of `volume` and `s3`.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("has(self.volume) != has(self.s3)").message("restoreFrom must have exactly one of volume and s3"),
    validation = Rule::new("has(self.identityRef) != has(self.passphraseRef)").message("restoreFrom must have exactly one of identityRef and passphraseRef, which opens the backup")
)]
pub struct RestoreSpec {
    /// Name of the backup, such as `xmpp-20261221T030000Z-0123456789abcdef.backup`. Default: the newest one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 255),
        regex(pattern = r"^[A-Za-z0-9_][A-Za-z0-9._-]*\.backup$")
    )]
    pub name: Option<String>,
    /// A Secret with the private key that opens the backup, as `xmpp backup key` wrote it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_ref: Option<SecretKeyRef>,
    /// A Secret with the passphrase that opens the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passphrase_ref: Option<SecretKeyRef>,
    /// The volume with the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<ClaimRef>,
    /// The bucket with the backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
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
    pub(super) fn given_for_backups(&self, wanted: &'static str) -> impl Iterator<Item = &str> {
        let backup = self.backup.iter().flat_map(BackupSpec::named);
        let restore = self.restore_from.iter().flat_map(RestoreSpec::named);
        let named = backup.chain(restore);
        named.filter_map(move |named| (named.kind == wanted).then_some(named.name))
    }

    /// Whether Jobs connect to the members, to make backups or to restore one.
    #[must_use]
    pub const fn uses_backups(&self) -> bool {
        self.backup.is_some() || self.restore_from.is_some()
    }
}

impl<'a> Named<'a> {
    /// The key that a [`SecretKeyRef`] names.
    #[must_use]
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
        let ca = self.ca.iter().map(move |given| {
            let (kind, name, key) = given.place();
            Named {
                field: ca,
                kind,
                name,
                key,
            }
        });
        let is_named = !self.credentials_ref.is_absent();
        secret.into_iter().filter(move |_| is_named).chain(ca)
    }
}
