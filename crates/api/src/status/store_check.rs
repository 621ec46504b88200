//! The background check that compares the members' embedded stores and repairs them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::time::Timestamp;

/// The state of the background check of a member's store.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreCheck {
    /// The progress in percent of the pass that is running or requested; absent between passes.
    pub running: Option<u8>,
    /// The number of records that the running pass has checked.
    pub checked: u64,
    /// The number of full passes that have ended.
    pub passes: u64,
    /// The last full pass; absent until the first one has ended.
    pub last: Option<StorePass>,
    /// Whether no full pass has ended for much longer than usual.
    pub overdue: bool,
}

/// The result of a full pass over a member's store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StorePass {
    /// When the pass started.
    pub started: Timestamp,
    /// When it ended.
    pub ended: Timestamp,
    /// The number of records that it checked.
    pub records: u64,
    /// How many of them it could not compare with another member, and checked only locally.
    pub uncompared: u64,
    /// The number of records that were restored or removed.
    pub repaired: u64,
    /// How often the file and its indexes were rebuilt.
    pub rebuilds: u64,
    /// The number of places that remained damaged, because no intact copy was found.
    pub damaged: u64,
}
