//! The thread that writes the log. Everything that waits becomes one group, which takes one write
//! and one sync.

use std::collections::VecDeque;
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::Duration;

use openraft::LogIdOptionExt as _;
use tokio::time::Instant;
use xmpp_base::error;
use xmpp_observability::trace::{self, Step};

use super::super::files::{create_missing_dir, require_space};
use super::super::trash::Trash;
use super::super::types::{Entry, LogId};
use super::super::{advice, encoding};
use super::error::LogError;
use super::format::{CLEAN_END, Group};
use super::memory::weight;
use super::recovery::Sealed;
use super::segment::{Segment, path_of, remove, sync_dir};
use super::shared::{Operation, Shared, Work};
use super::state::State;
use super::verification::Extent;
use super::{FatalHook, LogOptions, SyncedHook};

/// Everything the thread owns.
pub(super) struct Writer {
    pub(super) shared: Arc<Shared>,
    pub(super) dir: PathBuf,
    pub(super) active: Segment,
    /// As [`Sealed::live_end`], for the active segment.
    pub(super) live_end: u64,
    pub(super) sealed: VecDeque<Sealed>,
    /// The state of the log on disk, which lags behind the one in memory.
    pub(super) state: State,
    pub(super) options: LogOptions,
    /// Held as long as files may change.
    pub(super) lock: File,
}

impl Writer {
    /// Works until the log is closed or a file operation fails.
    pub(super) fn run(self) {
        let mut serving = Serving::new(self);
        let shared = Arc::clone(&serving.shared);
        let _unwinding = FailOnPanic(&shared);
        let idle = serving.idle;
        loop {
            let work = shared.next_work(serving.unsettled(), idle);
            let _writing = shared.writing.begin();
            if !serving.work(work) {
                return;
            }
        }
    }
}

/// Makes all further operations fail if the writer panics.
struct FailOnPanic<'a>(&'a Shared);

impl Drop for FailOnPanic<'_> {
    fn drop(&mut self) {
        if thread::panicking() {
            self.0.fail("the Raft log writer panicked");
        }
    }
}

/// The writer at work.
pub(super) struct Serving {
    pub(super) shared: Arc<Shared>,
    files: Files,
    pub(super) idle: Duration,
    fatal: FatalHook,
    /// The last group has no durable mark behind it yet.
    unmarked: bool,
    /// The last field, since another log may open the directory once it is dropped.
    _lock: File,
}

impl Serving {
    pub(super) fn new(writer: Writer) -> Self {
        let Writer {
            shared,
            dir,
            active,
            live_end,
            sealed,
            state,
            options,
            lock,
        } = writer;
        let LogOptions {
            segment_bytes,
            ahead_bytes,
            idle,
            fatal,
            synced,
            must_exist: _,
        } = options;

        let mut files = Files {
            dir,
            active,
            live_end,
            sealed,
            state,
            segment_bytes,
            ahead_bytes,
            synced,
            group: Group::default(),
            trash: Trash::default(),
        };
        files.active.write_ahead(ahead_bytes);

        Self {
            shared,
            files,
            idle,
            fatal,
            unmarked: true,
            _lock: lock,
        }
    }

    /// Whether something that is written must still be settled.
    pub(super) fn unsettled(&self) -> bool {
        self.unmarked || self.files.active.is_dirty()
    }

