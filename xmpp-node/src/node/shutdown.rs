//! The planned stop of a node. It does not wait for members that are gone, or that stop at the same
//! time.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};
use tracing::{error, info, warn};
use xmpp_replication::consensus::ConsensusError;

use super::Node;
use crate::connection::StreamGate;

impl Node {
    /// Closes all streams, and opens no more.
    pub(crate) fn redirect_streams(&self) {
        self.draining.send_replace(true);
        self.close_streams();
    }

    /// Closes all streams at once. The node must be draining, or it opens them again.
    pub(super) fn close_streams(&self) {
        self.streams.stream_gate.send_replace(StreamGate::Shut);
        self.streams.applied.wake_all();
    }

    /// Hands leadership over, closes all streams, and waits until the commands that were under way
    /// are applied.
    pub(crate) async fn shut_down(&self) {
        let time_limit = self.settings.timing.stop_timeout;
        self.mark_stopping(time_limit);
        self.draining.send_replace(true);
        match self.consensus.transfer_leader(None).await {
            Ok(()) | Err(ConsensusError::NotLeader(_)) => {}
            // All members stop together, or there is only this one.
            Err(error @ ConsensusError::NoSuccessor) => {
                info!(%error, "leadership was not transferred")
            }
            Err(error) => warn!(%error, "the leadership transfer failed"),
        }
        self.redirect_streams();
        let deadline = Instant::now() + time_limit;
        self.await_last_commands(deadline).await;
        let _ = timeout_at(deadline, self.await_address_release()).await;
    }

    /// Waits until the streams have ended, and their commands are applied.
    pub(super) async fn await_last_commands(&self, deadline: Instant) {
        let mut quorum_seen = Instant::now();
        let gone = async {
            loop {
                if self.consensus.sees_quorum()
                    && !self.outdated.load(Ordering::Acquire)
                    && self.consensus.divergence().is_none()
                {
                    quorum_seen = Instant::now();
                }
                // A stream proposes its last command before it ends, so streams are counted first.
                let streams = self.open_streams();
                // Without a quorum, or with an old copy, nothing is applied any more. No peer has
                // been told that these commands were accepted.
                let decided = self.streams.proposals.waiting().0 == 0
                    || quorum_seen.elapsed() > self.consensus.times().silence;
                if decided && streams == 0 {
                    return;
                }
                sleep(Duration::from_millis(5)).await;
            }
        };
        if timeout_at(deadline, gone).await.is_err() {
            error!("the node stopped with open streams or pending commands");
        }
    }

    /// The streams that may still pass stanzas to the cluster.
    pub(super) fn open_streams(&self) -> usize {
        self.streams.applied.streams() + self.federation.incoming_streams()
    }
}
