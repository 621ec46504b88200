//! Invitations, by which further hosts join a cluster.

use std::ops::RangeInclusive;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;
use crate::time::Timestamp;

/// Creates an invitation or revokes all invitations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Invite {
    /// How long the invitation is valid: 1 to 86400 seconds; by default 3600.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_seconds: Option<u32>,
    /// Whether to revoke the invitations of all members instead of creating one.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub revoke: bool,
}

impl Invite {
    /// The default of [`Self::valid_seconds`].
    pub const DEFAULT_VALID_SECONDS: u32 = 3_600;
    /// The bounds of [`Self::valid_seconds`].
    pub const SECONDS: RangeInclusive<u32> = 1..=86_400;
}

/// A new invitation, or the result of a revocation.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Invitation {
    /// The argument for `xmpp join`. Keep it secret: it allows a host to join and read all data.
    pub invitation: Option<Secret>,
    /// When the invitation expires.
    pub expires: Option<Timestamp>,
    /// How many valid invitations were revoked.
    pub revoked: Option<u32>,
    /// The unreachable members, whose invitations were not revoked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<String>,
}
