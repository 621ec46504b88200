//! Shortens a new leader's search for the end of a member's log.
//!
//! If the member lacks the leader's last entry, openraft needs a hint. Without one it bisects the
//! whole log, which takes ten or more round trips in which nothing may be committed. The answer to
//! an append has no space for a hint, so a separate request travels beside the first append.
//!
//! A hint only selects the next append. It confirms no entry.

use openraft::raft::{AppendError, AppendResult, ConflictHint};
use tokio_util::task::AbortOnDropHandle;

use super::Client;
use crate::consensus::rpc;
use crate::consensus::types::{LogId, TypeConfig};

/// A request for the end of a member's log.
pub(super) struct Hint(AbortOnDropHandle<Option<LogId>>);

impl Hint {
    /// Sends the request, unless the member has confirmed an entry in this term.
    pub(super) fn request(client: &Client) -> Option<Self> {
        if client.network.matched.has(client.target, client.term(), 0) {
            return None;
        }

        let link = client.link().ok()?;
        let timeout = client.network.heartbeat;
        let end = async move {
            let answer = link.request(rpc::END, Vec::new(), timeout).await.ok()?;
            rpc::decode_raft::<LogId>("end of the log", &answer).ok()
        };
        Some(Self(AbortOnDropHandle::new(tokio::spawn(end))))
    }

    /// Completes `answer` if it is a conflict.
    pub(super) async fn add_to(self, answer: &mut AppendResult<TypeConfig>) {
        if let Err(AppendError::Conflict { hint, .. }) = answer
            && let Ok(Some(end)) = self.0.await
        {
            *hint = Some(ConflictHint::new(vec![end]));
        }
    }
}
