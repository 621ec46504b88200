//! The election timer and the leader's lease, with the [times in force](super::times).
//!
//! A member that has heard its leader within `election_max` holds a *lease* for it, and refuses
//! votes and pre-votes (Raft dissertation, 4.2.3 and 9.6). A member whose lease has ended waits for
//! a random election timeout, and then asks for pre-votes. openraft does the rest, and alone grants
//! real votes. Nothing here bears on safety: reads use a read index, never the lease.

mod backing;

use std::sync::Arc;

use openraft::async_runtime::WatchReceiver as _;
use openraft::raft::{TransferLeaderRequest, VoteRequest, VoteResponse};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};
use xmpp_node_api::status::NodeRole;

use self::backing::{Backing, Rank};
use super::types::{LogId, TypeConfig, Vote};
use super::{Consensus, Leadership};

/// Each term without a leader adds an election timeout to the wait, up to so many: votes need
/// syncs, which may be slow.
const MAX_TIMEOUTS: u64 = 4;
/// An election that is under way also gets the time of so many syncs: one that a voter has begun,
/// its vote, and the first entry.
const SYNCS_OF_ELECTION: u32 = 3;

/// What this node remembers for elections, besides its vote.
#[derive(Debug, Default)]
pub(super) struct Election {
    remembered: Mutex<Remembered>,
}

#[derive(Debug, Default)]
struct Remembered {
    /// When the last heartbeat arrived. A slow disk delays its answer, but must not end the lease.
    heartbeat: Option<Instant>,
    /// The term whose leader is known to be gone, or hands over, and since when.
    released: Option<(u64, Instant)>,
    backing: Backing,
}

impl Election {
    /// The leader of this term needs its lease no more.
    pub(super) fn release(&self, term: u64) {
        self.remembered.lock().released = Some((term, Instant::now()));
    }

    /// Whether this is the candidate that this node has backed last.
    pub(super) fn backs(&self, id: u64) -> bool {
        self.remembered.lock().backing.backs(id)
    }
}

/// Starts an election whenever the election timeout has passed, until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut leadership = consensus.leadership();
    let mut part = consensus.part.subscribe();
    let mut random = fastrand::Rng::with_seed(consensus.process);
    let mut since = Instant::now();
    let mut jitter = random.f64();
    let mut last_led_term = consensus.own_vote().leader_id().term;

    loop {
        let Leadership {
            leader, term, role, ..
        } = *leadership.borrow_and_update();
        if leader.is_some() {
            last_led_term = term;
        }

        let alone = consensus.raft.voter_ids().eq([consensus.local.id]);
        // The only voter wins as soon as its vote is on disk.
        let may_campaign = consensus.is_confirmed_member()
            && role != NodeRole::Leader
            && !(alone && role == NodeRole::Candidate);

        // The random part keeps members from campaigning at the same moment (Raft, 5.2).
        let times = consensus.times();
        let timeout =
            times.election_min + (times.election_max - times.election_min).mul_f64(jitter);
        // Each term without a leader lengthens the wait, because votes need syncs, which may be
        // slow.
        let failed = term.saturating_sub(last_led_term).clamp(1, MAX_TIMEOUTS);
        // A slow leader that has stepped down has the longest log, and would win again.
        let is_slow = consensus.slow_cause(consensus.local.id).is_some();
        let timeouts = if is_slow { MAX_TIMEOUTS } else { failed };
        let mut timeout = timeout * u32::try_from(timeouts).unwrap_or(1);

        // An election is under way. A new one before its syncs are done would only undo it.
        if term > last_led_term {
            timeout += (SYNCS_OF_ELECTION * consensus.sync_time_of_majority()).min(times.grace);
        }

        // The only voter has nobody to wait for. Otherwise the timeout begins when the lease ends,
        // since the other voters refuse pre-votes until then.
        let first = alone && !consensus.election.backs(consensus.local.id);
        let due = if first {
            since
        } else {
            since.max(consensus.lease_end().unwrap_or(since)) + timeout
        };
        let due = due.max(consensus.end_of_rival_backing().unwrap_or(due));

        if may_campaign && due <= Instant::now() {
            if consensus.campaign().await.is_none() {
                return;
            }
        } else {
            // The senders live as long as this does.
            tokio::select! {
                () = sleep_until(due), if may_campaign => continue,
                _ = leadership.changed() => {}
                _ = part.changed() => {}
            }
        }

        // The wait begins anew with another random part, so that rivals which have split the votes
        // do not meet again.
        since = Instant::now();
        jitter = random.f64();
    }
}

impl Consensus {
    /// A heartbeat with this vote has arrived.
    pub(super) fn renew_lease(&self, vote: &Vote) {
        if self.log.vote().is_none_or(|own| *vote >= own) {
            let mut remembered = self.election.remembered.lock();
            remembered.heartbeat = Some(Instant::now());
            remembered.released = None;
            remembered.backing.reset_chances();
        }
    }

    /// When the lease of the present leader ends, which may be this node; `None` if there is no
    /// lease.
    fn lease_end(&self) -> Option<Instant> {
        self.leader()?;
        let remembered = self.election.remembered.lock();
        let heard = remembered.heartbeat.max(self.contact.heard_at())?;
        match remembered.released {
            Some((term, at)) if term == self.term() => Some(at),
            _ => Some(heard + self.times().election_max),
        }
    }

