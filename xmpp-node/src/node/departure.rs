//! A member that is about to stop or to be removed. Decisions that need a quorum do not rely on it.
//!
//! Whoever prepares a departure marks the member first, and examines the others afterwards. So of
//! two departures at once, at least one sees the other. A mark ends by itself, because the command
//! or the leader that has set it may never come back.

use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};
use tracing::info;

use super::Node;

/// Kind of the request between nodes. Its body is one byte: 1 drains, and 0 ends that. Members of
/// 0.7.0 ignore it.
pub(crate) const LEAVE: u8 = 36;
/// The time for the rest of a stop or a removal, besides `timing.stop_timeout`.
const MARGIN: Duration = Duration::from_secs(10);

/// When each mark ends.
#[derive(Debug, Default)]
pub(super) struct Marks {
    stop: Mutex<Option<Instant>>,
    removal: Mutex<Option<Instant>>,
}

impl Node {
    /// The node goes on serving.
    pub(crate) fn mark_stopping(&self, time: Duration) {
        *self.marks.stop.lock() = Some(Instant::now() + time + MARGIN);
    }

    pub(crate) fn is_departing(&self) -> bool {
        lasts(&self.marks.stop) || lasts(&self.marks.removal)
    }

    /// Whether it closes its streams because an administrator wants that.
    pub(super) fn is_draining(&self) -> bool {
        *self.draining.borrow() || lasts(&self.marks.removal)
    }

    /// Drains any member for its removal, or lets it serve again.
    pub(crate) async fn drain_member(&self, member: u64, on: bool) {
        if member == self.consensus.local.id {
            return self.leave(on).await;
        }
        if let Some(link) = self.peers.link(member) {
            let time_limit = (self.consensus.times()).patience(self.settings.timing.stop_timeout);
            let body = vec![Bytes::from(vec![u8::from(on)])];
            // Without an answer, the removal is like a failure of that member.
            let _ = link.request(LEAVE, body, time_limit).await;
        }
    }

    /// Answers a request of the kind [`LEAVE`].
    pub(crate) async fn leave(&self, on: bool) {
        let deadline = Instant::now() + self.settings.timing.stop_timeout;
        *self.marks.removal.lock() = on.then_some(deadline + MARGIN);
        if on {
            info!("sending all streams elsewhere, because this member is being removed");
            self.close_streams();
            self.await_last_commands(deadline).await;
            let _ = timeout_at(deadline, self.await_address_release()).await;
        }
    }
}

fn lasts(mark: &Mutex<Option<Instant>>) -> bool {
    mark.lock().is_some_and(|end| Instant::now() < end)
}
