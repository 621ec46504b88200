//! The store in PostgreSQL: one database for all nodes.
//!
//! Each transaction first reads the one row of `xmpp_store`, and one that writes locks it. That row
//! has the cursor and the [`Epoch`] of the cluster that uses the database. So a former leader can
//! only write what is still missing, and another cluster, also one with the same id, can neither
//! read nor write. Nothing is kept in a session between transactions, so a pooler may stand in
//! front of the server.
//!
//! Bounds: a call waits [`CALL_TIMEOUT`] for an answer, and the server ends a transaction whose
//! client is silent for 5 s.

mod candidates;
mod connection;
mod head;
mod hosts;
mod indexing;
mod reading;
mod schema;
#[cfg(test)]
mod tests;
mod tls;
mod url;
mod writing;

use std::time::Duration;

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;
use xmpp_rules::rows::{Answer, Collection, Query};

use self::connection::{CallError, Pool};
use self::head::{Head, begin_reading, lock, set_owner};
use self::schema::{signed, unsigned};
use self::url::Server;
use crate::shared::{Epoch, Found, Owner, Shared};
use crate::{Batch, Database, Error, MAX_QUERY_TIME};

/// How long a transaction may take, and one for a client that waits.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Statistics lag behind a table that grows fast, so the planner is held to the indexes.
const SETTINGS: &str = "SET LOCAL idle_in_transaction_session_timeout = '5s'; SET LOCAL jit = off; SET LOCAL enable_seqscan = off;
    SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off";
/// The journal drops what was committed, so a commit must wait for the disk, whatever the server's
/// default is.
const DURABLE: &str = "SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off'";
/// A database in PostgreSQL.
pub(crate) struct Postgresql {
    pool: Pool,
    cluster: String,
    epochs: Vec<Epoch>,
}

impl Postgresql {
    pub(crate) fn new(
        url: &str,
        ca: Option<&str>,
        cluster: &str,
        epochs: &[Epoch],
    ) -> Result<Self, Error> {
        Ok(Self {
            pool: Pool::new(Server::new(url, ca).map_err(Error::Failed)?),
            cluster: cluster.to_owned(),
            epochs: epochs.to_vec(),
        })
    }

    /// The cursor that the database has for this cluster.
    fn cursor_of(&self, owner: &Owner) -> Result<u64, Error> {
        if owner.epoch == 0 {
            return Ok(0);
        }
        let at = self.epochs.iter().position(|it| it.id == owner.epoch);
        let at = at.ok_or_else(|| match owner.cluster == self.cluster {
            true => Error::Foreign(format!(
                "{}, which has the same ID but different data",
                owner.cluster
            )),
            false => Error::Foreign(owner.cluster.clone()),
        })?;
        Ok(self.epochs[at + 1..]
            .iter()
            .map(|it| it.keeps)
            .fold(owner.cursor, u64::min))
    }

    /// Gives the cursor, and whether the tables are upgraded, to work that reads one snapshot, in
    /// which each statement has this time.
    fn reading<T>(
        &self,
        (call, statement): (Duration, Duration),
        work: impl AsyncFn(&Client, u64, bool) -> Result<T, CallError>,
    ) -> Result<T, Error> {
        let begin = format!(
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL statement_timeout = {}; {SETTINGS}",
            statement.as_millis()
        );
        self.pool.call(call, async |client| {
            let Head { owner, is_upgraded } = begin_reading(client, &begin).await?;
            // An empty page would tell a client that it has no history.
            if owner.epoch == 0 {
                return Err(Error::Failed("the database has no store".to_owned()).into());
            }
            let done = work(client, self.cursor_of(&owner)?, is_upgraded).await?;
            client.batch_execute("ROLLBACK").await?;
            Ok(done)
        })
    }

