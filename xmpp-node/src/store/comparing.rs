//! Reads a range of records from the embedded stores of several members, and merges the results
//! ([`xmpp_store::Merged`]). The check, each repair and each copy of the store read through it.
//!
//! Members differ while they write, since one has erased rows that another still has. So a record
//! counts as missing here only if no erasure of this store covers it.
//!
//! Bounds: one batch for each member in memory.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::{Instant, timeout};
use xmpp_core::modules::store::Record;
use xmpp_node_api::status::StoreState;
use xmpp_store::{Batch, Excerpt, Merged, Quality};

use super::{ATTEMPT_TIMEOUT, Store};

/// What the members have of a range.
pub(super) struct Comparison {
    pub(super) merged: Merged,
    /// The members that have provided records, this one included.
    pub(super) sources: Vec<u64>,
    /// Whether two of them could read everything, and know of no damage.
    pub(super) is_confirmed: bool,
    /// Whether this store could read everything; `None` if it is no source.
    pub(super) is_readable: Option<bool>,
    /// The records that this store lacks, or has in another version.
    pub(super) missing: Vec<Record>,
    /// An estimate of the time for which all sources together have worked.
    pub(super) work: Duration,
}

/// Which members are asked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Asked {
    /// As many as a confirmed result needs.
    Enough,
    All,
}

impl Store {
    /// The next records in this range, from PostgreSQL or else from the members' own stores.
    pub(super) async fn fetch(&self, after: u64, through: u64) -> Option<Batch> {
        if self.plan().present.is_none() {
            let found = self.compare_complete(after, through, Asked::Enough).await?;
            return Some(found.merged.batch);
        }

        if let Some(batch) = self.read_here(after, through).await {
            return Some(batch);
        }
        for other in self.others().iter().filter(|it| it.cursor() > after) {
            if let Some(batch) = self.read_elsewhere(other.id, after, through).await {
                return Some(batch);
            }
        }
        None
    }

    /// As [`Self::compare`], but it ends before a record that no member can read.
    pub(super) async fn compare_complete(
        &self,
        after: u64,
        mut through: u64,
        asked: Asked,
    ) -> Option<Comparison> {
        let mut shortest = None;
        while through > after {
            match self.compare(after, through, asked).await {
                Some(found) if found.merged.is_complete => return Some(found),
                Some(found) => through = found.merged.batch.through,
                None => {}
            }

            // Each store may be damaged at another place, so a shorter range can be complete.
            through = after + (through - after) / 2;
            if shortest.is_none() && through > after {
                let first = self.compare(after, after + 1, asked).await;
                shortest = Some(first.filter(|it| it.merged.is_complete)?);
            }
        }
        shortest
    }

    /// Compares the next records in this range; `None` if no member has reached it.
    pub(super) async fn compare(
        &self,
        after: u64,
        mut through: u64,
        asked: Asked,
    ) -> Option<Comparison> {
        let began = Instant::now();
        let own = self.excerpt_here(after, through).await;
        let own_work = began.elapsed();

        let is_readable = own.as_ref().map(Excerpt::is_readable);
        let mut intact = usize::from(
            is_readable == Some(true) && !self.is_damaged() && !self.has_unverified_copy(),
        );
        let mut sources = Vec::from_iter(own.is_some().then_some(self.consensus.local.id));
        let mut excerpts = Vec::from_iter(own);
        for (member, is_in_doubt) in self.partners() {
            let is_unanimous = excerpts.windows(2).all(|it| it[0].batch == it[1].batch);
            if asked == Asked::Enough && intact >= 2 && is_unanimous {
                break;
            }
            // A disk that hangs must not delay each batch of a backup.
            if intact > 0 && self.is_silent(member) {
                continue;
            }

            let known = excerpts.last();
            through = known.map_or(through, |it| it.batch.through);
            if let Some(excerpt) = self.excerpt_elsewhere(member, after, through, known).await {
                intact += usize::from(excerpt.is_readable() && !is_in_doubt);
                sources.push(member);
                excerpts.push(excerpt);
            }
        }

        let began = Instant::now();
        let mut merged = Merged::of(&excerpts)?;
        let mut missing = Vec::new();
        if is_readable.is_some() && excerpts[0].batch != merged.batch {
            let records = &mut merged.batch.records;
            missing.extend(records.iter().filter(|it| !excerpts[0].has(it)).cloned());
            let obsolete = self.obsolete(missing.clone()).await.unwrap_or_default();
            missing.retain(|it| !obsolete.contains(&it.number));
            // Erased text must not get into a backup only because a member lags. But the erasures
            // of a damaged file may be wrong.
            if !self.is_damaged() {
                records.retain(|it| !obsolete.contains(&it.number));
            }
        }
        if asked == Asked::Enough && is_readable == Some(true) && !missing.is_empty() {
            self.checks.suspect(after, merged.batch.through);
        }

        Some(Comparison {
            // Digests and requests cost each source about half as much as reading.
            work: own_work * sources.len() as u32 * 3 / 2 + began.elapsed(),
            merged,
            sources,
            is_confirmed: intact >= 2,
            is_readable,
            missing,
        })
    }

    /// The connected members, best first, and whether their agreement proves nothing. One that is
    /// filling may have copied the records from another source just now.
    fn partners(&self) -> Vec<(u64, bool)> {
        let is_in_doubt = |it| {
            matches!(
                it,
                StoreState::Failed | StoreState::Gap | StoreState::Filling
            )
        };
        let others = self.others().into_iter();
        let mut partners: Vec<_> = others
            .map(|it| (it.id, is_in_doubt(it.store.state)))
            .collect();

        // After a start, the members have not reported their state yet.
        for (id, _) in self.consensus.members() {
            let is_connected = self.peers.link(id).is_some_and(|it| it.is_connected());
            if is_connected && id != self.consensus.local.id && partners.iter().all(|it| it.0 != id)
            {
                partners.push((id, true));
            }
        }
        partners
    }

    /// What the embedded store has of this range, if it has reached it.
    pub(super) async fn excerpt_here(&self, after: u64, through: u64) -> Option<Excerpt> {
        let through = through.min(*self.written.borrow());
        if through <= after {
            return None;
        }

        let read = self.read(None, &self.lanes.scans, move |it| {
            it.inspect(after, through)
        });
        let (mut excerpt, faults) = timeout(ATTEMPT_TIMEOUT, read).await.ok()??;
        faults.iter().for_each(|it| self.note_read_error(it));
        if self.is_damaged() {
            excerpt.rows = excerpt.rows.min(Quality::Unverified);
            excerpt.erasures = excerpt.erasures.min(Quality::Unverified);
        }
        (excerpt.batch.through > after).then_some(excerpt)
    }

    /// The numbers of those records that the embedded store has erased.
    pub(super) async fn obsolete(&self, records: Vec<Record>) -> Option<BTreeSet<u64>> {
        if records.is_empty() {
            return Some(BTreeSet::new());
        }
        self.read(None, &self.lanes.scans, move |it| it.obsolete(&records))
            .await
    }
}
