//! Keeps read markers (XEP-0490) in the store. They have one item for each conversation, and never
//! expire.
//!
//! A published marker is an ordinary item at first. Later, all such items move to one row, a
//! *chunk*, and one item without an id stands for it. Of two items with one id, the later one
//! counts. So publishing reads and erases nothing.
//!
//! A plain read of a few chunks is answered like that of any stored item, so its rows stay out of
//! the log. Any other request that needs the items waits for a load of all chunks, and is then
//! served as if the items were in memory. If it has changed them, or if there are many chunks, one
//! chunk replaces all. That takes one erasure, however many markers were replaced.
//!
//! A node stays in memory if it has a large item, or other settings than XEP-0490 prescribes.

mod load;
pub(in crate::modules) mod sessionless;
mod single_rows;

use std::collections::BTreeSet;

pub(super) use self::load::Load;
use super::access::readable;
use super::config::{Config, SendLast};
use super::directory::{Directory, Item, MAX_ITEMS, Node, Payload};
use super::items::Sum;
use super::{OWNER, PUBSUB, PepError, Request, THIS, change_node, directory, publishing, reading};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Iq, Outcome, Target};
use crate::modules::offload::{self, RETRY_DELAY};
use crate::modules::store::{
    self, Answer, Change, Collection, Data, Lookup, PAGE_BYTES, Page, Query, Row, RowId,
};
use crate::ns;
use crate::router::{Effects, Priority, Router, SessionId, checksum_numbers};
use crate::stanza::RoutedStanza;

pub(super) const NODE: &str = "urn:xmpp:mds:displayed:0";
/// Milliseconds for which a marker stays in memory. Most are replaced within this time.
const STORAGE_DELAY: u64 = 3_600_000;
/// This many markers move at once.
const MEMORY_ITEMS: usize = 16;
/// This many chunks are merged when they are read. With twice as many, publishing causes that.
const MERGED_CHUNKS: usize = 8;
/// The oldest markers beyond so many bytes are dropped, like those beyond [`MAX_ITEMS`].
const MAX_BYTES: u64 = 640 << 10;

impl Item {
    /// The row, if this item stands for a chunk. All chunks have the time 0.
    pub(super) fn chunk(&self) -> Option<RowId> {
        match self.payload {
            Payload::Stored(row, _) if row.time == 0 && self.id.is_empty() => Some(row),
            Payload::Stored(..) | Payload::Inline(_) => None,
        }
    }
}

impl Node {
    pub(super) fn has_chunks(&self) -> bool {
        self.items.sum(Sum::Chunks) > 0
    }

    /// Whether the node's only rows are chunks that fit into one page.
    pub(super) fn has_one_page_of_chunks(&self) -> bool {
        may_move(self) && self.items.sum(Sum::StoredBytes) <= PAGE_BYTES as u64
    }
}

/// Whether a small marker that is published with these settings will move to a chunk.
pub(super) fn will_move(router: &Router, all: &Directory, config: &Config) -> bool {
    offload::is_on(router) && is_standard(config) && all.node(NODE).is_none_or(has_no_single_rows)
}

/// Schedules the move of markers after one was published.
pub(super) fn schedule(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    let Some(node) = directory(cx, owner).node(NODE).filter(|it| may_move(it)) else {
        return;
    };
    let budget = cx.budget(THIS);
    let is_urgent = node.items.len() - chunks(node).count() >= MEMORY_ITEMS
        || budget.used > budget.limit / 4 * 3;
    offload::schedule(cx, owner, if is_urgent { 0 } else { STORAGE_DELAY });
}

