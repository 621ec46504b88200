//! The accounts of the web pages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A web account with its effective settings on the responding node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebAccount {
    /// The account's name.
    pub name: String,
    /// The account's role.
    pub role: WebRole,
    /// Whether the account is replicated with this password and role. If false, it comes from the
    /// node's password file.
    pub replicated: bool,
}

/// The permissions of a web account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WebRole {
    /// The account may see the pages.
    ReadOnly,
    /// The account may also make changes, and download backups.
    Admin,
}
