//! The log on disk: append-only segment files, whose content is used only when the node starts.
//!
//! Every entry that is not purged is also in memory, so reading never waits for the disk and never
//! fails. `compaction` bounds both by the number of bytes. A thread of its own writes: it gathers
//! everything that waits into one group, writes the group with one call, syncs it once, and only
//! then answers for everything in it. Appending never blocks the async side. The queue holds the
//! same memory as the log itself, and is bounded by the proposals in flight. If a write or a sync
//! fails, the process ends, since nobody knows what is on the disk then.
//!
//! Syncing on the serving thread would save 10 % of the CPU time, but a slow disk would then block
//! all connections.
//!
//! Entries that are committed when they arrive are on the disks of a majority already. They are
//! *deferred*: the writer takes them with the next other operation, or 120 ms after its last work.
//! They too are answered only once they are synced. That is longer than the default period of
//! heartbeats, each of which makes it write, so a member has no syncs but those.
//!
//! A leader can commit nothing until another voter has an entry too. So the answer for its own sync
//! waits for that, or for the same 120 ms, which saves waking the async side once for each entry.
//!
//! The writer's present work is measured while it runs, so that a disk that hangs is noticed
//! ([`LogReader::syncing_for`]).
//!
//! # Why not a database
//! Every stanza waits until this log is synced on a majority of nodes, so the log decides the
//! latency and the CPU time of the server. With an embedded database (redb) in its place, each
//! stanza took a multiple of the CPU time, and longer to commit. Indexes and transactions would be
//! of no use here: entries are only appended, read from memory, and dropped from the front, and the
//! state is in snapshot files. What remains is a file format, and rules for damaged files. The
//! tests check them with openraft's suite for storage, with damage at every byte, and with crashes
//! at random places.
//!
//! # Format
//! ```text
//! file    00000000000000000001.seg, 2, ..   each: head, then groups; the first group is one State
//! head    "xmpplog" version | number u64 | end of the segment before u64 | salt u32 | crc u32
//! group   magic u32 | crc u32 | own offset u64 | durable u64 | body length u32 | flags u32 | records
//! record  crc u32 | length u32 | kind u8 | body of that length
//! kinds   Entry (see `encoding`), Vote, Committed, TruncateAfter, Purge; State: all marks at once
//! ```
//! `durable` is the durable mark: everything before that offset had been synced when the group was
//! written. A group without records is only a mark. It is written behind a vote before the vote is
//! acknowledged, 120 ms after the last operation, and when the log is closed.
//!
//! A new segment is created under another name, synced and renamed. Only then the segment before it
//! gets a last group, which is flagged as its seal. Votes and marks stand at the start of each
//! segment, so a segment can be deleted as soon as all its entries are purged.
//!
//! Behind the last group of the last segment there are zeros, written ahead up to 256 KiB at a
//! time. A sync of a file that grows must also write the file's length, and waits for the disk
//! twice; this way it writes data alone.
//!
//! # How damage is treated
//! | Found when opening | Outcome |
//! |---|---|
//! | the last segment ends inside a group, or in zeros or garbage, and no later group's durable mark covers the place | an unfinished write: dropped from the start of that group |
//! | anything that fails its checksum before a durable mark, so any vote that was acknowledged | refused: file and offset |
//! | a segment's head or first group, a sealed segment, wherever it is damaged | refused |
//! | a record that checks, but is unknown, cannot be decoded or does not follow | refused, also at the end |
//! | a segment missing in the middle, at the end, or in front with entries that are not purged | refused: file |
//!
//! Only the last group is in doubt, and only until something follows it: the next group, or the
//! mark after 120 ms. If the *storage* damages that group after it reported it as durable, the
//! group looks like an unfinished write. It is dropped then, although it may have been
//! acknowledged. The mark behind a vote is in the file when the vote is acknowledged, but is synced
//! only with the next write. An acknowledged vote is therefore lost unnoticed only by a
//! power cut within those 120 ms together with a disk that reported a sync falsely.
//!
//! Recovery does not notice if the last segment was cut off or zeroed exactly from the start of a
//! group, or replaced by an older copy.
//!
//! An open log knows what it has written, so [`verification`] notices those cases too. The log is
//! then *rewritten* from memory into one segment, whose number leaves a gap. Recovery ignores all
//! segments before a gap, so the rename of that segment replaces them atomically.

mod error;
mod format;
mod memory;
mod reader;
mod recovery;
mod segment;
mod shared;
#[cfg(feature = "simulation")]
mod simulated;
mod state;
mod storage;
#[cfg(test)]
mod tests;
mod verification;
mod writer;

use std::fmt;
use std::fs::{self, File, OpenOptions, TryLockError};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use xmpp_base::error;

pub use error::{Damage, LogError};
pub use reader::LogReader;
pub use recovery::Recovery;
pub(super) use recovery::read;

use recovery::Recovered;
use shared::Shared;
use verification::Extent;
use writer::Writer;

