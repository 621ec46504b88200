//! A database outside the nodes, as one node sees it. Every node reads it; [`super::feeding`]
//! writes it on the leader.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use parking_lot::{Mutex, MutexGuard};
use secrecy::{ExposeSecret as _, SecretSlice};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use tracing::{debug, info, warn};
use xmpp_base::security::sealing::{SealingError, SealingKey};
use xmpp_core::modules::store::journal;
use xmpp_core::router::Budget;
use xmpp_node_api::status::{StoreBackend, StoreState, StoreStatus};
use xmpp_store::{Database, Epoch, Error, Shared};
use zeroize::Zeroizing;

use super::backend::{Backend, Location, Server};
use super::{CATCH_UP_TIMEOUT, SLOW_THRESHOLD, Store, blocking};
use crate::gate;

/// How long the journal keeps what a server has committed, while it has space. So a standby that
/// takes over gets the last commits again.
const COMMITTED_RETENTION: Duration = Duration::from_secs(10);
/// How the cause in the status of a complete store begins if the target of a move is stalled. Other
/// members match this released text, so never reword it.
pub(super) const WAITS: &str = "the move waits: ";
/// What a sealed login is bound to. No bridge or user has this name.
const LABEL: &str = "the store's database";

/// A connection URL with its CA.
#[derive(PartialEq, Eq)]
pub(crate) struct Login(Zeroizing<String>);

impl Login {
    pub(crate) fn new(url: &str, ca: Option<&str>) -> Self {
        Self(Zeroizing::new(
            [url.trim(), "\n", ca.unwrap_or_default()].concat(),
        ))
    }

    pub(crate) fn seal(&self, key: &SealingKey) -> Result<Vec<u8>, SealingError> {
        key.seal(LABEL, self.0.as_bytes())
    }

    pub(crate) fn open(key: &SealingKey, sealed: &[u8]) -> Result<Self, SealingError> {
        let opened: SecretSlice<u8> = key.open(LABEL, sealed)?;
        Ok(Self(Zeroizing::new(
            String::from_utf8_lossy(opened.expose_secret()).into_owned(),
        )))
    }

    pub(crate) fn ca(&self) -> Option<&str> {
        Some(self.0.split_once('\n')?.1).filter(|it| !it.is_empty())
    }

    /// The database, which is not connected yet. It may read the CAs of this machine.
    pub(crate) fn database(
        &self,
        cluster: &str,
        epochs: &[Epoch],
    ) -> Result<Arc<dyn Shared>, Error> {
        let pass = gate::pass_to_database().map_err(Error::Failed)?;
        let (url, _) = self.0.split_once('\n').unwrap_or((&self.0, ""));
        pass.database(url, self.ca(), cluster, epochs)
    }
}

/// The databases that the replicated state names.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) bytes: Vec<u8>,
    pub(super) backend: Backend,
    /// `None` stands for the embedded store.
    pub(super) present: Option<Arc<External>>,
    pub(super) target: Option<Arc<External>>,
    pub(super) former: Vec<Arc<External>>,
}

/// See the module documentation.
pub(super) struct External {
    pub(super) server: Server,
    cluster: String,
    sealing: Arc<ArcSwapOption<SealingKey>>,
    database: Mutex<Option<Arc<dyn Shared>>>,
    /// The cursor, as far as this node knows.
    pub(super) written: watch::Sender<u64>,
    /// Ends the wait for the next write or check.
    pub(super) hurry: Notify,
    seen: Mutex<Seen>,
}

/// What this node has seen of a database.
#[derive(Default)]
pub(super) struct Seen {
    /// `None` until it has answered.
    pub(super) bytes: Option<u64>,
    pub(super) obstacle: Option<(StoreState, String)>,
    pub(super) busy_since: Option<Instant>,
    /// The database's cursor, if that was ever above the journal. The journal soon has other
    /// records of those numbers.
    pub(super) ahead: Option<u64>,
    /// The cursor at which an administrator has accepted a gap, and the last record that is given
    /// up. It ends with that gap.
    pub(super) accepted_gap: Option<RangeInclusive<u64>>,
    /// Cursors that the journal has not dropped yet, with their times.
    marks: VecDeque<(Instant, u64)>,
}

