//! Answers queries, without the rows that pending erasures hide.

use std::time::{Duration, Instant};

use rusqlite::{Connection, ErrorCode, OptionalExtension as _, params};
use xmpp_rules::rows::{Answer, Collection, Data, Failure, Query, Row, RowId};

use super::checking::missing_row;
use super::indexing::walk;
use super::{NUMBER_BITS, checksum, collection_of, key, places, signed, tag_key, tag_of};
use crate::index::{Range, RowPosition, Term};
use crate::{Error, Selection};

/// The steps of SQLite's virtual machine between two checks of the clock: about 100 rows.
const STEPS_PER_CLOCK_CHECK: i32 = 2000;

/// The pending erasures of one collection. Each hides the rows whose time and number are both
/// lower.
#[derive(Default)]
pub(super) struct Hidden(Vec<RowPosition>);

impl Hidden {
    pub(super) fn of(connection: &Connection, key: i64) -> rusqlite::Result<Self> {
        let mut statement = connection.prepare_cached(
            "SELECT ?3, number FROM pending_collections WHERE collection = ?1
             UNION ALL SELECT time, number FROM pending_times WHERE content = ?2",
        )?;
        let content = key >> NUMBER_BITS << NUMBER_BITS;
        let found = statement.query_map([key, content, i64::MAX], |it| it.try_into())?;
        found.collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn hides(&self, (time, number): RowPosition) -> bool {
        self.0
            .iter()
            .any(|below| time < below.0 && number < below.1)
    }
}

pub(super) fn query(
    connection: &mut Connection,
    query: &Query,
    time: Duration,
) -> Result<Answer, Error> {
    let end = Instant::now() + time;
    connection.progress_handler(STEPS_PER_CLOCK_CHECK, Some(move || Instant::now() >= end))?;
    let mut selection = Selection::new(query);
    let result = select(connection, &mut selection);
    connection.progress_handler(0, None::<fn() -> bool>)?;
    match result {
        Ok(()) => Ok(Ok(selection.page())),
        Err(Stop::NotFound) => Ok(Err(Failure::NotFound)),
        Err(Stop::Late) => Ok(selection.cut_short()),
        Err(Stop::Failed(error)) => Err(error),
    }
}

/// Skips through the index from one collection to the next.
pub(super) fn collections(connection: &Connection) -> Result<Vec<Collection>, Error> {
    let mut erased =
        connection.prepare("SELECT 1 FROM pending_collections WHERE collection = ?")?;
    let mut found = Vec::new();
    let mut from = 0;
    while let Some(place) = places::first(connection, from)? {
        let collection = collection_of(place.key)?;
        if !erased.exists([place.key])? {
            found.push(collection);
        }
        from = place.key + 1;
    }
    Ok(found)
}

/// Why a query has no whole page.
pub(super) enum Stop {
    NotFound,
    Late,
    Failed(Error),
}

impl From<rusqlite::Error> for Stop {
    fn from(error: rusqlite::Error) -> Self {
        match error.sqlite_error_code() {
            Some(ErrorCode::OperationInterrupted) => Self::Late,
            _ => Self::Failed(error.into()),
        }
    }
}

pub(super) fn select(connection: &Connection, selection: &mut Selection<'_>) -> Result<(), Stop> {
    for times in selection.query.spans() {
        if !selection.is_full {
            select_span(connection, selection, times.into_inner())?;
        }
    }
    Ok(())
}

fn select_span(
    connection: &Connection,
    selection: &mut Selection<'_>,
    (start, end): (u64, u64),
) -> Result<(), Stop> {
    let query = selection.query;
    let key = key(query.collection);
    let hidden = Hidden::of(connection, key)?;
    let positions = |ids: &[RowId]| -> Result<Vec<RowPosition>, Stop> {
        ids.iter()
            .map(|id| position(connection, key, *id, &hidden)?.ok_or(Stop::NotFound))
            .collect()
    };
    let range = Range::of_times(signed(start), signed(end))
        .between(&positions(&query.after)?, &positions(&query.before)?);
    // A count without further conditions reads only the index.
    let is_counted = query.limit == 0 && query.words.is_empty() && query.peer.is_none();
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {COLUMNS}, ?2 IS NULL OR peer = ?2 OR (instr(?2, '/') = 0 AND peer >= ?2 || '/' AND peer < ?2 || '0')
         FROM rows WHERE number = ?1 AND +collection = ?3 AND +time = ?4"
    ))?;
    let mut visit = |position: RowPosition| -> Result<bool, Stop> {
        if hidden.hides(position) {
            return Ok(true);
        }
        if is_counted {
            selection.count += 1;
            return Ok(true);
        }
        let (time, number) = position;
        let found = statement.query_row(params![number, query.peer, key, time], |it| {
            let has_peer: bool = it.get(7)?;
            Ok(has_peer.then(|| row(it)).transpose())
        });
        let found = found
            .optional()?
            .unwrap_or_else(|| Err(missing_row(number)));
        let found = found.map_err(Stop::Failed)?;
        Ok(found.is_none_or(|it| selection.offer(it)))
    };
    if query.ids.is_empty() {
        let terms = Term::of_query(query);
        return walk(connection, (key, range, query.backwards), &terms, |it| {
            visit(it.position())
        })
        .map(drop);
    }
    let mut named = positions(&query.ids)?;
    named.sort_unstable();
    named.dedup();
    if query.backwards {
        named.reverse();
    }
    for position in named {
        if range.contains(position) && !visit(position)? {
            break;
        }
    }
    Ok(())
}

/// The last visible row that an id names.
pub(super) fn position(
    connection: &Connection,
    key: i64,
    id: RowId,
    hidden: &Hidden,
) -> rusqlite::Result<Option<RowPosition>> {
    if id.time != RowId::ANY_TIME {
        let found = places::named(connection, key, id, id.tag)?;
        let last = found.iter().map(|it| it.position()).max();
        return Ok(last.filter(|it| !hidden.hides(*it)));
    }
    let mut found = None;
    walk(
        connection,
        (key, Range::ALL, true),
        &[Term::of_tag(id.tag)],
        |place| {
            let position = place.position();
            found = (place.tag == tag_key(id.tag) && !hidden.hides(position)).then_some(position);
            Ok::<_, rusqlite::Error>(found.is_none())
        },
    )?;
    Ok(found)
}

/// What [`row`] reads.
pub(super) const COLUMNS: &str = "time, number, collection, tag, checksum, peer, data";

pub(super) fn row(columns: &rusqlite::Row<'_>) -> Result<Row, Error> {
    let damaged = Error::Row(columns.get::<_, i64>(1)?.cast_unsigned());
    let Ok((time, _, key, tag, sum, peer, data)) =
        <(i64, i64, i64, i64, u32, String, Vec<u8>)>::try_from(columns)
    else {
        return Err(damaged);
    };
    let id = RowId {
        time: time.cast_unsigned(),
        tag: tag_of(tag),
    };
    if checksum(key, id, &peer, &data) != sum {
        return Err(damaged);
    }
    Ok(Row {
        id,
        peer,
        data: Data(data.into()),
    })
}
