//! Runs the [local queries](xmpp_core::local_query) of a client. Between two steps the router is
//! unlocked, and the node serves its other streams.
//!
//! Bound: a stream has one query at a time. It is not read meanwhile, so its stanzas stay in order.

use std::sync::Arc;

use futures::future::BoxFuture;
use xmpp_base::observability::metrics::Paced;
use xmpp_core::jid::Jid;
use xmpp_core::local_query::LocalQuery;
use xmpp_core::stanza::Stanza;

use super::StreamContext;
use super::bound::Bound;
use super::fan_out::Reservation;
use super::pacing::charged;

/// A query that advances while its stream waits for it.
pub(super) type Running = BoxFuture<'static, Box<Answered>>;

/// A request that contains its answer, with the permits to propose it.
pub(super) struct Answered {
    request: Stanza,
    reservation: Reservation,
}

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
        let account = Arc::clone(&self.account);
        self.query = Some(Box::pin(async move {
            reservation.wait().await;
            let answer = loop {
                if let Some(answer) = charged(&account, || query.step(&applied.router())) {
                    break answer;
                }
                tokio::task::yield_now().await;
            };

            request.replace_payload(answer);
            Box::new(Answered {
                request,
                reservation,
            })
        }));
    }

    /// Takes the result of [`Self::query`], which is proposed next.
    pub(super) fn end_query(&mut self, answered: Answered) {
        self.query = None;
        self.reservation = answered.reservation;

        let request = answered.request;
        self.pack(&request, request.to.as_ref().map_or("", Jid::domain), None);
    }
}
