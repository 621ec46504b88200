//! Checks the indexes against the rows, in steps of a few milliseconds.
//!
//! Each entry of `places` must have its row; [`super::excerpts`] checks the other direction. The
//! search index of a collection follows its entries, while the rows are still in the page cache.
//!
//! SQLite's `integrity_check` cannot pause or resume, keeps the WAL from being emptied while it
//! runs, and does not know which terms a row should have.

mod search;

use std::time::{Duration, Instant};

use rusqlite::{Connection, OptionalExtension as _};
use serde::{Deserialize, Serialize};
use xmpp_rules::rows::{Change, Data, Record, Row, RowId};

use self::search::Shard;
use super::excerpts::damaged;
use super::reading::Hidden;
use super::{collection_of, is_upgraded, places, tag_of};
use crate::{Error, Holes};

/// How far a check of the indexes has come. It stays valid while the database changes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct IndexCheck {
    /// The number of entries that were checked.
    pub entries: u64,
    last: IndexPosition,
    /// The collection and the number of the last shard that was begun.
    searched: Option<(i64, i64)>,
    shard: Option<Shard>,
}

/// An entry of the index: collection, time and number. The default precedes all entries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct IndexPosition(i64, i64, i64);

/// The result of one step of [`crate::Database::lost`].
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Lost {
    /// The rows that only the index has, without their content.
    pub rows: Vec<Record>,
    /// Where the next step continues, unless this was the last.
    pub next: Option<IndexPosition>,
    /// Whether damage in the index has ended the search early.
    pub is_cut_short: bool,
}

pub(super) fn step(
    connection: &Connection,
    mut check: IndexCheck,
) -> Result<Option<IndexCheck>, Error> {
    if check.last == IndexPosition::default() {
        check_bookkeeping(connection)?;
    }

    if check.shard.is_none()
        && let Some(next) = search::next(connection, check.searched)?
        && next.0 < check.last.0
    {
        check.searched = Some(next);
        check.shard = Some(Shard::new(next));
    }
    if let Some(shard) = check.shard.take() {
        check.shard = shard.step(connection)?;
        return Ok(Some(check));
    }
    if check.last == END {
        return Ok(None);
    }

    let next = walk(connection, check.last, |position, tag| {
        require_row(connection, position, tag)?;
        check.entries += 1;
        Ok(!check.entries.is_multiple_of(STEP_ROWS))
    })?;
    check.last = next.unwrap_or(END);
    Ok(Some(check))
}

pub(super) fn lost(
    connection: &Connection,
    holes: &Holes,
    after: IndexPosition,
    time: Duration,
) -> Result<Lost, Error> {
    let mut rows = Vec::new();
    let end = Instant::now() + time;
    let next = walk(connection, after, |position, tag| {
        let IndexPosition(key, time, number) = position;
        if holes.contains(number.cast_unsigned()) {
            match require_row(connection, position, tag) {
                Err(Error::Damaged(_)) if Hidden::of(connection, key)?.hides((time, number)) => {}
                Err(Error::Damaged(_)) => rows.push(empty_row(position, tag)?),
                other => other?,
            }
        }
        Ok((rows.len() as u64) < STEP_ROWS && Instant::now() < end)
    });

    let is_cut_short = matches!(next, Err(Error::Damaged(_)));
    let next = if is_cut_short { None } else { next? };
    Ok(Lost {
        rows,
        next,
        is_cut_short,
    })
}

/// Visits the entries after a position with their tags, until `visit` returns false. Returns the
/// position of that entry.
fn walk(
    connection: &Connection,
    mut last: IndexPosition,
    mut visit: impl FnMut(IndexPosition, i64) -> Result<bool, Error>,
) -> Result<Option<IndexPosition>, Error> {
    let is_complete = places::walk_all(connection, [last.0, last.1, last.2], |it| {
        let position = IndexPosition(it.key, it.time, it.number);
        if position <= last {
            return Err(damaged("the index is out of order"));
        }

        last = position;
        visit(position, it.tag)
    })?;
    Ok((!is_complete).then_some(last))
}

fn require_row(
    connection: &Connection,
    IndexPosition(key, time, number): IndexPosition,
    tag: i64,
) -> Result<(), Error> {
    let mut statement =
        connection.prepare_cached("SELECT collection, time, tag FROM rows WHERE number = ?")?;
    let found = statement.query_row([number], |it| <(i64, i64, i64)>::try_from(it));
    if found.optional()? == Some((key, time, tag)) {
        Ok(())
    } else {
        Err(missing_row(number))
    }
}

pub(super) fn missing_row(number: i64) -> Error {
    Error::Damaged(format!(
        "the index has row {number}, but the table does not"
    ))
}

fn empty_row(IndexPosition(key, time, number): IndexPosition, tag: i64) -> Result<Record, Error> {
    let row = Row {
        id: RowId {
            time: time.cast_unsigned(),
            tag: tag_of(tag),
        },
        peer: String::new(),
        data: Data::default(),
    };
    Ok(Record {
        number: number.cast_unsigned(),
        change: Change::Put(collection_of(key)?, row),
    })
}

/// Checks the cursor, and reads the tables that only the writer uses.
fn check_bookkeeping(connection: &Connection) -> Result<(), Error> {
    let beyond = "SELECT 1 FROM store WHERE cursor < (SELECT max(number) FROM rows) OR cursor < (SELECT max(number) FROM erasures)";
    if connection.prepare(beyond)?.exists([])? {
        return Err(damaged("there are records beyond the cursor"));
    }

    if is_upgraded(connection)? {
        for table in [
            "latest_erasures",
            "stale_documents",
            "unindexed",
            "indexing",
        ] {
            connection.query_row(&format!("SELECT count(*) FROM {table}"), [], |_| Ok(()))?;
        }
    }
    Ok(())
}

const END: IndexPosition = IndexPosition(i64::MAX, 0, 0);
/// The rows that one step checks, or reports as lost.
const STEP_ROWS: u64 = 1024;
