//! A leader that works, but much worse than another member would, hands over to that member.
//! [`super::check_quorum`] has the cases in which Raft itself suffers.
//!
//! | Rank | For [`TOLERATED_SECONDS`], the leader | Its successor |
//! |---|---|---|
//! | 1 | does not reach PostgreSQL | has just reached it |
//! | 2 | is much further from a majority than another member, or less steady ([`distance`]) | is that member, if it has the [`capacity`] |
//! | 3 | does not reach the service of another [`LeaderDuty`] | has just reached it |
//!
//! A successor is never worse than the leader by a higher rank, so no rule undoes another. The
//! third causes one hand-over in [`DUTY_PAUSE`] for the whole cluster, because a customer's webhook
//! decides whom it answers.

pub(super) mod capacity;
mod distance;
mod duties;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep_until};
use xmpp_base::runtime::ticks;
use xmpp_node_api::status::NodeRole;

use self::capacity::Traffic;
use self::distance::{Accepted, Distance};
pub use self::duties::{LeaderDuty, REACH, Services};
use super::check_quorum::Backoff;
use super::{Consensus, ConsensusError, rpc};

/// For how many seconds a fault must last, in addition to those that its measurement takes.
const TOLERATED_SECONDS: u32 = 6;
/// The sum of remembered stalls varies by so much with the usual round trip.
const STALLS_NOISE_MS: u32 = 50;
const SECOND: Duration = Duration::from_secs(1);
/// The least time between two hand-overs for duties other than PostgreSQL.
const DUTY_PAUSE: Duration = Duration::from_secs(600);
/// How long the leader waits for the members to confirm a [`Notice`].
const NOTICE_TIMEOUT: Duration = Duration::from_millis(500);

/// What this node remembers for hand-overs.
#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The duties that fail in this term, and when to look for a successor for each.
    failing: BTreeMap<LeaderDuty, Instant>,
    /// When the cluster last handed over for a duty other than PostgreSQL.
    last_for_duty: Option<Instant>,
    /// The distance that is no reason to hand over, and the term for which that holds.
    accepted: Option<(u64, Accepted)>,
}

/// What the voters learn before a hand-over, so that the next leader does not undo it.
#[derive(Debug, Serialize, Deserialize)]
struct Notice {
    /// The term in which the successor will lead.
    term: u64,
    successor: u64,
    reason: Reason,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
enum Reason {
    Administrator,
    /// The leader is far from a majority, with its distance.
    Distance(Distance),
    Duty(LeaderDuty),
}

impl Consensus {
    /// Hands over whenever this node leads and another would be much better, for ever.
    pub async fn run_handovers(&self, services: &dyn Services) {
        let mut leadership = self.leadership();
        let mut backoff = Backoff::new();
        loop {
            let leads = leadership.borrow_and_update().role == NodeRole::Leader;
            if !leads {
                self.handover.lock().failing.clear();
            }

            let hand_over = async {
                sleep_until(backoff.end()).await;
                let (successor, reason) = tokio::select! {
                    biased;
                    found = self.successor_for_database(services) => found,
                    found = self.successor_for_distance(services) => found,
                    found = self.successor_for_other_duties(services) => found,
                };

                backoff.begin(Instant::now());
                self.announce(successor, reason.clone()).await;
                self.hand_over(successor, &reason.text()).await;
            };
            tokio::select! {
                biased;
                // The sender lives as long as this does.
                _ = leadership.changed() => {}
                () = hand_over, if leads => {}
            }
        }
    }

    /// Like [`Self::transfer_leader`], for an administrator. The successor does not hand over for
    /// the distance that it has now.
    ///
    /// # Errors
    /// The errors of [`Self::transfer_leader`].
    pub async fn appoint_leader(&self, to: Option<u64>) -> Result<(), ConsensusError> {
        self.require_leader()?;
        // Without a name, the transfer may end at any of them.
        let successors = to.map_or_else(|| self.successors(), |to| vec![to]);
        let notices = successors.into_iter();
        join_all(notices.map(|id| self.announce(id, Reason::Administrator))).await;
        self.transfer_leader(to).await
    }

