//! This node's store: it feeds a database ([`xmpp_store`]) from the journal, and answers queries.
//!
//! - [`writer`] takes the records of the journal in batches, and syncs them. [`filling`] fetches
//!   those that the journal has dropped.
//! - [`checking`] looks for damage in the background, and [`rebuilding`] replaces a damaged file.
//!   Both read from several members by [`comparing`], as does all [`copying`] of the store.
//! - [`gap`] goes on without records that are lost, and [`full`] makes space in a store that cannot
//!   write. [`kept`] saves records that only a removed node has.
//! - [`lookups`] answers the lookups of this node's sessions, by [`reading`], and keeps their
//!   [`pages`]. [`backlogs`] confirms offline messages. [`remote`] asks and answers other members.
//! - On the leader, [`returning`], [`retracting`] and [`expiring`] read the rows that `apply` needs
//!   and no session waits for, and [`indexing`] notes what messages refer to.
//! - [`trimming`] lets the leader drop what the members' stores have synced. [`space`] reports the
//!   free space for shares.
//! - [`embedded`] is the directory of SQLite, and [`external`] a database of PostgreSQL, which
//!   [`feeding`] writes on the leader.
//! - [`backend`] says which database has the rows, and [`moving`] takes them to another one.
//!   [`backup`] writes and reads all of them.
//!
//! Decisions are made on the serving thread, and each call of the database runs on a blocking
//! thread. Nothing else waits for them, so a store that fails or hangs stops no stanza. A cluster
//! without a store, or with a small one at rest, wakes only the check.
//!
//! Bounds: one thread writes, and those of [`Lanes`] read.

pub(crate) mod backend;
mod backlogs;
pub(crate) mod backup;
mod checking;
mod comparing;
mod copying;
pub(crate) mod embedded;
mod expiring;
pub(crate) mod external;
mod feeding;
mod filling;
mod full;
pub(crate) mod gap;
mod indexing;
mod kept;
mod lookups;
mod moving;
mod pages;
mod reading;
mod rebuilding;
mod remote;
mod retracting;
mod returning;
mod space;
mod trimming;
mod writer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use futures::future::{join, join4, join5};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::{Instant, timeout};
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system;
use xmpp_core::modules::store::{budget, journal};
use xmpp_core::router::Command;
use xmpp_node_api::status::{StoreBackend, StoreState, StoreStatus};
use xmpp_observability::metrics::Metrics;
use xmpp_replication::applied_state::AppliedState;
use xmpp_replication::consensus::Consensus;
use xmpp_replication::leader_contact::LeaderContact;
use xmpp_replication::peer::Peers;
use xmpp_replication::proposals::Proposals;
use xmpp_replication::steps;
use xmpp_store::{Database, Error};

use self::embedded::Embedded;
use self::external::Plan;
use self::reading::{ATTEMPT_TIMEOUT, CATCH_UP_TIMEOUT, QUERY_TIMEOUT};
pub(crate) use self::remote::REQUEST_KIND;

/// A store is slow while one call of its writer has taken so long, or the writer has been behind
/// for so long.
const SLOW_THRESHOLD: Duration = Duration::from_secs(5);

/// The journal counts as filling for so long afterwards, because each trim empties it for a moment.
const FILLING_PERIOD: Duration = Duration::from_secs(1);
/// The most damaged rows that wait to be mended.
const MAX_BAD_ROWS: usize = 256;

/// See the module documentation.
pub struct Store {
    applied: Arc<AppliedState>,
    proposals: Arc<Proposals>,
    consensus: Arc<Consensus>,
    peers: Peers,
    metrics: Arc<Metrics>,
    embedded: Embedded,
    contact: Arc<LeaderContact>,
    sealing: Arc<ArcSwapOption<SealingKey>>,
    plan: ArcSwap<Plan>,
    shared: Mutex<Shared>,
    /// The cursor that readers see. It may not be synced yet.
    written: watch::Sender<u64>,
    /// Ends the writer's wait for more records.
    hurry: Notify,
    /// The writer holds it while it uses the database.
    writing: tokio::sync::Mutex<()>,
    checks: checking::Checks,
    lanes: Lanes,
    pages: Mutex<pages::Pages>,
}

/// What the writer tells the others.
#[derive(Default)]
struct Shared {
    database: Option<Arc<dyn Database>>,
    synced: u64,
    bytes: u64,
    /// Why the writer does not take the journal's records.
    obstacle: Option<(StoreState, String)>,
    /// What was found to be damaged. The store is used until its successor is complete.
    damage: Option<String>,
    /// Whether the damage has changed the cursor, so that the file must take no more records.
    has_false_cursor: bool,
    rebuilding: rebuilding::Rebuilding,
    /// When members last left a request for an excerpt unanswered.
    silent: BTreeMap<u64, Instant>,
    /// The numbers of damaged rows, and whether the last attempt to fetch each from another member
    /// has failed.
    bad_rows: BTreeMap<u64, bool>,
    /// When the writer's present call began.
    busy_since: Option<Instant>,
    /// Since when each batch has left records behind.
    behind_since: Option<Instant>,
    /// See [`Store::is_journal_filling`].
    filling_until: Option<Instant>,
    /// Until the store is complete, filling gives up the records up to this one if no member has
    /// them.
    accepted_gap: u64,
    /// While the store is full: the record up to which it has taken the erasures ahead of its
    /// cursor.
    erased_ahead: Option<u64>,
}

