//! What a name has in rooms and publish-subscribe nodes.

use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{Holding, Holdings, call};

use crate::terminal::inline;

/// Empty if the node cannot tell. The command itself reports a wrong name.
pub(super) async fn of(client: &AdminClient, names: &[String]) -> Holdings {
    let mut all = Holdings::default();
    for part in names.chunks(MAX_NAMES_PER_REQUEST) {
        let names = part.to_vec();
        if let Ok(found) = client.request(call::ListHoldings { names }).await {
            all.holdings.extend(found.holdings);
            all.incomplete |= found.incomplete;
        }
    }
    all
}

/// The line of `xmpp user show` for a node.
pub(super) fn render_node(it: &Holding) -> String {
    let subscriber = it.subscribed.then(|| "subscriber".to_owned());
    let items = it
        .described_items()
        .map(|items| format!("publisher of {items}"));
    let parts = [it.affiliation.clone(), subscriber, items];
    let parts: Vec<String> = parts.into_iter().flatten().collect();

    let node = it.node.as_deref().unwrap_or_default();
    let line = format!("Node    : {node:?} at {}: {}", it.address, parts.join(", "));
    inline(&line) + "\n"
}

/// This many of the longest addresses fit into the body of a request.
const MAX_NAMES_PER_REQUEST: usize = 50;
