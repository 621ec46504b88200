//! Lets each node that has answered try the directories of the domains.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::timeout;
use xmpp_node_api::admin::{TryDirectory, call};
use xmpp_node_client::admin::AdminClient;

use super::Scope;
use crate::facts::{Facts, TriedDirectory};

/// Longer than a node waits for a directory.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A node that refuses is left out: the certificate of another node may only read its status, which
/// has its last fault.
pub(super) async fn try_all(scope: &Scope, facts: &Facts) -> Vec<TriedDirectory> {
    let nodes = facts
        .nodes
        .iter()
        .filter_map(|node| Some((node.said.as_ref().ok()?, scope.endpoint(node)?)));
    let all = nodes.flat_map(|(status, endpoint)| {
        let domains = status.domains.iter().filter(|it| it.directory.is_some());
        domains.map(move |it| (status.name.clone(), it.name.clone(), endpoint.clone()))
    });
    let tried = all.map(|(node, domain, endpoint)| async move {
        let request = call::TryDirectory(Box::new(TryDirectory {
            domain: domain.clone(),
            directory: None,
        }));
        match timeout(TIMEOUT, AdminClient::new(endpoint).request(request)).await {
            Ok(Ok(report)) => Some(TriedDirectory {
                node,
                domain,
                report: *report,
            }),
            _ => None,
        }
    });
    join_all(tried).await.into_iter().flatten().collect()
}
