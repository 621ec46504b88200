//! What members ask and answer about their states, and what follows from the answers. Pure.

use serde::{Deserialize, Serialize};

use super::terms::Term;

/// Which digest is compared: that of one part of the state, after one entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Point {
    pub(super) index: u64,
    /// See [`xmpp_core::router::Router::partial_digest`].
    pub(super) turn: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Question {
    /// See [`xmpp_core::router::Router::DIGEST_VERSION`].
    pub(super) version: u32,
    pub(super) point: Point,
    /// The last entry that the asking node has applied.
    pub(super) applied: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Answer {
    /// The digest at the point that the question names, if the node has one of that version.
    pub(super) digest: Option<String>,
    /// The last entry that both nodes have applied, and its term.
    pub(super) common: Option<(u64, Term)>,
    /// The node has stopped because states differ.
    pub(super) stopped: bool,
    /// The node has stopped for good.
    pub(super) decided: bool,
}

/// Another member's state, compared with this node's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    /// The member has the same digest.
    Same,
    /// The member has applied all entries that this node has applied, and has no digest to compare.
    SameLog,
    /// Nothing could be compared.
    Unknown,
    /// The member has another digest.
    OtherState,
    /// The member has applied other entries.
    OtherLog,
}

impl Relation {
    /// Compares an answer with this node's `digest` at the point of its question, and with its
    /// terms.
    pub(super) fn of(
        question: &Question,
        digest: Option<&str>,
        term_at: impl Fn(u64) -> Option<Term>,
        answer: &Answer,
    ) -> Self {
        let log = answer.common.and_then(|(index, term)| {
            let same = term_at(index)?.is_same(&term)?;
            Some((same, index == question.applied))
        });
        let state = digest.zip(answer.digest.as_deref());
        match (log, state.map(|(own, other)| own == other)) {
            (Some((false, _)), _) => Self::OtherLog,
            (_, Some(false)) => Self::OtherState,
            (_, Some(true)) => Self::Same,
            (Some((true, true)), None) => Self::SameLog,
            (Some((true, false)) | None, None) => Self::Unknown,
        }
    }

    pub(super) const fn differs(self) -> bool {
        matches!(self, Self::OtherState | Self::OtherLog)
    }
}

/// What follows for this node from one comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    /// A majority of the voters has its state.
    Confirmed,
    /// Too few voters could be compared, and none that still counts differs.
    Unknown,
    /// A voter differs, and those that could not be compared would decide.
    Undecided,
    /// So many voters differ that no majority can have its state.
    Outvoted,
}

