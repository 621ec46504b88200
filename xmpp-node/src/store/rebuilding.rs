//! Replaces a damaged file by a *successor*, which is filled from all members, this one included.
//!
//! The damaged file stays in use until the successor is complete, so members with different damage
//! repair each other, and a single node repairs its indexes. The successor first takes all records
//! up to the end of the journal, so it never shows a row that was erased. A rebuild compares all
//! records and makes new indexes, so it counts as a pass of the check.
//!
//! If no member has a record, the rebuild waits until one has, or an administrator accepts the gap.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tracing::{info, warn};
use xmpp_base::system::now;
use xmpp_core::modules::store::{Owners, Record, journal};
use xmpp_core::router::Level;
use xmpp_node_api::status::StoreState;
use xmpp_store::{Batch, Database, Error};

use super::comparing::Asked;
use super::copying::{Copying, first_absent};
use super::filling::GAP_AFTER;
use super::writer::RETRY_DELAY;
use super::{Other, Store, blocking};

/// What a rebuild shares with other tasks.
#[derive(Default)]
pub(super) struct Rebuilding {
    /// Why the rebuild does not advance.
    pub(super) obstacle: Option<(StoreState, String)>,
    /// Whether an administrator has given up the records that no member has.
    pub(super) is_gap_accepted: bool,
    /// Whether the writer must stop, because the files are about to be exchanged.
    pub(super) is_ending: bool,
}

struct Rebuild<'a> {
    store: &'a Store,
    copying: Copying,
    /// The cursor of the successor.
    cursor: u64,
    /// The records in the successor that the damaged file could not provide.
    repaired: u64,
}

