//! Recovery of the log when a node starts: it restores everything, drops an unfinished write at the
//! end, or refuses a damaged log.
//!
//! The module above has the rules. Nothing is written before the whole log has been read and found
//! good, except that segments which never got their name are deleted.

use std::collections::VecDeque;
use std::fs;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use openraft::LogIdOptionExt as _;

use super::error::{Damage, LogError};
use super::format::{
    CLEAN_END, Corruption, Group, HEAD_BYTES, Head, Record, SEAL, read_group, was_durable,
};
use super::memory::Memory;
use super::segment::{Segment, list, list_with, path_of, remove, sync_dir};
use super::state::State;
use crate::consensus::types::Entry;

/// The result of opening a log, for the caller to report.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Recovery {
    /// There was no log: this one is new and empty.
    pub created: bool,
    /// Segments read.
    pub segments: u64,
    /// Bytes of an incomplete last write that were dropped. Nothing in them had been acknowledged,
    /// unless the storage lost data that it had reported as durable.
    pub dropped_bytes: u64,
    /// The log was closed in order, by its last user or by being new.
    pub clean_end: bool,
}

/// A full segment that waits to be purged.
#[derive(Debug)]
pub(super) struct Sealed {
    pub(super) path: PathBuf,
    /// One more than the highest index in it that no later truncation removed.
    pub(super) live_end: u64,
}

/// Everything a writer needs to go on.
pub(super) struct Recovered {
    pub(super) memory: Memory,
    pub(super) active: Segment,
    /// As [`Sealed::live_end`], for the active segment.
    pub(super) live_end: u64,
    pub(super) sealed: VecDeque<Sealed>,
    pub(super) recovery: Recovery,
}

/// Reads the log in `dir`, or creates one there unless `must_exist` is set.
pub(super) fn recover(dir: &Path, must_exist: bool) -> Result<Recovered, LogError> {
    let mut group = Group::default();
    let numbers = list(dir)?;
    let Some(&last) = numbers.last() else {
        if must_exist {
            return Err(LogError::Missing {
                path: path_of(dir, 1),
            });
        }
        return create(dir, &mut group);
    };

    let (leftovers, numbers) = split(&numbers);
    let (replay, scan, unsealed) = replay(dir, numbers, last)?;

    for &number in leftovers {
        remove(&path_of(dir, number))?;
    }
    // Makes the directory durable as it is now, whether this process or an earlier one changed it.
    sync_dir(dir)?;
    if let Some(before) = unsealed {
        before.reopen()?.seal(&mut group)?;
    }

    let recovery = Recovery {
        created: false,
        segments: numbers.len() as u64,
        dropped_bytes: scan.written.saturating_sub(scan.end) as u64,
        clean_end: scan.clean_end && scan.end >= scan.written,
    };
    let mut sealed: VecDeque<_> = numbers
        .iter()
        .zip(&replay.live_ends)
        .map(|(&number, &live_end)| Sealed {
            path: path_of(dir, number),
            live_end,
        })
        .collect();
    let live_end = sealed.pop_back().map_or(0, |active| active.live_end);
    Ok(Recovered {
        memory: replay.memory,
        active: scan.reopen()?,
        live_end,
        sealed,
        recovery,
    })
}

/// The content of a log that is not open.
pub(in crate::consensus) struct Stored {
    /// The index of the last entry that is purged.
    pub(in crate::consensus) purged: Option<u64>,
    pub(in crate::consensus) entries: Vec<Entry>,
}

/// The content of the log in `dir`, without a change to that directory, which a running node may
/// use.
pub(in crate::consensus) fn read(dir: &Path) -> Result<Stored, LogError> {
    let numbers = list_with(dir, |_| Ok(()))?;
    let last = numbers.last().copied().unwrap_or(1);
    let (replay, ..) = replay(dir, split(&numbers).1, last)?;
    Ok(Stored {
        purged: replay.memory.state.purged.map(|it| it.index),
        entries: replay.memory.range(&(..)),
    })
}

