//! The records that the Kubernetes operator keeps with the cluster's data.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Secret;

/// The records of the Kubernetes operator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OperatorRecords {
    /// The values by name. Only the operator knows their format.
    pub records: BTreeMap<String, Secret>,
}