/// Called on the writer's thread with the error that made the log unusable.
///
/// It should end the process. If it returns, all operations fail, those that wait and those to
/// come.
pub type FatalHook = Arc<dyn Fn(&LogError) + Send + Sync>;

/// Called on the writer's thread with the time that one sync took.
pub type SyncedHook = Arc<dyn Fn(Duration) + Send + Sync>;

/// How a log is opened.
#[derive(Clone)]
pub struct LogOptions {
    /// A segment that is at least this long gets a successor, bytes; 16 MiB by default. Each
    /// segment costs some four syncs.
    pub segment_bytes: u64,
    /// The most zeros written ahead of the log at a time, bytes; 256 KiB by default. The last
    /// segment is longer than its content by up to this size.
    pub ahead_bytes: u64,
    /// The last group gets its durable mark so long after the last operation; 120 ms by default.
    pub idle: Duration,
    /// Refuse an empty directory. A node that may have voted before must have a log.
    pub must_exist: bool,
    /// Called when a write or sync failed; by default it logs the error and calls `exit(1)`.
    pub fatal: FatalHook,
    /// Called after each sync; by default it does nothing.
    pub synced: SyncedHook,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            segment_bytes: 16 << 20,
            ahead_bytes: 256 << 10,
            idle: Duration::from_millis(120),
            must_exist: false,
            fatal: Arc::new(|error| {
                error!(%error, "cannot write the Raft log; exiting");
                std::process::exit(1);
            }),
            synced: Arc::new(|_| ()),
        }
    }
}

impl fmt::Debug for LogOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut options = f.debug_struct("LogOptions");
        options
            .field("segment_bytes", &self.segment_bytes)
            .field("ahead_bytes", &self.ahead_bytes)
            .field("idle", &self.idle);
        options
            .field("must_exist", &self.must_exist)
            .finish_non_exhaustive()
    }
}

/// The log of this node, as openraft writes it. There is one; readers are [`LogReader`]s.
///
/// Dropping it finishes what is queued, marks the end as clean and waits for the writer to end,
/// usually for a few milliseconds.
pub struct SegmentLog {
    reader: LogReader,
    shared: Arc<Shared>,
    recovery: Recovery,
    writer: Option<JoinHandle<()>>,
}

impl SegmentLog {
    /// Opens the log in `dir`, and creates both if need be. It reads the whole log, which takes
    /// some seconds for each GiB.
    ///
    /// # Errors
    /// Every variant of [`LogError`]; the files are unchanged then.
    pub fn open(dir: &Path, options: LogOptions) -> Result<Self, LogError> {
        fs::create_dir_all(dir).map_err(LogError::io("creating", dir))?;
        if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            segment::sync_dir(parent)?;
        }
        let lock = lock(dir)?;

        let Recovered {
            memory,
            active,
            live_end,
            sealed,
            recovery,
        } = recovery::recover(dir, options.must_exist)?;

        let state = memory.state.clone();
        let shared = Arc::new(Shared::new(dir, memory));
        let writer = Writer {
            shared: Arc::clone(&shared),
            dir: dir.to_path_buf(),
            active,
            live_end,
            sealed,
            state,
            options,
            lock,
        };
        *shared.extent.lock() = Extent::of(&writer.active, writer.sealed.len());
        let writer = start(writer).map_err(LogError::io("starting the writer of", dir))?;

        let reader = LogReader::new(Arc::clone(&shared));
        Ok(Self {
            reader,
            shared,
            recovery,
            writer,
        })
    }

    /// The result of opening the log.
    pub fn recovery(&self) -> Recovery {
        self.recovery
    }

    /// A reader that goes on working when the log itself has been given to openraft.
    pub fn reader(&self) -> LogReader {
        self.reader.clone()
    }
}

impl Drop for SegmentLog {
    fn drop(&mut self) {
        self.shared.close();
        if let Some(writer) = self.writer.take() {
            // An error means that the writer panicked, which has been reported.
            let _ = writer.join();
        }
    }
}

impl fmt::Debug for SegmentLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SegmentLog")
            .field("reader", &self.reader)
            .finish_non_exhaustive()
    }
}

/// Starts the writer on a thread of its own. That of a simulated node is a task, as its disk has
/// simulated time.
#[expect(clippy::disallowed_methods, reason = "a simulation gets a task")]
fn start(writer: Writer) -> io::Result<Option<JoinHandle<()>>> {
    #[cfg(feature = "simulation")]
    if let Some(machine) = crate::simulation::machine() {
        tokio::spawn(simulated::run(writer, machine));
        return Ok(None);
    }
    let thread = thread::Builder::new().name("log-writer".to_owned());
    thread.spawn(move || writer.run()).map(Some)
}

/// Makes sure that no other process has `dir` open. The lock ends when the file is closed, or with
/// the process.
fn lock(dir: &Path) -> Result<File, LogError> {
    let path = dir.join("lock");
    let file = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path);
    let file = file.map_err(LogError::io("opening", &path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(LogError::InUse {
            path: dir.to_path_buf(),
        }),
        Err(TryLockError::Error(error)) => Err(LogError::io("locking", &path)(error)),
    }
}
