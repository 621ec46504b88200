//! What a restored cluster leaves to its original, which may still run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a restored cluster holds back until it is told that it replaces its original.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HeldBack {
    /// The number of deletions that wait for the bucket; absent without a bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletions: Option<u64>,
    /// Whether events wait instead of being posted to webhooks.
    pub webhooks: bool,
}

impl HeldBack {
    /// What the cluster does not do, as a sentence without its full stop.
    #[must_use]
    pub fn described(&self) -> String {
        let parts = [
            self.deletions.map(|_| "deletes no files in the bucket"),
            self.webhooks.then_some("calls no webhooks"),
        ];
        let parts: Vec<&str> = parts.into_iter().flatten().collect();
        format!(
            "this cluster was restored and its original may still run, so it {}",
            parts.join(", and ")
        )
    }
}
