//! The index that orders the rows of each collection. All access to it is here.
//!
//! Each archive ends in another page of the B-tree `places`, so an entry of 30 bytes would rewrite
//! 4 KiB. From schema version 3 on, the entry of a new message therefore goes to the table
//! `recent`, into the *run* of its record's number. A transaction changes only the few pages of the
//! last run. [`RUNS`] runs are later merged into `places` together, and until then readers look
//! into each.
//!
//! Up to version 2, SQLite maintains `places` as an index of `rows`.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::{CachedStatement, Connection, OptionalExtension as _, ffi, params_from_iter};
use xmpp_rules::rows::{Change, Record, RowId};

use super::{is_archive, is_latest, key, signed, tag_key};
use crate::index::{BLOCK_ROWS, Range, RowPosition};

/// The entry of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    pub(super) key: i64,
    pub(super) time: i64,
    pub(super) number: i64,
    pub(super) tag: i64,
}

/// A collection, a time and a number.
type Bound = [i64; 3];

impl Place {
    pub(super) fn of(columns: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        let (key, time, number, tag) = columns.try_into()?;
        Ok(Self {
            key,
            time,
            number,
            tag,
        })
    }

    pub(super) const fn position(self) -> RowPosition {
        (self.time, self.number)
    }

    pub(super) const fn values(self) -> [i64; 4] {
        [self.key, self.time, self.number, self.tag]
    }
}

/// Adds the entries of new rows.
pub(super) struct PlaceWriter<'a> {
    connection: &'a Connection,
    /// `None` if SQLite adds them.
    insert: Option<CachedStatement<'a>>,
    /// The archives whose entries go into runs.
    deferred: BTreeSet<i64>,
    last_run: Option<i64>,
}

impl<'a> PlaceWriter<'a> {
    /// Uses runs for the archives that get only a few of these records.
    pub(super) fn new(connection: &'a Connection, records: &[Record]) -> rusqlite::Result<Self> {
        let mut counts = BTreeMap::new();
        for record in records {
            if let Change::Put(of, _) = record.change {
                *counts.entry(key(of)).or_insert(0) += 1;
            }
        }
        counts.retain(|key, count| is_archive(*key) && *count < WORTH_A_PAGE);

        let sql = "INSERT INTO places VALUES (?1, ?2, ?3, ?4, ?3)";
        let insert = is_latest(connection)?.then(|| connection.prepare_cached(sql));
        Ok(Self {
            connection,
            insert: insert.transpose()?,
            deferred: counts.into_keys().collect(),
            last_run: None,
        })
    }

    pub(super) fn add(&mut self, place: Place) -> rusqlite::Result<()> {
        let Some(insert) = &mut self.insert else {
            return Ok(());
        };
        if !self.deferred.contains(&place.key) {
            return insert.execute(place.values()).map(drop);
        }

        let run = place.number >> RUN_BITS;
        if self.last_run.replace(run) != Some(run) {
            self.connection
                .prepare_cached("INSERT OR IGNORE INTO runs VALUES (?)")?
                .execute([run])?;
        }
        self.connection
            .prepare_cached("INSERT INTO recent VALUES (?, ?, ?, ?, ?)")?
            .execute([run, place.key, place.time, place.number, place.tag])
            .map(drop)
    }
}

/// Removes an entry in schema version 3. Returns whether it existed.
pub(super) fn remove(connection: &Connection, place: Place) -> rusqlite::Result<bool> {
    let delete = |sql: &str| connection.prepare_cached(sql)?.execute(place.values());
    Ok(delete(&format!("DELETE FROM places WHERE {EXACT}"))? > 0
        || delete(&format!(
            "DELETE FROM recent WHERE run = ?3 >> {RUN_BITS} AND {EXACT}"
        ))? > 0)
}

/// Does a step of merging the oldest runs, if there are enough. It moves more entries than the
/// transaction has `added`, so runs cannot pile up.
pub(super) fn merge(connection: &Connection, added: usize) -> rusqlite::Result<()> {
    let mut runs = runs(connection)?;
    if runs.len() <= RUNS {
        return Ok(());
    }
    runs.truncate(RUNS);

    let mut recent = Recent::new(connection, &runs, ([i64::MIN; 3], END), false)?;
    let mut place_writer = PlaceWriter::new(connection, &[])?;
    for _ in 0..STEP_ENTRIES.max(2 * added) {
        let Some(place) = recent.next_before(None)? else {
            break;
        };
        place_writer.add(place)?;
    }

    let next = recent.next_before(None)?;
    let [key, time, number] = next.map_or(END, |it| [it.key, it.time, it.number]);
    for run in runs {
        connection
            .prepare_cached(
                "DELETE FROM recent WHERE run = ? AND (collection, time, number) < (?, ?, ?)",
            )?
            .execute([run, key, time, number])?;
        // Empty runs stay until the end, so that the next step continues with the same ones.
        if next.is_none() {
            connection
                .prepare_cached("DELETE FROM runs WHERE run = ?")?
                .execute([run])?;
        }
    }
    Ok(())
}

