//! The level of the cluster, and the builds of its members.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The level of the cluster: which rules and formats are in force. It can rise when all members run builds that support
/// the next one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LevelStatus {
    /// The level in force.
    pub current: u16,
    /// The highest level that this node's build supports.
    pub supported: u16,
    /// Why the next level cannot come into force yet, one reason for each member that does not support it. Empty if it
    /// can, or if this node's build supports none.
    #[serde(default)]
    pub blocked_by: Vec<String>,
}

impl LevelStatus {
    /// The next level, if this node's build supports it.
    #[must_use]
    pub fn next(&self) -> Option<u16> {
        (self.supported > self.current).then(|| self.current + 1)
    }
}

/// The build that a member runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BuildStatus {
    /// The version, such as `0.2.0 (1a2b3c4)`; absent for releases before 0.2.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The highest level that it supports.
    pub supported: u16,
}
