//! The request `preview`. It runs the handler of another request, whose commands go to a clone of
//! the router instead of the log. So a preview has the same checks and consequences as the change.
//!
//! The handler of a request that has a preview must change nothing but through its [`Writer`].

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::{RwLock, RwLockReadGuard};
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::groups;
use xmpp_core::router::{ApplyEvent, BatchBuilder, ChunkHeader, Command, ConfigureError, Router};
use xmpp_node_api::admin::{AdminError, Consequences, Request};
use xmpp_replication::consensus::ConsensusError;

use super::dispatch;
use super::state::Writer;
use crate::node::Node;

pub(super) fn preview<'a>(
    node: &'a Node,
    state: &'a Writer,
    request: Request,
) -> BoxFuture<'a, Result<Consequences, AdminError>> {
    Box::pin(async move {
        if request.preview().is_none() {
            let text = format!("request: {} has no preview", request.name());
            return Err(AdminError::invalid(text));
        }

        let response = dispatch(node, &state.on_trial(), request, None).await?;
        Ok(response.consequences())
    })
}

/// A clone of the router, which takes commands. Applying them can take long, so it is done off the
/// main thread.
#[derive(Clone)]
pub(super) struct Trial {
    router: Arc<RwLock<Router>>,
    /// The index and the time of the log when the clone was made.
    index: u64,
    now: u64,
}

impl Trial {
    pub(super) fn new(router: Router, index: u64, now: u64) -> Self {
        let router = Arc::new(RwLock::new(router));
        Self { router, index, now }
    }

    pub(super) fn router(&self) -> RwLockReadGuard<'_, Router> {
        self.router.read()
    }

    pub(super) async fn configure(self, command: &Command<'_>) -> Result<(), ConsensusError> {
        let encoded = command.encode();
        let decided = spawn_blocking(move || self.apply(encoded)).await;
        // Only the end of the process cancels the thread.
        let decided = decided.ok().flatten().ok_or(ConsensusError::Timeout)?;
        decided.map_err(ConsensusError::Refused)
    }

    /// The state after the changes of groups have reached the users, or after so many ticks.
    pub(super) fn settled(self, ticks: usize) -> Router {
        for _ in 0..ticks {
            if groups::is_settled(&self.router()) {
                break;
            }
            self.apply(Command::Tick.encode());
        }
        std::mem::take(&mut self.router.write())
    }

    /// Applies an encoded command, and returns the decision on it.
    fn apply(&self, command: bytes::Bytes) -> Option<Result<(), ConfigureError>> {
        let mut router = self.router.write();
        let first = router.node(PROPOSER).map_or(0, |it| it.last_request) + 1;
        let header = ChunkHeader {
            node: PROPOSER,
            run: 1,
            first,
            count: 1,
        };
        let mut batch = BatchBuilder::new(self.now, command.len());
        batch.chunk(header, &[command]);

        let mut events = Vec::new();
        let index = self.index + first;
        router.apply(index, &batch.finish(), &mut events).ok()?;
        events.into_iter().find_map(|event| match event {
            ApplyEvent::Configured { result, .. } => Some(result),
            _ => None,
        })
    }
}

/// The node ID under which the clone gets its commands. Members have random IDs.
const PROPOSER: u64 = u64::MAX;
