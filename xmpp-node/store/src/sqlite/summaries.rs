//! The terms of blocks as one [`Summary`] each, from schema version 3 on.
//!
//! Its keys are in the table `blocks`, which a query reads anyway, and the rest is in `summaries`.
//! Both are overwritten in the transaction that removes the block.

use rusqlite::Connection;

use super::indexing::{BLOCK_COLUMNS, block_of, read_rows};
use super::places::Place;
use super::tag_key;
use crate::Error;
use crate::index::{RowPosition, Summary, Term};

/// The shard of all blocks that have a summary.
pub(super) const SHARD: i64 = -1;

/// Returns the id of the new summary.
pub(super) fn add(connection: &Connection, summary: &Summary) -> rusqlite::Result<i64> {
    connection
        .prepare_cached("INSERT INTO summaries VALUES (NULL, ?, ?)")?
        .insert([&summary.entries, &summary.grams])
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
    let (end, is_intact) = read_rows(connection, key, range, |at, row| summary.push(at, row))?;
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
