//! The statements that change rows. Their caller has locked the row of `xmpp_store`.

use tokio_postgres::Client;
use tokio_postgres::types::{ToSql, Type};
use xmpp_rules::rows::{Change, Collection, Record, Row, RowId};

use super::connection::CallError;
use super::indexing::tracked;
use super::schema::{self, ERASE, ERASE_ALL, EXPIRE, REPLACE, signed, tag};

/// The most rows that one purge deletes, and the most erasures that it looks at.
const MAX_PURGED_ROWS: i64 = 1000;
const MAX_PURGED_ERASURES: i64 = 32;

/// The columns that rows and erasures share.
#[derive(Default)]
struct Columns {
    numbers: Vec<i64>,
    collections: Vec<i64>,
    times: Vec<i64>,
    tags: Vec<i64>,
    contents: Vec<i16>,
}

impl Columns {
    fn push(&mut self, number: u64, collection: Collection, id: RowId) {
        self.numbers.push(signed(number));
        self.collections.push(signed(collection.number));
        self.times.push(signed(id.time));
        self.tags.push(tag(id.tag));
        self.contents.push(collection.content as i16);
    }
}

/// Adds rows and erasures. Single rows are erased or replaced at once; the other erasures stay
/// pending.
pub(super) async fn insert(
    client: &Client,
    records: impl Iterator<Item = &Record>,
    is_upgraded: bool,
) -> Result<(), CallError> {
    let mut rows = Columns::default();
    let mut peers = Vec::new();
    let mut data = Vec::new();
    let mut erasures = Columns::default();
    let mut last_tags = Vec::new();
    let mut kinds = Vec::new();
    let mut replacements = Vec::new();
    for Record { number, change } in records {
        let (kind, of, id, last) = match *change {
            Change::Put(of, ref row) => {
                rows.push(*number, of, row.id);
                peers.push(row.peer.as_bytes());
                data.push(&row.data.0[..]);
                continue;
            }
            Change::Replace(of, ref row) => {
                replacements.push((*number, of, row));
                (REPLACE, of, row.id, row.id.tag)
            }
            Change::Erase(of, id, last) => (ERASE, of, id, last),
            Change::EraseAll(of) => (ERASE_ALL, of, RowId::default(), 0),
            Change::Expire(content, time) => (
                EXPIRE,
                Collection { content, number: 0 },
                RowId { time, tag: 0 },
                0,
            ),
        };
        erasures.push(*number, of, id);
        last_tags.push(tag(last));
        kinds.push(kind);
    }
    if !rows.numbers.is_empty() {
        let insert =
            "INSERT INTO xmpp_rows AS r (number, collection, time, tag, content, peer, data)
            SELECT * FROM unnest($1, $2, $3, $4, $5, $6, $7)";
        client
            .execute_typed(
                &tracked(insert, true, is_upgraded),
                &[
                    (&rows.numbers, Type::INT8_ARRAY),
                    (&rows.collections, Type::INT8_ARRAY),
                    (&rows.times, Type::INT8_ARRAY),
                    (&rows.tags, Type::INT8_ARRAY),
                    (&rows.contents, Type::INT2_ARRAY),
                    (&peers, Type::BYTEA_ARRAY),
                    (&data, Type::BYTEA_ARRAY),
                ],
            )
            .await?;
    }
    if !kinds.is_empty() {
        client
            .execute_typed(
                "INSERT INTO xmpp_erasures (number, collection, time, tag, content, last_tag, kind, pending)
                 SELECT *, kind IN (1, 2) FROM unnest($1, $2, $3, $4, $5, $6, $7) AS given (n, c, t, g, o, l, kind)",
                &[
                    (&erasures.numbers, Type::INT8_ARRAY),
                    (&erasures.collections, Type::INT8_ARRAY),
                    (&erasures.times, Type::INT8_ARRAY),
                    (&erasures.tags, Type::INT8_ARRAY),
                    (&erasures.contents, Type::INT2_ARRAY),
                    (&last_tags, Type::INT8_ARRAY),
                    (&kinds, Type::INT2_ARRAY),
                ],
            )
            .await?;
    }
    if kinds.contains(&ERASE) {
        // `OFFSET 0` makes the planner start from the erasures.
        let erased = "SELECT r.number FROM xmpp_erasures e, LATERAL (
                SELECT number FROM xmpp_rows WHERE collection = e.collection AND time = e.time AND content + 0 = e.content
                AND tag BETWEEN e.tag AND e.last_tag AND number + 0 < e.number OFFSET 0) r
            WHERE e.number = ANY ($1) AND e.kind = 0";
        delete_rows(
            client,
            erased,
            &[(&erasures.numbers, Type::INT8_ARRAY)],
            is_upgraded,
        )
        .await?;
        if is_upgraded {
            supersede(client, &erasures.numbers).await?;
        }
    }
    for (number, of, row) in replacements {
        overwrite(client, number, of, row, is_upgraded).await?;
    }
    Ok(())
}

/// Gives the rows below `number` that have the id of `new` its content.
async fn overwrite(
    client: &Client,
    number: u64,
    collection: Collection,
    new: &Row,
    is_upgraded: bool,
) -> Result<(), CallError> {
    let update = "UPDATE xmpp_rows r SET peer = $1, data = $2
        WHERE collection = $3 AND time = $4 AND tag = $5 AND number + 0 < $6";
    client
        .execute_typed(
            &tracked(update, false, is_upgraded),
            &[
                (&new.peer.as_bytes(), Type::BYTEA),
                (&&new.data.0[..], Type::BYTEA),
                (&signed(collection.number), Type::INT8),
                (&signed(new.id.time), Type::INT8),
                (&tag(new.id.tag), Type::INT8),
                (&signed(number), Type::INT8),
            ],
        )
        .await?;
    Ok(())
}

