//! Connections to PostgreSQL for callers that block. Each has a runtime of its own, which runs only during a call.
//!
//! Bounds: [`CONNECT`] for a new connection and a limit for each call, since a host can go silent; at most [`IDLE`] unused connections.

use std::error::Error as _;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;
use tokio_postgres::Client;
use tokio_postgres::error::{Severity, SqlState};

use super::schema;
use super::url::Server;
use crate::Error;

/// How long it may take to connect and to log in.
const CONNECT: Duration = Duration::from_secs(5);
/// The most connections that are kept for later calls.
const IDLE: usize = 4;

/// Why a call has failed.
pub(super) enum Fault {
    Driver(tokio_postgres::Error),
    Store(Error),
}

impl From<tokio_postgres::Error> for Fault {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Driver(error)
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        Self::Store(error)
    }
}

impl Fault {
    /// Whether a new connection may do better: the old one has ended, leads to a server that became a standby, or has lost its tables.
    fn is_stale(&self) -> bool {
        let Self::Driver(error) = self else {
            return false;
        };
        error.as_db_error().is_none_or(|it| {
            it.parsed_severity() == Some(Severity::Fatal)
                || [
                    SqlState::READ_ONLY_SQL_TRANSACTION,
                    SqlState::UNDEFINED_TABLE,
                ]
                .contains(it.code())
        })
    }
}

/// A runtime that waits for nothing when it is dropped, such as a look-up of a name.
struct Driver(Option<Runtime>);

impl Drop for Driver {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

impl Driver {
    fn run<T>(
        &self,
        limit: Duration,
        work: impl Future<Output = Result<T, Fault>>,
    ) -> Result<T, Fault> {
        let done = self
            .0
            .as_ref()
            .and_then(|runtime| runtime.block_on(async { timeout(limit, work).await.ok() }));
        done.unwrap_or_else(|| {
            Err(Error::Failed(format!("no answer within {} s", limit.as_secs())).into())
        })
    }
}

/// The connections to one database.
pub(super) struct Pool {
    pub(super) server: Server,
    idle: Mutex<Vec<(Client, Driver)>>,
}

impl Pool {
    pub(super) const fn new(server: Server) -> Self {
        Self {
            server,
            idle: Mutex::new(Vec::new()),
        }
    }

    /// Does work that can be repeated. If it fails, its connection ends, and with it any transaction.
    pub(super) fn call<T>(
        &self,
        limit: Duration,
        work: impl AsyncFn(&Client) -> Result<T, Fault>,
    ) -> Result<T, Error> {
        let with = |(client, driver): (Client, Driver)| {
            let done = driver.run(limit, work(&client));
            let mut idle = self.idle();
            match &done {
                Ok(_) if idle.len() < IDLE => idle.push((client, driver)),
                Ok(_) => {}
                // The others most likely have the same fault.
                Err(_) => idle.clear(),
            }
            done
        };
        let known = self.idle().pop();
        let done = known
            .map(with)
            .filter(|done| !done.as_ref().is_err_and(Fault::is_stale));
        done.unwrap_or_else(|| with(self.connect()?))
            .map_err(|fault| self.error(fault))
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(Client, Driver)>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn connect(&self) -> Result<(Client, Driver), Fault> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let driver = Driver(Some(
            runtime.map_err(|error| Error::Failed(error.to_string()))?,
        ));
        let client = driver.run(CONNECT, async {
            let (client, connection) = self.server.config.connect(self.server.tls.clone()).await?;
            tokio::spawn(connection);
            schema::create(&client).await?;
            Ok(client)
        })?;
        Ok((client, driver))
    }

    fn error(&self, fault: Fault) -> Error {
        let at = |text: String| format!("PostgreSQL at {}: {text}", self.server.place());
        match fault {
            Fault::Store(Error::Failed(text)) => Error::Failed(at(text)),
            Fault::Store(error) => error,
            Fault::Driver(error) => match error.code() {
                Some(&SqlState::DISK_FULL) => Error::Full(at(described(&error))),
                Some(&SqlState::DATA_CORRUPTED | &SqlState::INDEX_CORRUPTED) => {
                    Error::Damaged(at(described(&error)))
                }
                _ => Error::Failed(at(described(&error))),
            },
        }
    }
}

/// An error with its cause. The server's details are left out, since they can quote a row.
pub(super) fn described(error: &tokio_postgres::Error) -> String {
    match (error.as_db_error(), error.source()) {
        (Some(said), _) => said.message().to_owned(),
        (None, Some(cause)) => format!("{error}: {cause}"),
        (None, None) => error.to_string(),
    }
}
