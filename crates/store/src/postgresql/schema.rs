//! The tables, and how values are kept in their columns. Later releases may only add to them.

use tokio_postgres::{Client, SimpleQueryMessage};
use xmpp_rules::rows::{Change, Collection, Content, Data, Record, Row, RowId};

use super::connection::CallError;
use crate::Error;
use crate::index::{Range, RowPosition};

/// The latest version of the tables. New ones have version 1 until they are upgraded.
pub(super) const VERSION: i32 = 2;

/// `xmpp_store` has one row; its epoch is 0 while no cluster uses the database. An erasure is
/// *pending* while rows that it hides may exist. The low scale factor lets autovacuum reach erased
/// rows early.
const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS xmpp_store (
        one boolean PRIMARY KEY DEFAULT true CHECK (one),
        version integer NOT NULL, cluster text NOT NULL, epoch bigint NOT NULL, cursor bigint NOT NULL);
    CREATE TABLE IF NOT EXISTS xmpp_rows (
        number bigint PRIMARY KEY, collection bigint NOT NULL, time bigint NOT NULL, tag bigint NOT NULL,
        content smallint NOT NULL, peer bytea NOT NULL, data bytea NOT NULL)
        WITH (autovacuum_vacuum_scale_factor = 0.01);
    CREATE INDEX IF NOT EXISTS xmpp_rows_of_collection ON xmpp_rows (collection, time, number);
    CREATE INDEX IF NOT EXISTS xmpp_rows_by_age ON xmpp_rows (content, time);
    CREATE TABLE IF NOT EXISTS xmpp_erasures (
        number bigint PRIMARY KEY, collection bigint NOT NULL, time bigint NOT NULL, tag bigint NOT NULL,
        last_tag bigint NOT NULL, content smallint NOT NULL, kind smallint NOT NULL, pending boolean NOT NULL);
    CREATE INDEX IF NOT EXISTS xmpp_erasures_pending ON xmpp_erasures (kind, collection) WHERE pending;
    INSERT INTO xmpp_store VALUES (true, 1, '', 0, 0) ON CONFLICT DO NOTHING";

/// What version 2 adds. All of it begins empty, so the upgrade takes constant time.
pub(super) const UPGRADE: &str = "
    CREATE TABLE xmpp_latest_erasures (
        collection bigint, time bigint, tag bigint, last_tag bigint, number bigint NOT NULL,
        PRIMARY KEY (collection, time, tag, last_tag));
    CREATE TABLE xmpp_blocks (
        collection bigint, time bigint, number bigint, after_time bigint NOT NULL, after_number bigint NOT NULL, shard bigint NOT NULL,
        numbers bigint[] NOT NULL, terms tsvector NOT NULL,
        PRIMARY KEY (collection, time, number) INCLUDE (after_time, after_number, shard))
        WITH (autovacuum_vacuum_scale_factor = 0.01);
    CREATE INDEX xmpp_blocks_by_terms ON xmpp_blocks USING gin (terms) WITH (fastupdate = off);
    CREATE TABLE xmpp_unindexed (collection bigint PRIMARY KEY, tail bigint NOT NULL, due boolean NOT NULL) WITH (fillfactor = 70);
    CREATE INDEX xmpp_unindexed_due ON xmpp_unindexed (collection) WHERE due;
    CREATE TABLE xmpp_migration (next_collection bigint PRIMARY KEY);
    INSERT INTO xmpp_migration VALUES (0);
    UPDATE xmpp_store SET version = 2";
/// Removes what version 2 adds, if it exists.
pub(super) const DOWNGRADE: &str = "DROP TABLE IF EXISTS xmpp_latest_erasures, xmpp_blocks, xmpp_unindexed, xmpp_migration; UPDATE xmpp_store SET version = 1";
/// Whether the tables of version 2 have their primary keys: see [`PRESENT`].
pub(super) const HAS_UPGRADE: &str = "(SELECT count(*) = 4 FROM pg_index WHERE indisprimary AND indrelid IN (to_regclass('xmpp_latest_erasures')::oid,
    to_regclass('xmpp_blocks')::oid, to_regclass('xmpp_unindexed')::oid, to_regclass('xmpp_migration')::oid))";
/// Like [`HAS_UPGRADE`], without the catalog cache, which may be outdated within a transaction.
pub(super) const HAS_UPGRADE_UNCACHED: &str = "SELECT count(DISTINCT relname) = 4
    FROM pg_index JOIN pg_class c ON c.oid = indrelid JOIN pg_namespace n ON n.oid = relnamespace
    WHERE indisprimary AND nspname = ANY (current_schemas(false))
    AND relname IN ('xmpp_latest_erasures', 'xmpp_blocks', 'xmpp_unindexed', 'xmpp_migration')";

/// Counts the tables, and the primary keys of those with rows. A dump makes a key after it has
/// loaded that table, also with several jobs.
const PRESENT: &str = "SELECT num_nonnulls(to_regclass('xmpp_store'), to_regclass('xmpp_rows'), to_regclass('xmpp_erasures')),
    (SELECT count(*) FROM pg_index WHERE indisprimary AND indrelid IN (to_regclass('xmpp_rows')::oid, to_regclass('xmpp_erasures')::oid))";

/// The kinds of erasures.
pub(super) const ERASE: i16 = 0;
pub(super) const ERASE_ALL: i16 = 1;
pub(super) const EXPIRE: i16 = 2;
pub(super) const REPLACE: i16 = 3;

