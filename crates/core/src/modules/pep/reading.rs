//! Answers that may need rows of the store: items (XEP-0060, 6.5), vCards, and a last item.
//!
//! An answer is always made from the present directory. If it lacks rows, they are looked up, and
//! the answer is made anew when they come. If an item was replaced meanwhile, the new row is looked
//! up. So no answer is older than a notification before it, and none goes to somebody who has lost
//! access meanwhile. A [`Deferred`] answer is made in the same way, but when it is delivered.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::access::{STRANGER, readable, shown_publisher};
use super::directory::{Item, Node, Payload};
use super::notifications::{last_item, message, message_with_id};
use super::paging::{Paging, number, page};
use super::{PUBSUB, PepError, bookmarks, directory, markers, rooms, vcard};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Outcome};
use crate::modules::store::{
    self, Answer, Collection, Completion, Deferred, Failure, Lookup, MAX_PAGE_ROWS, PAGE_BYTES,
    Query, Row, RowId,
};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{Child, checked};
use crate::xml::{Xml, element};

/// Without this node, its owner gets an empty list: profanity publishes none after
/// `item-not-found`, and then cannot use OMEMO.
const DEVICE_LIST: &str = "eu.siacs.conversations.axolotl.devicelist";

/// The payload of the request that the server makes for a client that is to get the last item of a
/// node.
pub(in crate::modules) const LAST: &str = "last";

/// Answers a request from the present state of one kind of owner, and notes the rows that it needs.
pub(in crate::modules) type Source =
    fn(&Router, &RoutedStanza, &mut Rows<'_>) -> Result<Xml, PepError>;

/// The rows that an answer has, and those that it needs.
#[derive(Default)]
pub(in crate::modules) struct Rows<'a> {
    found: &'a [Row],
    collection: Collection,
    needed: Vec<(RowId, usize)>,
    is_incomplete: bool,
}

impl<'a> Rows<'a> {
    /// The text of a payload; empty if its row is missing.
    pub(in crate::modules) fn text(
        &mut self,
        collection: Option<Collection>,
        payload: &Payload,
    ) -> Xml {
        match payload {
            Payload::Inline(text) => Xml::checked(text),
            Payload::Stored(id, bytes) => {
                let row = self.need(collection, *id, *bytes);
                Xml::checked(row.map_or("", |row| checked(&row.data.0)))
            }
        }
    }

    /// The items of a node of read markers, with the chunks expanded; `None` if a row is missing.
    fn markers(&mut self, collection: Option<Collection>, node: &Node) -> Option<Vec<Item>> {
        for item in &node.items {
            if let Payload::Stored(id, bytes) = item.payload {
                self.need(collection, id, bytes);
            }
        }
        (!self.is_incomplete).then(|| markers::items_of(node, self.found))
    }

    fn need(&mut self, collection: Option<Collection>, id: RowId, bytes: usize) -> Option<&'a Row> {
        self.collection = collection.unwrap_or_default();
        self.needed.push((id, bytes));
        let row = self.found.iter().find(|row| row.id == id);
        self.is_incomplete |= row.is_none();
        row
    }

    fn query(&self) -> Query {
        // A page ends after a very large row, so that one must come last.
        let largest = self.needed.iter().max_by_key(|(_, bytes)| bytes);
        Query {
            ids: self.needed.iter().map(|(id, _)| *id).collect(),
            backwards: self
                .needed
                .iter()
                .any(|(id, _)| largest.is_some_and(|it| it.0.time < id.time)),
            ..Query::of(self.collection)
        }
    }
}

/// Answers a request, or begins a lookup for it.
pub(in crate::modules) fn begin(
    cx: &mut Effects<'_>,
    source: Source,
    session: SessionId,
    request: &RoutedStanza,
) -> Outcome {
    attempt(cx, source, session, request, &[], None)
}

