//! Notices that the state of a cluster has gone back in time: by a restore, a recovery, or volumes
//! from snapshots. Pure.
//!
//! The operator's records say what it has done to the state. Once that state is an older one, they
//! are wrong, and must be rewound.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A point in the history of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Mark {
    /// The id of the cluster. With an empty one, every state counts as older.
    pub cluster: String,
    /// The index of a committed log entry.
    pub index: u64,
    /// The unique ids of the members' PVCs, by the ids of the members.
    pub volumes: BTreeMap<String, String>,
}

impl Mark {
    /// Whether a cluster that is at `now` may lack changes that it had at this mark.
    ///
    /// A log from a snapshot soon grows beyond the index. But its volumes are new ones, on which
    /// the members have their former ids. A minority of such members catches up with the
    /// others.
    pub fn is_lost_at(&self, now: &Self) -> bool {
        let has_moved = |(member, claim): &(&String, &String)| {
            self.volumes.get(*member).is_some_and(|old| old != *claim)
        };
        let moved = now.volumes.iter().filter(has_moved).count();
        self.cluster != now.cluster || now.index < self.index || 2 * moved > now.volumes.len()
    }

    /// Whether the data of a cluster that is at `now` has a later mark than this one, as after a
    /// restore of older Kubernetes objects. A mark beyond the log is one of a former log.
    pub fn is_behind(&self, stored: &Self, now: &Self) -> bool {
        let is_reached = stored.cluster != now.cluster || stored.index <= now.index;
        self.cluster == stored.cluster && self.index < stored.index && is_reached
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mark(cluster: &str, index: u64, volumes: &str) -> Mark {
        let pairs = volumes.split(' ').filter_map(|it| it.split_once('='));
        Mark {
            cluster: cluster.to_owned(),
            index,
            volumes: pairs.map(|(a, b)| (a.to_owned(), b.to_owned())).collect(),
        }
    }

    #[test]
    fn only_an_older_state_is_noticed() {
        let noted = mark("c1", 100, "a=1 b=2 c=3");
        for (what, now, is_lost) in [
            ("at rest", mark("c1", 100, "a=1 b=2 c=3"), false),
            ("new members", mark("c1", 900, "d=4 e=5 f=6"), false),
            ("one snapshot", mark("c1", 900, "a=1 b=2 c=6"), false),
            ("restored", mark("c2", 900, "d=4"), true),
            ("recovered", mark("c1", 99, "a=1"), true),
            ("all snapshots", mark("c1", 900, "a=4 b=5 c=6"), true),
        ] {
            assert_eq!(noted.is_lost_at(&now), is_lost, "{what}");
        }
        assert!(Mark::default().is_lost_at(&noted));
    }
}
