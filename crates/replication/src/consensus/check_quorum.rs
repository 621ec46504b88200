//! A leader that cannot do its work hands over, or steps down (Raft dissertation, 6.2).
//!
//! | The leader | For | Does |
//! |---|---|---|
//! | gets no answers from a quorum | `stall` | steps down: its heartbeats could keep the members that hear it from electing another |
//! | gets nothing committed | twice `stall` | steps down: others may be a quorum without it |
//! | is not reached by a quorum, so that commands do not get to it | twice `silence` | hands over |
//! | has a sync that does not end | `grace` | hands over: the disks of the others commit, but its memory grows |
//!
//! It hands over only if the other voters that it reaches are a quorum by themselves, and ever less
//! often while that does not help. A hand-over that fails stops the heartbeats, so the leader then
//! steps down. [`super::handover`] has the rules for a leader that is only worse than another
//! member.

use std::sync::Arc;
use std::time::Duration;

use openraft::raft::VoteRequest;
use tokio::time::Instant;
use xmpp_base::warn;
use xmpp_core::backoff;
use xmpp_node_api::status::NodeRole;

use super::progress::ConditionTimer;
use super::types::{LogId, Vote};
use super::{Consensus, Times};

/// How often the leader looks.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after a hand-over doubles from the first to the longest time, and begins anew when
/// none was needed for that long.
const MIN_PAUSE: Duration = Duration::from_secs(2);
const MAX_PAUSE: Duration = Duration::from_secs(120);
/// The id of no node, for which a leader votes in order to step down.
const NOBODY: u64 = 0;

