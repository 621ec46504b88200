//! The values besides the entries: vote and marks. Every segment begins with a copy of them.

use openraft::LogIdOptionExt as _;

use super::super::types::{LogId, Vote};
use super::super::wire_types::{Wire, WireType};

/// Vote and marks at one point of the log.
///
/// `purged <= last` whenever both are there.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct State {
    /// The last vote saved.
    pub(super) vote: Option<Vote>,
    /// The last log id known to be committed; a hint, as it is not synced by itself.
    pub(super) committed: Option<LogId>,
    /// Everything up to here is covered by a snapshot and gone from the log.
    pub(super) purged: Option<LogId>,
    /// The last entry, or `purged` when there is none.
    pub(super) last: Option<LogId>,
}

impl State {
    /// The only index an entry may have next. `None`: the log never held anything, any will do.
    pub(super) fn next_index(&self) -> Option<u64> {
        self.last.map(|last| last.index.saturating_add(1))
    }

    /// Forgets entries behind `after`, but never what is purged.
    ///
    /// Returns the first index that is gone.
    pub(super) fn truncate_after(&mut self, after: Option<LogId>) -> u64 {
        let after = if after.next_index() < self.purged.next_index() {
            self.purged
        } else {
            after
        };
        if after.next_index() < self.last.next_index() {
            self.last = after;
        }
        after.next_index()
    }

    /// Forgets entries up to and including `upto`. A mark behind the present one changes nothing.
    pub(super) fn purge(&mut self, upto: LogId) {
        if self.purged.next_index() <= upto.index {
            self.purged = Some(upto);
        }
        if self.last.is_none_or(|last| last.index <= upto.index) {
            self.last = Some(upto);
        }
    }
}

impl Wire for State {
    type WireType = (
        WireType<Option<Vote>>,
        WireType<Option<LogId>>,
        WireType<Option<LogId>>,
        WireType<Option<LogId>>,
    );

    fn form(&self) -> Self::WireType {
        let committed = self.committed.form();
        let purged = self.purged.form();
        (self.vote.form(), committed, purged, self.last.form())
    }

    fn of((vote, committed, purged, last): Self::WireType) -> Option<Self> {
        Some(Self {
            vote: Wire::of(vote)?,
            committed: Wire::of(committed)?,
            purged: Wire::of(purged)?,
            last: Wire::of(last)?,
        })
    }
}
