//! Checks one shard of the search index: each summary or document must have exactly the terms of
//! its rows.
//!
//! The rows are ordered by document and the postings by term, so they are compared by a sum of
//! hashes for each document. A document never changes, and its id is never used again. So the
//! steps need no common transaction: a document that is removed meanwhile is ignored.

use std::collections::BTreeMap;

use rusqlite::{Connection, OptionalExtension as _};
use serde::{Deserialize, Serialize};

use crate::Error;
use crate::index::{Block, Document, Prefix, Range, RowPosition};
use crate::sqlite::documents::offset;
use crate::sqlite::excerpts::damaged;
use crate::sqlite::indexing::{layout, read_rows};
use crate::sqlite::{is_upgraded, summaries};

/// How far the check of a shard has come.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Shard {
    key: i64,
    number: i64,
    /// For each document, the hashes of its rows' terms minus those of the postings read so far.
    /// `None` if it has a damaged row, whose repair removes the document.
    sums: BTreeMap<i64, Option<u64>>,
    /// The token at which the postings continue, once all rows are read.
    token: Option<String>,
    /// The end of the last block whose summary was checked.
    checked: Option<RowPosition>,
}

/// The collection and the number of the shard after this one.
pub(super) fn next(
    connection: &Connection,
    after: Option<(i64, i64)>,
) -> Result<Option<(i64, i64)>, Error> {
    if !is_upgraded(connection)? {
        return Ok(None);
    }

    let mut statement = connection.prepare_cached(
        "SELECT collection, shard FROM blocks WHERE collection >= ?1 AND (collection > ?1 OR shard > ?2) ORDER BY collection, shard LIMIT 1",
    )?;
    let found = statement.query_row(after.unwrap_or((i64::MIN, 0)), |it| {
        <(i64, i64)>::try_from(it)
    });
    match found.optional()? {
        next @ Some(_) if next <= after => Err(mismatch()),
        next => Ok(next),
    }
}

impl Shard {
    pub(super) const fn new((key, number): (i64, i64)) -> Self {
        Self {
            key,
            number,
            sums: BTreeMap::new(),
            token: None,
            checked: None,
        }
    }

    /// Returns `None` after the last step.
    pub(super) fn step(mut self, connection: &Connection) -> Result<Option<Self>, Error> {
        if self.number == summaries::SHARD {
            return self.check_summaries(connection);
        }

        if self.token.is_none() {
            let mut documents = self.documents(connection)?;
            self.sums.retain(|id, _| documents.remove(id).is_some());
            for (id, block) in documents.iter().take(STEP_BLOCKS) {
                let sum = self.sum_of_rows(connection, *block)?;
                self.sums.insert(*id, sum);
            }
            if documents.len() > STEP_BLOCKS {
                return Ok(Some(self));
            }
        }

        self.token = self.subtract_postings(connection)?;
        if self.token.is_some() {
            return Ok(Some(self));
        }

        let differs = |id: &i64| matches!(self.sums.get(id), Some(Some(1..)));
        if self.documents(connection)?.keys().any(differs) {
            return Err(mismatch());
        }
        Ok(None)
    }

    fn check_summaries(mut self, connection: &Connection) -> Result<Option<Self>, Error> {
        for _ in 0..STEP_SUMMARIES {
            let after = self.checked.unwrap_or(Range::ALL.after);
            match summaries::check(connection, self.key, after)? {
                Some((end, true)) if end > after => self.checked = Some(end),
                Some(_) => return Err(mismatch()),
                None => return self.documents(connection).map(|_| None),
            }
        }
        Ok(Some(self))
    }

    /// Fails if the blocks of the collection overlap.
    fn documents(&self, connection: &Connection) -> Result<BTreeMap<i64, Block>, Error> {
        let blocks = layout(connection, self.key)?.0;
        if !blocks
            .iter()
            .flat_map(|it| [it.range.after, it.range.through])
            .is_sorted()
        {
            return Err(mismatch());
        }

        let mut documents = BTreeMap::new();
        for block in blocks.into_iter().filter(|it| it.shard == self.number) {
            if let Some(id) = block.document
                && documents.insert(id, block).is_some()
            {
                return Err(mismatch());
            }
        }
        Ok(documents)
    }

    fn sum_of_rows(&self, connection: &Connection, block: Block) -> Result<Option<u64>, Error> {
        let mut document = Document::new();
        match read_rows(connection, self.key, block.range, |_, it| document.push(it))? {
            (_, false) => return Ok(None),
            (end, true) if end == block.range.through => {}
            _ => return Err(mismatch()),
        }

        let checksum = Prefix::new(self.key, self.number).checksums();
        let hashes = document.terms().flat_map(|(term, offsets)| {
            let token = checksum(term);
            offsets.map(move |it| hash(token, it))
        });
        Ok(Some(hashes.fold(0, u64::wrapping_add)))
    }

    /// Returns the token at which to continue.
    fn subtract_postings(&mut self, connection: &Connection) -> Result<Option<String>, Error> {
        let [first, last] = Prefix::new(self.key, self.number).bounds();
        let mut token = self.token.take().unwrap_or(first);
        let mut statement = connection
            .prepare_cached("SELECT doc, col, term FROM postings WHERE term >= ? AND term <= ?")?;
        let mut found = statement.query([&token, &last])?;
        let mut checksum = crc32fast::hash(token.as_bytes());
        let mut before_token = 0;
        let mut seen = 0;

        while let Some(it) = found.next()? {
            let next = it.get_ref(2)?.as_bytes().map_err(|_| mismatch())?;
            if next != token.as_bytes() {
                if next < token.as_bytes() {
                    return Err(mismatch());
                }
                if seen / LOOKUP_POSTINGS > before_token / LOOKUP_POSTINGS {
                    require_postings(connection, &token, seen - before_token)?;
                }

                str::from_utf8(next)
                    .map_err(|_| mismatch())?
                    .clone_into(&mut token);
                checksum = crc32fast::hash(next);
                before_token = seen;
                if seen >= STEP_POSTINGS {
                    return Ok(Some(token));
                }
            }

            seen += 1;
            let posting = hash(checksum, offset(it)?);
            if let Some(Some(sum)) = self.sums.get_mut(&it.get::<_, i64>(0)?) {
                *sum = sum.wrapping_sub(posting);
            }
        }
        Ok(None)
    }
}

/// A query finds a token through the directory of FTS5's pages, which a scan does not use.
fn require_postings(connection: &Connection, token: &str, count: i64) -> Result<(), Error> {
    let mut statement =
        connection.prepare_cached("SELECT count(*) FROM postings WHERE term = ?")?;
    if statement.query_row([token], |it| it.get::<_, i64>(0))? == count {
        Ok(())
    } else {
        Err(mismatch())
    }
}

/// Hashes a posting. The function is not linear, so two errors do not cancel each other in a sum.
const fn hash(token: u32, offset: usize) -> u64 {
    let mixed = ((token as u64) << 8 | offset as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 32).wrapping_mul(0xbf58_476d_1ce4_e5b9)
}

fn mismatch() -> Error {
    damaged("the search index does not match the rows")
}

/// The blocks whose rows one step reads.
const STEP_BLOCKS: usize = 2;
const STEP_SUMMARIES: usize = 8;
/// A step begins no further token after so many postings.
const STEP_POSTINGS: i64 = 8192;
/// One token is also looked up for so many postings, which is several times for each page.
const LOOKUP_POSTINGS: i64 = 256;
