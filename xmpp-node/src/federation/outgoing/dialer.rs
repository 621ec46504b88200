//! Tries the candidates of a domain until one has an authenticated stream. Only this module
//! connects, and only to addresses that [`discovery`](super::discovery) has checked.
//!
//! The next candidate is tried as soon as one fails, or if none has opened a stream within a
//! second; earlier ones continue meanwhile. So a target that hangs, even after it has accepted the
//! connection, costs one second. Only the first to open a stream authenticates.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use tracing::debug;
use xmpp_base::system::HashMap;
use xmpp_core::router::LinkFailureKind;
use xmpp_core::stream::server::ascii_name;
use xmpp_core::stream::server::outgoing::Negotiated;
use xmpp_node_api::admin::TrialStep;

use super::discovery::{Candidate, Discovered};
use super::failure::Failure;
use super::negotiation::{Credentials, Pair, Stream};
use super::network::Network;

/// An authenticated stream.
pub(super) struct Dialled {
    pub(super) stream: Stream,
    pub(super) negotiated: Negotiated,
    pub(super) candidate: Candidate,
}

/// One round of attempts.
pub(super) struct Dialer<'a> {
    pub(super) network: &'a dyn Network,
    pub(super) discovered: &'a Discovered,
    pub(super) pair: Pair<'a>,
    pub(super) credentials: &'a Credentials,
    pub(super) deadline: Instant,
    /// Notified when a candidate has opened a stream.
    pub(super) opened: &'a Notify,
}

/// The failures of a round, by the index of the candidate.
type Failures = HashMap<usize, Failure>;

impl Dialer<'_> {
    /// Returns the first authenticated stream, or the failure of the candidate that got furthest.
    pub(super) async fn dial(&self) -> Result<Dialled, Failure> {
        let mut failures = Failures::default();
        if let Some(dialled) = self.try_all(self.pair.remote, &mut failures).await {
            return Ok(dialled);
        }

        // A server that knows its domain only by A-labels refuses the Unicode form.
        let ascii = ascii_name(self.pair.remote).filter(|it| it != self.pair.remote);
        let refusals: Failures = failures
            .extract_if(|_, it| ascii.is_some() && it.cause == LinkFailureKind::Refused)
            .collect();
        if let Some(ascii) = ascii.filter(|_| !refusals.is_empty())
            && let Some(dialled) = self.try_all(&ascii, &mut failures).await
        {
            return Ok(dialled);
        }

        for (index, mut first) in refusals {
            if let Some(second) = failures.remove(&index) {
                first.detail = format!("{}; with A-labels, {}", first.detail, second.detail);
                first.cause = second.cause;
                first.step = std::cmp::max_by_key(first.step, second.step, |it| *it as u8);
            }
            failures.insert(index, first);
        }
        Err(self.summary(&failures))
    }

    /// The first authenticated stream of a candidate without a failure, with this spelling of the
    /// remote domain.
    async fn try_all(&self, remote: &str, failures: &mut Failures) -> Option<Dialled> {
        while let Some((index, mut stream)) = self.race(remote, failures).await {
            self.opened.notify_one();
            let authenticating = stream.authenticate(self.pair, &self.credentials.dialback);
            let failure = match timeout_at(self.deadline, authenticating).await {
                Ok(Ok(negotiated)) => {
                    return Some(Dialled {
                        stream,
                        negotiated,
                        candidate: self.discovered.candidates[index].clone(),
                    });
                }
                Ok(Err(failure)) => failure,
                Err(_) => Failure::interrupted(TrialStep::Authentication, TIMED_OUT),
            };
            self.record(failures, index, failure);
        }
        None
    }

    /// The first stream that a candidate without a failure opens.
    async fn race(&self, remote: &str, failures: &mut Failures) -> Option<(usize, Stream)> {
        let candidates = &self.discovered.candidates;
        let untried = (0..candidates.len()).filter(|it| !failures.contains_key(it));
        let mut waiting: BTreeSet<usize> = untried.collect();
        let mut running = FuturesUnordered::new();
        while Instant::now() < self.deadline {
            if running.len() < MAX_CONNECTIONS
                && let Some(index) = waiting.pop_first()
            {
                running.push(self.open(index, remote));
            }
            tokio::select! {
                biased;
                done = running.next() => match done? {
                    (index, Ok(stream)) => return Some((index, stream)),
                    (index, Err(failure)) => self.record(failures, index, failure),
                },
                () = sleep(NEXT_CANDIDATE_DELAY) => {}
                () = sleep_until(self.deadline) => {}
            }
        }
        None
    }

    async fn open(&self, index: usize, remote: &str) -> (usize, Result<Stream, Failure>) {
        let candidate = &self.discovered.candidates[index];
        let pair = Pair {
            remote,
            ..self.pair
        };
        let opening = Stream::open(self.network, candidate, pair, self.credentials);
        (index, opening.await)
    }

    fn record(&self, failures: &mut Failures, index: usize, mut failure: Failure) {
        failure.detail = format!("{}: {}", self.discovered.candidates[index], failure.detail);
        let Pair { local, remote } = self.pair;
        debug!(local, remote, error = failure.detail, "a target failed");
        failures.insert(index, failure);
    }

    /// The failure is permanent only if it is so for every host: a misconfigured backup must not
    /// bounce what waits for the primary.
    fn summary(&self, failures: &Failures) -> Failure {
        let candidates = &self.discovered.candidates;
        let furthest = failures
            .iter()
            .max_by_key(|(index, it)| (it.is_permanent(), it.step as u8, usize::MAX - **index));
        let Some((_, failure)) = furthest else {
            return Failure::new(LinkFailureKind::Connect, TIMED_OUT);
        };
        let is_hopeless = |candidate: &Candidate| {
            let mut permanent = failures.iter().filter(|(_, it)| it.is_permanent());
            permanent.any(|(index, _)| candidates[*index].host == candidate.host)
        };
        let cause = match &self.discovered.dns_error {
            _ if !failure.is_permanent() => failure.cause,
            Some(_) => LinkFailureKind::Dns,
            None if candidates.iter().all(is_hopeless) => failure.cause,
            None => LinkFailureKind::Connect,
        };
        Failure {
            cause,
            ..failure.clone()
        }
    }
}

const TIMED_OUT: &str = "no response before the timeout";
const NEXT_CANDIDATE_DELAY: Duration = Duration::from_secs(1);
const MAX_CONNECTIONS: usize = 6;
