//! The terms of blocks in an inverted index.
//!
//! A block is a document of the FTS5 table `terms`, in which column *n* has the terms of row *n*.
//! That makes one entry for each term of a block and not of each row, so a block is added and
//! removed several times faster. The table stores no text, and `postings` reads it.
//!
//! The document of a removed block is *stale* until a purge has overwritten its entries (FTS5's
//! `secure-delete`).

use std::collections::HashMap;
use std::sync::LazyLock;

use rusqlite::{Connection, OptionalExtension as _, params, params_from_iter};

use super::is_upgraded;
use crate::Error;
use crate::index::{BLOCK_ROWS, Document, Prefix, Term};

static TERM_COLUMNS: LazyLock<String> = LazyLock::new(|| {
    (0..BLOCK_ROWS)
        .map(|it| format!("r{it}"))
        .collect::<Vec<_>>()
        .join(", ")
});

pub(super) fn create(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(&format!(
        "CREATE VIRTUAL TABLE terms USING fts5 ({}, content = '', columnsize = 0, detail = column, tokenize = ascii);
         INSERT INTO terms (terms, rank) VALUES ('secure-delete', 1);
         CREATE VIRTUAL TABLE postings USING fts5vocab (terms, instance);",
        *TERM_COLUMNS
    ))
}

/// Returns the id of the new document.
pub(super) fn add(
    connection: &Connection,
    prefix: &Prefix,
    document: &Document,
) -> Result<i64, Error> {
    let mut columns = vec![String::new(); BLOCK_ROWS];
    for (term, offsets) in document.terms() {
        let token = prefix.token(term) + " ";
        offsets.for_each(|it| columns[it].push_str(&token));
    }

    // `RETURNING` would open a savepoint, at which FTS5 writes a segment.
    connection
        .prepare_cached("UPDATE indexing SET last_document = last_document + 1")?
        .execute([])?;
    let id = connection
        .prepare_cached("SELECT last_document FROM indexing")?
        .query_row([], |it| it.get(0))?;
    change_terms(connection, "NULL", id, &columns)?;
    Ok(id)
}

/// For each document of a shard, a bit for each row that has all terms, if there is such a row.
pub(super) fn candidates(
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
