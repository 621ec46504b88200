//! The leader reads the stored offline messages of removed users, so that `apply` can return them
//! to their senders.

use std::time::Duration;

use xmpp_base::runtime::ticks;
use xmpp_core::modules::offline::{Backlog, Command, next_return};
use xmpp_core::modules::store::{Failure, Page, journal};
use xmpp_replication::steps;

use super::Store;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Returns messages for ever, whenever this node leads.
pub(super) async fn run(store: &Store) {
    let mut leadership = store.consensus.leadership();
    let own = store.consensus.local.id;
    loop {
        // The sender lives as long as the store.
        drop(leadership.wait_for(|it| it.leader == Some(own)).await);
        if steps::fenced(&store.applied, step(store)).await.is_none() {
            ticks::next(CHECK_INTERVAL).await;
        }
    }
}

/// Proposes one page; `None` without progress.
async fn step(store: &Store) -> Option<()> {
    let (query, cursor) = {
        let router = store.applied.router();
        (next_return(&router)?, journal(&router).last())
    };
    let mut page = match store.query(cursor, query.clone()).await {
        Ok(page) => page,
        // The store has lost these rows.
        Err(Failure::NotFound) => Page::default(),
        Err(Failure::Unavailable) => return None,
    };
    page.rows = page.rows.iter().map(Backlog::head).collect();
    let command = Command::Return(query.clone(), page).into();
    store.take_step(&command).await;
    (next_return(&store.applied.router()) != Some(query)).then_some(())
}