    /// Does this work. Returns whether there can be more.
    pub(super) fn work(&mut self, work: Work) -> bool {
        if !matches!(work, Work::Write { .. }) {
            self.shared.answer_all();
        }

        let is_sync =
            |operation: &Operation| matches!(operation, Operation::Sync { rolls: false, .. });
        let (operations, result) = match work {
            // No stanza waits for these syncs, so they stay out of the statistics.
            Work::Write {
                operations,
                committed: None,
            } if operations.iter().all(is_sync) => (operations, self.files.active.probe()),
            Work::Write {
                operations,
                committed,
            } => {
                let written = self.files.write(&operations, committed);
                (operations, written.map(|marked| self.unmarked = !marked))
            }
            Work::Settle { committed } => {
                let settled = self.files.settle(committed, self.unmarked, 0);
                self.unmarked = false;
                // There may be no further step for long.
                self.files.trash.empty_in_background();
                (Vec::new(), settled)
            }
            Work::Close { committed } => match self.files.settle(committed, true, CLEAN_END) {
                Ok(()) => return false,
                failed @ Err(_) => (Vec::new(), failed),
            },
        };

        match result {
            Ok(()) => {
                let end = self.files.state.last.next_index();
                self.shared.durable_end.store(end, Ordering::Relaxed);
                *self.shared.extent.lock() =
                    Extent::of(&self.files.active, self.files.sealed.len());
                self.shared.synced(operations);
                self.files.trash.shrink(self.files.group.len());
                true
            }
            Err(error) => {
                (self.fatal)(&error);
                // Not reached when the hook ends the process, as it should.
                let why = error.to_string();
                operations
                    .into_iter()
                    .for_each(|operation| operation.complete(Some(&why)));
                self.shared.fail(&why);
                false
            }
        }
    }
}

/// The files, and what is written in them.
struct Files {
    dir: PathBuf,
    active: Segment,
    live_end: u64,
    sealed: VecDeque<Sealed>,
    state: State,
    segment_bytes: u64,
    ahead_bytes: u64,
    synced: SyncedHook,
    /// Memory for the group under way.
    group: Group,
    trash: Trash,
}

impl Files {
    /// Makes `operations` durable.
    ///
    /// Returns whether a durable mark follows them. A vote is acknowledged only when there is one,
    /// so that it can never pass for an unfinished write.
    fn write(
        &mut self,
        operations: &[Operation],
        committed: Option<Option<LogId>>,
    ) -> Result<bool, LogError> {
        let mut unwritten = operations;
        for (position, operation) in operations.iter().enumerate() {
            if let Operation::Rewrite { state, entries, .. } = operation
                && self.rewrite(state, entries)?
            {
                unwritten = &operations[position + 1..];
            }
        }

        let rolls = |it: &Operation| matches!(it, Operation::Sync { rolls: true, .. });
        if self.active.len() >= self.segment_bytes || operations.iter().any(rolls) {
            self.roll()?;
        }

        self.active.begin(&mut self.group);
        for operation in unwritten {
            self.add(operation);
        }
        self.add_committed(committed);
        self.active.append(&mut self.group, 0)?;
        self.sync()?;
        let entries = operations.iter().flat_map(Operation::entries);
        trace::passed(Step::Synced, entries.map(encoding::payload));

        let voted = operations
            .iter()
            .any(|operation| matches!(operation, Operation::Vote { .. }));
        if voted {
            self.mark(None, 0)?;
        }
        self.delete_purged()?;
        Ok(voted)
    }

    fn sync(&mut self) -> Result<(), LogError> {
        let began = Instant::now();
        self.active.sync()?;
        (self.synced)(began.elapsed());
        Ok(())
    }

    /// Adds one operation to the group, and to what is known of the written log.
    fn add(&mut self, operation: &Operation) {
        match operation {
            Operation::Append { entries, .. } => {
                for entry in entries {
                    self.group.entry(entry);
                    self.state.last = Some(entry.log_id);
                    self.live_end = self.state.last.next_index();
                }
            }
            Operation::Vote { vote, .. } => {
                self.group.vote(vote);
                self.state.vote = Some(*vote);
            }
            Operation::TruncateAfter(after) => {
                self.group.truncate_after(after);
                let gone = self.state.truncate_after(*after);
                self.live_end = self.live_end.min(gone);
                for segment in &mut self.sealed {
                    segment.live_end = segment.live_end.min(gone);
                }
            }
            Operation::Purge(upto) => {
                self.group.purge(upto);
                self.state.purge(*upto);
            }
            // The group is synced, whatever it contains.
            Operation::Rewrite { .. } | Operation::Sync { .. } => {}
        }
    }

