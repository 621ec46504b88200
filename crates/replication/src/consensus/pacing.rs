//! Decides when the leader sends entries and the commit index to each member. This module has no
//! clock and sends nothing itself.
//!
//! openraft sends each entry to each member at once, and another message when the entry is
//! committed. But an entry needs only a majority, and mostly only one or two nodes wait for it.
//! Each message wakes two processes, and each sync costs as much as several messages. So under
//! steady traffic the leader holds back messages that nobody waits for, and merges them:
//!
//! | What | Is sent |
//! |---|---|
//! | anything, until appends have come for [`MIN_BURST_TIME`] without a pause of [`MAX_HOLD_TIME`] | at once: light traffic never waits |
//! | new entries, to a member that was in the quickest majority last time | at once |
//! | new entries, to the other members | if they are not committed after [`COMMIT_TIME_FACTOR`] times the usual time, and at once every [`RACE_INTERVAL`] |
//! | committed entries and the commit index | as soon as an entry concerns the member |
//! | the rest | after [`MAX_HOLD_TIME`], or once [`MUCH_ENTRIES`] or [`MUCH_BYTES`] are held back |
//!
//! A member may take its time to write entries that are committed already ([`super::log`]).
//! Whenever all members get a new entry at once, the quickest majority is found anew, so a member
//! that has become slow is soon replaced.
//!
//! To Raft all this is a network with delays: it changes nothing about when an entry counts as
//! committed.

use std::time::Duration;

use openraft::raft::AppendEntriesRequest;
use tokio::time::Instant;

use super::encoding;
use super::forward::MAX_CHUNK_BYTES;
use super::types::{LogId, TypeConfig};
use crate::peer::MAX_BODY_BYTES;

/// Nothing is held back for longer.
const MAX_HOLD_TIME: Duration = Duration::from_millis(40);
/// The interval at which all members get a new entry at once. This costs each slower member a sync.
const RACE_INTERVAL: Duration = Duration::from_millis(500);
/// A shorter burst is not worth the delay.
const MIN_BURST_TIME: Duration = Duration::from_millis(100);
/// The quickest majority has at least so long for an entry before all members get it.
const MIN_HEDGE: Duration = Duration::from_millis(1);
/// The upper bound of the time that the quickest majority has for an entry.
const MAX_HEDGE: Duration = Duration::from_millis(20);
/// Between [`MIN_HEDGE`] and [`MAX_HEDGE`], the time is this multiple of the average commit time.
/// Otherwise each entry would be late on ordinary disks.
const COMMIT_TIME_FACTOR: u32 = 3;
/// This many entries, or bytes of them, are worth a message.
const MUCH_ENTRIES: usize = 32;
const MUCH_BYTES: usize = 256 * 1024;
// What was held back shares a frame with the next entry.
const _: () = assert!(MUCH_BYTES + MAX_CHUNK_BYTES < MAX_BODY_BYTES);

type Append = AppendEntriesRequest<TypeConfig>;

/// The pacing of one stream of appends.
#[derive(Debug, Default)]
pub(super) struct Pacing {
    held: Option<Append>,
    /// When the first append after the last pause came, and when the latest one.
    busy: Option<(Instant, Instant)>,
    /// Since when new entries are held back without anything being committed.
    stalled: Option<Instant>,
    /// Since when something is held back.
    since: Option<Instant>,
    /// When the member last got an entry that was not committed.
    raced: Option<Instant>,
    /// The last entry that the member can apply with what was sent.
    sent_applicable: u64,
    /// The entry whose commit is being timed, and when it came.
    timed: Option<(LogId, Instant)>,
    /// The moving average of the commit times.
    usual: Duration,
}

/// What is known of the member.
#[derive(Debug, Clone, Copy)]
pub(super) struct Urgency {
    /// The member was in the quickest majority.
    pub(super) quick: bool,
    /// The last entry that concerns it.
    pub(super) last_relevant: u64,
}

