//! Fast failover: an election as soon as the leader's connections close, without waiting for an
//! election timeout.
//!
//! When the leader's process dies, its sockets close. A follower that has lost both its connections
//! with the leader asks the other voters whether they have lost theirs too. If a majority has, they
//! drop the leader's lease, and the follower with the longest log starts an election at once; the
//! others wait their turn. A single broken link to a live leader changes nothing. A node that
//! closes a link on purpose sends `bye` first, which starts no election. A silent leader is left to
//! the election timer.
//!
//! This is as safe as Raft: the new leader still needs the votes of a majority and a log as long as
//! theirs. Only the lease no longer says that there is no other leader. Reads therefore use a read
//! index, never the lease.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use xmpp_base::info;
use xmpp_node_api::status::NodeId;

use super::member_reports::LogPosition;
use super::{Consensus, rpc};
use crate::peer::{DownReason, LinkState};

/// How long an asked follower waits for its own link to close. Its way to the leader may be longer
/// by a round trip.
const CONFIRM_TIMEOUT: Duration = Duration::from_millis(50);
/// Attempts at an election, and the time between them besides two round trips.
const MAX_ATTEMPTS: u32 = 4;
const RETRY_DELAY: Duration = Duration::from_millis(10);
/// A follower waits so long for each one whose log is longer than its own, and for the two round
/// trips of its election.
const STAGGER_DELAY: Duration = Duration::from_millis(40);

#[derive(Debug, Serialize, Deserialize)]
struct Question {
    leader: u64,
    term: u64,
}

#[derive(Debug, Serialize, Deserialize)]
struct Agreed {
    last: Option<LogPosition>,
}

/// Watches the links for a lost leader, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut events = consensus.peers.events();
    loop {
        let Ok(event) = events.recv().await else {
            sleep(RETRY_DELAY).await;
            continue;
        };
        let closed = matches!(
            event.state,
            LinkState::Down {
                reason: DownReason::Closed
            }
        );
        if closed && consensus.leader() == Some(event.peer) && is_lost(&consensus, event.peer) {
            elect(&consensus, event.peer).await;
        }
    }
}

/// Whether both connections with a node are gone.
fn is_lost(consensus: &Consensus, node: u64) -> bool {
    consensus
        .peers
        .status(node)
        .is_none_or(|status| status.outgoing.is_none() && status.incoming.is_none())
}

async fn elect(consensus: &Arc<Consensus>, leader: u64) {
    let start = Instant::now();
    let term = consensus.term();
    let round_trip = consensus.times().round_trip;
    let voters = consensus.voters();

    // A learner cannot be elected, and an unconfirmed node may have an outdated log.
    if !voters.contains(&consensus.local.id) || !consensus.is_confirmed_member() {
        return;
    }

    // The fault may be in this node's links alone, and must then not depose a live leader.
    let question = rpc::encode(&Question { leader, term });
    let others = voters
        .iter()
        .filter(|id| **id != leader && **id != consensus.local.id);
    let mut answers: FuturesUnordered<_> = others
        .filter_map(|id| consensus.peers.link(*id).map(|link| (*id, link)))
        .map(|(id, link)| {
            let question = question.clone();
            async move {
                let answer = link
                    .request(rpc::LOST, vec![question], CONFIRM_TIMEOUT * 2 + round_trip)
                    .await
                    .ok()?;
                let agreed: Agreed = rpc::decode("agreement", &answer).ok()?;
                Some((agreed.last, id))
            }
        })
        .collect();
    let own = consensus.last_log().map(LogPosition::from);

    // Together with this node a majority must have lost the leader.
    let needed = voters.len() / 2;
    let mut agreed = Vec::new();
    while let Some(answer) = answers.next().await {
        agreed.extend(answer);

        // A majority is no reason to stop listening: the order of the candidates below needs the
        // logs of all followers.
        if agreed.len() >= needed && agreed.len() + 1 >= voters.len() - 1 {
            break;
        }
    }

    // Another election may have begun while this node waited for the answers.
    if agreed.len() < needed || consensus.leader() != Some(leader) || consensus.term() != term {
        return;
    }

    // Otherwise this node would refuse votes until the dead leader's lease has ended.
    consensus.election.release(term);

    // The follower with the longest log goes first; among equals, the one with the lowest id. A
    // shorter log may not get a majority, and simultaneous candidates would split the votes.
    let before = agreed
        .iter()
        .filter(|(last, id)| *last > own || (*last == own && *id < consensus.local.id))
        .count();
    if before > 0 {
        sleep((STAGGER_DELAY + 2 * round_trip) * u32::try_from(before).unwrap_or(u32::MAX)).await;
    }

    for _ in 0..MAX_ATTEMPTS {
        // Campaigning now would split the votes with the rival that this node has backed.
        if let Some(end) = consensus.end_of_rival_backing() {
            sleep_until(end).await;
        }

        // A new term means that an election is under way, by this node or by another one.
        if consensus.term() != term {
            break;
        }
        if consensus.campaign().await.is_none() {
            return;
        }

        // A voter that still holds the lease refuses the pre-vote. The term then stays, and the
        // attempt is repeated.
        let mut leadership = consensus.leadership.subscribe();
        let next_term = leadership.wait_for(|now| now.term != term);
        let _ = timeout(RETRY_DELAY + 2 * round_trip, next_term).await;
    }

    info!(leader = %NodeId(leader), term, before, elapsed = ?start.elapsed(), "the leader is unreachable");
}

/// Answers a follower that lost the leader: whether this node lost it too. Its own links may close
/// a little later, so it waits for them.
pub(super) async fn answer(consensus: &Arc<Consensus>, body: &[u8]) -> Option<Bytes> {
    let question: Question = rpc::decode("question", body).ok()?;
    let mut events = consensus.peers.events();
    let lost = async {
        while !is_lost(consensus, question.leader) {
            let _ = events.recv().await;
        }
    };
    timeout(CONFIRM_TIMEOUT + consensus.times().round_trip, lost)
        .await
        .ok()?;
    if consensus.leader() != Some(question.leader) || consensus.term() != question.term {
        return None;
    }
    consensus.election.release(question.term);
    Some(rpc::encode(&Agreed {
        last: consensus.last_log().map(LogPosition::from),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn question_and_agreement_are_written_as_before() {
        rpc::frozen(&Question { leader: 7, term: 3 }, &[7, 3]);
        let last = Some(LogPosition { term: 3, index: 9 });
        rpc::frozen(&Agreed { last }, &[1, 3, 9]);
    }
}
