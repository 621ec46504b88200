//! Answers requests for messages and for the metadata of an archive (XEP-0313, 4 and 5).

use std::borrow::Cow;

use jiff::Timestamp;

use super::rename::renamed_author;
use super::{MAM, id_of, message_of, query};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Outcome;
use crate::modules::erasure;
use crate::modules::store::{
    self, Answer, Collection, Completion, Content, Data, Deferred, Failure, Lookup, Page, Query,
    Row, RowId, Rows,
};
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::xml::{Xml, element};

/// The payload of a deferred request for one row.
const ROW: &str = "row";

/// Takes a request to an archive that its sender may read. An archive without a collection is
/// empty.
pub(super) fn begin(
    cx: &mut Effects<'_>,
    sender: SessionId,
    request: &RoutedStanza,
    owner: BareJid<'_>,
) -> Outcome {
    let Some(payload) = request.children().next() else {
        return Outcome::Error(StanzaCondition::BadRequest);
    };
    let collection = super::transfer::collection(cx, owner).unwrap_or_default();
    let query = match (request.stanza_type().as_deref(), payload.name) {
        (Some("get"), "query") => {
            return Outcome::Result(element("query").ns(MAM).child(query::form().xml()));
        }
        (Some("set"), "query") => query::read(&payload, collection, cx.level()),
        (Some("get"), "metadata") => Ok(Query {
            limit: 1,
            ..Query::of(collection)
        }),
        _ => Err(StanzaCondition::FeatureNotImplemented),
    };
    query.map_or_else(Outcome::Error, |mut query| {
        let first = erasure::hidden_before(cx, owner, cx.now()).max(*query.times.start());
        query.times = first..=*query.times.end();
        store::look_up(cx, sender, request, query.in_eras(store::era(cx)))
    })
}

pub(super) fn finish(
    cx: &mut Effects<'_>,
    lookup: &Lookup,
    request: &RoutedStanza,
    answer: &Answer,
) {
    let is_metadata = request
        .payload()
        .is_some_and(|(name, _)| matches!(name, "metadata" | "start"));
    let answer = match answer {
        Err(failure) => Some(Err((*failure).into())),
        Ok(page) if is_metadata => metadata(cx, lookup, request, page),
        Ok(page) => Some(send_page(cx, lookup.session, request, page)),
    };
    if let Some(answer) = answer {
        store::reply(cx, lookup, answer);
    }
}

/// The first and the last message take a lookup each. Returns nothing while the second one waits.
fn metadata(
    cx: &mut Effects<'_>,
    lookup: &Lookup,
    request: &RoutedStanza,
    page: &Page,
) -> Option<Result<Xml, StanzaCondition>> {
    let level = cx.level();
    let end = |name, row: &Row| {
        element(name)
            .attr("id", id_of(row))
            .attr("timestamp", stamp(level, row.id))
            .empty()
    };
    let start = request.children().next().filter(|it| it.name == "start");
    let ends = match (page.rows.first(), start) {
        (None, _) => Xml::default(),
        (Some(last), Some(start)) => Xml::checked(start.whole) + end("end", last),
        (Some(only), None) if page.is_complete => end("start", only) + end("end", only),
        (Some(first), None) => {
            // The request keeps the first answer until the second one comes.
            let request = request.with(None, &end("start", first));
            let query = Query {
                backwards: true,
                ..lookup.query.clone()
            };
            return match store::look_up(cx, lookup.session, &request, query) {
                Outcome::Error(condition) => Some(Err(condition)),
                _ => None,
            };
        }
    };
    Some(Ok(element("metadata").ns(MAM).child(ends)))
}

/// Whether a lookup is for a page of messages.
pub(super) fn is_for_page(lookup: &Lookup) -> bool {
    let is_query = |(name, namespace): (&str, Option<Cow<'_, str>>)| {
        name == "query" && namespace.as_deref() == Some(MAM)
    };
    lookup.query.collection.content == Content::Messages
        && lookup.request().payload().is_some_and(is_query)
}

/// The page with only the ids of its rows. An imported message keeps the element with its original
/// id.
pub(super) fn outline(lookup: &Lookup, page: &Page) -> Option<Page> {
    let outline = |row: &Row| {
        let foreign = Some(id_of(row)).filter(|id| *id != row.id.to_string());
        let text = foreign.map(|id| element("message").child(stanza_id(id, "")));
        Row {
            id: row.id,
            peer: String::new(),
            data: Data(String::from(text.unwrap_or_default()).into()),
        }
    };
    is_for_page(lookup).then(|| Page {
        rows: page.rows.iter().map(outline).collect(),
        ..*page
    })
}

/// Queues a request for each row of an outline, and then the result.
pub(super) fn defer(cx: &mut Effects<'_>, lookup: &Lookup, number: u64, outline: &Page) {
    let session = lookup.session;
    let request = lookup.request();
    let [from, to, id] =
        [request.from(), request.to(), request.id()].map(Option::unwrap_or_default);
    let attributes = [("from", &*from), ("to", &to), ("id", &id), ("type", "get")];
    let query_id = request.payload_attribute("queryid");
    let requests = in_order(&request, outline).into_iter().map(|row| {
        let payload = element(ROW)
            .ns(MAM)
            .attr_if("queryid", query_id.as_ref())
            .attr("collection", lookup.query.collection.number)
            .attr("id", row.id);
        RoutedStanza::made(Kind::Iq, &attributes, &payload.empty())
    });
    for iq in requests.chain(request.result_reply(&fin(outline))) {
        if !has_space(cx, session, &iq) || !store::defer(cx, session, number, &iq) {
            let condition = cx.reply_exceeds();
            return store::reply(cx, lookup, Err(condition));
        }
    }
}

