//! Runs the [local queries](xmpp_core::local_query) of a client. Between two steps the router is
//! unlocked, and the node serves its other streams.
//!
//! Bound: a stream has one query at a time. It is not read meanwhile, so its stanzas stay in order.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use xmpp_core::local_query::{LocalQuery, Step};
use xmpp_core::modules::store::Failure;
use xmpp_core::stanza::Stanza;
use xmpp_observability::metrics::Paced;

use super::StreamContext;
use super::bound::{Bound, PendingStanza};
use super::fan_out::Reservation;
use super::pacing::charged;

/// The client's pings wait meanwhile, and it must not take the connection for lost.
const READ_TIMEOUT: Duration = Duration::from_secs(4);

impl Bound {
    /// Begins a query. It waits for the reservation of its request first, so that a sender who has
    /// exceeded its share causes no further work.
    pub(super) fn begin_query(
        &mut self,
        context: &StreamContext,
        mut query: Box<dyn LocalQuery>,
        mut request: Stanza,
        reservation: Option<(Reservation, Option<Paced>)>,
    ) {
        let (mut reservation, reason) = reservation.unwrap_or_default();
        if let Some(reason) = reason {
            context.metrics.paced(reason);
        }

        // Earlier stanzas may hold the permits for which this one waits.
        self.submit(&context.proposals);

        let applied = Arc::clone(&context.applied);
        let store = Arc::clone(&context.store);
        let account = Arc::clone(&self.account);
        self.query = Some(Box::pin(async move {
            reservation.wait().await;

            let mut rows = None;
            let answer = loop {
                let step = charged(&account, || query.step(&applied.router(), rows.take()));
                match step {
                    Step::Done(answer) => break answer,
                    Step::Continue => tokio::task::yield_now().await,
                    Step::Read(cursor, wanted) => {
                        // Other senders must not wait for the store, whose queries take their own
                        // turns.
                        drop(reservation.take());
                        let reading = store.read_again(&account, cursor, &wanted);
                        let read = timeout(READ_TIMEOUT, reading).await;
                        rows = Some(read.unwrap_or(Err(Failure::Unavailable)));
                    }
                }
            };

            request.replace_payload(answer);
            Box::new(PendingStanza::Answer {
                request,
                reservation,
            })
        }));
    }
}
