//! The background check of the embedded store. A *pass* compares all records with the other
//! members ([`super::comparing`]), and then the indexes with the rows.
//!
//! Each member checks and repairs only its own store. The writer replaces a row whose content has
//! changed, and any other damage leads to [`super::rebuilding`]. PostgreSQL has no second copy to
//! compare with, and is not checked.
//!
//! Bounds: a pass works for less than 5 % of the time, or half of it on request. That includes the
//! work that it causes on other members, so it also holds if all members check at once.

mod progress;

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tracing::{info, warn};
use xmpp_base::system::now;
use xmpp_core::modules::store::journal;
use xmpp_node_api::status::StoreCheck;
use xmpp_store::Error;

use self::progress::{Pass, Progress};
use super::comparing::{Asked, Comparison};
use super::writer::RETRY_DELAY;
use super::{ATTEMPT_TIMEOUT, Store, blocking, rebuilding};

/// What the check shares with other tasks.
#[derive(Default)]
pub(super) struct Checks {
    /// `None` until it is loaded.
    progress: Mutex<Option<Progress>>,
    requests: Mutex<Requests>,
    /// Ends the rest of the check.
    pub(super) wake: Notify,
}

#[derive(Default)]
struct Requests {
    has_pass: bool,
    /// A range in which this store has seemed to lack records.
    suspect: Option<(u64, u64)>,
}

struct Checker<'a> {
    store: &'a Store,
    /// How many steps in a row had no conclusive result.
    inconclusive: u32,
    /// The numbers that the next step covers. It grows where most records are erased.
    span: u64,
    save_at: Instant,
    /// The time between two saves of the progress. It begins short, so that a process that is
    /// often killed still gets ahead.
    save_period: Duration,
}

/// Checks and repairs for ever, whenever this node has an embedded store.
pub(super) async fn run(store: &Store) {
    let mut changes = store.applied.store_backend();
    loop {
        // The sender lives as long as the store.
        while !store.plan().backend.has_embedded() {
            drop(changes.changed().await);
        }
        let left = async {
            while store.plan().backend.has_embedded() {
                drop(changes.changed().await);
            }
        };

        tokio::select! {
            () = left => {}
            () = Checker::run(store) => {}
        }
        *store.checks.progress.lock() = None;
    }
}

impl<'a> Checker<'a> {
    async fn run(store: &'a Store) {
        // At the start of the node the writer waits, or a damaged store would seem complete.
        let writing = store.writing.try_lock();
        store.load_progress().await;
        drop(writing);

        let mut checker = Self {
            store,
            inconclusive: 0,
            span: STEP_RECORDS,
            save_at: Instant::now(),
            save_period: RETRY_DELAY,
        };

        loop {
            if store.is_damaged() {
                rebuilding::run(store).await;
            }
            let rest = checker.step().await.unwrap_or(RETRY_DELAY);
            let _ = timeout(rest, store.checks.wake.notified()).await;
        }
    }

    /// Returns how long to rest; `None` if the step must be repeated.
    async fn step(&mut self) -> Option<Duration> {
        let store = self.store;
        let checks = &store.checks;
        store.shared.lock().database.as_ref()?;
        // A new member checks what it has copied once it has all of it.
        if store.plan().present.is_some() || store.is_filling() {
            return None;
        }

        let suspect = checks.requests.lock().suspect.take();
        if let Some((after, through)) = suspect {
            self.judge(&store.compare(after, through, Asked::All).await?)
                .await?;
        }

        let end = *store.written.borrow();
        let is_alone = store.consensus.members().len() == 1;
        let (pass, due_in) = checks.change(|it| {
            let is_requested = checks.take_request();
            let due_in = it.due_in(now(), is_alone);
            if is_requested || (it.pass.is_none() && due_in.is_zero()) {
                it.begin(now(), end, is_requested);
            }
            (it.pass.clone(), due_in)
        })?;
        let Some(pass) = pass else {
            // The clock may be corrected meanwhile.
            return Some(due_in.min(MAX_SLEEP_TIME));
        };

        let factor = if pass.is_requested { 1 } else { REST_FACTOR };
        let work = if pass.after < pass.end.min(end) {
            self.check_records(pass, is_alone).await?
        } else {
            self.check_indexes(pass).await?
        };

        if self.save_at <= Instant::now() {
            store.save_progress().await;
            self.save_at = Instant::now() + self.save_period;
            self.save_period = (self.save_period * 2).min(SAVE_PERIOD);
        }
        Some((work * factor).min(MAX_REST_TIME))
    }

