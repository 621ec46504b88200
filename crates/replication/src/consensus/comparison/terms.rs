//! Which entries of each term this node has applied. Pure.
//!
//! Raft takes two entries with the same term and index for equal. After an old copy of a directory
//! has voted, one term can have had two leaders, so a term is also known by a checksum of its first
//! batch, which contains the leader's time. Two nodes can compare this at any index that both have
//! passed, long after the log has dropped the entry.
//!
//! Bounds: the last [`MAX_KEPT_TERMS`] terms.

use serde::{Deserialize, Serialize};

use crate::consensus::member_reports::LogPosition;

/// See the module documentation. It claims nothing about entries that a snapshot has skipped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Terms(Vec<Term>);

/// Applied entries of one term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Term {
    pub(super) number: u64,
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) first_batch: FirstBatch,
}

/// The first entry of a term that has commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum FirstBatch {
    /// The term has had none so far.
    Awaited,
    /// The entry may have been part of a snapshot.
    Missed,
    /// The entry's index and checksum.
    Known(u64, u32),
}

impl Term {
    /// Whether two logs are the same up to an index that both of these contain; none if that cannot
    /// be told.
    pub(super) fn is_same(&self, other: &Self) -> Option<bool> {
        match (self.first_batch, other.first_batch) {
            _ if self.number != other.number => Some(false),
            (FirstBatch::Known(..), FirstBatch::Known(..)) => {
                Some(self.first_batch == other.first_batch)
            }
            _ => None,
        }
    }
}

impl Terms {
    /// Notes an applied entry, which follows the entry `before`.
    pub(super) fn note(
        &mut self,
        before: Option<LogPosition>,
        at: LogPosition,
        batch: Option<&[u8]>,
    ) {
        match self.0.last_mut() {
            // A node that starts applies its log again.
            Some(term) if at.index <= term.last => return,
            Some(term) if term.number == at.term => {
                if term.first_batch == FirstBatch::Awaited && at.index != term.last + 1 {
                    term.first_batch = FirstBatch::Missed;
                }
                term.last = at.index;
            }
            _ => {
                if self.0.len() >= MAX_KEPT_TERMS {
                    self.0.remove(0);
                }
                self.0.push(Term {
                    number: at.term,
                    first: at.index,
                    last: at.index,
                    first_batch: if before.is_none_or(|before| before.term < at.term) {
                        FirstBatch::Awaited
                    } else {
                        FirstBatch::Missed
                    },
                });
            }
        }

        if let (Some(term), Some(batch)) = (self.0.last_mut(), batch)
            && term.first_batch == FirstBatch::Awaited
        {
            term.first_batch = FirstBatch::Known(at.index, crc32fast::hash(batch));
        }
    }

    /// The term of an entry, if it is known.
    pub(super) fn at(&self, index: u64) -> Option<Term> {
        let contains = |term: &&Term| (term.first..=term.last).contains(&index);
        self.0.iter().rev().find(contains).copied()
    }
}

/// Far more elections than take place while a member is away.
const MAX_KEPT_TERMS: usize = 1000;

#[cfg(test)]
mod tests {
    use super::*;

    /// The terms after these entries: term, index and batch. A snapshot has skipped the indexes
    /// that are missing, and ended in the term of the entry after it.
    fn after(entries: &[(u64, u64, &str)]) -> Terms {
        let mut terms = Terms::default();
        let mut before = None::<LogPosition>;
        for &(term, index, batch) in entries {
            if before.map_or(1, |before| before.index + 1) < index {
                let index = index - 1;
                before = Some(LogPosition { term, index });
            }
            let at = LogPosition { term, index };
            terms.note(before, at, (!batch.is_empty()).then_some(batch.as_bytes()));
            before = Some(at);
        }
        terms
    }

    #[test]
    fn logs_differ_by_the_term_of_an_entry_or_by_the_first_batch_of_that_term() {
        let log = [(1, 1, "a"), (2, 2, ""), (2, 3, "b"), (2, 4, "c")];
        let cases: [(&str, &[_], u64, Option<bool>); 9] = [
            ("the same", &log, 4, Some(true)),
            ("a shorter log", &log[..3], 3, Some(true)),
            ("no batch yet", &log[..2], 2, None),
            ("not applied", &log[..2], 4, None),
            (
                "another leader in the same term",
                &[(1, 1, "a"), (2, 2, ""), (2, 3, "x"), (2, 4, "c")],
                4,
                Some(false),
            ),
            (
                "another term",
                &[(1, 1, "a"), (2, 2, ""), (2, 3, "b"), (3, 4, "")],
                4,
                Some(false),
            ),
            ("joined by a snapshot", &[(2, 4, "c")], 4, None),
            (
                "a snapshot skipped the first batch",
                &[(1, 1, "a"), (2, 2, ""), (2, 4, "c")],
                4,
                None,
            ),
            (
                "applied again after a restart",
                &[
                    (1, 1, "a"),
                    (2, 2, ""),
                    (1, 1, "a"),
                    (2, 2, ""),
                    (2, 3, "b"),
                ],
                3,
                Some(true),
            ),
        ];
        for (what, other, index, expected) in cases {
            let both = after(&log).at(index).zip(after(other).at(index));
            let same = both.and_then(|(own, other)| own.is_same(&other));
            assert_eq!(same, expected, "{what}");
        }
    }

    #[test]
    fn the_oldest_terms_are_forgotten() {
        let entries: Vec<_> = (1..=MAX_KEPT_TERMS as u64 + 1)
            .map(|at| (at, at, "a"))
            .collect();
        let terms = after(&entries);
        assert_eq!((terms.at(1), terms.0.len()), (None, MAX_KEPT_TERMS));
    }
}
