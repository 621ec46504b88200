//! Reads the records for a copy of the store: a backup, a move, a new member or a rebuilt file.
//!
//! A store that has lost rows reads like one that has erased them. Usually a second member shows
//! the difference. Where none does, the copy notes the numbers that had no record, and finally has
//! its sources search their indexes for them.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::time::{sleep, timeout};
use tracing::warn;
use xmpp_core::modules::store::{Change, Failure, Query, Record};
use xmpp_store::{Batch, Database, Error, Holes, IndexPosition, Lost};

use super::comparing::{Asked, Comparison};
use super::writer::RETRY_DELAY;
use super::{ATTEMPT_TIMEOUT, Store};

/// See the module documentation.
#[derive(Default)]
pub(super) struct Copying {
    /// The last number that was read.
    through: u64,
    holes: Arc<Holes>,
    /// The members that must search their indexes.
    sources: BTreeSet<u64>,
    /// The member that is searching, and how far it is.
    search: Option<(u64, IndexPosition)>,
    failures: u32,
    /// What the sources have lost, until the caller has looked for it in the copy.
    pub(super) lost: Vec<Record>,
    /// Whether a source could not search all of its index.
    pub(super) is_in_doubt: bool,
    /// The members that were sources of all batches with holes.
    constant: Option<Vec<u64>>,
    /// A copy is verified once, or a busy store would always have new holes.
    is_verified: bool,
}

impl Copying {
    /// Notes that the copy has this cursor. Nothing is known about the part that another process
    /// has copied, so all of that counts as a hole.
    pub(super) fn resume(&mut self, store: &Store, cursor: u64) {
        if self.through > 0 || cursor == 0 || store.plan().present.is_some() {
            return;
        }

        let unknown = Batch {
            through: cursor,
            ..Batch::default()
        };
        Arc::make_mut(&mut self.holes).add(&unknown);
        self.sources
            .extend(store.consensus.members().iter().map(|it| it.0));
        self.through = cursor;
    }

    /// The next records in this range, if the members can provide all of them.
    pub(super) async fn next(&mut self, store: &Store, after: u64, through: u64) -> Option<Batch> {
        if store.plan().present.is_some() {
            return store.fetch(after, through).await;
        }
        let found = store
            .compare_complete(after, through, Asked::Enough)
            .await?;
        Some(self.take(found))
    }

    /// Takes the result of a comparison into the copy.
    pub(super) fn take(&mut self, found: Comparison) -> Batch {
        let batch = found.merged.batch;
        if found.merged.disputed > 0 {
            warn!(
                first = batch.after + 1,
                last = batch.through,
                "the members' stores disagree about one of these records, and neither version has a majority"
            );
        }

        if !found.is_confirmed && !self.is_verified && Arc::make_mut(&mut self.holes).add(&batch) {
            let constant = self.constant.get_or_insert_with(|| found.sources.clone());
            constant.retain(|it| found.sources.contains(it));
            self.sources.extend(found.sources);
        }
        self.through = batch.through;
        batch
    }

    /// Whether another source has provided this lost row, for a copy that cannot be queried.
    pub(super) async fn has_read(&self, store: &Store, number: u64) -> bool {
        let after = number.saturating_sub(1);
        for source in self.constant.clone().unwrap_or_default() {
            let found = if source == store.consensus.local.id {
                store.excerpt_here(after, number).await
            } else {
                store.excerpt_elsewhere(source, after, number, None).await
            };
            if found.is_some_and(|it| !it.batch.records.is_empty()) {
                return true;
            }
        }
        false
    }

    /// Whether [`Self::verify`] has work.
    pub(super) fn is_pending(&self) -> bool {
        self.search.is_some() || !self.sources.is_empty() || !self.lost.is_empty()
    }

    /// Whether the search has ended in doubt. Returns true only once.
    pub(super) fn take_doubt(&mut self) -> bool {
        !self.is_pending() && std::mem::take(&mut self.is_in_doubt)
    }

    /// Does a step of the final search, which adds to [`Self::lost`]. Returns false if nothing was
    /// left to do.
    pub(super) async fn verify(&mut self, store: &Store) -> bool {
        if !self.lost.is_empty() {
            return true;
        }
        if self.search.is_none() {
            self.search = self
                .sources
                .pop_first()
                .map(|it| (it, IndexPosition::default()));
            self.failures = 0;
        }
        let Some((source, after)) = self.search else {
            return false;
        };
        self.is_verified = true;

        let found = if source == store.consensus.local.id {
            store.lost_here(Arc::clone(&self.holes), after).await
        } else {
            store.lost_elsewhere(source, &self.holes, after).await
        };
        match found {
            Some(found) => {
                self.search = found.next.map(|it| (source, it));
                self.failures = 0;
                self.lost = found.rows;
                self.is_in_doubt |= found.is_cut_short;
            }
            None if self.failures < MAX_ATTEMPTS => {
                self.failures += 1;
                sleep(RETRY_DELAY).await;
            }
            None => {
                warn!(
                    "cannot verify that the copy of the store is complete, because one of its sources does not answer"
                );
                self.search = None;
                // After a resumption, it may never have been a source.
                self.is_in_doubt |= self.constant.is_some();
            }
        }
        true
    }
}

/// The number of the first of these rows that a copy neither has nor has erased. Blocks.
pub(super) fn first_absent(copy: &dyn Database, lost: &[Record]) -> Result<Option<u64>, Error> {
    let erased = copy.obsolete(lost)?;
    for record in lost.iter().filter(|it| !erased.contains(&it.number)) {
        let Change::Put(of, row) = &record.change else {
            continue;
        };
        let query = Query {
            ids: vec![row.id],
            ..Query::of(*of)
        };
        if copy.query(&query)? == Err(Failure::NotFound) {
            return Ok(Some(record.number));
        }
    }
    Ok(None)
}

/// The error of a copy that lacks this row.
pub(super) fn lost_row(number: u64) -> Error {
    Error::Damaged(format!("row {number} is missing"))
}

impl Store {
    /// A step of the search in the embedded store.
    pub(super) async fn lost_here(&self, holes: Arc<Holes>, after: IndexPosition) -> Option<Lost> {
        let read = self.read(None, &self.lanes.scans, move |it| it.lost(&holes, after));
        let found = timeout(ATTEMPT_TIMEOUT, read).await.ok()??;

        if let Some(first) = found.rows.first() {
            self.note_damage(&lost_row(first.number));
        } else if found.is_cut_short {
            self.note_damage(&Error::Damaged("its index is unreadable".to_owned()));
        }
        Some(found)
    }
}

/// What [`Copying::is_in_doubt`] means.
pub(super) const IN_DOUBT: &str = "cannot verify that all rows were copied, because a member's store is damaged or does not answer";
/// How often a source that does not answer is asked again.
const MAX_ATTEMPTS: u32 = 8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doubt_is_reported_once_after_the_last_source() {
        let mut copying = Copying {
            sources: BTreeSet::from([1]),
            is_in_doubt: true,
            ..Copying::default()
        };
        assert!(!copying.take_doubt());

        copying.sources.clear();
        assert!(copying.take_doubt());
        assert!(!copying.take_doubt());
    }
}
