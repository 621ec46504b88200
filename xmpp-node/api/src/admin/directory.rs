//! The directory of a company, by which the users of a domain log in.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Asks a node to try the directory of a domain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TryDirectory {}

/// What the node has found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DirectoryReport {}
