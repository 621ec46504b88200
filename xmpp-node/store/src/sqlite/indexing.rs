//! The blocks of [`crate::index`] in SQLite.
//!
//! A block is a document of the FTS5 table `terms`, in which column *n* has the terms of row *n*.
//! That makes one entry for each term of a block and not of each row, so a block is added and
//! removed several times faster. The table stores no text, and `postings` reads it.
//!
//! The document of a removed block is *stale* until a purge has overwritten its entries (FTS5's
//! `secure-delete`). `unindexed` lists the collections that may need a block. The migration adds
//! all collections to it, from `indexing.next_collection` on.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use rusqlite::{Connection, OptionalExtension as _, params, params_from_iter};
use xmpp_core::modules::store::{Change, Content, Record};

use super::reading::{COLUMNS, row};
use super::{NUMBER_BITS, UPGRADE, content_key, is_upgraded, key, signed};
use crate::Error;
use crate::index::{
    BLOCK_ROWS, Block, Document, Gap, Layout, Prefix, Range, RowPosition, STEP_BLOCKS,
    STEP_COLLECTIONS, Span, Term,
};

/// The rows of a collection in a range, for the values of [`bounds`].
pub(super) const IN_RANGE: &str =
    "rows INDEXED BY places WHERE collection = ?1 AND time BETWEEN ?2 AND ?4
    AND (time > ?2 OR number > ?3) AND (time < ?4 OR number <= ?5)";

/// What [`block_of`] reads.
const BLOCK_COLUMNS: &str = "after_time, after_number, time, number, shard, document";
/// The blocks that a query loads at first.
const FIRST_BLOCKS: usize = 4;

static TERM_COLUMNS: LazyLock<String> = LazyLock::new(|| {
    (0..BLOCK_ROWS)
        .map(|it| format!("r{it}"))
        .collect::<Vec<_>>()
        .join(", ")
});

pub(super) const fn bounds(key: i64, Range { after, through }: Range) -> [i64; 5] {
    [key, after.0, after.1, through.0, through.1]
}

const fn is_archive(key: i64) -> bool {
    key >> NUMBER_BITS << NUMBER_BITS == content_key(Content::Messages)
}

/// Calls `visit` with the position and the tag of each row in a range that may have all terms, in
/// order, until it returns false.
pub(super) fn walk<E: From<rusqlite::Error>>(
    connection: &Connection,
    (key, range, backwards): (i64, Range, bool),
    terms: &[Term],
    mut visit: impl FnMut(RowPosition, i64) -> Result<bool, E>,
) -> Result<(), E> {
    let order = if backwards { "DESC" } else { "ASC" };
    let mut statement = connection.prepare_cached(&format!(
        "SELECT time, number, tag FROM {IN_RANGE} ORDER BY time {order}, number {order}"
    ))?;
    let entry = |it: &rusqlite::Row<'_>| Ok(((it.get(0)?, it.get(1)?), it.get(2)?));
    let is_indexed = !terms.is_empty() && is_upgraded(connection)?;

    let mut shards = BTreeMap::new();
    let mut rest = Some(range);
    let mut count = FIRST_BLOCKS;
    while let Some(range) = rest.take() {
        let mut spans = vec![Span::Scanned(range)];
        if is_indexed {
            (spans, rest) = next_spans(connection, (key, range, backwards), count)?;
            count = count.saturating_mul(4);
        } else if range.after >= range.through {
            break;
        }

        for span in spans {
            let (block, document) = match span {
                Span::Indexed(block, document) => (block, document),
                Span::Scanned(range) => {
                    for found in statement.query_map(bounds(key, range), entry)? {
                        let (position, tag) = found?;
                        if !visit(position, tag)? {
                            return Ok(());
                        }
                    }
                    continue;
                }
            };

            let masks = match shards.entry(block.shard) {
                Entry::Occupied(it) => it.into_mut(),
                Entry::Vacant(it) => it.insert(candidates(connection, key, block.shard, terms)?),
            };
            let Some(&mask) = masks.get(&document) else {
                continue;
            };

            let found = statement.query_map(bounds(key, block.range), entry)?;
            let found: Vec<(RowPosition, i64)> =
                found.take(BLOCK_ROWS).collect::<Result<_, _>>()?;
            for (at, (position, tag)) in found.iter().copied().enumerate() {
                let offset = if backwards { found.len() - 1 - at } else { at };
                if mask >> offset & 1 == 1 && range.contains(position) && !visit(position, tag)? {
                    return Ok(());
                }
            }
        }
    }
    Ok(())
}

