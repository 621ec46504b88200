//! Reads the filters and the page that a client asks for (XEP-0313, 4; XEP-0059; XEP-0431).

use jiff::Timestamp;

use super::{MAM, read_jid};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::modules::store::{Collection, MAX_PAGE_ROWS, Query, RowId};
use crate::ns;
use crate::router::Level;
use crate::tag::Child;

/// The messages of a page, unless the client names a number.
const DEFAULT_PAGE_MESSAGES: u32 = 50;
/// The most words of a search.
const MAX_WORDS: usize = 16;
/// The most ids of imported messages in one query.
const MAX_FOREIGN_IDS: usize = 50;
const FULLTEXT: &str = "{urn:xmpp:fulltext:0}fulltext";

/// The form that lists the filters.
pub(super) fn form() -> DataForm {
    let fields = [
        ("with", "jid-single"),
        ("start", "text-single"),
        ("end", "text-single"),
        ("before-id", "text-single"),
        ("after-id", "text-single"),
        ("ids", "list-multi"),
        (FULLTEXT, "text-single"),
    ];
    DataForm::form(MAM, "Search the archive")
        .with(fields.map(|(var, kind)| Field::new(var, kind, "")))
}

pub(super) fn read(
    request: &Child<'_>,
    collection: Collection,
    level: Level,
) -> Result<Query, StanzaCondition> {
    let mut query = Query {
        limit: DEFAULT_PAGE_MESSAGES,
        ..Query::of(collection)
    };
    let fields = request
        .children()
        .filter(|it| it.is("x", ns::FORM))
        .flat_map(|it| it.children());
    for field in fields.filter(|it| it.name == "field") {
        let var = field.value("var").ok_or(StanzaCondition::BadRequest)?;
        for value in field
            .children()
            .filter(|it| it.name == "value")
            .map(|it| it.text())
            .filter(|it| !it.is_empty())
        {
            filter(&mut query, &var, value.trim_ascii(), level)?;
        }
    }
    for child in request
        .children()
        .filter(|it| it.is("set", ns::RESULT_SET))
        .flat_map(|it| it.children())
    {
        let text = child.text();
        match (child.name, text.trim_ascii()) {
            ("max", max) => {
                query.limit = max
                    .parse::<u64>()
                    .map_err(|_| StanzaCondition::BadRequest)?
                    .min(MAX_PAGE_ROWS.into()) as u32
            }
            ("after", text) => query.after.push(id(text)),
            ("before", text) => {
                query.backwards = true;
                query.before.extend((!text.is_empty()).then(|| id(text)));
            }
            ("index", "0") => {}
            _ => return Err(StanzaCondition::FeatureNotImplemented),
        }
    }
    // Each id of another server costs a store a pass over the collection.
    let ids = query.ids.iter().chain(&query.after).chain(&query.before);
    (query.words.len() <= MAX_WORDS
        && ids.filter(|it| it.time == RowId::ANY_TIME).count() <= MAX_FOREIGN_IDS)
        .then_some(query)
        .ok_or(StanzaCondition::NotAcceptable)
}

fn filter(query: &mut Query, var: &str, value: &str, level: Level) -> Result<(), StanzaCondition> {
    match var {
        "FORM_TYPE" if value != MAM => return Err(StanzaCondition::BadRequest),
        // The archive of a user has no messages of rooms.
        "FORM_TYPE" | "include-groupchat" => {}
        "with" => query.peer = Some(read_jid(value)?.to_string()),
        "start" => query.times = time(value)?..=*query.times.end(),
        "end" => query.times = *query.times.start()..=time(value)?,
        "after-id" => query.after.push(id(value)),
        "before-id" => query.before.push(id(value)),
        "ids" => query.ids.push(id(value)),
        // The second name is ejabberd's, which clients use too.
        FULLTEXT | "withtext" if level >= Level::UNICODE_SEARCH_TERMS => {
            query
                .words
                .extend(value.split_whitespace().map(str::to_owned));
        }
        FULLTEXT | "withtext" => query
            .words
            .extend(value.split_ascii_whitespace().map(str::to_owned)),
        _ => return Err(StanzaCondition::FeatureNotImplemented),
    }
    Ok(())
}

/// A text that is none of our ids may be that of an imported message.
pub(super) fn id(text: &str) -> RowId {
    text.parse().unwrap_or_else(|()| RowId::foreign(text))
}

fn time(text: &str) -> Result<u64, StanzaCondition> {
    let time: Timestamp = text.parse().map_err(|_| StanzaCondition::BadRequest)?;
    Ok(time.as_millisecond().max(0).cast_unsigned())
}
