//! Whether a node sees a quorum, and if not, since when. All programs that show this use this
//! module.

use super::{BridgeStatus, MemberRole, NodeRole, NodeStatus};
use crate::time::Timestamp;

impl NodeStatus {
    /// Whether enough voters are reachable for a quorum. A follower that is ready reaches them
    /// through its leader.
    #[must_use]
    pub fn has_quorum(&self) -> bool {
        let is_led = self.role == NodeRole::Follower && self.leader.is_some() && self.ready.ok;
        self.votes_seen >= self.votes_needed || is_led
    }

    /// Whether the node follows the cluster's changes. If not, its sessions, rooms and bridges are
    /// those of an earlier time.
    #[must_use]
    pub fn is_current(&self) -> bool {
        let follows = self.has_quorum() && (self.ready.ok || self.draining);
        follows || self.role == NodeRole::Uninitialized
    }

    /// Whether the node knows if a bridge is connected. The state keeps a bridge attached to a dead
    /// member until a leader detaches it.
    #[must_use]
    pub fn knows_state_of(&self, bridge: &BridgeStatus) -> bool {
        let node = bridge.attached.as_ref().map(|at| &at.node);
        let mut unreachable = self.peers.iter().filter(|peer| !peer.reachable);
        self.is_current() && !unreachable.any(|peer| Some(&peer.name) == node)
    }

    /// How many further voters can fail. Only those count that are reachable and ready now.
    #[must_use]
    pub fn tolerated_failures(&self) -> u32 {
        let voters = self.peers.iter().filter(|it| it.role == MemberRole::Voter);
        let others = voters.filter(|it| it.problem().is_none() && it.caught_up != Some(false));
        let is_counted =
            self.ready.ok && matches!(self.role, NodeRole::Leader | NodeRole::Follower);
        (others.count() as u32 + u32::from(is_counted)).saturating_sub(self.votes_needed)
    }

    /// When the number of reachable voters fell below the quorum; `None` if there is a quorum. The
    /// time is never earlier than the start of this node.
    #[must_use]
    pub fn quorum_lost_since(&self) -> Option<Timestamp> {
        if self.has_quorum() || self.role == NodeRole::Uninitialized {
            return None;
        }
        let away = self
            .peers
            .iter()
            .filter(|peer| peer.role == MemberRole::Voter && !peer.reachable);
        let mut since: Vec<Timestamp> = away.map(|peer| peer.since).collect();
        since.sort_unstable();
        let voters = since.len() + self.votes_seen as usize;
        // The quorum survives the loss of this many voters.
        let spare = voters.saturating_sub(self.votes_needed as usize);
        since
            .get(spare)
            .or_else(|| since.last())
            .copied()
            .or(Some(self.last_state_change))
    }
}
