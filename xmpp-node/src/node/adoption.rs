//! Gives each directory the memberships that it managed before the cluster recorded their sources.
//!
//! The router cannot do that when the level rises, because the settings of domains are sealed.

use std::sync::Arc;
use std::time::Duration;

use xmpp_base::runtime::ticks;
use xmpp_core::modules::groups;
use xmpp_node_api::status::NodeRole;
use xmpp_replication::consensus::ConsensusError;

use super::Node;

/// Runs for ever, because a suspended domain can return at any time.
pub(crate) async fn run(node: Arc<Node>) {
    let leadership = node.consensus.leadership();
    let mut applied = node.streams.applied.index();
    applied.mark_changed();

    while applied.changed().await.is_ok() {
        if leadership.borrow().role == NodeRole::Leader {
            for domain in awaiting(&node) {
                if node.adopt_groups(&domain).await.is_err() {
                    applied.mark_changed();
                }
            }
        }
        ticks::next(PERIOD).await;
    }
}

impl Node {
    /// Decides by the present settings of the domain, so call it before they change.
    pub(crate) async fn adopt_groups(&self, domain: &str) -> Result<(), ConsensusError> {
        if !groups::awaits_adoption(&self.streams.applied.router(), domain) {
            return Ok(());
        }
        let streams = &self.streams;
        let Some(served) = streams.domains.get(&streams.applied.router(), domain) else {
            return Ok(());
        };

        let directory = served.directory.as_deref();
        let command = groups::Command::Adopt {
            domain: domain.to_owned(),
            source: directory.and_then(|it| it.shares_groups.then(|| it.source())),
        };
        self.consensus.configure(&command.into()).await
    }
}

fn awaiting(node: &Node) -> Vec<String> {
    let router = node.streams.applied.router();
    let all = router.domains().keys().chain([&node.settings.domain]);
    all.filter(|it| groups::awaits_adoption(&router, it))
        .cloned()
        .collect()
}

const PERIOD: Duration = Duration::from_secs(1);
