//! The accounts of the web pages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An account, as it is in force on the answering node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebAccount {
    /// The account's name.
    pub name: String,
    /// The account's role.
    pub role: WebRole,
    /// Whether the account is replicated with this password and role. If false, it comes from the node's password file.
    pub replicated: bool,
}

/// What an account may do on the pages of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WebRole {
    /// The account may see the pages.
    ReadOnly,
    /// The account may also make changes, and download backups.
    Admin,
}
