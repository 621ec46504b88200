//! A snapshot that a node receives from the leader.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The progress of a snapshot transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct IncomingSnapshot {
    /// Bytes received so far. It equals `total_bytes` while the node installs the snapshot.
    pub received_bytes: u64,
    /// Size of the snapshot in bytes.
    pub total_bytes: u64,
}
