//! Lets each node that has answered try the directories of the domains.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::timeout;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{GroupDetails, TryDirectory, call};

use super::{STATUS_TIMEOUT, Scope};
use crate::facts::{Facts, TriedDirectory};
use crate::former_members;

/// Longer than a node waits for a directory.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A node that refuses is left out: the certificate of another node may only read its status, which
/// has its last fault.
pub(super) async fn try_all(scope: &Scope, facts: &Facts) -> Vec<TriedDirectory> {
    let nodes = facts
        .nodes
        .iter()
        .filter_map(|node| Some((node.reported.as_ref().ok()?, scope.endpoint(node)?)));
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

/// All members have the same groups, so only the first node that has answered is asked.
pub(super) async fn unshared_groups(scope: &Scope, facts: &Facts) -> Vec<GroupDetails> {
    let mut answered = facts.nodes.iter().filter(|it| it.reported.is_ok());
    let Some(endpoint) = answered.find_map(|it| scope.endpoint(it)) else {
        return Vec::new();
    };

    let client = AdminClient::new(endpoint);
    let groups = timeout(STATUS_TIMEOUT, former_members::groups(&client, None));
    groups.await.unwrap_or_default()
}
