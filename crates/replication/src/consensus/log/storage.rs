//! The log as openraft's storage. Each operation changes the log in memory at once, and is queued
//! for the writer. Only a vote waits until it is on disk.

use std::io;

use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{LogIdOptionExt as _, LogState, OptionalSend};

use super::super::types::{Entry, LogId, TypeConfig, Vote};
use super::{LogReader, SegmentLog};

impl RaftLogStorage<TypeConfig> for SegmentLog {
    type LogReader = LogReader;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        Ok(self.shared.read(|log| LogState {
            last_purged_log_id: log.state.purged,
            last_log_id: log.state.last,
        }))
    }

    async fn get_log_reader(&mut self) -> LogReader {
        self.reader()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let saved = self.shared.save_vote(*vote)?;
        saved.await.map_err(io::Error::other)?
    }

    /// Written to disk with the next operation, or after the idle time, so it costs no write of its
    /// own. If it is lost, the next start takes a little longer, and nothing else happens.
    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.shared.save_committed(committed)
    }

    /// `None` if it lies beyond the log. It was written for a snapshot that was not installed then,
    /// and entries of ours with that index need not be the same ones.
    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.shared.read(|log| {
            let held = log.state.committed.next_index() <= log.state.last.next_index();
            log.state.committed.filter(|_| held)
        }))
    }

    async fn append<I>(
        &mut self,
        entries: I,
        callback: IOFlushed<TypeConfig>,
    ) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        self.shared.append(entries.into_iter().collect(), callback)
    }

    /// Does not wait for the disk. The mark is in the file before any entry that is appended later.
    /// Until there is one, it does no harm if the old entries come back.
    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        self.shared.truncate_after(last_log_id)
    }

    /// Does not wait for the disk. No segment is deleted before the mark is durable.
    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        self.shared.purge(log_id)
    }
}
