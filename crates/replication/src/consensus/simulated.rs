//! What the simulation of clusters sees of consensus, and does to it.

use bytes::Bytes;
use openraft::async_runtime::WatchReceiver as _;

use super::Consensus;

impl Consensus {
    /// The last committed entry that each other member has confirmed to this leader.
    pub fn promises(&self) -> Vec<(u64, u64)> {
        let metrics = self.raft.data_metrics();
        let metrics = metrics.borrow_watched();
        let replication = metrics.replication.iter().flatten();
        let promise = |(id, held): (&u64, &Option<_>)| {
            let held = (*held).min(metrics.local_committed)?;
            (*id != self.local.id).then_some((*id, held.index))
        };
        replication.filter_map(promise).collect()
    }

    /// Whether a power cut would leave this entry, or a snapshot with its effects.
    pub fn would_keep(&self, index: u64) -> bool {
        let snapshot = self.receiver.store().kept();
        let snapshot = snapshot.and_then(|(meta, _)| meta.last_log_id);
        snapshot.is_some_and(|last| last.index >= index) || self.log.would_keep(index)
    }

    /// Whether this leader has appended a membership although no entry of its term is committed.
    pub fn changes_members_too_early(&self) -> bool {
        let changed = *self
            .raft
            .server_metrics()
            .borrow_watched()
            .membership_config
            .log_id();
        changed.is_some_and(|entry| entry.leader_id.term == self.term())
            && !self.has_committed_in_term()
    }

    /// Whether an entry of the present term is known to be committed.
    fn has_committed_in_term(&self) -> bool {
        let term = self
            .raft
            .server_metrics()
            .borrow_watched()
            .vote
            .leader_id()
            .term;
        let committed = self.raft.data_metrics().borrow_watched().cluster_committed;
        committed.is_some_and(|entry| entry.leader_id.term == term)
    }

    /// The leader's lease ends now.
    pub fn end_lease(&self) {
        self.election.release(self.term());
    }

    /// The election timeout passes now.
    pub async fn time_out(&self) {
        self.campaign().await.expect("the Raft core runs");
    }

    /// Commands arrive that a member sent before it died.
    pub fn hear_late(&self, chunk: Vec<Bytes>) {
        if self.raft.is_leader() {
            self.proposer.push(chunk);
        }
    }
}

/// Waits until a dropped log has released its directory. A simulated writer is a task, which `drop`
/// cannot join.
pub(super) async fn log_closed() {
    if crate::simulation::machine().is_some() {
        tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    }
}