    /// Until when this node leaves the election to a rival; `None` if it backs none.
    pub(super) fn end_of_rival_backing(&self) -> Option<Instant> {
        let round_trip = self.times().round_trip;
        let (backed, end) = self
            .election
            .remembered
            .lock()
            .backing
            .current(round_trip)?;
        (backed.id() != self.local.id).then_some(end)
    }

    /// Asks for pre-votes, and then for votes if a quorum would grant them. `None` if the Raft core
    /// has ended.
    pub(super) async fn campaign(&self) -> Option<()> {
        let own = Rank::new(self.local.id, self.last_log());
        self.election
            .remembered
            .lock()
            .backing
            .back(own, Instant::now());

        // openraft's own lease lasts until the ceiling, and it has no call that only ends it. A
        // transfer to the present leader does, and starts no election, as this node is not
        // its target.
        let vote = self.raft.server_metrics().borrow_watched().vote;
        let leader = vote.leader_id().voted_for;
        if vote.committed && leader != self.local.id {
            let transfer = TransferLeaderRequest::new(vote, leader, None);
            self.raft.handle_transfer_leader(transfer).await.ok()?.ok();
        }
        self.raft.trigger().elect(true).await.ok()
    }

    /// Answers a request for a vote.
    pub(super) async fn vote(
        &self,
        request: VoteRequest<TypeConfig>,
    ) -> Option<VoteResponse<TypeConfig>> {
        if self.holds_lease() && request.leadership_transfer_from.is_none() {
            return Some(VoteResponse::new(self.own_vote(), self.last_log(), false));
        }

        // The candidate has a quorum of pre-votes, so it can win even if this node refuses it.
        if request.vote > self.own_vote() {
            let backing = &mut self.election.remembered.lock().backing;
            backing.back(rank(&request), Instant::now());
        }
        self.vote_despite_lease(request).await
    }

    /// Lets openraft decide on a vote. It disregards its lease for an election that the leader
    /// wants.
    pub(super) async fn vote_despite_lease(
        &self,
        request: VoteRequest<TypeConfig>,
    ) -> Option<VoteResponse<TypeConfig>> {
        let request = VoteRequest {
            // The value must be openraft's present vote, which the metrics may not show yet.
            leadership_transfer_from: self.log.vote(),
            ..request
        };
        self.raft.vote(request).await.ok()
    }

    /// Answers whether this node would grant a vote.
    pub(super) fn pre_vote(&self, request: &VoteRequest<TypeConfig>) -> VoteResponse<TypeConfig> {
        let now = Instant::now();
        let round_trip = self.times().round_trip;
        let current = self.election.remembered.lock().backing.current(round_trip);
        let voter = Voter {
            vote: self.own_vote(),
            last: self.last_log(),
            leased: self.holds_lease(),
            backed: current.and_then(|(backed, end)| (now < end).then_some(backed)),
        };

        let is_granted = voter.would_grant(request);
        if is_granted {
            let rival = rank(request);
            let term = request.vote.leader_id().term;
            self.election
                .remembered
                .lock()
                .backing
                .granted(rival, term, now);
        }
        VoteResponse::new(voter.vote, voter.last, is_granted)
    }

    fn holds_lease(&self) -> bool {
        self.lease_end().is_some_and(|end| Instant::now() < end)
    }

    fn own_vote(&self) -> Vote {
        self.raft.server_metrics().borrow_watched().vote
    }

    /// The last entry of this node's log, or of its snapshot.
    pub(super) fn last_log(&self) -> Option<LogId> {
        self.raft.data_metrics().borrow_watched().last_log
    }
}

fn rank(request: &VoteRequest<TypeConfig>) -> Rank {
    Rank::new(request.vote.leader_id().voted_for, request.last_log_id)
}

/// A member that is asked for a pre-vote.
#[derive(Debug, Clone, Copy)]
struct Voter {
    vote: Vote,
    last: Option<LogId>,
    leased: bool,
    /// The candidate that this member currently backs, which may be itself.
    backed: Option<Rank>,
}

impl Voter {
    fn would_grant(&self, request: &VoteRequest<TypeConfig>) -> bool {
        let outranked = self.backed.is_some_and(|backed| backed > rank(request));
        !self.leased && !outranked && request.last_log_id >= self.last && request.vote >= self.vote
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pre_vote_needs_no_lease_a_long_log_a_new_term_and_the_lower_id_among_rivals() {
        let last = |index| Some(LogId::new_term_index(3, index));
        for (leased, backs, (term, candidate, index), expected) in [
            (false, false, (4, 9, 50), true),
            (true, false, (4, 9, 50), false),
            (false, false, (4, 9, 49), false),
            (false, false, (3, 9, 50), false),
            (false, true, (4, 9, 50), false),
            (false, true, (4, 9, 51), true),
            (false, true, (4, 2, 50), true),
            (false, true, (4, 5, 50), true),
        ] {
            let voter = Voter {
                vote: Vote::new_committed(3, 1),
                last: last(50),
                leased,
                backed: backs.then_some(Rank::new(5, last(50))),
            };
            let request = VoteRequest::new(Vote::new(term, candidate), last(index));
            assert_eq!(voter.would_grant(&request), expected, "{voter:?} {request}");
        }
    }
}
