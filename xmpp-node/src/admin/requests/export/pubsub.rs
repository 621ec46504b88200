//! Exports a publish-subscribe service, also while it is off. Each page belongs to one node.

use xmpp_core::modules::pubsub::{self, NodeId};
use xmpp_core::modules::store;
use xmpp_core::modules::transfer::{ServiceItem, ServiceNode, Text};
use xmpp_node_api::admin::AdminError;
use xmpp_node_api::admin::transfer::{Exported, Record};
use xmpp_transfer::export;

use super::{PAGE_BYTES, invalid_page, read_text};
use crate::admin::requests::state::Reader;
use crate::store::Store;

/// The name of a node, and unless that is complete, the time and the ID of its next item. A number
/// would skip items if older ones are removed between two pages.
type Position = (String, Option<(u64, String)>);

/// `None` if the service has no nodes.
pub(super) async fn export_service(
    state: &Reader,
    store: &Store,
    service: &str,
    after: Option<&str>,
) -> Result<Option<Exported>, AdminError> {
    let position: Option<Position> = after
        .map(serde_json::from_str)
        .transpose()
        .map_err(|_| invalid_page())?;
    let (mut name, next_item) = position.unwrap_or_default();
    let mut records = Vec::new();

    let (items, cursor) = {
        let router = state.router();
        let id = NodeId {
            service,
            name: &name,
        };
        let items = if let Some(next) = &next_item {
            let all = pubsub::node(&router, id).map(pubsub::transfer::items_of);
            starting_at(all.unwrap_or_default(), next)
        } else {
            let Some((id, node)) = pubsub::nodes_after(&router, id).next() else {
                return Ok(after.map(|_| Exported::default()));
            };
            id.name.clone_into(&mut name);
            records.push(export::service_node(ServiceNode::of(&name, node)));
            pubsub::transfer::items_of(node)
        };
        (items, store::journal(&router).last())
    };

    let mut bytes = 0;
    let mut items = items.into_iter();
    while bytes < PAGE_BYTES
        && let Some(item) = items.next()
    {
        bytes += name.len() + item.id.len() + item.publisher.len();
        let payload = read_text(store, item.payload.clone(), cursor, &mut bytes).await?;
        records.extend(payload.map(|it| export::service_item(&name, &item, it)));
    }

    let position: Position = (name, items.next().map(|it| (it.time, it.id)));
    let records = records.into_iter().map(|data| Record {
        owner: service.to_owned(),
        data,
    });
    Ok(Some(Exported {
        records: records.collect(),
        next: Some(serde_json::json!(position).to_string()),
    }))
}

fn starting_at(
    mut all: Vec<ServiceItem<Text>>,
    (time, id): &(u64, String),
) -> Vec<ServiceItem<Text>> {
    let same = all.iter().position(|it| it.time == *time && it.id == *id);
    let start = same.or_else(|| all.iter().position(|it| it.time >= *time));
    all.split_off(start.unwrap_or(all.len()))
}
