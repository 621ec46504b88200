//! The level of the cluster, and the builds of its members.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The cluster level, which determines the rules and formats in use. It can be raised when all
/// members support the next level.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LevelStatus {
    /// The current level.
    pub current: u16,
    /// The highest level that this node's build supports.
    pub supported: u16,
    /// Why the level cannot be raised, with one reason for each member that does not support the
    /// next level. Empty if the level can be raised, or if this node supports no higher level.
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
    /// The highest level that the build supports.
    pub supported: u16,
}