/// Merges the entries of a collection in a range at once, for [`merged`].
pub(super) fn merge_range(connection: &Connection, key: i64, range: Range) -> rusqlite::Result<()> {
    let Range { after, through } = range;
    let bounds = ([key, after.0, after.1], [key, through.0, through.1]);
    let mut recent = Recent::new(connection, &runs(connection)?, bounds, false)?;
    let mut place_writer = PlaceWriter::new(connection, &[])?;
    while let Some(place) = recent.next_before(None)? {
        remove(connection, place)?;
        place_writer.add(place)?;
    }
    Ok(())
}

/// The first `max` entries in a range that has none in the runs.
pub(super) fn merged(
    connection: &Connection,
    key: i64,
    Range { after, through }: Range,
    max: usize,
) -> rusqlite::Result<Vec<Place>> {
    let table = table(connection)?;
    let mut statement = connection.prepare_cached(&format!(
        "SELECT {COLUMNS} FROM {table} WHERE {IN_RANGE} ORDER BY time, number"
    ))?;
    let values = [key, after.0, after.1, through.0, through.1];
    statement.query_map(values, Place::of)?.take(max).collect()
}

/// Counts the entries of an archive in a range, up to those of a block.
pub(super) fn count(
    connection: &Connection,
    key: i64,
    Range { after, through }: Range,
) -> rusqlite::Result<usize> {
    let mut entries = format!("SELECT 1 FROM {} WHERE {IN_RANGE}", table(connection)?);
    if is_latest(connection)? {
        entries += " UNION ALL SELECT 1 FROM runs CROSS JOIN recent USING (run) WHERE ";
        entries += IN_RANGE;
    }

    let sql = format!("SELECT count(*) FROM ({entries} LIMIT {BLOCK_ROWS})");
    let mut statement = connection.prepare_cached(&sql)?;
    let values = [key, after.0, after.1, through.0, through.1];
    statement.query_row(values, |it| it.get::<_, u16>(0).map(usize::from))
}

/// Whether readers find this entry.
pub(super) fn contains(connection: &Connection, place: Place) -> rusqlite::Result<bool> {
    let exists = |sql: &str| connection.prepare_cached(sql)?.exists(place.values());
    let table = table(connection)?;
    if exists(&format!("SELECT 1 FROM {table} WHERE {EXACT}"))? {
        return Ok(true);
    }

    Ok(runs(connection)?.contains(&(place.number >> RUN_BITS))
        && exists(&format!(
            "SELECT 1 FROM recent WHERE run = ?3 >> {RUN_BITS} AND {EXACT}"
        ))?)
}

/// The entries with the time of an id, and a tag from its own to `last`, in any order.
pub(super) fn named(
    connection: &Connection,
    key: i64,
    id: RowId,
    last: u64,
) -> rusqlite::Result<Vec<Place>> {
    let values = [key, signed(id.time), tag_key(id.tag), tag_key(last)];
    let condition = "time = ?2 AND tag BETWEEN ?3 AND ?4";
    select(connection, condition, &values, usize::MAX)
}

/// At most `max` entries whose numbers are lower than this one, in any order.
pub(super) fn below(
    connection: &Connection,
    key: i64,
    number: i64,
    max: usize,
) -> rusqlite::Result<Vec<Place>> {
    select(connection, "number < ?2", &[key, number], max)
}

/// At most `max` entries of all runs whose time and number are both lower than these.
pub(super) fn expired_in_runs(
    connection: &Connection,
    below: RowPosition,
    max: usize,
) -> rusqlite::Result<Vec<Place>> {
    if !is_latest(connection)? {
        return Ok(Vec::new());
    }

    let sql = format!("SELECT {COLUMNS} FROM recent WHERE time < ? AND number < ?");
    let mut statement = connection.prepare_cached(&sql)?;
    statement.query_map(below, Place::of)?.take(max).collect()
}