/// Why an attempt has ended without a complete successor.
enum Stop {
    /// No member can read the record with this number.
    Unreadable(u64),
    /// The successor lacks the row with this number.
    Lost(u64),
    Failed(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

/// Returns when the successor has replaced the damaged file.
pub(super) async fn run(store: &Store) {
    let mut rebuild = Rebuild::new(store);
    rebuild.begin_pass();
    store.save_progress().await;

    let mut failing_since = None;
    loop {
        let before = rebuild.cursor;
        let result = rebuild.attempt().await;
        store.shared.lock().rebuilding.is_ending = false;
        if rebuild.cursor != before {
            failing_since = None;
        }

        match result {
            Ok(()) => break,
            Err(Stop::Unreadable(number)) => rebuild.await_record(number, false).await,
            Err(Stop::Lost(number)) => {
                rebuild.discard().await;
                rebuild.await_record(number, true).await;
            }
            Err(Stop::Failed(error)) => {
                let waited = failing_since.get_or_insert_with(Instant::now).elapsed();
                let mut pause = RETRY_DELAY;
                if waited >= SUCCESSOR_LIFETIME || !matches!(error, Error::Failed(_)) {
                    // A disk that is too small must not be filled again and again without rest.
                    pause += Duration::from_millis(rebuild.cursor).min(SUCCESSOR_LIFETIME);
                    rebuild.discard().await;
                }
                if waited >= GAP_AFTER || matches!(error, Error::Full(_)) {
                    rebuild.report(StoreState::Failed, error.to_string()).await;
                }
                sleep(pause).await;
            }
        }
    }

    info!(repaired = rebuild.repaired, "replaced the damaged store");
    store.checks.change(|it| {
        it.tally.repaired += rebuild.repaired;
        it.tally.rebuilds += 1;
    });
    store.end_pass().await;
}

/// Deletes the successor, if there is one.
pub(super) async fn discard(store: &Store) {
    let embedded = store.embedded.clone();
    if let Err(error) = blocking(move || embedded.forget_successor()).await {
        warn!(%error, "cannot delete the incomplete successor of the store");
    }
}

impl<'a> Rebuild<'a> {
    fn new(store: &'a Store) -> Self {
        Self {
            store,
            copying: Copying::default(),
            cursor: 0,
            repaired: 0,
        }
    }

    fn begin_pass(&self) {
        let checks = &self.store.checks;
        let end = journal(&self.store.applied.router()).last();
        checks.change(|it| it.begin(now(), end, checks.take_request()));
    }

    fn has_pass(&self) -> bool {
        self.store.checks.change(|it| it.pass.is_some()) == Some(true)
    }

    fn is_gap_accepted(&self) -> bool {
        self.store.shared.lock().rebuilding.is_gap_accepted
    }

    async fn discard(&mut self) {
        discard(self.store).await;
        *self = Self::new(self.store);
    }

    async fn attempt(&mut self) -> Result<(), Stop> {
        let store = self.store;
        // A node that has just started may not have applied all that its store has.
        store.contact.caught_up().await;
        let successor = self.open().await?;
        store.shared.lock().rebuilding.obstacle = None;
        if !self.has_pass() {
            self.begin_pass();
        }

        self.fill(&successor).await?;
        if self.is_gap_accepted() {
            self.repeat_erasures(&successor).await?;
        } else {
            self.verify(&successor).await?;
        }
        self.fill(&successor).await?;

        // The journal drops what the damaged file has synced, so that must not get ahead again.
        store.shared.lock().rebuilding.is_ending = true;
        store.hurry.notify_one();
        let _writing = store.writing.lock().await;
        self.fill(&successor).await?;
        blocking(move || successor.sync()).await?;

        store.close_embedded().await;
        let embedded = store.embedded.clone();
        blocking(move || embedded.adopt_successor()).await?;

        store.checks.change(|it| it.has_unverified_copy = false);
        let mut shared = store.shared.lock();
        shared.damage = None;
        shared.has_false_cursor = false;
        shared.bad_rows.clear();
        shared.rebuilding = Rebuilding::default();
        Ok(())
    }

    async fn open(&mut self) -> Result<Arc<dyn Database>, Error> {
        let store = self.store;
        // A file that cannot be opened may belong to another cluster.
        let has_store = |it: &Other| it.store.state == StoreState::Complete || it.cursor() > 0;
        let is_open = store.shared.lock().database.is_some();
        if !is_open && !store.others().iter().any(has_store) {
            return Err(Error::Failed("no other member has a store".to_owned()));
        }

        let embedded = store.embedded.clone();
        let snapshot = store.consensus.snapshot_bytes();
        let cluster = store.applied.router().cluster().to_owned();
        let level = store.applied.router().level();
        let expected = store.others().first().map_or(0, |it| it.store.bytes);
        let opened = blocking(move || {
            let successor = embedded.open_successor(&cluster, snapshot, expected)?;
            // This upgrades the schema. The writer builds the search index later.
            if level >= Level::STORE_SUMMARIES {
                successor.upgrade()?;
            } else if level >= Level::ARCHIVE_INDEX {
                successor.index()?;
            }
            Ok((successor.cursor()?, successor))
        });
        let (cursor, successor) = opened.await?;

        self.cursor = cursor;
        self.copying.resume(store, cursor);
        Ok(successor)
    }

    /// Writes all records up to the end of the journal.
    async fn fill(&mut self, successor: &Arc<dyn Database>) -> Result<(), Stop> {
        let store = self.store;
        loop {
            let (batch, has_more) = match store.next_batch(self.cursor) {
                Ok(next) => next,
                Err(trimmed) => {
                    let batch = self.fetch(trimmed).await;
                    (batch.ok_or(Stop::Unreadable(self.cursor + 1))?, true)
                }
            };

            let records = batch.records.len() as u64;
            let successor = Arc::clone(successor);
            let embedded = store.embedded.clone();
            let snapshot = store.consensus.snapshot_bytes();
            let written = blocking(move || {
                embedded.require_space(snapshot)?;
                successor.write(&batch)
            });
            self.cursor = written.await?;

            store.checks.change(|it| {
                it.tally.records += records;
                it.pass.get_or_insert_default().after = self.cursor;
            });
            if !has_more {
                return Ok(());
            }
        }
    }

    async fn fetch(&mut self, through: u64) -> Option<Batch> {
        let store = self.store;
        if store.plan().present.is_some() {
            return store.fetch(self.cursor, through).await;
        }

        let found = if self.is_gap_accepted() {
            store.compare(self.cursor, through, Asked::All).await
        } else {
            store
                .compare_complete(self.cursor, through, Asked::All)
                .await
        };
        let Some(found) = found else {
            // The damaged file has failed before it could write these records.
            let is_lost = *store.written.borrow() <= self.cursor
                && store.others().iter().all(|it| it.cursor() <= self.cursor);
            return (is_lost && self.is_gap_accepted()).then(|| Batch {
                after: self.cursor,
                through,
                records: Vec::new(),
            });
        };

        let records = found.merged.batch.records.len() as u64;
        let is_alone = found.sources == [store.consensus.local.id];
        // The other members may only be slow, or not yet known after a start.
        let is_awaited = |it: &Other| it.store.state == StoreState::Complete;
        let others = store.others();
        let waits = others.iter().any(is_awaited)
            || (others.is_empty() && store.consensus.voters().len() > 1);
        if is_alone && waits && !self.is_gap_accepted() {
            return None;
        }

        self.repaired += found
            .is_readable
            .map_or(records, |_| found.missing.len() as u64);
        store.checks.change(|it| {
            it.tally.uncompared += if is_alone { records } else { 0 };
            it.tally.damaged += found.merged.disputed;
        });
        Some(self.copying.take(found))
    }

    async fn verify(&mut self, successor: &Arc<dyn Database>) -> Result<(), Stop> {
        while self.copying.verify(self.store).await {
            let lost = self.copying.lost.clone();
            let successor = Arc::clone(successor);
            if let Some(number) = blocking(move || first_absent(&*successor, &lost)).await? {
                return Err(Stop::Lost(number));
            }
            self.copying.lost.clear();
        }
        Ok(())
    }

    /// The records that were given up may have been erasures: see [`super::gap`].
    async fn repeat_erasures(&self, successor: &Arc<dyn Database>) -> Result<(), Error> {
        warn!("the store continues without the damaged records that no member can provide");
        let owners = Owners::of(&self.store.applied.router());
        let number = self.cursor + 1;
        let successor = Arc::clone(successor);
        blocking(move || {
            let changes = owners.erasures(&successor.collections()?).into_iter();
            let erasures: Vec<_> = changes.map(|change| Record { number, change }).collect();
            successor.erase_ahead(&erasures).map(drop)
        })
        .await
    }

    /// Waits until another attempt is worthwhile. `is_row` says that the number must have a record.
    async fn await_record(&mut self, number: u64, is_row: bool) {
        let store = self.store;
        let since = Instant::now();
        // The row may have expired after a day.
        while since.elapsed() < DAY {
            sleep(RETRY_DELAY).await;
            let found = store.fetch(number.saturating_sub(1), number).await;
            if self.is_gap_accepted() || found.is_some_and(|it| !is_row || !it.records.is_empty()) {
                return;
            }

            if since.elapsed() >= GAP_AFTER {
                let cause = format!("no reachable member has an intact copy of record {number}");
                self.report(StoreState::Gap, cause).await;
            }
            if since.elapsed() >= SUCCESSOR_LIFETIME && self.cursor > 0 {
                self.discard().await;
            }
        }
    }

    /// Shows the obstacle, and ends the pass, for whose result an administrator may be waiting.
    async fn report(&self, state: StoreState, cause: String) {
        let store = self.store;
        let obstacle = (state, cause.clone());
        if store
            .shared
            .lock()
            .rebuilding
            .obstacle
            .replace(obstacle)
            .is_none()
        {
            warn!(cause, "cannot rebuild the damaged store");
        }

        if store.checks.is_requested() {
            self.begin_pass();
        }
        if self.has_pass() {
            store.end_pass().await;
        }
    }
}

/// How long a successor that does not advance is kept. No erasure reaches it meanwhile.
const SUCCESSOR_LIFETIME: Duration = Duration::from_secs(600);
const DAY: Duration = Duration::from_secs(86_400);
