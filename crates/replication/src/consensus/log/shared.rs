//! Shared by the async side and the writer's thread: the log in memory, and the queue of operations
//! that are not on disk yet. One mutex guards both. It is held only for work in memory, never
//! across I/O or `.await`.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use openraft::storage::IOFlushed;
use parking_lot::{Condvar, Mutex, MutexGuard};
use tokio::sync::oneshot;

use super::super::types::{Entry, LogId, TypeConfig, Vote};
use super::super::underway::Underway;
use super::memory::{Memory, weight};
use super::state::State;
use super::verification::Extent;

/// An operation is added to a group while the group weighs less than this, bytes.
pub(super) const GROUP_BYTES: u64 = 4 << 20;
/// Bytes of one append, at most: lengths in the file are 32 bits wide.
const MAX_APPEND_BYTES: u64 = 1 << 30;
/// This many deferred entries, or bytes of them, are worth a sync.
const DEFERRED_ENTRIES: usize = 32;
const DEFERRED_BYTES: u64 = 256 << 10;

/// An operation to be written. Operations are written in order.
pub(super) enum Operation {
    Append {
        entries: Vec<Entry>,
        flushed: IOFlushed<TypeConfig>,
    },
    Vote {
        vote: Vote,
        saved: oneshot::Sender<io::Result<()>>,
    },
    TruncateAfter(Option<LogId>),
    Purge(LogId),
    /// Replaces all segments by this content, which is the result of all earlier operations.
    Rewrite {
        state: Box<State>,
        entries: Vec<Entry>,
        synced: oneshot::Sender<io::Result<()>>,
    },
    /// Somebody waits until everything before it is on disk.
    Sync {
        /// Whether a new segment must begin too.
        rolls: bool,
        synced: oneshot::Sender<io::Result<()>>,
    },
}

/// The next work of the writer.
pub(super) enum Work {
    /// Write these as one group. The committed log id is there if it has changed.
    Write {
        operations: Vec<Operation>,
        committed: Option<Option<LogId>>,
    },
    /// Nothing came for a while: settle what is written.
    Settle { committed: Option<Option<LogId>> },
    /// The log is being closed and the queue is empty: settle, then end.
    Close { committed: Option<Option<LogId>> },
}

/// The log in memory, and the queue to its writer.
#[derive(Default)]
pub(super) struct Shared {
    pub(super) dir: PathBuf,
    inner: Mutex<Inner>,
    work: Condvar,
    /// The work that the writer has taken.
    pub(super) writing: Underway,
    /// No entry is deferred while somebody has a clone of this.
    pub(super) awaited: Arc<()>,
    /// The index behind the last entry that the writer has synced.
    pub(super) durable_end: AtomicU64,
    /// The files after the writer's last work.
    pub(super) extent: Mutex<Extent>,
    pub(super) rewrites: AtomicU64,
}

#[derive(Default)]
struct Inner {
    memory: Memory,
    queue: VecDeque<Operation>,
    /// `memory.state.committed` changed since the writer last took it.
    committed_changed: bool,
    /// Nobody waits until the entries up to this index are on disk.
    deferred: Option<u64>,
    /// Nobody waits to hear that entries behind this index are on disk.
    copied: Option<u64>,
    /// Operations that are on disk and not answered yet.
    synced: Vec<Operation>,
    waiting: Waiting,
    closing: bool,
    failed: Option<String>,
}

/// Whether the writer sleeps. Waking it costs a system call, which is saved if it is awake.
#[derive(Default, PartialEq)]
enum Waiting {
    #[default]
    No,
    /// The writer waits for urgent operations, and soon looks by itself for anything else.
    Briefly,
    /// The writer waits until it is woken.
    Long,
}

impl Shared {
    pub(super) fn new(dir: &Path, memory: Memory) -> Self {
        Self {
            dir: dir.to_owned(),
            inner: Mutex::new(Inner {
                memory,
                ..Inner::default()
            }),
            ..Self::default()
        }
    }

    /// Reads the log as it is in memory.
    pub(super) fn read<T>(&self, read: impl FnOnce(&Memory) -> T) -> T {
        read(&self.inner.lock().memory)
    }