    /// Does work that changes the database, while no other work does.
    fn writing<T>(
        &self,
        (tables, end): (Tables, &str),
        work: impl AsyncFn(&Client, Head) -> Result<T, CallError>,
    ) -> Result<T, Error> {
        let begin = format!(
            "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = {}; SET LOCAL lock_timeout = '6s'; {SETTINGS}; {DURABLE}",
            CALL_TIMEOUT.as_millis()
        );
        self.pool.call(CALL_TIMEOUT, async |client| {
            let head = match (schema::begin(client, &begin).await?, tables) {
                (true, _) => lock(client).await?,
                (false, Tables::Make) => {
                    schema::create(client).await?;
                    lock(client).await?
                }
                (false, Tables::Leave) => Head::ABSENT,
            };
            let done = work(client, head).await?;
            client.batch_execute(end).await?;
            Ok(done)
        })
    }

    /// The cursor; `None` if the database has no store.
    fn read_cursor(&self) -> Result<Option<u64>, Error> {
        self.pool.call(LOOKUP_TIMEOUT, async |client| {
            let begin = "BEGIN READ ONLY; SET LOCAL statement_timeout = '5s'; SET LOCAL idle_in_transaction_session_timeout = '5s'";
            let owner = begin_reading(client, begin).await?.owner;
            client.batch_execute("ROLLBACK").await?;
            let cursor = self.cursor_of(&owner)?;
            Ok((owner.epoch != 0).then_some(cursor))
        })
    }
}

/// What a transaction does if there are no tables.
#[derive(Clone, Copy)]
enum Tables {
    Make,
    Leave,
}

impl Database for Postgresql {
    fn cursor(&self) -> Result<u64, Error> {
        Ok(self.read_cursor()?.unwrap_or(0))
    }

    fn write(&self, batch: &Batch) -> Result<u64, Error> {
        let epoch = self.epochs.last().map_or(0, |it| it.id);
        let step = async |client: &Client, head: Head| -> Result<Option<u64>, CallError> {
            let Head { owner, is_upgraded } = head;
            let cursor = self.cursor_of(&owner)?;
            if cursor < batch.after {
                return Err(Error::Gap(cursor).into());
            }
            if cursor < owner.cursor && writing::drop_after(client, cursor, is_upgraded).await? {
                return Ok(None);
            }
            let records = batch.records.iter().filter(|it| it.number > cursor);
            writing::insert(client, records, is_upgraded).await?;
            let cursor = cursor.max(batch.through);
            set_owner(client, &self.cluster, epoch, cursor).await?;
            Ok(Some(cursor))
        };
        let tables = if batch.after == 0 {
            Tables::Make
        } else {
            Tables::Leave
        };
        loop {
            if let Some(cursor) = self.writing((tables, "COMMIT"), step)? {
                return Ok(cursor);
            }
        }
    }

    fn sync(&self) -> Result<u64, Error> {
        self.cursor()
    }

    fn query(&self, query: &Query) -> Result<Answer, Error> {
        self.reading(
            (LOOKUP_TIMEOUT, MAX_QUERY_TIME),
            async |client, cursor, is_upgraded| {
                reading::query(client, query, cursor, is_upgraded).await
            },
        )
    }

    fn query_with(&self, unwritten: &Batch, query: &Query) -> Result<Answer, Error> {
        // Another host, or a restored database, can be behind what this node has seen before.
        self.reading(
            (LOOKUP_TIMEOUT, MAX_QUERY_TIME),
            async |client, cursor, is_upgraded| {
                if cursor < unwritten.through {
                    return Ok(Err(Error::Gap(cursor)));
                }
                reading::query(client, query, cursor, is_upgraded)
                    .await
                    .map(Ok)
            },
        )?
    }

    fn collections(&self) -> Result<Vec<Collection>, Error> {
        let mut all = Vec::new();
        let mut after = -1;
        loop {
            let page = self.reading((CALL_TIMEOUT, CALL_TIMEOUT), async |client, _, _| {
                reading::collections(client, after).await
            })?;
            let Some((last, _)) = page.last() else {
                return Ok(all);
            };
            after = signed(last.number);
            all.extend(page.iter().filter(|it| !it.1).map(|it| it.0));
        }
    }

