//! Reads, locks and changes the one row of `xmpp_store`, with which each transaction begins.

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;

use super::connection::CallError;
use super::schema::{self, signed, unsigned};
use crate::Error;
use crate::shared::Owner;

/// The server has no time limit for a client that falls silent within a message. After
/// [`super::CALL_TIMEOUT`], nobody waits for its transaction.
const END_ABANDONED: &str = "ROLLBACK; SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE usename = current_user AND datname = current_database() AND wait_event_type = 'Client' AND xact_start < now() - interval '15s'
    AND pid IN (SELECT pid FROM pg_locks WHERE relation = 'xmpp_store'::regclass AND mode = 'RowShareLock')";

/// Finds a transaction that has the lock on `xmpp_store` while its commit waits for a standby.
const AWAITS_STANDBY: &str = "SELECT FROM pg_stat_activity WHERE usename = current_user AND datname = current_database() AND wait_event = 'SyncRep' LIMIT 1";

/// The owner of a database without tables.
pub(super) const FREE: Owner = Owner {
    cluster: String::new(),
    epoch: 0,
    cursor: 0,
};

/// The row of `xmpp_store`.
pub(super) struct Head {
    pub(super) owner: Owner,
    /// Whether the tables have version 2.
    pub(super) is_upgraded: bool,
}

impl Head {
    pub(super) const ABSENT: Self = Self {
        owner: FREE,
        is_upgraded: false,
    };
}

pub(super) async fn begin_reading(client: &Client, statements: &str) -> Result<Head, CallError> {
    match schema::begin(client, statements).await? {
        true => head(client, "").await,
        false => Ok(Head::ABSENT),
    }
}

/// Locks the row of `xmpp_store`.
pub(super) async fn lock(client: &Client) -> Result<Head, CallError> {
    let head = head(client, "FOR UPDATE").await;
    if matches!(&head, Err(CallError::Driver(it)) if it.code() == Some(&SqlState::LOCK_NOT_AVAILABLE))
    {
        client.batch_execute(END_ABANDONED).await?;
        if client.query_typed_opt(AWAITS_STANDBY, &[]).await?.is_some() {
            let why = "a commit is waiting for a synchronous standby; start the standby, or correct synchronous_standby_names";
            return Err(Error::Failed(why.to_owned()).into());
        }
    }
    head
}

async fn head(client: &Client, lock: &str) -> Result<Head, CallError> {
    let select = format!(
        "SELECT *, {} AS has_upgrade FROM xmpp_store {lock}",
        schema::HAS_UPGRADE
    );
    let row = client.query_typed_opt(&select, &[]).await?;
    let row = row.ok_or_else(schema::incomplete)?;
    let version: i32 = row.try_get("version")?;
    if version > schema::VERSION {
        return Err(Error::TooNew(version.cast_unsigned()).into());
    }
    let is_upgraded = version == schema::VERSION;
    if is_upgraded && !row.try_get::<_, bool>("has_upgrade")? {
        // The statement may have waited for the upgrade. Then it sees the new row, but the old
        // catalog.
        let again = client
            .query_typed_one(schema::HAS_UPGRADE_UNCACHED, &[])
            .await?;
        if !again.try_get::<_, bool>(0)? {
            return Err(schema::incomplete().into());
        }
    }
    // A dump that was loaded into existing tables has brought its rows, but not its owner.
    let any_row = "SELECT number FROM xmpp_rows ORDER BY number LIMIT 1";
    if unsigned(&row, "epoch")? == 0 && client.query_typed_opt(any_row, &[]).await?.is_some() {
        return Err(schema::incomplete().into());
    }
    let owner = Owner {
        cluster: row.try_get("cluster")?,
        epoch: unsigned(&row, "epoch")?,
        cursor: unsigned(&row, "cursor")?,
    };
    Ok(Head { owner, is_upgraded })
}

pub(super) async fn set_owner(
    client: &Client,
    cluster: &str,
    epoch: u64,
    cursor: u64,
) -> Result<(), CallError> {
    let epoch = epoch.cast_signed();
    let cursor = signed(cursor);
    client
        .execute_typed(
            "UPDATE xmpp_store SET cluster = $1, epoch = $2, cursor = $3",
            &[
                (&cluster, Type::TEXT),
                (&epoch, Type::INT8),
                (&cursor, Type::INT8),
            ],
        )
        .await?;
    Ok(())
}
