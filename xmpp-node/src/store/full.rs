//! Makes space in an embedded store that is full. It cannot write the rows that wait, so it takes
//! the erasures behind them out of turn.

use std::sync::Arc;

use tokio::time::Instant;
use xmpp_core::modules::store::{Change, Record, journal};
use xmpp_node_api::status::StoreState;
use xmpp_store::Error;

use super::Other;
use super::writer::Writer;

impl Writer<'_> {
    /// Whether the last write has found the disk full, and it still is.
    pub(super) async fn is_still_full(&self) -> bool {
        if !self.store.shared.lock().is_full() {
            return false;
        }
        let embedded = self.store.embedded.clone();
        let snapshot = self.store.consensus.snapshot_bytes();
        let space = self.store.work(move || embedded.require_space(snapshot));
        matches!(space.await, Err(Error::Full(_)))
    }

    /// Takes the next erasures if the store is full. Returns whether more can be fetched at once.
    pub(super) async fn erase_ahead(&mut self) -> Result<bool, Error> {
        let done = {
            let mut shared = self.store.shared.lock();
            if !shared.is_full() {
                shared.erased_ahead = None;
                return Ok(false);
            }
            shared.erased_ahead.unwrap_or(0).max(self.written)
        };

        let trimmed = journal(&self.store.applied.router()).trimmed();
        // While the other stores have space, the journal drops erasures before this one has seen
        // them.
        let dropped = if done < trimmed {
            self.store.fetch(done, trimmed).await
        } else {
            None
        };
        let may_give = |it: &Other| it.cursor() > done && it.store.state != StoreState::Failed;
        if done < trimmed && dropped.is_none() && self.store.others().iter().any(may_give) {
            return Ok(false);
        }

        let is_erasure = |it: &&Record| !matches!(it.change, Change::Put(..) | Change::Replace(..));
        let (erasures, through): (Vec<_>, _) = if let Some(batch) = &dropped {
            (
                batch.records.iter().filter(is_erasure).cloned().collect(),
                batch.through,
            )
        } else {
            let router = self.store.applied.router();
            let journal = journal(&router);
            // The journal may have dropped more meanwhile, which the next call fetches.
            if done >= trimmed && done < journal.trimmed() {
                return Ok(true);
            }
            (
                journal.after(done).filter(is_erasure).cloned().collect(),
                journal.last(),
            )
        };

        if !erasures.is_empty() {
            let database = Arc::clone(&self.database);
            if !self
                .store
                .work(move || database.erase_ahead(&erasures))
                .await?
            {
                return Ok(false);
            }
            self.purge_at = Some(Instant::now());
        }

        self.store.shared.lock().erased_ahead = Some(through);
        Ok(dropped.is_some())
    }
}
