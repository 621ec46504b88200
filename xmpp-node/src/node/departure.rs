//! A member that is about to stop or to be removed. Decisions that need a quorum do not rely on it.
//!
//! Whoever prepares a departure marks the member first, and examines the others afterwards. So of
//! two departures at once, at least one sees the other. A mark ends by itself, because the command
//! or the leader that has set it may never come back.

use std::pin::pin;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::info;
use xmpp_replication::consensus::change::DRAIN_LEASE;

use super::Node;

/// Kind of the request between nodes.
pub(crate) const LEAVE: u8 = 36;
/// The time for the rest of a stop, besides `timing.stop_timeout`.
const STOP_MARGIN: Duration = Duration::from_secs(10);

/// When each mark ends.
#[derive(Debug, Default)]
pub(super) struct Marks {
    stop: Mutex<Option<Instant>>,
    removal: Mutex<Option<Instant>>,
}

impl Node {
    /// The node goes on serving.
    pub(crate) fn mark_stopping(&self, time: Duration) {
        *self.marks.stop.lock() = Some(Instant::now() + time + STOP_MARGIN);
    }

    pub(crate) fn is_departing(&self) -> bool {
        lasts(&self.marks.stop) || lasts(&self.marks.removal)
    }

    /// Whether the node closes its streams because an administrator wants that.
    pub(super) fn is_draining(&self) -> bool {
        *self.draining.borrow() || lasts(&self.marks.removal)
    }

    /// Drains any member for its removal.
    pub(crate) async fn drain_member(&self, member: u64) {
        if member == self.consensus.local.id {
            return self.leave().await;
        }
        if let Some(link) = self.peers.link(member) {
            let time_limit =
                (self.consensus.times()).scaled_timeout(self.settings.timing.stop_timeout);
            // Without an answer, the removal is like a failure of that member.
            let _ = link.request(LEAVE, Vec::new(), time_limit).await;
        }
    }

    /// Answers a request of the kind [`LEAVE`].
    pub(crate) async fn leave(&self) {
        if !lasts(&self.marks.removal) {
            info!("sending all streams elsewhere, because this member is being removed");
        }
        let renew = || *self.marks.removal.lock() = Some(Instant::now() + DRAIN_LEASE);
        renew();
        self.close_streams();

        let deadline = Instant::now() + self.settings.timing.stop_timeout;
        let mut drained = pin!(async {
            self.await_last_commands(deadline).await;
            let _ = timeout_at(deadline, self.await_address_release()).await;
        });
        while timeout(DRAIN_LEASE / 4, &mut drained).await.is_err() {
            renew();
        }
        renew();
    }
}

fn lasts(mark: &Mutex<Option<Instant>>) -> bool {
    mark.lock().is_some_and(|end| Instant::now() < end)
}