/// The condition that no pending erasure hides the row `r`. Unlike `NOT EXISTS`, it cannot become a
/// join that loses the order.
pub(super) const VISIBLE: &str = "
    r.number > (SELECT coalesce(max(e.number + 0), 0) FROM xmpp_erasures e
        WHERE pending AND kind = 1 AND e.collection = r.collection AND e.content = r.content)
    AND r.number > (SELECT coalesce(max(e.number + 0), 0) FROM xmpp_erasures e
        WHERE pending AND kind = 2 AND e.content = r.content AND e.time > r.time)";

/// Begins a transaction with these statements, and returns whether the tables exist. It fails if a
/// restore has made only a part of them.
pub(super) async fn begin(client: &Client, statements: &str) -> Result<bool, CallError> {
    let answers = client
        .simple_query(&format!("{statements}; {PRESENT}"))
        .await?;
    let counts = answers.iter().rev().find_map(|it| match it {
        SimpleQueryMessage::Row(row) => row.try_get(0).ok()?.zip(row.try_get(1).ok()?),
        _ => None,
    });
    match counts {
        Some(("0", _)) => Ok(false),
        Some(("3", "2")) => Ok(true),
        _ => Err(incomplete().into()),
    }
}

/// The error for what a restore leaves until it has ended, or if it has failed.
pub(super) fn incomplete() -> Error {
    Error::Failed(
        "the tables of the store are incomplete: wait until the restore has finished, or restore the whole \
         dump into an empty database".to_owned(),
    )
}

/// Makes the tables in the running transaction, unless another one has made them meanwhile.
pub(super) async fn create(client: &Client) -> Result<(), CallError> {
    client
        .batch_execute("SELECT pg_advisory_xact_lock(2020438128)")
        .await?;
    // `CREATE INDEX` locks its table even if the index exists, and would deadlock with a writer.
    // The catalog cache may be outdated here.
    let made =
        "SELECT FROM pg_tables WHERE schemaname = current_schema() AND tablename = 'xmpp_store'";
    if client.query_typed_opt(made, &[]).await?.is_none() {
        client.batch_execute(TABLES).await?;
    }
    Ok(())
}

/// A number or a time as a column has it. Only the open end of a range is larger.
pub(super) fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// A tag as a column has it, in the same order.
pub(super) const fn tag(tag: u64) -> i64 {
    (tag ^ 1 << 63).cast_signed()
}

pub(super) fn unsigned(row: &tokio_postgres::Row, column: &str) -> Result<u64, CallError> {
    Ok(row.try_get::<_, i64>(column)?.cast_unsigned())
}

pub(super) fn row_id(row: &tokio_postgres::Row) -> Result<RowId, CallError> {
    Ok(RowId {
        time: unsigned(row, "time")?,
        tag: unsigned(row, "tag")? ^ 1 << 63,
    })
}

pub(super) fn position(row: &tokio_postgres::Row) -> Result<RowPosition, CallError> {
    Ok((row.try_get("time")?, row.try_get("number")?))
}

/// The condition for the rows in a range. Its plain range of times lets the index end a scan.
pub(super) fn within(Range { after, through }: Range) -> String {
    format!(
        "time BETWEEN {} AND {} AND (time, number) > {after:?} AND (time, number) <= {through:?}",
        after.0, through.0
    )
}

pub(super) fn collection(row: &tokio_postgres::Row) -> Result<Collection, CallError> {
    let content: i16 = row.try_get("content")?;
    let all = [
        Content::Messages,
        Content::Items,
        Content::Files,
        Content::Events,
        Content::References,
    ];
    let content = all.into_iter().find(|it| *it as i16 == content);
    Ok(Collection {
        content: content.ok_or_else(|| damaged("content"))?,
        number: unsigned(row, "collection")?,
    })
}

/// A row of `xmpp_rows`.
pub(super) fn row(row: &tokio_postgres::Row) -> Result<Row, CallError> {
    Ok(Row {
        id: row_id(row)?,
        peer: String::from_utf8(row.try_get("peer")?).map_err(|_| damaged("peer"))?,
        data: Data::copied(row.try_get("data")?),
    })
}

/// The record that has made a row of `xmpp_rows`.
pub(super) fn put(found: &tokio_postgres::Row) -> Result<Record, CallError> {
    Ok(Record {
        number: unsigned(found, "number")?,
        change: Change::Put(collection(found)?, row(found)?),
    })
}

/// The record that has replaced a row, from that row with the number of the replacement.
pub(super) fn replacement(found: &tokio_postgres::Row) -> Result<Record, CallError> {
    Ok(Record {
        number: unsigned(found, "number")?,
        change: Change::Replace(collection(found)?, row(found)?),
    })
}

/// The record that has made a row of `xmpp_erasures`.
pub(super) fn erasure(row: &tokio_postgres::Row) -> Result<Record, CallError> {
    let of = collection(row)?;
    let id = row_id(row)?;
    Ok(Record {
        number: unsigned(row, "number")?,
        change: match row.try_get("kind")? {
            ERASE => Change::Erase(of, id, unsigned(row, "last_tag")? ^ 1 << 63),
            ERASE_ALL => Change::EraseAll(of),
            EXPIRE => Change::Expire(of.content, id.time),
            _ => return Err(damaged("kind").into()),
        },
    })
}

fn damaged(column: &str) -> Error {
    Error::Damaged(format!("a row in PostgreSQL has an invalid {column}"))
}
