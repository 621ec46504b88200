//! Whether a node sees a quorum, and if not, since when. All programs that show this use this
//! module.

use super::{MemberRole, NodeRole, NodeStatus};
use crate::time::Timestamp;

impl NodeStatus {
    /// Whether enough voters are reachable for a quorum.
    #[must_use]
    pub const fn has_quorum(&self) -> bool {
        self.votes_seen >= self.votes_needed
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