    fn read(&self, after: u64, through: u64) -> Result<Batch, Error> {
        self.reading((CALL_TIMEOUT, CALL_TIMEOUT), async |client, cursor, _| {
            reading::read(client, after, through.min(cursor).max(after)).await
        })
    }

    fn purge(&self) -> Result<bool, Error> {
        let is_pending = self.pool.call(LOOKUP_TIMEOUT, async |client| {
            let pending = "SELECT FROM xmpp_erasures WHERE pending LIMIT 1";
            match client.query_typed_opt(pending, &[]).await {
                // The first write makes the tables.
                Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE) => Ok(false),
                found => Ok(found?.is_some()),
            }
        })?;
        Ok(is_pending
            && self.writing(
                (Tables::Leave, "COMMIT"),
                async |client, Head { owner, is_upgraded }| {
                    // An erasure that a recovery has lost must not be carried out.
                    Ok(self.cursor_of(&owner)? < owner.cursor
                        || writing::purge(client, is_upgraded).await?)
                },
            )?)
    }

    fn index(&self) -> Result<bool, Error> {
        let is_due = self.pool.call(LOOKUP_TIMEOUT, async |client| {
            let due = "SELECT FROM xmpp_store
                WHERE version = 1 OR EXISTS (SELECT FROM xmpp_unindexed WHERE due) OR EXISTS (SELECT FROM xmpp_migration)";
            match client.query_typed_opt(due, &[]).await {
                Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE) => Ok(true),
                found => Ok(found?.is_some()),
            }
        })?;
        if !is_due {
            return Ok(false);
        }
        self.writing((Tables::Leave, "COMMIT"), async |client, head| {
            // A database without a store may be waiting for its dump.
            if self.cursor_of(&head.owner)? < head.owner.cursor || head.owner.epoch == 0 {
                return Ok(false);
            }
            if !head.is_upgraded {
                // An administrator who dropped an earlier store may have missed these tables.
                client.batch_execute(schema::DOWNGRADE).await?;
                client.batch_execute(schema::UPGRADE).await?;
            }
            indexing::step(client).await
        })
    }

    fn bytes(&self) -> Result<u64, Error> {
        self.pool.call(LOOKUP_TIMEOUT, async |client| {
            let size = "SELECT coalesce(sum(pg_total_relation_size(to_regclass(name))), 0)::bigint AS bytes
                FROM unnest(ARRAY ['xmpp_rows', 'xmpp_erasures', 'xmpp_latest_erasures', 'xmpp_blocks']) name";
            unsigned(&client.query_typed_one(size, &[]).await?, "bytes")
        })
    }
}

impl Shared for Postgresql {
    fn location(&self) -> String {
        self.pool.server.location()
    }

    fn find(&self, needed: u64) -> Result<Found, Error> {
        self.pool.need(needed);
        let mut cursor = self.read_cursor()?;
        let mut failures = Vec::new();
        if cursor < Some(needed) {
            self.pool.choose_again();
            cursor = self.read_cursor()?;
            failures = self.pool.failures();
        }
        Ok(Found { cursor, failures })
    }

    fn owner(&self) -> Result<Owner, Error> {
        // This tries the right to make the tables, and leaves none in the way of a dump.
        self.writing((Tables::Make, "ROLLBACK"), async |client, Head { owner, .. }| {
            let rights = "DELETE FROM xmpp_rows WHERE false; UPDATE xmpp_erasures SET pending = false WHERE false";
            client.batch_execute(rights).await?;
            Ok(owner)
        })
    }

    fn release(&self) -> Result<(), Error> {
        self.writing(
            (Tables::Leave, "COMMIT"),
            async |client, Head { owner, .. }| {
                if self.epochs.iter().any(|it| it.id == owner.epoch) {
                    client
                        .batch_execute("TRUNCATE xmpp_rows, xmpp_erasures")
                        .await?;
                    client.batch_execute(schema::DOWNGRADE).await?;
                    set_owner(client, "", 0, 0).await?;
                }
                Ok(())
            },
        )
    }
}
