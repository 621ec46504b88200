//! Answers queries, and reads ranges of records. Both leave out the rows that pending erasures hide.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use rusqlite::{Connection, ErrorCode, OptionalExtension as _, params};
use xmpp_core::modules::store::{
    Answer, Change, Collection, Data, Failure, Page, Query, Record, Row, RowId,
};

use super::writing::{COLLECTION, ROWS, TIME};
use super::{
    NUMBER_BITS, checksum, collection_of, content_key, cursor, key, signed, tag_key, tag_of,
};
use crate::{BATCH_BYTES, Batch, Error, cut_short};

/// The steps of SQLite's virtual machine between two looks at the clock: about 100 rows.
const STEPS: i32 = 2000;
/// The rows that one batch looks at, hidden ones included.
const BATCH_ROWS: usize = 8192;

/// The time of a row and the number of its record, which order a collection.
type Place = (i64, i64);

/// The pending erasures of one collection. Each hides the rows whose time and number are both lower.
struct Hidden(Vec<Place>);

impl Hidden {
    fn of(connection: &Connection, key: i64) -> rusqlite::Result<Self> {
        let mut statement = connection.prepare_cached(
            "SELECT ?3, number FROM pending_collections WHERE collection = ?1
             UNION ALL SELECT time, number FROM pending_times WHERE content = ?2",
        )?;
        let content = key >> NUMBER_BITS << NUMBER_BITS;
        let found = statement.query_map([key, content, i64::MAX], |it| it.try_into())?;
        found.collect::<Result<_, _>>().map(Self)
    }

    fn hides(&self, (time, number): Place) -> bool {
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
    connection.progress_handler(STEPS, Some(move || Instant::now() >= end))?;
    let mut page = Page::default();
    let result = select(connection, query, &mut page);
    connection.progress_handler(0, None::<fn() -> bool>)?;
    match result {
        Ok(()) => Ok(Ok(page)),
        Err(Stop::NotFound) => Ok(Err(Failure::NotFound)),
        Err(Stop::Late) => Ok(cut_short(query, page)),
        Err(Stop::Failed(error)) => Err(error),
    }
}

/// Skips through the index from one collection to the next.
pub(super) fn collections(connection: &Connection) -> Result<Vec<Collection>, Error> {
    let mut statement = connection.prepare(
        "WITH RECURSIVE found (key) AS (
            SELECT min(collection) FROM rows
            UNION ALL SELECT (SELECT min(collection) FROM rows WHERE collection > key) FROM found WHERE key IS NOT NULL)
         SELECT key FROM found WHERE key IS NOT NULL AND key NOT IN (SELECT collection FROM pending_collections)",
    )?;
    let keys = statement.query_map([], |it| it.get(0))?;
    keys.map(|key| collection_of(key?)).collect()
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

pub(super) fn select(connection: &Connection, query: &Query, page: &mut Page) -> Result<(), Stop> {
    let key = key(query.collection);
    let hidden = Hidden::of(connection, key)?;
    let places = |ids: &[RowId]| -> Result<BTreeSet<Place>, Stop> {
        ids.iter()
            .map(|id| place(connection, key, *id, &hidden)?.ok_or(Stop::NotFound))
            .collect()
    };
    let after = places(&query.after)?.pop_last().unwrap_or((0, 0));
    let before = places(&query.before)?
        .pop_first()
        .unwrap_or((i64::MAX, i64::MAX));
    let is_selected = |place: Place| after < place && place < before && !hidden.hides(place);
    if !query.ids.is_empty() {
        let mut places: Vec<Place> = places(&query.ids)?
            .into_iter()
            .filter(|it| is_selected(*it))
            .collect();
        if query.backwards {
            places.reverse();
        }
        let mut statement =
            connection.prepare_cached(&format!("SELECT {COLUMNS} FROM rows WHERE number = ?"))?;
        let rows = places.iter().map(|(_, number)| {
            statement
                .query_row([number], |it| Ok(row(it)))?
                .map_err(Stop::Failed)
        });
        return fill(page, query, rows);
    }
    // A count without further conditions reads only the index.
    let is_counted = query.limit == 0 && query.words.is_empty();
    let columns = if is_counted { "time, number" } else { COLUMNS };
    let peer = match query.peer {
        Some(_) => "(peer = ?4 OR (instr(?4, '/') = 0 AND peer >= ?4 || '/' AND peer < ?4 || '0'))",
        None => "?4 IS NULL",
    };
    let order = if query.backwards { "DESC" } else { "ASC" };
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {columns} FROM rows INDEXED BY places WHERE collection = ?1 AND time BETWEEN ?2 AND ?3 AND {peer}
         ORDER BY time {order}, number {order}"
    ))?;
    let (start, end) = (
        signed(*query.times.start()).max(after.0),
        signed(*query.times.end()).min(before.0),
    );
    let mut found = statement.query(params![key, start, end, query.peer])?;
    if is_counted {
        let mut count = 0;
        while let Some(it) = found.next()? {
            count += u64::from(is_selected((it.get(0)?, it.get(1)?)));
        }
        (page.is_complete, page.count) = (count == 0, Some(count));
        return Ok(());
    }
    let mut next = || {
        while let Some(it) = found.next()? {
            if is_selected((it.get(0)?, it.get(1)?)) {
                return row(it).map(Some).map_err(Stop::Failed);
            }
        }
        Ok(None)
    };
    fill(page, query, std::iter::from_fn(|| next().transpose()))
}

