//! What is left of a cluster that has lost its majority.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// The log positions of the reachable members, as seen by one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Survivors {
    /// Name of the responding member.
    pub name: String,
    /// The position of this member's last log entry.
    pub end: Place,
    /// Whether this member was the leader when it lost quorum. If so, it has all accepted data,
    /// unless the others elected a new leader.
    pub led: bool,
    /// Number of log entries that another member reported and this member lacks.
    pub lacks: u64,
    /// Number of records that are missing from both the store and the journal. A recovery loses
    /// them.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub store_lacks: u64,
    /// This member has all data accepted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// The other members.
    pub others: Vec<Survivor>,
}

impl Survivors {
    /// The member with the most recent log, unless that is the responding member.
    #[must_use]
    pub fn better(&self) -> Option<&Survivor> {
        let others = self.others.iter();
        let better = others.filter(|other| other.end > Some(self.end));
        better.max_by_key(|other| other.end)
    }
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// A member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Survivor {
    /// The node's name.
    pub name: String,
    /// The position of the member's last log entry; absent if the member is unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<Place>,
}

/// A position in the Raft log. A greater position is more recent.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Place {
    /// The term in which the entry was written.
    pub term: u64,
    /// The entry's index.
    pub index: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_member_with_the_latest_entry_knows_most() {
        let other = |name: &str, end: Option<(u64, u64)>| Survivor {
            name: name.to_owned(),
            end: end.map(|(term, index)| Place { term, index }),
        };
        let mut seen = Survivors {
            store_lacks: 0,
            name: "xmpp1".to_owned(),
            end: Place { term: 3, index: 90 },
            led: false,
            lacks: 0,
            until: None,
            others: vec![other("xmpp2", None), other("xmpp3", Some((2, 99)))],
        };
        assert_eq!(seen.better(), None);
        seen.others.push(other("xmpp4", Some((3, 91))));
        seen.others.push(other("xmpp5", Some((4, 10))));
        assert_eq!(seen.better().map(|other| &*other.name), Some("xmpp5"));
    }
}