/// Moves the markers of a user from memory to the store.
pub(super) fn move_out(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    let Some(node) = directory(cx, owner).node(NODE).filter(|it| may_move(it)) else {
        return;
    };
    // Merging counts towards the daily quota. Without this bound, publishing alone could fill the
    // store.
    if chunks(node).count() >= 4 * MERGED_CHUNKS {
        return;
    }
    let inline = node.items.iter().filter(|it| it.chunk().is_none());
    let bytes: u64 = inline.map(Item::size).sum();
    if bytes > 0 && offload::postpone(cx, owner) {
        return;
    }
    // A new chunk would make a running lookup incomplete.
    let is_loading = |id: &SessionId| {
        cx.session(*id).is_some_and(|it| it.attached.is_some()) && loads(cx, *id).next().is_some()
    };
    if bytes > offload::space(cx) || bytes > 0 && cx.sessions_of(owner).iter().any(is_loading) {
        offload::schedule(cx, owner, RETRY_DELAY);
    } else if bytes > 0 {
        write_chunks(cx, owner);
    }
}

/// Adds an imported marker as older than those in the store, which may have its id.
pub(super) fn put_before_chunks(cx: &mut Effects<'_>, owner: BareJid<'_>, id: &str, text: &str) {
    let item = Item::new(id.to_owned(), cx.now(), Payload::Inline(text.to_owned()));
    change_node(cx, owner, NODE, |node| {
        let first = node.items.iter().position(|it| it.chunk().is_some());
        node.items.edit(|it| it.insert(first.unwrap_or(0), item));
    });
    schedule(cx, owner);
}

/// Begins a lookup for a request that must wait for the chunks.
pub(super) fn intercept(cx: &mut Effects<'_>, request: &Request<'_>) -> Option<Outcome> {
    let owner = request.owner;
    let iq = request.iq;
    if !offload::is_on(cx) {
        return None;
    }
    directory(cx, owner).node(NODE)?;
    let (name, action) = match iq.request {
        ("get", "query", ns::DISCO_ITEMS) => (request.payload.value("node")?.into_owned(), "items"),
        (_, "pubsub", PUBSUB | OWNER) => {
            let action = request.action()?;
            (action.value("node")?.into_owned(), action.name)
        }
        _ => return None,
    };
    let node = (name == NODE).then(|| readable(cx, owner, NODE, request.from.as_str()).ok())??;
    let count = chunks(node).count();
    let is_plain = || {
        count < MERGED_CHUNKS
            && node.has_one_page_of_chunks()
            && loads(cx, iq.sender).next().is_none()
    };
    let waits = match (iq.request.0, action) {
        ("get", "items") if iq.request.2 == PUBSUB && is_plain() => false,
        ("get", "items") | ("set", "retract" | "configure") if count > 0 => true,
        // The changes of one client keep their order.
        ("set", _) => loads(cx, iq.sender).any(|it| it.is_change()),
        _ => false,
    };
    if waits {
        return Some(begin(cx, iq.sender, owner, Some(iq.stanza)));
    }
    if request.is_of_owner() && loads(cx, iq.sender).next().is_none() {
        // If the lookup is refused, the next request tries again.
        if count >= 2 * MERGED_CHUNKS {
            let _ = begin(cx, iq.sender, owner, None);
        } else {
            single_rows::fetch(cx, iq.sender, owner);
        }
    }
    None
}

/// Serves a plain read with a load instead, which goes on without the chunks that the store has
/// lost.
pub(super) fn salvage(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: &RoutedStanza,
) -> Option<Outcome> {
    let items = request.children().next()?.child("items")?;
    if items.value("node").as_deref() != Some(NODE) {
        return None;
    }
    let to = request.to()?;
    let owner = BareJid::of(&to)?;
    let has_chunks = directory(cx, owner).node(NODE)?.has_chunks();
    has_chunks.then(|| begin(cx, session, owner, Some(request)))
}

/// Serves a request whose lookup has ended.
pub(super) fn resume(cx: &mut Effects<'_>, lookup: &Lookup, load: &Load, answer: &Answer) {
    let outcome = match (answer, load.owner.entity()) {
        (Ok(page), Some(owner)) if !lookup.query.ids.is_empty() => {
            return single_rows::absorb(cx, lookup, owner, page);
        }
        (Ok(page), Some(owner)) => serve(cx, lookup, (owner, load), page),
        (Err(failure), _) => Outcome::Error((*failure).into()),
        (Ok(_), None) => return,
    };
    if let Some(request) = load.request() {
        reading::send(cx, lookup.session, &request, outcome);
    }
}

