//! Reads and publishes read markers for a user who may have no session, and so no lookups. The node
//! reads the chunks itself, and proposes them only when they are due to be merged.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::super::directory::{Item, MAX_ITEMS};
use super::super::publishing::MAX_INLINE_BYTES;
use super::super::{change_node, directory, provisioning};
use super::{MAX_BYTES, MERGED_CHUNKS, NODE, items_of, may_move, stored, write_chunks};
use crate::jid::BareJid;
use crate::modules::store::{self, Change, Query, Row, RowId};
use crate::router::{Effects, Priority, Router};
use crate::stanza::stanza_id;
use crate::tag::parsed;
use crate::xml::element;

/// All read markers of a user.
#[derive(Debug, Clone)]
pub struct Markers {
    items: BTreeMap<String, Item>,
    /// If the node is full, the time up to which markers may have been displaced.
    displaced: Option<u64>,
    chunks: Vec<Row>,
}

/// Changes whenever the marker of one conversation may have changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    chunks: Option<u64>,
    in_memory: Option<String>,
}

impl Markers {
    /// The query for those in the store, if there are any, and a number that changes with them.
    pub fn stored(router: &Router, user: BareJid<'_>) -> Option<(Query, u64)> {
        stored(router, user)
    }

    /// `chunks` are all rows of the present [`Self::stored`].
    pub fn new(router: &Router, user: BareJid<'_>, chunks: Vec<Row>) -> Self {
        let node = directory(router, user).node(NODE);
        let items = node.map(|it| items_of(it, &chunks)).unwrap_or_default();

        let bytes: u64 = items.iter().map(Item::size).sum();
        let is_full =
            items.len() >= usize::from(MAX_ITEMS) || bytes + MAX_INLINE_BYTES as u64 > MAX_BYTES;
        Self {
            displaced: items.first().filter(|_| is_full).map(|it| it.time),
            items: items.into_iter().map(|it| (it.id.clone(), it)).collect(),
            chunks,
        }
    }

    /// What stands in a query for the marked message under this address, and when it was marked.
    pub(in crate::modules) fn get(&self, with: &str) -> Option<(RowId, u64)> {
        let item = self.items.get(with)?;
        let id = parsed(item.inline()?)?.child("stanza-id")?.value("id")?;
        Some((
            id.parse().unwrap_or_else(|()| RowId::foreign(&id)),
            item.time,
        ))
    }

    /// The chunks, if they should be merged and fit into a command. Otherwise none.
    pub fn into_mergeable(self) -> Vec<Row> {
        let bytes: usize = self.chunks.iter().map(|it| it.data.0.len()).sum();
        match self.chunks.len() >= 2 * MERGED_CHUNKS && bytes <= MAX_COMMAND_BYTES {
            true => self.chunks,
            false => Vec::new(),
        }
    }

    /// The time up to which a marker that is displaced or too large to read may cover messages.
    pub(in crate::modules) fn unknown_until(&self, with: &str) -> Option<u64> {
        match self.items.get(with) {
            Some(item) => item.inline().is_none().then_some(item.time),
            None => self.displaced,
        }
    }
}

impl Version {
    /// The present version.
    pub fn of(router: &Router, user: BareJid<'_>, with: &str) -> Self {
        let node = directory(router, user).node(NODE);
        Self {
            chunks: stored(router, user).map(|(_, version)| version),
            in_memory: node
                .and_then(|it| it.item(with)?.inline())
                .map(str::to_owned),
        }
    }
}

/// Marks the message with this id in the archive of `by`. Returns `None` if there is no space.
pub(in crate::modules) fn publish(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    with: &str,
    (id, by): (&str, BareJid<'_>),
) -> Option<()> {
    let marker = element("displayed").ns(NODE).child(stanza_id(id, by));
    provisioning::publish(cx, user, NODE, with, &marker)
}

/// Replaces all chunks by one, given their present rows. Without this, the markers of a user who
/// never logs in would stop leaving memory.
pub(in crate::modules) fn merge(cx: &mut Effects<'_>, user: BareJid<'_>, rows: &[Row]) {
    let all = directory(cx, user);
    let node = all.node(NODE).filter(|it| !rows.is_empty() && may_move(it));
    let Some((node, collection)) = node.zip(all.collection()) else {
        return;
    };

    let items = items_of(node, rows);
    let bytes: u64 = items.iter().map(Item::size).sum();
    if store::claim(cx, bytes as usize, Priority::Normal).is_ok() {
        change_node(cx, user, NODE, |it| it.items = items.into());
        store::append(cx, Change::Erase(collection, RowId::default(), u64::MAX));
        write_chunks(cx, user);
    }
}

/// The most bytes of one command, which is less than the largest stanza.
const MAX_COMMAND_BYTES: usize = 960 << 10;
