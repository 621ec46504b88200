//! Kills the nodes of a server, and starts them again.

use anyhow::{Context as _, Result};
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
                let leads = lab.metric(node, "xmpp_raft_role{role=\"leader\"}").await;
                if leads.is_ok_and(|it| it > 0.0) {
                    return true;
                }
            }
            false
        };
        until("a remaining member leads", has_leader).await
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
