//! The last entry that each member has confirmed to this leader, and which members were the
//! quickest.
//!
//! A member that lacks an entry which it has confirmed has an old copy of its directory. openraft's
//! leader would panic, or go on counting the lost entries as copies. So openraft is told that the
//! member is unreachable, until the node has joined again as a new member; see
//! [`super::membership_check`].

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

use super::members::MAX_MEMBERS;

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Matched(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    voters: BTreeSet<u64>,
    members: BTreeMap<u64, Confirmed>,
}

#[derive(Debug, Clone, Copy)]
struct Confirmed {
    /// The leader's term, and the index of the entry.
    last: (u64, u64),
    /// Without this member, the entry had no majority yet.
    quick: bool,
}

impl Matched {
    pub(super) fn set_voters(&self, voters: BTreeSet<u64>) {
        self.0.lock().voters = voters;
    }

    /// A member confirms the entries up to `index` to the leader of `term`, which may not have
    /// synced them itself yet.
    pub(super) fn note(&self, target: u64, term: u64, index: u64, leader_has: bool) {
        let Known { voters, members } = &mut *self.0.lock();
        if members.len() > MAX_MEMBERS {
            // Ids are never used again, so those of former members stay behind.
            members.retain(|_, member| member.last.0 == term);
        }
        let last = (term, index);
        let has = |id: &u64| members.get(id).is_some_and(|member| member.last >= last);
        if !has(&target) {
            let earlier = voters.iter().filter(|id| has(id)).count() + usize::from(leader_has);
            let quick = voters.contains(&target) && earlier <= voters.len() / 2;
            members.insert(target, Confirmed { last, quick });
        }
    }

    pub(super) fn votes(&self, target: u64) -> bool {
        self.0.lock().voters.contains(&target)
    }

    /// The last entry that the member has confirmed, if it has confirmed any.
    pub(super) fn last(&self, target: u64) -> Option<u64> {
        self.of(target).map(|member| member.last.1)
    }

    /// Whether the member has confirmed the entry with this index in this term.
    pub(super) fn has(&self, target: u64, term: u64, index: u64) -> bool {
        let member = self.of(target);
        member.is_some_and(|member| member.last.0 == term && member.last.1 >= index)
    }

    /// Whether the member was in the quickest majority when it confirmed its last entry.
    pub(super) fn is_quick(&self, target: u64) -> bool {
        self.of(target).is_none_or(|member| member.quick)
    }

    fn of(&self, target: u64) -> Option<Confirmed> {
        self.0.lock().members.get(&target).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_voters_that_make_a_majority_with_the_leader_are_quick() {
        let matched = Matched::default();
        matched.set_voters((1..=5).collect());
        let race = |index, order: [u64; 5]| {
            order
                .iter()
                .for_each(|id| matched.note(*id, 1, index, index < 3));
            (2..=6)
                .filter(|id| matched.is_quick(*id))
                .collect::<Vec<_>>()
        };
        assert_eq!(race(1, [6, 4, 2, 3, 5]), [2, 4], "6 is a learner");
        assert_eq!(race(1, [5, 3, 2, 4, 6]), [2, 4], "heartbeats say nothing");
        assert_eq!(race(2, [5, 2, 3, 4, 6]), [2, 5]);
        assert_eq!(race(3, [5, 2, 3, 4, 6]), [2, 3, 5], "the leader is slow");
    }
}
