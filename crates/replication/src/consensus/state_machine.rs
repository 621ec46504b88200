//! The router as openraft's state machine: applies entries, writes snapshots and installs them.
//!
//! A snapshot is never held in memory as a whole, so even a full state neither needs twice its
//! memory nor delays `apply`. It is written from a clone of the router, which shares users,
//! sessions and rooms with it, while `apply` goes on. It is written, sent and read piece by piece.
//! Once it is durable, the log drops its entries; stanzas that still wait in queues are then copied
//! out of them, one queue at a time.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::{SnapshotOf, StoredMembershipOf};
use openraft::{OptionalSend, RaftSnapshotBuilder};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use xmpp_base::{error, info, system};
use xmpp_core::router::{Router, SessionId};

use super::advice;
use super::comparison::Samples;
use super::snapshot::{SnapshotData, SnapshotStore, StoreError};
use super::types::{LogId, Payload, SnapshotMeta, TypeConfig};
use crate::applied_state::AppliedState;
use crate::proposals::Proposals;

/// A backlog is applied for this long. Then heartbeats and streams get the thread and the router.
const TIME_SLICE: Duration = Duration::from_millis(5);
/// The pause after a failed attempt to replace a damaged snapshot.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// The state machine. Clones share one state.
#[derive(Clone, Debug)]
pub struct StateMachine {
    samples: Arc<Samples>,
    applied: Arc<AppliedState>,
    proposals: Arc<Proposals>,
    store: Arc<SnapshotStore>,
    last: Arc<Mutex<Last>>,
    /// The time in `apply` since it last yielded at its end.
    busy: Duration,
}

#[derive(Clone, Debug, Default)]
struct Last {
    log_id: Option<LogId>,
    membership: StoredMembershipOf<TypeConfig>,
}

impl StateMachine {
    /// Starts from the snapshot that `store` has loaded, if there is one.
    ///
    /// # Errors
    /// The snapshot is damaged or cannot be read. The node must not start then.
    pub(super) fn open(
        samples: Arc<Samples>,
        applied: Arc<AppliedState>,
        proposals: Arc<Proposals>,
        store: Arc<SnapshotStore>,
    ) -> io::Result<Self> {
        let mut last = Last::default();
        if let Some((meta, data)) = store.kept() {
            let router = Router::read_snapshot(&mut data.reader())?;
            samples.install(router, meta.last_log_id.map(Into::into));
            last = Last {
                log_id: meta.last_log_id,
                membership: meta.last_membership,
            };
        }
        Ok(Self {
            samples,
            applied,
            proposals,
            store,
            last: Arc::new(Mutex::new(last)),
            busy: Duration::ZERO,
        })
    }

    fn last(&self) -> Last {
        self.last.lock().clone()
    }

