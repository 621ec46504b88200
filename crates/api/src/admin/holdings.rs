//! What a name has in rooms and publish-subscribe nodes, which passes to a new user and ends with
//! a removed one.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// What some names have in rooms and publish-subscribe nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Holdings {
    /// At most 10 000 entries.
    pub holdings: Vec<Holding>,
    /// Whether there may be more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

/// What one name has in one room or node. Memberships that come from groups are omitted.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Holding {
    /// The address of the user, who need not exist.
    pub user: String,
    /// The address of the room, or of the node's service.
    pub address: String,
    /// The name of the node; absent for a room.
    pub node: Option<String>,
    /// The user's affiliation, which may be `outcast`.
    pub affiliation: Option<String>,
    /// Whether the user is the only owner.
    pub last_owner: bool,
    /// Whether the user is subscribed to the node.
    pub subscribed: bool,
    /// The number of the node's items that the user has published or replaced last.
    pub items: u64,
    /// The IDs of up to 10 of them.
    pub item_ids: Vec<String>,
}

impl Holding {
    /// The room or the node in human-readable form.
    #[must_use]
    pub fn place(&self) -> String {
        match &self.node {
            Some(node) => format!("the node {node:?} at {}", self.address),
            None => format!("the room {}", self.address),
        }
    }

    /// The items in human-readable form, if there are any.
    #[must_use]
    pub fn described_items(&self) -> Option<String> {
        let ids: Vec<String> = self.item_ids.iter().map(|it| format!("{it:?}")).collect();
        let ids = ids.join(", ");

        match self.items {
            0 => None,
            1 => Some(format!("the item {ids}")),
            all if all == self.item_ids.len() as u64 => Some(format!("the items {ids}")),
            all => Some(format!("{all} items (including {ids})")),
        }
    }
}

impl Holdings {
    /// What others lose if these users are removed, as one clause for each loss.
    #[must_use]
    pub fn losses(&self) -> Vec<String> {
        let mut all = Vec::new();
        for it in &self.holdings {
            let items = it.described_items();
            all.extend(items.map(|items| format!("{} loses {items}", it.place())));
            all.extend(
                it.last_owner
                    .then(|| format!("{} loses its only owner", it.place())),
            );
        }

        if all.len() > MAX_SHOWN_LOSSES {
            let more = all.split_off(MAX_SHOWN_LOSSES).len();
            all.push(format!("there are {more} more such losses"));
        }
        if self.incomplete {
            all.push("the user has too many rooms and nodes to check them all".to_owned());
        }
        all
    }
}

/// The number of losses that are named.
const MAX_SHOWN_LOSSES: usize = 50;
