//! Asks each node that has answered for its web accounts.

use futures::future::join_all;
use tokio::time::timeout;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{WebAccount, call};

use super::{STATUS_TIMEOUT, Scope};
use crate::facts::Facts;

/// A node that fails to answer is left out. Other checks report why.
pub(super) async fn list_all(scope: &Scope, facts: &Facts) -> Vec<(String, WebAccount)> {
    let lists = facts.nodes.iter().map(|node| async move {
        let status = node.reported.as_ref().ok()?;
        // Until an upgrade is complete, the cluster may be unable to hold accounts.
        let level = status.level.as_ref()?;
        if level.current < level.supported {
            return None;
        }

        let client = AdminClient::new(scope.endpoint(node)?);
        let answer = timeout(STATUS_TIMEOUT, client.request(call::ListWebAccounts {})).await;
        let accounts = answer.ok()?.ok()?.into_iter();
        Some(accounts.map(|it| (status.name.clone(), it)))
    });
    let lists = join_all(lists).await;
    lists.into_iter().flatten().flatten().collect()
}
