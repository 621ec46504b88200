//! Requests that find and delete one message, one file, or offline messages. Any member fulfils them.
//!
//! What does not exist is an error, so that a success always means that something was deleted.

mod files;
mod messages;

use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::{self, Command, Object};
use xmpp_core::modules::store::{self, Failure, Page, Query};
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{AdminError, ErrorCode};

use super::rooms::normalised;
use crate::node::Node;
use crate::replication::consensus::ConsensusError;

impl Node {
    pub(super) async fn delete_offline_messages(
        &self,
        name: &str,
        from: Option<&str>,
    ) -> Result<(), AdminError> {
        let user = normalised("name", &self.show_user(name).await?.jid)?;
        let sender = from.map(|it| normalised("from", it)).transpose()?;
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
        self.delete_found(find, missing).await
    }

    /// Deletes the object that `find` returns with its owner. It looks again if another deletion has come between, which may have been
    /// that of the same object.
    async fn delete_found<T, F>(
        &self,
        find: impl Fn() -> F,
        missing: AdminError,
    ) -> Result<T, AdminError>
    where
        F: Future<Output = Result<(Jid, Object, T), AdminError>>,
    {
        loop {
            let expected = abuse::deletions(&self.streams.applied.router());
            let (owner, object, found) = find().await?;
            let command = Command::Delete {
                owner,
                object,
                expected,
            }
            .into();
            match self.configure_at_level(&command, Level::V0_4).await {
                Ok(()) => return Ok(found),
                Err(ConsensusError::Refused(ConfigureError::Changed)) => {}
                Err(ConsensusError::Refused(ConfigureError::Unknown)) => return Err(missing),
                Err(error) => return Err(self.level_failure(error, Level::V0_4)),
            }
        }
    }

    /// The answer of a store that has all records which this node has applied. It is empty if the query names a missing row.
    async fn stored_rows(&self, query: Query) -> Result<Page, AdminError> {
        let cursor = store::journal(&self.streams.applied.router()).last();
        match self.streams.store.query(cursor, query).await {
            Ok(page) => Ok(page),
            Err(Failure::NotFound) => Ok(Page { is_complete: true, ..Page::default() }),
            Err(Failure::Unavailable) => Err(AdminError::new(ErrorCode::Unavailable, "the store query timed out")
                .with_fix("check `xmpp store show`, and try again; in a large archive, search a shorter time range")),
        }
    }
}

pub(super) fn not_found(message: impl Into<String>, fix: impl Into<String>) -> AdminError {
    AdminError::new(ErrorCode::NotFound, message).with_fix(fix)
}