/// Whether a request is addressed to a domain, as those for the publish-subscribe service are.
pub(in crate::modules) fn is_for_service(request: &RoutedStanza) -> bool {
    request.to().is_some_and(|to| BareJid::of(&to).is_none())
}

/// Goes on with a request whose lookup has ended.
pub(in crate::modules) fn resume(
    cx: &mut Effects<'_>,
    source: Source,
    lookup: &Lookup,
    answer: &Answer,
) {
    let session = lookup.session;
    let request = lookup.request();
    let outcome = match answer {
        Ok(page) => attempt(
            cx,
            source,
            session,
            &request,
            &page.rows,
            Some(&lookup.query),
        ),
        Err(Failure::NotFound) => attempt(cx, source, session, &request, &[], Some(&lookup.query)),
        Err(failure) => Outcome::Error((*failure).into()),
    };
    send(cx, session, &request, outcome);
}

/// Sends the last item of a node to a JID that the session serves.
pub(super) fn send_last(
    cx: &mut Effects<'_>,
    session: SessionId,
    to: &str,
    owner: BareJid<'_>,
    name: &str,
) {
    // A login takes this path for each contact and node, so an item in memory is sent without
    // writing and parsing a request.
    let mut rows = Rows::default();
    if let Ok(content) = last_item(cx, owner, name, to, &mut rows)
        && !rows.is_incomplete
        && !cx.is_service(owner.domain())
        && cx.has_space_for_reply(session, content.len() as u64)
    {
        let event = message(cx, owner.as_str(), Some(to), &content);
        cx.send(session, event);
        return;
    }
    let request = last_item_request(to, owner.as_str(), name, None);
    let outcome = begin(cx, from_user, session, &request);
    send(cx, session, &request, outcome);
}

/// The request that the server makes for `to`. If `newest` identifies an item, no other is wanted.
pub(in crate::modules) fn last_item_request(
    to: &str,
    owner: &str,
    name: &str,
    newest: Option<String>,
) -> RoutedStanza {
    let attributes = [("from", to), ("to", owner), ("type", "get")];
    let payload = element(LAST).attr("node", name).attr_if("item", newest);
    RoutedStanza::made(Kind::Iq, &attributes, &payload.empty())
}

fn is_for_last(request: &RoutedStanza) -> bool {
    request.payload().is_some_and(|(name, _)| name == LAST)
}

pub(in crate::modules) fn send(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: &RoutedStanza,
    outcome: Outcome,
) {
    if matches!(outcome, Outcome::Error(_)) && is_for_last(request) {
        cx.emit(Event::LastItemLost);
    }

    let event = |owner: &str, to: &str, event: &Xml| message(cx, owner, Some(to), event);
    if let Some(stanza) = reply(request, outcome, event) {
        cx.send(session, stanza);
    }
}

/// The stanza that ends a request. `event` makes the message for a last item from its owner,
/// recipient and content.
fn reply(
    request: &RoutedStanza,
    outcome: Outcome,
    event: impl FnOnce(&str, &str, &Xml) -> RoutedStanza,
) -> Option<RoutedStanza> {
    match outcome {
        Outcome::Result(content) if is_for_last(request) => {
            let addresses = request.to().zip(request.from());
            addresses.map(|(owner, to)| event(&owner, &to, &content))
        }
        _ if is_for_last(request) => None,
        Outcome::Result(payload) => request.result_reply(&payload),
        Outcome::Error(condition) => request.error_reply(condition, None),
        Outcome::Explained(condition, text) => request.error_reply(condition, Some(text)),
        Outcome::Reply(stanza) | Outcome::Bounce(stanza) => Some(stanza),
        Outcome::Queued | Outcome::Handled | Outcome::Discarded => None,
    }
}

