//! The statements that read rows. Their caller has begun a transaction with one snapshot.
//!
//! Bounds: a statement returns at most [`MAX_ROWS`] rows, and no further one after [`BATCH_BYTES`].

use std::time::Instant;

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use xmpp_rules::rows::{Answer, Collection, Failure, MAX_PAGE_ROWS, Query, Record, RowId};

use super::candidates::{Candidates, Part};
use super::connection::CallError;
use super::schema::{self, REPLACE, VISIBLE, signed, tag, unsigned, within};
use crate::index::{Range, RowPosition, Term};
use crate::{BATCH_BYTES, Batch, MAX_QUERY_TIME, Selection};

const MAX_ROWS: usize = 2000;

/// A statement for the first rows that fulfil a condition, within the bounds.
pub(super) fn bounded(condition: &str, order: &str, rows: usize) -> String {
    bounded_from("xmpp_rows", condition, order, rows)
}

fn bounded_from(table: &str, condition: &str, order: &str, rows: usize) -> String {
    format!(
        "SELECT * FROM (
            SELECT *, sum(octet_length(data)) OVER (ORDER BY {order} ROWS UNBOUNDED PRECEDING) AS bytes
            FROM (SELECT * FROM {table} r WHERE {condition} ORDER BY {order} LIMIT {rows}) r) r
         WHERE bytes - octet_length(data) < {BATCH_BYTES} ORDER BY {order}"
    )
}

/// Whether a statement by [`bounded`] may have left rows out.
fn has_more(found: &[tokio_postgres::Row], rows: usize) -> Result<bool, CallError> {
    let bytes = found.last().map_or(Ok(0), |last| unsigned(last, "bytes"))?;
    Ok(found.len() == rows || bytes >= BATCH_BYTES)
}

/// The records after one number, up to another one or to the bounds.
pub(super) async fn read(
    client: &Client,
    after: u64,
    mut through: u64,
) -> Result<Batch, CallError> {
    // This also bounds the hidden rows that the statement passes.
    let last = format!(
        "SELECT number FROM xmpp_rows WHERE number > $1 ORDER BY number OFFSET {MAX_ROWS} LIMIT 1"
    );
    if let Some(last) = client
        .query_typed_opt(&last, &[(&signed(after), Type::INT8)])
        .await?
    {
        through = through.min(unsigned(&last, "number")?);
    }
    let rows = bounded(
        &format!("number > $1 AND number <= $2 AND {VISIBLE}"),
        "number",
        MAX_ROWS,
    );
    let erasures = format!(
        "SELECT *, 0::bigint AS bytes FROM xmpp_erasures WHERE number > $1 AND number <= $2 AND kind <> {REPLACE}
         ORDER BY number LIMIT {MAX_ROWS}"
    );
    let replaced = format!(
        "(SELECT e.number, r.* FROM xmpp_erasures e, LATERAL (
            SELECT collection, content, time, tag, peer, data FROM xmpp_rows r
            WHERE collection = e.collection AND time = e.time AND tag = e.tag AND number + 0 < e.number AND {VISIBLE} LIMIT 1) r
          WHERE e.kind = {REPLACE})"
    );
    let replacements = bounded_from(
        &replaced,
        "number > $1 AND number <= $2",
        "number",
        MAX_ROWS,
    );

    let mut records = Vec::new();
    for (statement, record) in [
        (rows, schema::put as fn(&_) -> _),
        (erasures, schema::erasure),
        (replacements, schema::replacement),
    ] {
        let range = (signed(after), signed(through));
        let found = client
            .query_typed(
                &statement,
                &[(&range.0, Type::INT8), (&range.1, Type::INT8)],
            )
            .await?;
        if let Some(last) = found.last()
            && has_more(&found, MAX_ROWS)?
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

/// The next collections that have rows, and whether each is erased as a whole. It skips through the
/// index.
pub(super) async fn collections(
    client: &Client,
    after: i64,
) -> Result<Vec<(Collection, bool)>, CallError> {
    let next = |after: &str| {
        format!(
            "SELECT collection, content FROM xmpp_rows WHERE collection > {after} ORDER BY collection LIMIT 1"
        )
    };
    let statement = format!(
        "WITH RECURSIVE found AS (({}) UNION ALL SELECT n.* FROM found, LATERAL ({}) n)
         SELECT *, EXISTS (SELECT FROM xmpp_erasures e WHERE pending AND kind = 1 AND e.collection = found.collection) AS erased
         FROM found LIMIT {MAX_ROWS}",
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
pub(super) async fn query(
    client: &Client,
    query: &Query,
    cursor: u64,
    is_upgraded: bool,
) -> Result<Answer, CallError> {
    let mut selection = Selection::new(query);
    let reader = Reader {
        client,
        collection: query.collection,
        cursor,
        is_upgraded,
        end: Instant::now() + MAX_QUERY_TIME,
    };
    match reader.select(&mut selection).await {
        Ok(()) => Ok(Ok(selection.page())),
        Err(Stop::NotFound) => Ok(Err(Failure::NotFound)),
        Err(Stop::Late) => Ok(selection.cut_short()),
        Err(Stop::Failed(error)) => Err(error),
    }
}

/// Why a query has no whole page.
enum Stop {
    NotFound,
    Late,
    Failed(CallError),
}

impl From<CallError> for Stop {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Driver(error) if error.code() == Some(&SqlState::QUERY_CANCELED) => {
                Self::Late
            }
            error => Self::Failed(error),
        }
    }
}

impl From<tokio_postgres::Error> for Stop {
    fn from(error: tokio_postgres::Error) -> Self {
        CallError::from(error).into()
    }
}

/// Reads one collection for a query. Only numbers are written into its statements.
struct Reader<'a> {
    client: &'a Client,
    collection: Collection,
    cursor: u64,
    is_upgraded: bool,
    end: Instant,
}

