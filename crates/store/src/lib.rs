//! The databases that take the records of the journal, and answer queries.
//! [`xmpp_rules::rows::Model`] defines what both mean.
//!
//! All calls block, so a node makes them on threads. A database keeps erasures for ever, as a few
//! numbers without text: so [`Database::read`] can bring a copy of any age up to date. From schema
//! version 2 on, an erasure of single rows replaces an earlier one of the same ids, so a row that
//! is erased and added again any number of times takes constant space.
//!
//! A replacement changes its row in place, and is noted among the erasures. [`Database::read`] then
//! returns the new content twice: under the number of the row, and under that of the replacement.

mod comparison;
mod holes;
mod index;
mod postgresql;
#[cfg(test)]
#[path = "../../../tests/seeds.rs"]
mod seeds;
mod shared;
mod sqlite;
#[cfg(test)]
mod suite;

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use xmpp_rules::rows::{
    Answer, Collection, Failure, MAX_PAGE_ROWS, PAGE_BYTES, Page, Query, Record, Row,
};

pub use self::comparison::{Excerpt, Merged, Quality};
pub use self::holes::Holes;
pub use self::shared::{Epoch, Found, Owner, Shared, postgresql};
pub use self::sqlite::{IndexCheck, IndexPosition, Lost, Sqlite};

/// [`Database::read`] takes no further record once it has so many bytes, counted by
/// [`Record::size`].
pub const BATCH_BYTES: u64 = 384 << 10;
/// How long a database works on one query.
pub const MAX_QUERY_TIME: Duration = Duration::from_secs(2);

/// A database of one cluster. Several threads may read while one writes.
///
/// # Errors
/// Each call fails with an [`Error`] if the database does. A write that fails has no effect, or its
/// whole effect.
pub trait Database: Send + Sync {
    /// The number of the last record that was written; 0 if there was none.
    fn cursor(&self) -> Result<u64, Error>;

    /// Writes the records above the cursor, and raises the cursor to [`Batch::through`], in one
    /// transaction. Returns the cursor. What the records erase is hidden at once. Fails with
    /// [`Error::Gap`] if the cursor is below [`Batch::after`].
    fn write(&self, batch: &Batch) -> Result<u64, Error>;

    /// As [`Self::write`], and does the work of [`Self::index`] that is cheaper while the records
    /// are in memory. That takes more space, but never upgrades the schema.
    fn write_and_index(&self, batch: &Batch) -> Result<u64, Error> {
        self.write(batch)
    }

    /// Hides what these later records erase, and leaves the cursor where it is: they are written
    /// again in their turn. So a database without space can get some by [`Self::purge`].
    /// Returns false if it cannot do that.
    fn erase_ahead(&self, _erasures: &[Record]) -> Result<bool, Error> {
        Ok(false)
    }

    /// Replaces the rows in the range of a batch by those of the batch. Only a database that
    /// reports [`Error::Row`] can do that.
    fn replace(&self, _batch: &Batch) -> Result<(), Error> {
        Err(Error::Failed(
            "this database does not support replacing rows".to_owned(),
        ))
    }

    /// Makes all that was written survive a power cut, and returns the cursor that does.
    fn sync(&self) -> Result<u64, Error>;

    /// Answers a query. After [`MAX_QUERY_TIME`], it answers with the rows that it has found, or
    /// with [`Failure::Unavailable`].
    fn query(&self, query: &Query) -> Result<Answer, Error>;

    /// Answers a query as if this batch had been written, and changes nothing. The batch needs only
    /// the records that affect the collection. Fails with [`Error::Gap`] if the cursor is below
    /// [`Batch::after`]. Not every database takes a batch with records.
    fn query_with(&self, unwritten: &Batch, query: &Query) -> Result<Answer, Error> {
        match self.cursor()? {
            cursor if cursor < unwritten.through => Err(Error::Gap(cursor)),
            _ => self.query(query),
        }
    }

    /// The collections that have rows, without those that are erased as a whole. It takes a step
    /// for each of them.
    fn collections(&self) -> Result<Vec<Collection>, Error> {
        Err(Error::Failed(
            "this database does not support listing collections".to_owned(),
        ))
    }

    /// Reads the erasures and the rows that are not erased, with numbers above `after` and up to
    /// `through` and the cursor. It may stop earlier, but advances if it can: the next call
    /// continues after [`Batch::through`].
    fn read(&self, after: u64, through: u64) -> Result<Batch, Error>;

    /// As [`Self::read`], but it skips what is damaged, and returns those errors with the rest.
    fn inspect(&self, after: u64, through: u64) -> Result<(Excerpt, Vec<Error>), Error> {
        Ok((Excerpt::unverified(self.read(after, through)?), Vec::new()))
    }

