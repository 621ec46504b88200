//! Asks the index in which archives one person may have written.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::timeout;
use xmpp_core::modules::references::{self, Subject, Written};
use xmpp_core::modules::store::{self, Collection};
use xmpp_node_api::admin::AdminError;

use super::author::Author;
use crate::admin::requests::export::no_store;
use crate::admin::requests::state::Reader;
use crate::store::Store;

/// How long a request waits for the index to reach the last message.
const INDEX_TIMEOUT: Duration = Duration::from_secs(2);

/// By the number of an archive, whether messages came through a room. `None` stands for all
/// archives, while the index is incomplete.
pub(super) struct Archives(Option<BTreeMap<u64, bool>>);

impl Archives {
    pub(super) async fn of(
        state: &Reader,
        store: &Store,
        author: &Author,
    ) -> Result<Self, AdminError> {
        if !reach_last_record(state).await {
            return Ok(Self(None));
        }

        let (queries, cursor) = {
            let router = state.router();
            let names = author.names(&router).into_iter().map(Subject::Author);
            let subjects = names.chain([Subject::UnknownAuthors]);
            let queries = Vec::from_iter(subjects.map(|it| it.query(&router)));
            (queries, store::journal(&router).last())
        };
        let mut all = BTreeMap::new();
        for query in queries {
            // A row that the leader writes again can end the paging, which a repetition mends.
            let rows = store.query_all(cursor, query).await;
            for written in rows.map_err(|_| no_store())?.iter().map(Written::of) {
                *all.entry(written.archive).or_default() |= written.through_room;
            }
        }
        Ok(Self(Some(all)))
    }

    pub(super) fn has(&self, archive: Collection) -> bool {
        (self.0.as_ref()).is_none_or(|all| all.contains_key(&archive.number))
    }

    /// Whether the person may have written to this archive under the nick of a room.
    pub(super) fn has_through_room(&self, archive: Collection) -> bool {
        (self.0.as_ref()).is_none_or(|all| all.get(&archive.number) == Some(&true))
    }
}

/// Waits briefly until all present records are indexed, and returns whether they are.
async fn reach_last_record(state: &Reader) -> bool {
    let last = {
        let router = state.router();
        let has_index = references::indexed_through(&router).is_some();
        if !has_index || references::progress(&router).is_some() {
            return false;
        }
        store::journal(&router).last()
    };

    let is_reached = || references::indexed_through(&state.router()) >= Some(last);
    let mut applied = state.index();
    let waiting = async { while !is_reached() && applied.changed().await.is_ok() {} };
    let _ = timeout(INDEX_TIMEOUT, waiting).await;
    is_reached()
}
