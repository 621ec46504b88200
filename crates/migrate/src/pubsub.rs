//! The nodes of publish-subscribe services. Their pieces are those of PEP, with a domain as the
//! owner.

use std::mem::take;

use xmpp_node_api::admin::transfer::{PepItem, PepNode};
use xmpp_node_api::time::Timestamp;

use crate::Notes;
use crate::assemble::RECORD_BYTES;
use crate::piece::{Collector, Piece};

pub(crate) fn is_service(owner: &str) -> bool {
    !owner.contains('@')
}

/// Each node is sorted by itself, so that only one is in memory, and after the users that it names.
pub(crate) fn sort_key(service: &str, node: &str) -> String {
    format!("{}{service}/{node}", char::MAX)
}

/// The service in a [`sort_key`].
pub(crate) fn service_of(key: &str) -> Option<&str> {
    Some(key.strip_prefix(char::MAX)?.split_once('/')?.0)
}

/// An item with its publisher, and its time in microseconds.
pub(crate) fn item(node: &str, mut item: PepItem, publisher: &str, time: Option<u64>) -> Piece {
    item.publisher = publisher.split('/').next().map(str::to_owned);
    item.time = time.map(|it| Timestamp::from_unix_ms(it / 1000));

    Piece::node(PepNode {
        name: node.to_owned(),
        items: vec![item],
        ..PepNode::default()
    })
}

pub(crate) fn affiliate(
    out: &mut Collector,
    service: &str,
    node: &mut PepNode,
    jid: &str,
    affiliation: &str,
) {
    let roles = node.roles.get_or_insert_default();
    match affiliation {
        "none" => {}
        "owner" => roles.owners.push(jid.to_owned()),
        "publisher" => roles.publishers.push(jid.to_owned()),
        "member" => node.members.push(jid.to_owned()),
        "outcast" => node.outcasts.push(jid.to_owned()),
        _ => out.differ(
            PUBLISH_ONLY,
            service,
            &format!("{service}: {}: {jid}", node.name),
        ),
    }
}

/// The records of a node: one with its settings and lists, and then those with its newest items.
pub(crate) fn records(service: &str, mut node: PepNode, left_out: &mut Notes) -> Vec<PepNode> {
    let place = format!("{service}: {}", node.name);
    let items = take(&mut node.items);
    if node.roles.is_none() {
        items.iter().for_each(|_| left_out.add(NO_NODE, &place));
        return Vec::new();
    }

    let excess = items.len().saturating_sub(MAX_ITEMS);
    (0..excess).for_each(|_| left_out.add(TOO_MANY, &place));

    let name = node.name.clone();
    let mut records = vec![node];
    let mut bytes = RECORD_BYTES;
    for item in items.into_iter().skip(excess) {
        let size = item.id.len() + item.payload.len();
        bytes += size;
        match records.last_mut() {
            Some(last) if bytes < RECORD_BYTES => last.items.push(item),
            _ => {
                bytes = size;
                records.push(PepNode {
                    name: name.clone(),
                    items: vec![item],
                    ..PepNode::default()
                });
            }
        }
    }
    records
}

const MAX_ITEMS: usize = 2000;
const TOO_MANY: &str = "pubsub items: a node keeps only its newest 2000";
pub(crate) const PENDING: &str = "pubsub subscriptions that were not approved";
const NO_NODE: &str = "pubsub items: their node is deleted or damaged";
const PUBLISH_ONLY: &str = "publish-only affiliations with pubsub nodes, which are skipped \
     because a publisher can also read and retract items: grant that with `xmpp pubsub set`";
