//! Summarises the rows of busy archives in the transaction that writes them.
//!
//! [`super::indexing::step`] would count these rows, read them back, and split each message into
//! n-grams once for its sender and once for its recipient. It still handles all but plain appends.
//!
//! Bounds: besides the new rows, a transaction reads less than one block each of
//! [`STEP_COLLECTIONS`] archives.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;
use xmpp_rules::rows::{Change, Record, Row};

use super::indexing::{read_rows, tail};
use super::places::count;
use super::{is_archive, key, signed, summaries};
use crate::Error;
use crate::index::{BLOCK_ROWS, Range, RowPosition, STEP_COLLECTIONS, Summary};

/// With fewer new rows, most of a block would have to be read anyway.
const BURST_ROWS: usize = BLOCK_ROWS / 4;

struct New<'a> {
    position: RowPosition,
    row: &'a Row,
    /// Numbers the contents. Consecutive copies of a message share one.
    text: usize,
}

/// Must be called before the records are written, in their transaction. Returns the archives whose
/// new rows are all in blocks.
pub(super) fn summarise<'a>(
    connection: &Connection,
    records: impl Iterator<Item = &'a Record>,
) -> Result<BTreeSet<i64>, Error> {
    let mut added: BTreeMap<i64, Vec<New<'a>>> = BTreeMap::new();
    let mut edited = BTreeSet::new();
    let mut last = None;
    let mut text = 0;
    for record in records {
        match &record.change {
            Change::Put(of, row) if is_archive(key(*of)) => {
                text += usize::from(last.replace(&row.data) != Some(&row.data));
                added.entry(key(*of)).or_default().push(New {
                    position: (signed(row.id.time), signed(record.number)),
                    row,
                    text,
                });
            }
            Change::Erase(of, ..) | Change::Replace(of, _) => _ = edited.insert(key(*of)),
            // Hidden rows stay in their blocks until they are purged.
            Change::Put(..) | Change::EraseAll(_) | Change::Expire(..) => {}
        }
    }
    added.retain(|key, rows| rows.len() >= BURST_ROWS && !edited.contains(key));

    let grams = vec![OnceCell::new(); text + 1];
    let mut done = BTreeSet::new();
    for (key, mut rows) in added.into_iter().take(STEP_COLLECTIONS) {
        rows.sort_unstable_by_key(|it| it.position);
        for (range, summary) in blocks(connection, key, &rows, &grams)? {
            summaries::add(connection, key, range, Some(&summary))?;
            done.insert(key);
        }
    }
    Ok(done)
}

/// The blocks for the tail of an archive and all of its new rows, or else none.
fn blocks(
    connection: &Connection,
    key: i64,
    rows: &[New<'_>],
    grams: &[OnceCell<Vec<u8>>],
) -> Result<Vec<(Range, Summary)>, Error> {
    let tail = tail(connection, key)?;
    let old = count(connection, key, tail)?;
    if old == BLOCK_ROWS || old + rows.len() < BLOCK_ROWS {
        return Ok(Vec::new());
    }
    let spare = summaries::spare(connection, key)?;
    if spare == 0 {
        return Ok(Vec::new());
    }

    let mut summary = Summary::default();
    let (end, is_intact) = read_rows(connection, key, tail, |at, row| summary.push(at, row))?;
    if !is_intact || summary.is_large() || rows.first().is_none_or(|it| it.position <= end) {
        return Ok(Vec::new());
    }

    let mut blocks = Vec::new();
    let mut after = tail.after;
    for (new, left) in rows.iter().zip((0..rows.len()).rev()) {
        let own = grams[new.text].get_or_init(|| Summary::grams_of(new.row));
        summary.add(new.position, new.row, own);

        // The last block takes the remainder, which the next transaction would have to read.
        if left == 0 || summary.is_large() || summary.rows().min(left) >= BLOCK_ROWS {
            let through = new.position;
            blocks.push((Range { after, through }, std::mem::take(&mut summary)));
            after = through;
        }
    }

    if blocks.len() > spare {
        blocks.clear();
    }
    Ok(blocks)
}