    async fn successor_for_distance(&self, services: &dyn Services) -> (u64, Reason) {
        let mut seconds: u32 = 0;
        let mut traffic = Traffic::default();
        let mut stalls = self.own_latency().stalls_ms;
        let mut unfit = Vec::new();
        loop {
            ticks::next(SECOND).await;
            traffic.measure(self);
            let earlier_stalls = std::mem::replace(&mut stalls, self.own_latency().stalls_ms);

            // A congested link loses reports too, so one second without them must not undo all.
            let before = seconds;
            seconds = before.saturating_sub(2);
            let Some(mut own) = self.unaccepted_distance() else {
                continue;
            };

            // Stalls are remembered for a while, but only a new one shows that the fault lasts. The
            // last reports may be from before a stall that all members have had.
            own.is_unsteady &= stalls > earlier_stalls.saturating_add(STALLS_NOISE_MS);
            if own.is_unsteady {
                self.ask_all().await;
                own.is_unsteady = self.is_unsteady(&self.own_latency());
            }

            let is_closer = |id: &u64| self.distance(*id).is_some_and(|it| own.far_exceeds(it));
            let mut closer = self.successors();
            // Behind a slow leader, followers are unready now and then, so that excludes nobody.
            closer.retain(|id| is_closer(id) && !self.has_withdrawn(*id));
            if own.is_unsteady {
                // A member that shares the fault may not have reached the margin yet.
                closer.retain(|id| {
                    self.latency(*id)
                        .is_some_and(|it| it.stalls_ms < stalls / 3)
                });
            }
            if !closer.is_empty() {
                // The next stall may cut the leader off before it could wait any longer.
                let waited = if own.is_unsteady {
                    TOLERATED_SECONDS
                } else {
                    before + 1
                };
                seconds = TOLERATED_SECONDS.min(waited);
            }

            // The member that has failed the test last comes last, so each gets its turn.
            closer.sort_by_key(|id| unfit.iter().position(|it| it == id));
            if seconds >= TOLERATED_SECONDS
                && let Some(successor) = self.first_with_database(closer, services).await
            {
                if traffic.fits(self, successor).await {
                    if own.is_unsteady {
                        self.suspect_self();
                    }
                    return (successor, Reason::Distance(own));
                }
                unfit.retain(|id| *id != successor);
                unfit.push(successor);
                seconds = 0;
            }
        }
    }

    /// This leader's distance, unless it is no reason to hand over. Call it once a second.
    fn unaccepted_distance(&self) -> Option<Distance> {
        let own = self.distance(self.local.id)?;
        let term = self.term();
        let is_accepted = match &mut self.handover.lock().accepted {
            Some((of, accepted)) if *of == term => accepted.covers(own),
            _ => false,
        };
        (!is_accepted && !self.is_saturated()).then_some(own)
    }

    /// Whether a member drains, or is late.
    fn has_withdrawn(&self, id: u64) -> bool {
        self.health(id).is_some_and(|it| it.draining)
            || self.latency(id).is_some_and(|it| it.late.is_some())
    }

    fn distance(&self, id: u64) -> Option<Distance> {
        let latency = self.latency(id)?;
        Distance::of(&latency, self.is_unsteady(&latency))
    }

    /// Whether some voter is much closer to a majority than this one.
    pub(super) fn is_distant(&self, id: u64) -> bool {
        let mut all = self.raft.voter_ids().filter_map(|it| self.distance(it));
        self.distance(id)
            .is_some_and(|own| all.any(|other| own.far_exceeds(other)))
    }

    async fn announce(&self, successor: u64, reason: Reason) {
        // Every later leader must know of a hand-over for a duty.
        let members = match reason {
            Reason::Duty(_) => self.voters(),
            Reason::Administrator | Reason::Distance(_) => [successor].into(),
        };
        let notice = Notice {
            term: self.term() + u64::from(successor != self.local.id),
            successor,
            reason,
        };
        self.take_notice(&notice);

        let links = members.into_iter().filter_map(|id| self.peers.link(id));
        let body = rpc::encode(&notice);
        // If the link is only slow, the notice still arrives before the transfer.
        join_all(links.map(async |link| {
            let body = vec![body.clone()];
            link.request(rpc::HANDOVER, body, NOTICE_TIMEOUT).await
        }))
        .await;
    }

    fn take_notice(&self, notice: &Notice) {
        let accepted = match notice.reason {
            Reason::Administrator => self.distance(self.local.id),
            // If leading makes this member as slow, the load is the cause, and not the member.
            Reason::Distance(of_predecessor) => Some(of_predecessor),
            Reason::Duty(LeaderDuty::Database) => None,
            Reason::Duty(_) => {
                self.handover.lock().last_for_duty = Some(Instant::now());
                None
            }
        };

        if notice.successor == self.local.id {
            self.handover.lock().accepted = accepted.map(|it| (notice.term, Accepted::new(it)));
        }
    }
}

impl Reason {
    fn text(&self) -> String {
        match self {
            Self::Administrator => "an administrator has asked for it".to_owned(),
            Self::Distance(own) => format!("another member reaches a majority much sooner: {own}"),
            Self::Duty(duty) => format!("it cannot reach {duty}, but another member can"),
        }
    }
}

/// Answers a [`Notice`].
pub(super) fn answer(consensus: &Consensus, body: &[u8]) -> Option<Bytes> {
    consensus.take_notice(&rpc::decode("notice", body).ok()?);
    Some(Bytes::new())
}
