//! The contacts of a user.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// The roster of a user, without the contacts that only come from shared groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Roster {
    /// The contacts, sorted by address.
    pub items: Vec<RosterItem>,
}

/// A contact in a roster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RosterItem {
    /// The contact's address.
    pub contact: String,
    /// The name under which the user sees the contact; empty if there is none.
    pub display_name: String,
    /// The groups into which the user has sorted the contact.
    pub groups: Vec<String>,
    /// Who sees whose presence: `none`, `to` (the user sees the contact's), `from` or `both`.
    pub subscription: String,
    /// Whether the user waits for the contact to approve a subscription.
    pub pending: bool,
}

/// A new or changed contact.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RosterChange {
    /// Name of the user.
    pub name: String,
    /// The contact: the name of a user, or any address.
    pub contact: String,
    /// The name under which the user sees the contact. Unchanged if omitted.
    pub display_name: Option<String>,
    /// The groups of the contact in this roster, at most 32. Unchanged if omitted.
    pub groups: Option<Vec<String>>,
    /// Whether both become each other's contacts and see each other's presence, without being
    /// asked. The contact must be a user of the cluster.
    #[serde(default)]
    pub mutual: bool,
}
