//! Keys of the configuration file that settings of the cluster override.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A key in a node's configuration file that is overridden by a cluster setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OverriddenKey {
    /// The key, such as `clients.anonymous`.
    pub key: String,
    /// The value in the configuration file, in human-readable form.
    pub file: String,
    /// The effective value, in human-readable form.
    pub cluster: String,
    /// The command that changes the effective value.
    pub fix: String,
}

impl std::fmt::Display for OverriddenKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            key, file, cluster, ..
        } = self;
        write!(
            f,
            "{key} has no effect: the configuration file sets {file}, but the cluster-wide value is {cluster}"
        )
    }
}
