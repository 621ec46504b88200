//! The messages of the membership check, and when an answer shows that a node's persistent state is
//! outdated. Pure.

use serde::{Deserialize, Serialize};

use crate::consensus::member_reports::{LogPosition, MemberReport};

/// The last run and request of a member that the cluster was recovered without. Any memory is
/// older.
pub(super) const LEFT_BEHIND: (u64, u64) = (u64::MAX, u64::MAX);

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Question {
    pub(super) report: MemberReport,
    /// The asking node has just started, so another process may be the same member.
    pub(super) starts: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Answer {
    /// The report of the answering node.
    pub(super) report: MemberReport,
    /// Whether the asking node is a member.
    pub(super) member: bool,
    /// The earlier report of the asking node.
    pub(super) known: Option<MemberReport>,
    /// The last run of the asking node in the log, and the last request of that run.
    pub(super) logged: Option<(u64, u64)>,
    /// Another process answers as the same member.
    pub(super) is_duplicate: bool,
    /// Whether the answering node has a leader with a quorum.
    pub(super) settled: bool,
    /// The reports of the other members.
    pub(super) others: Vec<(u64, MemberReport)>,
}

/// This node's state at the time of an answer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Memory {
    pub(super) run: u64,
    pub(super) process: u64,
    /// The last request that left it in this run.
    pub(super) request: u64,
    pub(super) last: LogPosition,
}

impl Memory {
    /// How the answer of a member shows that this memory is outdated, if it does. `process_of`
    /// knows this node's earlier runs.
    pub(super) fn outdated(
        &self,
        answer: &Answer,
        process_of: impl Fn(u64) -> Option<u64>,
    ) -> Option<String> {
        let ended = |at: LogPosition| {
            format!(
                "its log held entry {}, and ends at {}",
                at.index, self.last.index
            )
        };
        let later = |run: u64| {
            format!(
                "run {run} of this node came before the current one, which is run {}",
                self.run
            )
        };

        if answer.is_duplicate {
            return Some("another process runs as the same member".to_owned());
        }

        // The next comparison would match this marker too, but would report it as a run.
        if answer.logged == Some(LEFT_BEHIND) {
            return Some("the cluster was recovered without this node".to_owned());
        }

        // The log has a request that this process has not sent, so a newer directory has sent it.
        if let Some(logged) = answer
            .logged
            .filter(|logged| *logged > (self.run, self.request))
        {
            return Some(later(logged.0));
        }

        let known = answer.known.as_ref()?;

        // Each start raises the run. If another process has reported this run or a later one, this
        // directory was copied before that start.
        let same = known.run == self.run && known.is_process(self.process);
        if known.run >= self.run && !same {
            return Some(later(known.run));
        }

        // An earlier run had another process than this directory remembers, so a copy of the
        // directory was started separately.
        if process_of(known.run).is_some_and(|process| !known.is_process(process)) {
            return Some(format!(
                "run {} of this node used a different data directory",
                known.run
            ));
        }

        // Members report only entries that are committed and synced, which no restart can lose.
        (known.holds > self.last).then(|| ended(known.holds))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::rpc;

    fn report(run: u64, process: u64, index: u64) -> MemberReport {
        MemberReport {
            run,
            process,
            holds: LogPosition { term: 2, index },
            address: "a:1".to_owned(),
        }
    }

    #[test]
    fn what_members_tell_each_other_is_written_as_before() {
        let bytes = [5, 6, 2, 7, 3, b'a', b':', b'1'];
        let question = Question {
            report: report(5, 6, 7),
            starts: true,
        };
        rpc::frozen(&question, &[&bytes[..], &[1]].concat());
        let answer = Answer {
            report: report(5, 6, 7),
            member: true,
            known: Some(report(5, 6, 7)),
            logged: Some((5, 9)),
            is_duplicate: false,
            settled: true,
            others: vec![(8, report(5, 6, 7))],
        };
        let expected = [&bytes[..], &[1, 1], &bytes, &[1, 5, 9, 0, 1, 1, 8], &bytes];
        rpc::frozen(&answer, &expected.concat());
    }

    fn answer(
        known: Option<MemberReport>,
        logged: Option<(u64, u64)>,
        is_duplicate: bool,
    ) -> Answer {
        Answer {
            report: report(1, 1, 1),
            member: true,
            known,
            logged,
            is_duplicate,
            settled: true,
            others: Vec::new(),
        }
    }

    /// Run 5, process 9, which has sent 3 requests and holds 100 entries.
    const MEMORY: Memory = Memory {
        run: 5,
        process: 9,
        request: 3,
        last: LogPosition {
            term: 2,
            index: 100,
        },
    };

    /// The process of an earlier run: run 4 had process 8.
    fn earlier(run: u64) -> Option<u64> {
        (run == 4).then_some(8)
    }

    #[test]
    fn an_honest_start_and_a_running_member_are_not_outdated() {
        // Run 3 is forgotten, and a stored report may name no process.
        let before = [(3, 7), (4, 0), (4, 8), (5, 9)].map(|(run, it)| Some(report(run, it, 100)));
        for known in before.into_iter().chain([None]) {
            for logged in [None, Some((4, 700)), Some((5, 3))] {
                let answer = answer(known.clone(), logged, false);
                assert_eq!(MEMORY.outdated(&answer, earlier), None, "{answer:?}");
            }
        }
        // A later leader has replaced what was never committed.
        let memory = Memory {
            last: LogPosition { term: 3, index: 99 },
            ..MEMORY
        };
        assert_eq!(
            memory.outdated(&answer(Some(report(5, 9, 100)), None, false), earlier),
            None
        );
    }

    #[test]
    fn a_later_run_a_longer_log_and_a_twin_show_an_old_copy() {
        for (known, logged, is_duplicate) in [
            (Some(report(6, 8, 1)), None, false),
            // A copy that counts the same run.
            (Some(report(5, 8, 1)), None, false),
            // A copy that was started so often that it has overtaken the run.
            (Some(report(4, 7, 1)), None, false),
            (Some(report(4, 8, 101)), None, false),
            (None, Some((6, 1)), false),
            (None, Some((5, 4)), false),
            (None, None, true),
        ] {
            let answer = answer(known, logged, is_duplicate);
            assert!(MEMORY.outdated(&answer, earlier).is_some(), "{answer:?}");
        }
    }
}
