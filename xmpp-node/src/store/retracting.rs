//! The leader finds the archived messages that their authors have retracted, so that `apply` can
//! replace them with tombstones.

use std::time::Duration;

use xmpp_base::runtime::ticks;
use xmpp_core::modules::retraction::Search;
use xmpp_core::modules::store::{Failure, Page, journal};
use xmpp_replication::steps;

use super::Store;

/// The interval for retries, and for retractions that are not archived themselves.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Runs for ever, whenever this node leads.
pub(super) async fn run(store: &Store) {
    let mut leadership = store.consensus.leadership();
    let own = store.consensus.local.id;
    let mut journal_end = store.applied.journal_end();
    let mut last = 0;
    loop {
        // The senders live as long as the store.
        drop(leadership.wait_for(|it| it.leader == Some(own)).await);
        journal_end.mark_unchanged();

        let next = {
            let router = store.applied.router();
            Search::after(&router, last).map(|it| (it, journal(&router).last()))
        };
        let Some((search, cursor)) = next else {
            tokio::select! {
                biased;
                _ = journal_end.changed() => {}
                () = ticks::next(RETRY_INTERVAL) => {}
            }
            continue;
        };

        // A search that fails is repeated after the others.
        last = search.number();
        let finished = steps::fenced(&store.applied, finish(store, search, cursor));
        if finished.await.is_none() {
            ticks::next(RETRY_INTERVAL).await;
        }
    }
}

/// Runs a search, and proposes its result; `None` if the store is unavailable.
async fn finish(store: &Store, mut search: Search, cursor: u64) -> Option<()> {
    while let Some(query) = search.query().cloned() {
        match store.query(cursor, query).await {
            Ok(page) => search.read(&page),
            Err(Failure::NotFound) => search.read(&Page::default()),
            Err(Failure::Unavailable) => return None,
        }
    }
    store.take_step(&search.finish().into()).await;
    Some(())
}
