//! How much a cluster stores, and how much it may store.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Budget;
use crate::status::StoreStatus;
use crate::time::Timestamp;

/// Storage usage, as seen by one node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Storage {
    /// The number of users.
    pub users: u64,
    /// Maximum number of users: `clients.users` of this node.
    pub max_users: u64,
    /// The reported store status by member name; empty if the cluster has no store.
    pub stores: BTreeMap<String, StoreStatus>,
    /// The members whose store is in an unknown state, because they have not reported it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_stores: Vec<String>,
    /// Storage used by uploaded files; absent if there are no files and uploads are disabled.
    pub files: Option<FileUsage>,
    /// While earlier messages are indexed after an upgrade, the percentage that is done. Until
    /// then, no file is deleted with its messages.
    pub indexed_percent: Option<u8>,
    /// Memory usage on each node, by module name.
    pub budgets: BTreeMap<String, Budget>,
    /// Free disk space of this node in bytes, if available.
    pub free_bytes: Option<u64>,
    /// When this node last sent a complete backup. Backups from other members are not included,
    /// and the file may no longer exist.
    pub last_backup: Option<Timestamp>,
}

/// Which members have started to check their stores.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StartedChecks {
    /// The names of the members that have started a pass, sorted.
    pub started: Vec<String>,
    /// For each other member, by name, why it has not started one.
    pub skipped: BTreeMap<String, String>,
}

/// Storage used by uploaded files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileUsage {
    /// Size in bytes of the files in the store.
    pub store_bytes: u64,
    /// Size in bytes of the files in the S3 bucket.
    pub bucket_bytes: u64,
    /// Maximum total size of all files; absent if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u64>,
}

/// The upload status and settings. The settings are kept while uploads are disabled.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadState {
    /// Whether clients can upload files.
    pub enabled: bool,
    /// The latest settings; absent if uploads were never configured. If uploads to an S3 bucket
    /// were disabled before level 6 and the bucket has no files, only `days` is kept, and
    /// `url` is empty.
    pub settings: Option<super::Upload>,
    /// The limits in force, with defaults applied; absent while uploads are disabled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<UploadLimits>,
}

/// The limits of file uploads that are in force.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UploadLimits {
    /// Maximum file size.
    pub file_bytes: u64,
    /// Daily upload quota per user.
    pub daily_bytes: u64,
    /// Maximum total size of all files; absent if there is no limit.
    pub total_bytes: Option<u64>,
}
