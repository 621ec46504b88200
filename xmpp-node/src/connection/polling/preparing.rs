//! Completes the deferred replies in the queue of a polling session, before a response with them is
//! recorded or repeated.
//!
//! Bounds: the replies in the unconfirmed responses, and about [`FILL_BYTES`] more for the next
//! one.

use std::collections::BTreeMap;
use std::sync::Arc;

use xmpp_core::modules::store::Deferred;
use xmpp_core::router::{Router, Session};
use xmpp_core::stanza::RoutedStanza;

use crate::connection::completion::ReplyCompleter;
use crate::connection::delivery::FILL_BYTES;
use crate::store::Store;

/// The beginning of a queue that can be delivered without waiting for a store.
#[derive(Default)]
pub(super) struct Prepared {
    /// The position at which it ends.
    pub(super) end: u64,
    /// The stanzas for its deferred items, by position.
    pub(super) stanzas: BTreeMap<u64, RoutedStanza>,
    completer: Option<Box<ReplyCompleter>>,
}

impl Prepared {
    /// Drops what is confirmed, and continues as far as possible.
    pub(super) fn advance(&mut self, store: &Arc<Store>, router: &Router, session: &Session) {
        let confirmed = session.queue.confirmed();
        let responded = session.responded();
        self.stanzas.retain(|position, _| *position > confirmed);
        self.end = self.end.max(confirmed);

        let unsent = self.stanzas.range(responded + 1..);
        let mut bytes: usize = unsent.map(|(_, it)| it.bytes.len()).sum();
        for item in session.queue.after(self.end) {
            let position = self.end + 1;
            if let Some(deferred) = Deferred::of(&item.stanza) {
                if bytes >= FILL_BYTES {
                    return;
                }
                let completer = self.completer.get_or_insert_default();
                let Some(stanza) =
                    completer.complete((store, router, session), position, &deferred)
                else {
                    return;
                };
                bytes += usize::from(position > responded) * stanza.bytes.len();
                self.stanzas.insert(position, stanza);
            }
            self.end = position;
        }

        self.completer = None;
    }

    /// Waits for the rows that [`Self::advance`] needs, or for ever if it needs none. Cancel-safe.
    pub(super) async fn read(&mut self) {
        match &mut self.completer {
            Some(completer) => completer.read().await,
            None => std::future::pending().await,
        }
    }
}
