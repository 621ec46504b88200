//! Keeps rivals from splitting the votes.
//!
//! On a long way, several members ask for pre-votes before they hear of each other. Each can get a
//! quorum of them, and then none gets a quorum of votes. So a member *backs* one candidate: itself
//! when it asks, or the last one that it has granted a pre-vote. Its own pre-votes count only while
//! it backs itself. For a round trip, which the candidate needs for its next step, it refuses
//! rivals of a lower [`Rank`], and does not begin to ask.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::consensus::types::LogId;

/// How often a candidate is backed for one term. One that cannot reach a quorum asks for ever, and
/// would hold up the others.
const MAX_CHANCES: u8 = 2;

/// The order of candidates: the longer log goes first, then the lower id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    last: Option<LogId>,
    id: Reverse<u64>,
}

impl Rank {
    pub(super) const fn new(id: u64, last: Option<LogId>) -> Self {
        let id = Reverse(id);
        Self { last, id }
    }

    pub(super) const fn id(&self) -> u64 {
        self.id.0
    }
}

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Backing {
    /// The candidate, and since when it is backed.
    backed: Option<(Rank, Instant)>,
    /// For each rival, the term for which it has asked last, and how often.
    asked: BTreeMap<u64, (u64, u8)>,
}

impl Backing {
    /// Backs this candidate from now on.
    pub(super) const fn back(&mut self, candidate: Rank, now: Instant) {
        self.backed = Some((candidate, now));
    }

    /// A rival was granted a pre-vote for this term. Backs it, unless it has had its chances.
    pub(super) fn granted(&mut self, rival: Rank, term: u64, now: Instant) {
        let before = self.asked.get(&rival.id()).filter(|(it, _)| *it == term);
        let chances = before.map_or(0, |(_, chances)| *chances);
        if chances < MAX_CHANCES {
            self.asked.insert(rival.id(), (term, chances + 1));
            self.back(rival, now);
        }
    }

    /// There is a leader, so each rival has its chances again at the next election.
    pub(super) fn reset_chances(&mut self) {
        self.asked.clear();
    }

    /// Whether this is the candidate that was backed last.
    pub(super) fn backs(&self, id: u64) -> bool {
        self.backed.is_some_and(|(backed, _)| backed.id() == id)
    }

    /// The candidate that was backed last, and when that backing ends.
    pub(super) fn current(&self, round_trip: Duration) -> Option<(Rank, Instant)> {
        let (backed, since) = self.backed?;
        Some((backed, since + round_trip))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rival_has_two_chances_for_each_term_and_after_each_leader() {
        let own = Rank::new(5, None);
        let rival = Rank::new(2, None);
        let now = Instant::now();
        let gives_way = |backing: &mut Backing, term| {
            backing.back(own, now);
            backing.granted(rival, term, now);
            backing.backs(rival.id())
        };
        let mut backing = Backing::default();

        let given = [4, 4, 4, 4, 5, 5, 5].map(|term| gives_way(&mut backing, term));
        assert_eq!(given, [true, true, false, false, true, true, false]);

        backing.reset_chances();
        assert!(gives_way(&mut backing, 5));
    }
}
