//! Carries out what [`super::backend`] says: runs the tasks of each database, ends a move, and
//! empties the database that was left.
//!
//! A node that starts passes through former states while it applies its log. So nothing is deleted
//! before the leader has confirmed that the state is the present one.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{OptionFuture, join4};
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, info, warn};
use xmpp_base::runtime::ticks;
use xmpp_core::modules::store::{Command, journal};
use xmpp_node_api::status::{StoreBackend, StoreState, StoreStatus};
use xmpp_store::Batch;

use super::backend::Location;
use super::external::Plan;
use super::writer::{GATHER_INTERVAL, RETRY_DELAY};
use super::{ATTEMPT_TIMEOUT, Store, blocking, feeding};

/// How long a majority must have had complete stores before they take over. What members have told
/// before is out of date by then.
const SETTLING_TIME: Duration = Duration::from_secs(2);
/// How long the move to SQLite then waits for the other members that can be reached.
const OTHERS_TIMEOUT: Duration = Duration::from_secs(30);
/// How long one leader tries to empty a server.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3600);

/// Follows the plans for ever.
pub(super) async fn run(store: &Store) {
    let mut changes = store.applied.store_backend();
    loop {
        changes.mark_unchanged();
        let plan = store.plan();
        store.hurry.notify_one();

        let tasks = join4(
            OptionFuture::from(
                plan.present
                    .as_ref()
                    .map(|it| feeding::run(store, &plan, it, false)),
            ),
            OptionFuture::from(
                plan.target
                    .as_ref()
                    .map(|it| feeding::run(store, &plan, it, true)),
            ),
            await_members(store, &plan),
            release(store, &plan),
        );

        // The sender lives as long as the store.
        tokio::select! {
            biased;
            _ = changes.changed() => {}
            _ = tasks => drop(changes.changed().await),
        }
    }
}

/// Ends a move to SQLite when the members have filled their stores.
async fn await_members(store: &Store, plan: &Plan) {
    let mut since = None;
    while plan.backend.target == Some(Location::Embedded) {
        ticks::next(GATHER_INTERVAL).await;
        let trimmed = journal(&store.applied.router()).trimmed();
        let (of_majority, of_all) = store.embedded_cursors(|_| true);
        let Some(cursor) = of_majority.filter(|it| *it >= trimmed && store.leads()) else {
            since = None;
            continue;
        };
        if since.get_or_insert_with(Instant::now).elapsed()
            >= if of_all >= Some(trimmed) {
                SETTLING_TIME
            } else {
                OTHERS_TIMEOUT
            }
        {
            store.arrive(plan, cursor).await;
        }
    }
}

/// Empties the oldest former server, once the present database is seen to be complete.
async fn release(store: &Store, plan: &Plan) {
    let Some(former) = plan.former.first() else {
        return;
    };

    let database = &former.server.location;
    let mut since = None;
    loop {
        ticks::next(RETRY_DELAY).await;
        let is_complete = match &plan.present {
            Some(present) => present.obstacle().is_none(),
            None => store
                .embedded_cursors(|it| {
                    it.backend == StoreBackend::Sqlite && it.state == StoreState::Complete
                })
                .0
                .is_some(),
        };
        if !is_complete || !store.leads() {
            continue;
        }

        store.be_current(plan).await;
        match former.work(|it| it.release()).await {
            Ok(()) => info!(database, "emptied the store's previous database"),
            Err(error) if since.get_or_insert_with(Instant::now).elapsed() < RELEASE_TIMEOUT => {
                debug!(%error, "cannot empty the store's previous database yet");
                continue;
            }
            Err(error) => {
                warn!(database, %error, "the store's previous database was not emptied; drop its tables manually")
            }
        }

        let mut next = plan.backend.clone();
        next.former.remove(0);
        // If this fails, it is all repeated.
        let _ = store
            .consensus
            .configure(&Command::SetBackend(plan.bytes.clone(), next.encode()).into())
            .await;
    }
}

