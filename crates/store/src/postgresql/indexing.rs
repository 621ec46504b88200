//! Maintains the blocks of [`crate::index`] in PostgreSQL. The caller has locked the row of
//! `xmpp_store`.
//!
//! A row of `xmpp_blocks` has the numbers of its rows, and a `tsvector` whose positions point into
//! them. `xmpp_unindexed` counts the rows after each collection's last block, and marks the
//! collections that may need a block as due. The migration marks all collections, from the one in
//! `xmpp_migration` on.

use std::fmt::Write as _;

use tokio_postgres::Client;
use tokio_postgres::types::Type;
use xmpp_rules::rows::Content;

use super::connection::CallError;
use super::reading::bounded;
use super::schema::{self, within};
use crate::index::{
    BLOCK_ROWS, Block, Document, Gap, Layout, Prefix, Range, RowPosition, STEP_BLOCKS,
    STEP_COLLECTIONS,
};

const MESSAGES: i16 = Content::Messages as i16;

/// Makes a statement that adds, changes or deletes rows also remove their blocks. It returns the
/// number of rows as `count`.
pub(super) fn tracked(statement: &str, adds: bool, is_upgraded: bool) -> String {
    let changed =
        format!("changed AS ({statement} RETURNING r.collection, r.content, r.time, r.number)");
    if !is_upgraded {
        return format!("WITH {changed} SELECT count(*) FROM changed");
    }
    format!(
        "WITH {changed},
         found AS (
            SELECT c.collection, b.time, b.number, (b.after_time, b.after_number) < (c.time, c.number) AS is_inside
            FROM changed c LEFT JOIN LATERAL (
                SELECT time, number, after_time, after_number FROM xmpp_blocks
                WHERE collection = c.collection AND (time, number) >= (c.time, c.number) ORDER BY time, number LIMIT 1) b ON true
            WHERE c.content = {MESSAGES}),
         removed AS (
            DELETE FROM xmpp_blocks b USING found f
            WHERE f.is_inside AND (b.collection, b.time, b.number) = (f.collection, f.time, f.number)),
         noted AS (
            INSERT INTO xmpp_unindexed AS u
            SELECT collection, count(*), count(*) >= {BLOCK_ROWS} OR count(number) > 0 FROM found WHERE {adds} OR is_inside GROUP BY 1
            ON CONFLICT (collection) DO UPDATE
            SET tail = u.tail + excluded.tail, due = u.due OR excluded.due OR u.tail + excluded.tail >= {BLOCK_ROWS})
         SELECT count(*) FROM changed"
    )
}

pub(super) async fn layout(client: &Client, collection: i64) -> Result<Layout, CallError> {
    let statement = "SELECT time, number, after_time, after_number, shard FROM xmpp_blocks WHERE collection = $1 ORDER BY time, number";
    let found = client
        .query_typed(statement, &[(&collection, Type::INT8)])
        .await?;
    let block = |row: &tokio_postgres::Row| -> Result<Block, CallError> {
        let after = (row.try_get("after_time")?, row.try_get("after_number")?);
        let through = schema::position(row)?;
        Ok(Block {
            range: Range { after, through },
            shard: row.try_get("shard")?,
            document: Some(through.1),
        })
    };
    found
        .iter()
        .map(block)
        .collect::<Result<_, _>>()
        .map(Layout)
}

/// Adds a few blocks. Returns whether it should be called again.
pub(super) async fn step(client: &Client) -> Result<bool, CallError> {
    let mut left = STEP_BLOCKS;
    for _ in 0..STEP_COLLECTIONS {
        let Some(collection) = next_collection(client).await? else {
            return Ok(false);
        };
        let mut layout = layout(client, collection).await?;
        let mut tail = 0;
        for gap in layout.gaps() {
            tail = fill(client, collection, &mut layout, gap, &mut left).await?;
        }
        let note = match (tail, left == 0) {
            (0, false) => format!("DELETE FROM xmpp_unindexed WHERE collection = {collection}"),
            (_, due) => format!(
                "INSERT INTO xmpp_unindexed VALUES ({collection}, {tail}, {due})
                 ON CONFLICT (collection) DO UPDATE SET tail = {tail}, due = {due}"
            ),
        };
        client.batch_execute(&note).await?;
        if left == 0 {
            break;
        }
    }
    Ok(true)
}

