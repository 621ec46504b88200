//! The hook with which an application approves messages before their delivery.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;

/// The server that is asked before a message or item of a client is accepted.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApprovalHook {
    /// The URL; empty to remove the hook. A public address needs HTTPS.
    pub url: String,
    /// What happens to messages while the hook fails. Default `refuse`.
    #[serde(default)]
    pub fallback: ApprovalFallback,
    /// How long it has for an answer, in milliseconds: 100 to 5000. Default 2000.
    pub timeout_ms: Option<u32>,
    /// The CA certificates that the hook is verified with, in PEM; by default those of the system.
    pub ca: Option<String>,
    /// The signing secrets, as for a webhook. An application with both uses those of its webhook.
    pub secrets: Option<Vec<Secret>>,
}

/// What happens to messages while an approval hook fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ApprovalFallback {
    /// Their senders get a temporary error.
    #[default]
    Refuse,
    /// They pass unchecked.
    Allow,
}

/// How an approval hook has answered one node: in its last 100 checks within five minutes.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApprovalStatus {
    /// The name of the application.
    pub application: String,
    /// Whether messages pass while the hook fails.
    pub allows_on_failure: bool,
    /// The number of checks.
    pub checks: u32,
    /// The number of those that have failed.
    pub failures: u32,
    /// Whether the last one has failed.
    pub is_failing: bool,
    /// The cause of the last failure.
    pub cause: Option<String>,
    /// The median time of the others, in milliseconds.
    pub median_ms: Option<u32>,
}