/// The cursor of a member's embedded store, if it has one.
pub(super) fn embedded_cursor(status: &StoreStatus) -> Option<u64> {
    let both = [Some((status.backend, status.cursor)), status.moving]
        .into_iter()
        .flatten();
    both.filter(|it| it.0 == StoreBackend::Sqlite)
        .map(|it| it.1)
        .next()
}

impl Store {
    pub(super) fn leads(&self) -> bool {
        self.consensus.leader() == Some(self.consensus.local.id)
    }

    /// Returns once the plan is known to be the present one, and never if it is not.
    pub(super) async fn be_current(&self, plan: &Plan) {
        self.contact.caught_up().await;
        if self.plan().bytes != plan.bytes {
            pending::<()>().await;
        }
    }

    /// Makes the target the present database, unless the journal has dropped more than `cursor`
    /// meanwhile.
    pub(super) async fn arrive(&self, plan: &Plan, cursor: u64) {
        let command = Command::Switch(
            plan.bytes.clone(),
            plan.backend.clone().arrived().encode(),
            cursor,
        );
        debug!(
            cursor,
            "the destination database now has a complete copy of the store"
        );
        // If this fails, the caller tries again.
        let _ = self.consensus.configure(&command.into()).await;
    }

    /// The cursors that the embedded stores of a majority of the voters have, and those of all
    /// members that can be reached.
    pub(super) fn embedded_cursors(
        &self,
        counts: impl Fn(&StoreStatus) -> bool,
    ) -> (Option<u64>, Option<u64>) {
        let voters = self.consensus.voters();
        let own = self.status().map(|it| (self.consensus.local.id, it));
        let told = self
            .others()
            .into_iter()
            .map(|it| (it.id, it.store))
            .chain(own);
        let mut told: Vec<_> = told
            .map(|(id, it)| {
                (
                    embedded_cursor(&it).filter(|_| counts(&it)),
                    voters.contains(&id),
                )
            })
            .collect();
        told.sort_unstable();
        let of_majority = told.iter().rev().filter(|it| it.1).nth(voters.len() / 2);
        (
            of_majority.and_then(|it| it.0),
            told.first().and_then(|it| it.0),
        )
    }

    /// The next records in this range that the present server or the embedded store has. Each has a
    /// prefix of the same records.
    pub(super) async fn read_here(&self, after: u64, through: u64) -> Option<Batch> {
        for external in self
            .plan()
            .present
            .clone()
            .map(Some)
            .into_iter()
            .chain([None])
        {
            let read = self.read(external, &self.lanes.scans, move |it| {
                it.read(after, through)
            });
            if let Some(batch) = timeout(ATTEMPT_TIMEOUT, read)
                .await
                .ok()
                .flatten()
                .filter(|it| it.through > after)
            {
                return Some(batch);
            }
        }
        None
    }

    /// Closes the embedded store as soon as nobody reads it.
    pub(super) async fn close_embedded(&self) {
        let database = self.shared.lock().database.take();
        // A connection that closes later would delete the WAL of the next store.
        while database
            .as_ref()
            .is_some_and(|it| Arc::strong_count(it) > 1)
        {
            sleep(GATHER_INTERVAL).await;
        }
        let _ = blocking(move || Ok(database.map(drop))).await;
    }

    /// Returns when this node needs its embedded store. Until then it deletes that, since no
    /// erasure would reach it any more.
    pub(super) async fn await_embedded(&self) {
        let mut changes = self.applied.store_backend();
        while !self.plan().backend.has_embedded() {
            self.close_embedded().await;

            self.contact.caught_up().await;
            changes.mark_unchanged();
            let plan = self.plan();
            if plan.backend.has_embedded() {
                return;
            }
            // The file may have records that the server lacks.
            if plan
                .present
                .as_ref()
                .is_some_and(|it| it.obstacle().is_some())
            {
                sleep(RETRY_DELAY).await;
                continue;
            }

            *self.shared.lock() = super::Shared::default();
            self.written.send_replace(0);
            let embedded = self.embedded.clone();
            if let Err(error) = blocking(move || embedded.delete()).await {
                warn!(%error, "cannot delete the embedded store, which is no longer needed");
            }
            // The sender lives as long as the store.
            drop(changes.changed().await);
        }
    }
}
