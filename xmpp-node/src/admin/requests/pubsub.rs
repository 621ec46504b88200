//! Requests that switch the publish-subscribe service and show it. `orders` changes its nodes.

pub(super) mod errors;
pub(super) mod orders;
mod stanza;

use std::collections::BTreeSet;

use xmpp_core::jid::Jid;
use xmpp_core::modules::pubsub::{self, Command, NodeId};
use xmpp_core::modules::reach;
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{
    AdminError, Pubsub, PubsubChange, PubsubNode, PubsubNodeDetails, PubsubNodePage,
};

use super::chat::require_store;
use super::rooms::any_address;
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use super::users::invitations::local_domain;

pub(super) fn pubsub(router: &Router) -> Pubsub {
    let settings = pubsub::settings(router);
    Pubsub {
        enabled: settings.is_on,
        paused: settings.is_paused,
        creators: settings.creators.clone(),
        services: pubsub::services(router).map(str::to_owned).collect(),
    }
}

pub(super) async fn set_pubsub(state: &Writer, change: PubsubChange) -> Result<(), AdminError> {
    let old = pubsub::settings(&state.router()).clone();
    let mut wanted = old.clone();
    if let Some(enabled) = change.enabled {
        wanted.is_on = enabled;
        wanted.is_paused = !enabled && change.paused == Some(true);
    }
    if let Some(creators) = &change.creators {
        let router = state.router();
        let all = creators.iter().map(|it| {
            let whole = completed(state.first_domain(), it);
            any_address(&router, "creators", &whole).map(|it| it.to_string())
        });
        wanted.creators = all.collect::<Result<_, _>>()?;
    }

    // The defaults need no level. Switching on again takes addresses that have become free.
    if wanted == old && !wanted.is_on {
        return Ok(());
    }
    if state.router().level() >= Level::PUBSUB {
        require_store(state).await?;
    }

    let command = Command::Set(wanted).into();
    let done = state.propose(&command).await;
    done.map_err(|error| match error {
        Refused(ConfigureError::Exists) => errors::taken(&state.router()),
        error => error.into(),
    })
}

pub(super) fn pubsub_nodes(
    state: &Reader,
    domain: Option<&str>,
    after: Option<&str>,
) -> Result<PubsubNodePage, AdminError> {
    let address = pubsub::address(pubsub_domain(state, domain)?.as_str());
    let after = NodeId {
        service: &address,
        name: after.unwrap_or_default(),
    };

    let router = state.router();
    let mut rest = pubsub::nodes_after(&router, after);
    let page = rest.by_ref().take(PAGE_NODES);
    let nodes: Vec<_> = page.map(|(id, node)| summary(id, node)).collect();
    let next = rest
        .next()
        .and_then(|_| nodes.last())
        .map(|it| it.node.clone());
    Ok(PubsubNodePage { nodes, next })
}

pub(super) fn pubsub_node(
    state: &Reader,
    domain: Option<&str>,
    name: &str,
) -> Result<Box<PubsubNodeDetails>, AdminError> {
    let address = pubsub::address(pubsub_domain(state, domain)?.as_str());
    let id = NodeId {
        service: &address,
        name,
    };

    let router = state.router();
    let node = pubsub::node(&router, id).ok_or_else(|| errors::no_node(id))?;
    let affiliations = node.affiliations();
    let affiliations = affiliations.map(|(jid, it)| (jid.to_owned(), it.as_str().to_owned()));

    let admitted = node
        .affiliations()
        .filter(|it| it.1 > pubsub::Affiliation::Outcast);
    let excluded: BTreeSet<&str> = admitted
        .map(|(jid, _)| jid)
        .chain(node.subscribers())
        .filter(|it| reach::separates(&router, id.service, it))
        .collect();

    Ok(Box::new(PubsubNodeDetails {
        creator: Some(node.creator().to_owned()).filter(|it| !it.is_empty()),
        excluded: excluded.into_iter().map(str::to_owned).collect(),
        summary: summary(id, node),
        affiliations: affiliations.collect(),
        dropped: node
            .dropped()
            .map(|(jid, it)| (jid.to_owned(), it))
            .collect(),
        subscriptions: node.subscribers().map(str::to_owned).collect(),
    }))
}

fn pubsub_domain(state: &Reader, domain: Option<&str>) -> Result<Jid, AdminError> {
    local_domain(state, domain.unwrap_or_else(|| state.first_domain()))
}

fn summary(id: NodeId<'_>, node: &pubsub::Node) -> PubsubNode {
    let settings = node.fields().into_iter().filter_map(|(key, values)| {
        Some((
            key.strip_prefix(FIELD_PREFIX)?.to_owned(),
            values.join("\n"),
        ))
    });

    PubsubNode {
        service: id.service.to_owned(),
        node: id.name.to_owned(),
        settings: settings.collect(),
        items: node.item_count() as u64,
        subscribers: node.subscriber_count() as u64,
    }
}

/// Adds the domain to a user's name. A text with a dot is a bridge or a domain.
fn completed(domain: &str, text: &str) -> String {
    match text.contains(['@', '/', '.']) {
        true => text.to_owned(),
        false => format!("{text}@{domain}"),
    }
}

/// The nodes of one answer. The router is locked while they are read.
const PAGE_NODES: usize = 200;
const FIELD_PREFIX: &str = "pubsub#";