impl External {
    /// Blocks.
    fn database(&self) -> Result<Arc<dyn Shared>, Error> {
        let mut known = self.database.lock();
        if let Some(database) = &*known {
            return Ok(Arc::clone(database));
        }
        let key = self.sealing.load_full().ok_or(SealingError::DoesNotOpen);
        let login = key.and_then(|key| Login::open(&key, &self.server.sealed));
        let login = login
            .map_err(|error| Error::Failed(format!("the PostgreSQL URL is invalid: {error}")))?;
        Ok(Arc::clone(known.insert(
            login.database(&self.cluster, &self.server.epochs)?,
        )))
    }

    /// Does the one task's work on a thread, and notes how long it takes.
    pub(super) async fn work<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&dyn Shared) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.seen().busy_since = Some(Instant::now());
        let this = Arc::clone(self);
        blocking(move || {
            let done = this.database().and_then(|it| work(&*it));
            this.seen().busy_since = None;
            done
        })
        .await
    }

    /// Reads on a thread; `None` if that fails, or has failed last time.
    pub(super) async fn read<T: Send + 'static>(
        self: Arc<Self>,
        work: impl FnOnce(&dyn Database) -> Result<T, Error> + Send + 'static,
    ) -> Option<T> {
        if matches!(self.seen().obstacle, Some((StoreState::Failed, _))) {
            return None;
        }
        let this = Arc::clone(&self);
        let done = blocking(move || work(&*this.database()?)).await;
        done.inspect_err(|error| {
            debug!(%error, "cannot read from PostgreSQL");
            self.hurry.notify_one();
        })
        .ok()
    }

    pub(super) fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock()
    }

    pub(super) fn cursor(&self) -> u64 {
        *self.written.borrow()
    }

    /// What keeps it from its work.
    pub(super) fn obstacle(&self) -> Option<(StoreState, String)> {
        let seen = self.seen();
        let is_slow = seen.bytes.is_none()
            || seen
                .busy_since
                .is_some_and(|it| it.elapsed() >= SLOW_THRESHOLD);
        let slow = is_slow.then(|| {
            (
                StoreState::Slow,
                format!(
                    "PostgreSQL at {} has not answered yet",
                    self.server.location
                ),
            )
        });
        seen.obstacle.clone().or(slow)
    }

    /// Logs each change of the state once.
    pub(super) fn set_obstacle(&self, obstacle: Option<(StoreState, String)>) {
        let before = std::mem::replace(&mut self.seen().obstacle, obstacle.clone());
        let database = &self.server.location;
        match obstacle {
            _ if before.map(|it| it.0) == obstacle.as_ref().map(|it| it.0) => {}
            None => info!(database, "PostgreSQL is available again"),
            Some((state, cause)) => {
                warn!(database, ?state, cause, "PostgreSQL is unavailable")
            }
        }
    }

    /// The last record that the journal may drop. The leader asks a few times a second.
    pub(super) fn trimmable(&self, journal: Budget) -> u64 {
        let cursor = self.cursor();
        let mut seen = self.seen();
        if seen.obstacle.is_some() {
            seen.marks.clear();
            return 0;
        }
        if seen
            .marks
            .back()
            .is_none_or(|(at, _)| at.elapsed() >= COMMITTED_RETENTION / 10)
        {
            seen.marks.push_back((Instant::now(), cursor));
        }
        let mut old = 0;
        while let Some((_, mark)) = seen
            .marks
            .pop_front_if(|(at, _)| at.elapsed() >= COMMITTED_RETENTION)
        {
            old = mark;
        }
        if journal.used < journal.limit / 8 {
            old.min(cursor)
        } else {
            cursor
        }
    }
}

