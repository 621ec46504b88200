//! Reads the events of an application from the store, and adds the texts that archives still have.

mod shown;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use xmpp_core::modules::events::{Archived, Batch, Entry, Reader, Subject, feeds};
use xmpp_core::modules::store::{Answer, Failure, Query, Row, RowId, journal};
use xmpp_node_api::admin::EventPage;

use super::Node;

/// The maximum number of requests of one application that wait on one node.
pub(crate) const MAX_WAITING: usize = 16;
/// The maximum size of a page in JSON, unless it has only one event.
const MAX_PAGE_BYTES: usize = 255 << 10;

/// The permits for requests that wait for events, by application.
#[derive(Default)]
pub(crate) struct Waiting(Mutex<BTreeMap<String, Arc<Semaphore>>>);

impl Waiting {
    /// Takes a permit, if one is free.
    pub(crate) fn enter(&self, application: &str) -> Option<OwnedSemaphorePermit> {
        let mut all = self.0.lock();
        all.retain(|_, it| it.available_permits() < MAX_WAITING);

        let permits = all.entry(application.to_owned());
        let permits = permits.or_insert_with(|| Arc::new(Semaphore::new(MAX_WAITING)));
        Arc::clone(permits).try_acquire_owned().ok()
    }
}

/// The messages that were read for a page.
type Messages = BTreeMap<Archived, Row>;

impl Node {
    /// Waits until a feed has an event or a gap after an ID, or is switched off.
    pub(crate) async fn await_events(&self, application: &str, after: RowId) {
        let mut applied = self.streams.applied.index();
        let is_idle = || {
            let router = self.streams.applied.router();
            let feed = feeds(&router).get(application);
            feed.is_some_and(|it| it.settings.is_some() && it.last <= after)
        };

        while is_idle() && applied.changed().await.is_ok() {}
    }

    /// The next events after an ID, or the oldest ones.
    pub(crate) async fn event_batch(
        &self,
        application: &str,
        after: Option<RowId>,
        limit: u32,
    ) -> Result<Batch, Failure> {
        let mut reader = {
            let router = self.streams.applied.router();
            let feed = feeds(&router).get(application).ok_or(Failure::NotFound)?;
            if let Some(next) = after.filter(|it| *it >= feed.last) {
                return Ok(Batch {
                    next,
                    ..Batch::default()
                });
            }
            Reader::new(application, feed, after, limit)
        };

        loop {
            let answer = self.current_rows(reader.query().clone()).await;
            if let Some(batch) = reader.read(&self.streams.applied.router(), answer)? {
                return Ok(batch);
            }
        }
    }

    /// The page for a batch. If the texts make it too large, the batch is shortened too.
    pub(crate) async fn event_page(&self, batch: &mut Batch) -> Result<EventPage, Failure> {
        // With a later cursor for each query, a busy store would have to write before each.
        let cursor = journal(&self.streams.applied.router()).last();
        let mut events = Vec::new();
        let mut bytes = 0;
        let mut messages = Messages::new();
        for (index, (id, entry)) in batch.events.iter().enumerate() {
            let location = archived(entry);
            if let Some(location) = location.filter(|it| !messages.contains_key(it)) {
                messages.extend(
                    self.read_ahead(cursor, location, &batch.events[index..])
                        .await?,
                );
            }

            let event = shown::event(*id, entry, location.and_then(|it| messages.get(&it)));
            bytes += serde_json::to_vec(&event).map_or(0, |it| it.len());
            if bytes > MAX_PAGE_BYTES && index > 0 {
                break;
            }
            events.push(event);
        }

        batch.events.truncate(events.len());
        batch.next = batch.events.last().map_or(batch.next, |(id, _)| *id);
        Ok(EventPage {
            gap: batch.gap,
            events,
            next: batch.next.to_string(),
        })
    }

    /// Reads a message, if possible with those of the following events in the same archive.
    async fn read_ahead(
        &self,
        cursor: u64,
        location: Archived,
        following: &[(RowId, Entry)],
    ) -> Result<Messages, Failure> {
        if xmpp_core::modules::archive::is_detached(
            &self.streams.applied.router(),
            location.collection,
        ) {
            return Ok(Messages::new());
        }

        let locations = following.iter().filter_map(|(_, it)| archived(it));
        let neighbours = locations.filter(|it| it.collection == location.collection);
        let all: BTreeSet<RowId> = neighbours.map(|it| it.id).collect();

        // One erased row fails the whole query.
        for ids in [Vec::from_iter(all), vec![location.id]] {
            let query = Query {
                ids,
                ..Query::of(location.collection)
            };
            match self.streams.store.query(cursor, query).await {
                Ok(page) if page.rows.iter().any(|it| it.id == location.id) => {
                    let keyed = |row: Row| {
                        (
                            Archived {
                                id: row.id,
                                ..location
                            },
                            row,
                        )
                    };
                    return Ok(page.rows.into_iter().map(keyed).collect());
                }
                Ok(_) | Err(Failure::NotFound) => {}
                Err(failure) => return Err(failure),
            }
        }
        Ok(Messages::new())
    }

    /// Answers a query with all records that this node has applied.
    pub(super) async fn current_rows(&self, query: Query) -> Answer {
        let cursor = journal(&self.streams.applied.router()).last();
        self.streams.store.query(cursor, query).await
    }
}

fn archived(entry: &Entry) -> Option<Archived> {
    match &entry.subject {
        Subject::Message(message, _) => message.archived,
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_application_has_its_own_permits_and_gets_them_back() {
        let waiting = Waiting::default();
        let mut permits: Vec<_> = (0..20).filter_map(|_| waiting.enter("shop")).collect();
        assert_eq!(permits.len(), MAX_WAITING);
        assert!(waiting.enter("bot").is_some());

        drop(permits.pop());
        assert!(waiting.enter("shop").is_some());
    }
}
