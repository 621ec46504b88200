//! Asks the index which files would lose their last message by an erasure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::timeout;
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::references::{self, Link, Subject};
use xmpp_core::modules::store::{self, Collection, Failure, Query, Row, RowId};
use xmpp_core::modules::upload::FileId;
use xmpp_core::router::Router;

use crate::admin::requests::state::Reader;
use crate::store::Store;

/// How long a request waits for the index to learn of the files that were just shared.
const INDEX_TIMEOUT: Duration = Duration::from_secs(2);

/// The messages that an erasure ends.
#[derive(Default)]
pub(super) struct Ended {
    /// Archives, each with the time of the last such message.
    pub(super) archives: BTreeMap<Collection, u64>,
    /// The rooms that end, and their subjects with them.
    pub(super) rooms: BTreeSet<String>,
    /// Single messages that name files.
    pub(super) rows: BTreeSet<(Collection, RowId)>,
    /// The files that those name.
    pub(super) files: BTreeSet<FileId>,
    /// The time before which files would be beyond their retention, if it changes.
    pub(super) aged_before: Option<u64>,
}

impl Ended {
    /// Adds the size of each such file to `bytes`, unless it `is_counted` already.
    pub(super) async fn add_bytes(
        mut self,
        state: &Reader,
        store: &Store,
        is_counted: impl Fn(FileId) -> bool,
        bytes: &mut u64,
    ) -> Result<(), Failure> {
        if references::indexed_through(&state.router()).is_none() {
            return Ok(());
        }
        let mut applied = state.index();
        let waiting = async {
            while references::lacks_links(&state.router()) && applied.changed().await.is_ok() {}
        };
        let _ = timeout(INDEX_TIMEOUT, waiting).await;

        for (archive, last) in &self.archives {
            let rows = listed(state, store, Subject::LinksIn(archive.number), *last).await?;
            let links = rows.iter().filter_map(Link::of);
            self.files.extend(links.map(|it| it.file));
        }
        let mut aged = BTreeSet::new();
        if let Some(last) = self.aged_before.and_then(|it| it.checked_sub(1)) {
            let rows = listed(state, store, Subject::Uploads, last).await?;
            aged.extend(rows.iter().filter_map(references::file_of_task));
        }

        let mut candidates = &self.files | &aged;
        if !candidates.is_empty() {
            // Visiting all users must not hold the lock of the router.
            let (router, rooms) = (Router::clone(&state.router()), self.rooms.clone());
            let kept = spawn_blocking(move || references::named_by_lasting_data(&router, &rooms));
            candidates = &candidates - &kept.await.map_err(|_| Failure::Unavailable)?;
        }
        for file in candidates.iter().filter(|it| !is_counted(**it)) {
            let rows = listed(state, store, Subject::File(*file), u64::MAX).await?;
            let links = Vec::from_iter(rows.iter().filter_map(Link::of));
            let belongs_to_messages = links.len() < rows.len() || aged.contains(file);
            if belongs_to_messages && links.iter().all(|it| self.ends(it)) {
                *bytes += size(state, store, *file).await?;
            }
        }
        Ok(())
    }

    fn ends(&self, link: &Link) -> bool {
        let last = self.archives.get(&link.collection);
        last.is_some_and(|it| link.row.time <= *it)
            || self.rows.contains(&(link.collection, link.row))
    }
}

/// The rows of a subject, up to this time.
async fn listed(
    state: &Reader,
    store: &Store,
    subject: Subject<'_>,
    last: u64,
) -> Result<Vec<Row>, Failure> {
    let query = Query {
        times: 0..=last,
        ..subject.query(&state.router())
    };
    let cursor = store::journal(&state.router()).last();
    store.query_all(cursor, query).await
}

async fn size(state: &Reader, store: &Store, file: FileId) -> Result<u64, Failure> {
    let cursor = store::journal(&state.router()).last();
    match store.query(cursor, file.head_query()).await {
        Ok(page) => Ok((page.rows.iter().find_map(|it| file.head(it))).map_or(0, |it| it.size)),
        Err(Failure::NotFound) => Ok(0),
        Err(failure) => Err(failure),
    }
}
