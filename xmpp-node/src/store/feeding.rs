//! Feeds PostgreSQL from the journal on the leader, and watches it on the other nodes. The target
//! of a move is fed in the same way, after it has got from the present database what the journal
//! has dropped.
//!
//! The database fences each write by its cursor, so a leader that has been replaced does no harm.
//! Only a move with records to copy, or an accepted gap, makes tables: an empty database may be
//! waiting for its dump.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until, timeout};
use tracing::info;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::store::{Change, Command, journal};
use xmpp_node_api::status::StoreState;
use xmpp_store::{Batch, Error, Found};

use super::copying::{Copying, IN_DOUBT, first_absent};
use super::external::{External, Plan, WAITS};
use super::gap::Gap;
use super::writer::indexing::Indexing;
use super::writer::{GATHER_INTERVAL, RETRY_DELAY};
use super::{QUERY_TIMEOUT, Store};

/// How often a node asks the present database for its cursor and size.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

struct Feeder<'a> {
    store: &'a Store,
    plan: &'a Plan,
    external: &'a Arc<External>,
    is_target: bool,
    /// Whether this node has written as the leader, and nothing has failed since.
    is_open: bool,
    must_purge: bool,
    indexing: Indexing,
    copying: Copying,
    /// The result of the last check.
    found: Found,
    next_check: Instant,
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
        indexing: Indexing::new(),
        copying: Copying::default(),
        found: Found {
            cursor: None,
            failures: Vec::new(),
        },
        next_check: Instant::now(),
    };

    let mut leadership = store.consensus.leadership();
    loop {
        let leads = leadership.borrow_and_update().leader == Some(store.consensus.local.id);
        // An administrator may give records up at any node.
        let is_gap_accepted = external.seen().accepted_gap.is_some();
        let outcome = if leads || is_gap_accepted {
            feeder.feed().await
        } else {
            feeder.watch().await
        };

        match outcome {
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
                if is_target && leads && matches!(error, Error::Foreign(_)) {
                    feeder.adopt_copy().await;
                }
                sleep(RETRY_DELAY).await;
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
            ticks::next(if is_hindered {
                RETRY_DELAY
            } else {
                GATHER_INTERVAL
            })
            .await;
        };

        tokio::select! {
            () = records, if leads => {}
            () = feeder.indexing.due(), if leads && feeder.is_open => {}
            () = external.hurry.notified() => {}
            () = sleep_until(feeder.next_check) => {}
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
        self.copying = Copying::default();
        let (trimmed, _) = self.journal();
        self.check_database().await?;
        let has_gap = !self.is_target && self.found.cursor < Some(trimmed);
        self.external
            .set_obstacle(has_gap.then(|| self.gap(trimmed)));
        if has_gap || self.is_target {
            self.next_check = Instant::now() + RETRY_DELAY;
        }
        Ok(false)
    }

    async fn check_database(&mut self) -> Result<(), Error> {
        let needed = if self.is_target { 0 } else { self.journal().0 };
        let (found, bytes) = self
            .external
            .work(move |it| Ok((it.find(needed)?, it.bytes()?)))
            .await?;
        let cursor = found.cursor.unwrap_or(0);
        self.found = found;
        self.next_check = Instant::now() + POLL_INTERVAL;

        // Usually this node has only not applied those records yet.
        if cursor > self.journal().1
            && timeout(QUERY_TIMEOUT, self.store.contact.caught_up())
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
                "PostgreSQL at {} has records up to {cursor}, which is ahead of this cluster: \
                 the members are running on old copies of their data directories",
                self.external.server.location
            )));
        }
        self.external.written.send_replace(cursor);
        Ok(())
    }

    /// Returns whether there is more to do at once.
    async fn feed(&mut self) -> Result<bool, Error> {
        if !self.is_open || self.next_check <= Instant::now() {
            self.check_database().await?;
        }
        if !self.is_open {
            self.store.be_current(self.plan).await;
        }

        let after = self.external.cursor();
        if self.is_target && !self.is_open {
            self.copying.resume(self.store, after);
        }
        let next = match self.store.next_batch(after) {
            Ok(next) if self.is_target || self.found.cursor.is_some() => Some(next),
            Err(trimmed) if self.is_target => self
                .copying
                .next(self.store, after, trimmed)
                .await
                .map(|it| (it, true)),
            Ok(_) | Err(_) => self.accepted_gap(after).await?.map(|it| (it, true)),
        };
        let Some((batch, has_more)) = next else {
            self.external.set_obstacle(Some(self.gap(self.journal().0)));
            self.is_open = false;
            self.next_check = Instant::now() + RETRY_DELAY;
            return Ok(false);
        };

        // The first write takes the database for the present epoch.
        if batch.through > after || !self.is_open || self.found.cursor.is_none() {
            self.write(batch).await?;
            self.must_purge |= !self.is_open;
            self.is_open = true;
        }
        self.external.seen().accepted_gap = None;

        let has_more = has_more || self.verify().await?;
        if self.is_target && !has_more {
            self.finish().await;
        } else {
            self.external.set_obstacle(None);
        }

        if self.must_purge {
            self.must_purge = self.external.work(|it| it.purge()).await?;
            self.indexing.note_change();
        }
        let step = self.external.work(|it| it.index());
        self.indexing.run(self.store, step).await;
        Ok(has_more || self.must_purge)
    }

    /// Does a step of verifying the target, since the members delete their stores after the move.
    /// Returns false if nothing was left to do.
    async fn verify(&mut self) -> Result<bool, Error> {
        let failed = |cause: &str| {
            Error::Failed(format!(
                "{cause}; cancel the move, and repeat it when the stores are complete"
            ))
        };
        if self.copying.is_in_doubt {
            return Err(failed(IN_DOUBT));
        }
        if !self.copying.verify(self.store).await {
            return Ok(false);
        }

        let lost = self.copying.lost.clone();
        if let Some(number) = self
            .external
            .work(move |it| first_absent(it, &lost))
            .await?
        {
            return Err(failed(&format!(
                "row {number} was not copied, because the current store is damaged"
            )));
        }
        self.copying.lost.clear();
        Ok(true)
    }

    /// Ends the move once the other members have reached the target too, since each of them may
    /// lead next.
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
        self.next_check = Instant::now() + GATHER_INTERVAL;
    }

    /// Makes the target the present database if a dump of that has been loaded into it.
    async fn adopt_copy(&self) {
        let Ok(owner) = self.external.work(|it| it.owner()).await else {
            return;
        };
        let server = self.external.server.clone();
        if let Ok(next) = self.plan.backend.clone().towards(server, &owner, None)
            && next.target.is_none()
        {
            info!(
                database = self.external.server.location,
                "the destination database has a copy of the store; switching to that database"
            );
            let command = Command::SetBackend(self.plan.bytes.clone(), next.encode());
            // If this fails, it is repeated.
            let _ = self.store.consensus.configure(&command.into()).await;
        }
    }

    /// The batch that closes the gap, if an administrator has accepted it. That does not hold for a
    /// database that has lost more since.
    async fn accepted_gap(&self, after: u64) -> Result<Option<Batch>, Error> {
        let accepted_gap = self.external.seen().accepted_gap.clone();
        let Some(accepted_gap) = accepted_gap.filter(|it| it.contains(&after)) else {
            self.external.seen().accepted_gap = None;
            return Ok(None);
        };
        let gap = Gap::new(&self.store.applied.router(), *accepted_gap.end());
        self.external
            .work(move |it| gap.batch(it, after))
            .await
            .map(Some)
    }

    fn gap(&self, trimmed: u64) -> (StoreState, String) {
        let location = &self.external.server.location;
        let first = self.external.cursor() + 1;
        if self.is_target {
            return (
                StoreState::Gap,
                format!("the current store cannot provide the records {first} to {trimmed}"),
            );
        }
        let mut cause = match self.found.cursor {
            Some(_) => {
                format!("PostgreSQL at {location} has lost the records {first} to {trimmed}")
            }
            None => format!(
                "PostgreSQL at {location} has lost the records or has not been restored yet: the database has no store"
            ),
        };
        if !self.found.failures.is_empty() {
            cause += "; another host may have them: ";
            cause += &self.found.failures.join("; ");
        }
        (StoreState::Gap, cause)
    }

    async fn write(&mut self, batch: Batch) -> Result<(), Error> {
        self.must_purge |= batch
            .records
            .iter()
            .any(|it| matches!(it.change, Change::EraseAll(_) | Change::Expire(..)));
        let cursor = self.external.work(move |it| it.write(&batch)).await?;
        self.external.written.send_replace(cursor);
        self.found.cursor = Some(cursor);
        self.indexing.note_change();
        Ok(())
    }
}
