//! What the members know about the results of `xmpp backup`, and when a backup is overdue.
//!
//! Only the command knows whether a backup has reached its directory or bucket, so it reports that.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::time::Timestamp;

/// The results of the cluster's backups, as reported by `xmpp backup`.
#[skip_serializing_none]
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct BackupResults {
    /// When a member received the latest report.
    pub reported: Timestamp,
    /// When a member received the first report.
    pub first_reported: Timestamp,
    /// When a backup was last stored.
    pub last_success: Option<Timestamp>,
    /// Whether a scheduled backup has failed since then.
    pub failed: bool,
    /// The age at which the last backup is too old; 0 if monitoring is off. Absent until the first
    /// scheduled backup.
    pub max_age_seconds: Option<u32>,
}

impl BackupResults {
    /// The maximum age unless a report names another: a nightly backup may be half a day late.
    pub const DEFAULT_MAX_AGE_SECONDS: u32 = 36 * 3600;

    /// The time by which the next backup must succeed. `None` if backups are not monitored.
    #[must_use]
    pub fn deadline(&self) -> Option<Timestamp> {
        let max_age = self.max_age_seconds.filter(|it| *it > 0)?;
        let since = self.last_success.unwrap_or(self.first_reported);
        Some(Timestamp::from_unix_ms(
            since.unix_ms() + 1000 * u64::from(max_age),
        ))
    }
}
