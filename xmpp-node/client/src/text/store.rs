//! The store of a node in words.

use bytesize::ByteSize;
use xmpp_node_api::status::{LimitUsage, StoreStatus};

/// The store of a node in one line, such as `SQLite, 1.2 MiB, complete`.
#[must_use]
pub fn store_text(store: &StoreStatus) -> String {
    let state = store
        .fault()
        .map_or_else(|| "complete".to_owned(), |fault| format!("it {fault}"));
    let note = store.cause.as_ref().filter(|_| store.fault().is_none());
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

/// A journal that fills, in one line.
#[must_use]
pub fn journal_text(journal: &LimitUsage) -> String {
    let (used, most) = (ByteSize(journal.used), ByteSize(journal.most));
    format!(
        "{used} of {most} wait for the stores; when it is full, what would be stored is refused"
    )
}
