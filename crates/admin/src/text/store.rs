//! The store of a node in words.

use bytesize::ByteSize;
use xmpp_node_api::status::{LimitUsage, NodeStatus, StoreStatus};

/// The store of a node in one line, such as `SQLite, 1.2 MiB, complete`.
pub fn store_text(store: &StoreStatus) -> String {
    let state = store
        .problem()
        .map_or_else(|| "complete".to_owned(), |problem| format!("it {problem}"));
    let note = store.cause.as_ref().filter(|_| store.problem().is_none());
    let note = note.map(|it| format!("; {it}")).unwrap_or_default();
    let moving = store
        .moving
        .map(|(to, cursor)| format!("; moving to {to}, at record {cursor} of {}", store.last));
    format!(
        "{}, {}, {state}{}{note}",
        store.backend,
        ByteSize(store.bytes),
        moving.unwrap_or_default()
    )
}

/// The rows of `xmpp status`: the node's own store, and what is wrong with those of other members
/// and with the journal.
pub(super) fn rows(status: &NodeStatus) -> impl Iterator<Item = (&'static str, String)> {
    let stores = status
        .stores()
        .filter_map(|(name, store)| match name == status.name {
            true => Some(("Store", store_text(store))),
            false => Some((
                "Other store",
                format!("the store on {name} {}", store.problem()?),
            )),
        });
    stores.chain(
        status
            .filling_journal()
            .map(|it| ("Journal", journal_text(it))),
    )
}

fn journal_text(journal: &LimitUsage) -> String {
    let used = ByteSize(journal.used);
    let max = ByteSize(journal.most);
    format!(
        "{used} of {max} not yet written to the stores; when the journal is full, new records are rejected"
    )
}
