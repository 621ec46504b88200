//! The transactions of the writer: they write records, and run the steps of purging and indexing.

use std::collections::BTreeSet;
use std::time::Duration;

use rusqlite::{CachedStatement, Connection, TransactionBehavior, params};
use xmpp_rules::rows::{Change, Collection, Content, Record, Row};

use super::places::{self, Place, PlaceWriter};
use super::purging::{pack, purge_collections, purge_times, shrink};
use super::{
    BUSY_TIMEOUT, Writer, bursts, checksum, content_key, cursor, documents, indexing, is_latest,
    is_upgraded, key, signed, tag_key,
};
use crate::{Batch, Error};

/// The kinds of erasures.
pub(super) const ROWS: i64 = 0;
pub(super) const COLLECTION: i64 = 1;
pub(super) const TIME: i64 = 2;
pub(super) const REPLACEMENT: i64 = 3;

pub(super) const INSERT: &str = "INSERT INTO rows VALUES (?, ?, ?, ?, ?, ?, ?)";

impl Writer {
    pub(super) fn write(&mut self, batch: &Batch, may_index: bool) -> Result<u64, Error> {
        let transaction = self
            .connection
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        let old = cursor(&transaction)?;
        if batch.after > old {
            return Err(Error::Gap(old));
        }
        if batch.through <= old {
            return Ok(old);
        }
        let mut inserter = Inserter::new(&transaction, &batch.records)?;
        let is_upgraded = is_upgraded(&transaction)?;
        let mut records = batch
            .records
            .iter()
            .filter(|it| (old + 1..=batch.through).contains(&it.number))
            .peekable();

        let indexed = if may_index && is_latest(&transaction)? {
            bursts::summarise(&transaction, records.clone())?
        } else {
            BTreeSet::new()
        };
        let added = records
            .clone()
            .filter(|it| matches!(it.change, Change::Put(of, _) if !indexed.contains(&key(of))));

        while let Some(record) = records.next() {
            if let Change::Put(collection, row) = &record.change {
                inserter.insert(record.number, *collection, row)?;
            } else {
                self.has_remains |= !records.peek().is_some_and(|next| is_update(record, next));
                let note = erase(&transaction, record)?;
                if is_upgraded && note[1] == ROWS {
                    supersede(&transaction, note)?;
                }
                transaction
                    .prepare_cached("INSERT INTO erasures VALUES (?, ?, ?, ?, ?, ?)")?
                    .execute(note)?;
            }
        }
        drop(inserter);

        places::merge(&transaction, batch.records.len())?;
        indexing::note_added(&transaction, added)?;
        transaction
            .prepare_cached("UPDATE store SET cursor = ?")?
            .execute([signed(batch.through)])?;
        transaction.commit()?;
        Ok(batch.through)
    }

    pub(super) fn index(&mut self) -> Result<bool, Error> {
        let transaction = self
            .connection
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        let has_purged = documents::purge(&transaction)?;
        self.has_remains |= has_purged;
        let has_more = has_purged || indexing::step(&transaction)?;
        transaction.commit()?;
        Ok(has_more)
    }

    pub(super) fn erase_ahead(&mut self, erasures: &[Record]) -> Result<(), Error> {
        let transaction = self
            .connection
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        for record in erasures {
            erase(&transaction, record)?;
        }
        self.has_remains = true;
        Ok(transaction.commit()?)
    }

    /// Lets `read` see a batch in a transaction that is rolled back. Its pages stay in memory, so
    /// it needs no space on the disk.
    pub(super) fn preview<T>(
        &mut self,
        batch: &Batch,
        read: impl FnOnce(&mut Connection) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let connection = &mut self.connection;
        let previewed = || {
            connection.execute_batch("PRAGMA cache_spill = OFF; BEGIN IMMEDIATE")?;
            let old = cursor(connection)?;
            if batch.after > old {
                return Err(Error::Gap(old));
            }
            for record in batch.records.iter().filter(|it| it.number > old) {
                if let Change::Put(collection, row) = &record.change {
                    Inserter::new(connection, &[])?.insert(record.number, *collection, row)?;
                } else {
                    erase(connection, record)?;
                }
            }
            indexing::note_added(
                connection,
                batch.records.iter().filter(|it| it.number > old),
            )?;
            read(connection)
        };
        let result = { previewed }();
        // An interrupted statement may have ended the transaction.
        if !self.connection.is_autocommit() {
            self.connection.execute_batch("ROLLBACK")?;
        }
        self.connection.execute_batch("PRAGMA cache_spill = ON")?;
        result
    }

