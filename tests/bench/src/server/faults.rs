//! Kills the nodes of a server, and starts them again.

use anyhow::{Context as _, Result, ensure};
use xmpp_tests::lab::until;

use super::{Kind, Server};

impl Server {
    /// Kills the last member of our cluster for good, and waits until the others have a leader.
    pub(crate) async fn lose_member(&mut self) -> Result<()> {
        self.nodes.pop();
        let (lab, left) = (self.lab().context("the cluster is ours")?, self.nodes.len());
        lab.cluster.kill(left).await;

        let has_leader = async || {
            for node in 0..left {
                if self.leads(node).await {
                    return true;
                }
            }
            false
        };
        until("a remaining member leads", has_leader).await
    }

    /// Whether this node of our cluster says that it is the leader.
    pub(crate) async fn leads(&self, node: usize) -> bool {
        let Some(lab) = self.lab() else { return false };
        let leads = lab.metric(node, "xmpp_raft_role{role=\"leader\"}").await;
        leads.is_ok_and(|it| it > 0.0)
    }

    /// Leaves a member out of all further measurements, because it is about to be killed for good.
    pub(crate) fn write_off(&self, node: usize) -> Result<()> {
        let is_first = self.written_off.set(node).is_ok();
        ensure!(is_first, "a member has been written off already");
        Ok(())
    }

    /// The nodes that are not written off.
    pub(crate) fn members(&self) -> impl Iterator<Item = usize> {
        let written_off = self.written_off.get().copied();
        (0..self.nodes.len()).filter(move |node| Some(*node) != written_off)
    }

    /// Kills a node (SIGKILL).
    pub async fn kill(&self, node: usize) {
        match &self.kind {
            Kind::Ours(lab) => lab.cluster.kill(node).await,
            Kind::Peer(running) => running.kill(node),
        }
    }

    /// Starts a killed node again, and waits until it is back in its cluster.
    ///
    /// # Errors
    /// If it does not come back.
    pub async fn revive(&self, node: usize) -> Result<()> {
        match &self.kind {
            Kind::Ours(lab) => {
                lab.cluster.start_node(node)?;
                lab.leader().await.map(drop)
            }
            Kind::Peer(running) => running.start(node).await,
        }
        .context("the killed node starts again")
    }
}
