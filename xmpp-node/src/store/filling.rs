//! Fills the store of a new or long-absent member from the others, page by page, up to where its
//! own journal begins.
//!
//! Every store is a prefix of the same records. So any member that is further will do, also one
//! that is not complete, and the source may change between two pages. If none is further, the
//! records are lost unless a member returns, or a former one has [kept](super::kept) them. Only an
//! administrator gives them up.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tracing::warn;
use xmpp_node_api::status::StoreState;
use xmpp_store::Error;

use super::comparing::Asked;
use super::copying::{IN_DOUBT, first_absent, lost_row};
use super::gap::Gap;
use super::writer::{RETRY_DELAY, Writer};

/// How long no member must have had the missing records before that is called a gap. Members tell
/// their cursors once a second.
pub(super) const GAP_AFTER: Duration = RETRY_DELAY.saturating_mul(5);

impl Writer<'_> {
    /// Fetches the damaged rows from other members. That takes much less than a rebuild.
    pub(super) async fn mend(&mut self) -> Result<(), Error> {
        let store = self.store;
        let numbers: Vec<u64> = store.shared.lock().bad_rows.keys().copied().collect();
        for number in numbers {
            let Some(batch) = store.fetch(number.saturating_sub(1), number).await else {
                store.shared.lock().bad_rows.insert(number, true);
                continue;
            };

            let database = Arc::clone(&self.database);
            store
                .work(move || database.replace(&batch).and_then(|()| database.sync()))
                .await?;
            warn!(number, "replacing a damaged row of the store");
            store.shared.lock().bad_rows.remove(&number);
            store.checks.change(|it| it.tally.repaired += 1);
            self.purge_at.get_or_insert_with(Instant::now);
        }
        Ok(())
    }

    /// Saves whether a verification is pending, so that a restart does not skip it.
    pub(super) async fn note_unverified(&self) {
        let is_pending = self.copying.is_pending();
        if self.store.has_unverified_copy() != is_pending {
            self.store
                .checks
                .change(|it| it.has_unverified_copy = is_pending);
            self.store.save_progress().await;
        }
    }

    /// Does a step of verifying what was fetched. Returns false if nothing was left to do.
    pub(super) async fn verify(&mut self) -> Result<bool, Error> {
        if !self.copying.verify(self.store).await {
            return Ok(false);
        }

        let lost = std::mem::take(&mut self.copying.lost);
        let database = Arc::clone(&self.database);
        if let Some(number) = self
            .store
            .work(move || first_absent(&*database, &lost))
            .await?
        {
            self.store.note_damage(&lost_row(number));
        }

        // The source may never recover, so the member does not wait for it.
        if self.copying.take_doubt() {
            warn!("{IN_DOUBT}; starting a check of the store");
            self.store.start_check();
        }
        Ok(true)
    }

    /// Fetches and writes one page of the records up to `trimmed`. Returns whether the cursor has
    /// advanced.
    pub(super) async fn fill(&mut self, trimmed: u64) -> Result<bool, Error> {
        let store = self.store;
        let after = self.written;
        if store.plan().present.is_some()
            && let Some(batch) = store.read_here(after, trimmed).await
        {
            self.stuck_since = None;
            store.set_obstacle(Some((
                StoreState::Filling,
                "copying from PostgreSQL".to_owned(),
            )));
            return self.write(batch).await;
        }

        store.shared.lock().behind_since = None;
        let mut sources = store.others();
        sources.retain(|it| it.cursor() > after);
        if let Some(source) = sources.first()
            && let Some(batch) = self.copying.next(store, after, trimmed).await
        {
            self.stuck_since = None;
            self.note_unverified().await;
            let is_written = self.write(batch).await?;
            if is_written {
                store.set_obstacle(Some((
                    StoreState::Filling,
                    format!("copying from {}", source.name),
                )));
            }
            return Ok(is_written);
        }

        if let Some(batch) = self.read_kept(trimmed).await {
            self.stuck_since = None;
            let cause = "copying from a kept store".to_owned();
            store.set_obstacle(Some((StoreState::Filling, cause)));
            return self.write(batch).await;
        }

        // A member that has only missed one request still has the records.
        let is_lost = sources
            .iter()
            .all(|it| matches!(it.store.state, StoreState::Failed | StoreState::Gap));
        let accepted_gap = store.shared.lock().accepted_gap;
        if is_lost && accepted_gap.min(trimmed) > after {
            // The kept store may have records that could not be read.
            self.kept = None;

            // Damaged stores still provide the records that they can read.
            if let Some(found) = store
                .compare(after, accepted_gap.min(trimmed), Asked::All)
                .await
            {
                return self.write(found.merged.batch).await;
            }

            let gap = Gap::new(&store.applied.router(), accepted_gap);
            let database = Arc::clone(&self.database);
            let batch = store.work(move || gap.batch(&*database, after)).await?;
            return self.write(batch).await;
        }

        let is_gap = self.stuck_since.get_or_insert_with(Instant::now).elapsed() >= GAP_AFTER;
        // A member that has just joined has not heard from the others yet.
        let (state, lack) = if is_gap {
            (StoreState::Gap, "no reachable member can provide")
        } else {
            (StoreState::Filling, "waiting for a member that has")
        };
        let cause = format!("{lack} the store records {} to {trimmed}", after + 1);
        store.set_obstacle(Some((state, cause)));
        Ok(false)
    }
}
