//! Reads a range of records, verifies them against the index, and continues behind damage.
//!
//! A row must match its checksum and have its entry in the index. An erasure has no checksum, but
//! a changed one does harm only if it covers rows that are still visible, so that is checked.
//!
//! Bounds: [`BATCH_BYTES`] and [`BATCH_ROWS`].

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;
use xmpp_rules::rows::{Change, Collection, Content, Record, RowId};

use super::places::{self, Place};
use super::reading::{COLUMNS, Hidden, position, row};
use super::writing::{COLLECTION, REPLACEMENT, ROWS, TIME};
use super::{NUMBER_BITS, collection_of, content_key, cursor, key, signed, tag_key, tag_of};
use crate::index::RowPosition;
use crate::{BATCH_BYTES, Batch, Error, Excerpt, Quality};

/// What is read of one table.
struct Scan<'a> {
    connection: &'a Connection,
    after: i64,
    /// The last number to read, which is lowered when the batch is full.
    through: i64,
    records: Vec<Record>,
    quality: Quality,
    faults: Vec<Error>,
    /// The first row of some collections of each content.
    oldest: BTreeMap<Content, Vec<(i64, RowPosition)>>,
}

/// A row of the table `erasures`.
enum Note {
    Erasure(Change),
    Replacement(Collection, RowId),
}

pub(super) fn read(
    connection: &Connection,
    after: u64,
    through: u64,
) -> Result<(Excerpt, Vec<Error>), Error> {
    let through = through.min(cursor(connection)?).max(after);
    let mut rows = Scan::new(connection, signed(after), signed(through));
    let is_any_pending = rows.verified(is_any_pending(connection))? == Some(true);
    rows.run(COLUMNS, "rows", |scan, it| scan.row(it, is_any_pending))?;
    let mut erasures = Scan::new(connection, rows.after, rows.through);
    erasures.run(NOTE_COLUMNS, "erasures", Scan::erasure)?;

    let mut through = erasures.through.cast_unsigned().max(after);
    let mut records = rows.records;
    records.append(&mut erasures.records);
    records.sort_by_key(|it| it.number);
    if records.windows(2).any(|it| it[0].number == it[1].number) {
        erasures.note(
            Quality::Partial,
            damaged("two records have the same number"),
        )?;
        records.dedup();
    }

    let mut bytes = 0;
    let last = records.iter().find(|it| {
        bytes += it.size();
        bytes >= BATCH_BYTES
    });
    through = last.map_or(through, |it| it.number.min(through));
    records.retain(|it| it.number <= through);

    let excerpt = Excerpt {
        batch: Batch {
            after,
            through,
            records,
        },
        rows: rows.quality,
        erasures: erasures.quality,
    };
    Ok((excerpt, [rows.faults, erasures.faults].concat()))
}

/// Begins with the latest erasures, since those explain how members differ while they write.
pub(super) fn obsolete(
    connection: &Connection,
    records: &[Record],
) -> Result<BTreeSet<u64>, Error> {
    let mut open: BTreeMap<Collection, Vec<&Record>> = BTreeMap::new();
    for record in records {
        if let Change::Put(of, _) | Change::Replace(of, _) | Change::Erase(of, ..) = record.change {
            open.entry(of).or_default().push(record);
        }
    }
    let count = open.values().map(Vec::len).sum();
    let first = records.iter().map(|it| it.number).min().unwrap_or(u64::MAX);

    let sql = format!("SELECT {NOTE_COLUMNS} FROM erasures WHERE number > ? ORDER BY number DESC");
    let mut statement = connection.prepare_cached(&sql)?;
    let mut found = statement.query([signed(first)])?;
    let mut obsolete = BTreeSet::new();
    while obsolete.len() < count
        && let Some(it) = found.next()?
    {
        let (number, Note::Erasure(erasure)) = note(it)? else {
            continue;
        };
        let affected = match erasure {
            Change::Erase(of, ..) | Change::EraseAll(of) => open.range(of..=of),
            _ => open.range(..),
        };
        let covered = affected.flat_map(|it| it.1).filter(|it| match &it.change {
            Change::Put(of, row) | Change::Replace(of, row) => erasure.erases(*of, row.id),
            earlier => *earlier == erasure,
        });
        obsolete.extend(
            covered
                .map(|it| it.number)
                .filter(|it| signed(*it) < number),
        );
    }
    Ok(obsolete)
}

impl<'a> Scan<'a> {
    const fn new(connection: &'a Connection, after: i64, through: i64) -> Self {
        Self {
            connection,
            after,
            through,
            records: Vec::new(),
            quality: Quality::Verified,
            faults: Vec::new(),
            oldest: BTreeMap::new(),
        }
    }

