//! The terms of blocks as one [`Summary`] each, from schema version 3 on.
//!
//! Its keys are in the table `blocks`, which a query reads anyway, and the rest is in `summaries`.
//! Both are overwritten in the transaction that removes the block.

use rusqlite::Connection;

use super::indexing::{BLOCK_COLUMNS, MAX_SUMMARIES, block_of, read_rows};
use super::places::Place;
use super::tag_key;
use crate::Error;
use crate::index::{BLOCK_ROWS, Range, RowPosition, Summary, Term};

/// The shard of all blocks that have a summary.
pub(super) const SHARD: i64 = -1;

/// Adds the block of a range. It has no summary if one of its rows is damaged.
pub(super) fn add(
    connection: &Connection,
    key: i64,
    Range { after, through }: Range,
    summary: Option<&Summary>,
) -> rusqlite::Result<()> {
    let mut insert = connection.prepare_cached("INSERT INTO summaries VALUES (NULL, ?, ?)")?;
    let id = summary.map(|it| insert.insert([&it.entries, &it.grams]));
    let id = id.transpose()?;

    let keys = summary.map(Summary::keys).unwrap_or_default();
    connection
        .prepare_cached("INSERT INTO blocks VALUES (?, ?, ?, ?, ?, ?, ?, ?)")?
        .execute((key, through.0, through.1, after.0, after.1, SHARD, id, keys))
        .map(drop)
}

/// How many more summaries an archive may get.
pub(super) fn spare(connection: &Connection, key: i64) -> rusqlite::Result<usize> {
    let mut statement = connection.prepare_cached(&format!(
        "SELECT count(*) FROM (SELECT 1 FROM blocks WHERE collection = ? AND shard = {SHARD} LIMIT {MAX_SUMMARIES})"
    ))?;
    let used: u16 = statement.query_row([key], |it| it.get(0))?;
    Ok(MAX_SUMMARIES.saturating_sub(used.into()))
}

/// The rows of a block that have all terms, in order.
pub(super) fn candidates(
    connection: &Connection,
    key: i64,
    id: i64,
    terms: &[Term],
) -> rusqlite::Result<Vec<Place>> {
    let sql = if terms.iter().any(|it| it.is_gram()) {
        "SELECT entries, grams FROM summaries WHERE id = ?"
    } else {
        "SELECT entries, x'' FROM summaries WHERE id = ?"
    };
    let found = connection.prepare_cached(sql)?.query_row([id], |it| {
        Ok(Summary::select(blob(it, 0)?, blob(it, 1)?, terms))
    })?;

    let place = |((time, number), tag)| Place {
        key,
        time,
        number,
        tag: tag_key(tag),
    };
    Ok(found.into_iter().map(place).collect())
}

/// Compares the next summary of a collection with its rows. Returns the end of its block, and
/// whether they match.
pub(super) fn check(
    connection: &Connection,
    key: i64,
    after: RowPosition,
) -> Result<Option<(RowPosition, bool)>, Error> {
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {BLOCK_COLUMNS}, keys, entries, grams FROM blocks LEFT JOIN summaries ON id = document
         WHERE collection = ? AND (time, number) > (?, ?) AND shard = {SHARD} AND document IS NOT NULL ORDER BY time, number"
    ))?;
    let mut found = statement.query([key, after.0, after.1])?;
    let Some(stored) = found.next()? else {
        return Ok(None);
    };

    let range = block_of(stored)?.range;
    let mut summary = Summary::default();
    let (end, is_intact) = read_rows(connection, key, range, |at, row| {
        summary.add(at, row, &Summary::grams_of(row));
        summary.rows() < 2 * BLOCK_ROWS && !summary.is_large()
    })?;
    let is_equal = end == range.through
        && blob(stored, 6)? == summary.keys()
        && blob(stored, 7)? == summary.entries
        && blob(stored, 8)? == summary.grams;
    // The repair of a damaged row removes its block.
    Ok(Some((range.through, is_equal || !is_intact)))
}

/// Reads a column without a copy.
pub(super) fn blob<'a>(columns: &'a rusqlite::Row<'_>, at: usize) -> rusqlite::Result<&'a [u8]> {
    let value = columns.get_ref(at)?;
    value.as_blob().map_err(|error| {
        rusqlite::Error::FromSqlConversionFailure(at, value.data_type(), error.into())
    })
}