    fn set_last(&self, change: impl FnOnce(&mut Last)) {
        change(&mut self.last.lock());
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = Builder;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogId>, StoredMembershipOf<TypeConfig>)> {
        let last = self.last();
        Ok((last.log_id, last.membership))
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        // Entries that openraft has ready together are applied under one lock.
        let mut ready = entries.ready_chunks(64);
        let began = Instant::now();
        let mut deadline = Instant::now() + TIME_SLICE;

        while let Some(chunk) = ready.next().await {
            let chunk: Vec<_> = chunk.into_iter().collect::<io::Result<_>>()?;
            let mut entries = chunk.iter().map(|(entry, _)| entry);
            while entries.len() > 0 {
                if Instant::now() >= deadline {
                    tokio::task::yield_now().await;
                    deadline = Instant::now() + TIME_SLICE;
                }
                let slice =
                    std::iter::from_fn(|| (Instant::now() < deadline).then(|| entries.next())?);
                let seen = self.samples.apply(slice).map_err(io::Error::other)?;
                self.proposals.applied(seen);
            }

            self.set_last(|last| {
                for (entry, _) in &chunk {
                    last.log_id = Some(entry.log_id);
                    if let Payload::Membership(membership) = &entry.payload {
                        last.membership = StoredMembershipOf::<TypeConfig>::new(
                            Some(entry.log_id),
                            membership.clone(),
                        );
                    }
                }
            });

            for (_, responder) in chunk {
                if let Some(responder) = responder {
                    responder.send(());
                }
            }
        }

        // openraft may have further entries ready, and would pass them without a pause.
        self.busy += began.elapsed();
        if self.busy >= TIME_SLICE {
            self.busy = Duration::ZERO;
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        // openraft calls this between two applies, so the log id and the router belong together.
        let last = self.last();
        let router = self.applied.clone_for_snapshot();
        Builder {
            samples: Arc::clone(&self.samples),
            applied: Arc::clone(&self.applied),
            store: Arc::clone(&self.store),
            last,
            router,
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: SnapshotData,
    ) -> io::Result<()> {
        let store = Arc::clone(&self.store);
        let saved = meta.clone();
        let bytes = snapshot.len();
        let samples = Arc::clone(&self.samples);
        let router = run_blocking(move || {
            samples.save();
            let router = Router::read_snapshot(&mut snapshot.reader())?;
            store.save(&saved, |out| {
                io::copy(&mut snapshot.reader(), out).map(drop)
            })?;
            Ok(router)
        })
        .await?;

        let index = meta.last_log_id.as_ref().map_or(0, |id| id.index);
        // Freeing a large state takes long, so its last reference is dropped on another thread.
        let former = self.applied.router().clone();
        let seen = self
            .samples
            .install(router, meta.last_log_id.map(Into::into));
        system::spawn_blocking(move || drop(former));
        info!(index, bytes, "caught up from a snapshot");

        self.proposals.applied(seen);
        self.set_last(|last| {
            *last = Last {
                log_id: meta.last_log_id,
                membership: meta.last_membership.clone(),
            };
        });
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> io::Result<Option<SnapshotOf<TypeConfig, SnapshotData>>> {
        let kept = self.store.kept();
        Ok(kept.map(|(meta, snapshot)| SnapshotOf::<TypeConfig, _> { meta, snapshot }))
    }
}

/// Writes one snapshot.
#[derive(Debug)]
pub struct Builder {
    samples: Arc<Samples>,
    applied: Arc<AppliedState>,
    store: Arc<SnapshotStore>,
    last: Last,
    router: Router,
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<TypeConfig, SnapshotData>> {
        let meta = SnapshotMeta {
            last_log_id: self.last.log_id,
            last_membership: self.last.membership.clone(),
        };
        let router = std::mem::take(&mut self.router);
        let saved = meta;
        let store = Arc::clone(&self.store);
        let samples = Arc::clone(&self.samples);
        let (written, waiting) = run_blocking(move || {
            samples.save();
            let written = store.save(&saved, |out| router.write_snapshot(out));
            let waiting = router.sessions().filter(|(_, it)| !it.queue.is_empty());
            let waiting: Vec<_> = waiting.map(|(id, _)| id).collect();
            Ok((written, waiting))
        })
        .await?;

        let (meta, snapshot) = match (written, self.store.kept()) {
            // An error would end the node, which could not start again. For the old snapshot,
            // openraft purges nothing.
            (Err(StoreError::Io { path, source, .. }), Some(old)) if self.store.is_damaged() => {
                error!(file = %path.display(), error = %source, "{}", advice::UNREPAIRED);
                sleep(RETRY_DELAY).await;
                old
            }
            (written, _) => written?,
        };

        if let Some(last) = self.last.log_id {
            unpin(&self.applied, waiting, last.index).await;
        }
        Ok(SnapshotOf::<TypeConfig, _> { meta, snapshot })
    }
}

/// Copies the queued stanzas of these sessions out of the entries up to `index`, which the log
/// drops. Otherwise they would keep that memory alive. This runs in slices on the serving thread,
/// because another thread that takes the router's lock in a loop would delay all streams.
async fn unpin(applied: &AppliedState, sessions: Vec<SessionId>, index: u64) {
    let mut deadline = Instant::now() + TIME_SLICE;
    for session in sessions {
        applied.router_mut().unpin(session, index);
        if Instant::now() >= deadline {
            tokio::task::yield_now().await;
            deadline = Instant::now() + TIME_SLICE;
        }
    }
}

/// Runs work that waits for the disk on a thread of its own.
pub(super) async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    system::spawn_blocking(work)
        .await
        .map_err(io::Error::other)?
}