/// The segments in front of the last gap, and those behind it.
fn split(numbers: &[u64]) -> (&[u64], &[u64]) {
    // Purging deletes segments from the front. If a crash undoes some of the deletions, older
    // segments remain in front of a gap. Whether the rest is complete shows when it has been
    // read. A rewritten log begins behind a gap too.
    let leftover = numbers.windows(2).rposition(|pair| pair[0] + 1 != pair[1]);
    numbers.split_at(leftover.map_or(0, |at| at + 1))
}

/// Reads and checks consecutive segments up to `last`. Returns their content, the last one, and one
/// that lacks its seal.
fn replay(
    dir: &Path,
    numbers: &[u64],
    last: u64,
) -> Result<(Replay, Scan, Option<Scan>), LogError> {
    let mut replay = Replay::default();
    let mut before: Option<Scan> = None;
    let mut unsealed = None;
    for &number in numbers {
        let mut scan = Scan::load(path_of(dir, number), number)?;
        if let Some(before) = before.take() {
            let just_created = number == last && scan.holds_only_its_state();
            if before.check_end(scan.head.previous_end, just_created)? {
                unsealed = Some(before);
            }
        }
        scan.run(&mut replay)?;
        before = Some(scan);
    }

    let Some(scan) = before else {
        return Err(LogError::Missing {
            path: path_of(dir, last),
        });
    };
    if scan.sealed {
        return Err(LogError::Missing {
            path: path_of(dir, last + 1),
        });
    }
    scan.check_tail()?;

    if replay.lacks_entries() {
        // Segments are deleted only after a durable purge mark. If it is missing, it was in the
        // tail that looked unfinished.
        return Err(match scan.corruption {
            Some(corruption) => scan.damaged(corruption.offset, corruption.damage),
            None => LogError::Missing {
                path: path_of(dir, number_before(numbers)),
            },
        });
    }
    Ok((replay, scan, unsealed))
}

/// The segment that should stand in front of those found.
fn number_before(numbers: &[u64]) -> u64 {
    numbers.first().map_or(0, |first| first.saturating_sub(1))
}

fn create(dir: &Path, group: &mut Group) -> Result<Recovered, LogError> {
    Ok(Recovered {
        memory: Memory::default(),
        active: Segment::create(dir, 1, 0, &State::default(), group)?,
        live_end: 0,
        sealed: VecDeque::new(),
        recovery: Recovery {
            created: true,
            segments: 0,
            dropped_bytes: 0,
            clean_end: true,
        },
    })
}

/// One segment while it is read.
struct Scan {
    path: PathBuf,
    file: Bytes,
    head: Head,
    /// Behind this there are only zeros, written ahead of what was to come. A group may end in
    /// zeros itself.
    written: usize,
    /// Everything before this offset is good. A seal does not count.
    end: usize,
    /// Everything before this offset had been synced when the last good group was written.
    durable: u64,
    /// There is a seal at the very end.
    sealed: bool,
    clean_end: bool,
    /// The damage at `end`, if anything was written there.
    corruption: Option<Corruption>,
}

impl Scan {
    fn load(path: PathBuf, number: u64) -> Result<Self, LogError> {
        let file = Bytes::from(fs::read(&path).map_err(LogError::io("reading", &path))?);
        let damaged = |damage| LogError::unreadable(&path, 0, damage);
        let head = Head::parse(&file).map_err(damaged)?;
        if head.number != number {
            return Err(damaged(Damage::Number(head.number)));
        }

        let zeros = file.iter().rev().take_while(|byte| **byte == 0).count();
        let written = file.len() - zeros;
        Ok(Self {
            path,
            file,
            head,
            written,
            end: HEAD_BYTES,
            durable: 0,
            sealed: false,
            clean_end: false,
            corruption: None,
        })
    }

    /// Whether nothing was ever written here after the segment was created.
    fn holds_only_its_state(&self) -> bool {
        let state = read_group(&self.file, HEAD_BYTES, self.head.salt);
        state.is_ok_and(|state| state.end >= self.written)
    }

