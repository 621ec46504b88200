//! The blocks of [`crate::index`] in SQLite.
//!
//! The terms of a block are in [`summaries`], which are cheap to write, or in [`documents`], which
//! are cheap to search. From schema version 3 on, an archive gets documents only while it has
//! [`MAX_SUMMARIES`] summaries, so the time of a search does not keep growing with it.
//!
//! `unindexed` lists the collections that may need a block. The migration to version 2 adds all
//! collections to it, from `indexing.next_collection` on.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use rusqlite::{Connection, OptionalExtension as _, params};
use xmpp_rules::rows::{Change, Record, Row};

use super::checking::missing_row;
use super::places::{self, Place, count};
use super::reading::{COLUMNS, row};
use super::{documents, is_archive, is_latest, is_upgraded, key, schema, signed, summaries};
use crate::Error;
use crate::index::{
    BLOCK_ROWS, Block, Document, Gap, Layout, Prefix, Range, RowPosition, STEP_BLOCKS,
    STEP_COLLECTIONS, Summary, Term,
};

/// What [`block_of`] reads.
pub(super) const BLOCK_COLUMNS: &str = "after_time, after_number, time, number, shard, document";
/// The blocks with summaries that one step adds.
const STEP_SUMMARIES: usize = 32;
/// The most summaries of one archive. A search may have to read each from another part of the disk.
pub(super) const MAX_SUMMARIES: usize = 512;
/// The rows after an archive's last block are counted about once for so many new ones.
const COUNT_EVERY: usize = 16;

const fn bounds(key: i64, Range { after, through }: Range) -> [i64; 5] {
    [key, after.0, after.1, through.0, through.1]
}

/// Visits each row in a range that may have all terms, in order. Stops and returns false as soon as
/// `visit` does.
pub(super) fn walk<E: From<rusqlite::Error>>(
    connection: &Connection,
    (key, range, backwards): (i64, Range, bool),
    terms: &[Term],
    mut visit: impl FnMut(Place) -> Result<bool, E>,
) -> Result<bool, E> {
    if terms.is_empty() || !is_upgraded(connection)? {
        return places::walk(connection, (key, range, backwards), visit);
    }

    let order = if backwards { "DESC" } else { "ASC" };
    let keys = if is_latest(connection)? {
        "keys"
    } else {
        "NULL"
    };
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {BLOCK_COLUMNS}, {keys} FROM blocks
         WHERE collection = ?1 AND (time, number) > (?2, ?3) AND (after_time, after_number) < (?4, ?5)
         ORDER BY time {order}, number {order}"
    ))?;
    let mut blocks = statement.query(bounds(key, range))?;

    let mut shards = BTreeMap::new();
    let mut rest = range;
    while rest.after < rest.through
        && let Some(columns) = blocks.next()?
    {
        let block = block_of(columns)?;
        let Some(id) = block.document else { continue };

        let mut gap = rest;
        if backwards {
            gap.after = block.range.through;
            rest.through = block.range.after;
        } else {
            gap.through = block.range.after;
            rest.after = block.range.through;
        }
        if !places::walk(connection, (key, gap, backwards), &mut visit)? {
            return Ok(false);
        }

        let mut found = if block.shard == summaries::SHARD {
            if !Summary::admits(summaries::blob(columns, 6)?, terms) {
                continue;
            }
            summaries::candidates(connection, key, id, terms)?
        } else {
            let masks = match shards.entry(block.shard) {
                Entry::Occupied(it) => it.into_mut(),
                Entry::Vacant(it) => {
                    it.insert(documents::candidates(connection, key, block.shard, terms)?)
                }
            };
            let Some(&mask) = masks.get(&id) else {
                continue;
            };
            masked(connection, key, block.range, mask)?
        };

        if backwards {
            found.reverse();
        }
        for place in found {
            if range.contains(place.position()) && !visit(place)? {
                return Ok(false);
            }
        }
    }
    places::walk(connection, (key, rest, backwards), visit)
}

/// The rows of a block whose bits are set.
fn masked(
    connection: &Connection,
    key: i64,
    range: Range,
    mask: u128,
) -> rusqlite::Result<Vec<Place>> {
    let max = (u128::BITS - mask.leading_zeros()) as usize;
    let rows = places::merged(connection, key, range, max)?
        .into_iter()
        .enumerate();
    Ok(rows
        .filter(|it| mask >> it.0 & 1 == 1)
        .map(|it| it.1)
        .collect())
}

pub(super) fn layout(connection: &Connection, key: i64) -> rusqlite::Result<Layout> {
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {BLOCK_COLUMNS} FROM blocks WHERE collection = ? ORDER BY time, number"
    ))?;
    let blocks = statement.query_map([key], block_of)?;
    blocks.collect::<Result<_, _>>().map(Layout)
}

