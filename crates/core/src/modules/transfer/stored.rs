//! What an export or an import must read from the store first, because the state has only a summary
//! of it.

use std::collections::{BTreeMap, BTreeSet};

use super::Message;
use crate::jid::BareJid;
use crate::modules::offline::Backlog;
use crate::modules::pep::markers;
use crate::modules::store::{Collection, Query, Row};
use crate::router::Router;
use crate::stanza::RoutedStanza;

/// All rows that the queries of [`stored`] select, by their collections.
#[derive(Debug, Clone, Default)]
pub struct StoredRows(pub BTreeMap<Collection, Vec<Row>>);

impl StoredRows {
    pub(super) fn of(&self, query: Option<Query>) -> &[Row] {
        let rows = query.and_then(|it| self.0.get(&it.collection));
        rows.map_or(&[], Vec::as_slice)
    }
}

/// The queries for the rows that an export needs, each with a number that changes with those rows.
pub fn stored(router: &Router, owner: BareJid<'_>) -> Vec<(Query, u64)> {
    let backlog = router.account(owner).map(|it| it.offline_backlog());
    let messages = backlog.and_then(|it| Some((it.query()?, it.version())));
    messages
        .into_iter()
        .chain(markers::stored(router, owner))
        .collect()
}

/// Leaves out the imported messages that already wait in these rows of a [`Backlog`].
pub fn drop_waiting(messages: &mut Vec<Message>, rows: &[Row]) {
    let items = rows.iter().filter_map(Backlog::item);
    let waiting: BTreeSet<_> = items.map(|it| waiting_key(it.stamp, &it.stanza)).collect();
    messages.retain(|it| !waiting.contains(&waiting_key(it.time, &it.stanza())));
}

/// What identifies an offline message, also after an export has reworded it.
pub(super) fn waiting_key(time: u64, stanza: &RoutedStanza) -> (u64, [Option<String>; 2]) {
    (
        time,
        [stanza.id(), stanza.from()].map(|it| it.map(String::from)),
    )
}
