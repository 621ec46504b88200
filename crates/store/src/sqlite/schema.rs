//! The versions of the schema. A new file has version 1, which all releases can open, and is
//! upgraded as far as the cluster's level allows. No upgrade reads the rows.

use rusqlite::Connection;

use super::documents;

/// The latest version.
pub(super) const VERSION: u32 = 3;

pub(super) fn version(connection: &Connection) -> rusqlite::Result<u32> {
    let mut statement = connection.prepare_cached("PRAGMA user_version")?;
    statement.query_row([], |it| it.get(0))
}

/// Whether the file has the tables of version 2.
pub(super) fn is_upgraded(connection: &Connection) -> rusqlite::Result<bool> {
    Ok(version(connection)? >= 2)
}

pub(super) fn is_latest(connection: &Connection) -> rusqlite::Result<bool> {
    Ok(version(connection)? == VERSION)
}

/// Raises a lower version to `target`, in the caller's transaction.
pub(super) fn upgrade(connection: &Connection, target: u32) -> rusqlite::Result<()> {
    let missing = version(connection)?.saturating_add(1)..=target;
    if missing.contains(&1) {
        connection.execute_batch(VERSION_1)?;
    }
    if missing.contains(&2) {
        connection.execute_batch(VERSION_2)?;
        documents::create(connection)?;
    }
    if missing.contains(&3) {
        let upgraded = connection.execute_batch(VERSION_3);
        connection.execute_batch("PRAGMA writable_schema = RESET")?;
        upgraded?;
    }
    Ok(())
}

const VERSION_1: &str = "
    CREATE TABLE store (cluster TEXT NOT NULL, cursor INTEGER NOT NULL) STRICT;
    CREATE TABLE rows (number INTEGER PRIMARY KEY, collection INTEGER NOT NULL, time INTEGER NOT NULL, tag INTEGER NOT NULL,
        checksum INTEGER NOT NULL, peer TEXT NOT NULL, data BLOB NOT NULL) STRICT;
    CREATE INDEX places ON rows (collection, time, number, tag);
    CREATE TABLE erasures (number INTEGER PRIMARY KEY, kind INTEGER NOT NULL, collection INTEGER NOT NULL, time INTEGER NOT NULL,
        first INTEGER NOT NULL, last INTEGER NOT NULL) STRICT;
    CREATE TABLE pending_collections (collection INTEGER PRIMARY KEY, number INTEGER NOT NULL) STRICT;
    CREATE TABLE pending_times (number INTEGER PRIMARY KEY, content INTEGER NOT NULL, time INTEGER NOT NULL,
        position INTEGER NOT NULL) STRICT;
    PRAGMA user_version = 1;";
const VERSION_2: &str = "
    CREATE TABLE latest_erasures (collection INTEGER NOT NULL, time INTEGER NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL,
        number INTEGER NOT NULL, PRIMARY KEY (collection, time, first, last)) STRICT, WITHOUT ROWID;
    CREATE TABLE blocks (collection INTEGER NOT NULL, time INTEGER NOT NULL, number INTEGER NOT NULL, after_time INTEGER NOT NULL,
        after_number INTEGER NOT NULL, shard INTEGER NOT NULL, document INTEGER,
        PRIMARY KEY (collection, time, number)) STRICT, WITHOUT ROWID;
    CREATE TABLE stale_documents (document INTEGER PRIMARY KEY, collection INTEGER NOT NULL, shard INTEGER NOT NULL) STRICT;
    CREATE TABLE unindexed (collection INTEGER PRIMARY KEY) STRICT;
    CREATE TABLE indexing (last_document INTEGER NOT NULL, next_collection INTEGER) STRICT;
    INSERT INTO indexing VALUES (0, 0);
    PRAGMA user_version = 2;";
/// In SQLite's file format, an index equals a table without rowid whose key is the indexed columns
/// and the rowid. So `places` becomes a table by its declaration alone, where a copy could take
/// hours. The statements before that make other connections reload the schema.
const VERSION_3: &str = "
    CREATE TABLE runs (run INTEGER PRIMARY KEY) STRICT;
    CREATE TABLE recent (run INTEGER NOT NULL, collection INTEGER NOT NULL, time INTEGER NOT NULL, number INTEGER NOT NULL,
        tag INTEGER NOT NULL, PRIMARY KEY (run, collection, time, number)) STRICT, WITHOUT ROWID;
    CREATE TABLE summaries (id INTEGER PRIMARY KEY, entries BLOB NOT NULL, grams BLOB NOT NULL) STRICT;
    ALTER TABLE blocks ADD COLUMN keys BLOB;
    PRAGMA user_version = 3;
    PRAGMA writable_schema = ON;
    UPDATE sqlite_schema SET type = 'table', tbl_name = 'places', sql =
        'CREATE TABLE places (collection INTEGER, time INTEGER, number INTEGER, tag INTEGER, same_number INTEGER,
            PRIMARY KEY (collection, time, number, tag, same_number)) STRICT, WITHOUT ROWID'
        WHERE name = 'places';";
