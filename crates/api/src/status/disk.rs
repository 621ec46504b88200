//! A node's disk: its speed, its free space, and what it has not finished yet.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// Latency and free space of a node's disk. Latency is measured over the last 512 syncs of the log.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DiskStatus {
    /// Number of measured syncs, at most 512.
    pub syncs: u32,
    /// Median duration, in microseconds.
    pub sync_p50_us: u64,
    /// 99th percentile of the duration, in microseconds.
    pub sync_p99_us: u64,
    /// The configured `timing.heartbeat` in microseconds. Sync latency should be well below this
    /// value.
    pub heartbeat_us: u64,
    /// Free space in the data directory in bytes, if available.
    pub free_bytes: Option<u64>,
    /// The write or sync in progress. If there are several, a hung operation is reported first.
    pub pending: Option<PendingWrite>,
}

/// A write or sync in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingWrite {
    /// The file being written.
    pub file: DiskFile,
    /// Elapsed time in milliseconds.
    pub age_ms: u64,
    /// Whether the operation has run so long that the disk is considered hung.
    pub hangs: bool,
}

/// A kind of file that a node writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DiskFile {
    /// The Raft log, including the vote.
    Log,
    /// A snapshot.
    Snapshot,
    /// Any other file in the data directory.
    #[serde(other)]
    Other,
}

impl fmt::Display for PendingWrite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self.file {
            DiskFile::Log => "a log write",
            DiskFile::Snapshot => "a snapshot write",
            DiskFile::Other => "an operation in node.dir",
        };
        write!(
            f,
            "{what} has not completed after {} s",
            self.age_ms / 1_000
        )
    }
}