/// The first collection among these keys that has entries outside the runs, with at most `max` of
/// those whose time and number are both lower than these.
pub(super) fn next_expired(
    connection: &Connection,
    keys: std::ops::Range<i64>,
    (time, number): RowPosition,
    max: usize,
) -> rusqlite::Result<Option<(i64, Vec<Place>)>> {
    let table = table(connection)?;
    let mut next = connection.prepare_cached(&format!(
        "SELECT collection FROM {table} WHERE collection >= ? AND collection < ? ORDER BY collection"
    ))?;
    let key = next.query_row([keys.start, keys.end], |it| it.get(0));
    let Some(key) = key.optional()? else {
        return Ok(None);
    };

    let mut expired = connection.prepare_cached(&format!(
        "SELECT {COLUMNS} FROM {table} WHERE collection = ? AND time < ? AND number < ?"
    ))?;
    let found = expired.query_map([key, time, number], Place::of)?;
    Ok(Some((key, found.take(max).collect::<Result<_, _>>()?)))
}

/// The first value is the collection.
fn select(
    connection: &Connection,
    condition: &str,
    values: &[i64],
    max: usize,
) -> rusqlite::Result<Vec<Place>> {
    let from = |table: &str| {
        format!("SELECT {COLUMNS} FROM {table} WHERE collection = ?1 AND {condition}")
    };
    let mut sql = from(table(connection)?);
    if is_archive(values[0]) && is_latest(connection)? {
        sql += " UNION ALL ";
        sql += &from("runs CROSS JOIN recent USING (run)");
    }

    let mut statement = connection.prepare_cached(&sql)?;
    let found = statement.query_map(params_from_iter(values), Place::of)?;
    found.take(max).collect()
}

/// The first entry of the first collection whose key is at least this one.
pub(super) fn first(connection: &Connection, key: i64) -> rusqlite::Result<Option<Place>> {
    let mut first = None;
    walk_all(connection, [key, i64::MIN, 0], |it| {
        first = Some(it);
        if it.key < key {
            return Err(out_of_order());
        }
        Ok(false)
    })?;
    Ok(first)
}

/// Visits the entries of a collection in a range, in order. Stops and returns false as soon as
/// `visit` does.
pub(super) fn walk<E: From<rusqlite::Error>>(
    connection: &Connection,
    (key, Range { after, through }, backwards): (i64, Range, bool),
    visit: impl FnMut(Place) -> Result<bool, E>,
) -> Result<bool, E> {
    if after >= through {
        return Ok(true);
    }

    let order = if backwards { "DESC" } else { "ASC" };
    let clauses = format!("{IN_RANGE} ORDER BY time {order}, number {order}");
    let values = [key, after.0, after.1, through.0, through.1];
    let bounds = ([key, after.0, after.1], [key, through.0, through.1]);
    interleave(connection, (&clauses, &values), bounds, backwards, visit)
}

/// As [`walk`], for the entries of all collections after a bound.
pub(super) fn walk_all<E: From<rusqlite::Error>>(
    connection: &Connection,
    after: Bound,
    visit: impl FnMut(Place) -> Result<bool, E>,
) -> Result<bool, E> {
    let clauses = "(collection, time, number) > (?, ?, ?) ORDER BY collection, time, number";
    interleave(connection, (clauses, &after), (after, END), false, visit)
}

/// Visits what the clauses select from `places`, and what the runs have within the bounds.
fn interleave<E: From<rusqlite::Error>>(
    connection: &Connection,
    (clauses, values): (&str, &[i64]),
    bounds: (Bound, Bound),
    backwards: bool,
    mut visit: impl FnMut(Place) -> Result<bool, E>,
) -> Result<bool, E> {
    // Archives have the lowest keys.
    let runs = if is_archive(bounds.0[0]) {
        runs(connection)?
    } else {
        Vec::new()
    };
    let mut recent = Recent::new(connection, &runs, bounds, backwards)?;

    let table = table(connection)?;
    let mut statement =
        connection.prepare_cached(&format!("SELECT {COLUMNS} FROM {table} WHERE {clauses}"))?;
    let mut merged = statement.query_map(params_from_iter(values), Place::of)?;
    loop {
        let next = merged.next().transpose()?;
        while let Some(place) = recent.next_before(next)? {
            if !visit(place)? {
                return Ok(false);
            }
        }

        let Some(place) = next else { return Ok(true) };
        if !visit(place)? {
            return Ok(false);
        }
    }
}