/// The query for the chunks of a user in order, and a number that changes with them, if there are
/// any.
pub(in crate::modules) fn stored(router: &Router, user: BareJid<'_>) -> Option<(Query, u64)> {
    let all = directory(router, user);
    let tags = chunks(all.node(NODE)?).map(|it| it.tag);
    let version = tags.reduce(|sum, tag| checksum_numbers([sum, tag]))?;
    let query = Query {
        backwards: false,
        ..query(all.collection()?)
    };
    Some((query, version))
}

/// The items of a node, with the chunks replaced by the markers in these rows.
pub(super) fn items_of(node: &Node, rows: &[Row]) -> Vec<Item> {
    match node.has_chunks() {
        true => expand(&node.items, rows, |_| false).0,
        false => node.items.to_vec(),
    }
}

/// The id, time and payload of each item in a chunk.
fn decode(row: &Row) -> Vec<(String, u64, String)> {
    postcard::from_bytes(&row.data.0).unwrap_or_default()
}

fn serve(
    cx: &mut Effects<'_>,
    lookup: &Lookup,
    (owner, load): (BareJid<'_>, &Load),
    page: &Page,
) -> Outcome {
    let request = load.request();
    let collection = lookup.query.collection;
    let execute = |cx: &mut Effects<'_>| {
        let outcome = request
            .as_ref()
            .and_then(|it| execute(cx, lookup.session, owner, it));
        outcome.unwrap_or(Outcome::Error(StanzaCondition::ServiceUnavailable))
    };
    let node = directory(cx, owner).node(NODE);
    let Some(node) = node.filter(|it| it.has_chunks()) else {
        return execute(cx);
    };
    // Any other chunk that the page lacks was in a gap of the store.
    let is_pending = |id: RowId| {
        (!page.is_complete || id.tag > lookup.cursor) && page.rows.iter().all(|it| it.id != id)
    };
    let before = node.items.clone();
    let is_partial = chunks(node).any(is_pending);
    let (items, dropped) = expand(&before, &page.rows, is_pending);
    let bytes: u64 = items.iter().map(Item::size).sum();
    let may_write = store::claim(cx, bytes as usize, Priority::Normal).is_ok();
    if let Some(request) = request.as_ref().filter(|_| load.is_change() && !may_write) {
        return PepError::no_space(cx).answer(cx.level(), request);
    }
    // Markers that cannot move back to the store stay in memory, so they count against the budget.
    let growth = bytes.saturating_sub(before.iter().map(Item::size).sum());
    let stays = !may_move(node) || load.may_prevent_move();
    if stays && growth > 0 && cx.claim_for(THIS, owner, growth).is_err() {
        let refusal = request.map(|it| PepError::no_space(cx).answer(cx.level(), &it));
        return refusal.unwrap_or(Outcome::Handled);
    }
    let is_read_only = !is_partial && !load.is_change() && may_move(node);
    if is_read_only && (chunks(node).count() < MERGED_CHUNKS || !may_write) {
        change_node(cx, owner, NODE, |it| it.items = items.into());
        let outcome = execute(cx);
        change_node(cx, owner, NODE, |it| it.items = before);
        return outcome;
    }
    publishing::remove_items(cx, owner, NODE, |it| {
        it.items = items.into();
        dropped
    });
    if is_partial {
        for row in &page.rows {
            store::append(cx, Change::erase(collection, row.id));
        }
        offload::schedule(cx, owner, RETRY_DELAY);
        return begin(cx, lookup.session, owner, request.as_ref());
    }
    store::append(cx, Change::Erase(collection, RowId::default(), u64::MAX));
    let outcome = execute(cx);
    write_chunks(cx, owner);
    outcome
}

fn execute(
    cx: &mut Effects<'_>,
    sender: SessionId,
    owner: BareJid<'_>,
    stanza: &RoutedStanza,
) -> Option<Outcome> {
    let (kind, (name, namespace)) = (stanza.stanza_type()?, stanza.payload()?);
    let iq = Iq {
        sender,
        domain: owner.domain(),
        target: match cx.session(sender)?.name.entity() == Some(owner) {
            true => Target::Own(owner),
            false => Target::Other(owner),
        },
        request: (&kind, name, namespace.as_deref()?),
        stanza,
    };
    super::with_request(cx, &iq, super::dispatch)
}

