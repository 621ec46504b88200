//! The leader finds the messages that are beyond the retention of their room, and the expired
//! offline messages, so that `apply` can erase them. Below level 11, it also erases the archives of
//! cleared rooms.
//!
//! The leader rests for as long as each step has taken, and while the journal is congested, so that
//! stanzas come first.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_base::runtime::ticks;
use xmpp_core::modules::offload;
use xmpp_core::modules::retention::{Round, Sweep};
use xmpp_core::modules::store::{Page, journal};
use xmpp_replication::steps;

use super::Store;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Runs for ever, whenever this node leads.
pub(super) async fn run(store: &Store) {
    // Clearing waits neither for a long sweep nor for a trusted clock.
    tokio::join!(expire(store), clear(store));
}

async fn clear(store: &Store) {
    let mut leadership = store.consensus.leadership();
    let own = store.consensus.local.id;
    loop {
        drop(leadership.wait_for(|it| it.leader == Some(own)).await);

        let first = Sweep::begin_clearing(&store.applied.router());
        sweep(store, first).await;
        ticks::next(CHECK_INTERVAL).await;
    }
}

async fn expire(store: &Store) {
    let mut leadership = store.consensus.leadership();
    let own = store.consensus.local.id;
    let mut done = None;
    loop {
        // The sender lives as long as the store.
        drop(leadership.wait_for(|it| it.leader == Some(own)).await);

        let round = Round::of(&store.applied.router());
        if round != done {
            let first = Sweep::begin(&store.applied.router());
            if sweep(store, first).await {
                done = round;
            }
        }
        ticks::next(CHECK_INTERVAL).await;
    }
}

/// Returns whether it has finished all places.
async fn sweep(store: &Store, mut next: Option<Sweep>) -> bool {
    let mut is_whole = true;
    while let Some(place) = &next {
        let is_congested = offload::is_congested(&store.applied.router());
        if is_congested || store.consensus.leader() != Some(store.consensus.local.id) {
            return false;
        }

        let began = Instant::now();
        let has_erased = steps::fenced(&store.applied, step(store, place)).await;
        // One unreadable place must not keep the others from expiring.
        is_whole &= has_erased.is_some();
        if has_erased != Some(true) {
            next = place.next(&store.applied.router());
        }
        sleep(began.elapsed()).await;
    }
    is_whole
}

/// Proposes one page, and returns whether there was anything to erase; `None` if the store is
/// unavailable.
async fn step(store: &Store, place: &Sweep) -> Option<bool> {
    let (query, cursor) = {
        let router = store.applied.router();
        (place.query(&router), journal(&router).last())
    };
    let page = match query {
        Some(query) => store.query(cursor, query).await.ok()?,
        None => Page::default(),
    };

    let Some(command) = place.command(&store.applied.router(), cursor, &page) else {
        return Some(false);
    };
    store.take_step(&command.into()).await;
    Some(true)
}
