//! Answers requests for messages and for the metadata of an archive (XEP-0313, 4 and 5).

use jiff::Timestamp;

use super::{MAM, id_of, query};
use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::modules::erasure;
use crate::modules::store::{self, Answer, Collection, Lookup, Page, Query, Row, RowId};
use crate::ns;
use crate::router::{Effects, SessionId};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// Takes a request to an archive that its sender may read. An archive without a collection is empty.
pub(super) fn begin(
    cx: &mut Effects<'_>,
    sender: SessionId,
    request: &RoutedStanza,
    collection: Option<Collection>,
) -> Outcome {
    let Some(payload) = request.children().next() else {
        return Outcome::Error(StanzaCondition::BadRequest);
    };
    let collection = collection.unwrap_or_default();
    let query = match (request.stanza_type().as_deref(), payload.name) {
        (Some("get"), "query") => {
            return Outcome::Result(element("query").ns(MAM).child(query::form().xml()));
        }
        (Some("set"), "query") => query::read(&payload, collection),
        (Some("get"), "metadata") => Ok(Query {
            limit: 1,
            ..Query::of(collection)
        }),
        _ => Err(StanzaCondition::FeatureNotImplemented),
    };
    query.map_or_else(Outcome::Error, |mut query| {
        let first = erasure::hidden_before(cx, cx.now()).max(*query.times.start());
        query.times = first..=*query.times.end();
        store::look_up(cx, sender, request, query)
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
    let end = |name, row: &Row| {
        element(name)
            .attr("id", id_of(row))
            .attr("timestamp", stamp(row.id))
            .empty()
    };
    let start = request.children().next().filter(|it| it.name == "start");
    let ends = match (page.rows.first(), start) {
        (None, _) => Xml::default(),
        (Some(last), Some(start)) => Xml::checked(start.whole) + end("end", last),
        (Some(only), None) if page.is_complete => end("start", only) + end("end", only),
        (Some(first), None) => {
            // The request keeps the first answer until the second one comes.
            let (request, query) = (
                request.with(None, &end("start", first)),
                Query {
                    backwards: true,
                    ..lookup.query.clone()
                },
            );
            return match store::look_up(cx, lookup.session, &request, query) {
                Outcome::Error(condition) => Some(Err(condition)),
                _ => None,
            };
        }
    };
    Some(Ok(element("metadata").ns(MAM).child(ends)))
}

/// Sends the messages, and returns the element that ends them.
fn send_page(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: &RoutedStanza,
    page: &Page,
) -> Result<Xml, StanzaCondition> {
    let (asker, archive) = request
        .from()
        .zip(request.to())
        .ok_or(StanzaCondition::BadRequest)?;
    let query_id = request.payload_attribute("queryid");
    let mut rows: Vec<&Row> = page.rows.iter().collect();
    if request
        .children()
        .next()
        .is_some_and(|it| it.child("flip-page").is_some())
    {
        rows.reverse();
    }
    for row in rows {
        let message =
            str::from_utf8(&row.data.0).map_err(|_| StanzaCondition::InternalServerError)?;
        let delay = element("delay")
            .ns(ns::DELAY)
            .attr("stamp", stamp(row.id))
            .empty();
        let forwarded = element("forwarded")
            .ns(ns::FORWARD)
            .child(delay + Xml::checked(message));
        let result = element("result")
            .ns(MAM)
            .attr_if("queryid", query_id.as_ref())
            .attr("id", id_of(row))
            .child(forwarded);
        let result = RoutedStanza::made(
            Kind::Message,
            &[("from", &archive), ("to", &asker)],
            &result,
        );
        // Space remains for the error.
        if !cx.has_space_for_reply(session, 2 * result.bytes.len() as u64 + 4096)
            || !cx.send(session, result)
        {
            return Err(cx.reply_exceeds());
        }
    }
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
    Ok(element("fin")
        .ns(MAM)
        .attr_if("complete", page.is_complete.then_some(true))
        .child(set))
}

fn stamp(id: RowId) -> String {
    format!(
        "{:.3}",
        Timestamp::from_millisecond(id.time.cast_signed()).unwrap_or_default()
    )
}