    pub(super) fn append(
        &self,
        entries: Vec<Entry>,
        flushed: IOFlushed<TypeConfig>,
    ) -> io::Result<()> {
        if entries.iter().map(weight).sum::<u64>() > MAX_APPEND_BYTES {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "cannot append more than 1 GiB to the log at once",
            ));
        }

        let mut inner = self.open()?;
        let before = inner.memory.state.last;
        for entry in &entries {
            if let Err(gap) = inner.memory.push(entry.clone()) {
                // An append takes effect as a whole or not at all.
                inner.memory.truncate_after(before);
                return Err(io::Error::new(io::ErrorKind::InvalidInput, gap));
            }
        }
        self.enqueue(inner, Operation::Append { entries, flushed });
        Ok(())
    }

    pub(super) fn defer_upto(&self, index: u64) {
        let mut inner = self.inner.lock();
        let is_awaited = Arc::strong_count(&self.awaited) > 1;
        inner.deferred = (!is_awaited).then_some(index);
        inner.copied = None;
        answer(inner);
    }

    pub(super) fn copied_upto(&self, index: u64) {
        let mut inner = self.inner.lock();
        inner.copied = inner.copied.max(Some(index));
        answer(inner);
    }

    /// Notes that these operations are on disk.
    pub(super) fn synced(&self, operations: Vec<Operation>) {
        let mut inner = self.inner.lock();
        inner.synced.extend(operations);
        answer(inner);
    }

    /// No answer is put off any longer.
    pub(super) fn answer_all(&self) {
        let mut inner = self.inner.lock();
        if !inner.synced.is_empty() {
            inner.copied = None;
        }
        answer(inner);
    }

    pub(super) fn hurry(&self) {
        let mut inner = self.inner.lock();
        inner.deferred = None;
        inner.copied = None;
        self.wake(inner);
        self.answer_all();
    }

    pub(super) fn save_vote(&self, vote: Vote) -> io::Result<oneshot::Receiver<io::Result<()>>> {
        let (saved, receiver) = oneshot::channel();
        let mut inner = self.open()?;
        inner.memory.state.vote = Some(vote);
        self.enqueue(inner, Operation::Vote { vote, saved });
        Ok(receiver)
    }

    pub(super) fn save_committed(&self, committed: Option<LogId>) -> io::Result<()> {
        let mut inner = self.open()?;
        inner.memory.state.committed = committed;
        inner.committed_changed = true;
        if inner.waiting == Waiting::Long {
            self.work.notify_one();
        }
        Ok(())
    }

    pub(super) fn truncate_after(&self, after: Option<LogId>) -> io::Result<()> {
        let mut inner = self.open()?;
        inner.memory.truncate_after(after);
        self.enqueue(inner, Operation::TruncateAfter(after));
        Ok(())
    }

    pub(super) fn purge(&self, upto: LogId) -> io::Result<()> {
        let mut inner = self.open()?;
        inner.memory.purge(upto);
        self.enqueue(inner, Operation::Purge(upto));
        Ok(())
    }

    /// The receiver gets an answer when everything that was queued before is on disk.
    pub(super) fn sync(&self, rolls: bool) -> io::Result<oneshot::Receiver<io::Result<()>>> {
        let (synced, receiver) = oneshot::channel();
        let inner = self.open()?;
        self.enqueue(inner, Operation::Sync { rolls, synced });
        Ok(receiver)
    }

    /// The receiver gets an answer when a new copy of the whole log is on disk.
    pub(super) fn rewrite(&self) -> io::Result<oneshot::Receiver<io::Result<()>>> {
        let (synced, receiver) = oneshot::channel();
        let inner = self.open()?;
        let operation = Operation::Rewrite {
            state: Box::new(inner.memory.state.clone()),
            entries: inner.memory.range(&(..)),
            synced,
        };
        self.rewrites.fetch_add(1, Ordering::Relaxed);
        self.enqueue(inner, operation);
        Ok(receiver)
    }

    /// Tells the writer to finish what is queued and to end.
    pub(super) fn close(&self) {
        self.inner.lock().closing = true;
        self.work.notify_one();
    }

    /// Refuses everything from now on, and answers what is queued.
    pub(super) fn fail(&self, why: &str) {
        self.answer_all();
        let mut inner = self.inner.lock();
        inner.failed = Some(why.to_owned());
        let queue = std::mem::take(&mut inner.queue);
        drop(inner);
        for operation in queue {
            operation.complete(Some(why));
        }
    }

    /// Waits for work. If `unsettled` says that written data is not settled yet, it waits for at
    /// most `idle`.
    pub(super) fn next_work(&self, unsettled: bool, idle: Duration) -> Work {
        let mut inner = self.inner.lock();
        let mut timed_out = false;
        loop {
            // Deferred entries are on the disks of a majority already. After recent work, they wait
            // for `idle`, so that they can share a sync with the next operation.
            let may_wait = unsettled && !timed_out && !inner.closing && !inner.is_urgent();
            if !inner.queue.is_empty() && !may_wait {
                let operations = inner.take_group();
                return Work::Write {
                    operations,
                    committed: inner.take_committed(),
                };
            }

            // The queue is empty here, so closing loses nothing that was accepted.
            if inner.closing {
                return Work::Close {
                    committed: inner.take_committed(),
                };
            }

            // The durable mark and a new commit index must reach the disk even if no further
            // operation comes. Otherwise the writer can sleep until it is woken.
            if unsettled || inner.committed_changed {
                inner.waiting = Waiting::Briefly;
                timed_out = self.work.wait_for(&mut inner, idle).timed_out();
            } else {
                inner.waiting = Waiting::Long;
                self.work.wait(&mut inner);
            }
            inner.waiting = Waiting::No;
            if timed_out && inner.queue.is_empty() && !inner.closing {
                return Work::Settle {
                    committed: inner.take_committed(),
                };
            }
        }
    }

    /// Whether the entry is on disk.
    #[cfg(feature = "simulation")]
    pub(super) fn would_keep(&self, index: u64) -> bool {
        let inner = self.inner.lock();
        let mut queued = inner.queue.iter().flat_map(Operation::entries);
        let last = inner.memory.state.last;
        last.is_some_and(|last| last.index >= index)
            && queued.all(|entry| entry.log_id.index > index)
    }

    /// Whether the writer has nothing to do before its idle time is over.
    #[cfg(feature = "simulation")]
    pub(super) fn is_quiet(&self) -> bool {
        let inner = self.inner.lock();
        !inner.is_urgent() && !inner.closing
    }

    /// The inner state, unless the writer has failed.
    fn open(&self) -> io::Result<MutexGuard<'_, Inner>> {
        let inner = self.inner.lock();
        match &inner.failed {
            None => Ok(inner),
            Some(why) => Err(io::Error::other(why.clone())),
        }
    }

    fn enqueue(&self, mut inner: MutexGuard<'_, Inner>, operation: Operation) {
        inner.queue.push_back(operation);
        self.wake(inner);
    }

    fn wake(&self, inner: MutexGuard<'_, Inner>) {
        let needed = match inner.waiting {
            Waiting::No => false,
            Waiting::Briefly => inner.is_urgent(),
            Waiting::Long => !inner.queue.is_empty(),
        };
        drop(inner);
        if needed {
            self.work.notify_one();
        }
    }
}