    /// Reads the range of a table. The second of its columns is the number.
    fn run(
        &mut self,
        columns: &str,
        table: &str,
        change: impl Fn(&mut Self, &rusqlite::Row<'_>) -> Result<Option<Change>, Error>,
    ) -> Result<(), Error> {
        let sql = format!("SELECT {columns} FROM {table} WHERE number >= ? ORDER BY number");
        let mut statement = self.connection.prepare_cached(&sql)?;
        let mut found = statement.query([self.after.saturating_add(1)])?;
        let mut sought = self.after;
        let mut last = self.after;
        let mut intact = self.after;
        let mut skipped = 0;
        let mut bytes = 0;
        let mut seen = 0;

        while last != self.through {
            let columns = match found.next() {
                Ok(Some(columns)) => columns,
                Ok(None) => break,
                Err(_) if last > self.through => break,
                Err(error) => {
                    self.note(Quality::Partial, error.into())?;
                    // The steps grow, since a page can cover billions of unused numbers.
                    let step = if intact > sought {
                        0
                    } else {
                        1 + skipped / 256
                    };
                    skipped += step;
                    sought = intact.max(sought).saturating_add(step).min(self.through);
                    last = sought;
                    drop(found);
                    found = statement.query([sought.saturating_add(1)])?;
                    continue;
                }
            };

            // One number beyond the range does not end it, since that number may be damaged.
            let number: i64 = columns.get(1)?;
            if number.min(last) > self.through {
                break;
            }
            if number <= last {
                self.note(Quality::Partial, damaged("records are out of order"))?;
            }
            last = number;
            if number <= sought || number > self.through {
                continue;
            }

            let change = change(self, columns);
            if change.is_ok() {
                intact = intact.max(number);
                skipped = 0;
            }
            match change {
                Ok(Some(change)) => {
                    let number = number.cast_unsigned();
                    let record = Record { number, change };
                    bytes += record.size();
                    self.records.push(record);
                }
                Ok(None) => {}
                Err(error) => self.note(Quality::Partial, error)?,
            }
            seen += 1;
            if bytes >= BATCH_BYTES || seen >= BATCH_ROWS {
                self.through = number;
            }
        }
        Ok(())
    }

    /// Notes damage, and returns any other error.
    fn note(&mut self, quality: Quality, error: Error) -> Result<(), Error> {
        if !matches!(error, Error::Damaged(_) | Error::Row(_)) {
            return Err(error);
        }

        self.quality = self.quality.min(quality);
        if self.faults.last() != Some(&error) {
            self.faults.push(error);
        }
        Ok(())
    }

    /// The result of a verification; `None` if damage elsewhere has prevented it.
    fn verified<T>(&mut self, result: rusqlite::Result<T>) -> Result<Option<T>, Error> {
        match result {
            Ok(value) => Ok(Some(value)),
            Err(error) => self.note(Quality::Unverified, error.into()).map(|()| None),
        }
    }

    /// `None` for a hidden row.
    fn row(
        &mut self,
        columns: &rusqlite::Row<'_>,
        is_any_pending: bool,
    ) -> Result<Option<Change>, Error> {
        let connection = self.connection;
        let (time, number, key) = <(i64, i64, i64)>::try_from(columns)?;
        if is_any_pending
            && let Some(hidden) = self.verified(Hidden::of(connection, key))?
            && hidden.hides((time, number))
        {
            return Ok(None);
        }

        let row = row(columns)?;
        let tag = tag_key(row.id.tag);
        let is_indexed = places::contains(
            connection,
            Place {
                key,
                time,
                number,
                tag,
            },
        );
        if self.verified(is_indexed)? == Some(false) {
            if let Ok(Some(other)) = position(connection, key, row.id, &Hidden::default())
                && other.1 != number
            {
                return Err(damaged("a row has another number in the index"));
            }
            self.note(
                Quality::Unverified,
                damaged("a row is missing from the index"),
            )?;
        }
        Ok(Some(Change::Put(collection_of(key)?, row)))
    }

    /// `None` for a replacement whose row is gone.
    fn erasure(&mut self, columns: &rusqlite::Row<'_>) -> Result<Option<Change>, Error> {
        let connection = self.connection;
        match note(columns)? {
            (number, Note::Erasure(erasure)) => {
                let has_remains = self.has_missed_row(number, &erasure);
                if self.verified(has_remains)? == Some(true) {
                    return Err(damaged("an erasure covers a row that still exists"));
                }
                Ok(Some(erasure))
            }
            (number, Note::Replacement(of, id)) => {
                let hidden = self.verified(Hidden::of(connection, key(of)))?;
                let found = position(connection, key(of), id, &hidden.unwrap_or_default());
                let found = match self.verified(found)? {
                    Some(found) => found,
                    None => Some(recent_position(connection, key(of), id, number)?),
                };
                let Some((_, replaced)) = found.filter(|it| it.1 < number) else {
                    return Ok(None);
                };

                let sql = format!("SELECT {COLUMNS} FROM rows WHERE number = ?");
                let mut statement = connection.prepare_cached(&sql)?;
                let found = statement.query_row([replaced], |it| Ok(row(it)))??;
                if found.id != id {
                    return Err(damaged("the index names the wrong row"));
                }
                Ok(Some(Change::Replace(of, found)))
            }
        }
    }

    fn has_missed_row(&mut self, number: i64, erasure: &Change) -> rusqlite::Result<bool> {
        let connection = self.connection;
        let mut covered = match *erasure {
            Change::Erase(of, id, last) => {
                let found = places::named(connection, key(of), id, last)?;
                return Ok(found.iter().any(|it| it.number < number));
            }
            Change::EraseAll(of) => first_rows(connection, key(of), key(of))?,
            Change::Expire(content, time) => {
                let oldest = self.oldest.entry(content).or_default();
                if oldest.is_empty() {
                    let first = content_key(content);
                    *oldest = first_rows(connection, first, first + (1 << NUMBER_BITS) - 1)?;
                }
                let expired = oldest.iter().filter(|(_, it)| it.0 < signed(time));
                expired.copied().collect()
            }
            Change::Put(..) | Change::Replace(..) => Vec::new(),
        };

        // While such a row remains, a pending erasure must hide all that this one covers.
        let last_time = match *erasure {
            Change::Expire(_, time) => signed(time) - 1,
            _ => i64::MAX - 1,
        };
        covered.retain(|(_, it)| it.1 < number);
        for (key, _) in covered {
            if !Hidden::of(connection, key)?.hides((last_time, number - 1)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Finds a row shortly before a number without the index, and fails if it is not there.
fn recent_position(
    connection: &Connection,
    key: i64,
    id: RowId,
    before: i64,
) -> rusqlite::Result<RowPosition> {
    let mut statement = connection.prepare_cached(
        "SELECT time, number FROM rows NOT INDEXED WHERE number < ?1 AND number > ?1 - ?2
         AND collection = ?3 AND time = ?4 AND tag = ?5 ORDER BY number DESC",
    )?;
    let values = [
        before,
        RECENT_NUMBERS,
        key,
        signed(id.time),
        tag_key(id.tag),
    ];
    statement.query_row(values, |it| it.try_into())
}

/// The first row of each collection in a range of keys, for at most [`SAMPLE_COLLECTIONS`] of them.
fn first_rows(
    connection: &Connection,
    mut first: i64,
    last: i64,
) -> rusqlite::Result<Vec<(i64, RowPosition)>> {
    let mut rows = Vec::new();
    while rows.len() < SAMPLE_COLLECTIONS
        && first <= last
        && let Some(place) = places::first(connection, first)?.filter(|it| it.key <= last)
    {
        rows.push((place.key, place.position()));
        first = place.key.saturating_add(1);
    }
    Ok(rows)
}

fn is_any_pending(connection: &Connection) -> rusqlite::Result<bool> {
    let sql = "SELECT 1 FROM pending_collections UNION ALL SELECT 1 FROM pending_times";
    connection.prepare_cached(sql)?.exists([])
}

fn note(columns: &rusqlite::Row<'_>) -> Result<(i64, Note), Error> {
    let (kind, number, key, time, first, last): (i64, i64, i64, i64, i64, i64) =
        columns.try_into()?;
    let of = collection_of(key)?;
    let id = RowId {
        time: time.cast_unsigned(),
        tag: tag_of(first),
    };

    let note = match kind {
        ROWS => Note::Erasure(Change::Erase(of, id, tag_of(last))),
        REPLACEMENT if first == last => Note::Replacement(of, id),
        COLLECTION if [time, first, last] == [0; 3] => Note::Erasure(Change::EraseAll(of)),
        TIME if of.number == 0 => Note::Erasure(Change::Expire(of.content, id.time)),
        _ => return Err(damaged("an erasure is invalid")),
    };
    Ok((number, note))
}

pub(super) fn damaged(what: &str) -> Error {
    Error::Damaged(what.to_owned())
}

/// What [`note`] reads.
const NOTE_COLUMNS: &str = "kind, number, collection, time, first, last";
/// The rows that one batch looks at, hidden ones included.
const BATCH_ROWS: usize = 8192;
/// The numbers that [`recent_position`] searches. Most messages are retracted soon.
const RECENT_NUMBERS: i64 = 100_000;
/// The collections against which an expiry is verified. There is one expiry per hour, so visiting
/// all collections for each would take too long.
const SAMPLE_COLLECTIONS: usize = 64;
