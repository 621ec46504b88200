//! What people who chat expect beside text: history, PEP, files, push, and their own passwords.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Secret;

/// The chat services. All are disabled in a new cluster. In a request, omitted services default to
/// enabled, except uploads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Chat {
    /// Whether messages of users and rooms are archived (XEP-0313).
    pub archive: bool,
    /// Archive retention in days, 1 to 36500. By default, messages are kept indefinitely.
    pub archive_days: Option<u32>,
    /// Whether `archive_days` also ends offline messages. Unchanged if omitted. Unless it is
    /// set, a retention switches it on. Requires level 9.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expire_offline: Option<bool>,
    /// Daily quota per user for messages and other data added to the store, in bytes. Default 100
    /// MiB.
    pub archive_daily_bytes: Option<u64>,
    /// Whether to enable PEP (XEP-0163), which OMEMO, bookmarks, avatars and vCards require.
    pub pep: bool,
    /// File upload settings (XEP-0363). If omitted, uploads are disabled.
    pub upload: Option<Upload>,
    /// Whether clients may register for push notifications (XEP-0357).
    pub push: bool,
    /// Whether users may change their own passwords (XEP-0077).
    pub password_change: bool,
}

impl Default for Chat {
    fn default() -> Self {
        Self {
            archive: true,
            archive_days: None,
            expire_offline: None,
            archive_daily_bytes: None,
            pep: true,
            upload: None,
            push: true,
            password_change: true,
        }
    }
}

/// File upload settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Upload {
    /// The public URL of the nodes' HTTPS port, such as `https://chat.example.test`. Files are
    /// served under `/upload`.
    pub url: String,
    /// Maximum file size. Default 64 MiB or the lower of the two quotas, or 1 GiB with an S3
    /// bucket.
    pub file_bytes: Option<u64>,
    /// Daily upload quota per user; a bridge has ten times as much. Default ten times the maximum
    /// file size.
    pub daily_bytes: Option<u64>,
    /// Maximum total size of all files. By default, they can take up to four fifths of the
    /// space that each member's disk has for the store. In PostgreSQL, 4 MiB per user but at
    /// least 4 GiB; no limit with an S3 bucket.
    pub total_bytes: Option<u64>,
    /// File retention in days. With the default, 0, a file lasts as long as a stored message
    /// names it. Other files follow the retention of archives, but last at least 30 days.
    pub days: u32,
    /// The S3 bucket for the files. By default, files are kept in the store.
    pub bucket: Option<UploadBucket>,
}

impl Upload {
    /// The retention that was chosen for files, if there is one.
    ///
    /// Without one, the field is 0.
    #[must_use]
    pub fn own_days(&self) -> Option<u32> {
        Some(self.days).filter(|it| *it > 0)
    }

    /// [`Self::file_bytes`], or its default.
    #[must_use]
    pub fn file_limit(&self) -> u64 {
        let default = if self.bucket.is_some() {
            1 << 30
        } else {
            // A quota of 10 MiB or more must not need a file size beside it.
            let quotas = self.daily_bytes.into_iter().chain(self.total_bytes);
            quotas.fold(64 << 20, u64::min).max(10 << 20)
        };
        self.file_bytes.unwrap_or(default)
    }

    /// [`Self::daily_bytes`], or its default.
    #[must_use]
    pub fn daily_limit(&self) -> u64 {
        self.daily_bytes
            .unwrap_or_else(|| self.file_limit().saturating_mul(10))
    }

    /// [`Self::total_bytes`], or its lowest default; `None` if there is no limit.
    #[must_use]
    pub fn total_limit(&self) -> Option<u64> {
        self.total_bytes
            .or_else(|| self.bucket.is_none().then_some(4 << 30))
    }
}

/// An S3 bucket for uploaded files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UploadBucket {
    /// The URL of the S3 endpoint, which must also be reachable by clients.
    pub endpoint: String,
    /// The name of the bucket.
    pub name: String,
    /// The bucket's region. Default `us-east-1`.
    #[serde(default)]
    pub region: Option<String>,
    /// The key prefix in the bucket, such as `chat/files`; none by default. Requires level 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// CA certificates in PEM format to trust for the endpoint, in addition to the system CAs.
    /// Requires level 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// The id of the access key.
    pub access_key_id: String,
    /// The secret access key; always empty in responses. An empty value with an unchanged key ID
    /// keeps the stored key.
    pub secret_access_key: Secret,
}
