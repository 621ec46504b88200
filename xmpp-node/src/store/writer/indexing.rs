//! Schedules [`xmpp_store::Database::index`] between the writes to a database.
//!
//! Below level 6 it never runs, because it upgrades the schema. Queries are
//! correct without the index, so a failure only postpones the work.
//!
//! Bounds: indexing takes at most half of the time.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};
use tracing::{info, warn};
use xmpp_core::router::Level;
use xmpp_store::Error;

use crate::store::Store;

/// The minimum time between the end of one run and the next.
const MIN_RUN_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure, and between two checks of the level.
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// A run that takes longer is logged.
const LONG_RUN_THRESHOLD: Duration = Duration::from_secs(30);

/// See the module documentation.
pub(in crate::store) struct Indexing {
    /// The earliest time of the next step.
    next: Instant,
    has_work: bool,
    /// Whether a higher level will allow an upgrade of the schema.
    awaits_level: bool,
    /// When the current run began.
    since: Option<Instant>,
    /// What the log last said, until a run ends.
    logged: Option<Logged>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Logged {
    Running,
    Paused,
}

impl Indexing {
    pub(in crate::store) fn new() -> Self {
        Self {
            next: Instant::now(),
            has_work: true,
            awaits_level: false,
            since: None,
            logged: None,
        }
    }

    /// Notes that rows were added or deleted.
    pub(in crate::store) const fn note_change(&mut self) {
        self.has_work = true;
    }

    /// Waits until a step is due.
    pub(in crate::store) async fn due(&self) {
        match self.due_at() {
            Some(time) => sleep_until(time).await,
            None => std::future::pending().await,
        }
    }

    fn due_at(&self) -> Option<Instant> {
        if self.has_work {
            return Some(self.next);
        }
        self.awaits_level.then(|| self.next + RETRY_DELAY)
    }

    /// Runs `step` if it is due. Returns its error, which is already logged.
    pub(in crate::store) async fn run(
        &mut self,
        store: &Store,
        step: impl Future<Output = Result<bool, Error>>,
    ) -> Option<Error> {
        let began = Instant::now();
        if self.due_at().is_none_or(|it| began < it) {
            return None;
        }
        let level = store.applied.router().level();
        if level < Level::ARCHIVE_INDEX {
            self.next = began + RETRY_DELAY;
            return None;
        }
        let result = step.await;
        let now = Instant::now();
        match &result {
            Ok(true) => {
                self.next = now + (now - began);
                self.has_work = true;
                let is_long = now - *self.since.get_or_insert(began) >= LONG_RUN_THRESHOLD;
                if is_long && self.logged.replace(Logged::Running) != Some(Logged::Running) {
                    info!("indexing the archives; some queries are slower until this is complete");
                }
            }
            Ok(false) => {
                self.next = now + MIN_RUN_INTERVAL;
                self.has_work = false;
                self.awaits_level = level < Level::STORE_SUMMARIES;
                self.since = None;
                if self.logged.take().is_some() {
                    info!("the archives are indexed");
                }
            }
            Err(error) => {
                self.next = now + RETRY_DELAY;
                self.since = None;
                if self.logged.replace(Logged::Paused) != Some(Logged::Paused) {
                    warn!(%error, "indexing of the archives is paused; some queries are slower until it resumes");
                }
            }
        }
        result.err()
    }
}