    async fn check_records(&mut self, mut pass: Pass, is_alone: bool) -> Option<Duration> {
        let store = self.store;
        let through = pass.end.min(pass.after.saturating_add(self.span));
        let found = store.compare(pass.after, through, Asked::All).await?;
        let is_readable = found.is_readable?;
        let is_compared = found.sources.len() > 1 && self.judge(&found).await.is_some();
        if store.is_damaged() {
            return None;
        }

        // In a moment, the others may have caught up, and the writer may have replaced a row.
        if is_compared || (is_alone && is_readable) {
            self.inconclusive = 0;
        } else if self.inconclusive < MAX_ATTEMPTS {
            self.inconclusive += 1;
            return None;
        }

        let records = found.merged.batch.records.len() as u64;
        let covered = found.merged.batch.through.saturating_sub(pass.after);
        self.span = (covered.saturating_mul(STEP_RECORDS) / records.max(1)).max(STEP_RECORDS);

        pass.after = found.merged.batch.through;
        store.checks.change(|it| {
            it.tally.records += records;
            it.tally.uncompared += if is_compared { 0 } else { records };
            it.tally.damaged += found.merged.disputed;
            it.pass = Some(pass);
        });
        Some(found.work)
    }

    /// Notes damage if this store lacks records; `None` if that cannot be decided now.
    async fn judge(&self, found: &Comparison) -> Option<()> {
        let store = self.store;
        found.is_readable.filter(|it| *it)?;
        if found.missing.is_empty() {
            return Some(());
        }

        // A store that was full, or was filled by a member that is further, lacks rows before it
        // has their erasures.
        timeout(ATTEMPT_TIMEOUT, store.contact.caught_up())
            .await
            .ok()?;
        let last = journal(&store.applied.router()).last();
        store.catch_up(last).await?;

        let obsolete = store.obsolete(found.missing.clone()).await?;
        if let Some(lost) = found
            .missing
            .iter()
            .find(|it| !obsolete.contains(&it.number))
        {
            let cause = format!(
                "record {} is missing, or differs from the other members",
                lost.number
            );
            store.note_damage(&Error::Damaged(cause));
        }
        Some(())
    }

    async fn check_indexes(&mut self, pass: Pass) -> Option<Duration> {
        let store = self.store;
        let began = Instant::now();
        let indexes = pass.indexes.clone();
        let next = store
            .read(None, &store.lanes.scans, move |it| it.check(indexes))
            .await?;
        let work = began.elapsed();

        if let Some(indexes) = next {
            store
                .checks
                .change(|it| it.pass = Some(Pass { indexes, ..pass }));
        } else if let Some(number) = store.row_without_copy() {
            // A rebuild lets an administrator give the row up.
            store.note_damage(&Error::Row(number));
        } else if !store.is_damaged() {
            self.inconclusive = 0;
            store.end_pass().await;
        }
        Some(work)
    }
}

impl Checks {
    /// Has this range compared next.
    pub(super) fn suspect(&self, after: u64, through: u64) {
        self.requests.lock().suspect = Some((after, through));
        self.wake.notify_one();
    }

    pub(super) fn is_requested(&self) -> bool {
        self.requests.lock().has_pass
    }

