//! The statements that read rows. Their caller has begun a transaction with one snapshot.
//!
//! Bounds: a statement returns at most [`ROWS`] rows, and no further one after [`BATCH_BYTES`].

use std::time::Instant;

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use xmpp_core::modules::store::{
    Answer, Collection, Failure, PAGE_BYTES, PAGE_ROWS, Page, Query, Record, Row, RowId,
};

use super::connection::Fault;
use super::schema::{self, VISIBLE, signed, tag, unsigned};
use crate::{BATCH_BYTES, Batch, QUERY_TIME, cut_short};

const ROWS: usize = 2000;

/// The place of a row in its collection: its time and its number.
type Place = (i64, i64);

/// A statement for the first visible rows that fulfil a condition, within the bounds.
fn bounded(condition: &str, order: &str, rows: usize) -> String {
    format!(
        "SELECT * FROM (
            SELECT *, sum(octet_length(data)) OVER (ORDER BY {order} ROWS UNBOUNDED PRECEDING) AS bytes
            FROM (SELECT * FROM xmpp_rows r WHERE {condition} AND {VISIBLE} ORDER BY {order} LIMIT {rows}) r) r
         WHERE bytes - octet_length(data) < {BATCH_BYTES} ORDER BY {order}"
    )
}

/// Whether a statement by [`bounded`] may have left rows out.
fn has_more(found: &[tokio_postgres::Row], rows: usize) -> Result<bool, Fault> {
    let bytes = found.last().map_or(Ok(0), |last| unsigned(last, "bytes"))?;
    Ok(found.len() == rows || bytes >= BATCH_BYTES)
}

/// The records after one number, up to another one or to the bounds.
pub(super) async fn read(client: &Client, after: u64, mut through: u64) -> Result<Batch, Fault> {
    // This also bounds the hidden rows that the statement passes.
    let last = format!(
        "SELECT number FROM xmpp_rows WHERE number > $1 ORDER BY number OFFSET {ROWS} LIMIT 1"
    );
    if let Some(last) = client
        .query_typed_opt(&last, &[(&signed(after), Type::INT8)])
        .await?
    {
        through = through.min(unsigned(&last, "number")?);
    }
    let rows = bounded("number > $1 AND number <= $2", "number", ROWS);
    let erasures = format!(
        "SELECT *, 0::bigint AS bytes FROM xmpp_erasures WHERE number > $1 AND number <= $2 ORDER BY number LIMIT {ROWS}"
    );
    let mut records = Vec::new();
    for (statement, record) in [
        (rows, schema::put as fn(&_) -> _),
        (erasures, schema::erasure),
    ] {
        let range = (signed(after), signed(through));
        let found = client
            .query_typed(
                &statement,
                &[(&range.0, Type::INT8), (&range.1, Type::INT8)],
            )
            .await?;
        if let Some(last) = found.last()
            && has_more(&found, ROWS)?
        {
            through = unsigned(last, "number")?;
        }
        records.extend(
            found
                .iter()
                .map(record)
                .collect::<Result<Vec<Record>, _>>()?,
        );
    }
    records.sort_unstable_by_key(|record| record.number);
    let mut bytes = 0;
    if let Some(last) = records.iter().find(|record| {
        bytes += record.size();
        bytes >= BATCH_BYTES
    }) {
        through = through.min(last.number);
    }
    records.retain(|record| record.number <= through);
    Ok(Batch {
        after,
        through,
        records,
    })
}

/// The next collections that have rows, and whether each is erased as a whole. It skips through the index.
pub(super) async fn collections(
    client: &Client,
    after: i64,
) -> Result<Vec<(Collection, bool)>, Fault> {
    let next = |after: &str| {
        format!(
            "SELECT collection, content FROM xmpp_rows WHERE collection > {after} ORDER BY collection LIMIT 1"
        )
    };
    let statement = format!(
        "WITH RECURSIVE found AS (({}) UNION ALL SELECT n.* FROM found, LATERAL ({}) n)
         SELECT *, EXISTS (SELECT FROM xmpp_erasures e WHERE pending AND kind = 1 AND e.collection = found.collection) AS erased
         FROM found LIMIT {ROWS}",
        next("$1"),
        next("found.collection")
    );
    let found = client
        .query_typed(&statement, &[(&after, Type::INT8)])
        .await?;
    found
        .iter()
        .map(|row| Ok((schema::collection(row)?, row.try_get("erased")?)))
        .collect()
}

/// Answers a query from the rows up to the cursor.
pub(super) async fn query(client: &Client, query: &Query, cursor: u64) -> Result<Answer, Fault> {
    let (mut rows, mut count) = (Vec::new(), 0);
    match scan(client, query, cursor, &mut rows, &mut count).await {
        Ok(Err(Failure::NotFound)) => Ok(Err(Failure::NotFound)),
        Ok(Ok(())) if query.limit == 0 => Ok(Ok(Page {
            rows,
            is_complete: count == 0,
            count: Some(count),
        })),
        Ok(Ok(())) => Ok(Ok(query.page(rows))),
        Err(Fault::Driver(error)) if error.code() != Some(&SqlState::QUERY_CANCELED) => {
            Err(error.into())
        }
        Ok(Err(Failure::Unavailable)) | Err(Fault::Driver(_)) => {
            Ok(cut_short(query, query.page(rows)))
        }
        Err(fault) => Err(fault),
    }
}

