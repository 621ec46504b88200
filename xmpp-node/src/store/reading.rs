//! Finds a store that answers a query: that of this node, or else that of another member.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use xmpp_core::modules::store::{Answer, Collection, Failure, Query, Row, journal};
use xmpp_node_api::status::{SlowCause, StoreState};
use xmpp_store::{Batch, Database, Error, MAX_QUERY_TIME};

use super::external::External;
use super::{Other, Store, blocking};

/// How long a query looks for a store that answers.
pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a query waits for one store to reach its cursor.
pub(super) const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);
/// How long one store has for a query, with the wait for its cursor and for a thread.
pub(super) const ATTEMPT_TIMEOUT: Duration = CATCH_UP_TIMEOUT
    .saturating_add(MAX_QUERY_TIME)
    .saturating_add(Duration::from_secs(1));
/// The pause after no store has answered.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The most unwritten records that a query looks through. More are worth a write anyway.
const MAX_UNWRITTEN_RECORDS: u64 = 4096;

impl Store {
    /// Answers a query with all records up to `cursor`, by this node's store or else by that of
    /// another member.
    ///
    /// # Errors
    /// As [`xmpp_core::modules::store::Model::query`], and [`Failure::Unavailable`] if no store has
    /// answered within 10 s.
    pub async fn query(&self, cursor: u64, query: Query) -> Answer {
        self.query_until(cursor, &query, Instant::now() + QUERY_TIMEOUT)
            .await
    }

    /// All pages of a query. The caller must know a bound for them.
    pub(crate) async fn query_all(
        &self,
        cursor: u64,
        mut query: Query,
    ) -> Result<Vec<Row>, Failure> {
        let mut rows = Vec::new();
        loop {
            let page = self.query(cursor, query.clone()).await?;
            let last = page.rows.last().filter(|_| !page.is_complete);
            query.after = last.map(|it| it.id).into_iter().collect();
            rows.extend(page.rows);
            if query.after.is_empty() {
                return Ok(rows);
            }
        }
    }

    pub(super) async fn query_until(&self, cursor: u64, query: &Query, end: Instant) -> Answer {
        let attempts = async {
            let cause = self.consensus.slow_cause(self.consensus.local.id);
            if cause == Some(SlowCause::Store) {
                // The local attempt shows when the store is quick again.
                tokio::select! {
                    biased;
                    Some(answer) = Box::pin(self.query_here(cursor, query)) => return ("local", answer),
                    Some(answer) = Box::pin(self.query_elsewhere(cursor, query)) => return ("remote", answer),
                    else => {}
                }
            }

            loop {
                if let Some(answer) = self.query_here(cursor, query).await {
                    return ("local", answer);
                }
                if let Some(answer) = self.query_elsewhere(cursor, query).await {
                    return ("remote", answer);
                }
                // A long write, such as a step of the index, does not block reading. It was avoided
                // only because the disk may hang.
                let is_slow = self.shared.lock().is_slow();
                if is_slow && let Some(answer) = self.query_local(cursor, query, true).await {
                    return ("local", answer);
                }
                sleep(RETRY_DELAY).await;
            }
        };

        let (by, answer) = timeout_at(end, attempts)
            .await
            .unwrap_or(("", Err(Failure::Unavailable)));
        self.metrics
            .store
            .count_lookup(if answer == Err(Failure::Unavailable) {
                "unavailable"
            } else {
                by
            });
        answer
    }

    pub(super) async fn query_here(&self, cursor: u64, query: &Query) -> Option<Answer> {
        self.query_local(cursor, query, false).await
    }

    async fn query_local(&self, cursor: u64, query: &Query, accepts_slow: bool) -> Option<Answer> {
        // A damaged store may omit rows without an error, so it answers only as a last resort.
        let is_intact =
            |it: &Other| matches!(it.store.state, StoreState::Complete | StoreState::Slow);
        if self.is_damaged() && self.plan().present.is_none() && self.others().iter().any(is_intact)
        {
            return None;
        }

        let lane = match query {
            _ if !query.words.is_empty() => &self.lanes.searches,
            _ if query.limit == 0 || query.peer.is_some() => &self.lanes.scans,
            _ => &self.lanes.pages,
        };

        let attempt = async {
            let external = self.plan().present.clone();
            let unwritten = match &external {
                Some(external) => {
                    self.catch_up_external(external, cursor).await?;
                    Some(Batch {
                        after: cursor,
                        through: cursor,
                        records: Vec::new(),
                    })
                }
                None if self.is_spared(query.collection, cursor) => None,
                None if accepts_slow && *self.written.borrow() >= cursor => None,
                None if let Some(unwritten) = self.unwritten(query.collection, cursor) => {
                    Some(unwritten)
                }
                None => {
                    self.catch_up(self.needed(query.collection, cursor)).await?;
                    None
                }
            };

            let query = query.clone();
            // Only plain pages cost about the same, whoever asks for them.
            let is_timed = external.is_none() && Arc::ptr_eq(lane, &self.lanes.pages);
            let consensus = Arc::clone(&self.consensus);
            self.read(external, lane, move |database| {
                let began = Instant::now();
                let answer = match unwritten {
                    Some(unwritten) => database.query_with(&unwritten, &query),
                    None => database.query(&query),
                };
                if is_timed {
                    consensus.note_store_read(began.elapsed());
                }
                answer
            })
            .await
        };

        let answer = timeout(ATTEMPT_TIMEOUT, attempt).await.ok()??;
        // A plain page runs out of time only if the machine stalls, so another attempt is
        // worthwhile.
        let has_stalled =
            answer == Err(Failure::Unavailable) && Arc::ptr_eq(lane, &self.lanes.pages);
        (!has_stalled).then_some(answer)
    }

