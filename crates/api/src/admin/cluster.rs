//! Settings of the whole cluster that change while it runs: limits, budgets and contact addresses.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Queue limits and module budgets. The limits correspond to the keys of the same names in
/// `[limits]`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterLimits {
    /// Maximum number of stanzas queued for one session.
    pub session_queue_stanzas: u64,
    /// Maximum number of bytes queued for one session.
    pub session_queue_bytes: u64,
    /// Maximum number of bytes queued for all sessions together.
    pub state_bytes: u64,
    /// The budgets by module name.
    pub budgets: BTreeMap<String, Budget>,
}

/// The usage and limit of a module, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Budget {
    /// The bytes in use.
    pub used: u64,
    /// The limit.
    pub limit: u64,
}

/// New values for [`ClusterLimits`]. Omitted values are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct LimitChange {
    /// Maximum number of stanzas queued for one session.
    pub session_queue_stanzas: Option<usize>,
    /// Maximum number of bytes queued for one session.
    pub session_queue_bytes: Option<usize>,
    /// Maximum number of bytes queued for all sessions together.
    pub state_bytes: Option<usize>,
    /// Budgets in bytes by module name; `null` restores the default, which follows from the
    /// expected number of users.
    pub budgets: BTreeMap<String, Option<u64>>,
}

/// Contact URIs by purpose (XEP-0157), such as `admin` and `abuse`.
pub type Contacts = BTreeMap<String, Vec<String>>;