/// The spans up to the end of the next `count` blocks in a range, and the rest of that range. Most
/// queries end within a few blocks, and a large archive has thousands.
fn next_spans(
    connection: &Connection,
    (key, range, backwards): (i64, Range, bool),
    count: usize,
) -> rusqlite::Result<(Vec<Span>, Option<Range>)> {
    let order = if backwards { "DESC" } else { "ASC" };
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {BLOCK_COLUMNS} FROM blocks
         WHERE collection = ?1 AND (time, number) > (?2, ?3) AND (after_time, after_number) < (?4, ?5)
         ORDER BY time {order}, number {order}"
    ))?;
    let found = statement.query_map(bounds(key, range), block_of)?;
    let mut blocks: Vec<Block> = found.take(count).collect::<Result<_, _>>()?;

    let split = |at| {
        (
            Range {
                through: at,
                ..range
            },
            Range { after: at, ..range },
        )
    };
    let (part, rest) = match blocks.get(count - 1).map(|it| it.range) {
        Some(last) if backwards && last.after > range.after => {
            let (older, newer) = split(last.after);
            (newer, Some(older))
        }
        Some(last) if !backwards && last.through < range.through => {
            let (older, newer) = split(last.through);
            (older, Some(newer))
        }
        _ => (range, None),
    };

    if backwards {
        blocks.reverse();
    }
    Ok((Layout(blocks).spans(part, backwards), rest))
}

/// For each document of a shard, a bit for each row that has all terms, if there is such a row.
fn candidates(
    connection: &Connection,
    key: i64,
    shard: i64,
    terms: &[Term],
) -> rusqlite::Result<HashMap<i64, u128>> {
    let mut common: Option<HashMap<i64, u128>> = None;
    for term in terms {
        let mut masks = postings(connection, &Prefix::new(key, shard).token(*term))?;
        if let Some(common) = &common {
            masks.retain(|document, mask| {
                *mask &= common.get(document).unwrap_or(&0);
                *mask != 0
            });
        }

        if common.insert(masks).is_empty() {
            break;
        }
    }
    Ok(common.unwrap_or_default())
}

/// For each document with a token, a bit for each row that has it.
fn postings(connection: &Connection, token: &str) -> rusqlite::Result<HashMap<i64, u128>> {
    let mut statement =
        connection.prepare_cached("SELECT doc, col FROM postings WHERE term = ?")?;
    let mut found = statement.query([token])?;
    let mut masks = HashMap::new();
    while let Some(it) = found.next()? {
        *masks.entry(it.get(0)?).or_insert(0) |= 1 << offset(it)?;
    }
    Ok(masks)
}

/// The offset of the row in a result of `postings`, whose second value is the column.
pub(super) fn offset(posting: &rusqlite::Row<'_>) -> rusqlite::Result<usize> {
    let column = posting.get_ref(1)?.as_str().ok();
    let offset = column.and_then(|it| it.strip_prefix('r')?.parse().ok());
    (offset.filter(|it| *it < BLOCK_ROWS)).ok_or(rusqlite::Error::IntegralValueOutOfRange(1, -1))
}

pub(super) fn layout(connection: &Connection, key: i64) -> rusqlite::Result<Layout> {
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {BLOCK_COLUMNS} FROM blocks WHERE collection = ? ORDER BY time, number"
    ))?;
    let blocks = statement.query_map([key], block_of)?;
    blocks.collect::<Result<_, _>>().map(Layout)
}

fn block_of(columns: &rusqlite::Row<'_>) -> rusqlite::Result<Block> {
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
    let mut last = connection.prepare_cached(
        "SELECT time, number FROM blocks WHERE collection = ? ORDER BY time DESC, number DESC LIMIT 1",
    )?;
    for (key, mut positions) in added {
        let after = last.query_row([key], |it| it.try_into()).optional()?;
        let tail = Range {
            after: after.unwrap_or(Range::ALL.after),
            ..Range::ALL
        };
        positions.retain(|it| !tail.contains(*it));
        for position in &positions {
            remove_block(connection, key, *position)?;
        }
        if !positions.is_empty() || count(connection, key, tail)? == BLOCK_ROWS {
            enqueue(connection, key)?;
        }
    }
    Ok(())
}

