//! A leader that cannot do its work hands over, or steps down (Raft dissertation, 6.2).
//!
//! | The leader | For | Does |
//! |---|---|---|
//! | gets no answers from a quorum | `stall` | steps down: its heartbeats could keep the members that hear it from electing another |
//! | is not reached by a quorum, so that commands do not get to it | twice `silence` | hands over |
//! | has a sync that does not end | `grace` | hands over: the disks of the others commit, but its memory grows |
//!
//! It hands over only if the other voters that it reaches are a quorum by themselves, and ever less often while that does
//! not help. A hand-over that fails stops the heartbeats, so the leader then steps down.

use std::sync::Arc;
use std::time::Duration;

use openraft::raft::VoteRequest;
use tokio::time::Instant;
use tracing::warn;
use xmpp_node_api::status::NodeRole;

use super::progress::Lasting;
use super::types::Vote;
use super::{Consensus, Times};

/// How often the leader looks.
const PERIOD: Duration = Duration::from_millis(100);
/// The pause after a hand-over doubles from the first to the longest time, and begins anew when none was needed for that long.
const PAUSE_FIRST: Duration = Duration::from_secs(2);
const PAUSE_MOST: Duration = Duration::from_secs(120);
/// The id of no node, for which a leader votes in order to step down.
const NOBODY: u64 = 0;

/// For how long each thing has been wrong with this leader.
#[derive(Debug, Clone, Copy, Default)]
struct Troubles {
    unanswered: Duration,
    unreached: Duration,
    syncing: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Remedy {
    StepDown,
    HandOver(&'static str),
}

impl Troubles {
    fn remedy(&self, times: &Times) -> Option<Remedy> {
        if self.unanswered >= times.stall {
            Some(Remedy::StepDown)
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

/// Watches this node whenever it leads, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut leadership = consensus.leadership();
    let (mut unanswered, mut unreached) = (Lasting::default(), Lasting::default());
    let (mut pause, mut next) = (PAUSE_FIRST, Instant::now());
    loop {
        let leads = leadership.borrow_and_update().role == NodeRole::Leader;
        tokio::select! {
            () = crate::ticks::next(PERIOD), if leads => {}
            // The sender lives as long as this does.
            _ = leadership.changed() => {
                (unanswered, unreached) = (Lasting::default(), Lasting::default());
                continue;
            }
        }
        let now = Instant::now();
        // Heartbeats may wait behind a snapshot, whose transfer would begin anew after an election.
        let answered = consensus.quorum_is_fresh() || consensus.lagging.is_sending();
        let troubles = Troubles {
            unanswered: unanswered.observe(!answered, now),
            unreached: unreached.observe(!consensus.is_reached(), now),
            syncing: consensus.log.syncing_for().unwrap_or_default(),
        };
        match troubles.remedy(&consensus.times()) {
            Some(Remedy::StepDown) => consensus.step_down().await,
            Some(Remedy::HandOver(reason)) if now >= next && consensus.is_dispensable() => {
                pause = match now < next + PAUSE_MOST {
                    true => (2 * pause).min(PAUSE_MOST),
                    false => PAUSE_FIRST,
                };
                next = now + pause;
                consensus.hand_over(reason).await;
            }
            Some(Remedy::HandOver(_)) | None => {}
        }
    }
}

impl Consensus {
    /// Whether a quorum has connections to this node's peer port.
    fn is_reached(&self) -> bool {
        let dials = |id| {
            self.peers
                .status(id)
                .is_some_and(|it| it.incoming.is_some())
        };
        self.is_quorum(|id| id == self.local.id || dials(id))
    }

    /// Whether the voters that this node reaches are a quorum without it.
    fn is_dispensable(&self) -> bool {
        self.is_quorum(|id| self.peers.connected(id))
    }

    /// Does not wait for the outcome, which this node may never hear of.
    async fn hand_over(&self, reason: &str) {
        if let Some(successor) = self.successor() {
            warn!(reason, "this node hands leadership over");
            // An error says that the Raft core has ended, and the node with it.
            let _ = self.raft.trigger().transfer_leader(successor).await;
        }
    }

    /// openraft has no call for it. But a leader steps down when it grants a vote in a later term, and a vote for a node
    /// that never stands is always safe.
    async fn step_down(&self) {
        let term = self.term();
        warn!(term, "no quorum answers: this node steps down");
        // The vote needs this node's disk, so openraft may take the node for the leader for long.
        self.resigned.send_replace(Some(term));
        let request = VoteRequest::new(Vote::new(term + 1, NOBODY), self.last_log());
        self.vote_despite_lease(request).await;
    }
}
