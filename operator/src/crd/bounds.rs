//! Limits in the spec: those of the members, and those of one bridge.

use std::collections::BTreeMap;

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_node_api::admin::BridgeLimits;

/// Limits on stanzas, connections and queues.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(validation = Rule::new("(has(self.sessionQueueBytes) ? self.sessionQueueBytes : 16777216) >= 2 * (has(self.maxStanzaBytes) ? self.maxStanzaBytes : 262144)").message("limits.sessionQueueBytes must be at least twice limits.maxStanzaBytes"))]
pub struct LimitsSpec {
    /// Maximum stanza size in bytes. Default 262144.
    #[schemars(range(min = 10_000, max = 1_048_576))]
    pub max_stanza_bytes: Option<i64>,
    /// Maximum number of connections per member, counting both bridges and clients. Default: three
    /// times `expectedUsers` or 10000, whichever is higher.
    #[schemars(range(min = 1_000, max = 1_000_000))]
    pub connections: Option<i64>,
    /// Maximum number of stanzas queued for one bridge. Default 10000.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub session_queue_stanzas: Option<i64>,
    /// Maximum number of bytes queued for one bridge. Default 16777216.
    #[schemars(range(min = 65_536, max = 268_435_456))]
    pub session_queue_bytes: Option<i64>,
    /// Seconds to keep stanzas queued for a disconnected bridge before returning them to their
    /// senders as errors. Default 30.
    #[schemars(range(min = 5, max = 3_600))]
    pub detach_timeout_seconds: Option<i64>,
    /// Memory budgets by module name, such as `roster: 256Mi`. The container's memory limit must
    /// be at least twice the sum of the budgets. Changes do not restart pods. Modules that are
    /// not listed keep their current budget. The default budgets are calculated from
    /// `expectedUsers`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub budgets: BTreeMap<String, Size>,
}

/// A quantity of bytes.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
pub struct Size(
    #[serde(deserialize_with = "super::forms::text")]
    #[schemars(schema_with = "super::forms::bytes")]
    pub String,
);

/// Limits of one bridge.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct BridgeLimitsSpec {
    /// Maximum number of stanzas per second that the bridge may send. Excess traffic is delayed,
    /// not rejected.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub stanzas_per_second: Option<i64>,
    /// Maximum number of bytes per second that the bridge may send. Excess traffic is delayed, not
    /// rejected.
    #[schemars(range(min = 1024, max = 1_073_741_824))]
    pub bytes_per_second: Option<i64>,
    /// Maximum number of stanzas queued for the bridge. Values above `limits.sessionQueueStanzas`
    /// have no effect.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub queue_stanzas: Option<i64>,
    /// Maximum number of bytes queued for the bridge. Values above `limits.sessionQueueBytes` have
    /// no effect.
    #[schemars(range(min = 65_536, max = 268_435_456))]
    pub queue_bytes: Option<i64>,
}

impl BridgeLimitsSpec {
    /// The limits of the bridge in the form of the admin API. The API server enforces the CRD's
    /// bounds; here, only a value that does not fit the unsigned type counts as absent.
    pub fn bounds(&self) -> BridgeLimits {
        let as_u32 = |value: Option<i64>| u32::try_from(value?).ok();
        let as_u64 = |value: Option<i64>| u64::try_from(value?).ok();
        BridgeLimits {
            stanzas_per_second: as_u32(self.stanzas_per_second),
            bytes_per_second: as_u64(self.bytes_per_second),
            queue_stanzas: as_u32(self.queue_stanzas),
            queue_bytes: as_u64(self.queue_bytes),
        }
    }
}
