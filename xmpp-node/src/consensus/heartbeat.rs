//! Sends the leader's heartbeats, and runs openraft's clock only while this node has no recent
//! contact with a leader.
//!
//! openraft's clock wakes a node five times for each heartbeat, which would be most of the work of
//! a node at rest. A leader needs it only for heartbeats, and a follower only for its election
//! timeout, which is at least two heartbeats long and begins only when the leader's lease has
//! ended.

use std::sync::Arc;

use super::Consensus;
use crate::ticks;

/// Runs until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let Consensus { raft, contact, .. } = &*consensus;
    let period = consensus.timing.heartbeat;
    let mut ticks = ticks::every(period);
    loop {
        ticks.tick().await;
        let is_led =
            contact.is_open() && consensus.leader().is_some() && contact.age() < 2 * period;
        raft.runtime_config().tick(!is_led);
        if raft.is_leader() && raft.trigger().heartbeat().await.is_err() {
            return;
        }
    }
}
