//! Connections to PostgreSQL for callers that block. Each has a runtime of its own, which runs only
//! during a call.
//!
//! Bounds: a timeout for each call, since a host can go silent; at most [`MAX_IDLE_CONNECTIONS`]
//! unused connections.
//!
//! The pools of `deadpool` and `bb8` are for async callers on one shared runtime. This pool also
//! drops all its connections after one has failed, so that the next call chooses the host anew.

use std::error::Error as _;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;
use tokio_postgres::Client;
use tokio_postgres::error::{Severity, SqlState};

use super::hosts;
use super::url::{Endpoint, Server};
use crate::Error;

/// The most connections that are kept for later calls.
const MAX_IDLE_CONNECTIONS: usize = 4;

/// Why a call has failed.
pub(super) enum CallError {
    Driver(tokio_postgres::Error),
    Store(Error),
}

impl From<tokio_postgres::Error> for CallError {
    fn from(error: tokio_postgres::Error) -> Self {
        Self::Driver(error)
    }
}

impl From<Error> for CallError {
    fn from(error: Error) -> Self {
        Self::Store(error)
    }
}

impl CallError {
    /// Whether a new connection may do better: the old one has ended, or leads to a server that
    /// became a standby.
    fn is_stale(&self) -> bool {
        let Self::Driver(error) = self else {
            return false;
        };
        error.as_db_error().is_none_or(|it| {
            it.parsed_severity() == Some(Severity::Fatal)
                || *it.code() == SqlState::READ_ONLY_SQL_TRANSACTION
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
        work: impl Future<Output = Result<T, CallError>>,
    ) -> Result<T, CallError> {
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
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The address in use, to which all idle connections lead.
    endpoint: Option<Endpoint>,
    idle: Vec<Connection>,
    /// The cursor that a host should have.
    needed: u64,
    /// Why other hosts have failed at the last connection.
    failures: Vec<String>,
}

struct Connection {
    client: Client,
    driver: Driver,
    endpoint: Endpoint,
}

impl Pool {
    pub(super) fn new(server: Server) -> Self {
        Self {
            server,
            state: Mutex::default(),
        }
    }

    /// Does work that can be repeated. If it fails, its connection ends, and with it any
    /// transaction.
    pub(super) fn call<T>(
        &self,
        limit: Duration,
        work: impl AsyncFn(&Client) -> Result<T, CallError>,
    ) -> Result<T, Error> {
        let with = |connection: Connection| {
            let done = connection.driver.run(limit, work(&connection.client));
            let mut state = self.state.lock();
            match &done {
                _ if state.endpoint.as_ref() != Some(&connection.endpoint) => {}
                Ok(_) if state.idle.len() < MAX_IDLE_CONNECTIONS => state.idle.push(connection),
                Ok(_) => {}
                // The other idle connections most likely have the same fault, and another host may
                // not.
                Err(_) => state.forget(),
            }
            done
        };
        let known = self.state.lock().idle.pop();
        let done = known
            .map(with)
            .filter(|done| !done.as_ref().is_err_and(CallError::is_stale));
        done.unwrap_or_else(|| with(self.connect()?))
            .map_err(|error| self.error(error))
    }

    /// Sets the cursor by which hosts are compared.
    pub(super) fn need(&self, cursor: u64) {
        self.state.lock().needed = cursor;
    }

    /// Makes the next call compare all hosts.
    pub(super) fn choose_again(&self) {
        self.state.lock().forget();
    }

    /// Why other hosts have failed at the last connection.
    pub(super) fn failures(&self) -> Vec<String> {
        self.state.lock().failures.clone()
    }

    fn connect(&self) -> Result<Connection, CallError> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Error::Failed(error.to_string()))?;
        let (last, needed) = {
            let state = self.state.lock();
            (state.endpoint.clone(), state.needed)
        };
        let choice = runtime.block_on(hosts::connect(&self.server, last, needed));
        let driver = Driver(Some(runtime));
        let mut state = self.state.lock();
        let Some((endpoint, client)) = choice.best else {
            state.forget();
            return Err(Error::Failed(choice.failures.join("; ")).into());
        };
        if state.endpoint.as_ref() != Some(&endpoint) {
            state.forget();
        }
        (state.endpoint, state.failures) = (Some(endpoint.clone()), choice.failures);
        Ok(Connection {
            client,
            driver,
            endpoint,
        })
    }

    fn error(&self, error: CallError) -> Error {
        let at = |text: String| format!("PostgreSQL at {}: {text}", self.server.location());
        match error {
            CallError::Store(Error::Failed(text)) => Error::Failed(at(text)),
            CallError::Store(error) => error,
            CallError::Driver(error) => match error.code() {
                Some(&SqlState::DISK_FULL) => Error::Full(at(described(&error))),
                Some(&SqlState::DATA_CORRUPTED | &SqlState::INDEX_CORRUPTED) => {
                    Error::Damaged(at(described(&error)))
                }
                _ => Error::Failed(at(described(&error))),
            },
        }
    }
}

impl State {
    fn forget(&mut self) {
        self.endpoint = None;
        self.idle.clear();
    }
}

/// An error with its cause. The server's details are left out, since they can quote a row.
pub(super) fn described(error: &tokio_postgres::Error) -> String {
    match (error.as_db_error(), error.source()) {
        (Some(said), _) => with_advice(said.message()),
        (None, Some(cause)) => format!("{error}: {cause}"),
        (None, None) => error.to_string(),
    }
}

/// Explains a refusal of PgBouncer, which has no error code of its own.
fn with_advice(message: &str) -> String {
    if !(message.starts_with("unsupported startup parameter") && message.contains("options")) {
        return message.to_owned();
    }

    format!(
        "{message} (a connection pooler such as PgBouncer rejects the URL parameter options: \
         remove it, and select the schema with ALTER ROLE <role> SET search_path = <schema>)"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pooler_that_rejects_options_is_named_with_the_fix() {
        for message in [
            "unsupported startup parameter: options",
            "unsupported startup parameter in options: search_path",
        ] {
            assert!(with_advice(message).contains("ALTER ROLE"), "{message}");
        }
        assert_eq!(with_advice("no such user"), "no such user");
    }
}
