//! How members agree to skip a step. A halted member sends its skip list to each of the others, and
//! gets theirs back.
//!
//! A member adopts the steps that it has not applied yet. One that was down halts at the step, and
//! then asks by itself.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xmpp_base::halt::{Fault, Verdict, skip, skipped};

/// The kind of the request between nodes: JSON of a [`Report`], answered with another.
pub const REQUEST_KIND: u8 = 56;

/// What a member says of itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Report {
    pub(crate) node: u64,
    pub(crate) name: String,
    /// The index of the last entry that it has applied.
    pub(crate) applied: u64,
    pub(crate) skipped: Vec<Fault>,
}

impl Report {
    /// The report of the member with this directory.
    pub fn read(dir: &Path, node: u64, name: &str, applied: u64) -> io::Result<Self> {
        Ok(Self {
            node,
            name: name.to_owned(),
            applied,
            skipped: skipped(dir)?,
        })
    }

    /// The report as it is sent to other members.
    pub fn encode(&self) -> Bytes {
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    /// Whether the member skips the step of this fault.
    pub fn skips(&self, fault: &Fault) -> bool {
        self.skipped.iter().any(|it| it.id == fault.id)
    }

    /// Adds the steps that another member skips to this member's list, and returns the new ones.
    pub fn adopt(&self, dir: &Path, other: &Self) -> io::Result<Vec<Fault>> {
        let new = other
            .skipped
            .iter()
            .filter(|it| it.id.index > self.applied && !self.skips(it));
        new.map(|it| skip(dir, it).map(|()| it.clone())).collect()
    }
}

/// Judges by the reports of all members that answer, including this one.
pub fn verdict(fault: &Fault, voters: &BTreeSet<u64>, reports: &[Report]) -> Verdict {
    let answering = voters
        .iter()
        .filter(|id| reports.iter().any(|it| it.node == **id));
    match reports
        .iter()
        .find(|it| it.applied >= fault.id.index && !it.skips(fault))
    {
        Some(report) => Verdict::AppliedBy(report.name.clone()),
        None if answering.count() > voters.len() / 2 => Verdict::Safe,
        None => Verdict::NoMajority,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_skip_is_safe_if_a_majority_answers_and_nobody_has_applied_the_step() {
        let mut fault = Fault::default();
        fault.id.index = 10;
        let report = |&(node, applied, skips): &(u64, u64, bool)| Report {
            node,
            name: node.to_string(),
            applied,
            skipped: Vec::from_iter(skips.then(|| fault.clone())),
        };
        for (others, expected) in [
            (&[][..], Verdict::NoMajority),
            (&[(1, 9, false), (4, 9, false)], Verdict::NoMajority),
            (&[(2, 8, false)], Verdict::Safe),
            (&[(2, 12, true)], Verdict::Safe),
            (
                &[(2, 9, false), (3, 10, false)],
                Verdict::AppliedBy("3".to_owned()),
            ),
        ] {
            let reports: Vec<_> = others.iter().chain(&[(1, 9, false)]).map(report).collect();
            assert_eq!(
                verdict(&fault, &[1, 2, 3].into(), &reports),
                expected,
                "{others:?}"
            );
        }
    }
}