/// The threads that read, by the work that they may have. Each lane serves in order of arrival, so
/// a page never waits for a search.
struct Lanes {
    pages: Arc<Semaphore>,
    /// Counts, pages with one peer, and batches.
    scans: Arc<Semaphore>,
    searches: Arc<Semaphore>,
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").finish_non_exhaustive()
    }
}

impl Store {
    /// Opens nothing before the cluster has a store.
    pub(crate) fn new(
        embedded: Embedded,
        applied: Arc<AppliedState>,
        proposals: Arc<Proposals>,
        consensus: Arc<Consensus>,
        peers: Peers,
        metrics: Arc<Metrics>,
        (contact, sealing): (Arc<LeaderContact>, Arc<ArcSwapOption<SealingKey>>),
    ) -> Arc<Self> {
        let lane = |threads| Arc::new(Semaphore::new(threads));
        Arc::new(Self {
            applied,
            proposals,
            consensus,
            peers,
            metrics,
            embedded,
            contact,
            sealing,
            plan: ArcSwap::default(),
            shared: Mutex::default(),
            written: watch::Sender::new(0),
            hurry: Notify::new(),
            writing: tokio::sync::Mutex::default(),
            checks: checking::Checks::default(),
            pages: Mutex::default(),
            lanes: Lanes {
                pages: lane(2),
                scans: lane(2),
                searches: lane(1),
            },
        })
    }

    /// Does all work of the store, for ever.
    pub(crate) async fn run(self: Arc<Self>) {
        // The sender lives as long as this does.
        drop(self.applied.journal_end().wait_for(Option::is_some).await);
        join5(
            moving::run(&self),
            join(checking::run(&self), writer::run(&self)),
            join4(
                expiring::run(&self),
                lookups::run(&self),
                returning::run(&self),
                retracting::run(&self),
            ),
            join(indexing::run(&self), trimming::run(&self)),
            space::run(&self),
        )
        .await;
    }

    /// Syncs and closes the database, after [`Self::run`] has ended.
    pub(crate) async fn close(&self) {
        let Some(database) = self.shared.lock().database.take() else {
            return;
        };
        // The other members have what is lost here.
        let _ = timeout(
            SLOW_THRESHOLD,
            join(blocking(move || database.sync()), self.save_progress()),
        )
        .await;
    }

    fn note_damage(&self, error: &Error) {
        let mut shared = self.shared.lock();
        if shared.damage.is_none() {
            shared.damage = Some(error.to_string());
            tracing::error!(%error, "rebuilding the store");
            self.checks.wake.notify_one();
        }
    }

    fn is_damaged(&self) -> bool {
        self.shared.lock().damage.is_some()
    }

    /// The state of the store; `None` if the cluster has none. It locks the router.
    pub fn status(&self) -> Option<StoreStatus> {
        Some(self.with_external(self.embedded_status()?))
    }

    fn embedded_status(&self) -> Option<StoreStatus> {
        let last = (*self.applied.journal_end().borrow())?;
        let trimmed = journal(&self.applied.router()).trimmed();
        let check = self.plan().present.is_none().then(|| self.checks.status());

        let shared = self.shared.lock();
        let (state, cause) = match (&shared.obstacle, &shared.damage, shared.busy_since) {
            (_, Some(damage), _) => match &shared.rebuilding.obstacle {
                Some((state, cause)) => (
                    *state,
                    Some(format!("{damage}; it cannot be rebuilt: {cause}")),
                ),
                None => (
                    StoreState::Failed,
                    Some(format!("{damage}; it is being rebuilt")),
                ),
            },
            _ if let Some((number, _)) =
                shared.bad_rows.iter().find(|(_, has_failed)| **has_failed) =>
            {
                (
                    StoreState::Failed,
                    Some(format!(
                        "{}, and no reachable member has it",
                        Error::Row(*number)
                    )),
                )
            }
            (_, _, Some(since)) if shared.is_slow() => {
                let seconds = since.elapsed().as_secs();
                (
                    StoreState::Slow,
                    Some(format!("a write has been stalled for {seconds} s")),
                )
            }
            (Some((state, cause)), ..) => (*state, Some(cause.clone())),
            _ if shared
                .behind_since
                .is_some_and(|it| it.elapsed() >= SLOW_THRESHOLD) =>
            {
                (
                    StoreState::Slow,
                    Some("records arrive faster than the store can write them".to_owned()),
                )
            }
            _ if *self.written.borrow() < trimmed => (StoreState::Filling, None),
            _ => (StoreState::Complete, None),
        };

        Some(StoreStatus {
            backend: StoreBackend::Sqlite,
            state,
            cause,
            cursor: shared.synced,
            last,
            bytes: shared.bytes,
            moving: None,
            check,
        })
    }

