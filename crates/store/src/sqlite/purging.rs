//! Deletes the rows that pending erasures hide, and frees their space. Each function does one
//! bounded step.

use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension as _};

use super::writing::INSERT;
use super::{NUMBER_BITS, indexing, is_archive, places};
use crate::Error;

/// The rows that one step deletes, and the collections that it visits. The part of a file has 32
/// KiB, all of which are overwritten.
const STEP_ROWS: usize = 256;
/// The free pages that one step gives back to the file system.
const STEP_PAGES: u32 = 1024;

/// The bytes of rows after which one step of packing ends.
const PACKED_BYTES: usize = 2 << 20;

pub(super) fn purge_collections(connection: &Connection) -> Result<bool, Error> {
    let mut next =
        connection.prepare_cached("SELECT collection, number FROM pending_collections LIMIT 1")?;
    let mut left = STEP_ROWS;
    while left > 0
        && let Some((key, number)) = next
            .query_row([], |it| Ok((it.get(0)?, it.get(1)?)))
            .optional()?
    {
        left -= indexing::delete(connection, &places::below(connection, key, number, left)?)?;
        if left > 0 {
            connection
                .prepare_cached("DELETE FROM pending_collections WHERE collection = ?")?
                .execute([key])?;
            left -= 1;
        }
    }
    Ok(left < STEP_ROWS)
}

/// Leaps through the index from one collection to the next, so its work depends on the collections
/// and on the expired rows alone.
pub(super) fn purge_times(connection: &Connection) -> Result<bool, Error> {
    let mut first = connection.prepare_cached(
        "SELECT number, content, time, position FROM pending_times ORDER BY number LIMIT 1",
    )?;
    let pending = first
        .query_row([], |it| <(i64, i64, i64, i64)>::try_from(it))
        .optional()?;
    let Some((number, content, time, mut position)) = pending else {
        return Ok(false);
    };

    // One scan of the runs spares a search in each of them for each archive. It comes first, since
    // a merge could move their entries behind the position.
    if position == content && is_archive(content) {
        let rows = places::expired_in_runs(connection, (time, number), STEP_ROWS)?;
        if indexing::delete(connection, &rows)? > 0 {
            return Ok(true);
        }
    }

    let mut left = STEP_ROWS;
    while left > 0 {
        let end = content.saturating_add(1 << NUMBER_BITS);
        let next = places::next_expired(connection, position..end, (time, number), left)?;
        let Some((key, rows)) = next else {
            connection
                .prepare_cached("DELETE FROM pending_times WHERE number = ?")?
                .execute([number])?;
            return Ok(true);
        };
        left -= indexing::delete(connection, &rows)?;
        position = key + i64::from(left > 0);
        left = left.saturating_sub(1);
    }
    connection
        .prepare_cached("UPDATE pending_times SET position = ? WHERE number = ?")?
        .execute([position, number])?;
    Ok(true)
}

/// Deletes the next rows and inserts them again, unchanged. Returns the number of the last one, if
/// there were any.
pub(super) fn pack(connection: &Connection, after: i64) -> Result<Option<i64>, Error> {
    let mut rows = Vec::new();
    let mut bytes = 0;
    let mut last = None;
    let mut select =
        connection.prepare_cached("SELECT * FROM rows WHERE number > ? ORDER BY number")?;
    let mut found = select.query([after])?;
    while rows.len() < 4 * STEP_ROWS
        && bytes < PACKED_BYTES
        && let Some(row) = found.next()?
    {
        last = Some(row.get(0)?);
        bytes += row.get_ref("data")?.as_bytes().map_or(0, <[u8]>::len);
        rows.push(
            (0..7)
                .map(|at| row.get(at))
                .collect::<Result<Vec<Value>, _>>()?,
        );
    }
    drop(found);
    connection.execute(
        "DELETE FROM rows WHERE number > ? AND number <= ?",
        [after, last.unwrap_or(after)],
    )?;
    let mut statement = connection.prepare_cached(INSERT)?;
    for row in rows {
        statement.execute(rusqlite::params_from_iter(row))?;
    }
    Ok(last)
}

/// Gives free pages back, since the log may need the space. It keeps one step's worth for new rows.
pub(super) fn shrink(connection: &Connection) -> Result<bool, Error> {
    let free = || connection.pragma_query_value(None, "freelist_count", |it| it.get::<_, u32>(0));
    let before = free()?;
    if before < STEP_PAGES {
        return Ok(false);
    }
    connection.pragma(None, "incremental_vacuum", STEP_PAGES, |_| Ok(()))?;
    Ok(free()? < before)
}
