//! What is left of a cluster that has lost its majority.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// What the members have that can be reached, as one of them sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Survivors {
    /// Name of the member that was asked.
    pub name: String,
    /// The end of its log.
    pub end: Place,
    /// Whether it led the cluster until it lost the others. Then it has everything that was accepted, unless the others
    /// went on without it.
    pub led: bool,
    /// So many entries of the log are missing here, which another member once said it had.
    pub lacks: u64,
    /// So many records are missing in its store, and the journal has dropped them. A recovery gives them up.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub store_lacks: u64,
    /// Everything that was accepted until then is here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// The other members.
    pub others: Vec<Survivor>,
}

impl Survivors {
    /// The member that knows most, if it is not the one that was asked.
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
    /// Its name.
    pub name: String,
    /// The end of its log; absent if it does not answer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<Place>,
}

/// A place in the log. The greater of two logs knows more.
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
