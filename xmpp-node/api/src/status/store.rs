//! The store of messages, items of PEP and files, as a node uses it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The store of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoreStatus {
    /// The database that answers.
    pub backend: StoreBackend,
    /// Whether it does its work.
    pub state: StoreState,
    /// The cause of the state, such as a database error, or the reason why a move cannot finish.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The number of the last record that it has synced.
    pub cursor: u64,
    /// The number of the last record of the journal.
    pub last: u64,
    /// The bytes of the database.
    pub bytes: u64,
    /// The database to which the rows are being moved, and the last record that it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moving: Option<(StoreBackend, u64)>,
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

/// How a store is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum StoreState {
    /// The store has all records removed from the journal, and accepts new records.
    #[default]
    Complete,
    /// It copies what it lacks from another member.
    Filling,
    /// It falls behind the journal, or does not answer.
    Slow,
    /// The store's disk has too little space.
    Full,
    /// The database cannot be opened, read or written.
    Failed,
    /// It lacks records that no member has.
    Gap,
}
