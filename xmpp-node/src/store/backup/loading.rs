//! Loads the rows of a backup into the store of a new cluster: SQLite, or an empty database of
//! PostgreSQL. All calls block.
//!
//! A restore never uses a database that has a store. The exception is what an interrupted restore
//! of this node has left, which [`UNFINISHED`] identifies.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, thread};

use xmpp_base::security::sealing::{self, SealingError, SealingKey};
use xmpp_node_api::admin::{AdminError, ErrorCode};
use xmpp_node_api::backup::RestoreDatabase;
use xmpp_store::{Batch, Database, Epoch, Error, Shared};

use super::MAX_FRAME_BYTES;
use crate::store::backend::{Backend, Location, Server};
use crate::store::embedded::Embedded;
use crate::store::external::Login;
use crate::store::writer::RETRY_DELAY;

/// A file in the node's directory with the epoch of a restore into PostgreSQL that has not ended.
const UNFINISHED: &str = "unfinished-restore";
/// How long a write to PostgreSQL is retried, for example during a failover.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Where the rows go.
pub(crate) enum Destination {
    Embedded(Embedded),
    Server {
        database: Arc<dyn Shared>,
        server: Server,
        unfinished: PathBuf,
    },
}

impl Destination {
    /// Checks that the database is usable and free. `dir` is the node's directory.
    pub(crate) fn server(
        wanted: &RestoreDatabase,
        key: &SealingKey,
        cluster: &str,
        dir: &Path,
    ) -> Result<Self, AdminError> {
        let internal =
            |error: SealingError| AdminError::new(ErrorCode::Internal, error.to_string());
        let unusable = |error: Error| {
            AdminError::new(ErrorCode::Conflict, format!("postgresql: {error}")).with_fix(
                "check the URL and the CA; the database must exist and be reachable from every node, and the user needs permission to create tables",
            )
        };
        let login = Login::new(wanted.postgresql.expose(), wanted.ca.as_deref());
        let epochs = |id| {
            vec![Epoch {
                id,
                keeps: u64::MAX,
            }]
        };
        let id = u64::from_le_bytes(sealing::random().map_err(internal)?) | 1;
        let database = login.database(cluster, &epochs(id)).map_err(unusable)?;
        let owner = database.owner().map_err(unusable)?;
        let location = database.location();
        let unfinished = dir.join(UNFINISHED);
        if fs::read_to_string(&unfinished).is_ok_and(|it| it == owner.epoch.to_string()) {
            let left = login.database(cluster, &epochs(owner.epoch));
            left.and_then(|it| it.release()).map_err(unusable)?;
        } else if owner.epoch != 0 {
            let text = format!(
                "postgresql: the database {location} contains the store of cluster {}",
                owner.cluster
            );
            return Err(AdminError::new(ErrorCode::Conflict, text).with_fix(
                "specify an empty database or schema; a restore never overwrites a store",
            ));
        }
        fs::write(&unfinished, id.to_string()).map_err(|error| {
            AdminError::new(
                ErrorCode::Internal,
                format!("{}: {error}", unfinished.display()),
            )
        })?;
        let server = Server {
            sealed: login.seal(key).map_err(internal)?,
            location,
            epochs: epochs(id),
        };
        Ok(Self::Server {
            database,
            server,
            unfinished,
        })
    }

    /// Reads the store's part of a backup. Returns the cursor and the index of the state. The rows
    /// for SQLite are then in a store that [`Embedded::adopt_restored`] can put in place.
    pub(crate) fn load(&self, input: &mut dyn Read, cluster: &str) -> io::Result<(u64, u64)> {
        let cursor = match self {
            Self::Embedded(embedded) => {
                let database = embedded.open_restored(cluster).map_err(failed)?;
                frames(input, |it| {
                    embedded.require_space(0).and_then(|()| database.write(it))
                })?;
                database.sync()
            }
            Self::Server { database, .. } => {
                // A backup without rows needs the tables too.
                retried(|| database.write(&Batch::default())).map_err(failed)?;
                frames(input, |it| retried(|| database.write(it)))?;
                retried(|| database.sync())
            }
        };
        let mut applied = [0; 8];
        input.read_exact(&mut applied)?;
        Ok((cursor.map_err(failed)?, u64::from_le_bytes(applied)))
    }

    /// Leaves the rows to the new cluster. Returns where they are, for its state.
    pub(crate) fn commit(&self) -> io::Result<Vec<u8>> {
        let mut backend = Backend::default();
        if let Self::Server {
            server, unfinished, ..
        } = self
        {
            fs::remove_file(unfinished)?;
            xmpp_base::security::identity::sync_parent(unfinished)?;
            backend.present = Location::Server(server.clone());
        }
        Ok(backend.encode())
    }

    /// Deletes the rows after a failure. What remains is deleted by the next restore.
    pub(crate) fn abandon(&self) {
        match self {
            Self::Embedded(embedded) => drop(embedded.forget_restored()),
            Self::Server {
                database,
                unfinished,
                ..
            } => {
                if database.release().is_ok() {
                    let _ = fs::remove_file(unfinished);
                }
            }
        }
    }
}

fn frames(input: &mut dyn Read, write: impl Fn(&Batch) -> Result<u64, Error>) -> io::Result<()> {
    let invalid = || io::Error::new(io::ErrorKind::InvalidData, "its store is damaged");
    loop {
        let mut length = [0; 4];
        input.read_exact(&mut length)?;
        let mut bytes = match u32::from_le_bytes(length) {
            0 => return Ok(()),
            length @ ..=MAX_FRAME_BYTES => vec![0; length as usize],
            _ => return Err(invalid()),
        };
        input.read_exact(&mut bytes)?;
        write(&postcard::from_bytes(&bytes).map_err(|_| invalid())?).map_err(failed)?;
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "it blocks, so only real time passes"
)]
fn retried(work: impl Fn() -> Result<u64, Error>) -> Result<u64, Error> {
    let began = Instant::now();
    loop {
        match work() {
            Err(Error::Failed(_)) if began.elapsed() < RETRY_TIMEOUT => thread::sleep(RETRY_DELAY),
            done => return done,
        }
    }
}

fn failed(error: Error) -> io::Error {
    io::Error::other(error)
}
