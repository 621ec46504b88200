//! The one path by which members gain or lose their votes, or leave.
//!
//! The leader holds `changing` from the first check to the last entry. It appends the change only
//! to the membership that it has checked, so a check also holds if another leader came in between.
//!
//! 1. Each new voter must [keep up](Consensus::keeps_up), because commits may wait for it. It must
//!    not be about to stop either.
//! 2. The [`ChangeHooks`] confirm that the next voters can commit, and have the store's records.
//! 3. Members that leave are drained. That takes seconds, so the hooks check again.
//! 4. The voters change through a [joint configuration](super::joint), and the others are removed.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use openraft::ChangeMembers;
use tokio::sync::MutexGuard;
use tokio::time::{sleep, timeout};
use xmpp_core::router::Command;
use xmpp_node_api::admin::AdminError;

use super::members::POLL_PERIOD;
use super::{Consensus, ConsensusError};

/// How long a member stays drained unless the leader repeats its request.
pub const DRAIN_LEASE: Duration = Duration::from_secs(2);

/// The part of a change that needs more than consensus knows: readiness, stores and streams.
pub trait ChangeHooks: Send + Sync {
    /// Refuses a change that would cost the quorum, or too many copies of the store.
    fn check<'a>(&'a self, change: &'a Change) -> BoxFuture<'a, Result<(), AdminError>>;

    /// Lets a member close its streams and commit what it has read from them. It serves again
    /// [`DRAIN_LEASE`] later, so a removal that fails or is interrupted has no lasting effect.
    fn drain(&self, member: u64) -> BoxFuture<'_, ()>;
}

/// What the membership is to become.
#[derive(Debug, Default)]
pub struct Change {
    /// The next voters. Former ones stay as learners unless they are `removed`.
    pub voters: BTreeSet<u64>,
    /// The members that leave.
    pub removed: BTreeSet<u64>,
    /// The members of `removed` whose directories are known to be gone.
    pub emptied: BTreeSet<u64>,
}

/// The right to change the membership, which no other change is in the middle of.
pub(super) struct ChangeGuard<'a> {
    consensus: &'a Consensus,
    _changing: MutexGuard<'a, ()>,
}

impl Consensus {
    /// Must precede the first change.
    pub fn set_change_hooks(&self, change_hooks: Weak<dyn ChangeHooks>) {
        self.change_hooks.get_or_init(|| change_hooks);
    }

    /// Waits for earlier changes, and completes one that another leader has begun.
    pub(super) async fn turn(&self) -> Result<ChangeGuard<'_>, ConsensusError> {
        let _changing = self.changing.lock().await;
        self.require_leader()?;
        self.leave_joint().await?;
        Ok(ChangeGuard {
            consensus: self,
            _changing,
        })
    }

    /// Whether a member confirms all that is committed now within an election timeout. Its distance
    /// counts, but not a round trip that its own backlog has lengthened.
    pub(super) async fn keeps_up(&self, id: u64) -> bool {
        let distance = self.peers.link(id).and_then(|it| it.round_trip());
        let time_limit = self
            .timing
            .at(distance.unwrap_or_default().normal)
            .election_max;

        let committed = self.committed();
        let confirmed = async {
            while self.matched.last(id).is_none_or(|it| it < committed) {
                sleep(POLL_PERIOD).await;
            }
        };
        timeout(time_limit, confirmed).await.is_ok() && self.peers.connected(id)
    }
}

impl ChangeGuard<'_> {
    /// See the module documentation.
    pub(super) async fn make(&self, change: &Change) -> Result<(), ConsensusError> {
        let consensus = self.consensus;
        let checked = consensus.membership();
        let change_hooks = consensus.change_hooks.get().and_then(Weak::upgrade);
        let change_hooks = change_hooks.ok_or(ConsensusError::NotLeader(None))?;

        let present = consensus.voters();
        for (id, member) in consensus.members() {
            let is_promoted = change.voters.contains(&id) && !present.contains(&id);
            if is_promoted && !(consensus.keeps_up(id).await && consensus.stays(id).await) {
                return Err(ConsensusError::Behind(member.name));
            }
        }
        check(&change_hooks, change).await?;

        let mut running = change.removed.clone();
        running.retain(|id| *id == consensus.local.id || consensus.peers.connected(*id));
        let drain = || join_all(running.iter().map(|id| change_hooks.drain(*id)));

        let made = async {
            if !running.is_empty() {
                drain().await;
                check(&change_hooks, change).await?;
            }
            consensus.set_voters(&checked, &change.voters).await?;
            self.remove(&change.removed).await
        };
        let mut made = pin!(made);
        loop {
            let renewed = async {
                sleep(DRAIN_LEASE / 4).await;
                drain().await;
            };
            tokio::select! {
                biased;
                made = &mut made => return made,
                () = renewed => {}
            }
        }
    }

    async fn remove(&self, learners: &BTreeSet<u64>) -> Result<(), ConsensusError> {
        let consensus = self.consensus;
        if learners.is_empty() {
            return Ok(());
        }

        let remove = ChangeMembers::RemoveNodes(learners.clone());
        let ask = || consensus.raft.change_membership(remove.clone(), false);
        consensus.change(ask).await?;
        for node in learners.iter().copied() {
            consensus.proposals.propose(&Command::ForgetNode { node });
        }
        Ok(())
    }
}

async fn check(change_hooks: &Arc<dyn ChangeHooks>, change: &Change) -> Result<(), ConsensusError> {
    let verdict = change_hooks.check(change).await;
    verdict.map_err(|error| ConsensusError::Unsafe(Box::new(error)))
}
