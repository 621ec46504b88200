//! The store of messages, items of PEP and files, as a node uses it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// The store of a node.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreStatus {
    /// The database in use.
    pub backend: StoreBackend,
    /// The health of the store.
    pub state: StoreState,
    /// The cause of the state, such as a database error, or the reason why a move cannot finish.
    pub cause: Option<String>,
    /// Sequence number of the last record synced to the store.
    pub cursor: u64,
    /// Sequence number of the last record in the journal.
    pub last: u64,
    /// Size of the database in bytes.
    pub bytes: u64,
    /// The target database of a move in progress, and the sequence number of its last record.
    pub moving: Option<(StoreBackend, u64)>,
    /// The background check. Absent for PostgreSQL, and on members of 0.5.0 or earlier.
    pub check: Option<super::StoreCheck>,
}

/// A kind of database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum StoreBackend {
    /// A file on each node.
    #[default]
    Sqlite,
    /// One server for all nodes.
    Postgresql,
}

/// The health of a store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StoreState {
    /// The store has all records removed from the journal, and accepts new records.
    #[default]
    Complete,
    /// The store is copying missing data from another member.
    Filling,
    /// The store lags behind the journal or does not respond.
    Slow,
    /// The store's disk has too little space.
    Full,
    /// The database cannot be opened, read or written.
    Failed,
    /// The store is missing records that no member can provide.
    Gap,
}
