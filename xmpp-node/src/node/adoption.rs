//! Gives each directory the memberships that it managed before the cluster recorded their sources.
//!
//! The router cannot do that when the level rises, because the settings of domains are sealed.

use std::sync::Arc;
use std::time::Duration;

use xmpp_base::runtime::ticks;
use xmpp_core::modules::groups;
use xmpp_core::router::Router;
use xmpp_node_api::status::NodeRole;

use super::Node;
use crate::auth::domains::Domains;

/// Runs for ever, because a suspended domain can return at any time.
pub(crate) async fn run(node: Arc<Node>) {
    let leadership = node.consensus.leadership();
    let mut applied = node.streams.applied.index();
    applied.mark_changed();

    while applied.changed().await.is_ok() {
        if leadership.borrow().role == NodeRole::Leader {
            for domain in awaiting(&node) {
                let adopt = command(
                    &node.streams.applied.router(),
                    &node.streams.domains,
                    &domain,
                );
                if let Some(adopt) = adopt
                    && node.consensus.configure(&adopt.into()).await.is_err()
                {
                    applied.mark_changed();
                }
            }
        }
        ticks::next(CHECK_INTERVAL).await;
    }
}

/// The command for a domain that awaits adoption. It follows the present settings of the domain, so
/// propose it before they change.
pub(crate) fn command(router: &Router, domains: &Domains, domain: &str) -> Option<groups::Command> {
    if !groups::awaits_adoption(router, domain) {
        return None;
    }

    let served = domains.get(router, domain)?;
    let directory = served.directory.as_deref();
    Some(groups::Command::Adopt {
        domain: domain.to_owned(),
        source: directory.and_then(|it| it.shares_groups.then(|| it.source())),
    })
}

fn awaiting(node: &Node) -> Vec<String> {
    let router = node.streams.applied.router();
    let all = router.domains().keys().chain([&node.settings.domain]);
    all.filter(|it| groups::awaits_adoption(&router, it))
        .cloned()
        .collect()
}

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