/// Runs a `DELETE` of rows, and removes their blocks. Returns the number of rows.
pub(super) fn delete(connection: &Connection, sql: &str, values: &[i64]) -> Result<usize, Error> {
    let mut statement =
        connection.prepare_cached(&format!("{sql} RETURNING collection, time, number"))?;
    let deleted = statement.query_map(params_from_iter(values), |it| it.try_into())?;
    let deleted: Vec<(i64, i64, i64)> = deleted.collect::<Result<_, _>>()?;
    if is_upgraded(connection)? {
        for (key, time, number) in deleted.iter().filter(|it| is_archive(it.0)) {
            remove_block(connection, *key, (*time, *number))?;
        }
    }
    Ok(deleted.len())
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
    if let Some(document) = document {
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

/// Counts the rows in a range, up to those of a block.
fn count(connection: &Connection, key: i64, range: Range) -> Result<usize, Error> {
    let sql = format!("SELECT count(*) FROM (SELECT 1 FROM {IN_RANGE} LIMIT {BLOCK_ROWS})");
    let mut statement = connection.prepare_cached(&sql)?;
    Ok(statement.query_row(bounds(key, range), |it| it.get::<_, u32>(0))? as usize)
}

/// Overwrites the entries of one stale document. Returns whether there was one.
pub(super) fn purge(connection: &Connection) -> Result<bool, Error> {
    if !is_upgraded(connection)? {
        return Ok(false);
    }
    let mut take = connection.prepare_cached(
        "DELETE FROM stale_documents WHERE document = (SELECT min(document) FROM stale_documents) RETURNING *",
    )?;
    let stale = take.query_row([], |it| <(i64, i64, i64)>::try_from(it));
    let Some((document, key, shard)) = stale.optional()? else {
        return Ok(false);
    };
    // FTS5 needs the terms to delete them, and the rows are gone.
    let [first, last] = Prefix::new(key, shard).bounds();
    let mut statement = connection.prepare_cached(
        "SELECT term, col FROM postings WHERE term >= ? AND term <= ? AND doc = ?",
    )?;
    let mut found = statement.query(params![first, last, document])?;
    let mut columns = vec![String::new(); BLOCK_ROWS];
    while let Some(it) = found.next()? {
        columns[offset(it)?].extend([&it.get::<_, String>(0)?, " "]);
    }
    drop(found);
    change_terms(connection, "'delete'", document, &columns)?;
    Ok(true)
}

/// Runs a command of FTS5 for a document; `NULL` inserts it.
fn change_terms(
    connection: &Connection,
    command: &str,
    document: i64,
    columns: &[String],
) -> Result<(), Error> {
    let names = &*TERM_COLUMNS;
    let values = ", ?".repeat(BLOCK_ROWS);
    let sql = format!("INSERT INTO terms (terms, rowid, {names}) VALUES ({command}, ?{values})");
    let values =
        std::iter::once(&document as &dyn rusqlite::ToSql).chain(columns.iter().map(|it| it as _));
    connection
        .prepare_cached(&sql)?
        .execute(params_from_iter(values))?;
    Ok(())
}

/// Upgrades the schema if necessary, and adds a few blocks. Returns whether it should be called
/// again.
pub(super) fn step(connection: &Connection) -> Result<bool, Error> {
    if !is_upgraded(connection)? {
        connection.execute_batch(&format!(
            "{UPGRADE}
             CREATE VIRTUAL TABLE terms USING fts5 ({}, content = '', columnsize = 0, detail = column, tokenize = ascii);
             INSERT INTO terms (terms, rank) VALUES ('secure-delete', 1);
             CREATE VIRTUAL TABLE postings USING fts5vocab (terms, instance);",
            *TERM_COLUMNS
        ))?;
    }
    let mut left = STEP_BLOCKS;
    for _ in 0..STEP_COLLECTIONS {
        let Some(key) = next_collection(connection)? else {
            return Ok(false);
        };
        let mut layout = layout(connection, key)?;
        for gap in layout.gaps() {
            fill(connection, key, &mut layout, gap, &mut left)?;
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
    let next = value(
        "SELECT (SELECT min(collection) FROM rows WHERE collection >= next_collection) FROM indexing",
    )?;
    let next = next.filter(|it| is_archive(*it));
    connection
        .prepare_cached(
            "UPDATE indexing SET next_collection = ? + 1 WHERE next_collection IS NOT NULL",
        )?
        .execute([next])?;
    next.map(|key| enqueue(connection, key).map(|()| key))
        .transpose()
}

/// Adds at most `left` blocks in a gap, and subtracts them.
fn fill(
    connection: &Connection,
    key: i64,
    layout: &mut Layout,
    gap: Gap,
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
        rest.after = add_block(connection, key, layout, rest)?;
        *left -= 1;
    }
    Ok(())
}

/// Makes a block of the first rows in a range that has some, and returns its end.
fn add_block(
    connection: &Connection,
    key: i64,
    layout: &mut Layout,
    mut range: Range,
) -> Result<RowPosition, Error> {
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {COLUMNS} FROM {IN_RANGE} ORDER BY time, number"
    ))?;
    let mut found = statement.query(bounds(key, range))?;
    let mut document = Document::new();
    let mut is_damaged = false;
    while let Some(it) = found.next()? {
        range.through = (it.get(0)?, it.get(1)?);
        let row = row(it);
        is_damaged = row.is_err();
        if !row.is_ok_and(|it| document.push(&it)) {
            break;
        }
    }
    drop(found);
    let shard = layout.add(range);
    let mut id = None;
    if !is_damaged {
        let prefix = Prefix::new(key, shard);
        let mut columns = vec![String::new(); BLOCK_ROWS];
        for (term, offsets) in document.terms() {
            let token = prefix.token(term) + " ";
            offsets.for_each(|it| columns[it].push_str(&token));
        }
        // `RETURNING` would open a savepoint, at which FTS5 writes a segment.
        connection
            .prepare_cached("UPDATE indexing SET last_document = last_document + 1")?
            .execute([])?;
        let new = connection
            .prepare_cached("SELECT last_document FROM indexing")?
            .query_row([], |it| it.get(0))?;
        change_terms(connection, "NULL", new, &columns)?;
        id = Some(new);
    }
    let Range { after, through } = range;
    connection
        .prepare_cached("INSERT INTO blocks VALUES (?, ?, ?, ?, ?, ?, ?)")?
        .execute(params![
            key, through.0, through.1, after.0, after.1, shard, id
        ])?;
    Ok(through)
}