impl Store {
    /// The databases as of the applied state.
    pub(super) fn plan(&self) -> Arc<Plan> {
        let wanted = self.applied.store_backend();
        let known = self.plan.load_full();
        if known.bytes == *wanted.borrow() {
            return known;
        }

        let cluster = self.applied.router().cluster().to_owned();
        let bytes = wanted.borrow().clone();
        let external = |server: &Server| {
            let mut all = known
                .present
                .iter()
                .chain(&known.target)
                .chain(&known.former);
            all.find(|it| it.server == *server)
                .cloned()
                .unwrap_or_else(|| {
                    Arc::new(External {
                        server: server.clone(),
                        cluster: cluster.clone(),
                        sealing: Arc::clone(&self.sealing),
                        database: Mutex::default(),
                        written: watch::Sender::new(0),
                        hurry: Notify::new(),
                        seen: Mutex::default(),
                    })
                })
        };

        let backend = Backend::decode(&bytes);
        let plan = Arc::new(Plan {
            present: backend.present.server().map(external),
            target: backend
                .target
                .as_ref()
                .and_then(Location::server)
                .map(external),
            former: backend.former.iter().map(external).collect(),
            backend,
            bytes,
        });

        // What was given up for one move is not given up for the next.
        self.shared.lock().accepted_gap = 0;
        // All callers must share one view of each database.
        self.plan.compare_and_swap(&known, plan);
        self.plan()
    }

    /// Whether this node's present call of PostgreSQL hangs, or its last one has failed.
    pub(crate) fn lacks_database(&self) -> bool {
        let obstacle = self.plan().present.as_ref().and_then(|it| it.obstacle());
        obstacle.is_some()
    }

    /// Whether this node finds all records in PostgreSQL now; `None` with the embedded store.
    pub(crate) async fn reaches_database(&self) -> Option<bool> {
        let external = self.plan().present.clone()?;
        let needed = journal(&self.applied.router()).trimmed();
        let cursor = blocking(move || external.database()?.cursor()).await;
        Some(cursor.is_ok_and(|it| it >= needed))
    }

    /// Waits briefly until a server has the records up to `cursor`, and returns its cursor. Only
    /// the leader can hasten that.
    pub(super) async fn catch_up_external(&self, external: &External, cursor: u64) -> Option<u64> {
        if external.cursor() >= cursor {
            return Some(external.cursor());
        }
        let leader = self.consensus.leader()?;
        if leader != self.consensus.local.id {
            let written = self.written_elsewhere(leader, cursor).await?;
            external.written.send_modify(|it| *it = written.max(*it));
            return Some(written);
        }
        let mut end = self.applied.journal_end();
        let mut written = external.written.subscribe();
        let caught_up = async {
            end.wait_for(|end| *end >= Some(cursor)).await.ok()?;
            external.hurry.notify_one();
            written
                .wait_for(|it| *it >= cursor)
                .await
                .ok()
                .map(|it| *it)
        };
        timeout(CATCH_UP_TIMEOUT, caught_up).await.ok()?
    }

    /// The status of the present database and of a move, given that of the embedded store.
    pub(super) fn with_external(&self, embedded: StoreStatus) -> StoreStatus {
        let plan = self.plan();
        let hindrance = |state: StoreState, cause: Option<String>| {
            cause.filter(|_| state != StoreState::Filling)
        };
        let (moving, waits) = match (&plan.target, &plan.backend.target) {
            (Some(it), _) => (
                Some((StoreBackend::Postgresql, it.cursor())),
                it.obstacle().map(|it| it.1),
            ),
            (None, Some(_)) => (
                Some((StoreBackend::Sqlite, embedded.cursor)),
                hindrance(embedded.state, embedded.cause.clone()),
            ),
            (None, None) => (None, None),
        };

        let mut status = StoreStatus { moving, ..embedded };
        if let Some(present) = &plan.present {
            let obstacle = present.obstacle();
            let trimmed = journal(&self.applied.router()).trimmed();
            status.backend = StoreBackend::Postgresql;
            // The leader has seen what it has dropped, which may be later than this node's last
            // check.
            status.cursor = present
                .cursor()
                .max(if obstacle.is_none() { trimmed } else { 0 });
            status.bytes = present.seen().bytes.unwrap_or(0);
            (status.state, status.cause) =
                obstacle.map_or((StoreState::Complete, None), |it| (it.0, Some(it.1)));
        }

        if status.state == StoreState::Complete {
            let left = plan.former.first().map(|it| {
                format!(
                    "PostgreSQL at {} has not been emptied yet",
                    it.server.location
                )
            });
            status.cause = waits.map(|it| format!("{WAITS}{it}")).or(left);
        }
        status
    }
}
