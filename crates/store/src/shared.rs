//! What a database needs beside [`Database`] if it is outside the nodes, so that other clusters can
//! reach it too.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{Database, Error};

/// A time in which a cluster uses a database. A new one begins when the cluster moves there, and
/// when it is recovered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Epoch {
    /// A random number other than 0.
    pub id: u64,
    /// The last record of earlier epochs that stays. A recovered cluster may not know the later
    /// ones.
    pub keeps: u64,
}

/// Who uses a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Owner {
    /// The id of the cluster.
    pub cluster: String,
    /// The id of its epoch; 0 if the database is free.
    pub epoch: u64,
    /// The cursor.
    pub cursor: u64,
}

/// What [`Shared::find`] has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Found {
    /// The cursor; `None` if the database has no store.
    pub cursor: Option<u64>,
    /// If records are missing: why each other host, which may have them, cannot be used.
    pub failures: Vec<String>,
}

/// A database that all nodes of a cluster share. The first write makes its tables, and takes it for
/// the cluster; no other call does.
pub trait Shared: Database {
    /// Where the database is, without a secret.
    fn location(&self) -> String;

    /// Reads the cursor. If it is below `needed`, all hosts are compared, and later calls go to the
    /// best one.
    ///
    /// # Errors
    /// No host can be reached, or the database belongs to another cluster.
    fn find(&self, needed: u64) -> Result<Found, Error>;

    /// Says who uses the database, whoever that is. It changes nothing.
    ///
    /// # Errors
    /// It cannot be reached, or may not be written.
    fn owner(&self) -> Result<Owner, Error>;

    /// Removes all rows and frees the database, unless it has another owner by now.
    ///
    /// # Errors
    /// It cannot be reached, or may not be written.
    fn release(&self) -> Result<(), Error>;
}

/// The database of PostgreSQL with this connection URL and CA. It does not connect yet. The last of
/// the cluster's `epochs` is the present one.
///
/// # Errors
/// [`Error::Failed`] with what is wrong in the URL or the CA.
pub fn postgresql(
    url: &str,
    ca: Option<&str>,
    cluster: &str,
    epochs: &[Epoch],
) -> Result<Arc<dyn Shared>, Error> {
    let database = crate::postgresql::Postgresql::new(url, ca, cluster, epochs)?;
    Ok(Arc::new(database))
}