/// Answers the operations that are on disk, if somebody waits for one of them.
fn answer(mut inner: MutexGuard<'_, Inner>) {
    let awaited = |operation: &Operation| {
        let first = operation.entries().first().zip(inner.copied);
        first.is_none_or(|(first, copied)| first.log_id.index <= copied)
    };
    if inner.synced.iter().any(awaited) {
        let synced = std::mem::take(&mut inner.synced);
        drop(inner);
        synced.into_iter().for_each(|it| it.complete(None));
    }
}

impl Inner {
    /// Whether the queue has more than a few deferred entries.
    fn is_urgent(&self) -> bool {
        let mut count = 0;
        let mut bytes = 0;
        self.queue.iter().any(|operation| {
            let entries = operation.entries();
            count += entries.len();
            bytes += operation.weight();
            let awaited = |last: &Entry| Some(last.log_id.index) > self.deferred;
            entries.last().is_none_or(awaited)
                || count >= DEFERRED_ENTRIES
                || bytes >= DEFERRED_BYTES
        })
    }

    /// Takes operations from the queue, at least one, and the next one while the group is small.
    fn take_group(&mut self) -> Vec<Operation> {
        let mut bytes = 0;
        let mut count = 0;
        for operation in &self.queue {
            if bytes >= GROUP_BYTES {
                break;
            }
            bytes += operation.weight();
            count += 1;
        }
        self.queue.drain(..count).collect()
    }

    /// The committed log id for the group that was just taken.
    ///
    /// Returned only when the queue is empty: the id may cover any entry in the queue, and must not
    /// be written before such an entry.
    fn take_committed(&mut self) -> Option<Option<LogId>> {
        let take = self.committed_changed && self.queue.is_empty();
        if take {
            self.committed_changed = false;
        }
        take.then_some(self.memory.state.committed)
    }
}

impl Operation {
    pub(super) fn entries(&self) -> &[Entry] {
        match self {
            Self::Append { entries, .. } => entries,
            Self::Vote { .. }
            | Self::TruncateAfter(_)
            | Self::Purge(_)
            | Self::Rewrite { .. }
            | Self::Sync { .. } => &[],
        }
    }

    fn weight(&self) -> u64 {
        self.entries().iter().map(weight).sum()
    }

    /// Reports the outcome to the caller that waits for this operation; `None` is success.
    pub(super) fn complete(self, failure: Option<&str>) {
        let result = failure.map_or(Ok(()), |why| Err(io::Error::other(why.to_owned())));
        match self {
            Self::Append { flushed, .. } => flushed.io_completed(result),
            // The receiver is gone when the caller gave up waiting; the vote is saved all the same.
            Self::Vote { saved, .. } => drop(saved.send(result)),
            // The receiver is gone when the caller gave up waiting; the sync has happened all the
            // same.
            Self::Rewrite { synced, .. } | Self::Sync { synced, .. } => drop(synced.send(result)),
            Self::TruncateAfter(_) | Self::Purge(_) => {}
        }
    }
}
