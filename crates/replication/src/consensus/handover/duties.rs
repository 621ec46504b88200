//! The work that only the leader does, and the search for a member that can do it.
//!
//! A failure alone proves nothing, because the service may be down, or refuse the work. So the
//! leader tests whether it reaches the service, asks the others to, and then tests again: the
//! service may just have come back.
//!
//! Bounds: [`MAX_SEARCHES`] at once, and one for each duty in [`RETRY_INTERVAL`].

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};
use xmpp_base::runtime::ticks;

use super::{DUTY_PAUSE, Reason, SECOND, TOLERATED_SECONDS};
use crate::consensus::{Consensus, rpc};

/// Kind of the request between nodes: whether the other one reaches the service of a
/// [`LeaderDuty`]. The node as a whole answers it, with [`Consensus::answer_reach`].
pub const REACH: u8 = 35;
/// How long a service has to answer a test.
const TIMEOUT: Duration = Duration::from_secs(4);
/// The time from one search for a successor to the next.
const RETRY_INTERVAL: Duration = Duration::from_secs(20);
const MAX_SEARCHES: usize = 8;

/// Work of the leader that needs a service outside the cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum LeaderDuty {
    /// Writing to PostgreSQL.
    Database,
    /// Posting to the webhook of this application.
    Webhook(String),
    /// Synchronising the directory of this domain.
    Directory(String),
    /// Ordering certificates.
    Acme,
    /// Testing that a challenge for this name reaches the cluster.
    AcmeCheck(String),
    /// Deleting files in the bucket.
    Bucket,
}

/// The services outside the cluster, as one node sees them.
pub trait Services: Sync {
    /// Tests whether a service answers, even if with an HTTP error; `None` if the cluster has no
    /// such service. The caller limits the time.
    fn reaches<'a>(&'a self, duty: &'a LeaderDuty) -> BoxFuture<'a, Option<bool>>;

    /// Whether this node's present call of PostgreSQL hangs, or its last one has failed.
    fn lacks_database(&self) -> bool;
}

impl Consensus {
    /// Records the outcome of the leader's latest attempt at a duty.
    pub fn note_duty(&self, duty: LeaderDuty, has_failed: bool) {
        let failing = &mut self.handover.lock().failing;
        if has_failed {
            let due = Instant::now() + TOLERATED_SECONDS * SECOND;
            failing.entry(duty).or_insert(due);
        } else {
            failing.remove(&duty);
        }
    }

    /// Answers a request of the kind [`REACH`].
    pub async fn answer_reach(&self, body: &[u8], services: &dyn Services) -> Bytes {
        match rpc::decode("duty", body) {
            Ok(duty) => rpc::encode(&(test(services, &duty).await == Some(true))),
            Err(_) => Bytes::new(),
        }
    }

    pub(super) async fn successor_for_database(&self, services: &dyn Services) -> (u64, Reason) {
        loop {
            ticks::next(SECOND).await;
            self.note_duty(LeaderDuty::Database, services.lacks_database());

            for duty in self.take_due(|it| *it == LeaderDuty::Database) {
                let able = self.better_at(&duty, self.successors(), services).await;
                if let Some(successor) = able.first() {
                    return (*successor, Reason::Duty(duty));
                }
            }
        }
    }

    pub(super) async fn successor_for_other_duties(
        &self,
        services: &dyn Services,
    ) -> (u64, Reason) {
        let search = async |duty| {
            let mut candidates = self.successors();
            candidates.retain(|id| !self.is_distant(*id) && !self.is_unhealthy(*id));
            let able = self.better_at(&duty, candidates, services).await;
            let successor = self.first_with_database(able, services).await?;
            Some((successor, Reason::Duty(duty)))
        };

        loop {
            ticks::next(SECOND).await;
            let last = self.handover.lock().last_for_duty;
            if last.is_some_and(|at| at.elapsed() < DUTY_PAUSE) {
                continue;
            }

            let due = self.take_due(|it| *it != LeaderDuty::Database);
            let found = join_all(due.into_iter().map(&search)).await;
            if let Some(found) = found.into_iter().flatten().next() {
                return found;
            }
        }
    }

    /// The first candidate that reaches PostgreSQL, or simply the first unless this node does.
    pub(super) async fn first_with_database(
        &self,
        candidates: Vec<u64>,
        services: &dyn Services,
    ) -> Option<u64> {
        let first = *candidates.first()?;
        let Some(is_reached) = test(services, &LeaderDuty::Database).await else {
            return Some(first);
        };

        let able = self.reaching(&LeaderDuty::Database, candidates).await;
        let fallback = (!is_reached).then_some(first);
        able.first().copied().or(fallback)
    }

    /// The failing duties that have waited longest for a search.
    fn take_due(&self, is_wanted: fn(&LeaderDuty) -> bool) -> Vec<LeaderDuty> {
        let now = Instant::now();
        let failing = &mut self.handover.lock().failing;
        let mut due: Vec<_> = failing.iter_mut().collect();
        due.retain(|(duty, at)| is_wanted(duty) && **at <= now);
        due.sort_by_key(|(_, at)| **at);

        let taken = due.into_iter().take(MAX_SEARCHES).map(|(duty, at)| {
            *at = now + RETRY_INTERVAL;
            duty.clone()
        });
        taken.collect()
    }

    /// The candidates that reach a service which this node does not.
    async fn better_at(
        &self,
        duty: &LeaderDuty,
        candidates: Vec<u64>,
        services: &dyn Services,
    ) -> Vec<u64> {
        if candidates.is_empty() || test(services, duty).await != Some(false) {
            self.note_duty(duty.clone(), false);
            return Vec::new();
        }

        let mut able = self.reaching(duty, candidates).await;
        if !able.is_empty() && test(services, duty).await != Some(false) {
            able.clear();
        }
        able
    }

    /// The `members` that reach a service now, in their given order.
    async fn reaching(&self, duty: &LeaderDuty, members: Vec<u64>) -> Vec<u64> {
        let answers = members.into_iter().map(async |id| {
            let link = self.peers.link(id)?;
            let answer = link.request(REACH, vec![rpc::encode(duty)], 2 * TIMEOUT);
            let reaches: bool = rpc::decode("reach", &answer.await.ok()?).ok()?;
            reaches.then_some(id)
        });
        join_all(answers).await.into_iter().flatten().collect()
    }
}

async fn test(services: &dyn Services, duty: &LeaderDuty) -> Option<bool> {
    let result = timeout(TIMEOUT, services.reaches(duty)).await;
    result.unwrap_or(Some(false))
}

impl fmt::Display for LeaderDuty {
    /// Names the service.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database => write!(f, "PostgreSQL"),
            Self::Webhook(application) => write!(f, "the webhook of {application}"),
            Self::Directory(domain) => write!(f, "the directory of {domain}"),
            Self::Acme => write!(f, "the ACME server"),
            Self::AcmeCheck(name) => write!(f, "port 80 of {name}"),
            Self::Bucket => write!(f, "the bucket for files"),
        }
    }
}
