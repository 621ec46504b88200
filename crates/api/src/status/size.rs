//! The expected number of users, and the limits that follow from it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// The size of the cluster, and the limits in effect on this node.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SizeStatus {
    /// The expected number of users. Omitted if the cluster has the default, 10 000.
    pub expected_users: Option<u32>,
    /// The current number of users, excluding anonymous users.
    pub users: u64,
    /// Maximum number of users.
    pub max_users: u64,
    /// Maximum number of rooms that clients and bridges create. Below level 8, all rooms count.
    pub max_rooms: u64,
    /// The number of rooms at which administrators, applications and imports can create no more.
    pub room_capacity: Option<u64>,
    /// Maximum number of connections to this node. The open file limit may have lowered it.
    pub max_connections: u64,
    /// The memory of the host or the limit of the node's control group, whichever is lower.
    /// Omitted if unknown.
    pub memory_bytes: Option<u64>,
}
