//! How an import follows the changes that its source has had since an earlier import.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::transfer::{Imported, Record};

/// Maximum number of users or rooms in a response of `list_imported`.
pub const IMPORTED_PAGE: usize = 5000;
/// Maximum number of names in a [`Differences`].
pub const MAX_NAMES: usize = 10_000;

/// The rights and settings of users and rooms in a source.
///
/// An entry that came from this source and is unchanged in the cluster follows the source. All
/// other entries stay.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Merge {
    /// The name of the source, at most 4096 bytes. It is recorded for the users and rooms that
    /// have no source yet.
    pub source: String,
    /// The names that this source had in earlier imports.
    pub follows: Vec<String>,
    /// Records of the kinds `user`, `room`, `contacts`, `blocked` and `node`. All such records of
    /// an owner must be in one request. The items of nodes are ignored.
    pub records: Vec<Record>,
    /// The addresses of the users and rooms that the source no longer has. The users are disabled,
    /// and the rooms are destroyed.
    pub missing: Vec<String>,
    /// The addresses of the owners from which no entry may be removed.
    pub incomplete: Vec<String>,
    /// The topics, such as `contacts`, of which no entry may be removed.
    pub keep: Vec<String>,
    /// Whether to report the changes without making them.
    pub dry_run: bool,
    /// Whether to omit the changes that would give access back, and report them as `unconfirmed`.
    /// Requires level 7.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keep_withdrawn: bool,
    /// Whether a repeated import adds the users and rooms that were removed here.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub include_erased: bool,
    /// When the export was written. All that an export grants counts as given back if a newer one
    /// was imported before.
    pub written: Option<crate::time::Timestamp>,
    /// The users that were removed in the cluster and that this import adds again, which a dry run
    /// lists in `removed_users`. If it is given, the names of all other removed users get no
    /// rights.
    pub returning: Option<std::collections::BTreeSet<String>>,
    /// The names of all nodes that the source has in these publish-subscribe services. Other
    /// imported nodes there are reported as `kept`.
    pub pubsub_nodes: Option<BTreeMap<String, std::collections::BTreeSet<String>>>,
}

/// The result of a [`Merge`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Merged {
    /// The same as for an import.
    pub imported: Imported,
    /// How the existing users and rooms differed from the source.
    pub differences: Vec<Differences>,
    /// The record indexes of the users that were skipped because their names now belong to others.
    /// Send no further records of them.
    pub reused: Vec<usize>,
    /// The number of entries that these users and rooms had, by topic.
    pub entries: BTreeMap<String, u64>,
    /// The record indexes of the users and rooms that were not added, and of the PEP nodes that
    /// were not changed, because of `keep_withdrawn`. Send no further records of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<usize>,
    /// The members and subscribers of PEP nodes whose names now belong to others or to nobody.
    /// Omit them from further records.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reused_readers: Vec<String>,
}

/// The entries of one topic that differed from the source and have the same outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Differences {
    /// `users`, `accounts`, `passwords`, `shared_groups`, `contacts`, `blocked_addresses`,
    /// `display_names`, `room_groups`, `pep_nodes`, `rooms`, `room_settings`, `room_archives`,
    /// `pubsub_nodes`, `pubsub_settings`,
    /// `affiliations`, `ban_reasons` or `reserved_nicknames`; or `removed_users` and
    /// `reused_names` for names that were freed in the cluster. `reused_rights` has the
    /// contacts and affiliations that were not given to the new user of such a name, and
    /// `failed_changes` the changes that the cluster has refused. `locked_users` has the
    /// changed users who stay disabled by their directory. `vacant_rights` and
    /// `confusable_rights` are like `reused_rights`, for names that nobody has now or can
    /// have.
    pub topic: String,
    /// What became of the entries.
    pub outcome: MergeOutcome,
    /// The number of entries.
    pub count: u64,
    /// The owner, the name and both values of each of the first 10 000 entries, for people.
    pub names: Vec<String>,
}

/// What became of an entry that differed from the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MergeOutcome {
    /// It was added or replaced.
    Updated,
    /// It was removed. For a user, this means disabled.
    Removed,
    /// It was not removed because of `keep` or `incomplete`. Reported only if it affects rights or
    /// visibility.
    Withheld,
    /// It stays, because it was changed in the cluster or has another origin. Reported only if it
    /// affects rights or visibility.
    Kept,
    /// It was not changed because of `keep_withdrawn`.
    Unconfirmed,
}

/// A user or a room that came from an import.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImportedOwner {
    /// Its bare address.
    pub owner: String,
    /// The name of its source; empty if the import recorded none.
    pub source: String,
    /// Whether it is a user whose password is from the source.
    pub has_password: bool,
}
