//! The state of a cluster that begins anew from one copy of it, as a cluster of one node.
//!
//! - A *recovered* cluster goes on with what one of its members had. Its sessions can be resumed. The other members are
//!   left behind for good: their commands have no effect, and they are told so when they come back.
//! - A *restored* cluster is a new one, with the content of a backup. Peers have sent and confirmed
//!   more stanzas since the backup was made, so the counters of its sessions are outdated and
//!   nobody can resume them. What waits for a bridge or a user still waits.
//!
//! No entry of the log makes these changes, since there is no other member that would have to decide alike.

use super::{Context, NodeRun, Router, SessionId};

/// Stands for the last run of a node that was left behind. No node counts so many starts.
const LEFT_BEHIND: u64 = u64::MAX;

impl Router {
    /// Goes on without the other nodes, as of the entry `index` at the time `stamp`. `keeper` is the node that has this
    /// copy, and `members` are all members that there were.
    pub fn recover(
        &mut self,
        keeper: u64,
        members: impl IntoIterator<Item = u64>,
        index: u64,
        stamp: u64,
    ) {
        self.end_streams(index, stamp);
        let known = std::mem::take(&mut self.nodes).into_keys();
        for node in known.chain(members).filter(|node| *node != keeper) {
            self.remember_removed(NodeRun {
                node,
                run: LEFT_BEHIND,
            });
        }
    }

    /// Whether the cluster was recovered without this node, which was a member before.
    #[must_use]
    pub fn was_left_behind(&self, node: u64) -> bool {
        let gone = NodeRun {
            node,
            run: LEFT_BEHIND,
        };
        self.removed_nodes.contains(&gone)
    }

    /// Becomes the state of the new cluster `cluster`, as of the entry `index` at the time `stamp`.
    pub fn restore(&mut self, cluster: &str, index: u64, stamp: u64) {
        cluster.clone_into(&mut self.cluster);
        for session in self.sessions.values_mut() {
            session.managed = false;
        }
        self.end_streams(index, stamp);
        self.nodes.clear();
        self.removed_nodes.clear();
    }

    /// Ends all streams, and each session that cannot be resumed, as if all nodes had failed.
    fn end_streams(&mut self, index: u64, stamp: u64) {
        let mut context = Context {
            index,
            offset: 0,
            stamp,
            from_shared: false,
            departures_told: 0,
            news: &mut Vec::new(),
        };
        for id in std::mem::take(&mut self.contested) {
            if let Some(session) = self.sessions.get_mut(&id) {
                session.newcomer = None;
            }
        }
        // A session of a shared bridge hands its queue to those that are left, so those that can be resumed come last.
        let mut ending: Vec<(bool, SessionId)> = self
            .sessions
            .iter()
            .filter(|(_, session)| session.attached.is_some() || !session.managed)
            .map(|(id, session)| (session.managed, *id))
            .collect();
        ending.sort_unstable();
        for (_, id) in ending {
            self.lose_stream(id, &mut context);
        }
    }
}
