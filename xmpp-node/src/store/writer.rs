//! Feeds the database from the journal.
//!
//! A record wakes the writer only after a time of rest. Under traffic it looks every
//! [`Store::journal_interval`], in [`turns`] with the other members. It writes if a query waits,
//! if [`MIN_BATCH_RECORDS`] records have gathered, and before each sync: see [`syncing`]. It
//! deletes erased rows and maintains the index between its writes.
//!
//! After an error it opens the database again and goes on at its cursor, so no record is written
//! twice or left out. A damaged database stays open, since it is a source for its successor.

pub(super) mod indexing;
mod syncing;
mod turns;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};
use tracing::{info, warn};
use xmpp_base::runtime::ticks;
use xmpp_core::modules::store::{Change, journal};
use xmpp_core::router::Level;
use xmpp_node_api::status::StoreState;
use xmpp_store::{Batch, Database, Error};

use self::indexing::Indexing;
use self::syncing::Syncing;
use super::copying::Copying;
use super::{Store, blocking, kept};

/// How long records usually gather.
pub(super) const GATHER_INTERVAL: Duration = Duration::from_millis(250);
/// How long they gather while the journal is filling. Shorter turns would cost more CPU time, and
/// not shorten the slowest deliveries.
pub(super) const HURRIED_INTERVAL: Duration = Duration::from_millis(125);
/// Each transaction rewrites several pages, so few records are not worth one.
const MIN_BATCH_RECORDS: u64 = 512;
/// The bytes of one transaction, unless one record has more.
const BATCH_BYTES: u64 = 4 << 20;
/// The least time between the end of one purge and the next. Each ends with a checkpoint, and every
/// new avatar erases a row.
const PURGE_PERIOD: Duration = Duration::from_secs(5);
/// The pause after an error, and between two checks for another member.
pub(super) const RETRY_DELAY: Duration = Duration::from_secs(1);

/// See the module documentation.
pub(super) struct Writer<'a> {
    pub(super) store: &'a Store,
    pub(super) database: Arc<dyn Database>,
    pub(super) written: u64,
    /// The [kept store](super::kept) that it is copying.
    pub(super) kept: Option<Arc<kept::Source>>,
    synced: Syncing,
    /// When to delete rows next; `None` if there are none to delete.
    pub(super) purge_at: Option<Instant>,
    purged_at: Instant,
    indexing: Indexing,
    pub(super) copying: Copying,
    /// Whether a damaged file that was set aside may wait to be deleted.
    has_aside: bool,
    /// Since when no member has had what this store lacks.
    pub(super) stuck_since: Option<Instant>,
}

/// Writes for ever.
pub(super) async fn run(store: &Store) {
    loop {
        store.await_embedded().await;
        let writing = store.writing.lock().await;
        let served = async { Writer::open(store).await?.serve().await };
        let Err(error) = served.await else { continue };
        let error = blame_full_disk(store, error).await;

        let state = if matches!(error, Error::Full(_)) {
            StoreState::Full
        } else {
            StoreState::Failed
        };
        store.shared.lock().behind_since = None;
        store.shared.lock().erased_ahead = None;
        store.set_obstacle(Some((state, error.to_string())));
        if let Error::Damaged(_) | Error::Foreign(_) = error {
            store.note_damage(&error);
        } else {
            store.close_embedded().await;
        }
        drop(writing);
        sleep(RETRY_DELAY).await;
    }
}

/// On a full disk, SQLite reports most failures as I/O errors, for example when it opens a file.
/// Their remedy is space, and not another store.
async fn blame_full_disk(store: &Store, error: Error) -> Error {
    let Error::Failed(_) = error else {
        return error;
    };

    let embedded = store.embedded.clone();
    match store.work(move || embedded.require_space(0)).await {
        Err(full @ Error::Full(_)) => full,
        _ => error,
    }
}

impl<'a> Writer<'a> {
    async fn open(store: &'a Store) -> Result<Self, Error> {
        let embedded = store.embedded.clone();
        let cluster = store.applied.router().cluster().to_owned();
        let open = store.shared.lock().database.clone();
        let opened = store.work(move || {
            let database = open.map_or_else(|| embedded.open(&cluster), Ok)?;
            // The last process may have written more than it has synced.
            Ok((database.sync()?, database.bytes()?, database))
        });
        let (written, bytes, database) = opened.await?;

        store.shared.lock().database = Some(Arc::clone(&database));
        store.shared.lock().bytes = bytes;
        store.written.send_replace(written);
        store.check_cursor(written).await?;
        store.shared.lock().synced = written;

        let mut copying = Copying::default();
        if store.has_unverified_copy() {
            copying.resume(store, written);
            let cause = "verifying the copied records".to_owned();
            store.set_obstacle(Some((StoreState::Filling, cause)));
        }

        let now = Instant::now();
        Ok(Self {
            store,
            database,
            written,
            kept: None,
            synced: Syncing::new(written, now),
            purge_at: Some(now),
            purged_at: now,
            indexing: Indexing::new(),
            copying,
            has_aside: true,
            stuck_since: None,
        })
    }

