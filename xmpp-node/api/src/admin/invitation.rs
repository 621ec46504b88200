//! Invitations, by which further hosts join a cluster.

use std::ops::RangeInclusive;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Secret;
use crate::time::Timestamp;

/// Asks a node for an invitation, or ends all invitations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Invite {
    /// How long the invitation is valid: 1 to 86400 seconds; by default 3600.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_seconds: Option<u32>,
    /// Whether to end the invitations of all members, and to make none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub revoke: bool,
}

impl Invite {
    /// The default of [`Self::valid_seconds`].
    pub const USUAL_SECONDS: u32 = 3_600;
    /// The bounds of [`Self::valid_seconds`].
    pub const SECONDS: RangeInclusive<u32> = 1..=86_400;
}

/// A new invitation, or what has become of the former ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Invitation {
    /// What `xmpp join` takes. Whoever has it can become a member, and so read everything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invitation: Option<Secret>,
    /// When it expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires: Option<Timestamp>,
    /// How many valid invitations were revoked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revoked: Option<u32>,
    /// The members that could not be told to revoke theirs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<String>,
}
