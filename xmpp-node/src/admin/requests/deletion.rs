//! Requests that find and delete one message, one file, or offline messages. Any member fulfils
//! them.
//!
//! What does not exist is an error, so that a success always means that something was deleted.

pub(super) mod files;
mod likeness;
pub(super) mod messages;

use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::{self, Command, Object};
use xmpp_core::modules::store::{self, Failure, Page, Query, Row};
use xmpp_core::router::ConfigureError;
use xmpp_node_api::admin::{AdminError, ErrorCode};

use super::export::no_store;
use super::rooms::{any_address, normalised};
use super::state::ProposalError::Refused;
use super::state::{ProposalError, Reader, Writer};
use super::users::lists::show_user;
use crate::store::Store;

/// The advice for an `after` or `before` that names no message.
pub(in crate::admin) const LOST_CURSOR: &str = "if it has expired or was cleared, repeat the request \
     without it, and select by time";

pub(super) async fn delete_offline_messages(
    state: &Writer,
    store: &Store,
    name: &str,
    from: Option<&str>,
) -> Result<(), AdminError> {
    let user = normalised("name", &show_user(state, name).await?.jid)?;
    let sender = from
        .map(|it| any_address(&state.router(), "from", it))
        .transpose()?;
    let missing = match &sender {
        Some(sender) => not_found(
            format!("from: {user} has no offline message from {sender}"),
            "specify the sender's complete address or domain",
        ),
        None => not_found(
            format!("name: {user} has no offline messages"),
            "`xmpp user list` shows which users have offline messages",
        ),
    };
    let find = || async { Ok((user.clone(), Object::OfflineMessages(sender.clone()), ())) };
    delete_found(state, store, find, missing).await
}

/// Deletes the object that `find` returns with its owner. It looks again if another deletion
/// has come between, which may have been that of the same object.
async fn delete_found<T, F>(
    state: &Writer,
    store: &Store,
    find: impl Fn() -> F,
    missing: AdminError,
) -> Result<T, AdminError>
where
    F: Future<Output = Result<(Jid, Object, T), AdminError>>,
{
    let mut was_stored = false;
    loop {
        let expected = abuse::deletions(&state.router());
        let (owner, object, found) = find().await?;
        was_stored |= delete_stored_offline(state, store, &owner, &object).await?;
        let existed = match delete(state, &owner, object.clone(), expected).await {
            Ok(()) => true,
            Err(Refused(ConfigureError::Changed)) => continue,
            Err(Refused(ConfigureError::Unknown)) => false,
            Err(error) => return Err(error.into()),
        };
        // Messages may have moved to the store between the two steps.
        was_stored |= delete_stored_offline(state, store, &owner, &object).await?;
        return (existed || was_stored).then_some(found).ok_or(missing);
    }
}

/// Deletes the offline messages of an object that have moved to the store, and returns whether
/// there were any.
async fn delete_stored_offline(
    state: &Writer,
    store: &Store,
    owner: &Jid,
    object: &Object,
) -> Result<bool, AdminError> {
    let mut existed = false;
    loop {
        let expected = abuse::deletions(&state.router());
        let (cursor, rows) = stored_offline_messages(state, store, owner).await?;
        let Some(stored) = object.among(cursor, &rows) else {
            return Ok(existed);
        };
        match delete(state, owner, stored, expected).await {
            Ok(()) => existed = true,
            Err(Refused(ConfigureError::Changed | ConfigureError::Unknown)) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

async fn delete(
    state: &Writer,
    owner: &Jid,
    object: Object,
    expected: u64,
) -> Result<(), ProposalError> {
    let command = Command::Delete {
        owner: owner.clone(),
        object,
        expected,
    };
    state.propose(&command.into()).await
}

/// The rows of a user's offline messages in the store, and the cursor with which they were
/// read.
pub(super) async fn stored_offline_messages(
    state: &Reader,
    store: &Store,
    user: &Jid,
) -> Result<(u64, Vec<Row>), AdminError> {
    loop {
        let (cursor, query) = {
            let router = state.router();
            let query = router
                .user(user.as_str())
                .and_then(|it| it.offline_backlog().query());
            (store::journal(&router).last(), query)
        };
        let Some(query) = query else {
            return Ok((cursor, Vec::new()));
        };
        match store.query_all(cursor, query).await {
            Ok(rows) => return Ok((cursor, rows)),
            // A client has fetched a page meanwhile.
            Err(Failure::NotFound) => {}
            Err(Failure::Unavailable) => return Err(no_store()),
        }
    }
}

/// The answer of a store that has all records which this node has applied. It is empty if the
/// query names a missing row.
pub(super) async fn stored_rows(
    state: &Reader,
    store: &Store,
    query: Query,
) -> Result<Page, AdminError> {
    let cursor = store::journal(&state.router()).last();
    match store.query(cursor, query).await {
        Ok(page) => Ok(page),
        Err(Failure::NotFound) => Ok(Page { is_complete: true, ..Page::default() }),
        Err(Failure::Unavailable) => Err(AdminError::new(ErrorCode::Unavailable, "the store query timed out")
            .with_fix("check `xmpp store show`, and try again; in a large archive, search a shorter time range")),
    }
}

pub(super) fn not_found(message: impl Into<String>, fix: impl Into<String>) -> AdminError {
    AdminError::new(ErrorCode::NotFound, message).with_fix(fix)
}
