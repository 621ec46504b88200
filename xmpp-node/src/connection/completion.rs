//! Completes the [deferred replies](Deferred) in a session's queue with rows of the store.
//!
//! Normally this node has just read the rows for the lookup. After a resumption on another node, or
//! if a PEP item was replaced meanwhile, the rows are read again, and later stanzas wait for that.
//! If no store answers, all replies that are queued at that time fail together, so the stream waits
//! for one timeout only.
//!
//! Bounds: one page and one query for each stream.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use xmpp_core::modules::store::{Answer, Completion, Deferred, Failure, Query, journal};
use xmpp_core::router::{Router, Session};
use xmpp_core::stanza::RoutedStanza;

use crate::store::Store;

/// The state of a stream while it delivers deferred replies.
#[derive(Default)]
pub(crate) struct ReplyCompleter {
    /// The lookup of the last deferred item. The next three fields belong to it.
    lookup: u64,
    rows: Option<(Query, Answer)>,
    reading: Option<BoxFuture<'static, (Query, Answer)>>,
    has_failed: bool,
    /// The items up to this position in the queue do not wait for a store.
    unavailable_until: u64,
}

impl ReplyCompleter {
    /// The stanza for the item at this position; `None` until [`Self::read`] has returned.
    pub(crate) fn complete(
        &mut self,
        (store, router, session): (&Arc<Store>, &Router, &Session),
        position: u64,
        item: &Deferred,
    ) -> Option<RoutedStanza> {
        if self.is_reading() {
            return None;
        }

        if self.lookup != item.lookup {
            self.lookup = item.lookup;
            self.has_failed = false;
            self.rows = store.take_page(item.lookup);
        }
        if self.has_failed {
            return Some(item.placeholder());
        }
        if let Some((_, Err(Failure::Unavailable))) = self.rows {
            self.unavailable_until = self.unavailable_until.max(session.queue.end());
        }

        loop {
            let rows = self.rows.as_ref().map(|(query, answer)| (query, answer));
            match item.complete(router, rows) {
                Completion::Ready(stanza) => return Some(stanza),
                Completion::Failed(error) => {
                    self.rows = None;
                    self.has_failed = true;
                    return Some(error);
                }
                Completion::Needs(query) if position <= self.unavailable_until => {
                    self.rows = Some((query, Err(Failure::Unavailable)));
                }
                Completion::Needs(query) => {
                    let store = Arc::clone(store);
                    let cursor = journal(router).last();
                    let account = store.account(router, session);
                    let reading = async move {
                        let answer = store.read_again(&account, cursor, &query).await;
                        (query, answer)
                    };
                    self.reading = Some(reading.boxed());
                    return None;
                }
            }
        }
    }

    pub(super) const fn is_reading(&self) -> bool {
        self.reading.is_some()
    }

    /// Waits for the rows that are being read, or for ever if there are none. Cancel-safe.
    pub(crate) async fn read(&mut self) {
        let Some(reading) = &mut self.reading else {
            return std::future::pending().await;
        };
        self.rows = Some(reading.await);
        self.reading = None;
    }
}