    /// Replays the groups up to the first that does not check.
    fn run(&mut self, replay: &mut Replay) -> Result<(), LogError> {
        replay.live_ends.push(0);
        while self.end < self.written {
            let group = match read_group(&self.file, self.end, self.head.salt) {
                Ok(group) => group,
                Err(corruption) => {
                    self.corruption = Some(corruption);
                    break;
                }
            };

            if group.flags & SEAL != 0 {
                self.sealed = group.end >= self.written;
                let offset = self.end as u64;
                self.corruption = (!self.sealed).then_some(Corruption {
                    offset,
                    damage: Damage::Group,
                });
                break;
            }

            let at_start = self.end == HEAD_BYTES;
            if at_start != matches!(group.records.first(), Some((_, Record::State(_)))) {
                return Err(self.damaged(self.end as u64, Damage::State));
            }
            for (offset, record) in group.records {
                replay
                    .apply(record)
                    .map_err(|damage| self.damaged(offset, damage))?;
            }

            self.end = group.end;
            self.durable = group.durable;
            self.clean_end = group.flags & CLEAN_END != 0;
        }

        // Every segment is created with a first group, so a bare head is damage.
        if self.end == HEAD_BYTES && self.corruption.is_none() {
            self.corruption = Some(Corruption {
                offset: self.end as u64,
                damage: Damage::Group,
            });
        }
        Ok(())
    }

    /// Checks a segment that has a successor, which says that `end` bytes of it were durable.
    ///
    /// Returns whether the seal has still to be written: a crash came between the successor's
    /// creation and the seal, so nothing can stand in the successor yet.
    fn check_end(&self, end: u64, successor_just_created: bool) -> Result<bool, LogError> {
        let found = self.end as u64;
        let behind = Damage::Length(end);
        if found < end {
            let corruption = self.corruption.unwrap_or(Corruption {
                offset: found,
                damage: behind,
            });
            return Err(self.damaged(corruption.offset, corruption.damage));
        }
        if found > end {
            return Err(self.damaged(end, behind));
        }
        if !self.sealed && !successor_just_created {
            return Err(self.damaged(end, Damage::Group));
        }
        Ok(!self.sealed)
    }

    /// Checks the end of the last segment: only what was never durable may be incomplete.
    fn check_tail(&self) -> Result<(), LogError> {
        let Some(corruption) = self.corruption else {
            return Ok(());
        };
        let torn = self.end > HEAD_BYTES
            && corruption.damage.may_be_torn()
            && !was_durable(&self.file, self.end, self.head.salt);
        if torn {
            Ok(())
        } else {
            Err(self.damaged(corruption.offset, corruption.damage))
        }
    }

    fn reopen(self) -> Result<Segment, LogError> {
        Segment::reopen(self.path, &self.head, &self.file[..self.end], self.durable)
    }

    fn damaged(&self, offset: u64, damage: Damage) -> LogError {
        LogError::unreadable(&self.path, offset, damage)
    }
}

/// The log as it grows while records are read.
#[derive(Default)]
struct Replay {
    memory: Memory,
    started: bool,
    /// One more than the highest entry in segments that are gone, and not truncated since.
    unseen_end: u64,
    /// [`Sealed::live_end`] of each segment read.
    live_ends: Vec<u64>,
}

impl Replay {
    fn apply(&mut self, record: Record) -> Result<(), Damage> {
        match record {
            Record::State(state) if !self.started => {
                self.started = true;
                self.unseen_end = state.last.next_index();
                self.memory.state = state;
            }
            Record::State(state) if state == self.memory.state => {}
            Record::State(_) => return Err(Damage::State),
            Record::Entry(entry) => {
                let end = entry.log_id.index + 1;
                self.memory.push(entry)?;
                if let Some(live_end) = self.live_ends.last_mut() {
                    *live_end = end;
                }
            }
            Record::Vote(vote) => self.memory.state.vote = Some(vote),
            Record::Committed(committed) => self.memory.state.committed = committed,
            Record::Purge(upto) => self.memory.purge(upto),
            Record::TruncateAfter(after) => {
                let gone = self.memory.truncate_after(after);
                self.unseen_end = self.unseen_end.min(gone);
                for live_end in &mut self.live_ends {
                    *live_end = gone.min(*live_end);
                }
            }
        }
        Ok(())
    }

    /// Whether entries that are not purged stood in segments that are gone.
    fn lacks_entries(&self) -> bool {
        self.unseen_end > self.memory.state.purged.next_index()
    }
}