pub(super) fn block_of(columns: &rusqlite::Row<'_>) -> rusqlite::Result<Block> {
    let after = (columns.get(0)?, columns.get(1)?);
    let through = (columns.get(2)?, columns.get(3)?);
    Ok(Block {
        range: Range { after, through },
        shard: columns.get(4)?,
        document: columns.get(5)?,
    })
}

/// Must be called in the transaction that adds the rows of these records.
pub(super) fn note_added<'a>(
    connection: &Connection,
    records: impl Iterator<Item = &'a Record>,
) -> Result<(), Error> {
    if !is_upgraded(connection)? {
        return Ok(());
    }
    let mut added: BTreeMap<i64, Vec<RowPosition>> = BTreeMap::new();
    for record in records {
        if let Change::Put(of, row) = &record.change
            && is_archive(key(*of))
        {
            let position = (signed(row.id.time), signed(record.number));
            added.entry(key(*of)).or_default().push(position);
        }
    }
    for (key, mut positions) in added {
        let tail = tail(connection, key)?;
        // Plain multiples could always miss one of two archives that take turns.
        let is_sampled = |it: &RowPosition| {
            (crc32fast::hash(&it.1.to_le_bytes()) as usize).is_multiple_of(COUNT_EVERY)
        };
        let is_counted = positions.len() >= COUNT_EVERY || positions.iter().any(is_sampled);

        positions.retain(|it| !tail.contains(*it));
        for position in &positions {
            remove_block(connection, key, *position)?;
        }
        if !positions.is_empty() || (is_counted && count(connection, key, tail)? == BLOCK_ROWS) {
            enqueue(connection, key)?;
        }
    }
    Ok(())
}

/// The range after the last block of an archive.
pub(super) fn tail(connection: &Connection, key: i64) -> rusqlite::Result<Range> {
    let mut last = connection.prepare_cached(
        "SELECT time, number FROM blocks WHERE collection = ? ORDER BY time DESC, number DESC LIMIT 1",
    )?;
    let after = last.query_row([key], |it| it.try_into()).optional()?;
    Ok(Range {
        after: after.unwrap_or(Range::ALL.after),
        ..Range::ALL
    })
}

/// Deletes rows with their entries and blocks, and returns how many.
pub(super) fn delete(connection: &Connection, rows: &[Place]) -> Result<usize, Error> {
    let has_blocks = is_upgraded(connection)?;
    let is_latest = is_latest(connection)?;
    // A damaged entry must not delete another row.
    let mut statement = connection.prepare_cached(
        "DELETE FROM rows WHERE +collection = ? AND +time = ? AND number = ? AND +tag = ?",
    )?;

    let mut deleted = 0;
    for place in rows {
        let has_row = statement.execute(place.values())? > 0;
        // The text would stay if a row differs from its entry.
        let sql = "SELECT 1 FROM rows WHERE number = ?";
        let differs = !has_row && connection.prepare_cached(sql)?.exists([place.number])?;
        if differs || (is_latest && !places::remove(connection, *place)?) {
            return Err(Error::Damaged("a row is missing from the index".to_owned()));
        }
        if has_blocks && is_archive(place.key) {
            remove_block(connection, place.key, place.position())?;
        }
        deleted += usize::from(has_row || is_latest);
    }
    Ok(deleted)
}

/// Removes the block that contains a position, if there is one.
fn remove_block(
    connection: &Connection,
    key: i64,
    (time, number): RowPosition,
) -> Result<(), Error> {
    let mut statement = connection.prepare_cached(
        "DELETE FROM blocks WHERE collection = ?1 AND (after_time, after_number) < (?2, ?3) AND (time, number) =
            (SELECT time, number FROM blocks WHERE collection = ?1 AND (time, number) >= (?2, ?3) ORDER BY time, number LIMIT 1)
         RETURNING document, shard",
    )?;
    let removed = statement.query_row([key, time, number], |it| <(Option<i64>, i64)>::try_from(it));
    let Some((document, shard)) = removed.optional()? else {
        return Ok(());
    };
    if shard == summaries::SHARD {
        connection
            .prepare_cached("DELETE FROM summaries WHERE id = ?")?
            .execute([document])?;
    } else if let Some(document) = document {
        connection
            .prepare_cached("INSERT INTO stale_documents VALUES (?, ?, ?)")?
            .execute([document, key, shard])?;
    }
    enqueue(connection, key)
}

fn enqueue(connection: &Connection, key: i64) -> Result<(), Error> {
    let mut statement = connection.prepare_cached("INSERT OR IGNORE INTO unindexed VALUES (?)")?;
    Ok(statement.execute([key]).map(drop)?)
}