    fn add_committed(&mut self, committed: Option<Option<LogId>>) {
        if let Some(committed) = committed {
            self.group.committed(&committed);
            self.state.committed = committed;
        }
    }

    /// Syncs everything that was written, and with `mark` writes a durable mark behind it.
    fn settle(
        &mut self,
        committed: Option<Option<LogId>>,
        mark: bool,
        flags: u32,
    ) -> Result<(), LogError> {
        if mark || committed.is_some() {
            self.mark(committed, flags)?;
        }
        if self.active.is_dirty() {
            self.sync()
        } else {
            Ok(())
        }
    }

    /// Writes a durable mark, without syncing it: a group without operations, whose header says
    /// that everything before it is durable.
    fn mark(&mut self, committed: Option<Option<LogId>>, flags: u32) -> Result<(), LogError> {
        self.active.begin(&mut self.group);
        self.add_committed(committed);
        self.active.append(&mut self.group, flags)
    }

    /// Starts a new segment. The old one is sealed only when the new one is durable. A seal without
    /// a successor therefore means damage.
    fn roll(&mut self) -> Result<(), LogError> {
        if self.active.is_dirty() {
            self.sync()?;
        }

        let number = self.active.number() + 1;
        let end = self.active.len();
        let mut next = Segment::create(&self.dir, number, end, &self.state, &mut self.group)?;
        next.write_ahead(self.ahead_bytes);

        let full = std::mem::replace(&mut self.active, next);
        let path = full.path().to_path_buf();
        full.seal(&mut self.group)?;
        self.sealed.push_back(Sealed {
            path,
            live_end: self.live_end,
        });
        self.live_end = 0;
        Ok(())
    }

    /// Replaces all segments by one with this content. [`Self::delete_purged`] then deletes them.
    /// Returns whether it did: a failure before the rename leaves the log usable.
    fn rewrite(&mut self, state: &State, entries: &[Entry]) -> Result<bool, LogError> {
        let mut before_entries = state.clone();
        if !entries.is_empty() {
            before_entries.last = state.purged;
        }

        // The gap in the numbers makes recovery ignore the old segments.
        let number = self.active.number() + 2;
        let prepared = require_space(&self.dir, entries.iter().map(weight).sum())
            .map_err(LogError::io("writing", &self.dir))
            .and_then(|()| {
                Segment::prepare(
                    &self.dir,
                    number,
                    0,
                    &before_entries,
                    entries,
                    &mut self.group,
                )
            });
        if let Err(LogError::Io { path, source, .. }) = &prepared {
            error!(file = %path.display(), error = %source, "{}", advice::UNREPAIRED);
            let _ = remove(&path_of(&self.dir, number).with_extension("tmp"));
            return Ok(false);
        }

        let mut next = prepared?.publish(&self.dir)?;
        next.write_ahead(self.ahead_bytes);

        let path = self.active.path().to_path_buf();
        self.sealed.iter_mut().for_each(|it| it.live_end = 0);
        self.sealed.push_back(Sealed { path, live_end: 0 });
        self.active = next;
        self.state = state.clone();
        self.live_end = state.last.next_index();
        Ok(true)
    }

    /// Deletes the segments in front that hold nothing but purged and truncated entries. Their
    /// votes and marks stand in every later segment, and the purge mark is durable by now.
    fn delete_purged(&mut self) -> Result<(), LogError> {
        let purged_end = self.state.purged.next_index();
        let mut deleted = false;
        while let Some(segment) = self.sealed.pop_front_if(|it| it.live_end <= purged_end) {
            // The open file keeps its blocks, so that the trash can free them in steps.
            let file = File::options().write(true).open(&segment.path);
            remove(&segment.path)?;
            if let Ok(file) = file {
                self.trash.put(file);
            }
            deleted = true;
        }
        if !deleted {
            return Ok(());
        }

        create_missing_dir(&self.dir).map_err(LogError::io("creating", &self.dir))?;
        sync_dir(&self.dir)
    }
}
