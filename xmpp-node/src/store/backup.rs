//! The store's part of a backup.
//!
//! ```text
//! part  = frame*, 0 u32, index of the state's last entry u64; the state follows
//! frame = length u32, then a batch in postcard
//! ```
//! The rows come first, and the state is taken after them. The store changes while it is read, but
//! then each erasure that has removed a row is also in the state, and the state's journal has all
//! records that the rows lack. The other way round, the state could name items and files whose rows
//! were gone before they were read.
//!
//! An incremental backup has only the frames after a [`position`]. A backup names no server, so a
//! restored cluster cannot touch the database of its original; [`loading`] puts the rows into a new
//! one.
//!
//! Bounds: one batch in memory, of at most [`MAX_FRAME_BYTES`].

mod loading;
mod position;

use std::io::{self, Write};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::time::{sleep, timeout};
use xmpp_core::modules::store::journal;
use xmpp_core::router::Router;
use xmpp_node_api::backup::StoreContents;
use xmpp_store::Batch;

pub(crate) use self::loading::Destination;
pub(crate) use self::position::Position;
use super::Store;
use super::copying::{Copying, IN_DOUBT, lost_row};
use super::writer::RETRY_DELAY;

/// A batch ends soon after [`xmpp_store::BATCH_BYTES`], but its last row can be as large as a
/// stanza.
const MAX_FRAME_BYTES: u32 = 64 << 20;
/// How long a backup waits for a store or a leader that fails on the way. Its reader waits for 75
/// s.
const TIMEOUT: Duration = Duration::from_secs(45);

impl Store {
    /// What a backup would contain; `None` if the cluster has no store.
    ///
    /// # Errors
    /// What is wrong with the store, if no member has all that the journal has dropped.
    pub(crate) async fn contents(&self) -> Result<Option<StoreContents>, String> {
        let Some(status) = self.status() else {
            return Ok(None);
        };
        let trimmed = journal(&self.applied.router()).trimmed();
        if trimmed > 0 && self.fetch(trimmed - 1, trimmed).await.is_none() {
            let problem = self.status().and_then(|it| it.problem());
            return Err(problem.unwrap_or_else(|| "does not answer".to_owned()));
        }
        Ok(Some(StoreContents {
            backend: status.backend,
            bytes: status.bytes,
        }))
    }

    /// Writes the part with the records after `cursor`, and returns the state that must follow it.
    /// Blocks.
    pub(crate) fn write_backup(
        &self,
        runtime: &Handle,
        mut cursor: u64,
        out: &mut dyn Write,
    ) -> io::Result<Router> {
        let mut copying = Copying::default();
        loop {
            let next = runtime
                .block_on(async { timeout(TIMEOUT, self.next_part(&mut copying, cursor)).await });
            match next.map_err(|_| {
                io::Error::other(format!(
                    "cannot read the store's records after record {cursor}: either the cluster \
                     has no leader or no member can provide them"
                ))
            })? {
                Part::Rows(batch) => {
                    let bytes = postcard::to_stdvec(&batch).map_err(io::Error::other)?;
                    out.write_all(
                        &u32::try_from(bytes.len())
                            .map_err(io::Error::other)?
                            .to_le_bytes(),
                    )?;
                    out.write_all(&bytes)?;
                    // Batches of erased rows are nearly empty, and the reader must see progress.
                    out.flush()?;
                    cursor = batch.through;
                }
                Part::Incomplete(error) => return Err(error),
                Part::State(mut router, applied) => {
                    router.set_store_backend(Vec::new());
                    out.write_all(&0u32.to_le_bytes())?;
                    out.write_all(&applied.to_le_bytes())?;
                    return Ok(*router);
                }
            }
        }
    }

    async fn next_part(&self, copying: &mut Copying, cursor: u64) -> Part {
        let mut is_current = false;
        loop {
            let last = {
                let router = self.applied.router();
                if journal(&router).trimmed() > cursor {
                    Some(journal(&router).last())
                } else if is_current {
                    return Part::State(Box::new(router.clone()), *self.applied.index().borrow());
                } else {
                    None
                }
            };

            match last {
                // An empty batch for each step keeps the reader waiting.
                None if copying.is_pending() => {
                    copying.verify(self).await;
                    if let Some(row) = copying.lost.pop()
                        && !copying.has_read(self, row.number).await
                    {
                        return Part::Incomplete(io::Error::other(lost_row(row.number)));
                    }
                    if copying.is_in_doubt {
                        return Part::Incomplete(io::Error::other(IN_DOUBT));
                    }
                    return Part::Rows(Batch {
                        after: cursor,
                        through: cursor,
                        records: Vec::new(),
                    });
                }
                // The store that was read may be further than this node.
                None => {
                    self.contact.caught_up().await;
                    is_current = true;
                }
                Some(last) => match copying.next(self, cursor, last).await {
                    Some(batch) => return Part::Rows(batch),
                    None => sleep(RETRY_DELAY).await,
                },
            }
        }
    }
}

enum Part {
    Rows(Batch),
    Incomplete(io::Error),
    State(Box<Router>, u64),
}
