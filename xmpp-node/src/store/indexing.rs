//! The leader keeps the index of [references] up to date, and deletes the files that have lost
//! their last message.
//!
//! It reads new records from the journal, several times a second. Older ones come from the stores,
//! with a rest for as long as each step has taken, so that stanzas come first.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_base::runtime::ticks;
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::offload;
use xmpp_core::modules::references::{self, Indexing, Judging, List, Memory, Reading, Round};
use xmpp_core::modules::store::{Failure, Page, journal};
use xmpp_core::router::Router;
use xmpp_replication::steps;

use super::Store;

/// The interval for retries, and for the files that become due by time.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The most records of the journal in one step. They are read on the serving thread.
const MAX_RECORDS: usize = 2048;

struct Leader<'a> {
    store: &'a Store,
    memory: Memory,
    /// The last round whose lists have no due task.
    done: Option<Round>,
}

/// What a pass has left to do.
enum Rest {
    Nothing,
    /// New records or tasks.
    Recent,
    /// Records that the journal has dropped.
    Earlier,
}

/// Runs for ever, whenever this node leads.
pub(super) async fn run(store: &Store) {
    let mut leadership = store.consensus.leadership();
    let own = store.consensus.local.id;
    let mut journal_end = store.applied.journal_end();
    let mut leader = Leader {
        store,
        memory: Memory::default(),
        done: None,
    };
    loop {
        // The senders live as long as the store.
        drop(leadership.wait_for(|it| it.leader == Some(own)).await);
        journal_end.mark_unchanged();

        let began = Instant::now();
        match steps::fenced(&store.applied, leader.pass()).await {
            Some(Rest::Recent) => tokio::task::yield_now().await,
            Some(Rest::Earlier) => sleep(began.elapsed()).await,
            Some(Rest::Nothing) => {
                tokio::select! {
                    biased;
                    _ = journal_end.changed() => ticks::next(store.journal_interval()).await,
                    () = ticks::next(CHECK_INTERVAL) => {}
                }
            }
            None => ticks::next(CHECK_INTERVAL).await,
        }
    }
}

impl Leader<'_> {
    /// Takes a step of the index, and one of each list that has tasks; `None` if that has failed.
    async fn pass(&mut self) -> Option<Rest> {
        let (through, end) = {
            let router = self.store.applied.router();
            let through = references::indexed_through(&router)?;
            (!offload::is_congested(&router)).then_some((through, journal(&router).last()))?
        };
        if through < end {
            self.index(through).await?;
        }

        let mut has_more = self.judge(List::Agenda).await?;
        let round = Round::of(&self.store.applied.router());
        if self.done.as_ref() != Some(&round) && Judging::is_possible(&self.store.applied.router())
        {
            let mut has_due = false;
            for list in List::TIMED {
                has_due |= self.judge(list).await?;
            }
            self.done = (!has_due).then_some(round);
            has_more |= has_due;
        }

        let router = self.store.applied.router();
        let through = references::indexed_through(&router)?;
        Some(match through {
            _ if through < journal(&router).trimmed() => Rest::Earlier,
            _ if through < end || has_more => Rest::Recent,
            _ => Rest::Nothing,
        })
    }

    /// Indexes some of the records after this one.
    async fn index(&mut self, after: u64) -> Option<()> {
        let trimmed = journal(&self.store.applied.router()).trimmed();
        let earlier = match after < trimmed {
            true => Some(self.store.fetch(after, trimmed).await?),
            false => None,
        };

        let memory = std::mem::take(&mut self.memory);
        let mut indexing = {
            let router = self.store.applied.router();
            // Another leader may have taken a step while the store was read.
            (references::indexed_through(&router)? == after).then_some(())?;
            match &earlier {
                Some(batch) => Indexing::new(&router, memory, &batch.records, batch.through),
                None => {
                    let journal = journal(&router);
                    let through = journal.after(after).nth(MAX_RECORDS);
                    let through = through.map_or_else(|| journal.last(), |it| it.number - 1);
                    let records = journal.after(after).take(MAX_RECORDS);
                    Indexing::new(&router, memory, records, through)
                }
            }
        };

        self.read(&mut indexing).await?;
        self.memory = indexing.take_memory();
        self.propose(indexing).await.map(drop)
    }

    /// Judges the first tasks of a list, and returns whether it had any.
    async fn judge(&mut self, list: List) -> Option<bool> {
        let judging = Judging::new(&self.store.applied.router(), list);
        let Some(mut judging) = judging else {
            return Some(false);
        };
        self.read(&mut judging).await?;
        self.propose(judging).await
    }

    async fn read(&self, work: &mut impl Reading) -> Option<()> {
        let cursor = journal(&self.store.applied.router()).last();
        while let Some(query) = work.query().cloned() {
            match self.store.query(cursor, query).await {
                Ok(page) => work.read(&page),
                Err(Failure::NotFound) => work.read(&Page::default()),
                Err(Failure::Unavailable) => return None,
            }
        }
        Some(())
    }

    /// Returns whether there was a step; `None` if it was refused.
    async fn propose(&mut self, work: impl Reading + Send + 'static) -> Option<bool> {
        let store = self.store;
        let memory = std::mem::take(&mut self.memory);
        let command = if work.is_costly() {
            let router = Router::clone(&store.applied.router());
            spawn_blocking(move || work.finish(&router)).await.ok()?
        } else {
            work.finish(&store.applied.router())
        };
        let Some(command) = command else {
            self.memory = memory;
            return Some(false);
        };

        let (request, mut decision) =
            steps::propose(&store.proposals, &store.applied, &command.into());
        store.applied.wait_for(request).await;
        decision.try_recv().ok()?.ok()?;
        self.memory = memory;
        self.memory.count_step();
        Some(true)
    }
}
