//! Changes the voters, and leaves joint configurations that such a change left behind.
//!
//! Raft changes its voters through a joint configuration, in which the old and the new set must
//! both agree. openraft leaves the second step to the caller. If the caller gives up or loses
//! leadership, the cluster stays joint, and a quorum needs more nodes than an administrator
//! expects.
//!
//! openraft would skip the joint configuration where all quorums overlap. Then a promotion could be
//! committed without a majority of the old voters. One that has missed it, and restarts, would not
//! count the new voter in its [membership check](super::membership_check).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use openraft::{ChangeMembers, Precondition};
use xmpp_base::runtime::ticks;
use xmpp_base::{info, warn};

use super::types::{Membership, Payload, StoredMembership};
use super::{Consensus, ConsensusError};

/// How often the leader looks for a joint configuration.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Finishes changes of the voters, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut tick = ticks::every(CHECK_INTERVAL);
    loop {
        tick.tick().await;
        // A change that is still under way finishes itself while this waits for its turn.
        if consensus.raft.is_leader()
            && consensus.is_joint()
            && let Err(error) = consensus.turn().await
        {
            warn!(%error, "a membership change is still in progress");
        }
    }
}

impl Consensus {
    /// Whether two sets of voters must agree, the old one and the new one.
    pub fn is_joint(&self) -> bool {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        membership.get_joint_config().len() > 1
    }

    /// The voters without those whose promotion the leader has not completed. Until the last
    /// configuration is committed, the cluster may still need every old voter, so nobody must
    /// be told that it survives the loss of one.
    pub fn promoted_voters(&self) -> BTreeSet<u64> {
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

    /// The present membership, with the entry that has it.
    pub(super) fn membership(&self) -> Arc<StoredMembership> {
        let metrics = self.raft.server_metrics();
        Arc::clone(&metrics.borrow_watched().membership_config)
    }

    /// Changes the voters, unless the membership is no longer the `present` one. Former voters stay
    /// as learners.
    pub(super) async fn set_voters(
        &self,
        present: &StoredMembership,
        new: &BTreeSet<u64>,
    ) -> Result<(), ConsensusError> {
        let old = present
            .membership()
            .get_joint_config()
            .last()
            .cloned()
            .unwrap_or_default();

        if *new != old {
            let members: BTreeMap<_, _> =
                present.nodes().map(|(id, it)| (*id, it.clone())).collect();
            let joint = Membership::new(vec![old, new.clone()], members)
                .map_err(|_| ConsensusError::UnknownMember)?;
            let append = || {
                let unchanged = Precondition::LastMembershipLogId {
                    last_membership_log_id: *present.log_id(),
                };
                self.raft
                    .append_membership(joint.clone(), Payload::Blank, [unchanged])
            };
            self.change(append).await?;
        }

        self.keep_new_voters().await
    }

    async fn keep_new_voters(&self) -> Result<(), ConsensusError> {
        let nobody = ChangeMembers::AddVoterIds(BTreeSet::new());
        self.change(|| self.raft.change_membership(nobody.clone(), true))
            .await
    }

    pub(super) async fn leave_joint(&self) -> Result<(), ConsensusError> {
        if !self.is_joint() {
            return Ok(());
        }
        self.keep_new_voters().await?;
        info!("completed an interrupted membership change");
        Ok(())
    }
}
