//! The recent results of one approval hook. They give its status, and spare senders the wait for a
//! hook that hangs.
//!
//! Only timeouts suspend the questions. Other failures are quick, and a sender who provokes them
//! must not affect the messages of others.

use std::collections::VecDeque;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_node_api::admin::ApprovalStatus;

const MAX_RESULTS: usize = 100;
const LIFETIME: Duration = Duration::from_secs(300);
/// After so many timeouts in a row, only one question is asked in each [`PROBE_PERIOD`].
const MAX_TIMEOUTS_IN_A_ROW: u32 = 5;
const PROBE_PERIOD: Duration = Duration::from_secs(1);

/// Why a hook has given no verdict.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Failure {
    #[error("no answer within its timeout")]
    Timeout,
    #[error("no answer within its timeout, several times in a row")]
    Skipped,
    #[error("the response is not JSON with the result \"yes\" or \"no\"")]
    Malformed,
    #[error("{0}")]
    Request(String),
}

impl From<String> for Failure {
    fn from(cause: String) -> Self {
        Self::Request(cause)
    }
}

#[derive(Debug, Default)]
pub(super) struct History {
    /// When each check has ended, and its time or its failure. The oldest comes first.
    results: VecDeque<(Instant, Result<Duration, Failure>)>,
    timeouts_in_a_row: u32,
    last_probe: Option<Instant>,
}

impl History {
    /// Whether to send a request now.
    pub(super) fn may_ask(&mut self, now: Instant) -> bool {
        if self.timeouts_in_a_row < MAX_TIMEOUTS_IN_A_ROW {
            return true;
        }

        let is_due = self.last_probe.is_none_or(|at| now >= at + PROBE_PERIOD);
        if is_due {
            self.last_probe = Some(now);
        }
        is_due
    }

    /// Returns whether none of the other recent checks has failed, so that a failure is news.
    pub(super) fn add(&mut self, result: Result<Duration, Failure>, now: Instant) -> bool {
        match result {
            Err(Failure::Timeout) => self.timeouts_in_a_row += 1,
            Err(Failure::Skipped) => {}
            _ => self.timeouts_in_a_row = 0,
        }
        let is_news = self.recent(now).all(Result::is_ok);

        if self.results.len() == MAX_RESULTS {
            self.results.pop_front();
        }
        self.results.push_back((now, result));
        is_news
    }

    /// The status without the hook's settings.
    pub(super) fn status(&self, now: Instant) -> ApprovalStatus {
        let mut times: Vec<Duration> = self.recent(now).flatten().copied().collect();
        times.sort_unstable();
        let failures: Vec<&Failure> = self
            .recent(now)
            .filter_map(|it| it.as_ref().err())
            .collect();

        ApprovalStatus {
            checks: (times.len() + failures.len()) as u32,
            failures: failures.len() as u32,
            is_failing: self.recent(now).last().is_some_and(Result::is_err),
            cause: failures.last().map(ToString::to_string),
            median_ms: times.get(times.len() / 2).map(|it| it.as_millis() as u32),
            ..ApprovalStatus::default()
        }
    }

    fn recent(&self, now: Instant) -> impl Iterator<Item = &Result<Duration, Failure>> {
        let recent = self
            .results
            .iter()
            .filter(move |(at, _)| now < *at + LIFETIME);
        recent.map(|(_, result)| result)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_timeouts_in_a_row_suspend_the_questions_and_an_answer_ends_that() {
        let mut history = History::default();
        let now = Instant::now();
        for failure in [Failure::Malformed, Failure::Timeout] {
            for _ in 0..MAX_TIMEOUTS_IN_A_ROW {
                assert!(history.may_ask(now));
                history.add(Err(failure.clone()), now);
            }
        }

        let later = now + PROBE_PERIOD;
        assert!(history.may_ask(now));
        history.add(Err(Failure::Skipped), now);
        assert_eq!(
            [now, later, later].map(|it| history.may_ask(it)),
            [false, true, false]
        );

        history.add(Ok(Duration::from_millis(7)), later);
        assert!(history.may_ask(later));

        let status = history.status(later);
        assert_eq!(
            (status.checks, status.failures, status.is_failing),
            (12, 11, false)
        );
        assert_eq!(status.median_ms, Some(7));
        assert_eq!(history.status(later + LIFETIME), ApprovalStatus::default());
    }
}