/// Makes the page from the rows before the first error.
fn fill(
    page: &mut Page,
    query: &Query,
    rows: impl Iterator<Item = Result<Row, Stop>>,
) -> Result<(), Stop> {
    let mut result = Ok(());
    *page = query.page(rows.map_while(|row| row.map_err(|stop| result = Err(stop)).ok()));
    result
}

fn place(
    connection: &Connection,
    key: i64,
    id: RowId,
    hidden: &Hidden,
) -> rusqlite::Result<Option<Place>> {
    let sql = "SELECT time, number FROM rows INDEXED BY places WHERE collection = ? AND time BETWEEN ? AND ? AND tag = ? ORDER BY time DESC, number DESC LIMIT 1";
    let earliest = if id.time == RowId::ANY_TIME {
        0
    } else {
        id.time
    };
    let found = connection.prepare_cached(sql)?.query_row(
        [key, signed(earliest), signed(id.time), tag_key(id.tag)],
        |it| it.try_into(),
    );
    Ok(found.optional()?.filter(|it| !hidden.hides(*it)))
}

/// What [`row`] reads.
const COLUMNS: &str = "time, number, collection, tag, checksum, peer, data";

fn row(columns: &rusqlite::Row<'_>) -> Result<Row, Error> {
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

pub(super) fn batch(connection: &Connection, after: u64, through: u64) -> Result<Batch, Error> {
    let mut through = through.min(cursor(connection)?).max(after);
    let mut records = Vec::new();
    let mut erasures = connection
        .prepare_cached("SELECT number, kind, collection, time, first, last FROM erasures WHERE number > ? AND number <= ? ORDER BY number")?;
    let mut found = erasures.query([signed(after), signed(through)])?;
    let mut bytes = 0;
    while let Some(it) = found.next()? {
        let record = erasure(it)?;
        bytes += record.size();
        through = if bytes >= BATCH_BYTES {
            record.number
        } else {
            through
        };
        records.push(record);
        if bytes >= BATCH_BYTES {
            break;
        }
    }
    let mut rows = connection.prepare_cached(&format!(
        "SELECT {COLUMNS} FROM rows WHERE number > ? AND number <= ? ORDER BY number"
    ))?;
    let mut found = rows.query([signed(after), signed(through)])?;
    let any =
        "SELECT EXISTS (SELECT 1 FROM pending_collections) OR EXISTS (SELECT 1 FROM pending_times)";
    let is_any_pending: bool = connection
        .prepare_cached(any)?
        .query_row([], |it| it.get(0))?;
    let (mut bytes, mut seen) = (0, 0);
    while let Some(it) = found.next()? {
        let (place, key): (Place, i64) = ((it.get(0)?, it.get(1)?), it.get(2)?);
        let number = place.1.cast_unsigned();
        if !(is_any_pending && Hidden::of(connection, key)?.hides(place)) {
            let record = Record {
                number,
                change: Change::Put(collection_of(key)?, row(it)?),
            };
            bytes += record.size();
            records.push(record);
        }
        seen += 1;
        if bytes >= BATCH_BYTES || seen >= BATCH_ROWS {
            through = number;
            break;
        }
    }
    records.retain(|it| it.number <= through);
    records.sort_by_key(|it| it.number);
    let mut bytes = 0;
    let last = records.iter().position(|it| {
        bytes += it.size();
        bytes >= BATCH_BYTES
    });
    if let Some(last) = last {
        through = records[last].number;
        records.truncate(last + 1);
    }
    Ok(Batch {
        after,
        through,
        records,
    })
}

fn erasure(columns: &rusqlite::Row<'_>) -> Result<Record, Error> {
    let (number, kind, key, time, first, last): (i64, i64, i64, i64, i64, i64) =
        columns.try_into()?;
    let (collection, time) = (collection_of(key)?, time.cast_unsigned());
    let change = match kind {
        ROWS => Change::Erase(
            collection,
            RowId {
                time,
                tag: tag_of(first),
            },
            tag_of(last),
        ),
        COLLECTION => Change::EraseAll(collection),
        TIME if key == content_key(collection.content) => Change::Expire(collection.content, time),
        _ => {
            return Err(Error::Damaged(format!(
                "erasure {number} has an unknown kind"
            )));
        }
    };
    Ok(Record {
        number: number.cast_unsigned(),
        change,
    })
}
