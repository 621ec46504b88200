//! What the users of a domain may do without an administrator.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What the users of a domain may do without an administrator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SelfService {
    /// Whether they can search for each other.
    pub search: bool,
    /// Whether they can delete their own accounts.
    pub self_removal: bool,
    /// Whether one invitation can create several accounts.
    pub multi_use_invitations: bool,
}

impl SelfService {
    /// Whether nothing is allowed.
    #[must_use]
    pub fn is_off(&self) -> bool {
        *self == Self::default()
    }
}

/// The name of the operator's record of users.
pub const USER_RECORD: &str = "users";

/// Whether the operator would put a user back into service, according to its [`USER_RECORD`].
/// `None` if the record cannot be read.
#[must_use]
pub fn is_manifest_user(record: &str, name: &str) -> Option<bool> {
    let record: serde_json::Value = serde_json::from_str(record).ok()?;
    let entry = record.get("users")?.get(name);
    Some(entry.is_some_and(|it| it["removal"].is_null() && it["unused_since"].is_null()))
}
