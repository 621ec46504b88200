//! The section on the embedded store.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// `[store]`: where this node stores messages, PEP items and files when the store is enabled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Store {
    /// Directory for the store, such as a second volume; must exist. The store is moved there at
    /// the next start. Default `node.dir`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// Minimum free disk space in bytes. In `node.dir`, the store also reserves space for two
    /// snapshots. Default 268 435 456.
    pub reserve_bytes: u64,
}

impl Default for Store {
    fn default() -> Self {
        Self {
            dir: None,
            reserve_bytes: 256 << 20,
        }
    }
}

impl Store {
    /// The disk space in bytes that the store leaves free, given the size of the last snapshot.
    #[must_use]
    pub const fn reserve(&self, snapshot_bytes: u64) -> u64 {
        // The default reserve has space for snapshots of this size. A full store lets the journal
        // in them grow to it, and must not need more space for that before it goes on.
        const COVERED_SNAPSHOT_BYTES: u64 = 64 << 20;
        let snapshots = match self.dir {
            Some(_) => 0,
            None => 2 * snapshot_bytes.saturating_sub(COVERED_SNAPSHOT_BYTES),
        };
        self.reserve_bytes.saturating_add(snapshots)
    }

    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}
