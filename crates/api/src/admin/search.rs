//! Searches for users and rooms, whose results come in pages.
//!
//! Results are sorted by domain and name. A page begins after an address, so one that is added or
//! removed meanwhile makes no other appear twice or not at all.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Rooms, UserDetails};

/// The maximum page size.
pub const MAX_PAGE: u32 = 1000;
/// The default page size.
pub const DEFAULT_PAGE: u32 = 100;

/// Filters and pagination for users or rooms. An empty object selects the first page, unfiltered.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Search {
    /// Text in the address, display name, groups or room title. Case and accents are ignored.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Selects only addresses in this domain.
    pub domain: Option<String>,
    /// Selects only users or rooms in this state.
    pub only: Option<Only>,
    /// Selects only the rooms of which this user is an owner, an admin, a member or an occupant.
    /// Only `find_rooms` takes it.
    pub member: Option<String>,
    /// The value of `next` from the previous page.
    pub after: Option<String>,
    /// Maximum number of entries: 1 to 1000, by default 100.
    pub limit: Option<u32>,
}

/// A state filter for a [`Search`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Only {
    /// Users with a session, or rooms with an occupant.
    Online,
    /// Disabled users. This filter matches no rooms.
    Disabled,
}

/// A page of users, excluding anonymous users.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UserPage {
    /// The users.
    pub users: Vec<UserDetails>,
    /// The value of `after` for the next page; absent on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The total number of users in the cluster, or in an application's domains, regardless of
    /// filters.
    pub total: u64,
}

/// A page of rooms.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoomPage {
    /// All services, and the rooms of this page.
    #[serde(flatten)]
    pub rooms: Rooms,
    /// The value of `after` for the next page; absent on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// The total number of rooms in the cluster, or in an application's domains, regardless of
    /// filters.
    pub total: u64,
}
