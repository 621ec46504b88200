//! A node whose state differs from that of other members: what it keeps on disk about that, and the
//! appends that it refuses.
//!
//! Such a node may hold the only copy of accepted stanzas. So it neither votes nor takes or sends
//! entries, serves nobody, and leaves its log and its snapshot as they are, also after a restart.
//! That ends when an administrator recovers the cluster with it, or when it is removed; it then
//! saves its stanzas first ([`super::rescue`]). [`super::comparison`] decides which node stops.

use std::fs;
use std::path::Path;

use openraft::raft::AppendEntriesRequest;
use serde::{Deserialize, Serialize};
use xmpp_base::security::identity::{self, DIVERGENCE, IdentityError};
use xmpp_node_api::status::Divergence;

use super::Consensus;
use super::types::{LogId, TypeConfig};

/// The content of `divergence.json`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Record {
    /// The node's id. The file may be from a former one.
    pub(super) node: u64,
    /// The applied index at the last comparison that found nothing against the node.
    pub(super) intact: u64,
    pub(super) divergence: Divergence,
}

impl Record {
    /// A file that cannot be read is as good as none: the next comparison finds the difference
    /// again.
    pub(super) fn read(dir: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(dir.join(DIVERGENCE)).ok()?).ok()
    }

    pub(super) fn write(&self, dir: &Path) -> Result<(), IdentityError> {
        let text = serde_json::to_vec_pretty(self).unwrap_or_default();
        identity::write_atomically(dir, DIVERGENCE, &text)
    }

    pub(super) fn delete(dir: &Path) -> Result<(), IdentityError> {
        identity::remove(&dir.join(DIVERGENCE))
    }
}

impl Consensus {
    /// Whether openraft may see this append. It would replace committed entries if the leader lacks
    /// them, which happens only after an old copy of a directory has voted unnoticed; see
    /// [`super::membership_check`].
    pub(super) fn admits(&self, append: &AppendEntriesRequest<TypeConfig>) -> bool {
        let Some(committed) = self.log.committed() else {
            return true;
        };
        let entries = append.entries.iter().map(|entry| entry.log_id);
        let mut ids = append.prev_log_id.into_iter().chain(entries);
        if !ids.any(|id| replaces(id, committed, || self.log.id_at(id.index))) {
            return true;
        }
        // A deposed leader may well have other entries, and openraft refuses them.
        let term = self.log.vote().map_or(0, |vote| vote.leader_id().term);
        if append.vote.leader_id().term < term {
            return true;
        }
        self.comparison.refuse(append.vote.leader_id().voted_for);
        false
    }
}

/// Whether a log with the entry `other` cannot also have the entry `committed`. `own` is this
/// node's entry at that index, unless it was purged; terms never fall within a log.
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
