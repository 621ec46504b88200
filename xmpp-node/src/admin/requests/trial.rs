//! The request `preview`. It runs the handler of another request, whose commands go to a clone of
//! the router instead of the log. So a preview has the same checks and consequences as the change.
//!
//! The handler of a request that has a preview must propose only by `configure_at_level`, and read
//! the results of its commands only by [`Node::read`].

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use xmpp_base::system::spawn_blocking;
use xmpp_core::modules::groups;
use xmpp_core::router::{ApplyEvent, BatchBuilder, ChunkHeader, Command, ConfigureError, Router};
use xmpp_node_api::admin::{AdminError, Consequences, ErrorCode, Request};
use xmpp_replication::consensus::ConsensusError;

use crate::node::Node;

tokio::task_local! {
    static TRIAL: Trial;
}

/// A clone of the router, which takes commands. Applying them can take long, so it is done off the
/// main thread.
#[derive(Clone)]
pub(super) struct Trial {
    router: Arc<Mutex<Router>>,
    /// The index and the time of the log when the clone was made.
    index: u64,
    now: u64,
}

impl Node {
    pub(super) fn preview(
        &self,
        request: Request,
    ) -> BoxFuture<'_, Result<Consequences, AdminError>> {
        Box::pin(async move {
            if request.preview().is_none() {
                let text = format!("request: {} has no preview", request.name());
                return Err(AdminError::new(ErrorCode::Invalid, text));
            }

            let response = TRIAL
                .scope(self.fork(), self.dispatch(request, None))
                .await?;
            Ok(response.consequences())
        })
    }

    /// Reads the state that the commands of the present request go to.
    pub(super) fn read<T>(&self, read: impl FnOnce(&Router) -> T) -> T {
        match Trial::current() {
            Some(trial) => read(&trial.router.lock()),
            None => read(&self.streams.applied.router()),
        }
    }

    /// A clone of that state.
    pub(super) fn fork(&self) -> Trial {
        Trial {
            router: Arc::new(Mutex::new(self.read(Router::clone))),
            index: *self.streams.applied.index().borrow(),
            now: self.streams.applied.now(),
        }
    }
}

impl Trial {
    /// The trial of the present request, if that is only previewed.
    pub(super) fn current() -> Option<Self> {
        TRIAL.try_with(Clone::clone).ok()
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
            if groups::is_settled(&self.router.lock()) {
                break;
            }
            self.apply(Command::Tick.encode());
        }
        std::mem::take(&mut self.router.lock())
    }

    /// Applies an encoded command, and returns the decision on it.
    fn apply(&self, command: bytes::Bytes) -> Option<Result<(), ConfigureError>> {
        let mut router = self.router.lock();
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