impl Reader<'_> {
    async fn select(&self, selection: &mut Selection<'_>) -> Result<(), Stop> {
        for times in selection.query.spans() {
            if !selection.is_full {
                self.select_span(selection, times.into_inner()).await?;
            }
        }
        Ok(())
    }

    async fn select_span(
        &self,
        selection: &mut Selection<'_>,
        (start, end): (u64, u64),
    ) -> Result<(), Stop> {
        let query = selection.query;
        let named = self.positions(&query.ids).await?;
        let range = Range::of_times(signed(start), signed(end)).between(
            &self.positions(&query.after).await?,
            &self.positions(&query.before).await?,
        );
        let mut candidates = match named.is_empty() {
            true => {
                self.candidates(range, query.backwards, Term::of_query(query))
                    .await?
            }
            false => Candidates::named(named, query.backwards),
        };
        let peer = query.peer.as_deref().map(str::as_bytes);
        let given = [(&peer as _, Type::BYTEA)];
        let max = match query.limit {
            0 => MAX_ROWS,
            limit => limit.min(MAX_PAGE_ROWS) as usize + 1,
        };
        while let Some(part) = candidates.next(self.client, max).await? {
            let (mut rest, max) = match part {
                Part::Range(range) if query.words.is_empty() => (range, max),
                Part::Range(range) => (range, MAX_ROWS),
                // One more tells that none is left.
                Part::Numbers(_) => (range, max + 1),
            };
            while let Some((selected, order)) = self.clauses(&part, rest, query.backwards)? {
                let selected = format!(
                    "{selected} AND ($1 IS NULL OR peer = $1 OR (position('/'::bytea IN $1) = 0 AND position($1 || '/'::bytea IN peer) = 1))"
                );
                if query.limit == 0 && query.words.is_empty() {
                    let counting = format!("SELECT count(*) FROM xmpp_rows r WHERE {selected}");
                    selection.count += unsigned(
                        &self.client.query_typed_one(&counting, &given).await?,
                        "count",
                    )?;
                    break;
                }
                let found = self
                    .client
                    .query_typed(&bounded(&selected, &order, max), &given)
                    .await?;
                for found in &found {
                    if !selection.offer(schema::row(found)?) {
                        return Ok(());
                    }
                    rest = match query.backwards {
                        true => rest.between(&[], &[schema::position(found)?]),
                        false => rest.between(&[schema::position(found)?], &[]),
                    };
                }
                if !has_more(&found, max)? {
                    break;
                }
            }
        }
        Ok(())
    }

    async fn candidates(
        &self,
        range: Range,
        backwards: bool,
        terms: Vec<Term>,
    ) -> Result<Candidates, CallError> {
        let terms = if self.is_upgraded { terms } else { Vec::new() };
        Candidates::new(
            self.client,
            (signed(self.collection.number), range, backwards),
            terms,
        )
        .await
    }

    /// The condition for the visible rows of the collection, without its number.
    fn visible(&self) -> String {
        let content = self.collection.content as i16;
        let cursor = signed(self.cursor);
        format!("content + 0 = {content} AND number + 0 <= {cursor} AND {VISIBLE}")
    }

    /// The condition and the order for the visible rows of a part that are in a range; `None` if it
    /// has none. Fails if the time is up.
    fn clauses(
        &self,
        part: &Part,
        range: Range,
        backwards: bool,
    ) -> Result<Option<(String, String)>, Stop> {
        if Instant::now() >= self.end {
            return Err(Stop::Late);
        }
        let collection = signed(self.collection.number);
        let (selected, time) = match part {
            Part::Range(_) => (
                format!("collection = {collection} AND {}", within(range)),
                "time",
            ),
            Part::Numbers(numbers) if numbers.is_empty() => return Ok(None),
            // Rows with known numbers are sorted, and not looked for in the order of the whole
            // collection.
            Part::Numbers(numbers) => (
                format!(
                    "number = ANY (ARRAY {numbers:?}::bigint[]) AND collection + 0 = {collection}
                     AND (time + 0, number) > {:?} AND (time + 0, number) <= {:?}",
                    range.after, range.through
                ),
                "time + 0",
            ),
        };
        let direction = if backwards { "DESC" } else { "ASC" };
        let order = format!("{time} {direction}, number {direction}");
        Ok(Some((format!("{selected} AND {}", self.visible()), order)))
    }

    /// The positions of the last visible rows that these ids name.
    async fn positions(&self, ids: &[RowId]) -> Result<Vec<RowPosition>, Stop> {
        let (foreign, own): (Vec<RowId>, Vec<RowId>) =
            ids.iter().partition(|id| id.time == RowId::ANY_TIME);
        let mut positions = Vec::new();
        if !own.is_empty() {
            let (times, tags): (Vec<_>, Vec<_>) =
                own.iter().map(|id| (signed(id.time), tag(id.tag))).unzip();
            let statement = format!(
                "SELECT r.* FROM unnest($1, $2) g (time, tag), LATERAL (
                    SELECT time, number FROM xmpp_rows r WHERE collection = {} AND time = g.time AND tag = g.tag AND {}
                    ORDER BY number + 0 DESC LIMIT 1) r",
                signed(self.collection.number),
                self.visible()
            );
            let given = [
                (&times as _, Type::INT8_ARRAY),
                (&tags as _, Type::INT8_ARRAY),
            ];
            for row in self.client.query_typed(&statement, &given).await? {
                positions.push(schema::position(&row)?);
            }
        }
        for id in foreign {
            positions.push(self.last_with(id.tag).await?);
        }
        match positions.len() == ids.len() {
            true => Ok(positions),
            false => Err(Stop::NotFound),
        }
    }

    async fn last_with(&self, wanted: u64) -> Result<RowPosition, Stop> {
        let mut candidates = self
            .candidates(Range::ALL, true, vec![Term::of_tag(wanted)])
            .await?;
        while let Some(part) = candidates.next(self.client, MAX_ROWS).await? {
            let range = match part {
                Part::Range(range) => range,
                Part::Numbers(_) => Range::ALL,
            };
            let Some((selected, order)) = self.clauses(&part, range, true)? else {
                continue;
            };
            let statement = format!(
                "SELECT time, number FROM xmpp_rows r WHERE {selected} AND tag = $1 ORDER BY {order} LIMIT 1"
            );
            if let Some(row) = self
                .client
                .query_typed_opt(&statement, &[(&tag(wanted), Type::INT8)])
                .await?
            {
                return Ok(schema::position(&row)?);
            }
        }
        Err(Stop::NotFound)
    }
}