/// Upgrades the schema if necessary, and adds a few blocks. Returns whether it should be called
/// again.
pub(super) fn step(connection: &Connection) -> Result<bool, Error> {
    schema::upgrade(connection, 2)?;

    let max = if is_latest(connection)? {
        MAX_SUMMARIES
    } else {
        0
    };
    let mut left = STEP_SUMMARIES;
    for _ in 0..STEP_COLLECTIONS {
        let Some(key) = next_collection(connection)? else {
            return Ok(false);
        };
        let mut layout = layout(connection, key)?;
        let gaps = layout.gaps();

        // Only documents share shards.
        let summarised = layout.0.extract_if(.., |it| it.shard == summaries::SHARD);
        let mut spare = max.saturating_sub(summarised.count());
        for gap in gaps {
            fill(connection, key, &mut layout, gap, &mut spare, &mut left)?;
        }
        if left == 0 {
            break;
        }
        connection
            .prepare_cached("DELETE FROM unindexed WHERE collection = ?")?
            .execute([key])?;
    }
    Ok(true)
}

/// Collections that have changed come before those of the migration.
fn next_collection(connection: &Connection) -> Result<Option<i64>, Error> {
    let value = |sql: &str| {
        connection
            .prepare_cached(sql)?
            .query_row([], |it| it.get::<_, Option<i64>>(0))
    };
    if let Some(key) = value("SELECT min(collection) FROM unindexed")? {
        return Ok(Some(key));
    }
    let Some(from) = value("SELECT next_collection FROM indexing")? else {
        return Ok(None);
    };

    let next = places::first(connection, from)?.map(|it| it.key);
    let next = next.filter(|it| is_archive(*it));
    connection
        .prepare_cached("UPDATE indexing SET next_collection = ? + 1")?
        .execute([next])?;
    next.map(|key| enqueue(connection, key).map(|()| key))
        .transpose()
}

/// Adds blocks in a gap, until the work that is `left` of the step is used up. The first `spare`
/// ones get summaries.
fn fill(
    connection: &Connection,
    key: i64,
    layout: &mut Layout,
    gap: Gap,
    spare: &mut usize,
    left: &mut usize,
) -> Result<(), Error> {
    let mut rest = gap.range;
    while *left > 0 {
        match count(connection, key, rest)? {
            BLOCK_ROWS => {}
            1.. if gap.is_inner => {}
            1.. => break,
            // The next block takes over the empty range, so that queries need not look there.
            0 => {
                connection
                    .prepare_cached(
                        "UPDATE blocks SET after_time = ?2, after_number = ?3
                         WHERE collection = ?1 AND time >= ?4 AND after_time = ?4 AND after_number = ?5",
                    )?
                    .execute(bounds(key, rest))?;
                break;
            }
        }

        if *spare > 0 {
            rest.after = add_summary(connection, key, rest)?;
            *spare -= 1;
            *left -= 1;
        } else {
            rest.after = add_document(connection, key, layout, rest)?;
            *left = left.saturating_sub(STEP_SUMMARIES / STEP_BLOCKS);
        }
    }
    Ok(())
}

/// Makes a block of the first rows in a range that has some, and returns its end.
fn add_summary(connection: &Connection, key: i64, range: Range) -> Result<RowPosition, Error> {
    let mut summary = Summary::default();
    let (end, is_intact) = read_rows(connection, key, range, |at, row| summary.push(at, row))?;
    let range = Range {
        through: end,
        ..range
    };
    summaries::add(connection, key, range, is_intact.then_some(&summary))?;
    Ok(end)
}

/// As [`add_summary`], with a document.
fn add_document(
    connection: &Connection,
    key: i64,
    layout: &mut Layout,
    range: Range,
) -> Result<RowPosition, Error> {
    let mut document = Document::new();
    let (end, is_intact) = read_rows(connection, key, range, |_, row| document.push(row))?;
    let after = range.after;
    let range = Range {
        after,
        through: end,
    };
    // A query would otherwise search all runs for each document that it finds.
    places::merge_range(connection, key, range)?;

    let shard = layout.add(range);
    let id = is_intact.then(|| documents::add(connection, &Prefix::new(key, shard), &document));
    let id = id.transpose()?;

    connection
        .prepare_cached(&format!(
            "INSERT INTO blocks (collection, {BLOCK_COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?)"
        ))?
        .execute(params![key, after.0, after.1, end.0, end.1, shard, id])?;
    Ok(end)
}

/// Passes the rows in a range to `push`, until it returns false or a row is damaged. Returns the
/// position of the last row, and whether it is intact.
pub(super) fn read_rows(
    connection: &Connection,
    key: i64,
    range: Range,
    mut push: impl FnMut(RowPosition, &Row) -> bool,
) -> Result<(RowPosition, bool), Error> {
    let mut statement =
        connection.prepare_cached(&format!("SELECT {COLUMNS} FROM rows WHERE number = ?"))?;
    let mut last = (range.after, true);
    places::walk(connection, (key, range, false), |place| {
        let found = statement.query_row([place.number], |it| Ok(row(it)));
        let found = found.optional()?.ok_or_else(|| missing_row(place.number))?;
        last = (place.position(), found.is_ok());
        Ok::<_, Error>(found.is_ok_and(|it| push(place.position(), &it)))
    })?;
    Ok(last)
}