/// Answers a request of [`defer`]. A message that was erased meanwhile is left out.
pub(super) fn complete(router: &Router, item: &Deferred, rows: Rows<'_>) -> Option<Completion> {
    let request = &item.iq;
    let payload = request.children().next().filter(|it| it.is(ROW, MAM))?;
    let id: RowId = payload.value("id")?.parse().ok()?;
    let query = Query {
        ids: vec![id],
        limit: 1,
        ..Query::of(Collection {
            content: Content::Messages,
            number: payload.value("collection")?.parse().ok()?,
        })
    };
    if super::is_detached(router, query.collection) {
        return Some(Completion::Ready(item.placeholder()));
    }

    let page = rows.and_then(|(_, answer)| answer.as_ref().ok());
    let row = page.and_then(|it| it.rows.iter().find(|row| row.id == id));
    let message = match (row, rows) {
        (Some(row), _) => message(router, request, row),
        (None, Some((asked, answer))) if *asked == query => match answer {
            Ok(_) | Err(Failure::NotFound) => Ok(item.placeholder()),
            Err(failure) => Err((*failure).into()),
        },
        (None, _) => return Some(Completion::Needs(query)),
    };
    match message {
        Ok(message) => Some(Completion::Ready(message)),
        Err(condition) => request.error_reply(condition, None).map(Completion::Failed),
    }
}

/// Sends the messages, and returns the element that ends them.
fn send_page(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: &RoutedStanza,
    page: &Page,
) -> Result<Xml, StanzaCondition> {
    request
        .from()
        .zip(request.to())
        .ok_or(StanzaCondition::BadRequest)?;
    for row in in_order(request, page) {
        let message = message(cx, request, row)?;
        if !has_space(cx, session, &message) || !cx.send(session, message) {
            return Err(cx.reply_exceeds());
        }
    }
    Ok(fin(page))
}

/// Whether the queue has space for a stanza, and for an error after it.
fn has_space(router: &Router, session: SessionId, stanza: &RoutedStanza) -> bool {
    router.has_space_for_reply(session, 2 * stanza.bytes.len() as u64 + 4096)
}

fn in_order<'a>(request: &RoutedStanza, page: &'a Page) -> Vec<&'a Row> {
    let mut rows: Vec<&Row> = page.rows.iter().collect();
    // Few requests even contain the name, and the others need not be parsed again.
    if memchr::memmem::find(&request.bytes, b"flip-page").is_some()
        && let Some(query) = request.children().next()
        && query.child("flip-page").is_some()
    {
        rows.reverse();
    }
    rows
}

/// The message that brings a row to the sender of a request.
fn message(
    router: &Router,
    request: &RoutedStanza,
    row: &Row,
) -> Result<RoutedStanza, StanzaCondition> {
    let level = router.level();
    let (asker, archive) = request
        .from()
        .zip(request.to())
        .ok_or(StanzaCondition::BadRequest)?;
    let owner = BareJid::of(&archive).filter(|_| level >= Level::ARCHIVE_RENAMED_OWNERS);
    let text = owner.map_or_else(|| row.data.clone(), |it| message_of(it, row));
    let message = str::from_utf8(&text.0).map_err(|_| StanzaCondition::InternalServerError)?;
    let delay = element("delay")
        .ns(ns::DELAY)
        .attr("stamp", stamp(level, row.id))
        .empty();
    let forwarded = element("forwarded")
        .ns(ns::FORWARD)
        .child(delay + Xml::checked(message));
    let result = element("result")
        .ns(MAM)
        .attr_if("queryid", request.payload_attribute("queryid"))
        .attr("id", id_of(row))
        .child(forwarded);
    let payload = result + renamed_author(router, &asker, &archive, row).unwrap_or_default();
    let attributes = [("from", &*archive), ("to", &asker)];
    Ok(RoutedStanza::made(Kind::Message, &attributes, &payload))
}

/// The element that ends a page.
fn fin(page: &Page) -> Xml {
    let ends = page
        .rows
        .first()
        .zip(page.rows.last())
        .map(|(first, last)| {
            element("first").text(id_of(first)) + element("last").text(id_of(last))
        });
    let count = page.count.map(|count| element("count").text(count));
    let set = element("set")
        .ns(ns::RESULT_SET)
        .children(ends.into_iter().chain(count));
    element("fin")
        .ns(MAM)
        .attr_if("complete", page.is_complete.then_some(true))
        .child(set)
}

fn stamp(level: Level, id: RowId) -> String {
    let time = store::time_of_day_at(level, id.time);
    format!(
        "{:.3}",
        Timestamp::from_millisecond(time.cast_signed()).unwrap_or_default()
    )
}
