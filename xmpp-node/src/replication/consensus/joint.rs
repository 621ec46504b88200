//! Leaves joint configurations that a change of the voters left behind.
//!
//! Raft changes its voters through a joint configuration, in which the old and the new set must both agree. openraft
//! leaves the second step to the caller. If the caller gives up or loses leadership, the cluster stays joint, and a
//! quorum needs more nodes than an administrator expects.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver as _;
use tracing::{info, warn};

use super::{Consensus, ConsensusError};
use crate::runtime::ticks;

/// How often the leader looks for a joint configuration.
const PERIOD: Duration = Duration::from_millis(500);

/// Finishes changes of the voters, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut tick = ticks::every(PERIOD);
    loop {
        tick.tick().await;
        if consensus.raft.is_leader()
            && consensus.is_joint()
            && let Err(error) = consensus.leave_joint().await
        {
            warn!(%error, "a membership change is still in progress");
        }
    }
}

impl Consensus {
    /// Whether two sets of voters must agree, the old one and the new one.
    pub(crate) fn is_joint(&self) -> bool {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        membership.get_joint_config().len() > 1
    }

    /// The voters without those whose promotion the leader has not completed. Until the last configuration is committed, the cluster
    /// may still need every old voter, so nobody must be told that it survives the loss of one.
    pub(crate) fn promoted_voters(&self) -> BTreeSet<u64> {
        let voters = self.voters();
        if !self.raft.is_leader() {
            return voters;
        }
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let committed = metrics.committed_membership_config.membership();
        match committed.get_joint_config().first() {
            Some(old) => &voters & old,
            None => voters,
        }
    }

    async fn leave_joint(&self) -> Result<(), ConsensusError> {
        // A change that is still under way finishes itself while this waits for it.
        let _one = self.changing.lock().await;
        if !self.is_joint() {
            return Ok(());
        }
        let nobody = ChangeMembers::AddVoterIds(BTreeSet::new());
        self.change(|| self.raft.change_membership(nobody.clone(), true))
            .await?;
        info!("completed an interrupted membership change");
        Ok(())
    }
}