/// For how long each thing has been wrong with this leader.
#[derive(Debug, Clone, Copy, Default)]
struct Troubles {
    unanswered: Duration,
    uncommitted: Duration,
    unreached: Duration,
    syncing: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Remedy {
    StepDown(&'static str),
    HandOver(&'static str),
}

impl Troubles {
    fn remedy(&self, times: &Times) -> Option<Remedy> {
        if self.unanswered >= times.stall {
            Some(Remedy::StepDown("too few members respond to form a quorum"))
        } else if self.uncommitted >= 2 * times.stall {
            Some(Remedy::StepDown(
                "too few members write the log entries to form a quorum",
            ))
        } else if self.unreached >= 2 * times.silence {
            Some(Remedy::HandOver(
                "the other members cannot reach its peer port",
            ))
        } else if self.syncing >= times.grace {
            Some(Remedy::HandOver("its disk does not finish a sync"))
        } else {
            None
        }
    }
}

/// The pause after a hand-over.
pub(super) struct Backoff {
    doublings: u32,
    end: Instant,
}

impl Backoff {
    pub(super) fn new() -> Self {
        Self {
            doublings: 0,
            end: Instant::now(),
        }
    }

    pub(super) fn begin(&mut self, now: Instant) {
        self.doublings = if now < self.end + MAX_PAUSE {
            self.doublings.saturating_add(1)
        } else {
            0
        };
        self.end = now + backoff::delay(MIN_PAUSE, MAX_PAUSE, self.doublings);
    }

    pub(super) const fn end(&self) -> Instant {
        self.end
    }
}

/// Watches this node whenever it leads, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut leadership = consensus.leadership();
    let [mut unanswered, mut uncommitted, mut unreached] = <[ConditionTimer; 3]>::default();
    let mut before = (0, 0);
    let mut backoff = Backoff::new();

    loop {
        let leads = leadership.borrow_and_update().role == NodeRole::Leader;
        let tick = xmpp_base::runtime::ticks::next(CHECK_INTERVAL);
        let due = tick.deadline();
        tokio::select! {
            () = tick, if leads => {}
            // The sender lives as long as this does.
            _ = leadership.changed() => {
                [unanswered, uncommitted, unreached] = Default::default();
                continue;
            }
        }

        let now = Instant::now();
        if consensus.raft.voter_ids().count() < 2 {
            continue;
        }

        // A quorum may wait for a snapshot, whose transfer would begin anew after an election.
        let expected = !consensus.lagging.is_sending_to_voter();
        let committed = consensus.committed();
        let last = consensus.log.last_log_id().map_or(0, |last| last.index);
        // A voter that the quorum needs may still be catching up.
        let held = |id| consensus.matched.last(id).unwrap_or(0).min(committed);
        let progress = (committed, consensus.raft.voter_ids().map(held).sum::<u64>());
        let is_stalled = std::mem::replace(&mut before, progress) == progress && last > committed;
        // A leader that is short of CPU time looks right after each pause, before any answer.
        let is_answered = consensus.quorum_was_fresh(now - due);
        let troubles = Troubles {
            unanswered: unanswered.observe(expected && !is_answered, now),
            uncommitted: uncommitted.observe(expected && is_stalled, now),
            unreached: unreached.observe(!consensus.is_reached(), now),
            syncing: consensus.log.syncing_for().unwrap_or_default(),
        };

        match troubles.remedy(&consensus.times()) {
            Some(Remedy::StepDown(reason)) => consensus.step_down(reason).await,
            Some(Remedy::HandOver(reason))
                if now >= backoff.end() && consensus.is_dispensable() =>
            {
                backoff.begin(now);
                if let Some(successor) = consensus.successor() {
                    consensus.hand_over(successor, reason).await;
                }
            }
            Some(Remedy::HandOver(_)) | None => {}
        }
    }
}

impl Consensus {
    /// Whether this node leads, or has stepped down and heard of no later candidate or leader.
    pub(super) fn led_last(&self) -> bool {
        let resigned = self
            .resigned
            .borrow()
            .map(|term| Vote::new(term + 1, NOBODY));
        self.raft.is_leader() || (resigned.is_some() && resigned == self.log.vote())
    }

    /// Whether a quorum has connections to this node's peer port.
    fn is_reached(&self) -> bool {
        self.is_quorum(|id| id == self.local.id || self.peers.dials(id))
    }

    /// Whether the voters that this node reaches are a quorum without it.
    fn is_dispensable(&self) -> bool {
        self.is_quorum(|id| self.peers.connected(id))
    }

    /// Does not wait for the outcome, which this node may never hear of.
    pub(super) async fn hand_over(&self, successor: u64, reason: &str) {
        warn!(reason, "this node is transferring leadership");
        // An error says that the Raft core has ended, and the node with it.
        let _ = self.raft.trigger().transfer_leader(successor).await;
    }

    /// openraft has no call for it. But a leader steps down when it grants a vote in a later term,
    /// and a vote for a node that never stands is always safe.
    async fn step_down(&self, reason: &str) {
        let term = self.term();
        warn!(term, reason, "this node is stepping down as leader");
        // The vote needs this node's disk, so openraft may take the node for the leader for long.
        self.resigned.send_replace(Some(term));
        // No log is longer than this one, whatever the node still appends.
        let longest = LogId::new_term_index(term + 1, 0);
        let request = VoteRequest::new(Vote::new(term + 1, NOBODY), Some(longest));
        self.vote_despite_lease(request).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::Timing;

    #[test]
    fn a_leader_gives_up_only_after_a_time_that_grows_with_the_round_trip() {
        let ms = Duration::from_millis;
        let stays = None;
        let steps_down = Some(true);
        let hands_over = Some(false);
        for (round_trip, durations, expected) in [
            (0, [1100, 2300, 500, 4900], stays),
            (0, [1200, 0, 600, 0], steps_down),
            (0, [0, 2400, 0, 5000], steps_down),
            (0, [0, 0, 600, 0], hands_over),
            (0, [0, 0, 0, 5000], hands_over),
            (300, [2300, 4700, 1700, 7900], stays),
        ] {
            let [unanswered, uncommitted, unreached, syncing] = durations.map(ms);
            let troubles = Troubles {
                unanswered,
                uncommitted,
                unreached,
                syncing,
            };
            let remedy = troubles.remedy(&Timing::usual().at(ms(round_trip)));
            let remedy = remedy.map(|it| matches!(it, Remedy::StepDown(_)));
            assert_eq!(remedy, expected, "{troubles:?}");
        }
    }
}