    /// A page has rows of many collections, and new rows go only to the last page. So erasing a
    /// collection frees few pages by itself.
    pub(super) fn compact(&mut self, may_begin: bool) -> Result<bool, Error> {
        let begins = || (may_begin && std::mem::take(&mut self.is_sparse)).then_some(0);
        let Some(after) = self.packed.or_else(begins) else {
            return Ok(false);
        };
        self.packed = Some(after);
        let transaction = self
            .connection
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        let last = pack(&transaction, after)?;
        shrink(&transaction)?;
        transaction.commit()?;
        (self.packed, self.has_remains) = (last, true);
        Ok(true)
    }

    pub(super) fn replace(&mut self, batch: &Batch) -> Result<(), Error> {
        let transaction = self
            .connection
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        for record in &batch.records {
            // The row stays damaged, and is fetched again when it is read next.
            if is_outdated(&transaction, record)? {
                return Ok(());
            }
        }

        let rows: Vec<Place> = transaction
            .prepare(
                "SELECT collection, time, number, tag FROM rows WHERE number > ? AND number <= ?",
            )?
            .query_map([batch.after, batch.through].map(signed), Place::of)?
            .collect::<Result<_, _>>()?;
        let deleted = indexing::delete(&transaction, &rows)?;
        // The row may have been erased here, but not yet where the batch comes from.
        for record in batch.records.iter().filter(|_| deleted > 0) {
            if let Change::Put(collection, row) = &record.change {
                Inserter::new(&transaction, &[])?.insert(record.number, *collection, row)?;
            }
        }
        indexing::note_added(&transaction, batch.records.iter())?;
        self.has_remains = true;
        Ok(transaction.commit()?)
    }

    pub(super) fn purge(&mut self) -> Result<bool, Error> {
        let transaction = self
            .connection
            .transaction_with_behavior(TransactionBehavior::Immediate)?;
        // Space goes back as soon as it is free, and not only after the last row.
        let has_shrunk = shrink(&transaction)?;
        let has_deleted = purge_collections(&transaction)?;
        self.is_sparse |= has_deleted;
        if has_deleted
            || purge_times(&transaction)?
            || documents::purge(&transaction)?
            || has_shrunk
        {
            self.has_remains = true;
            transaction.commit()?;
            return Ok(true);
        }
        drop(transaction);
        self.has_remains = self.has_remains && !self.truncate(BUSY_TIMEOUT)?;
        Ok(self.has_remains)
    }

    /// Copies the WAL into the file and empties it. Returns false if a reader still needs it after
    /// this time.
    pub(super) fn truncate(&self, timeout: Duration) -> Result<bool, Error> {
        self.connection.busy_timeout(timeout)?;
        let is_busy = self
            .connection
            .query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |it| {
                it.get::<_, bool>(0)
            });
        self.connection.busy_timeout(BUSY_TIMEOUT)?;
        Ok(!is_busy?)
    }
}

/// Adds rows with their entries.
struct Inserter<'a> {
    statement: CachedStatement<'a>,
    place_writer: PlaceWriter<'a>,
}

impl<'a> Inserter<'a> {
    /// See [`PlaceWriter::new`].
    fn new(connection: &'a Connection, records: &[Record]) -> rusqlite::Result<Self> {
        Ok(Self {
            statement: connection.prepare_cached(INSERT)?,
            place_writer: PlaceWriter::new(connection, records)?,
        })
    }

    fn insert(&mut self, number: u64, collection: Collection, row: &Row) -> rusqlite::Result<()> {
        let key = key(collection);
        let time = signed(row.id.time);
        let number = signed(number);
        let tag = tag_key(row.id.tag);
        let data = &row.data.0[..];
        let checksum = checksum(key, row.id, &row.peer, data);

        self.statement
            .execute(params![number, key, time, tag, checksum, row.peer, data])?;
        self.place_writer.add(Place {
            key,
            time,
            number,
            tag,
        })
    }
}