    /// Ends when the rows have moved to another database, or a successor is complete.
    async fn serve(&mut self) -> Result<(), Error> {
        while self.store.plan().backend.has_embedded()
            && !self.store.shared.lock().rebuilding.is_ending
        {
            self.step().await?;
        }
        Ok(())
    }

    async fn step(&mut self) -> Result<(), Error> {
        let began = Instant::now();
        // A purge takes many steps, and each batch would be copied from the journal in vain.
        let next = if self.is_still_full().await {
            None
        } else {
            Some(self.store.next_batch(self.written))
        };
        let mut has_more = match next {
            None => false,
            Some(Ok((batch, has_more))) => {
                let is_written = self.write(batch).await?;
                let is_verifying = is_written && self.verify().await?;
                if is_written && !self.copying.is_pending() {
                    self.note_complete().await?;
                }
                let mut shared = self.store.shared.lock();
                shared.behind_since =
                    (is_written && has_more).then(|| shared.behind_since.unwrap_or(began));
                is_verifying || (is_written && has_more)
            }
            Some(Err(trimmed)) => self.fill(trimmed).await?,
        };

        has_more |= self.erase_ahead().await?;
        self.mend().await?;
        if self.synced.cursor < self.written && self.is_sync_due(began) {
            self.sync().await?;
        }
        if self.purge_at.is_some_and(|at| at <= Instant::now()) {
            self.purge().await?;
        }
        self.index().await?;

        if !has_more {
            self.wait().await?;
        }
        Ok(())
    }

    fn is_sync_due(&mut self, now: Instant) -> bool {
        let end = self.journal_end();
        self.synced
            .is_due(end, self.store.is_journal_filling(), now)
    }

    fn journal_end(&self) -> u64 {
        self.store.applied.journal_end().borrow().unwrap_or(0)
    }

    /// Returns false if the disk has too little space. The store stays open then, to be read and
    /// purged.
    pub(super) async fn write(&mut self, batch: Batch) -> Result<bool, Error> {
        if batch.through <= self.written {
            return Ok(true);
        }

        let erases = batch
            .records
            .iter()
            .any(|it| !matches!(it.change, Change::Put(..)));
        let through = batch.through;
        let database = Arc::clone(&self.database);
        let embedded = self.store.embedded.clone();
        let snapshot = self.store.consensus.snapshot_bytes();
        let written = self.store.work(move || {
            if embedded.require_spare_space(snapshot).is_ok() {
                return database.write_and_index(&batch);
            }
            embedded.require_space(snapshot)?;
            database.write(&batch)
        });
        match written.await {
            Ok(written) if written == through => self.written = written,
            Ok(_) | Err(Error::Gap(_)) => {
                self.store.shared.lock().has_false_cursor = true;
                return Err(Error::Damaged("its cursor has changed".to_owned()));
            }
            Err(error @ Error::Full(_)) => {
                self.store
                    .set_obstacle(Some((StoreState::Full, error.to_string())));
                self.purge_at.get_or_insert(self.purged_at + PURGE_PERIOD);
                return Ok(false);
            }
            Err(error) => return Err(error),
        }

        self.store.shared.lock().erased_ahead = None;
        self.store.written.send_replace(self.written);
        self.indexing.note_change();
        if erases {
            self.purge_at.get_or_insert(self.purged_at + PURGE_PERIOD);
        }
        Ok(true)
    }

    async fn note_complete(&mut self) -> Result<(), Error> {
        self.note_unverified().await;
        self.stuck_since = None;
        self.store.shared.lock().accepted_gap = 0;
        if self.store.shared.lock().obstacle.is_some() {
            // A member may be removed as soon as this one says that it is complete.
            self.sync().await?;
            self.store.set_obstacle(None);
        }
        if std::mem::take(&mut self.has_aside) {
            let embedded = self.store.embedded.clone();
            self.store.work(move || embedded.forget_aside()).await?;
        }
        self.forget_kept().await
    }

    async fn sync(&mut self) -> Result<(), Error> {
        let database = Arc::clone(&self.database);
        let began = Instant::now();
        let (synced, bytes) = self
            .store
            .work(move || Ok((database.sync()?, database.bytes()?)))
            .await?;
        let synced = synced.min(self.written);
        self.synced.cursor = synced;
        self.synced.at = began;
        let mut shared = self.store.shared.lock();
        shared.synced = synced;
        shared.bytes = bytes;
        Ok(())
    }

    async fn purge(&mut self) -> Result<(), Error> {
        let database = Arc::clone(&self.database);
        let began = Instant::now();
        let is_full = self.store.shared.lock().is_full();
        let purged = self.store.work(move || {
            let has_more = database.purge()? || database.compact(is_full)?;
            Ok((has_more, database.bytes()?))
        });
        let (has_more, bytes) = purged.await?;
        self.store.shared.lock().bytes = bytes;
        self.purged_at = Instant::now();
        self.indexing.note_change();
        // The log needs the same disk, so a purge takes at most half of the time.
        self.purge_at = has_more
            .then(|| self.purged_at + (self.purged_at - began).max(Duration::from_millis(1)));
        Ok(())
    }