    pub(super) fn take_request(&self) -> bool {
        std::mem::take(&mut self.requests.lock().has_pass)
    }

    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Progress) -> T) -> Option<T> {
        self.progress.lock().as_mut().map(change)
    }

    pub(super) fn status(&self) -> StoreCheck {
        let progress = self.progress.lock();
        let mut status = progress
            .as_ref()
            .map(|it| it.status(now()))
            .unwrap_or_default();
        if self.is_requested() {
            status.running = Some(0);
            status.checked = 0;
        }
        status
    }
}

impl Store {
    /// Begins a new pass over this member's store. Returns false unless the store is embedded.
    pub fn start_check(&self) -> bool {
        let has_store = self.applied.journal_end().borrow().is_some();
        if !has_store || self.plan().present.is_some() {
            return false;
        }

        self.checks.requests.lock().has_pass = true;
        self.checks.wake.notify_one();
        true
    }

    /// A damaged row that the writer could not replace, although all members are reachable.
    pub(crate) fn row_without_copy(&self) -> Option<u64> {
        let has_all = self.others().len() + 1 >= self.consensus.members().len();
        let shared = self.shared.lock();
        let failed = shared.bad_rows.iter().find(|(_, has_failed)| **has_failed);
        failed.filter(|_| has_all).map(|it| *it.0)
    }

    pub(super) fn has_unverified_copy(&self) -> bool {
        self.checks.change(|it| it.has_unverified_copy) == Some(true)
    }

    fn is_filling(&self) -> bool {
        let is_full = self.shared.lock().is_full();
        !is_full && (self.lacks() > 0 || self.has_unverified_copy())
    }

    /// Records the result of the running pass, unless a new one is requested.
    pub(super) async fn end_pass(&self) {
        let damaged = {
            let shared = self.shared.lock();
            shared.bad_rows.len().max(shared.damage.is_some().into()) as u64
        };
        let ended = self
            .checks
            .change(|it| (!self.checks.is_requested()).then(|| it.end(now(), damaged)));

        if let Some(pass) = ended.flatten() {
            info!(
                pass.records,
                pass.uncompared, pass.repaired, pass.rebuilds, pass.damaged, "checked the store"
            );
        }
        self.save_progress().await;
    }

    async fn load_progress(&self) {
        let embedded = self.embedded.clone();
        let saved = blocking(move || embedded.read_progress()).await;
        let saved = saved.ok().and_then(|it| serde_json::from_slice(&it).ok());
        let progress: Progress = saved.unwrap_or_default();

        {
            let mut shared = self.shared.lock();
            shared.damage = shared.damage.take().or_else(|| progress.damage.clone());
            shared
                .bad_rows
                .extend(progress.bad_rows.iter().map(|it| (*it, false)));
        }
        self.hurry.notify_one();

        let was_damaged = progress.damage.is_some();
        *self.checks.progress.lock() = Some(progress);
        if !was_damaged {
            rebuilding::discard(self).await;
        }
    }

    pub(super) async fn save_progress(&self) {
        let Some(mut progress) = self.checks.progress.lock().clone() else {
            return;
        };
        {
            let shared = self.shared.lock();
            progress.damage.clone_from(&shared.damage);
            progress.bad_rows = shared.bad_rows.keys().copied().collect();
        }

        let embedded = self.embedded.clone();
        let bytes = serde_json::to_vec(&progress).expect("all keys are numbers or names");
        if let Err(error) = blocking(move || embedded.write_progress(&bytes)).await {
            warn!(%error, "cannot save the progress of the store's check");
        }
    }
}

/// A background pass rests for so many times as long as it has worked.
const REST_FACTOR: u32 = 20;
/// The records of a step. Comparing them delays the stanzas on the same thread.
const STEP_RECORDS: u64 = 256;
/// A step that would need a longer rest has waited for a stalled disk or machine.
const MAX_REST_TIME: Duration = Duration::from_secs(20);
const MAX_SLEEP_TIME: Duration = Duration::from_secs(600);
const SAVE_PERIOD: Duration = Duration::from_secs(60);
/// How often a step is repeated before the pass continues without a comparison.
const MAX_ATTEMPTS: u32 = 5;