/// Gathers the selected rows in the direction of the query, one more than its page takes, or counts them.
async fn scan(
    client: &Client,
    query: &Query,
    cursor: u64,
    rows: &mut Vec<Row>,
    count: &mut u64,
) -> Result<Result<(), Failure>, Fault> {
    let began = Instant::now();
    let of = format!(
        "collection = {} AND content + 0 = {} AND number + 0 <= {}",
        signed(query.collection.number),
        query.collection.content as i16,
        signed(cursor)
    );
    let (Some(named), Some(after), Some(before)) = (
        places(client, &of, &query.ids).await?,
        places(client, &of, &query.after).await?,
        places(client, &of, &query.before).await?,
    ) else {
        return Ok(Err(Failure::NotFound));
    };
    let (first, last) = (
        (signed(*query.times.start()), -1),
        (signed(*query.times.end()), i64::MAX),
    );
    let mut low = after.into_iter().fold(first, Ord::max);
    let mut high = before.into_iter().fold(last, Ord::min);
    let peer = query.peer.as_deref().map(str::as_bytes);
    let numbers: Vec<i64> = named.iter().map(|(_, number)| *number).collect();
    let wanted = query.limit.min(PAGE_ROWS) as usize;
    // Rows with known numbers are sorted, and not looked for in the order of the whole collection.
    let time = if numbers.is_empty() {
        "time"
    } else {
        "time + 0"
    };
    let direction = if query.backwards { "DESC" } else { "ASC" };
    let order = &format!("{time} {direction}, number {direction}");
    let most = if query.words.is_empty() {
        wanted + 1
    } else {
        ROWS
    };
    loop {
        // Only numbers are written into the statement. The plain range of times lets the index end the scan.
        let selected = format!(
            "{of} AND time BETWEEN {} AND {} AND (time, number) > {low:?} AND (time, number) < {high:?}
             AND ($1 IS NULL OR peer = $1 OR (position('/'::bytea IN $1) = 0 AND position($1 || '/'::bytea IN peer) = 1))
             AND (cardinality($2) = 0 OR number = ANY ($2))",
            low.0, high.0
        );
        let given = [(&peer as _, Type::BYTEA), (&numbers as _, Type::INT8_ARRAY)];
        if query.limit == 0 && query.words.is_empty() {
            let counting =
                format!("SELECT count(*) FROM xmpp_rows r WHERE {selected} AND {VISIBLE}");
            *count = unsigned(&client.query_typed_one(&counting, &given).await?, "count")?;
            return Ok(Ok(()));
        }
        let found = client
            .query_typed(&bounded(&selected, order, most), &given)
            .await?;
        for found in &found {
            *(if query.backwards { &mut high } else { &mut low }) = place(found)?;
            let row = schema::row(found)?;
            if !query.matches(&row) {
                continue;
            }
            *count += 1;
            if query.limit > 0 {
                let bytes: usize = rows.iter().map(|it| it.data.0.len()).sum();
                rows.push(row);
                if rows.len() > wanted || bytes >= PAGE_BYTES {
                    return Ok(Ok(()));
                }
            }
        }
        if !has_more(&found, most)? {
            return Ok(Ok(()));
        }
        if began.elapsed() >= QUERY_TIME {
            return Ok(Err(Failure::Unavailable));
        }
    }
}

/// The places of the rows with these ids; `None` if one does not exist.
async fn places(client: &Client, of: &str, ids: &[RowId]) -> Result<Option<Vec<Place>>, Fault> {
    if ids.is_empty() {
        return Ok(Some(Vec::new()));
    }
    let (times, tags): (Vec<_>, Vec<_>) =
        ids.iter().map(|id| (signed(id.time), tag(id.tag))).unzip();
    // Without times, the scan begins with the newest rows, which clients mostly ask for, and ends with the last one that is wanted.
    let (at, order) = match ids.iter().any(|id| id.time == RowId::ANY_TIME) {
        true => (
            "cardinality($1) > 0",
            format!(
                "ORDER BY time DESC, number DESC LIMIT {}",
                if ids.len() == 1 { 1 } else { ROWS }
            ),
        ),
        false => ("time = ANY ($1)", String::new()),
    };
    let statement = format!(
        "SELECT time, tag, number FROM xmpp_rows r WHERE {of} AND {at} AND tag = ANY ($2) AND {VISIBLE} {order}"
    );
    let found = client
        .query_typed(
            &statement,
            &[(&times, Type::INT8_ARRAY), (&tags, Type::INT8_ARRAY)],
        )
        .await?;
    let found = found
        .iter()
        .map(|row| Ok((schema::row_id(row)?, place(row)?)));
    let found = found.collect::<Result<Vec<_>, Fault>>()?;
    let last = |id: &RowId| {
        found
            .iter()
            .filter(|(row, _)| id.names(*row))
            .map(|(_, place)| *place)
            .max()
    };
    Ok(ids.iter().map(last).collect())
}

fn place(row: &tokio_postgres::Row) -> Result<Place, Fault> {
    Ok((row.try_get("time")?, row.try_get("number")?))
}
