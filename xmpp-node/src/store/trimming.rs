//! The leader drops records from the journal, by the cursors that the members tell with their
//! health.
//!
//! PostgreSQL must have committed a record. With SQLite, a majority of the voters must have synced
//! a record. While the journal has space, so must each member that keeps up, which else would
//! have to be filled again and again. What was synced stays synced, so the command is right also
//! after the term has ended.

use std::time::Duration;

use tokio::time::timeout;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::references;
use xmpp_core::modules::store::{Settings, budget, journal};
use xmpp_node_api::status::StoreState;

use super::Store;
use super::moving::embedded_cursor;

const ANSWER_TIMEOUT: Duration = Duration::from_millis(250);

/// The store of a member.
#[derive(Clone, Copy)]
struct MemberStore {
    votes: bool,
    keeps_up: bool,
    cursor: u64,
}

/// Trims for ever, whenever this node leads.
pub(super) async fn run(store: &Store) {
    let consensus = &store.consensus;
    let own = store.consensus.local.id;
    let mut leadership = consensus.leadership();
    let mut end = store.applied.journal_end();
    let trimmed = || journal(&store.applied.router()).trimmed();

    loop {
        // The senders live as long as the store.
        drop(leadership.wait_for(|it| it.leader == Some(own)).await);
        let before = trimmed();
        drop(end.wait_for(|end| *end > Some(before)).await);
        ticks::next(store.journal_interval()).await;

        if store.is_journal_filling() {
            // A member that does not answer in time counts with what it said before.
            let _ = timeout(ANSWER_TIMEOUT, consensus.ask_all()).await;
        }

        let voters = consensus.voters();
        let plan = store.plan();
        let stores = consensus.members().into_iter().filter_map(|(id, _)| {
            let (is_ready, status) = if id == own {
                (true, store.status()?)
            } else {
                consensus
                    .health(id)
                    .and_then(|it| Some((it.problem().is_none(), it.store?)))?
            };
            let keeps_up = is_ready && status.state == StoreState::Complete;
            Some(MemberStore {
                votes: voters.contains(&id),
                keeps_up,
                cursor: embedded_cursor(&status).unwrap_or(0),
            })
        });
        let stores: Vec<MemberStore> = stores.collect();

        let budget = budget(&store.applied.router());
        let has_space = budget.used < budget.limit / 2;
        let through = match &plan.present {
            None => limit(&stores, voters.len(), has_space),
            // Stores that have reached the journal during a move need not be filled again.
            Some(external) => {
                let held = store
                    .embedded_cursors(|_| true)
                    .0
                    .filter(|it| *it >= trimmed() && has_space);
                external.trimmable(budget).min(held.unwrap_or(u64::MAX))
            }
        };

        // The index would have to read them back from a store.
        let indexed = references::indexed_through(&store.applied.router());
        let indexed = indexed.filter(|it| *it >= trimmed() && budget.used < budget.limit / 8);
        let through = through.min(indexed.unwrap_or(u64::MAX));

        if through > trimmed() && consensus.leader() == Some(own) {
            let request = store
                .proposals
                .propose(&Settings::trim(&plan.bytes, through).into());
            store.applied.wait_for(request).await;
        }
    }
}

/// The last record that may be dropped. Members that have told nothing count as empty.
fn limit(stores: &[MemberStore], voters: usize, has_space: bool) -> u64 {
    let mut cursors: Vec<u64> = stores
        .iter()
        .filter(|it| it.votes)
        .map(|it| it.cursor)
        .collect();
    cursors.sort_unstable_by(|a, b| b.cmp(a));
    let of_majority = cursors.get(voters / 2).copied().unwrap_or(0);
    let waited_for = stores.iter().filter(|it| it.keeps_up && has_space);
    waited_for.map(|it| it.cursor).fold(of_majority, u64::min)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_has_what_is_dropped_and_normally_all_who_keep_up() {
        let voter = |cursor| MemberStore {
            votes: true,
            keeps_up: true,
            cursor,
        };
        let failed = |cursor| MemberStore {
            keeps_up: false,
            ..voter(cursor)
        };
        let learner = |cursor| MemberStore {
            votes: false,
            ..voter(cursor)
        };
        for (stores, voters, expected) in [
            (&[voter(9), voter(7), voter(8)][..], 3, [7, 8]),
            (&[voter(9), failed(2), voter(8)], 3, [8, 8]),
            (&[voter(9), failed(2), failed(3)], 3, [3, 3]),
            (&[voter(9), learner(9)], 3, [0, 0]),
            (&[voter(9), learner(4)], 1, [4, 9]),
            (&[voter(9), voter(8)], 4, [0, 0]),
        ] {
            assert_eq!(
                [true, false].map(|has_space| limit(stores, voters, has_space)),
                expected
            );
        }
    }
}