    /// The cursor that gives the same rows of a collection as `cursor`. A query then causes a write
    /// only if its own collection has changed.
    fn needed(&self, collection: Collection, cursor: u64) -> u64 {
        let written = *self.written.borrow();
        if cursor <= written || self.shared.lock().obstacle.is_some() {
            return cursor;
        }

        let router = self.applied.router();
        let journal = journal(&router);
        let is_unchanged = journal.trimmed() <= written
            && (cursor..=written.saturating_add(MAX_UNWRITTEN_RECORDS)).contains(&journal.last())
            && (journal.affecting(collection, written).next()).is_none_or(|it| it.number > cursor);
        if is_unchanged { written } else { cursor }
    }

    /// Whether the store is full, but lacks no record of this collection up to `cursor`.
    fn is_spared(&self, collection: Collection, cursor: u64) -> bool {
        let (erased, written) = {
            let shared = self.shared.lock();
            (shared.erased_ahead, *self.written.borrow())
        };
        erased.is_some_and(|erased| {
            journal(&self.applied.router()).spares(collection, (written, cursor), erased)
        })
    }

    /// What a full store lacks of this collection, if the journal has it all.
    fn unwritten(&self, collection: Collection, cursor: u64) -> Option<Batch> {
        let (is_full, after) = {
            let shared = self.shared.lock();
            (shared.is_full(), *self.written.borrow())
        };
        let router = self.applied.router();
        let journal = journal(&router);
        (is_full && journal.trimmed() <= after && cursor <= journal.last()).then(|| Batch {
            after,
            through: journal.last(),
            records: journal.affecting(collection, after).cloned().collect(),
        })
    }

    /// Waits briefly until the database has the records up to `cursor`; `None` if it will not have
    /// them soon.
    pub(super) async fn catch_up(&self, cursor: u64) -> Option<()> {
        let is_behind = *self.written.borrow() < cursor;
        {
            let shared = self.shared.lock();
            if shared.is_slow() || (is_behind && shared.obstacle.is_some()) {
                return None;
            }
        }
        let mut end = self.applied.journal_end();
        let mut written = self.written.subscribe();
        let caught_up = async {
            // The asking member may have applied more than this one.
            end.wait_for(|end| *end >= Some(cursor)).await.ok()?;
            self.hurry.notify_one();
            written
                .wait_for(|written| *written >= cursor)
                .await
                .ok()
                .map(drop)
        };
        if is_behind {
            timeout(CATCH_UP_TIMEOUT, caught_up).await.ok()?
        } else {
            Some(())
        }
    }

    /// Calls this database, or else the embedded one, on a thread of this lane; `None` if that
    /// fails.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        external: Option<Arc<External>>,
        lane: &Arc<Semaphore>,
        work: impl FnOnce(&dyn Database) -> Result<T, Error> + Send + 'static,
    ) -> Option<T> {
        let permit = Arc::clone(lane).acquire_owned().await.ok()?;
        if let Some(external) = external {
            return external
                .read(move |database| (work(database), permit).0)
                .await;
        }
        let database = self.shared.lock().database.clone()?;
        // The thread keeps the permit, also if nobody waits for it any more.
        let result = blocking(move || (work(&*database), permit).0).await;
        result.inspect_err(|error| self.note_read_error(error)).ok()
    }

    pub(super) fn note_read_error(&self, error: &Error) {
        tracing::debug!(%error, "the store cannot be read");
        match error {
            // The writer reads it again for each attempt to mend it.
            Error::Row(number) if self.shared.lock().bad_rows.contains_key(number) => return,
            Error::Row(number) if self.shared.lock().note_bad_row(*number) => {}
            Error::Row(_) | Error::Damaged(_) => self.note_damage(error),
            _ => return,
        }
        self.hurry.notify_one();
    }
}