/// Answers a deferred request at its delivery.
pub(in crate::modules) fn complete(
    router: &Router,
    source: Source,
    item: &Deferred,
    read: store::Rows<'_>,
) -> Option<Completion> {
    let request = &item.iq;
    request
        .payload()
        .filter(|(name, _)| matches!(*name, "pubsub" | "vCard" | LAST))?;
    let page = read.and_then(|(_, answer)| answer.as_ref().ok());
    let mut rows = Rows {
        found: page.map_or(&[], |it| &it.rows),
        ..Rows::default()
    };
    let outcome = match source(router, request, &mut rows) {
        Err(refusal) => refusal.answer(router.level(), request),
        Ok(payload) if !rows.is_incomplete => Outcome::Result(payload),
        Ok(_) => match (rows.query(), read) {
            (query, Some((asked, answer))) if *asked == query => match answer {
                Ok(_) | Err(Failure::NotFound) => lost(router, request),
                Err(failure) => Outcome::Error((*failure).into()),
            },
            (query, _) => return Some(Completion::Needs(query)),
        },
    };
    let id = checksum_numbers([item.lookup]);
    let event = |owner: &str, to: &str, event: &Xml| message_with_id(id, owner, Some(to), event);
    reply(request, outcome, event).map(Completion::Ready)
}

fn lost(router: &Router, request: &RoutedStanza) -> Outcome {
    PepError::new(StanzaCondition::ItemNotFound)
        .with_text("the store has lost this item; its owner must publish it again")
        .answer(router.level(), request)
}

fn attempt(
    cx: &mut Effects<'_>,
    source: Source,
    session: SessionId,
    request: &RoutedStanza,
    found: &[Row],
    asked: Option<&Query>,
) -> Outcome {
    let mut rows = Rows {
        found,
        ..Rows::default()
    };
    let payload = match source(cx, request, &mut rows) {
        Ok(payload) => payload,
        Err(refusal) => return refusal.answer(cx.level(), request),
    };
    let missing = rows
        .needed
        .iter()
        .map(|(_, bytes)| bytes)
        .filter(|_| rows.is_incomplete);
    let bytes = (payload.len() + missing.sum::<usize>()) as u64;
    if !cx.has_space_for_reply(session, bytes) || !cx.has_share_for_reply(session, request, bytes) {
        return Outcome::Error(cx.reply_exceeds());
    }
    if !rows.is_incomplete {
        return Outcome::Result(payload);
    }
    match rows.query() {
        query if asked == Some(&query) => {
            markers::salvage(cx, session, request).unwrap_or_else(|| lost(cx, request))
        }
        query => store::look_up(cx, session, request, query),
    }
}

/// The recipient, the sender and the payload of a request.
pub(in crate::modules) fn parts(
    request: &RoutedStanza,
) -> Result<(Jid, Cow<'_, str>, Child<'_>), PepError> {
    let to = request.to().and_then(|it| Jid::from_normalized(&it).ok());
    let (to, from) = to.zip(request.from()).ok_or(StanzaCondition::BadRequest)?;
    let payload = request
        .children()
        .next()
        .ok_or(StanzaCondition::BadRequest)?;
    Ok((to, from, payload))
}

/// The [`Source`] for users, and for rooms and their occupants.
pub(super) fn from_user(
    router: &Router,
    request: &RoutedStanza,
    rows: &mut Rows<'_>,
) -> Result<Xml, PepError> {
    let (to, from, payload) = parts(request)?;
    let entity = to.entity().ok_or(StanzaCondition::ServiceUnavailable)?;

    let (owner, reader) = match to.resource() {
        _ if !router.is_service(to.domain()) => (entity, &*from),
        None => return Ok(rooms::card(router, entity, rows)),
        Some(nick) => (
            rooms::user_of(router, entity, nick).ok_or(StanzaCondition::ItemNotFound)?,
            STRANGER,
        ),
    };
    match payload.name {
        "vCard" => vcard::get(router, owner, reader, rows),
        LAST => last_item(
            router,
            owner,
            &payload.value("node").unwrap_or_default(),
            reader,
            rows,
        ),
        _ => items(router, owner, reader, &payload, rows),
    }
}

