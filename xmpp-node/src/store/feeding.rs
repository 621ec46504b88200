//! Feeds PostgreSQL from the journal on the leader, and watches it on the other nodes. The target of a move is fed in the same way, after
//! it has got from the present database what the journal has dropped.
//!
//! The database fences each write by its cursor, so a leader that has been replaced does no harm.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::warn;
use xmpp_core::modules::store::{Change, journal};
use xmpp_node_api::status::StoreState;
use xmpp_store::{Batch, Error};

use super::external::{External, Plan, WAITS};
use super::writer::{PERIOD, RETRY};
use super::{PATIENCE, Store};
use crate::ticks;

/// How often a node asks the present database for its cursor and size.
const LOOK: Duration = Duration::from_secs(5);

struct Feeder<'a> {
    store: &'a Store,
    plan: &'a Plan,
    external: &'a Arc<External>,
    is_target: bool,
    /// Whether this node has written as the leader, and nothing has failed since.
    is_open: bool,
    must_purge: bool,
    look_at: Instant,
}

/// Feeds or watches one database of the plan for ever.
pub(super) async fn run(store: &Store, plan: &Plan, external: &Arc<External>, is_target: bool) {
    let mut feeder = Feeder {
        store,
        plan,
        external,
        is_target,
        is_open: false,
        must_purge: true,
        look_at: Instant::now(),
    };
    let mut leadership = store.consensus.leadership();
    loop {
        let leads = leadership.borrow_and_update().leader == Some(store.consensus.local.id);
        // An administrator may give records up at any node.
        let is_waived = store.lock().waived > external.cursor();
        let turn = if leads || is_waived {
            feeder.feed().await
        } else {
            feeder.watch().await
        };
        match turn {
            Ok(true) => continue,
            Ok(false) => {}
            Err(error) => {
                let state = match error {
                    Error::Full(_) => StoreState::Full,
                    Error::Gap(_) => StoreState::Gap,
                    _ => StoreState::Failed,
                };
                external.set_obstacle(Some((state, error.to_string())));
                feeder.is_open = false;
                sleep(RETRY).await;
                continue;
            }
        }
        let is_hindered = external.seen().obstacle.is_some();
        let records = async {
            // The sender lives as long as the store.
            drop(
                store
                    .applied
                    .journal_end()
                    .wait_for(|end| *end > Some(external.cursor()))
                    .await,
            );
            ticks::next(if is_hindered { RETRY } else { PERIOD }).await;
        };
        tokio::select! {
            () = records, if leads => {}
            () = external.hurry.notified() => {}
            () = sleep_until(feeder.look_at) => {}
            _ = leadership.changed() => {}
        }
    }
}

impl Feeder<'_> {
    fn journal(&self) -> (u64, u64) {
        let router = self.store.applied.router();
        (journal(&router).trimmed(), journal(&router).last())
    }

    async fn watch(&mut self) -> Result<bool, Error> {
        self.is_open = false;
        let (trimmed, _) = self.journal();
        self.look().await?;
        let has_gap = !self.is_target && self.external.cursor() < trimmed;
        self.external
            .set_obstacle(has_gap.then(|| self.gap(trimmed)));
        if has_gap || self.is_target {
            self.look_at = Instant::now() + RETRY;
        }
        Ok(false)
    }

    async fn look(&mut self) -> Result<(), Error> {
        let (cursor, bytes) = self
            .external
            .work(|it| Ok((it.cursor()?, it.bytes()?)))
            .await?;
        self.look_at = Instant::now() + LOOK;
        // Usually this node has only not applied those records yet.
        if cursor > self.journal().1
            && timeout(PATIENCE, self.store.contact.caught_up())
                .await
                .is_ok()
            && cursor > self.journal().1
        {
            self.external.seen().ahead = Some(cursor);
        }
        let mut seen = self.external.seen();
        seen.bytes = Some(bytes);
        if let Some(cursor) = seen.ahead {
            return Err(Error::Failed(format!(
                "PostgreSQL at {} has records up to {cursor}, which this cluster has not made: its members run on old copies of their directories",
                self.external.server.place
            )));
        }
        self.external.written.send_replace(cursor);
        Ok(())
    }

    /// Returns whether there is more to do at once.
    async fn feed(&mut self) -> Result<bool, Error> {
        if !self.is_open || self.look_at <= Instant::now() {
            self.look().await?;
        }
        if !self.is_open {
            self.store.be_current(self.plan).await;
            // This takes the database for the present epoch.
            self.write(Batch::default()).await?;
            (self.is_open, self.must_purge) = (true, true);
        }
        let after = self.external.cursor();
        let (batch, has_more) = match self.store.next_batch(after) {
            Ok(next) => next,
            Err(trimmed) => match self.dropped(after, trimmed).await {
                Some(batch) => (batch, true),
                None => {
                    self.external.set_obstacle(Some(self.gap(trimmed)));
                    self.look_at = Instant::now() + RETRY;
                    return Ok(false);
                }
            },
        };
        if batch.through > after {
            self.write(batch).await?;
        }
        if self.is_target && !has_more {
            self.finish().await;
        } else {
            self.external.set_obstacle(None);
        }
        if self.must_purge {
            self.must_purge = self.external.work(|it| it.purge()).await?;
        }
        Ok(has_more || self.must_purge)
    }

    /// Ends the move once the other members have reached the target too, since each of them may lead next.
    async fn finish(&mut self) {
        let others = self.store.others();
        let hindered = others.iter().find_map(|it| {
            let cause = it.store.cause.as_ref()?.strip_prefix(WAITS)?;
            Some((StoreState::Slow, format!("{}: {cause}", it.name)))
        });
        let is_ready = hindered.is_none() && others.iter().all(|it| it.store.moving.is_some());
        self.external.set_obstacle(hindered);
        if is_ready {
            self.store.arrive(self.plan, self.external.cursor()).await;
        }
        self.look_at = Instant::now() + PERIOD;
    }

    /// Records that the journal has dropped: those of the present database, or none in place of those that an administrator has given up.
    async fn dropped(&self, after: u64, trimmed: u64) -> Option<Batch> {
        if self.is_target
            && let Some(batch) = self.store.fetch(after, trimmed).await
        {
            return Some(batch);
        }
        let through = self.store.lock().waived.min(trimmed);
        (through > after).then(|| {
            warn!(
                first = after + 1,
                last = through,
                "the store goes on without these records"
            );
            Batch {
                after,
                through,
                records: Vec::new(),
            }
        })
    }

    fn gap(&self, trimmed: u64) -> (StoreState, String) {
        let (place, first) = (&self.external.server.place, self.external.cursor() + 1);
        let cause = match self.is_target {
            true => format!("the present store does not give the records {first} to {trimmed}"),
            false => format!("PostgreSQL at {place} has lost the records {first} to {trimmed}"),
        };
        (StoreState::Gap, cause)
    }

    async fn write(&mut self, batch: Batch) -> Result<(), Error> {
        self.must_purge |= batch
            .records
            .iter()
            .any(|it| matches!(it.change, Change::EraseAll(_) | Change::Expire(..)));
        let cursor = self.external.work(move |it| it.write(&batch)).await?;
        self.external.written.send_replace(cursor);
        Ok(())
    }
}