    /// Whether records should leave the journal sooner than usual. Files may take only a quarter of
    /// it, and beyond that quarter, the meter throttles busy senders although the cluster is idle.
    fn is_journal_filling(&self) -> bool {
        let budget = budget(&self.applied.router());
        let now = Instant::now();
        let mut shared = self.shared.lock();
        if budget.used > budget.limit / 16 {
            shared.filling_until = Some(now + FILLING_PERIOD);
        }
        shared.filling_until.is_some_and(|until| now < until)
    }

    /// The time between two turns of a writer, and between two trims. A record stays in the
    /// journal for two or three such intervals, even if all stores keep up.
    fn journal_interval(&self) -> Duration {
        if self.is_journal_filling() {
            writer::HURRIED_INTERVAL
        } else {
            writer::GATHER_INTERVAL
        }
    }

    /// How many of the records that the journal has dropped this store lacks.
    pub(crate) fn lacks(&self) -> u64 {
        let trimmed = journal(&self.applied.router()).trimmed();
        match self.plan().present {
            Some(_) => 0,
            None => trimmed.saturating_sub(*self.written.borrow()),
        }
    }

    /// Gives up the records that the journal has dropped, as far as no reachable member has them.
    pub(crate) fn accept_gap(&self) {
        let trimmed = journal(&self.applied.router()).trimmed();
        match &self.plan().present {
            Some(external) => {
                external.seen().accepted_gap = Some(external.cursor()..=trimmed);
                external.hurry.notify_one();
            }
            None => {
                if let Some(number) = self.row_without_copy() {
                    self.note_damage(&Error::Row(number));
                }

                let mut shared = self.shared.lock();
                shared.accepted_gap = trimmed;
                shared.rebuilding.is_gap_accepted = shared.damage.is_some();
                self.hurry.notify_one();
            }
        }
    }

    /// Another member that finds all records in PostgreSQL.
    pub(crate) fn member_with_server(&self) -> Option<String> {
        self.plan().present.as_ref()?;
        let is_served = |it: &Other| {
            (it.store.backend, it.store.state) == (StoreBackend::Postgresql, StoreState::Complete)
        };
        self.others().into_iter().find(is_served).map(|it| it.name)
    }

    /// The other members that are reachable, with what they said last about their stores. Complete
    /// ones come first, then those that are further.
    fn others(&self) -> Vec<Other> {
        let members = self.consensus.members().into_iter();
        let told = members.filter_map(|(id, member)| {
            let store = self.consensus.health(id)?.store?;
            Some(Other {
                id,
                name: member.name,
                store,
            })
        });
        let mut others: Vec<Other> = told.collect();
        others.sort_by_key(|it| {
            (
                it.store.state != StoreState::Complete,
                std::cmp::Reverse(it.store.cursor),
            )
        });
        others
    }

    /// Proposes a step of background work, and waits until it is applied or refused.
    async fn take_step(&self, command: &Command<'_>) {
        let (request, _) = steps::propose(&self.proposals, &self.applied, command);
        self.applied.wait_for(request).await;
    }
}

/// Another member.
struct Other {
    id: u64,
    name: String,
    store: StoreStatus,
}

impl Other {
    /// The last record that it can give.
    fn cursor(&self) -> u64 {
        moving::embedded_cursor(&self.store)
            .unwrap_or(0)
            .max(self.store.cursor)
    }
}

impl Shared {
    /// Returns false if there are so many that the whole file must be replaced.
    fn note_bad_row(&mut self, number: u64) -> bool {
        let fits = self.bad_rows.len() < MAX_BAD_ROWS;
        if fits {
            self.bad_rows.entry(number).or_default();
        }
        fits
    }

    fn is_full(&self) -> bool {
        matches!(self.obstacle, Some((StoreState::Full, _)))
    }

    fn is_slow(&self) -> bool {
        self.busy_since
            .is_some_and(|since| since.elapsed() >= SLOW_THRESHOLD)
    }
}

/// Runs work that blocks on a thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    #[cfg(feature = "simulation")]
    if let Some(host) = crate::simulation::host() {
        tokio::time::sleep(host.store_delay()).await;
        return work();
    }
    let ended = system::spawn_blocking(work).await;
    ended.unwrap_or_else(|error| Err(Error::Failed(error.to_string())))
}
