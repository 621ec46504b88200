//! Converts small markers that have a row each. Below level 6, they were stored like that once
//! their user had much in memory.
//!
//! A request of the owner starts the conversion, since a lookup needs a session. The markers return
//! to memory, and then move to a chunk.

use super::super::directory::{Item, Payload};
use super::super::publishing::{MAX_INLINE_BYTES, check_growth, remove_items};
use super::super::{THIS, directory};
use super::{Load, NODE, is_standard, schedule};
use crate::jid::BareJid;
use crate::modules::store::{self, Lookup, MAX_PAGE_ROWS, Page, Query};
use crate::router::{Effects, SessionId};
use crate::tag::checked;

/// Begins a lookup for some of these rows, if all of them are small and fit in memory.
pub(super) fn fetch(cx: &mut Effects<'_>, session: SessionId, owner: BareJid<'_>) {
    let all = directory(cx, owner);
    let Some(node) = all.node(NODE).filter(|it| is_standard(&it.config)) else {
        return;
    };
    let rows = node.items.iter().filter_map(|it| match it.payload {
        Payload::Stored(id, bytes) if it.chunk().is_none() => Some((id, bytes)),
        Payload::Stored(..) | Payload::Inline(_) => None,
    });
    let (mut ids, sizes): (Vec<_>, Vec<usize>) = rows.unzip();
    if ids.is_empty()
        || sizes.iter().any(|it| *it > MAX_INLINE_BYTES)
        || check_growth(cx, owner, NODE, sizes.iter().sum::<usize>() as u64).is_err()
    {
        return;
    }
    ids.truncate(MAX_PAGE_ROWS as usize);
    let query = Query {
        ids,
        ..Query::of(all.collection().unwrap_or_default())
    };
    let load = Load {
        owner: owner.to_jid(),
        request: None,
    };
    // If the lookup is refused, the next request tries again.
    let _ = store::load(cx, THIS, session, &load, query);
}

/// Replaces the rows of a page by items in memory, and continues with the remaining ones.
pub(super) fn absorb(cx: &mut Effects<'_>, lookup: &Lookup, owner: BareJid<'_>, page: &Page) {
    let all = directory(cx, owner);
    let bytes: usize = page.rows.iter().map(|it| it.data.0.len()).sum();
    if bytes == 0
        || all.node(NODE).is_none()
        || all.collection() != Some(lookup.query.collection)
        || check_growth(cx, owner, NODE, bytes as u64).is_err()
    {
        return;
    }
    let inline = |item: &mut Item| {
        let Payload::Stored(id, _) = item.payload else {
            return None;
        };
        let row = page.rows.iter().find(|it| it.id == id)?;
        let stored = item.clone();
        item.payload = Payload::Inline(checked(&row.data.0).to_owned());
        Some(stored)
    };
    remove_items(cx, owner, NODE, |node| {
        node.items
            .edit(|it| it.iter_mut().filter_map(inline).collect())
    });
    fetch(cx, lookup.session, owner);
    schedule(cx, owner);
}
