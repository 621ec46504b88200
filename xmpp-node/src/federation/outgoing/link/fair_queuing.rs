//! Decides when a link that has fallen behind lets the senders in its queue take turns.
//!
//! The link writes nothing while its command is under way, because positions after the last written
//! stanza change. A link that catches up within [`SORTING_INTERVAL`], or has only one sender,
//! proposes nothing.

use std::time::Duration;

use xmpp_core::router::{Router, Session};

use super::Link;

#[derive(Debug, Default)]
pub(super) struct FairQueuing {
    /// The earliest time of the next command; `None` while the link keeps up.
    due: Option<Duration>,
    /// Up to this position, the queue needs no sorting.
    sorted: u64,
    /// The request that is not applied yet.
    request: Option<u64>,
}

impl Link<'_> {
    /// Writes what it can, unless the queue must be sorted first. The caller holds the lock of the
    /// router.
    pub(super) fn fill_fairly(&mut self, router: &Router, session: &Session, now: Duration) {
        let queuing = &mut self.queuing;
        let queue = &session.queue;
        let pause =
            SORTING_INTERVAL + TIME_PER_STANZA * u32::try_from(queue.len()).unwrap_or(u32::MAX);
        if let Some(request) = queuing.request {
            if self.attachment.links.applied.last_request() < request {
                return;
            }
            queuing.request = None;
            queuing.due = Some(now + pause);
        }
        if queuing.due.is_some_and(|it| now >= it) && self.in_flight.has_capacity() {
            // The last sorted stanza has the latest turn, so further ones of its sender belong
            // behind it.
            let written = self.in_flight.written();
            let checked = written.max(queuing.sorted.saturating_sub(1));
            queuing.sorted = queue.end();
            if session.has_several_senders_after(checked) {
                queuing.request = Some(self.attachment.interleave_senders(written));
                return;
            }
        }
        self.fill(router, session, now);
        let is_behind = queue.end() > self.in_flight.written();
        self.queuing.due = is_behind.then(|| self.queuing.due.unwrap_or(now + SORTING_INTERVAL));
    }
}

const SORTING_INTERVAL: Duration = Duration::from_millis(500);
/// `apply` reads the whole queue, so a long one is sorted less often.
const TIME_PER_STANZA: Duration = Duration::from_micros(50);