    async fn index(&mut self) -> Result<(), Error> {
        let store = self.store;
        let database = &self.database;
        let step = async {
            let database = Arc::clone(database);
            let embedded = store.embedded.clone();
            let snapshot = store.consensus.snapshot_bytes();
            let may_upgrade = store.applied.router().level() >= Level::STORE_SUMMARIES;
            let indexed = store.work(move || {
                embedded.require_spare_space(snapshot)?;
                if may_upgrade {
                    database.upgrade()?;
                }
                Ok((database.index()?, database.bytes()?))
            });
            let (has_more, bytes) = indexed.await?;
            store.shared.lock().bytes = bytes;
            Ok(has_more)
        };
        match self.indexing.run(store, step).await {
            Some(error @ Error::Damaged(_)) => Err(error),
            _ => Ok(()),
        }
    }

    /// Waits until there is something to write, sync or purge. Meanwhile it maintains the index,
    /// whose steps would otherwise cause a small transaction each.
    async fn wait(&mut self) -> Result<(), Error> {
        let store = self.store;
        let (is_hindered, is_damaged) = {
            let shared = store.shared.lock();
            (shared.obstacle.is_some(), !shared.bad_rows.is_empty())
        };
        let written = self.written;
        let is_at_rest = self.synced.cursor == written && !is_hindered && !is_damaged;

        let next_poll = || async move {
            if is_at_rest {
                let mut end = store.applied.journal_end();
                // The sender lives as long as the store.
                drop(end.wait_for(|end| *end > Some(written)).await);
            }
            if is_hindered {
                ticks::next(RETRY_DELAY).await;
            } else {
                let (voters, own) = (store.consensus.voters(), store.consensus.local.id);
                let interval = store.journal_interval();
                sleep_until(turns::next(Instant::now(), interval, &voters, own)).await;
            }
        };
        let mut poll = pin!(next_poll());

        loop {
            tokio::select! {
                biased;
                () = store.hurry.notified() => return Ok(()),
                () = sleep_until(self.purge_at.unwrap_or(self.purged_at)), if self.purge_at.is_some() => return Ok(()),
                () = &mut poll => {
                    let is_worth = self.journal_end() >= written + MIN_BATCH_RECORDS;
                    if is_hindered || is_damaged || is_worth || self.is_sync_due(Instant::now()) {
                        return Ok(());
                    }
                    poll.set(next_poll());
                }
                () = self.indexing.due() => self.index().await?,
            }
        }
    }
}

impl Store {
    /// The records after a cursor and whether more follow; or else the last record that the journal
    /// has dropped, if that is above it.
    pub(super) fn next_batch(&self, after: u64) -> Result<(Batch, bool), u64> {
        let router = self.applied.router();
        let journal = journal(&router);
        if after < journal.trimmed() {
            return Err(journal.trimmed());
        }
        let mut batch = Batch {
            after,
            through: journal.last(),
            records: Vec::new(),
        };
        let mut bytes = 0;
        for record in journal.after(after) {
            if bytes >= BATCH_BYTES {
                batch.through = record.number - 1;
                return Ok((batch, true));
            }
            bytes += record.size();
            batch.records.push(record.clone());
        }
        Ok((batch, false))
    }

    /// Fails if damage has raised the cursor. The journal would drop new records as synced.
    async fn check_cursor(&self, cursor: u64) -> Result<(), Error> {
        let last = || journal(&self.applied.router()).last();
        if cursor > last() && self.has_no_records(cursor - 1, cursor).await {
            // Usually this node has only not applied those records yet.
            self.contact.caught_up().await;
            if self.has_no_records(last(), cursor).await {
                self.shared.lock().has_false_cursor = true;
            }
        }

        if self.shared.lock().has_false_cursor {
            let trimmed = journal(&self.applied.router()).trimmed();
            self.written.send_replace(trimmed.min(cursor));
            return Err(Error::Damaged("its cursor is wrong".to_owned()));
        }
        Ok(())
    }

    async fn has_no_records(&self, after: u64, through: u64) -> bool {
        let found = self.excerpt_here(after, through).await;
        found.is_some_and(|it| it.batch.records.is_empty() && it.batch.through == through)
    }

    /// Does work of the writer on a thread, and notes how long it takes.
    pub(super) async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.shared.lock().busy_since = Some(Instant::now());
        let result = blocking(work).await;
        self.shared.lock().busy_since = None;
        result
    }

    /// Logs each change of the state once.
    pub(super) fn set_obstacle(&self, obstacle: Option<(StoreState, String)>) {
        let before = std::mem::replace(&mut self.shared.lock().obstacle, obstacle.clone());
        match obstacle {
            _ if before.map(|it| it.0) == obstacle.as_ref().map(|it| it.0) => {}
            None => info!("the store is complete"),
            Some((StoreState::Filling, cause)) => info!(cause, "the store is catching up"),
            Some((state, cause)) => warn!(?state, cause, "the store is not accepting writes"),
        }
    }
}