/// Collections that have changed come before those of the migration. One that is no archive gets no
/// blocks, since only messages count.
async fn next_collection(client: &Client) -> Result<Option<i64>, CallError> {
    let due = "SELECT collection FROM xmpp_unindexed WHERE due ORDER BY collection LIMIT 1";
    let migrated = "
        WITH done AS (DELETE FROM xmpp_migration WHERE next_collection >= 0 RETURNING next_collection)
        INSERT INTO xmpp_migration
        SELECT collection + 1 FROM done, LATERAL (
            SELECT collection FROM xmpp_rows WHERE collection >= next_collection ORDER BY collection LIMIT 1) r
        RETURNING next_collection - 1 AS collection";
    for statement in [due, migrated] {
        if let Some(found) = client.query_typed_opt(statement, &[]).await? {
            return Ok(Some(found.try_get("collection")?));
        }
    }
    Ok(None)
}

/// Adds at most `left` blocks in a gap, and subtracts them. Returns the rows that remain in it,
/// unless `left` is used up.
async fn fill(
    client: &Client,
    collection: i64,
    layout: &mut Layout,
    gap: Gap,
    left: &mut usize,
) -> Result<usize, CallError> {
    let mut rest = gap.range;
    while *left > 0 {
        let selected = format!("collection = {collection} AND {}", within(rest));
        let count = format!(
            "SELECT count(*) FROM (SELECT content FROM xmpp_rows WHERE {selected} ORDER BY time, number LIMIT {BLOCK_ROWS}) r
             WHERE content = {MESSAGES}"
        );
        match schema::unsigned(&client.query_typed_one(&count, &[]).await?, "count")? as usize {
            BLOCK_ROWS => {}
            1.. if gap.is_inner => {}
            rows @ 1.. => return Ok(rows),
            // The next block takes over the empty range, so that queries need not look there.
            0 => {
                let Range { after, through } = rest;
                let extend = format!(
                    "UPDATE xmpp_blocks SET (after_time, after_number) = {after:?}
                     WHERE collection = {collection} AND time >= {} AND (after_time, after_number) = {through:?}",
                    through.0
                );
                client.batch_execute(&extend).await?;
                break;
            }
        }
        let found = client
            .query_typed(&bounded(&selected, "time, number", BLOCK_ROWS), &[])
            .await?;
        rest.after = add_block(client, collection, layout, rest, &found).await?;
        *left -= 1;
    }
    Ok(0)
}

/// Makes a block of the first rows in a range, and returns its end.
async fn add_block(
    client: &Client,
    collection: i64,
    layout: &mut Layout,
    mut range: Range,
    rows: &[tokio_postgres::Row],
) -> Result<RowPosition, CallError> {
    let mut document = Document::new();
    let mut numbers = Vec::new();
    for row in rows {
        range.through = schema::position(row)?;
        numbers.push(range.through.1);
        if !document.push(&schema::row(row)?) {
            break;
        }
    }
    let shard = layout.add(range);
    let prefix = Prefix::new(collection, shard);
    let mut terms = String::new();
    for (term, offsets) in document.terms() {
        terms += &prefix.token(term);
        for (at, offset) in offsets.enumerate() {
            _ = write!(terms, "{}{}", if at == 0 { ':' } else { ',' }, offset + 1);
        }
        terms.push(' ');
    }
    let Range { after, through } = range;
    let values = vec![collection, through.0, through.1, after.0, after.1, shard];
    client
        .execute_typed(
            "INSERT INTO xmpp_blocks VALUES ($1[1], $1[2], $1[3], $1[4], $1[5], $1[6], $2, $3::tsvector)",
            &[(&values, Type::INT8_ARRAY), (&numbers, Type::INT8_ARRAY), (&terms, Type::TEXT)],
        )
        .await?;
    Ok(through)
}