impl Verdict {
    /// `voters` counts all voters, and `votes` says whether this node is one. `others` has the
    /// relation of each other voter that answered, and whether that one has stopped for good.
    pub(super) fn of(voters: usize, votes: bool, others: &[(Relation, bool)]) -> Self {
        let count = |relation| others.iter().filter(|(it, _)| *it == relation).count();
        let differing = count(Relation::OtherState) + count(Relation::OtherLog);
        let mut same = usize::from(votes) + count(Relation::Same);
        // An equal log says nothing about which of two states is the right one.
        if !others.contains(&(Relation::OtherState, false)) {
            same += count(Relation::SameLog);
        }
        let majority = voters / 2 + 1;
        if same >= majority {
            Self::Confirmed
        } else if differing > 0 && voters < differing + majority {
            Self::Outvoted
        } else if others.iter().any(|(it, decided)| it.differs() && !decided) {
            Self::Undecided
        } else {
            Self::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::terms::FirstBatch;
    use super::Relation::{OtherLog, OtherState, Same, SameLog};
    use super::Verdict::{Confirmed, Outvoted, Undecided};
    use super::*;
    use crate::consensus::rpc;

    const QUESTION: Question = Question {
        version: 1,
        point: Point { index: 7, turn: 3 },
        applied: 9,
    };

    fn term(checksum: u32) -> Term {
        Term {
            number: 2,
            first: 4,
            last: 9,
            first_batch: FirstBatch::Known(5, checksum),
        }
    }

    #[test]
    fn only_what_both_have_is_compared() {
        for (own, digest, common, expected) in [
            (Some("a"), Some("a"), Some((9, 1)), Same),
            (Some("a"), Some("a"), None, Same),
            (Some("a"), Some("b"), Some((9, 1)), OtherState),
            (Some("a"), Some("a"), Some((9, 2)), OtherLog),
            (Some("a"), None, Some((6, 2)), OtherLog),
            (Some("a"), None, Some((9, 1)), SameLog),
            (None, Some("b"), Some((9, 1)), SameLog),
            // The member is behind, perhaps before the entry at which two logs part.
            (Some("a"), None, Some((6, 1)), Relation::Unknown),
            // This node does not know that entry's term.
            (Some("a"), None, Some((2, 2)), Relation::Unknown),
            // A member that has failed to answer.
            (Some("a"), None, None, Relation::Unknown),
        ] {
            let answer = Answer {
                digest: digest.map(str::to_owned),
                common: common.map(|(index, checksum)| (index, term(checksum))),
                ..Answer::default()
            };
            let term_at = |index| (index >= 4).then(|| term(1));
            let found = Relation::of(&QUESTION, own, term_at, &answer);
            assert_eq!(found, expected, "{own:?} {answer:?}");
        }
    }

    #[test]
    fn a_node_stops_for_good_only_if_no_majority_can_have_its_state() {
        let cases: [(usize, bool, &[Relation], Verdict); 19] = [
            (0, false, &[], Verdict::Unknown),
            (1, true, &[], Confirmed),
            (2, true, &[], Verdict::Unknown),
            (2, true, &[OtherState], Outvoted),
            (3, true, &[Same, Same], Confirmed),
            (3, true, &[Same, OtherState], Confirmed),
            (3, true, &[OtherState, OtherLog], Outvoted),
            (3, true, &[OtherState], Undecided),
            (3, true, &[OtherLog, Relation::Unknown], Undecided),
            (3, true, &[Relation::Unknown; 2], Verdict::Unknown),
            (3, true, &[OtherLog, SameLog], Confirmed),
            (3, true, &[OtherState, SameLog], Undecided),
            (4, true, &[Same, OtherLog, OtherLog], Outvoted),
            (5, true, &[Same, OtherLog, OtherLog], Undecided),
            (5, true, &[Same, Same, OtherLog, OtherLog], Confirmed),
            (5, true, &[Same, OtherLog, OtherLog, OtherLog], Outvoted),
            // A learner.
            (1, false, &[OtherState], Outvoted),
            (3, false, &[Same, OtherState], Undecided),
            (3, false, &[Same, Same, OtherState], Confirmed),
        ];
        for (voters, votes, others, expected) in cases {
            let running: Vec<_> = others.iter().map(|it| (*it, false)).collect();
            let found = Verdict::of(voters, votes, &running);
            assert_eq!(found, expected, "{voters} voters, {others:?}");
        }
    }

    #[test]
    fn a_member_that_has_stopped_for_good_does_not_stop_another() {
        assert_eq!(Verdict::of(3, true, &[(OtherLog, true)]), Verdict::Unknown);
        let three_states = [(OtherLog, true), (OtherState, true)];
        assert_eq!(Verdict::of(3, true, &three_states), Outvoted);
    }

    #[test]
    fn question_and_answer_are_written_as_before() {
        rpc::frozen(&QUESTION, &[1, 7, 3, 9]);
        let answer = Answer {
            digest: Some("a".to_owned()),
            common: Some((9, term(6))),
            stopped: true,
            decided: false,
        };
        rpc::frozen(&answer, &[1, 1, b'a', 1, 9, 2, 4, 9, 2, 5, 6, 1, 0]);
    }
}
