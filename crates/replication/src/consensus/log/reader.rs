//! Reads the log. All of it is in memory, so reading neither waits nor fails.

use std::fmt;
use std::io;
use std::ops::RangeBounds;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use openraft::{OptionalSend, RaftLogReader};
use tokio::sync::oneshot::error::TryRecvError;

use super::super::files::ReadThrottle;
use super::super::state_machine::run_blocking;
use super::super::types::{Entry, LogId, TypeConfig, Vote};
use super::segment::path_of;
use super::shared::Shared;
use crate::poison::Flush;

/// Bytes that replication reads at a time, at most, unless a single entry is larger.
const MAX_REPLICATION_BYTES: u64 = 1 << 20;

/// A handle for reading the log. Cheap to clone; all clones see the same log.
#[derive(Clone)]
pub struct LogReader {
    shared: Arc<Shared>,
}

impl LogReader {
    pub(super) fn new(shared: Arc<Shared>) -> Self {
        Self { shared }
    }

    /// Weight of all entries that are not purged, bytes: payloads and about 128 bytes an entry.
    pub fn bytes_in_memory(&self) -> u64 {
        self.shared.read(|log| log.bytes_since(None))
    }

    /// Weight of the entries with an index above `index`, bytes. With the index a snapshot covers
    /// this is what the next one would save; `None` counts all entries.
    pub fn bytes_since(&self, index: Option<u64>) -> u64 {
        self.shared.read(|log| log.bytes_since(index))
    }

    /// The last entry, or the purge mark when there is none.
    pub fn last_log_id(&self) -> Option<LogId> {
        self.shared.read(|log| log.state.last)
    }

    /// The last entry that is known to be committed.
    pub fn committed(&self) -> Option<LogId> {
        self.shared.read(|log| log.state.committed)
    }

    /// The id of an entry, unless it was purged or is still to come.
    pub(crate) fn id_at(&self, index: u64) -> Option<LogId> {
        let found = self.shared.read(|log| log.range(&(index..=index)));
        found.first().map(|entry| entry.log_id)
    }

    /// Waits until every entry that the log has now is on disk. It writes and syncs even if they
    /// are there already.
    ///
    /// # Errors
    /// The log has failed, and the process ends.
    pub async fn synced(&self) -> io::Result<()> {
        self.shared.sync(false)?.await.map_err(io::Error::other)?
    }

    /// Begins a new segment. The older ones are deleted as soon as the entries that the log has
    /// afterwards are purged.
    pub(crate) async fn begin_segment(&self) -> io::Result<()> {
        self.shared.sync(true)?.await.map_err(io::Error::other)?
    }

    /// Reads all segments, and returns one that is damaged or missing.
    pub(crate) async fn damaged_segment(
        &self,
        throttle: ReadThrottle,
    ) -> io::Result<Option<PathBuf>> {
        let extent = *self.shared.extent.lock();
        let dir = self.shared.dir.clone();
        let Some(number) = run_blocking(move || extent.last_damaged(&dir, &throttle)).await? else {
            return Ok(None);
        };

        // The writer may have deleted it meanwhile. After a sync, the extent shows that.
        self.synced().await?;
        let is_needed = self.shared.extent.lock().first <= number;
        Ok(is_needed.then(|| path_of(&self.shared.dir, number)))
    }

    /// Replaces all segments by the log in memory. If no copy can be written, the log goes on with
    /// its old files.
    pub(crate) async fn rewrite(&self) -> io::Result<()> {
        let old = self.shared.extent.lock().active;
        self.shared.rewrite()?.await.map_err(io::Error::other)??;
        if self.shared.extent.lock().first <= old {
            return Err(io::Error::other(
                "the Raft log is damaged and cannot be rewritten",
            ));
        }
        Ok(())
    }

    /// How often [`Self::rewrite`] was called.
    pub(crate) fn rewrites(&self) -> u64 {
        self.shared.rewrites.load(Ordering::Relaxed)
    }

    /// The index of the last entry that is purged.
    pub(crate) fn purged(&self) -> Option<u64> {
        self.shared.read(|log| log.state.purged).map(|it| it.index)
    }

    /// For how long the write or sync that is under way has run; `None` while the writer rests.
    /// Entries, votes, new segments and deletions all count. This never waits for the disk.
    pub fn syncing_for(&self) -> Option<Duration> {
        self.shared.writing.age()
    }

    /// How long a write with its sync takes at present.
    pub(crate) fn sync_time(&self) -> Duration {
        self.shared.writing.duration()
    }

    /// Whether the writer has synced this entry since the log was opened, or a later one.
    pub(crate) fn has_synced(&self, index: u64) -> bool {
        index < self.shared.durable_end.load(Ordering::Relaxed)
    }

    /// The entries up to this index are committed, so those that are appended from now on may wait
    /// for others.
    pub(crate) fn defer_upto(&self, index: u64) {
        self.shared.defer_upto(index);
    }

    /// Another voter has the entries up to this index. Until one has later entries, this leader
    /// need not hear of their sync.
    pub(crate) fn copied_upto(&self, index: u64) {
        self.shared.copied_upto(index);
    }

    /// Somebody waits for the disk: neither writes nor their answers are put off any more.
    pub fn hurry(&self) {
        self.shared.hurry();
    }

    /// As [`Self::hurry`], and appends that follow cannot undo it until the result is dropped.
    pub(crate) fn awaited(&self) -> Arc<()> {
        let awaited = Arc::clone(&self.shared.awaited);
        self.hurry();
        awaited
    }

    /// Whether the entry is on disk.
    #[cfg(feature = "simulation")]
    pub fn would_keep(&self, index: u64) -> bool {
        self.shared.would_keep(index)
    }

    /// The last vote, which may still be on its way to the disk.
    pub fn vote(&self) -> Option<Vote> {
        self.shared.read(|log| log.state.vote)
    }
}

impl Flush for LogReader {
    #[expect(
        clippy::disallowed_methods,
        reason = "it blocks, so only real time passes"
    )]
    fn flush(&self, timeout: Duration) {
        let Ok(mut synced) = self.shared.sync(false) else {
            return;
        };
        // The caller blocks a thread of the runtime, so it can use neither `await` nor
        // `blocking_recv`.
        let start = Instant::now();
        while matches!(synced.try_recv(), Err(TryRecvError::Empty)) && start.elapsed() < timeout {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

impl fmt::Debug for LogReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut reader = f.debug_struct("LogReader");
        self.shared
            .read(|log| reader.field("state", &log.state).finish_non_exhaustive())
    }
}

impl RaftLogReader<TypeConfig> for LogReader {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + fmt::Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        Ok(self.shared.read(|log| log.range(&range)))
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.vote())
    }

    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<Entry>, io::Error> {
        Ok(self
            .shared
            .read(|log| log.limited(start, end, MAX_REPLICATION_BYTES)))
    }
}
