//! A node that has stopped because its state differs from that of other members.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// A state mismatch between members. The affected node stops serving and voting, and leaves its
/// data unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Divergence {
    /// Names of the members whose states differ from this node's.
    pub from: Vec<String>,
    /// Index of the last applied entry when the mismatch was detected.
    pub index: u64,
    /// When the node stopped.
    pub since: Timestamp,
    /// Whether the node has stopped permanently because no majority can share its state. If false,
    /// it is waiting for more voters.
    pub decided: bool,
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let from = self.from.join(", ");
        let index = self.index;
        write!(f, "its state differs from that of {from} at entry {index}")?;
        match self.decided {
            true => Ok(()),
            false => f.write_str(", and neither state has a majority"),
        }
    }
}

/// The reason of a member that is not ready because of a [`Divergence`].
pub const DIFFERS: &str = "its state differs from that of other members";