    /// The numbers of those records that this database is known to lack rightly, because a later
    /// erasure covers or repeats them.
    fn obsolete(&self, _records: &[Record]) -> Result<BTreeSet<u64>, Error> {
        Ok(BTreeSet::new())
    }

    /// Does a bounded step of checking the indexes against the rows. Returns `None` after the last
    /// one, and fails with [`Error::Damaged`] if they differ.
    fn check(&self, _progress: IndexCheck) -> Result<Option<IndexCheck>, Error> {
        Ok(None)
    }

    /// Does a bounded step of searching the index for lost rows with these numbers.
    fn lost(&self, _holes: &Holes, _after: IndexPosition) -> Result<Lost, Error> {
        Ok(Lost::default())
    }

    /// Removes a few of the erased rows for good. Returns whether it should be called again; if
    /// not, their text is gone, also from the index.
    fn purge(&self) -> Result<bool, Error>;

    /// Packs a few rows closer together, to free the space of rows that were erased between them.
    /// Returns whether it should be called again. A whole pass rewrites all rows, so one begins
    /// only with `may_begin`.
    fn compact(&self, _may_begin: bool) -> Result<bool, Error> {
        Ok(false)
    }

    /// Does a bounded step of index maintenance, and returns whether it should be called again.
    /// Queries are correct without it.
    ///
    /// The first call upgrades the schema to version 2, so a node calls it only from level 6 on.
    fn index(&self) -> Result<bool, Error> {
        Ok(false)
    }

    /// Upgrades the schema to the latest version, without reading any row. A node calls it only
    /// from level 8 on.
    fn upgrade(&self) -> Result<(), Error> {
        Ok(())
    }

    /// The bytes that the database takes on its disk.
    fn bytes(&self) -> Result<u64, Error>;
}

/// All that a database needs of a range of numbers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// The number before the range.
    pub after: u64,
    /// The last number of the range.
    pub through: u64,
    /// The range's records in ascending order. Rows that were erased since may be missing, and so
    /// may erasures that were repeated since.
    pub records: Vec<Record>,
}

/// Why a database has not done its work.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The batch begins above this cursor.
    #[error("the store is missing the records after number {0}")]
    Gap(u64),
    /// The database belongs to the cluster with this id.
    #[error("the store belongs to another cluster, {0}")]
    Foreign(String),
    /// The schema has this version, which a later release has written.
    #[error("the store has schema version {0}, which requires a later release")]
    TooNew(u32),
    /// The content is not what was written.
    #[error("the store is damaged: {0}")]
    Damaged(String),
    /// The row of the record with this number is not what was written. [`Database::replace`] mends
    /// it.
    #[error("row {0} of the store is damaged")]
    Row(u64),
    /// The disk has no space.
    #[error("the store has no space: {0}")]
    Full(String),
    /// Any other cause, which may pass.
    #[error("{0}")]
    Failed(String),
}

/// Gathers the rows that a query selects, in its direction: one more than its page takes, or only
/// their number.
struct Selection<'a> {
    query: &'a Query,
    rows: Vec<Row>,
    bytes: usize,
    count: u64,
    /// Whether the selection needs no further row.
    is_full: bool,
}

impl<'a> Selection<'a> {
    const fn new(query: &'a Query) -> Self {
        Self {
            query,
            rows: Vec::new(),
            bytes: 0,
            count: 0,
            is_full: false,
        }
    }

    /// Takes a row if it matches. Returns whether more are needed.
    fn offer(&mut self, row: Row) -> bool {
        if !self.query.matches(&row) {
            return true;
        }
        self.count += 1;
        if self.query.limit == 0 {
            return true;
        }
        let fits =
            self.count <= self.query.limit.min(MAX_PAGE_ROWS).into() && self.bytes < PAGE_BYTES;
        self.bytes += row.data.0.len();
        self.rows.push(row);
        self.is_full = !fits;
        fits
    }

    fn page(self) -> Page {
        match self.query.limit {
            0 => Page {
                rows: Vec::new(),
                is_complete: self.count == 0,
                count: Some(self.count),
            },
            _ => self.query.page(self.rows),
        }
    }

    /// The answer of a query that has run out of time. The client can continue after its rows, if
    /// it has any.
    fn cut_short(self) -> Answer {
        if self.query.limit > 0 && self.rows.is_empty() {
            return Err(Failure::Unavailable);
        }
        Ok(Page {
            rows: self.query.page(self.rows).rows,
            is_complete: false,
            count: None,
        })
    }
}