/// Reads several runs as one ordered sequence.
struct Recent<'a> {
    /// `None` if there are no runs.
    seek: Option<CachedStatement<'a>>,
    /// The entries that are left follow the first bound, up to and including the second.
    bounds: (Bound, Bound),
    backwards: bool,
    /// The next entry of each run.
    heads: BTreeSet<(Place, i64)>,
}

impl<'a> Recent<'a> {
    fn new(
        connection: &'a Connection,
        runs: &[i64],
        bounds: (Bound, Bound),
        backwards: bool,
    ) -> rusqlite::Result<Self> {
        let order = if backwards { "DESC" } else { "ASC" };
        let seek = (!runs.is_empty()).then(|| {
            connection.prepare_cached(&format!(
                "SELECT {COLUMNS} FROM recent
                 WHERE run = ? AND (collection, time, number) > (?, ?, ?) AND (collection, time, number) <= (?, ?, ?)
                 ORDER BY collection {order}, time {order}, number {order}"
            ))
        });

        let mut recent = Self {
            seek: seek.transpose()?,
            bounds,
            backwards,
            heads: BTreeSet::new(),
        };
        for run in runs {
            recent.advance(*run)?;
        }
        Ok(recent)
    }

    /// Takes the next entry, unless `other` comes first.
    fn next_before(&mut self, other: Option<Place>) -> rusqlite::Result<Option<Place>> {
        let head = if self.backwards {
            self.heads.last()
        } else {
            self.heads.first()
        };
        let head = head.filter(|it| other.is_none_or(|other| (it.0 > other) == self.backwards));
        let Some(&(place, run)) = head else {
            return Ok(None);
        };

        self.heads.remove(&(place, run));
        if self.backwards {
            self.bounds.1 = [place.key, place.time, place.number.saturating_sub(1)];
        } else {
            self.bounds.0 = [place.key, place.time, place.number];
        }
        self.advance(run)?;
        Ok(Some(place))
    }

    fn advance(&mut self, run: i64) -> rusqlite::Result<()> {
        let Some(seek) = &mut self.seek else {
            return Ok(());
        };
        let (after, through) = self.bounds;
        let values = params_from_iter([run].into_iter().chain(after).chain(through));
        let Some(place) = seek.query_row(values, Place::of).optional()? else {
            return Ok(());
        };

        // A damaged page could otherwise return the same entry for ever.
        let found = [place.key, place.time, place.number];
        if found <= after || found > through || place.number >> RUN_BITS != run {
            return Err(out_of_order());
        }
        self.heads.insert((place, run));
        Ok(())
    }
}

fn runs(connection: &Connection) -> rusqlite::Result<Vec<i64>> {
    if !is_latest(connection)? {
        return Ok(Vec::new());
    }

    let mut statement = connection.prepare_cached("SELECT run FROM runs ORDER BY run")?;
    statement.query_map([], |it| it.get(0))?.collect()
}

fn table(connection: &Connection) -> rusqlite::Result<&'static str> {
    Ok(if is_latest(connection)? {
        "places"
    } else {
        "rows INDEXED BY places"
    })
}

fn out_of_order() -> rusqlite::Error {
    let text = "the index is out of order".to_owned();
    rusqlite::Error::SqliteFailure(ffi::Error::new(ffi::SQLITE_CORRUPT), Some(text))
}

/// What [`Place::of`] reads.
const COLUMNS: &str = "collection, time, number, tag";
/// Selects by [`Place::values`].
const EXACT: &str = "collection = ?1 AND time = ?2 AND number = ?3 AND tag = ?4";
/// Selects by a collection and the two positions of a [`Range`].
const IN_RANGE: &str = "collection = ?1 AND time BETWEEN ?2 AND ?4 AND (time > ?2 OR number > ?3) AND (time < ?4 OR number <= ?5)";
const END: Bound = [i64::MAX; 3];
/// The numbers of a run differ only in so many bits. This is part of the schema.
pub(super) const RUN_BITS: u32 = 11;
/// The runs that are merged together. More would save writes, and slow down each query.
pub(super) const RUNS: usize = 32;
/// The entries that one step of merging moves at least.
const STEP_ENTRIES: usize = 2048;
/// This many entries of one archive in a transaction go to `places` at once.
const WORTH_A_PAGE: usize = 16;