/// Gives the rows with the id of `new` its content, under the numbers that they have.
fn overwrite(connection: &Connection, collection: Collection, new: &Row) -> Result<(), Error> {
    let rows = places::named(connection, key(collection), new.id, new.id.tag)?;
    indexing::delete(connection, &rows)?;

    let mut inserter = Inserter::new(connection, &[])?;
    for place in rows {
        inserter.insert(place.number.cast_unsigned(), collection, new)?;
    }
    Ok(())
}

/// Whether a record from another database has a message that was replaced in this one.
fn is_outdated(connection: &Connection, record: &Record) -> Result<bool, Error> {
    let Change::Put(of, Row { id, .. }) = record.change else {
        return Ok(false);
    };

    let mut later = connection.prepare(
        "SELECT 1 FROM erasures WHERE number > ? AND kind = ? AND collection = ? AND time = ? AND first = ?",
    )?;
    let note = [
        signed(record.number),
        REPLACEMENT,
        key(of),
        signed(id.time),
        tag_key(id.tag),
    ];
    Ok(!record.change.is_tombstone() && later.exists(note)?)
}

/// Whether two records give an item, such as a read marker, a new value. That is frequent, and the
/// old value is not worth a checkpoint.
fn is_update(erasure: &Record, next: &Record) -> bool {
    matches!(&next.change, Change::Put(of, row) if matches!(of.content, Content::Items | Content::References) && erasure.change == Change::erase(*of, row.id))
}

/// Deletes the previous erasure of the same ids, since this one erases all that it did.
fn supersede(connection: &Connection, note: [i64; 6]) -> Result<(), Error> {
    let [number, _, key, time, first, last] = note;
    connection
        .prepare_cached(
            "DELETE FROM erasures WHERE number =
                (SELECT number FROM latest_erasures WHERE collection = ? AND time = ? AND first = ? AND last = ?)",
        )?
        .execute([key, time, first, last])?;
    connection
        .prepare_cached("INSERT OR REPLACE INTO latest_erasures VALUES (?, ?, ?, ?, ?)")?
        .execute([key, time, first, last, number])?;
    Ok(())
}

/// Hides the rows that a record erases or replaces, and returns its row for the table `erasures`.
/// It may have been done before.
fn erase(connection: &Connection, record: &Record) -> Result<[i64; 6], Error> {
    let run = |sql: &str, values: &[i64]| {
        connection
            .prepare_cached(sql)?
            .execute(rusqlite::params_from_iter(values))
    };
    let number = signed(record.number);
    Ok(match record.change {
        Change::Put(..) => {
            return Err(Error::Failed(
                "expected an erasure record, found a row".to_owned(),
            ));
        }
        Change::Erase(collection, id, last) => {
            let key = key(collection);
            indexing::delete(connection, &places::named(connection, key, id, last)?)?;
            [
                number,
                ROWS,
                key,
                signed(id.time),
                tag_key(id.tag),
                tag_key(last),
            ]
        }
        Change::Replace(collection, ref row) => {
            overwrite(connection, collection, row)?;
            let time = signed(row.id.time);
            let tag = tag_key(row.id.tag);
            [number, REPLACEMENT, key(collection), time, tag, tag]
        }
        Change::EraseAll(collection) => {
            run(
                "INSERT OR REPLACE INTO pending_collections VALUES (?, ?)",
                &[key(collection), number],
            )?;
            [number, COLLECTION, key(collection), 0, 0, 0]
        }
        Change::Expire(content, time) => {
            let content = content_key(content);
            let time = signed(time);
            // The new expiry hides all that the earlier ones hide. One that has begun goes on, or a
            // long purge would never reach the last collections.
            run(
                "DELETE FROM pending_times WHERE content = ?1 AND time <= ?2 AND position = ?1",
                &[content, time],
            )?;
            run(
                "INSERT OR REPLACE INTO pending_times VALUES (?1, ?2, ?3, ?2)",
                &[number, content, time],
            )?;
            [number, TIME, content, time, 0, 0]
        }
    })
}