impl Pacing {
    /// Takes the next append of the stream, which continues the one before it. [`Self::due`] must
    /// follow.
    pub(super) fn push(&mut self, next: Append, now: Instant) {
        let unbroken = self
            .busy
            .filter(|(_, latest)| now < *latest + MAX_HOLD_TIME);
        self.busy = Some((unbroken.map_or(now, |(first, _)| first), now));
        self.measure_commit_time(&next, now);

        let held = match &mut self.held {
            None => {
                self.since = Some(now);
                self.held.insert(next)
            }
            Some(held) => {
                if held.leader_commit < next.leader_commit {
                    self.stalled = None;
                }
                held.leader_commit = next.leader_commit;
                held.entries.extend(next.entries);
                held
            }
        };

        if committed_entries(held) < held.entries.len() {
            self.stalled.get_or_insert(now);
        }
    }

    /// Updates the average commit time, by timing one entry at a time.
    fn measure_commit_time(&mut self, next: &Append, now: Instant) {
        if let Some((_, since)) = self
            .timed
            .take_if(|(id, _)| Some(*id) <= next.leader_commit)
        {
            // One stall says little about the next entry.
            let took = (now - since).min(self.hedge());
            self.usual = (7 * self.usual + took) / 8;
        }
        let new = next.entries.get(committed_entries(next));
        self.timed = self.timed.or_else(|| Some((new?.log_id, now)));
    }

    /// How long the quickest majority has for an entry.
    fn hedge(&self) -> Duration {
        (COMMIT_TIME_FACTOR * self.usual).clamp(MIN_HEDGE, MAX_HEDGE)
    }

    /// What must be sent now.
    pub(super) fn due(&mut self, urgency: Urgency, now: Instant) -> Option<Append> {
        let late = self.deadline().is_none_or(|deadline| deadline <= now);
        let held = self.held.as_mut()?;
        let light = self
            .busy
            .is_none_or(|(first, _)| now < first + MIN_BURST_TIME);
        let is_quick = urgency.quick && !held.entries.is_empty();
        let races = self.stalled.is_some() && self.raced.is_none_or(|at| at + RACE_INTERVAL <= now);
        if light || late || is_much(held) || is_quick || races {
            self.sent_applicable = applicable(held);
            self.raced = self.stalled.take().map(|_| now).or(self.raced);
            return self.held.take();
        }

        // If the member waits for a committed entry, it gets the committed ones. The rest stays
        // held.
        if urgency.last_relevant.min(applicable(held)) <= self.sent_applicable {
            return None;
        }
        let mut committed = self.held.take()?;
        let entries = committed.entries.split_off(committed_entries(&committed));
        self.held = (!entries.is_empty()).then(|| Append {
            prev_log_id: end(&committed),
            entries,
            ..committed
        });
        self.sent_applicable = applicable(&committed);
        Some(committed)
    }

    /// When something will be due, if nothing else happens.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let held = self.held.as_ref().and(self.since)? + MAX_HOLD_TIME;
        Some(
            self.stalled
                .map_or(held, |since| held.min(since + self.hedge())),
        )
    }

    /// What is still held back when the stream ends.
    pub(super) fn finish(self) -> Option<Append> {
        self.held
    }
}

/// The last entry that the member has after this append.
fn end(append: &Append) -> Option<LogId> {
    let last = append.entries.last();
    last.map(|entry| entry.log_id).or(append.prev_log_id)
}

/// The last entry that the member can apply after this append.
fn applicable(append: &Append) -> u64 {
    let last = end(append).min(append.leader_commit);
    last.map_or(0, |last| last.index)
}

fn committed_entries(append: &Append) -> usize {
    let entries = &append.entries;
    entries.partition_point(|entry| Some(entry.log_id) <= append.leader_commit)
}

fn is_much(append: &Append) -> bool {
    let bytes = append.entries.iter().map(|it| encoding::payload(it).len());
    append.entries.len() >= MUCH_ENTRIES || bytes.sum::<usize>() >= MUCH_BYTES
}

#[cfg(test)]
mod tests;