fn items(
    router: &Router,
    owner: BareJid<'_>,
    reader: &str,
    pubsub: &Child<'_>,
    rows: &mut Rows<'_>,
) -> Result<Xml, PepError> {
    let action = pubsub.child("items").ok_or(StanzaCondition::BadRequest)?;
    let name = action.value("node").unwrap_or_default();
    let list = element("items").attr("node", &name);
    let content = if name == bookmarks::LEGACY {
        let storage = bookmarks::legacy_payload(router, owner, reader)?;
        list.child(
            element("item")
                .attr("id", bookmarks::LEGACY_ID)
                .child(storage),
        )
    } else if name == DEVICE_LIST
        && reader.split('/').next() == Some(owner.as_str())
        && directory(router, owner).node(&name).is_none()
    {
        list.empty()
    } else {
        let node = readable(router, owner, &name, reader)?;
        let collection = directory(router, owner).collection();
        let all = if !node.has_chunks() {
            Cow::Borrowed(&node.items[..])
        } else if !node.has_one_page_of_chunks() {
            // The node has changed while this request waited.
            return Err(StanzaCondition::ResourceConstraint.into());
        } else if let Some(markers) = rows.markers(collection, node) {
            Cow::Owned(markers)
        } else {
            return Ok(Xml::default());
        };
        let publisher = shown_publisher(router, owner, node, reader);
        listed(router.level(), all.iter(), pubsub, &action, |it| {
            item(&it.id, publisher, rows.text(collection, &it.payload))
        })?
    };
    Ok(element("pubsub").ns(PUBSUB).child(content))
}

/// The page of items that a request asks for. `shown` makes the element of each.
pub(in crate::modules) fn listed<'a>(
    level: Level,
    all: impl Iterator<Item = &'a Item>,
    pubsub: &Child<'_>,
    action: &Child<'_>,
    shown: impl FnMut(&'a Item) -> Xml,
) -> Result<Xml, PepError> {
    let set = pubsub.children().find(|it| it.is("set", ns::RESULT_SET));
    let ids: BTreeSet<_> = action.children().filter_map(|it| it.value("id")).collect();
    let chosen = all.filter(|it| ids.is_empty() || ids.contains(&*it.id));
    let chosen: Vec<&Item> = chosen.collect();

    // On its own, `max_items` asks for the last page of all. Otherwise it shortens the list.
    let max_items = action.value("max_items");
    let max = number(max_items.as_deref())?;
    let has_page_uids = level >= Level::NEWEST_ITEMS_PAGE;
    let is_last_page = has_page_uids && max_items.is_some() && set.is_none();
    let list = match is_last_page {
        true => &chosen[..],
        false => &chosen[chosen.len().saturating_sub(max)..],
    };

    let paging = Paging {
        prefers_last: true,
        max_items: is_last_page.then_some(max),
        has_page_uids,
    };
    let (page, set) = page(
        list,
        set.as_ref(),
        |it| it.id.as_str(),
        paging,
        |items, from_end| match from_end {
            true => fitting(items.iter().rev().copied()),
            false => fitting(items.iter().copied()),
        },
    )?;

    Ok(element("items")
        .attr("node", action.value("node").unwrap_or_default())
        .children(page.iter().copied().map(shown))
        + set)
}

pub(in crate::modules) fn item(id: &str, publisher: Option<&str>, payload: Xml) -> Xml {
    element("item")
        .attr("id", id)
        .attr_if("publisher", publisher)
        .child(payload)
}

/// How many of these items one page of the store has space for; at least one.
fn fitting<'a>(items: impl Iterator<Item = &'a Item>) -> usize {
    let mut rows = 0;
    let mut bytes = 0;
    let fits = |item: &&Item| {
        rows += u32::from(item.inline().is_none());
        bytes += item.stored_bytes();
        rows <= 1 || rows <= MAX_PAGE_ROWS && bytes <= PAGE_BYTES as u64
    };
    items.take_while(fits).count()
}
