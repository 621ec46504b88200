//! What a name has in rooms and publish-subscribe nodes.

use std::collections::BTreeMap;

use xmpp_node_api::admin::{Holding, Holdings, call};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::say;

use crate::access::abridged;
use crate::terminal::inline;

/// Empty if the node cannot tell. The command itself reports a wrong name.
pub(super) async fn of(client: &AdminClient, names: &[String]) -> Holdings {
    let mut all = Holdings::default();
    for part in names.chunks(NAMES) {
        let names = part.to_vec();
        if let Ok(found) = client.request(call::ListHoldings { names }).await {
            all.holdings.extend(found.holdings);
            all.incomplete |= found.incomplete;
        }
    }
    all
}

/// Warns of the affiliations that new users find under their names.
pub(super) async fn warn_of_waiting(client: &AdminClient, names: &[String]) {
    warn_of(&of(client, names).await);
}

pub(super) fn warn_of(waiting: &Holdings) {
    let mut by_user: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for it in &waiting.holdings {
        if let Some(affiliation) = &it.affiliation {
            let described = format!("{affiliation} of {}", it.place());
            by_user.entry(&it.user).or_default().push(described);
        }
    }

    for (user, all) in &by_user {
        say(format_args!(
            "Warning: these affiliations were waiting for the name {}: {}\n",
            inline(user),
            abridged(all.iter().map(String::as_str))
        ));
    }
    if !by_user.is_empty() {
        say(
            "Fix: if they were meant for somebody else, use --unaffiliate of `xmpp room set` or `xmpp pubsub set`\n",
        );
    }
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

/// So many of the longest addresses fit into the body of a request.
const NAMES: usize = 50;
