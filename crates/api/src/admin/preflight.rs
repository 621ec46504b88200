//! What a node reports about a change before it is made.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Whether users could be added. Names are spelled as in the request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct UserCheck {
    /// The names that are available, each by itself.
    pub available: Vec<String>,
    /// The names that would be rejected, each with the reason. The remaining users exist.
    pub rejected: BTreeMap<String, String>,
    /// Number of users that the cluster can still add.
    pub space: u64,
}

/// What the removal of a domain takes from users of other domains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct DomainRemoval {
    /// Up to 20 rooms that are removed with the domain, and have members or occupants from other
    /// domains.
    pub shared_rooms: Vec<String>,
    /// Number of further such rooms.
    pub more: u64,
    /// Number of publish-subscribe nodes that are erased with the domain.
    pub pubsub_nodes: u64,
}

impl DomainRemoval {
    /// The report for all of these rooms, and so many publish-subscribe nodes.
    #[must_use]
    pub fn new(mut shared_rooms: Vec<String>, pubsub_nodes: u64) -> Self {
        let more = shared_rooms.len().saturating_sub(MAX_LISTED_ROOMS) as u64;
        shared_rooms.truncate(MAX_LISTED_ROOMS);
        Self {
            shared_rooms,
            more,
            pubsub_nodes,
        }
    }

    /// A sentence without its full stop; `None` if nobody else loses a room or a node.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let rooms = self.shared_rooms.join(", ");
        let more = match self.more {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let rooms = (!rooms.is_empty()).then(|| {
            format!("Users of other domains will lose rooms that they use: {rooms}{more}")
        });

        let nodes = self.pubsub_nodes;
        let nodes = (nodes > 0)
            .then(|| format!("The domain's publish-subscribe nodes ({nodes}) will be erased"));
        rooms
            .into_iter()
            .chain(nodes)
            .reduce(|a, b| format!("{a}. {b}"))
    }
}

const MAX_LISTED_ROOMS: usize = 20;
