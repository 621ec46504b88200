//! Notices a leader whose log lacks entries that this node knows to be committed.
//!
//! That happens only after an old copy of a directory has voted unnoticed; see [`super::standing`]. openraft would then replace
//! committed entries, and the states of the members would differ for good. Instead the node ends and keeps its directory, which
//! may hold the only copy of those entries.

use openraft::raft::AppendEntriesRequest;

use super::Consensus;
use super::types::{LogId, TypeConfig};

impl Consensus {
    /// Whether openraft may see this append. If not, the node ends.
    pub(super) fn admits(&self, append: &AppendEntriesRequest<TypeConfig>) -> bool {
        let Some(committed) = self.log.committed() else {
            return true;
        };
        let entries = append.entries.iter().map(|entry| entry.log_id);
        let mut ids = append.prev_log_id.into_iter().chain(entries);
        let Some(other) = ids.find(|id| replaces(*id, committed, || self.log.id_at(id.index)))
        else {
            return true;
        };
        // A deposed leader may well have other entries, and openraft refuses them.
        let term = self.log.vote().map_or(0, |vote| vote.leader_id().term);
        if append.vote.leader_id().term < term {
            return true;
        }
        self.diverged.send_replace(Some(format!(
            "the cluster went on without accepted entries that this node has (at least {} to {}), because a member ran with an \
             old copy of its directory; to keep them instead of what was accepted since, stop the other members, start this node \
             and run `xmpp cluster recover` here; to give them up, run `xmpp reset` here and let this node join again",
            other.index, committed.index
        )));
        false
    }
}

/// Whether a log with the entry `other` cannot also have the entry `committed`. `own` is this node's entry at that index, unless
/// it was purged; terms never fall within a log.
fn replaces(other: LogId, committed: LogId, own: impl FnOnce() -> Option<LogId>) -> bool {
    let later = other.leader_id.term > committed.leader_id.term;
    other.index <= committed.index && other != committed && own().map_or(later, |own| own != other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_entry_up_to_the_committed_index_replaces_it() {
        let committed = LogId::new_term_index(3, 50);
        for (term, index, own_term, expected) in [
            (4, 50, Some(3), true),
            (2, 40, Some(3), true),
            (4, 20, None, true),
            (4, 51, Some(3), false),
            (3, 50, Some(3), false),
            (2, 20, Some(2), false),
            (2, 20, None, false),
        ] {
            let other = LogId::new_term_index(term, index);
            let own = || own_term.map(|term| LogId::new_term_index(term, index));
            assert_eq!(replaces(other, committed, own), expected, "{other}");
        }
    }
}