/// Replaces chunks by their items, unless they are pending. Returns the remaining items, and the
/// superseded or displaced ones.
fn expand(
    items: &[Item],
    rows: &[Row],
    is_pending: impl Fn(RowId) -> bool,
) -> (Vec<Item>, Vec<Item>) {
    let all = items.iter().flat_map(|item| match item.chunk() {
        Some(id) if !is_pending(id) => {
            let stored = rows.iter().filter(|it| it.id == id).flat_map(decode);
            let item = |(id, time, text)| Item::new(id, time, Payload::Inline(text));
            stored.map(item).collect()
        }
        Some(_) | None => vec![item.clone()],
    });
    let mut ids = BTreeSet::new();
    let mut bytes = 0;
    let (mut kept, dropped): (Vec<Item>, Vec<Item>) = all.rev().partition(|item| {
        if item.chunk().is_some() {
            return true;
        }
        let is_latest = ids.insert(item.id.clone());
        bytes += if is_latest { item.size() } else { 0 };
        is_latest && ids.len() <= MAX_ITEMS.into() && bytes <= MAX_BYTES
    });
    kept.reverse();
    (kept, dropped)
}

/// Replaces each run of items in memory by a chunk.
fn write_chunks(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    let node = directory(cx, owner).node(NODE).filter(|it| may_move(it));
    let Some(old) = node.map(|it| it.items.clone()) else {
        return;
    };
    let collection = publishing::open_collection(cx, owner);
    let mut items = Vec::new();
    for run in old.chunk_by(|a, b| a.chunk().is_none() && b.chunk().is_none()) {
        let content = run
            .iter()
            .filter_map(|it| Some((&it.id, it.time, it.inline()?)));
        let content: Vec<_> = content.collect();
        let Some(&(_, time, _)) = content.last() else {
            items.extend_from_slice(run);
            continue;
        };
        let data = Data(postcard::to_stdvec(&content).unwrap_or_default().into());
        let tag = store::journal(cx).last() + 1;
        let id = RowId { time: 0, tag };
        let peer = String::new();
        items.push(Item::new(
            String::new(),
            time,
            Payload::Stored(id, data.0.len()),
        ));
        store::append(cx, Change::Put(collection, Row { id, peer, data }));
    }
    change_node(cx, owner, NODE, |it| it.items = items.into());
}

fn begin(
    cx: &mut Effects<'_>,
    session: SessionId,
    owner: BareJid<'_>,
    request: Option<&RoutedStanza>,
) -> Outcome {
    let load = Load {
        owner: owner.to_jid(),
        request: request.map(|it| (it.tag_len, Data::copied(&it.bytes))),
    };
    let query = query(directory(cx, owner).collection().unwrap_or_default());
    store::load(cx, THIS, session, &load, query).map_or_else(Outcome::Error, |()| Outcome::Handled)
}

/// The query for the chunks. It reads backwards, because a page ends after a large row, and the
/// oldest chunk is usually the largest.
fn query(collection: Collection) -> Query {
    Query {
        times: 0..=0,
        backwards: true,
        ..Query::of(collection)
    }
}

fn loads(router: &Router, session: SessionId) -> impl Iterator<Item = Load> {
    store::loads(router, THIS, session)
}

fn chunks(node: &Node) -> impl Iterator<Item = RowId> {
    let count = node.items.sum(Sum::Chunks) as usize;
    node.items.iter().filter_map(Item::chunk).take(count)
}

fn may_move(node: &Node) -> bool {
    is_standard(&node.config) && has_no_single_rows(node)
}

fn is_standard(config: &Config) -> bool {
    config.kept() == usize::from(MAX_ITEMS)
        && config.send_last == SendLast::Never
        && config.lifetime().is_none()
}

fn has_no_single_rows(node: &Node) -> bool {
    node.items.sum(Sum::Rows) == node.items.sum(Sum::Chunks)
}
