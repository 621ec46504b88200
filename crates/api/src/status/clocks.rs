//! The members' clocks, and whether the cluster trusts them enough to erase data by age.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The members' clocks, as seen by one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClockStatus {
    /// The clocks of this node and of the members that have reported their time.
    pub members: Vec<MemberClock>,
    /// Present while no stored data is erased by age.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<ExpiryHold>,
}

/// The clock of one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberClock {
    /// Name of the member.
    pub name: String,
    /// How far the clock is ahead of the cluster's time; negative if it is behind.
    pub offset_ms: i64,
    /// Whether the offset is so large that the cluster ignores this clock.
    pub wrong: bool,
}

/// A suspension of erasure by age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExpiryHold {
    /// Why the time is not trusted.
    pub cause: HoldCause,
    /// The time until erasure resumes; absent if that depends on the clocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remaining_seconds: Option<u64>,
}

/// Why no stored data is erased by age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HoldCause {
    /// No majority of the voters agrees on the time.
    NoMajority,
    /// The time has jumped by more than a day.
    Jump,
    /// A cause that only a later release knows.
    #[serde(other)]
    Other,
}