/// Deletes the rows whose numbers a query selects, and returns how many.
async fn delete_rows(
    client: &Client,
    numbers: &str,
    values: &[(&(dyn ToSql + Sync), Type)],
    is_upgraded: bool,
) -> Result<u64, CallError> {
    let delete = format!("DELETE FROM xmpp_rows r WHERE number = ANY (ARRAY ({numbers}))");
    let delete = tracked(&delete, false, is_upgraded);
    schema::unsigned(&client.query_typed_one(&delete, values).await?, "count")
}

/// Among these erasures of single rows and the previous ones of the same ids, keeps only the last,
/// which erases all that the others did.
async fn supersede(client: &Client, numbers: &[i64]) -> Result<(), CallError> {
    let statement = "
        WITH latest AS (
            SELECT collection, time, tag, last_tag, max(number) AS number, array_agg(number) AS numbers FROM xmpp_erasures
            WHERE number = ANY ($1) AND kind = 0 GROUP BY 1, 2, 3, 4),
        noted AS (
            INSERT INTO xmpp_latest_erasures SELECT collection, time, tag, last_tag, number FROM latest
            ON CONFLICT (collection, time, tag, last_tag) DO UPDATE SET number = excluded.number)
        DELETE FROM xmpp_erasures WHERE number = ANY (ARRAY (
            SELECT unnest(array_remove(numbers, number) || ARRAY (
                SELECT p.number FROM xmpp_latest_erasures p
                WHERE (p.collection, p.time, p.tag, p.last_tag) = (l.collection, l.time, l.tag, l.last_tag)))
            FROM latest l))";
    client
        .execute_typed(statement, &[(&numbers, Type::INT8_ARRAY)])
        .await?;
    Ok(())
}

/// Deletes some of the records above a number. Returns whether there may be more.
pub(super) async fn drop_after(
    client: &Client,
    number: u64,
    is_upgraded: bool,
) -> Result<bool, CallError> {
    if is_upgraded {
        // Other records will get these numbers.
        let forget = format!(
            "DELETE FROM xmpp_latest_erasures p USING (SELECT * FROM xmpp_erasures WHERE number > $1 ORDER BY number LIMIT {MAX_PURGED_ROWS}) e
             WHERE (p.collection, p.time, p.tag, p.last_tag, p.number) = (e.collection, e.time, e.tag, e.last_tag, e.number)"
        );
        client
            .execute_typed(&forget, &[(&signed(number), Type::INT8)])
            .await?;
    }
    let later = |table| {
        format!(
            "SELECT number FROM {table} WHERE number > $1 ORDER BY number LIMIT {MAX_PURGED_ROWS}"
        )
    };
    let given = [(&signed(number) as _, Type::INT8)];
    let erasures = format!(
        "DELETE FROM xmpp_erasures WHERE number = ANY (ARRAY ({}))",
        later("xmpp_erasures")
    );
    let deleted = delete_rows(client, &later("xmpp_rows"), &given, is_upgraded).await?
        + client.execute_typed(&erasures, &given).await?;
    Ok(deleted > 0)
}

/// Deletes some of the rows that pending erasures hide. Returns whether there may be more.
pub(super) async fn purge(client: &Client, is_upgraded: bool) -> Result<bool, CallError> {
    let pending = "SELECT * FROM xmpp_erasures WHERE pending ORDER BY kind, collection LIMIT $1";
    let pending = client
        .query_typed(pending, &[(&MAX_PURGED_ERASURES, Type::INT8)])
        .await?;
    let mut left = MAX_PURGED_ROWS;
    for erasure in &pending {
        let Record { number, change } = schema::erasure(erasure)?;
        // `+ 0` keeps the planner from the wrong index.
        let (hidden, content, value) = match change {
            Change::EraseAll(of) => (
                "content + 0 = $1 AND collection = $2",
                of.content,
                of.number,
            ),
            Change::Expire(content, time) => ("content = $1 AND time < $2", content, time),
            Change::Put(..) | Change::Erase(..) | Change::Replace(..) => continue,
        };
        let numbers =
            format!("SELECT number FROM xmpp_rows WHERE {hidden} AND number + 0 < $3 LIMIT $4");
        let content = content as i16;
        let value = signed(value);
        let number = signed(number);
        let deleted = delete_rows(
            client,
            &numbers,
            &[
                (&content, Type::INT2),
                (&value, Type::INT8),
                (&number, Type::INT8),
                (&left, Type::INT8),
            ],
            is_upgraded,
        )
        .await?;
        left -= signed(deleted);
        if left == 0 {
            return Ok(true);
        }
        if is_upgraded && let Change::EraseAll(_) = change {
            // The next step of indexing finds the collection empty, and forgets it.
            let due = "UPDATE xmpp_unindexed SET due = true WHERE collection = $1";
            client.execute_typed(due, &[(&value, Type::INT8)]).await?;
        }
        let done = "UPDATE xmpp_erasures SET pending = false WHERE number = $1";
        client.execute_typed(done, &[(&number, Type::INT8)]).await?;
    }
    Ok(pending.len() as i64 == MAX_PURGED_ERASURES)
}
